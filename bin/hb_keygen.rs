//! hb_keygen: writes authkeys with a random key.

use clap::{Arg, ArgAction, Command};
use ha::heartbeat::check::keygen::{self, KeygenError};
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

pub fn main() -> ExitCode {
    let command = Command::new("hb_keygen")
        .about("Write an authkeys file with a random key and mode 600")
        .arg(
            Arg::new("output")
                .short('o')
                .long("output")
                .value_name("FILE")
                .value_parser(clap::value_parser!(PathBuf))
                .help("Write FILE instead of /etc/ha.d/authkeys"),
        )
        .arg(
            Arg::new("method")
                .long("method")
                .value_name("METHOD")
                .value_parser(["sha1", "sha256", "md5", "xchacha20"])
                .help(
                    "Select the method; use xchacha20, which also encrypts, unless a node runs heartbeat 3.0.6 \
                     [default: sha1, or the replaced key's if that is stronger]",
                ),
        )
        .arg(
            Arg::new("witness")
                .long("witness")
                .action(ArgAction::SetTrue)
                .conflicts_with("method")
                .help("Write /etc/ha.d/witness.key, the key for hb_witness"),
        )
        .arg(
            Arg::new("force")
                .long("force")
                .action(ArgAction::SetTrue)
                .help("Replace an existing file; the old one is kept as FILE.bak"),
        );
    let arguments = ha::cli::defined::matches(command, 2);
    let is_for_witness = arguments.get_flag("witness");
    let path = arguments
        .get_one::<PathBuf>("output")
        .cloned()
        .unwrap_or_else(if is_for_witness {
            ha::base::paths::witness_key
        } else {
            ha::base::paths::authkeys
        });
    // scp would resolve a relative path in the remote home directory.
    let path = std::path::absolute(&path).unwrap_or(path);
    let copy_command = if arguments.contains_id("output") {
        format!("scp -p {0} root@OTHER-NODE:{0}", path.display())
    } else {
        format!("ha_propagate {}", path.file_name().unwrap_or_default().display())
    };
    let force = arguments.get_flag("force");
    let previous = force.then(|| keygen::strong_method(&path)).flatten();
    let chosen = arguments.get_one::<String>("method").map(String::as_str).or(previous);
    let method = chosen.unwrap_or("sha1");
    match keygen::write(&path, (!is_for_witness).then_some(method), force) {
        Ok(_) if is_for_witness => {
            let shown = path.display();
            let _ = write!(
                io::stdout(),
                "hb_keygen: wrote a new witness key to {shown}\nCopy it to the witness:\n  \
                 scp -p {shown} root@WITNESS:/etc/ha.d/witness.d/CLUSTER\n\
                 Make it readable by hb_witness, and reload hb_witness; see hb_witness(8).\n\
                 Then copy it to the other node:\n  {copy_command}\n"
            );
            ExitCode::SUCCESS
        }
        Ok(backup) => {
            let shown = path.display();
            let mut text = format!("hb_keygen: wrote a new {method} key to {shown}\n");
            if previous == Some("xchacha20") && chosen != previous {
                text += "Warning: the old key used xchacha20, so this key turns encryption off.\n";
            }
            if chosen.is_none() {
                text += "sha1 works with heartbeat 3.0.6, but does not encrypt. For a new cluster, use --method xchacha20.\n";
            }
            if let Some(old) = backup {
                text += &format!(
                    "The old keys are in {}; remove that file once all nodes use the new ones.\n",
                    old.display()
                );
            }
            text += &format!(
                "Once the configuration is complete, copy it to the other nodes:\n  {copy_command}\n\
                 If heartbeat is running, keep or restore the old authkeys instead, and follow KEY ROTATION in authkeys(5).\n"
            );
            // Ignore a closed pipe: the file has been written anyway.
            let _ = io::stdout().write_all(text.as_bytes());
            ExitCode::SUCCESS
        }
        Err(e) => {
            let _ = writeln!(io::stderr(), "hb_keygen: {e}");
            match e {
                KeygenError::Io(_, e) if e.kind() == io::ErrorKind::PermissionDenied => ExitCode::from(4),
                _ => ExitCode::FAILURE,
            }
        }
    }
}

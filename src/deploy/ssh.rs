//! Runs a command as root on another host. The command is a constant, and everything else travels on standard input, so no
//! name, file or password reaches a command line.

use crate::protocol::LONGEST_LINE;
use crate::{Failure, terminal};
use ha_base::time::Duration;
use ha_sys::poll::{Want, wait};
use ha_sys::{password, udp};
use std::io::{self, Read, Write};
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

/// This allows for a password prompt, and for a resource script with the default timeout.
const REPLY_WITHIN: Duration = Duration::from_secs(330);
/// The exit status of ssh after an error of its own.
const SSH_FAILED: i32 = 255;
/// What the remote shell prints when sudo wants a password, and when the command is about to read its input.
const PROMPT: &str = "heartbeat%password";
const READY: &str = "heartbeat-ready";
const MAX_SHOWN_LINES: usize = 10;

pub struct Host {
    /// As given to ssh.
    pub destination: String,
    /// These three follow from ssh's configuration.
    name: String,
    pub addresses: Vec<IpAddr>,
    /// A proxy or a forwarded port may lead to another machine than the name does.
    is_indirect: bool,
    /// For sudo. It is kept for a second connection.
    password: Option<Vec<u8>>,
}

impl std::fmt::Debug for Host {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.destination)
    }
}

fn ssh(options: &[&str], destination: &str) -> Command {
    let custom = std::env::var("HA_SSH").unwrap_or_default();
    let mut words = custom.split_whitespace();
    let mut ssh = Command::new(words.next().unwrap_or("ssh"));
    ssh.args(words).args(options).args(["--", destination]);
    ssh
}

/// The kernel chooses a local address as its own source.
pub fn is_own(ip: IpAddr) -> bool {
    ip.is_loopback() || udp::source_for(SocketAddr::new(ip, 1)).is_ok_and(|source| source == ip)
}

impl Host {
    pub fn find(destination: &str) -> Result<Self, String> {
        // ssh passes the name to a shell if its configuration has a ProxyCommand.
        if destination.starts_with('-')
            || !destination
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "._-:@".contains(c))
        {
            return Err(format!("invalid host name \"{destination}\""));
        }
        let settings = ssh(&["-G"], destination)
            .output()
            .map(|ended| ended.stdout)
            .unwrap_or_default();
        let settings = String::from_utf8_lossy(&settings);
        let setting = |name: &str| {
            settings
                .lines()
                .find_map(|line| line.strip_prefix(name)?.strip_prefix(' '))
        };
        let name = setting("hostname")
            .or(destination.rsplit('@').next())
            .unwrap_or_default();
        let addresses: Vec<IpAddr> = (name, 0)
            .to_socket_addrs()
            .into_iter()
            .flatten()
            .map(|address| address.ip())
            .collect();
        let is_forwarded = setting("port") != Some("22") && addresses.iter().any(IpAddr::is_loopback);
        Ok(Self {
            destination: destination.to_owned(),
            name: name.to_ascii_lowercase(),
            addresses,
            is_indirect: is_forwarded
                || settings.is_empty()
                || setting("proxycommand").or(setting("proxyjump")).is_some(),
            password: None,
        })
    }

    pub fn is_this_machine(&self) -> bool {
        let me = ha_sys::files::host_name().unwrap_or_default().to_ascii_lowercase();
        if self.addresses.iter().all(|ip| is_own(*ip)) && (me == self.name || me.split('.').next() == Some(&self.name))
        {
            return true;
        }
        !self.is_indirect && self.addresses.iter().any(|ip| is_own(*ip))
    }

    pub fn is_resolvable(&self) -> bool {
        self.is_indirect || !self.addresses.is_empty()
    }

    /// `program` must not contain quotes, and must succeed without any effect if its input is empty.
    pub fn run(&mut self, program: &'static str) -> Result<Pipe, Failure> {
        let mut options = vec!["-T", "-oConnectTimeout=20", "-oServerAliveInterval=10"];
        let mut script =
            r#"exec 2>&1; PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin; [ "$(id -u)" = 0 ] || set -- sudo -n"#.to_owned();
        if terminal::is_present() {
            let prompt = PROMPT.replace('%', "%%");
            script += &format!(
                r#"; [ $# = 0 ] || "$@" {program} </dev/null >/dev/null 2>&1 || exec sudo -S -p {prompt} sh -c "echo {READY}; exec {program}"; echo {READY}"#
            );
        } else {
            options.push("-oBatchMode=yes");
        }
        let mut command = ssh(&options, &self.destination);
        let mut pipe = Pipe::spawn(command.arg(format!(r#"sh -c '{script}; exec "$@" {program}'"#)))?;
        if terminal::is_present()
            && let Err(e) = self.answer_sudo(&mut pipe)
        {
            return Err(pipe.explain(&e));
        }
        Ok(pipe)
    }

    /// The password is sent only in reply to a prompt, so that no other program can read it.
    fn answer_sudo(&mut self, pipe: &mut Pipe) -> io::Result<()> {
        let mut known = self.password.take();
        let mut prompt = format!("[sudo] password on {}: ", self.destination);
        loop {
            pipe.read_until(|text| text.contains(PROMPT) || text.contains(&format!("{READY}\n")))?;
            let is_asked = pipe.text().contains(PROMPT);
            pipe.received = pipe.text().replace(PROMPT, "").replace(READY, "").into_bytes();
            if !is_asked {
                return Ok(());
            }
            let password = match known.take() {
                Some(password) => password,
                None => password::read(&prompt)?.ok_or(io::ErrorKind::Interrupted)?,
            };
            pipe.send(&password)?;
            self.password = Some(password);
            prompt = format!("Sorry, try again. [sudo] password on {}: ", self.destination);
        }
    }
}

/// The input and output of a running command.
pub struct Pipe {
    child: Child,
    /// What it has printed since its last reply.
    received: Vec<u8>,
}

/// Never shows the output, which may have keys.
impl std::fmt::Debug for Pipe {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.child.fmt(f)
    }
}

impl Pipe {
    /// Ctrl-C must not reach the command in the middle of a request.
    pub fn local(command: &mut Command) -> Result<Self, Failure> {
        Self::spawn(command.process_group(0))
    }

    fn spawn(command: &mut Command) -> Result<Self, Failure> {
        let child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        Ok(Self {
            child: child
                .map_err(|e| Failure::Unreachable(format!("cannot run {}: {e}", command.get_program().display())))?,
            received: Vec::new(),
        })
    }

    /// Returns what follows `prefix` on the first line of output that has it. A login script may print other text first.
    pub fn ask(&mut self, request: &str, prefix: &str) -> Result<String, Failure> {
        // The output explains a closed pipe.
        let _ = self.send(request.as_bytes());
        self.receive(prefix)
    }

    /// The same for the next such line.
    pub fn receive(&mut self, prefix: &str) -> Result<String, Failure> {
        let reply = |text: &str| Some(text.split_once(prefix)?.1.split_once('\n')?.0.to_owned());
        let result = self.read_until(|text| reply(text).is_some());
        let text = self.text().into_owned();
        if let Err(e) = result {
            // An incomplete reply may have keys.
            self.received = text.split(prefix).next().unwrap_or_default().into();
            return Err(self.explain(&e));
        }
        let skipped = text.lines().take_while(|line| !line.contains(prefix)).count();
        let lines = self.received.split_inclusive(|byte| *byte == b'\n');
        self.received = lines.skip(skipped + 1).flatten().copied().collect();
        Ok(reply(&text).unwrap_or_default())
    }

    fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.child
            .stdin
            .as_mut()
            .ok_or(io::ErrorKind::BrokenPipe)?
            .write_all(bytes)
    }

    fn text(&self) -> std::borrow::Cow<'_, str> {
        String::from_utf8_lossy(&self.received)
    }

    fn read_until(&mut self, is_complete: impl Fn(&str) -> bool) -> io::Result<()> {
        let deadline = ha_sys::now() + REPLY_WITHIN;
        let mut buffer = vec![0; 65536];
        while !is_complete(&self.text()) {
            if ha_sys::now() >= deadline || self.received.len() > LONGEST_LINE {
                return Err(io::ErrorKind::TimedOut.into());
            }
            let output = self.child.stdout.as_mut().ok_or(io::ErrorKind::BrokenPipe)?;
            if wait(&[Want::read(output.as_fd())], deadline)?[0].read {
                match output.read(&mut buffer)? {
                    0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                    length => self.received.extend(&buffer[..length]),
                }
            }
        }
        Ok(())
    }

    /// Ends the command, and says what has gone wrong.
    fn explain(&mut self, error: &io::Error) -> Failure {
        if !matches!(error.kind(), io::ErrorKind::UnexpectedEof | io::ErrorKind::BrokenPipe) {
            let _ = self.child.kill();
        }
        let code = self.child.wait().ok().and_then(|status| status.code());
        let mut why = match code {
            Some(SSH_FAILED) => "ssh has failed, or has lost the connection".to_owned(),
            Some(code) => format!("the login or the command has exited with status {code}"),
            None => format!("no reply: {error}"),
        };
        let text = self.text();
        let lines: Vec<&str> = text.lines().filter(|line| !line.trim().is_empty()).collect();
        for line in &lines[lines.len().saturating_sub(MAX_SHOWN_LINES)..] {
            why += &format!("\n  | {line:.300}");
        }
        if code == Some(SSH_FAILED) {
            Failure::Unreachable(why)
        } else {
            Failure::Denied(why)
        }
    }
}

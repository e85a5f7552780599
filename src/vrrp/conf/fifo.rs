//! `notify_fifo` and its variants.

use super::tree::Statement;
use super::{Command, Complaints, SourceLine};

/// A FIFO that receives state changes, and the program that reads it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fifo {
    pub place: SourceLine,
    pub path: String,
    /// Whether to report changes of instances and groups, and of servers.
    pub instances: bool,
    pub servers: bool,
    /// The user and optional group.
    pub owner: Vec<String>,
    pub script: Option<Command>,
}

pub(super) fn read(s: &Statement, complaints: &mut Complaints) -> Option<Fifo> {
    let word = &s.words[0];
    let Some(path) = s.word(0).filter(|path| path.starts_with('/')) else {
        complaints.warn(
            &s.place,
            format!("{word}: expected the absolute path of a FIFO; ignored"),
        );
        return None;
    };
    Some(Fifo {
        place: s.place.clone(),
        path: path.to_owned(),
        instances: word != "lvs_notify_fifo",
        servers: word != "vrrp_notify_fifo",
        owner: s.words[2..].to_vec(),
        script: None,
    })
}

/// Attaches a `..._fifo_script` to the FIFO with the same prefix, or else to the last FIFO that has no reader.
pub(super) fn add_reader(s: &Statement, fifos: &mut [Fifo], complaints: &mut Complaints) {
    let word = &s.words[0];
    let kind = (!word.starts_with("lvs_"), !word.starts_with("vrrp_"));
    let own = fifos.iter().rposition(|f| (f.instances, f.servers) == kind);
    match own.or_else(|| fifos.iter().rposition(|f| f.script.is_none())) {
        Some(at) => fifos[at].script = s.command(false, complaints),
        None => complaints.warn(&s.place, format!("{word}: no FIFO is configured; ignored")),
    }
}

//! The reasons why a check fails.

use ha_base::time::Duration;
use std::{fmt, io};

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Failure {
    Timeout(Duration),
    /// A script exited with a nonzero status. `output` is its last line.
    Exit {
        code: i32,
        output: String,
    },
    Signal(i32),
    /// A resource script did not report its service as running. This is its last line of output.
    NotRunning(String),
    /// The same for one that could not find out.
    Unknown(String),
    CannotRun(String),
    /// The script of the previous check could not be killed.
    StillRunning,
    /// A socket error, or an error message from curl.
    Connection(String),
    /// The server closed the connection before it had answered.
    Closed,
    /// The first line of a response that is not HTTP.
    NotHttp(String),
    HttpStatus(u16),
    /// The digest of a page that should have a different one.
    Digest(String),
    Regex {
        regex: String,
        matches: bool,
    },
    SmtpReply(String),
    /// The response code of a DNS server.
    DnsError(u8),
    ReplyLength {
        length: usize,
        shortest: usize,
        longest: usize,
    },
    /// The first unexpected byte of a UDP reply, counting from 1.
    ReplyByte {
        position: usize,
        byte: u8,
    },
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        let text = error.to_string();
        Self::Connection(match text.find(" (os error") {
            Some(at) => text[..at].to_lowercase(),
            None => text,
        })
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Timeout(time) => write!(f, "no answer within {} ms", time.as_millis()),
            Self::Exit { code, output } if output.is_empty() => write!(f, "exit code {code}"),
            Self::Exit { code, output } => write!(f, "exit code {code}: {output}"),
            Self::Signal(number) => write!(f, "killed by signal {number}"),
            Self::NotRunning(output) | Self::Unknown(output) if output.is_empty() => {
                f.write_str("it does not report that it is running")
            }
            Self::NotRunning(output) | Self::Unknown(output) => write!(f, "\"{output}\""),
            Self::CannotRun(why) | Self::Connection(why) => f.write_str(why),
            Self::StillRunning => f.write_str("the script of the previous check is still running"),
            Self::Closed => f.write_str("the connection was closed without an answer"),
            Self::NotHttp(line) => write!(f, "invalid HTTP response \"{}\"", line.escape_debug()),
            Self::HttpStatus(status) => write!(f, "status {status}"),
            Self::Digest(digest) => write!(f, "the page has the digest {digest}"),
            Self::Regex { regex, matches: true } => write!(f, "the page matches {regex}"),
            Self::Regex { regex, matches: false } => write!(f, "the page does not match {regex}"),
            Self::SmtpReply(line) => write!(f, "SMTP reply \"{}\"", line.escape_debug()),
            Self::DnsError(code) => write!(f, "DNS response code {code}"),
            Self::ReplyLength {
                length,
                shortest,
                longest,
            } => write!(f, "the reply has {length} bytes (expected {shortest} to {longest})"),
            Self::ReplyByte { position, byte } => write!(f, "byte {position} of the reply is {byte:02x}"),
        }
    }
}

pub type Verdict = Result<(), Failure>;

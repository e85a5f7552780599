//! The HTTP request of a check, and the evaluation of its response.

use crate::failure::{Failure, Verdict};
use ha_conf::network_check::{HttpVersion, Page};
use md5::{Digest, Md5};
use regex_lite::Regex;

/// The maximum sizes of the status line, and of all header lines together.
const LONGEST_LINE: usize = 4096;
const LONGEST_HEAD: usize = 256 << 10;
/// How much of a body a regular expression is matched against. A digest covers all of it.
const LONGEST_BODY: usize = 16 << 20;
/// Up to this size, a body is searched as it arrives. Each search begins a little before the new bytes.
const SEARCHED_EARLY: usize = 1 << 20;
const OVERLAP: usize = 4096;

pub fn request(page: &Page) -> String {
    let (minor, close) = match page.version {
        HttpVersion::V10 => (0, ""),
        HttpVersion::V10Close => (0, "Connection: close\r\n"),
        HttpVersion::V11 => (1, "Connection: close\r\n"),
    };
    let (path, host, agent) = (&page.path, &page.host, page.user_agent);
    format!("GET {path} HTTP/1.{minor}\r\nHost: {host}\r\nUser-Agent: {agent}\r\n{close}\r\n")
}

/// Parses the status line. Returns `None` if it is incomplete.
fn status(bytes: &[u8]) -> Option<Result<u16, Failure>> {
    let end = bytes.iter().position(|b| *b == b'\n');
    let end = end.or((bytes.len() >= LONGEST_LINE).then_some(LONGEST_LINE))?;
    let line = String::from_utf8_lossy(&bytes[..end.min(80)]).trim_end().to_owned();
    let mut words = line.split(' ').filter(|w| !w.is_empty());
    let version = words.next().is_some_and(|w| w.starts_with("HTTP/"));
    let code = words.next().filter(|w| w.len() == 3).and_then(|w| w.parse().ok());
    Some(code.filter(|_| version).ok_or(Failure::NotHttp(line)))
}

/// Returns the length of the header lines, including the empty line that ends them.
fn head_length(bytes: &[u8]) -> Option<usize> {
    let mut length = 0;
    for line in bytes.split_inclusive(|b| *b == b'\n') {
        length += line.len();
        if matches!(line, b"\n" | b"\r\n") {
            return Some(length);
        }
    }
    None
}

/// A response that is being received.
#[derive(Debug, Default)]
pub struct Response {
    head: Vec<u8>,
    body: Option<Body>,
}

#[derive(Debug)]
struct Body {
    /// The number of bytes still to come, if the server has announced it.
    left: Option<usize>,
    is_chunked: bool,
    kept: Vec<u8>,
    digest: Md5,
}

impl Response {
    /// Returns the verdict as soon as there is one. The body is read only if the verdict depends on it.
    pub fn receive(&mut self, page: &Page, bytes: &[u8]) -> Option<Verdict> {
        if let Some(body) = &mut self.body {
            return body.receive(page, bytes);
        }
        self.head.extend_from_slice(bytes);
        match status(&self.head)? {
            Err(failure) => return Some(Err(failure)),
            Ok(code) if !page.statuses.iter().any(|(from, to)| (from..=to).contains(&&code)) => {
                return Some(Err(Failure::HttpStatus(code)));
            }
            Ok(_) if page.digest.is_none() && page.regex.is_none() => return Some(Ok(())),
            Ok(_) => {}
        }
        let Some(length) = head_length(&self.head) else {
            return (self.head.len() > LONGEST_HEAD).then(|| Err(Failure::NotHttp("header too long".to_owned())));
        };
        let head = String::from_utf8_lossy(&self.head[..length]).to_lowercase();
        let field = |name| head.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
        let body = Body {
            left: field("content-length:").and_then(|length| length.parse().ok()),
            is_chunked: field("transfer-encoding:") == Some("chunked"),
            kept: Vec::new(),
            digest: Md5::new(),
        };
        self.body.insert(body).receive(page, &self.head[length..])
    }

    /// Returns the verdict after the server has closed the connection.
    pub fn end(&self, page: &Page) -> Verdict {
        self.body.as_ref().ok_or(Failure::Closed)?.judge(page)
    }
}

impl Body {
    fn receive(&mut self, page: &Page, bytes: &[u8]) -> Option<Verdict> {
        let bytes = &bytes[..self.left.map_or(bytes.len(), |left| left.min(bytes.len()))];
        self.left = self.left.map(|left| left - bytes.len());
        self.digest.update(bytes);
        if page.regex.is_some() || self.is_chunked {
            let room = LONGEST_BODY - self.kept.len();
            self.kept.extend_from_slice(&bytes[..room.min(bytes.len())]);
        }
        let is_last_chunk = self.is_chunked && self.kept.ends_with(b"0\r\n\r\n") && unchunked(&self.kept).1;
        let is_settled =
            || page.digest.is_none() && (self.kept.len() == LONGEST_BODY || self.has_match(page, bytes.len()));
        (self.left == Some(0) || is_last_chunk || is_settled()).then(|| self.judge(page))
    }

    /// Whether the regular expression has a match that the rest of the body cannot undo. Some pages never end.
    fn has_match(&self, page: &Page, new: usize) -> bool {
        let Some(regex) = page.regex.as_ref().filter(|_| self.kept.len() <= SEARCHED_EARLY) else {
            return false;
        };
        let decoded = self.is_chunked.then(|| unchunked(&self.kept).0);
        let bytes = decoded.as_ref().unwrap_or(&self.kept);
        // A character may have arrived only in part.
        let partial = bytes.utf8_chunks().last().map_or(0, |chunk| chunk.invalid().len());
        let text = String::from_utf8_lossy(&bytes[..bytes.len() - partial]);
        let start = (0..=text.len().saturating_sub(new + OVERLAP)).rfind(|at| text.is_char_boundary(*at));
        let looks_ahead = ["$", r"\z", r"\b", r"\B", r"\>"]
            .iter()
            .any(|word| regex.contains(word));
        let end = Regex::new(regex).ok().zip(start);
        let end = end.and_then(|(regex, start)| regex.shortest_match_at(&text, start));
        end.is_some_and(|end| end < text.len() || !looks_ahead)
    }

    fn judge(&self, page: &Page) -> Verdict {
        let decoded = self.is_chunked.then(|| unchunked(&self.kept).0);
        if let Some(regex) = &page.regex {
            let text = String::from_utf8_lossy(decoded.as_ref().unwrap_or(&self.kept));
            let matches = Regex::new(regex).is_ok_and(|regex| regex.is_match(&text));
            if matches == page.no_match {
                let regex = regex.clone();
                return Err(Failure::Regex { regex, matches });
            }
        }
        let Some(wanted) = &page.digest else { return Ok(()) };
        let hex = |digest: &[u8]| digest.iter().map(|b| format!("{b:02x}")).collect::<String>();
        // keepalived's digest includes the chunk sizes, whereas one made with curl and md5sum does not.
        let as_sent = hex(&self.digest.clone().finalize());
        let digest = decoded.map_or(as_sent.clone(), |decoded| hex(&Md5::digest(decoded)));
        match [&as_sent, &digest].contains(&wanted) {
            true => Ok(()),
            false => Err(Failure::Digest(digest)),
        }
    }
}

/// Decodes the chunked transfer coding as far as possible, and also returns whether the last chunk was reached.
fn unchunked(mut bytes: &[u8]) -> (Vec<u8>, bool) {
    let mut decoded = Vec::new();
    while let Some(end) = bytes.iter().position(|b| *b == b'\n') {
        let line = String::from_utf8_lossy(&bytes[..end]);
        let rest = &bytes[end + 1..];
        let size = match usize::from_str_radix(line.split(';').next().unwrap_or("").trim(), 16) {
            Ok(0) => return (decoded, true),
            Ok(size) => size.min(rest.len()),
            Err(_) => break,
        };
        decoded.extend_from_slice(&rest[..size]);
        bytes = rest.get(size + 2..).unwrap_or(&[]);
    }
    (decoded, false)
}

#[cfg(test)]
pub use tests::page;

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// The MD5 digest of "hello\n".
    const HELLO: &str = "b1946ac92492d2347c6235b4d2611184";

    pub fn page() -> Page {
        Page {
            tls: None,
            version: HttpVersion::V10Close,
            user_agent: "test",
            host: "site".to_owned(),
            path: "/ok".to_owned(),
            statuses: vec![(200, 299)],
            digest: None,
            regex: None,
            no_match: false,
        }
    }

    /// Returns the verdict, and whether it was reached before the connection was closed.
    fn judge(page: &Page, text: &[u8], piece: usize) -> (Verdict, bool) {
        let mut response = Response::default();
        let early = text.chunks(piece).find_map(|piece| response.receive(page, piece));
        (early.clone().unwrap_or_else(|| response.end(page)), early.is_some())
    }

    #[test]
    fn the_first_line_has_the_status() {
        #[rustfmt::skip]
        let table = [
            ("HTTP/1.1 200 OK\r\nServer: x\r\n",  Some(Ok(200))),
            ("HTTP/1.0 503\r\n",                  Some(Ok(503))),
            ("HTTP/1.1 404 Not Found\n",          Some(Ok(404))),
            ("HTTP/1.1 200 O",                    None),
            ("",                                  None),
            ("SSH-2.0-OpenSSH_9.2\r\n",           Some(Err(()))),
            ("HTTP/1.1 abc\r\n",                  Some(Err(()))),
            ("HTTP/1.1 20000\r\n",                Some(Err(()))),
            ("\r\n",                              Some(Err(()))),
        ];
        for (bytes, want) in table {
            assert_eq!(status(bytes.as_bytes()).map(|r| r.map_err(drop)), want, "{bytes:?}");
        }
        assert!(matches!(status(&[b'x'; LONGEST_LINE]), Some(Err(_))));
        assert_eq!(
            request(&page()),
            "GET /ok HTTP/1.0\r\nHost: site\r\nUser-Agent: test\r\nConnection: close\r\n\r\n"
        );
    }

    #[test]
    fn a_digest_covers_the_body_however_it_is_delimited() {
        let page = Page {
            digest: Some(HELLO.to_owned()),
            ..page()
        };
        let empty = Failure::Digest("d41d8cd98f00b204e9800998ecf8427e".to_owned());
        #[rustfmt::skip]
        let table = [
            ("200 OK\r\n\r\nhello\n",                          Ok(()), false),
            ("200 OK\r\nContent-Length: 6\r\n\r\nhello\nmore", Ok(()), true),
            ("200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhe\r\n4;x\r\nllo\n\r\n0\r\n\r\n", Ok(()), true),
            ("404 No\r\n\r\nhello\n",                          Err(Failure::HttpStatus(404)), true),
            ("200 OK\r\nA: b\r\n\r\n",                         Err(empty), false),
            ("200 OK\r\nA: b",                                 Err(Failure::Closed), false),
        ];
        for (text, verdict, is_early) in table {
            for piece in [1, 1000] {
                let got = judge(&page, format!("HTTP/1.1 {text}").as_bytes(), piece);
                assert_eq!(got, (verdict.clone(), is_early), "{text}");
            }
        }
    }

    #[test]
    fn a_regex_is_matched_against_the_body() {
        let table = [
            ("^hel{2}o", false, true),
            ("OK", false, false),
            ("(?i)HELLO", false, true),
            ("ell", true, false),
            ("error", true, true),
        ];
        for (regex, no_match, passes) in table {
            let page = Page {
                regex: Some(regex.to_owned()),
                no_match,
                ..page()
            };
            let (verdict, _) = judge(&page, b"HTTP/1.0 200 OK\r\n\r\nhello\n", 5);
            assert_eq!(verdict.is_ok(), passes, "{regex}");
        }
    }

    #[test]
    fn a_match_decides_without_the_end_of_the_page() {
        let long = "x".repeat(100_000) + "ready";
        #[rustfmt::skip]
        let table = [
            // regex   no_match  response                                        passes, before the end
            ("ready",  false,    "\r\nready",                                    (true, true)),
            ("ready",  false,    "Transfer-Encoding: chunked\r\n\r\n2\r\nre\r\n3\r\nady\r\n", (true, true)),
            ("ready",  false,    &format!("\r\n{long}"),                         (true, true)),
            ("^ready", false,    &format!("\r\n{long}"),                         (false, false)),
            ("error",  true,     "\r\nan error",                                 (false, true)),
            ("up$",    false,    "\r\nupgrading",                                (false, false)),
            ("up$",    false,    "\r\nup",                                       (true, false)),
        ];
        for (regex, no_match, text, expected) in table {
            let page = Page {
                regex: Some(regex.to_owned()),
                no_match,
                ..page()
            };
            let (verdict, is_early) = judge(
                &page,
                format!("HTTP/1.1 200 OK\r\n{text}").as_bytes(),
                1 + text.len() / 40,
            );
            assert_eq!((verdict.is_ok(), is_early), expected, "{regex}");
        }
    }

    proptest! {
        #[test]
        fn any_bytes_are_read_without_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200), chunks in "[0-9a-f\r\n;]{0,40}") {
            let page = Page { digest: Some(HELLO.to_owned()), ..page() };
            let _ = judge(&page, &bytes, 7);
            let _ = judge(&page, format!("HTTP/1.1 200\nTransfer-Encoding: chunked\n\n{chunks}").as_bytes(), 7);
        }
    }
}

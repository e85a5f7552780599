//! Parses lines into statements and blocks. Missing or misplaced braces are reported, and corrected where the intent is
//! clear.

use super::text::Line;
use super::{Complaints, SourceLine, command};
use std::collections::VecDeque;
use std::iter::Peekable;
use std::str::Chars;

/// A keyword, its arguments and an optional block.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Statement {
    pub place: SourceLine,
    pub words: Vec<String>,
    pub block: Option<Vec<Statement>>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Token {
    Word(String),
    Open,
    Close,
    End,
}

/// Top-level blocks. If one appears inside another block, a closing brace is missing.
const OUTERMOST: [&str; 8] = [
    "global_defs",
    "vrrp_instance",
    "vrrp_script",
    "vrrp_sync_group",
    "vrrp_track_process",
    "vrrp_track_file",
    "virtual_server",
    "virtual_server_group",
];
/// Keywords that start a block even if the opening brace is missing.
const WITHOUT_BRACE: [&str; 3] = ["vrrp_instance", "virtual_server", "real_server"];
const DEEPEST: usize = 8;

/// Reads a password exactly as keepalived does, because it must match on the wire: a backslash is an ordinary
/// character, and a quote ends the word. Any further words are skipped.
fn password(chars: &mut Peekable<Chars<'_>>) -> Option<String> {
    while chars.next_if(|c| c.is_whitespace()).is_some() {}
    let is_quoted = chars.next_if_eq(&'"').is_some();
    let is_part = |c: &char| *c != '"' && (is_quoted || !(c.is_whitespace() || "#!{}".contains(*c)));
    let word: String = std::iter::from_fn(|| chars.next_if(is_part)).collect();
    while chars.next_if(|c| *c != '}').is_some() {}
    (!word.is_empty()).then_some(word)
}

/// Splits a line into words and braces, and also returns whether a quote is unterminated.
fn tokens(text: &str) -> (Vec<Token>, bool) {
    let (mut out, mut word, mut in_word, mut quoted) = (Vec::new(), String::new(), false, false);
    let mut chars = text.chars().peekable();
    let end = |word: &mut String, in_word: &mut bool, out: &mut Vec<Token>| {
        if std::mem::take(in_word) {
            out.push(Token::Word(std::mem::take(word)));
        }
    };
    while let Some(c) = chars.next() {
        match c {
            '"' => {
                quoted = !quoted;
                in_word = true;
            }
            '\\' if quoted && matches!(chars.peek(), Some('"' | '\\')) => word.extend(chars.next()),
            c if quoted => word.push(c),
            c if c.is_whitespace() => {
                let is_before_password = in_word && word == "auth_pass";
                let is_before_command = !matches!(out.last(), Some(Token::Word(_))) && command::is_keyword(&word);
                end(&mut word, &mut in_word, &mut out);
                if is_before_password {
                    out.extend(password(&mut chars).map(Token::Word));
                } else if is_before_command {
                    let arguments;
                    (arguments, quoted) = command::arguments(&mut chars);
                    out.extend(arguments.into_iter().map(Token::Word));
                }
            }
            // The braces of an undefined parameter belong to the word.
            '$' if chars.peek() == Some(&'{') => {
                in_word = true;
                word.push(c);
                for c in chars.by_ref() {
                    word.push(c);
                    if c == '}' {
                        break;
                    }
                }
            }
            '{' | '}' => {
                end(&mut word, &mut in_word, &mut out);
                out.push(if c == '{' { Token::Open } else { Token::Close });
            }
            c => {
                in_word = true;
                word.push(c);
            }
        }
    }
    end(&mut word, &mut in_word, &mut out);
    out.push(Token::End);
    (out, quoted)
}

pub(super) fn statements(lines: &[Line], complaints: &mut Complaints) -> Vec<Statement> {
    let mut all = VecDeque::new();
    for line in lines {
        let (tokens, open) = tokens(&line.text);
        if open {
            complaints.warn(&line.place, "unterminated quote; assuming that it ends with the line");
        }
        all.extend(tokens.into_iter().map(|t| (line.place.clone(), t)));
    }
    Tree { rest: all, complaints }.block(0)
}

struct Tree<'c> {
    rest: VecDeque<(SourceLine, Token)>,
    complaints: &'c mut Complaints,
}

impl Tree<'_> {
    fn block(&mut self, depth: usize) -> Vec<Statement> {
        let mut out = Vec::new();
        let mut last = None;
        while let Some((place, token)) = self.rest.pop_front() {
            match token {
                Token::End => {}
                Token::Close if depth > 0 => return out,
                Token::Close => self.complaints.warn(&place, "unmatched }; ignored"),
                Token::Open => self.complaints.warn(&place, "{ without a keyword; ignored"),
                Token::Word(first) if depth > 0 && OUTERMOST.contains(&first.as_str()) => {
                    self.complaints
                        .warn(&place, format!("missing }} before {first}; assuming one"));
                    self.rest.push_front((place, Token::Word(first)));
                    return out;
                }
                Token::Word(first) => out.push(self.statement(place.clone(), first, depth)),
            }
            last = Some(place);
        }
        if let (Some(place), 1..) = (last, depth) {
            self.complaints
                .warn(&place, "missing } at the end of the file; assuming one");
        }
        out
    }

    fn statement(&mut self, place: SourceLine, first: String, depth: usize) -> Statement {
        let mut words = vec![first];
        while let Some((_, Token::Word(_))) = self.rest.front() {
            if let Some((_, Token::Word(word))) = self.rest.pop_front() {
                words.push(word);
            }
        }
        let opens = self.rest.iter().position(|(_, t)| *t != Token::End);
        let opens = opens.filter(|at| self.rest[*at].1 == Token::Open && depth < DEEPEST);
        let block = if let Some(at) = opens {
            self.rest.drain(..=at);
            Some(self.block(depth + 1))
        } else if WITHOUT_BRACE.contains(&words[0].as_str()) && depth < DEEPEST {
            self.complaints
                .warn(&place, format!("missing {{ after {}; assuming one", words[0]));
            Some(self.block(depth + 1))
        } else {
            None
        };
        Statement { place, words, block }
    }
}

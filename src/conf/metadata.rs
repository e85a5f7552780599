//! A lenient reader of agent metadata. Agents often print malformed XML, which a parser would reject.

/// An element in a text without comments.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Element<'a> {
    attributes: &'a str,
    /// The text between the start tag and the next element of the same name.
    pub body: &'a str,
}

pub(crate) fn without_comments(text: &str) -> String {
    let mut out = String::new();
    let mut rest = text;
    while let Some((before, comment)) = rest.split_once("<!--") {
        out.push_str(before);
        rest = comment.split_once("-->").map_or("", |(_, after)| after);
    }
    out + rest
}

/// Returns the elements called `name` that have attributes, at any depth.
pub(crate) fn elements<'a>(text: &'a str, name: &str) -> Vec<Element<'a>> {
    let start = format!("<{name}");
    let mut found = Vec::new();
    for rest in text.split(start.as_str()).skip(1) {
        // This distinguishes `<action ...>` from `<actions>`.
        if rest.starts_with(char::is_whitespace) {
            let (attributes, body) = rest.split_once('>').unwrap_or((rest, ""));
            found.push(Element { attributes, body });
        }
    }
    found
}

impl<'a> Element<'a> {
    pub fn attribute(&self, name: &str) -> Option<&'a str> {
        let mut rest = self.attributes;
        while let Some((before, after)) = rest.split_once('=') {
            let value = after.trim_start();
            let quote = value.chars().next().filter(|c| *c == '"' || *c == '\'')?;
            let (value, remainder) = value[1..].split_once(quote)?;
            if before.trim_end().rsplit(|c: char| c.is_ascii_whitespace()).next() == Some(name) {
                return Some(value);
            }
            rest = remainder;
        }
        None
    }
}

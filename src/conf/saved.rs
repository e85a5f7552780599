//! Handling of encodings and line endings from other systems, and of look-alike characters.

use std::borrow::Cow;

/// Converts a file to UTF-8 with Unix line endings. Input without a byte order mark is assumed to be UTF-8, and invalid
/// sequences become [`char::REPLACEMENT_CHARACTER`].
pub fn decode(bytes: &[u8]) -> String {
    let wide = |order: fn([u8; 2]) -> u16| {
        let units = bytes[2..].chunks_exact(2).map(|pair| order([pair[0], pair[1]]));
        char::decode_utf16(units)
            .map(|c| c.unwrap_or(char::REPLACEMENT_CHARACTER))
            .collect()
    };
    let text: Cow<'_, str> = match bytes {
        [0xff, 0xfe, ..] => Cow::Owned(wide(u16::from_le_bytes)),
        [0xfe, 0xff, ..] => Cow::Owned(wide(u16::from_be_bytes)),
        _ => String::from_utf8_lossy(bytes),
    };
    let text = text.strip_prefix('\u{feff}').unwrap_or(&text);
    if !text.contains('\r') {
        return text.to_owned();
    }
    let mut out = String::with_capacity(text.len());
    let mut lines = text.split('\n').peekable();
    while let Some(line) = lines.next() {
        if lines.peek().is_some() {
            // Some file transfers double the CR.
            out.push_str(&line.trim_end_matches('\r').replace('\r', "\n"));
            out.push('\n');
        } else {
            // Classic Mac OS ends lines with CR alone.
            out.push_str(&line.replace('\r', "\n"));
        }
    }
    out
}

/// Decodes a file whose values are not otherwise validated, such as passwords. Fails with the line number if a line
/// other than a comment has an invalid encoding.
pub fn decode_values(bytes: &[u8]) -> Result<String, String> {
    let text = decode(bytes);
    let is_bad = |line: &str| !line.trim_start().starts_with('#') && line.contains(char::REPLACEMENT_CHARACTER);
    match text.lines().position(is_bad) {
        None => Ok(text),
        Some(i) => Err(format!("line {}: invalid UTF-8; save the file as UTF-8", i + 1)),
    }
}

/// Returns a diagnostic for a character that is almost certainly unintended, because it is invisible or resembles
/// another.
pub fn trap(c: char) -> Option<String> {
    let (what, instead) = match c {
        '\u{a0}' | '\u{2000}'..='\u{200a}' | '\u{202f}' | '\u{205f}' | '\u{3000}' => {
            ("a non-ASCII space", "use a plain space")
        }
        '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2064}' | '\u{feff}' => {
            ("an invisible character", "remove it")
        }
        '\u{2018}'..='\u{201f}' | '\u{ab}' | '\u{bb}' => ("a typographic quote", "it is treated as part of the word"),
        '\u{2010}'..='\u{2015}' | '\u{2212}' => ("a typographic dash", "use -"),
        '\u{ff01}'..='\u{ff5e}' => ("a full-width character", "use the ASCII equivalent"),
        _ => return None,
    };
    Some(format!("U+{:04X}, {what}: {instead}", u32::from(c)))
}

/// Converts full-width characters to ASCII, or returns `None` if there are none. Chinese and Japanese input methods
/// produce full-width digits and colons.
pub fn narrow(word: &str) -> Option<String> {
    const MORE: u32 = 0xfee0;
    let is_wide = |c: char| ('\u{ff01}'..='\u{ff5e}').contains(&c);
    let normal = |c: char| match is_wide(c) {
        true => char::from_u32(u32::from(c) - MORE).unwrap_or(c),
        false => c,
    };
    word.contains(is_wide).then(|| word.chars().map(normal).collect())
}

/// The words of each line, without comments and empty lines.
pub fn statements(text: &str) -> impl Iterator<Item = Vec<&str>> {
    let words = |line| str::split_whitespace(line).take_while(|word| !word.starts_with('#'));
    let lines = text.lines().map(move |line| words(line).collect::<Vec<_>>());
    lines.filter(|words| !words.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn files_of_other_systems_are_read_as_they_were_meant() {
        let wide = |text: &str, order: fn(u16) -> [u8; 2]| -> Vec<u8> {
            let units = std::iter::once(0xfeff).chain(text.encode_utf16());
            units.flat_map(order).collect()
        };
        #[rustfmt::skip]
        let table: [(&str, Vec<u8>, &str); 10] = [
            ("Unix",                 b"a\nb\n".to_vec(),                   "a\nb\n"),
            ("Windows",              b"a\r\nb\r\n".to_vec(),               "a\nb\n"),
            ("Windows, twice",       b"a\r\r\nb\r\r\n".to_vec(),           "a\nb\n"),
            ("an old Mac",           b"# a\rb\r".to_vec(),                 "# a\nb\n"),
            ("an old Mac, no end",   b"a\rb".to_vec(),                     "a\nb"),
            ("a line of Windows",    b"a\nb \\\r\nc".to_vec(),             "a\nb \\\nc"),
            ("Notepad",              b"\xef\xbb\xbfa\r\n".to_vec(),        "a\n"),
            ("Notepad, Unicode",     wide("n\u{f6}de\r\n", u16::to_le_bytes), "n\u{f6}de\n"),
            ("the other order",      wide("a\n", u16::to_be_bytes),        "a\n"),
            ("Latin 1",              b"# f\xfcr\n".to_vec(),               "# f\u{fffd}r\n"),
        ];
        for (what, bytes, text) in table {
            assert_eq!(decode(&bytes), text, "{what}");
        }
    }

    #[test]
    fn values_are_never_changed_silently() {
        assert_eq!(decode_values(b"# f\xfcr\na=1\n").as_deref(), Ok("# f\u{fffd}r\na=1\n"));
        let said = decode_values(b"a=1\npassword=f\xfcr\n");
        assert!(said.as_ref().is_err_and(|why| why.starts_with("line 2: ")), "{said:?}");
    }

    #[test]
    fn deceptive_characters_are_named() {
        for (c, words) in [
            ('\u{a0}', "U+00A0, a non-ASCII space"),
            ('\u{200b}', "U+200B, an invisible character"),
            ('\u{201c}', "U+201C, a typographic quote"),
            ('\u{2013}', "U+2013, a typographic dash"),
            ('\u{ff11}', "U+FF11, a full-width character"),
        ] {
            assert!(trap(c).is_some_and(|said| said.starts_with(words)), "{c:?}");
        }
        for c in "a\u{fc}\u{4e2d}\"'-. \t".chars() {
            assert_eq!(trap(c), None, "{c:?}");
        }
    }

    #[test]
    fn characters_of_double_width_have_a_normal_one() {
        assert_eq!(narrow("１０.0.0.1：：a/２４").as_deref(), Some("10.0.0.1::a/24"));
        assert_eq!(narrow("10.0.0.1/数据"), None);
    }

    proptest! {
        #[test]
        fn any_bytes_are_read_without_a_panic_and_unix_text_stays(bytes: Vec<u8>, text in "[a-z \n]{0,40}") {
            let _ = decode(&bytes);
            prop_assert_eq!(decode(text.as_bytes()), text);
        }
    }
}

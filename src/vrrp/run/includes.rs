//! Finds the files that an `include` pattern names, like glob(3) with brace expansion.

use std::fs;
use std::path::{Component, Path, PathBuf};

/// The maximum number of patterns that braces may expand to.
const MOST_ALTERNATIVES: usize = 1024;

/// Returns the matching files. A pattern without wildcards is returned even if the file is missing.
pub fn find(directory: &Path, pattern: &str) -> Vec<PathBuf> {
    if !pattern.contains(['*', '?', '[', '{']) {
        return vec![directory.join(pattern)];
    }
    let mut all = Vec::new();
    for pattern in alternatives(pattern) {
        let mut paths = vec![directory.to_owned()];
        for part in Path::new(&pattern).components() {
            paths = paths.iter().flat_map(|path| matches_in(path, part)).collect();
        }
        all.extend(paths.into_iter().filter(|path| path.exists() && !path.is_dir()));
    }
    all
}

fn matches_in(directory: &Path, part: Component<'_>) -> Vec<PathBuf> {
    let pattern = part.as_os_str().as_encoded_bytes();
    if !pattern.iter().any(|b| b"*?[".contains(b)) {
        return vec![directory.join(part)];
    }
    let entries = fs::read_dir(Path::new(".").join(directory))
        .into_iter()
        .flatten()
        .flatten();
    let mut names: Vec<_> = entries.map(|entry| entry.file_name()).collect();
    names.retain(|name| fits(pattern, name.as_encoded_bytes()));
    ha_base::sorted::sort(&mut names);
    names.iter().map(|name| directory.join(name)).collect()
}

/// Expands `{a,b}`, which may be nested.
fn alternatives(pattern: &str) -> Vec<String> {
    let (mut done, mut pending) = (Vec::new(), vec![pattern.to_owned()]);
    while let Some(pattern) = pending.pop().filter(|_| done.len() < MOST_ALTERNATIVES) {
        let innermost = pattern
            .split_once('}')
            .and_then(|(head, tail)| Some((head.rsplit_once('{')?, tail)));
        match innermost {
            Some(((head, inside), tail)) => pending.extend(inside.rsplit(',').map(|one| format!("{head}{one}{tail}"))),
            None => done.push(pattern),
        }
    }
    // Expanding the inner braces first repeats the outer alternatives.
    let mut seen = ha_base::sorted::Set::new();
    done.retain(|pattern| seen.insert(pattern.clone()));
    done
}

fn fits(mut pattern: &[u8], mut name: &[u8]) -> bool {
    // As in a shell, wildcards do not match hidden files.
    if name.starts_with(b".") && !pattern.starts_with(b".") {
        return false;
    }
    // Where to resume if the last `*` has to match one more byte.
    let mut resume = None;
    while let [byte, rest @ ..] = name {
        if let [b'*', after @ ..] = pattern {
            (pattern, resume) = (after, Some((after, rest)));
        } else if let Some(after) = fits_byte(pattern, *byte) {
            (pattern, name) = (after, rest);
        } else if let Some((after, later)) = resume {
            (pattern, name) = (after, later);
            resume = later.get(1..).map(|later| (after, later));
        } else {
            return false;
        }
    }
    pattern.iter().all(|b| *b == b'*')
}

/// Returns the rest of the pattern if its first element matches the byte.
fn fits_byte(pattern: &[u8], byte: u8) -> Option<&[u8]> {
    let (first, rest) = pattern.split_first()?;
    let Some(end) = rest.iter().skip(1).position(|b| *b == b']').filter(|_| *first == b'[') else {
        return [b'?', byte].contains(first).then_some(rest);
    };
    let is_negated = matches!(rest[0], b'!' | b'^');
    let mut class = &rest[usize::from(is_negated)..=end];
    let mut is_listed = false;
    while let [from, b'-', to, more @ ..] | [from @ to, more @ ..] = class {
        is_listed |= (*from..=*to).contains(&byte);
        class = more;
    }
    (is_listed != is_negated).then_some(&rest[end + 2..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_matched_as_in_a_shell() {
        #[rustfmt::skip]
        let table = [
            ("*.conf", "a.conf", true), ("*.conf", ".conf", false), ("*.conf", "a.conf~", false), ("*", "x", true),
            ("a?c", "abc", true), ("a?c", "ac", false), ("a*b*c", "aXbYbc", true), ("*", ".hidden", false),
            ("[0-9]*", "10-a", true), ("[0-9]*", "a", false), ("[^ab]x", "cx", true), ("[ab]", "c", false),
            ("a[", "a[", true), ("*a", "aa", true), ("*a", "ab", false), ("a*", "a", true),
        ];
        for (pattern, name, expected) in table {
            assert_eq!(fits(pattern.as_bytes(), name.as_bytes()), expected, "{pattern} {name}");
        }
    }

    #[test]
    fn wildcards_and_braces_apply_to_every_component() {
        let here = Path::new(env!("CARGO_MANIFEST_DIR"));
        let found = find(here, "{r*/incl*,{conf,none}/{text,none}}.rs");
        assert_eq!(found, [here.join("run/includes.rs"), here.join("conf/text.rs")]);
    }
}

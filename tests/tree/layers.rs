//! The rules of structure that cargo cannot enforce: pure modules perform no I/O and import no impure module, only `sys`
//! calls the kernel, and products do not depend on each other. Test code is exempt.

use crate::{read, root};
use std::path::{Path, PathBuf};

/// Paths that make a module impure, or make its traces differ from run to run.
const IMPURE: &[&str] = &[
    "nix",
    "libc",
    "std::fs",
    "std::process",
    "std::env",
    "std::thread",
    "std::os",
    "std::time::Instant",
    "std::time::SystemTime",
    "std::net::UdpSocket",
    "std::net::TcpStream",
    "std::net::TcpListener",
    "std::collections::HashMap",
    "std::collections::HashSet",
];
/// The same, matched as words. `unsafe` is a word, not a path.
const IMPURE_WORDS: &[&str] = &[
    "unsafe",
    "SystemTime",
    "HashMap",
    "HashSet",
    "UdpSocket",
    "TcpStream",
    "TcpListener",
    "UnixStream",
    "UnixDatagram",
];
/// Crates that only `sys` may use.
const KERNEL: &[&str] = &["nix", "libc"];

fn rust_files(dir: &Path, out: &mut Vec<PathBuf>) {
    let mut entries: Vec<PathBuf> = std::fs::read_dir(dir).unwrap().map(|e| e.unwrap().path()).collect();
    entries.sort();
    for path in entries {
        if path.is_dir() {
            rust_files(&path, out);
        } else if path.extension().is_some_and(|e| e == "rs") {
            out.push(path);
        }
    }
}

/// Replaces comments and the contents of string and character literals with spaces, and preserves line numbers.
fn code_only(text: &str) -> String {
    let c: Vec<char> = text.chars().collect();
    let at = |i: usize| c.get(i).copied().unwrap_or('\0');
    let mut out = String::with_capacity(text.len());
    let mut i = 0;
    while i < c.len() {
        let word_before = i > 0 && (at(i - 1).is_alphanumeric() || at(i - 1) == '_');
        let end = match at(i) {
            '/' if at(i + 1) == '/' => (i..c.len()).find(|&j| at(j) == '\n').unwrap_or(c.len()),
            '/' if at(i + 1) == '*' => {
                let mut depth = 0;
                let mut j = i;
                loop {
                    match (at(j), at(j + 1)) {
                        ('/', '*') => (depth, j) = (depth + 1, j + 2),
                        ('*', '/') => (depth, j) = (depth - 1, j + 2),
                        _ => j += 1,
                    }
                    if depth == 0 || j >= c.len() {
                        break j;
                    }
                }
            }
            'r' if !word_before && (at(i + 1) == '"' || at(i + 1) == '#') => {
                let hashes = (i + 1..c.len()).take_while(|&j| at(j) == '#').count();
                if at(i + 1 + hashes) == '"' {
                    let ends = |j: &usize| at(*j) == '"' && (1..=hashes).all(|k| at(j + k) == '#');
                    (i + 2 + hashes..c.len()).find(ends).map_or(c.len(), |j| j + 1 + hashes)
                } else {
                    i
                }
            }
            '"' => {
                let mut j = i + 1;
                while j < c.len() && at(j) != '"' {
                    j += if at(j) == '\\' { 2 } else { 1 };
                }
                j + 1
            }
            // A character, not a lifetime: 'x' or '\…'
            '\'' if at(i + 1) == '\\' => (i + 3..c.len()).find(|&j| at(j) == '\'').map_or(c.len(), |j| j + 1),
            '\'' if at(i + 2) == '\'' => i + 3,
            _ => i,
        };
        if end == i {
            out.push(at(i));
            i += 1;
        } else {
            out.extend((i..end.min(c.len())).map(|j| if at(j) == '\n' { '\n' } else { ' ' }));
            i = end;
        }
    }
    out
}

/// The code without its test modules, which are at the end of a file.
fn without_tests(code: &str) -> &str {
    code.split("#[cfg(test)]\nmod ").next().unwrap_or("")
}

/// Every path in the code, with nested `use` trees expanded.
fn paths(code: &str) -> Vec<String> {
    let mut found = Vec::new();
    let mut rest = code;
    while let Some(at) = rest.find("use ") {
        let word_before = rest[..at]
            .chars()
            .next_back()
            .is_some_and(|c| c.is_alphanumeric() || c == '_');
        let Some(end) = rest[at..].find(';') else { break };
        if !word_before {
            let tree: String = rest[at + 4..at + end].chars().filter(|c| *c != '\n').collect();
            expand("", &tree, &mut found);
        }
        rest = &rest[at + 4..];
    }
    let mut path = String::new();
    for c in code.chars().chain([' ']) {
        if c.is_alphanumeric() || c == '_' || c == ':' {
            path.push(c);
        } else if !path.is_empty() {
            found.push(std::mem::take(&mut path));
        }
    }
    found
}

fn expand(prefix: &str, tree: &str, out: &mut Vec<String>) {
    let tree = tree.trim();
    let Some((head, inside)) = tree.split_once('{') else {
        let name = tree.split(" as ").next().unwrap_or("").trim();
        out.push(format!("{prefix}{name}"));
        return;
    };
    let prefix = format!("{prefix}{}", head.trim());
    let inside = inside.trim_end().strip_suffix('}').unwrap_or(inside);
    let (mut depth, mut start) = (0, 0);
    for (i, c) in inside.char_indices() {
        match c {
            '{' => depth += 1,
            '}' => depth -= 1,
            ',' if depth == 0 => {
                expand(&prefix, &inside[start..i], out);
                start = i + 1;
            }
            _ => {}
        }
    }
    if !inside[start..].trim().is_empty() {
        expand(&prefix, &inside[start..], out);
    }
}

fn begins(path: &str, with: &str) -> bool {
    let path = path.strip_prefix("::").unwrap_or(path);
    path.strip_prefix(with)
        .is_some_and(|rest| rest.starts_with("::") || (rest.is_empty() && with.contains("::")))
}

/// A row of the table in src/lib.rs.
struct Row {
    name: String,
    pure: bool,
}

fn table() -> Vec<Row> {
    let text = std::fs::read_to_string(root().join("src/lib.rs")).unwrap();
    let rows = text.lines().filter_map(|l| l.strip_prefix("//! | `"));
    rows.map(|l| {
        let (name, rest) = l.split_once("` | ").expect("a row is: module, pure, purpose");
        Row {
            name: name.to_owned(),
            pure: rest.starts_with("yes"),
        }
    })
    .collect()
}

/// The row for `path`, which is relative to the library root, or else the row of its enclosing module.
fn row_of<'a>(table: &'a [Row], path: &str) -> Option<&'a Row> {
    let around = table.iter().filter(|row| {
        let rest = path.strip_prefix(&*row.name);
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with("::"))
    });
    around.max_by_key(|row| row.name.len())
}

/// The module path of a file in src.
fn module_of(inside: &Path) -> String {
    let parts = inside.with_extension("");
    let names = parts.iter().skip(1).map(|p| p.to_str().unwrap());
    names
        .filter(|n| !["mod", "lib"].contains(n))
        .collect::<Vec<_>>()
        .join("::")
}

/// Resolves `path` from the library root, if it starts with `crate::`, `ha_NAME::`, `ha::`, `super::` or `self::`.
fn from_root(path: &str, module: &str) -> Option<String> {
    if let Some(inside) = path.strip_prefix("crate::") {
        return Some(format!("{}::{inside}", module.split("::").next()?));
    }
    if let Some(inside) = path.strip_prefix("ha_").or_else(|| path.strip_prefix("ha::")) {
        return Some(inside.to_owned());
    }
    let (mut above, mut rest) = (module, path.strip_prefix("self::").unwrap_or(path));
    while let Some(inside) = rest.strip_prefix("super::") {
        (above, rest) = (above.rsplit_once("::").map_or("", |(above, _)| above), inside);
    }
    (rest != path).then(|| format!("{above}::{rest}").trim_start_matches(':').to_owned())
}

/// The rule violations of `code` if it appears in `module`.
fn faults(code: &str, module: &str, table: &[Row]) -> Vec<String> {
    let pure = row_of(table, module).is_some_and(|row| row.pure);
    let words: Vec<&str> = code.split(|c: char| !c.is_alphanumeric() && c != '_').collect();
    let mut bad: Vec<String> = Vec::new();
    for path in paths(code) {
        let list = if pure { IMPURE } else { KERNEL };
        let impure = from_root(&path, module).is_some_and(|p| row_of(table, &p).is_some_and(|row| !row.pure));
        if list.iter().any(|p| begins(&path, p)) || (pure && impure) {
            bad.push(path);
        }
    }
    let forbidden: &[&str] = if pure { IMPURE_WORDS } else { &["unsafe"] };
    bad.extend(forbidden.iter().filter(|w| words.contains(w)).map(|w| (*w).to_owned()));
    bad.sort();
    bad.dedup();
    bad
}

/// The code in src and bin, without tests: file, module, text.
fn product() -> Vec<(PathBuf, String, String)> {
    let mut files = Vec::new();
    rust_files(&root().join("src"), &mut files);
    rust_files(&root().join("bin"), &mut files);
    // These files are declared as test modules in another file.
    let is_test =
        |p: &Path| p.iter().any(|p| p == "tests") || p.file_stem().unwrap().to_str().unwrap().ends_with("tests");
    let inside = files.iter().map(|f| f.strip_prefix(root()).unwrap());
    inside
        .filter(|inside| !is_test(inside))
        .map(|inside| {
            let text = std::fs::read_to_string(root().join(inside)).unwrap();
            let module = if inside.starts_with("src") {
                module_of(inside)
            } else {
                "bin".to_owned()
            };
            (inside.to_owned(), module, without_tests(&code_only(&text)).to_owned())
        })
        .collect()
}

#[test]
fn pure_modules_stay_pure_and_only_sys_calls_the_kernel() {
    let table = table();
    assert!(table.len() > 10, "the table of src/lib.rs was not understood");
    let mut bad = Vec::new();
    for (file, module, code) in product() {
        if file.starts_with("src/sys") {
            continue;
        }
        let pure = row_of(&table, &module).is_some_and(|row| row.pure);
        let kind = if pure { "pure" } else { "not sys" };
        let found = faults(&code, &module, &table);
        bad.extend(found.iter().map(|f| format!("{}: {kind}, but has {f}", file.display())));
    }
    assert!(bad.is_empty(), "\n{}", bad.join("\n"));
}

/// The directories of the group manager. Each may import only itself and those before it.
const GROUP_LAYERS: [&str; 8] = [
    "execution",
    "state",
    "configuration",
    "selection",
    "protection",
    "addresses",
    "ownership",
    "exchange",
];
const GROUPS: &str = "heartbeat_model::groups::";

/// The position in [`GROUP_LAYERS`] of a path in the group manager. The loose files are above all layers.
fn group_layer(path: &str) -> Option<usize> {
    let name = path.strip_prefix(GROUPS)?.split("::").next()?;
    let layer = GROUP_LAYERS.iter().position(|layer| *layer == name);
    Some(layer.unwrap_or(GROUP_LAYERS.len()))
}

fn upward_imports(code: &str, module: &str) -> Vec<String> {
    let Some(own) = group_layer(module) else {
        return Vec::new();
    };
    let resolved = paths(code).into_iter().filter_map(|path| from_root(&path, module));
    resolved.filter(|path| group_layer(path) > Some(own)).collect()
}

#[test]
fn the_imports_of_the_group_manager_point_one_way() {
    let mut bad = Vec::new();
    for (file, module, code) in product() {
        let found = upward_imports(&code, &module);
        bad.extend(found.iter().map(|path| format!("{}: imports {path}", file.display())));
        if code.contains("Permit::unchecked") && module != format!("{GROUPS}gate") {
            bad.push(format!("{}: only the gate may create a permit", file.display()));
        }
    }
    assert!(bad.is_empty(), "\n{}", bad.join("\n"));
    let module = format!("{GROUPS}state::group");
    for (code, is_upward) in [
        ("use super::{peer, place};", false),
        ("use crate::groups::execution::clock::Clock;", false),
        ("use crate::groups::{execution::job, ownership::moves};", true),
        ("super::super::gate::permit()", true),
        ("use crate::groups::Groups;", true),
    ] {
        assert_eq!(!upward_imports(code, &module).is_empty(), is_upward, "{code}");
    }
}

#[test]
fn the_group_manager_has_its_layers_and_at_most_a_dozen_loose_files() {
    let entries = std::fs::read_dir(root().join("src/heartbeat_model/groups")).unwrap();
    let mut loose_files = 0;
    for entry in entries.map(Result::unwrap) {
        let name = entry.file_name().into_string().unwrap();
        if entry.path().is_dir() {
            assert!(name == "tests" || GROUP_LAYERS.contains(&name.as_str()), "{name}");
        } else {
            loose_files += 1;
        }
    }
    assert!(loose_files <= 12, "{loose_files} files");
}

/// The directories in src/ that contain a crate.
fn crates() -> Vec<String> {
    let entries = std::fs::read_dir(root().join("src")).unwrap().map(Result::unwrap);
    let crates = entries.filter(|entry| entry.path().join("Cargo.toml").exists());
    crates.map(|entry| entry.file_name().into_string().unwrap()).collect()
}

#[test]
fn products_do_not_depend_on_each_other() {
    let products = [
        "heartbeat_model",
        "heartbeat",
        "crm_model",
        "crm",
        "deploy",
        "drbd",
        "vrrp",
        "lab",
        "gui",
    ];
    let allowed = [
        ("heartbeat", "heartbeat_model"),
        ("crm", "crm_model"),
        ("deploy", "heartbeat"),
        ("lab", "crm_model"),
        ("lab", "vrrp"),
        ("gui", "heartbeat_model"),
        ("gui", "heartbeat"),
        ("gui", "crm_model"),
        ("gui", "crm"),
    ];
    for name in crates() {
        let manifest = read(&format!("src/{name}/Cargo.toml"));
        let keys = manifest
            .lines()
            .filter_map(|line| line.strip_prefix("ha-")?.split(['.', ' ']).next());
        for used in keys.map(|key| key.replace('-', "_")) {
            assert!(
                !products.contains(&&*used) || allowed.contains(&(&*name, &*used)),
                "{name} depends on {used}"
            );
        }
    }
}

#[test]
fn every_crate_but_sys_forbids_unsafe_code() {
    for name in crates() {
        let forbids = read(&format!("src/{name}/lib.rs")).contains("#![forbid(unsafe_code)]");
        assert_eq!(forbids, name != "sys", "{name}");
    }
}

#[test]
fn every_crate_is_in_the_table() {
    let table = table();
    for name in crates() {
        assert!(table.iter().any(|r| r.name == name), "src/lib.rs: no row for {name}");
    }
    for row in &table {
        let path = root().join("src").join(row.name.replace("::", "/"));
        assert!(
            path.is_dir() || path.with_extension("rs").exists(),
            "src/lib.rs: there is no {}",
            row.name
        );
    }
}

#[test]
fn this_test_sees_what_it_should() {
    let row = |name: &str, pure| Row {
        name: name.to_owned(),
        pure,
    };
    let rows = [row("base", true), row("base::paths", false), row("sys", false)];
    #[rustfmt::skip]
    let table: &[(&str, bool, &[&str])] = &[
        ("use ha_sys::now;",                               true,  &["ha_sys::now"]),
        ("use crate::{ids::Seq, paths::{run, lib}};",      true,  &["crate::paths::lib", "crate::paths::run"]),
        ("use crate::{\n    paths,\n    time,\n};",        true,  &["crate::paths"]),
        ("use ha_systems::x;",                             true,  &[]),
        ("use super::{ids, paths::run};",                  true,  &["super::paths::run"]),
        ("let t = std::time::Instant::now();",             true,  &["std::time::Instant::now"]),
        ("use std::time::{Duration, Instant};",            true,  &["std::time::Instant"]),
        ("use std::time::Duration;",                       true,  &[]),
        ("use std::net::Ipv4Addr;",                        true,  &[]),
        ("fn f(m: HashMap<u8, u8>) {}",                    true,  &["HashMap"]),
        ("unsafe { x() }",                                 true,  &["unsafe"]),
        ("unsafe { x() }",                                 false, &["unsafe"]),
        ("// unsafe\nlet s = \"std::fs::read\";",          true,  &[]),
        ("let s = r#\"unsafe \" nix::x\"#; /* libc::x */", true,  &[]),
        ("let c = '\"'; nix::unistd::dup();",              false, &["nix::unistd::dup"]),
        ("fn f<'a>(x: &'a str) { libc::read() }",          false, &["libc::read"]),
        ("std::fs::read(p)",                               false, &[]),
        ("#![allow(x)]\nlet unsafety = 1;",                true,  &[]),
        ("fn x() {}\n#[cfg(test)]\nmod tests { use std::fs; }", true, &[]),
    ];
    for (code, pure, expected) in table {
        let found = faults(
            without_tests(&code_only(code)),
            if *pure { "base::time" } else { "sys" },
            &rows,
        );
        assert_eq!(found, *expected, "{code}");
    }
}

//! Generates the spellings of commands.

use super::generate::Random;

/// Arguments as they appear between the double quotes of a command.
const ARGUMENTS: [&str; 14] = [
    "plain",
    "'two words'",
    r#"\"two words\""#,
    r"two\\ words",
    "''",
    r#"'a \"b\"'"#,
    r#"\"it's\""#,
    r"a\.b",
    r"\x41\102",
    "a#b!c",
    "'|' 'a;' '>x'",
    "$HOME *",
    "--name=a,b",
    "  x",
];

/// A command that runs `program` with `first` and some further arguments.
pub fn spelling(r: &mut Random, program: &str, first: &str) -> String {
    let more: String = (0..r.below(3)).map(|_| format!(" {}", r.pick(&ARGUMENTS))).collect();
    match r.below(10) {
        0 => format!("'{program} {first} \"of all\"'"),
        1 => format!(r"{program}\ {first}"),
        2 => format!(r#""/bin/sh -c \"{program} {first} 'of all'\"""#),
        3 => format!("\"'{program}' {first}{more}\""),
        _ => format!("\"{program} {first}{more}\""),
    }
}

/// A user and group, or nothing. keepalived 2.2.7 searches PATH only for root.
fn account(r: &mut Random, command: &str) -> &'static str {
    let all = [
        "",
        "",
        "",
        " root",
        " nobody",
        " daemon bin",
        " daemon root",
        " root bin",
    ];
    let has_path = command.trim_start_matches(['"', '\'']).starts_with(['/', '.']);
    r.pick(&all[..if has_path { all.len() } else { 4 }])
}

/// A statement with a command that records its call.
pub fn notification(r: &mut Random, keyword: &str) -> String {
    let program = r.pick(&[
        "/run/note",
        "/run/note",
        "/run/note",
        "/run/note",
        "./note",
        "/run/missing",
        "missing",
    ]);
    // Inside `sh -c`, a relative path would depend on the working directory.
    let command = spelling(r, program, keyword).replace(r#"\"./"#, r#"\"/run/"#);
    // keepalived 2.2.7 exits if one of these has another user.
    let is_hook = keyword.ends_with("_script");
    format!(
        "{keyword} {command}{}",
        if is_hook { " root" } else { account(r, &command) }
    )
}

/// The statements of a `vrrp_script` that say what to run.
pub fn check(r: &mut Random) -> Vec<String> {
    let program = r.pick(&["/run/check", "/run/check", "check", "/run/private"]);
    let generated = spelling(r, program, "first");
    let command = r.pick(&[
        &generated[..],
        &generated,
        &generated,
        &generated,
        "/run/check",
        "\"/usr/bin/test ! -e /run/broken\"",
        "\"test ! -e /run/broken\"",
        "\"/bin/sh -c '! ls /run/broken'\"",
        r#""/bin/sh -c \"test ! -e /run/broken\"""#,
        "\"/run/missing\"",
        "\"missing -0 web\"",
        "\"missing -0 web | grep web\"",
    ]);
    let user = Some(account(r, command))
        .filter(|names| !names.is_empty())
        .map(|names| format!("user{names}"));
    [format!("script {command}")].into_iter().chain(user).collect()
}

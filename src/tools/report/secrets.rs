//! Files without their secrets. A report leaves the site, so more is hidden than in the log.

use crate::base::secret::{self, is_secret};
use crate::crm::cib::Element;
use regex_lite::{Captures, Regex};

/// Hides `password=WORD`, `--password WORD` and `//user:WORD@`.
pub fn text(text: &str) -> String {
    thread_local! {
        static IN_URL: Regex = Regex::new(r"(://[^/:@\s]*:)[^/\s]*@").expect("it is tested");
        static OPTION: Regex = Regex::new(r#"(\s--?[\w-]+[ \t]+)("[^"]*"|'[^']*'|[^-\s]\S*)"#).expect("it is tested");
    }
    let hide_option = |found: &Captures<'_>| match is_secret(&found[1]) {
        true => format!("{}***", &found[1]),
        false => found[0].to_owned(),
    };
    let line = |line: &str| {
        let mut line = secret::hide(line).into_owned();
        if line.contains("://") {
            line = IN_URL.with(|url| url.replace_all(&line, "$1***@").into_owned());
        }
        if line.contains(" -") || line.contains("\t-") {
            line = OPTION.with(|option| option.replace_all(&line, hide_option).into_owned());
        }
        line
    };
    text.split('\n').map(line).collect::<Vec<_>>().join("\n")
}

/// Also without comments, where old passwords stay behind, and without the parameters of STONITH devices, which have no names.
/// The lines keep their numbers.
pub fn configuration(file: &str) -> String {
    let file = file.replace("\r\n", "\n").replace('\r', "\n");
    let line = |line: &str| {
        let line = text(line);
        let line = line.split('#').next().unwrap_or_default().trim_end();
        let words: Vec<&str> = line.split_whitespace().collect();
        match words[..] {
            [directive, host, kind, _, ..] if directive.to_ascii_lowercase().contains("stonith") => {
                format!("{directive} {host} {kind} ***\n")
            }
            _ => format!("{line}\n"),
        }
    };
    file.lines().map(line).collect()
}

/// A CIB without comments and secret values. A plan from it restarts the resources that had such a value.
pub fn cib(mut root: Element) -> String {
    hide_in(&mut root);
    root.to_indented()
}

fn hide_in(element: &mut Element) {
    element.comments.clear();
    for name in ["value", "description", "exit-reason"] {
        if let Some(value) = element.get(name) {
            let is_secret = element.get("name").is_some_and(is_secret);
            element.set(name, if is_secret { "***".to_owned() } else { text(value) });
        }
    }
    element.children.iter_mut().for_each(hide_in);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_go_and_lines_stay() {
        #[rustfmt::skip]
        let table = [
            ("node a # root/geheim\r\n#x\rnode b",      "node a\n\nnode b\n"),
            ("\u{feff}STONITH_host * apc 1.1 u geheim", "\u{feff}STONITH_host * apc ***\n"),
            ("stonith apc /etc/apc",                    "stonith apc /etc/apc\n"),
            ("a OCF::db::passwd=ge#heim::port=1",       "a OCF::db::passwd=***::port=1\n"),
            ("a http http://u:ge@heim@b:80/",           "a http http://u:***@b:80/\n"),
            ("a script x -v --password 'ge heim' -n 1", "a script x -v --password *** -n 1\n"),
        ];
        for (file, want) in table {
            assert_eq!(configuration(file), want);
        }
        let xml = "<cib><!-- geheim --><a><nvpair name='passwd' value='geheim'/><nvpair name='o' value='ro password=geheim'/></a></cib>";
        let shown = cib(Element::parse(xml).unwrap());
        assert!(
            !shown.contains("geheim") && shown.contains("ro password=***"),
            "{shown}"
        );
    }
}

//! What is run when a plan is confirmed, and the same as a person would type it into a shell.

use std::path::PathBuf;

#[derive(Clone, Debug, Default)]
pub struct Job {
    /// A file that is replaced first, and its new content.
    pub file: Option<(PathBuf, Vec<u8>)>,
    pub words: Vec<String>,
    /// Standard input of the command.
    pub input: String,
    /// All of it for a shell, without passwords. It is shown and never run.
    pub typed: String,
    /// Commands for the other nodes, which hb_gui does not run.
    pub afterwards: String,
}

impl Job {
    pub fn of<W: AsRef<str>>(words: &[W]) -> Self {
        let typed: Vec<String> = words.iter().map(|w| quoted(w.as_ref())).collect();
        Self {
            words: words.iter().map(|w| w.as_ref().to_owned()).collect(),
            typed: typed.join(" "),
            ..Self::default()
        }
    }

    /// For the log, which more people may read than the file.
    pub fn logged(&self) -> String {
        match &self.file {
            Some((path, _)) => format!("{} is replaced; {}", path.display(), self.words.join(" ")),
            None => self.typed.clone(),
        }
    }
}

/// As one word of a shell.
pub fn quoted(word: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "_-.:/=@%+,".contains(c);
    match !word.is_empty() && word.chars().all(plain) {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', "'\\''")),
    }
}

/// Whole lines as the standard input of a command in a shell.
pub fn here_document(text: &str) -> String {
    let mut end = "END".to_owned();
    while text.lines().any(|line| line == end) {
        end.push('_');
    }
    format!("<<'{end}'\n{text}{end}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(line: &str) -> String {
        let output = std::process::Command::new("sh").args(["-c", line]).output();
        String::from_utf8(output.unwrap().stdout).unwrap()
    }

    #[test]
    fn a_shell_reads_what_is_typed_as_it_was_meant() {
        for word in [
            "web",
            "",
            "a b",
            "it's",
            "$HOME",
            "a;echo",
            "*",
            "~",
            "END",
            "END\nEND_",
            "a\\",
            "بريد",
        ] {
            assert_eq!(shell(&Job::of(&["printf", "[%s]", word]).typed), format!("[{word}]"));
            let text = format!("{word}\n");
            assert_eq!(shell(&format!("cat {}", here_document(&text))), text);
        }
    }
}

//! Finds the commands in a rendered man page, and compares their output with the page's samples.

/// A command, and the sample output below it.
#[derive(Debug, PartialEq, Eq)]
pub struct Example {
    pub node: &'static str,
    pub command: String,
    pub sample: String,
}

const PROMPTS: [(&str, &str); 3] = [("# ", "node1"), ("node1# ", "node1"), ("node2# ", "node2")];

fn prompted(line: &str) -> Option<(&'static str, &str)> {
    PROMPTS
        .iter()
        .find_map(|(prompt, node)| Some((*node, line.trim_start().strip_prefix(prompt)?)))
}

/// A command follows a prompt in an indented display. Its sample extends to the next prompt or the end of the display.
pub fn find(page: &str) -> Vec<Example> {
    let indent = |line: &str| line.len() - line.trim_start().len();
    let (mut found, mut lines) = (Vec::new(), page.lines().peekable());
    while let Some(first) = lines.next() {
        let Some((node, command)) = prompted(first) else {
            continue;
        };
        let (mut command, mut sample) = (command.to_owned(), String::new());
        while command.ends_with('\\') || command.contains("<<END") && !command.ends_with("\nEND") {
            command += &format!("\n{}", lines.next().expect("the command ends").trim_start());
        }
        while let Some(line) = lines.next_if(|l| l.is_empty() || indent(l) >= indent(first) && prompted(l).is_none()) {
            sample += &format!("{}\n", line.trim());
        }
        found.push(Example {
            node,
            command,
            sample: sample.trim().to_owned(),
        });
    }
    found
}

/// In a sample, `...` stands for the rest of a line or, by itself, for any number of lines.
pub fn is_sample_of(sample: &str, output: &str) -> bool {
    fits(&masked(sample), &masked(output))
}

/// Masks what varies between runs: dates, times, versions, UUIDs, the DC and the whitespace between table columns.
fn masked(text: &str) -> Vec<String> {
    let days = "Mon Tue Wed Thu Fri Sat Sun Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec";
    let word = |word: &str| {
        let inner = word.trim_matches(|c: char| !c.is_ascii_alphanumeric());
        let is_address = inner.split('.').count() == 4;
        if days.split(' ').any(|d| d == inner) {
            "DAY".to_owned()
        } else if inner.len() == 36 && inner.split('-').count() == 5 {
            "UUID".to_owned()
        } else if inner.starts_with(|c: char| c.is_ascii_digit()) && !is_address {
            let mut out: String = word.chars().map(|c| if c.is_ascii_digit() { '0' } else { c }).collect();
            while out.contains("00") {
                out = out.replace("00", "0");
            }
            out
        } else {
            word.to_owned()
        }
    };
    let line = |line: &str| {
        let mut words: Vec<String> = line.split_whitespace().map(word).collect();
        // The result of the election depends on the order in which the nodes become ready.
        if line.starts_with("Current DC: node") {
            words[2] = "NODE".to_owned();
        }
        words.join(" ")
    };
    text.lines().map(line).filter(|l| !l.is_empty()).collect()
}

fn fits(shown: &[String], got: &[String]) -> bool {
    match shown.split_first() {
        None => got.is_empty(),
        Some((first, rest)) if first == "..." => (0..=got.len()).any(|i| fits(rest, &got[i..])),
        Some((first, rest)) => {
            let matches = |line: &String| {
                first
                    .strip_suffix("...")
                    .map_or(line == first, |start| line.starts_with(start))
            };
            got.first().is_some_and(matches) && fits(rest, &got[1..])
        }
    }
}

#[test]
fn commands_and_samples_are_separated_from_the_text() {
    let page = "  Text\n\n    # a \\\n      b\n    x\n\n    y\n    node2# c <<END\n    # d\n    END\n\n  More\n";
    let found = find(page);
    let found: Vec<_> = found.iter().map(|e| (e.node, &*e.command, &*e.sample)).collect();
    assert_eq!(
        found,
        [("node1", "a \\\nb", "x\n\ny"), ("node2", "c <<END\n# d\nEND", "")]
    );
}

#[test]
fn sample_comparison_ignores_what_varies_between_runs() {
    assert!(is_sample_of("a  3s 455 ms", "a 12s  7 ms"));
    assert!(is_sample_of("ALL\n...\nend", "ALL\nx\ny\nend"));
    assert!(!is_sample_of("ALL\n...\nend", "ALL\nx"));
    assert!(!is_sample_of("node1 has 192.168.1.100", "node2 has 192.168.1.100"));
    assert!(!is_sample_of("has 192.168.1.100", "has 192.168.1.101"));
    assert!(is_sample_of("ALL IS WELL ...", "ALL IS WELL   node1"));
    assert!(!is_sample_of("ALL IS WELL ...", "1 PROBLEM   node1"));
}

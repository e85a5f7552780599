//! The `history` level: hb_report's timeline, and the planning inputs (`pe-input-N.xml`) saved while this node was the
//! DC.

use super::configure::told;
use super::session::{Call, Done, Failure, Session};
use ha_base::paths;
use ha_crm_model::cib::Cib;
use ha_crm_model::language::draft::Draft;
use std::process::{Command, Stdio};

impl Session {
    pub fn hb_report(&mut self, args: &[&str]) -> Done {
        let program = paths::lib().join("hb_report");
        let ran = Command::new(&program).args(args).stderr(Stdio::inherit()).output();
        let ran = ran.map_err(|e| format!("{}: {e}", program.display()))?;
        self.page(&String::from_utf8_lossy(&ran.stdout));
        if ran.status.success() {
            Ok(())
        } else {
            Err(Failure::Said)
        }
    }

    pub fn history(&mut self, call: Call<'_>) -> Done {
        match call.name {
            "log" | "resource" | "node" => {
                let option = match call.name {
                    "log" => "--node",
                    _ => call.need(0, "a name").map(|_| "--match")?,
                };
                let mut args = vec!["--timeline"];
                args.extend(call.texts().into_iter().flat_map(|word| [option, word]));
                self.hb_report(&args)?;
            }
            "peinputs" => {
                call.at_most(0)?;
                let mut lines = String::new();
                for number in numbers() {
                    let written = state(number).ok();
                    let written = written.as_ref().and_then(|c| c.root().get("cib-last-written"));
                    lines += format!("{number} {}", written.unwrap_or_default()).trim_end();
                    lines.push('\n');
                }
                self.page(&lines);
            }
            "transition" => {
                call.at_most(1)?;
                let number = match call.words.first() {
                    Some(_) => number(&call, 0)?,
                    None => numbers()
                        .last()
                        .copied()
                        .ok_or("this node has not computed any transitions yet")?,
                };
                self.foretell(&state(number)?, false);
            }
            "show" => {
                call.at_most(1)?;
                let text = Draft::new(state(number(&call, 0)?)?).text_as(&[], &told())?;
                self.page(&text);
            }
            _ => {
                call.at_most(2)?;
                let before = state(number(&call, 0)?)?;
                let after = match call.words.get(1) {
                    Some(_) => state(number(&call, 1)?)?,
                    None => self.access().cib()?,
                };
                self.page(&Draft::new(before).difference(&Draft::new(after), &told()));
            }
        }
        Ok(())
    }
}

/// The numbers of the saved inputs, oldest first.
fn numbers() -> Vec<u32> {
    let entries = std::fs::read_dir(paths::pengine()).into_iter().flatten().flatten();
    let number = |e: std::fs::DirEntry| {
        let name = e
            .file_name()
            .to_str()?
            .strip_prefix("pe-input-")?
            .strip_suffix(".xml")?
            .parse()
            .ok()?;
        Some((e.metadata().ok()?.modified().ok()?, name))
    };
    // Sort by modification time, because the numbers wrap around.
    let mut all: Vec<_> = entries.filter_map(number).collect();
    all.sort();
    all.into_iter().map(|(_, number)| number).collect()
}

fn number(call: &Call<'_>, at: usize) -> Result<u32, Failure> {
    let what = "a number listed by \"history peinputs\"";
    call.need(at, what)?.parse().map_err(|_| call.expected(at, what))
}

fn state(number: u32) -> Result<Cib, Failure> {
    let path = paths::pengine().join(format!("pe-input-{number}.xml"));
    let text = super::text::read(&path.to_string_lossy())?;
    Ok(Cib::parse(&text).map_err(|e| format!("{}: {e}", path.display()))?)
}

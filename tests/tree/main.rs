//! Consistency checks between the project's source, man pages, samples and scripts. No test here needs root or waits.

mod client_library;
mod completion;
mod conf_files;
mod conventions;
mod first_steps;
mod layers;
#[path = "../common/manual.rs"]
mod manual;
mod pages;
#[path = "../common/programs.rs"]
mod programs;
mod readme;
mod scripts;
mod troubleshoot;
mod vectors;

use std::path::Path;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn read(file: &str) -> String {
    std::fs::read_to_string(root().join(file)).unwrap_or_else(|e| panic!("{file}: {e}"))
}

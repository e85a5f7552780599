//! Links the programs with the linker of binutils where there is one. That of rustc keeps the exception tables of functions
//! that a program does not have: half a megabyte in each.

use std::process::{Command, Stdio};

fn main() {
    println!("cargo:rerun-if-changed=src/build.rs");
    let is_native = std::env::var("HOST") == std::env::var("TARGET");
    let asked = Command::new("ld.bfd").arg("--version").stdout(Stdio::null()).status();
    // ld.bfd is slow, and size does not matter during development.
    let is_release = std::env::var("PROFILE").is_ok_and(|profile| profile == "release");
    if is_release && is_native && asked.is_ok_and(|s| s.success()) {
        println!("cargo:rustc-link-arg-bins=-fuse-ld=bfd");
    }
}

//! Links the unoptimised program at a fixed address.
//!
//! It would otherwise apply several hundred thousand relocations at each start, and the tests start it for every command.
//! Releases stay position-independent.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");

    let is = |variable, value| std::env::var(variable).is_ok_and(|found| found == value);
    if is("PROFILE", "debug") && is("CARGO_CFG_TARGET_ENV", "gnu") {
        println!("cargo::rustc-link-arg-bins=-no-pie");
    }
}

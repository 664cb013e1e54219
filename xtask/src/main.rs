//! Developer commands: `cargo xtask COMMAND`. `cargo xtask` alone lists them.

mod architecture;
mod bench;
mod dependencies;
mod edges;
mod fuzz;
mod gate;
mod lint;
mod notices;
mod package;
#[cfg(test)]
mod parts;
mod prerequisites;
mod programs;
mod release;
mod report;
mod run;
mod scripts;
mod soak;
mod starve;
#[cfg(test)]
mod status_readers;
mod test;
mod tier;
mod twin;

use std::process::ExitCode;

const USAGE: &str = "\
cargo xtask COMMAND

  test [--quick]              the shorter tests that need only Relevo; --quick omits the labs
  test --ci | --install       what CI runs: also linters, more seeds, all labs, upgrades and comparisons with upstream.
                              --install first installs what they need (root, Debian 12)
  test --full [--install] [--artifact DIRECTORY] [--jobs N] [--list] [PART…]
                              the release gate: tests the shipped packages, resumes where it stopped, and repeats
                              only what a change can affect (needs root)
  lint                        check the Python, shell and JavaScript files
  labs [NAME…]                only lab tests, several at once: corosync/votes relevo/ring …
  twin check [--on MODE] [NAME…] | record NAME… | generate DIRECTORY SEED [COUNT]
                              play live scenarios and compare with Pacemaker's transcripts (needs root; tests/twin)
  vm [NAME…]                  SBD, DRBD and GFS2 on real kernels in virtual machines (needs root; tests/vm)
  edges                       check that dependencies point one way only
  dependencies                check for unused dependencies and unsuitable licences
  scheduler-oracle ARGS…      judge the scheduler: suite [NAME…], files FILE…, incidents FIRST [LAST] and others
  sim [--seeds N]             simulate clusters with faults, one per seed
  package [--program PATH]    packages for Debian with an apt repository of them, and for rpm
  release [--architecture arm64] [--tag vVERSION | --program PATH]
                              packages, apt repository, tarball, checksums and licence list, in target/publish
  fuzz [NAME…] [--seconds N]  look for inputs that crash a decoder or a core
  starve [--minutes N]        rings on a starved machine keep their members (10 minutes; needs root)
  soak [--topology T] [--nodes N] [--seed N] [--minutes N] [--plan PLAN] [--help]
                              under random faults, nothing runs twice and the cluster recovers (needs root; tests/soak)
  bench failover|cli|file|page|quorum-device|remotes|ring|scheduler|vip|vip-instances|all [--program PATH]
                              compare with upstream, side by side (all but scheduler need root)
  bench outages [--program PATH] [--jobs N] [--rounds N] [--help] | outages --from FILE…
                              what clients notice of a node's outage, beside keepalived (needs root; tests/outages)
  bench connections [--program PATH] [--jobs N] [--rounds N] [--help] | connections --from FILE…
                              what open connections see when a virtual IP moves (needs root; tests/connections)
";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let rest = arguments.get(1..).unwrap_or_default();
    let result = match arguments.first().map(String::as_str) {
        Some("test") => test::test(rest),
        Some("labs") => test::labs(rest),
        Some("vm") => test::virtual_machines(rest),
        Some("twin") => twin::twin(rest),
        Some("dependencies") => dependencies::check(),
        Some("lint") => lint::check(),
        Some("edges") => edges::check(),
        Some("scheduler-oracle") => run::cargo_run("scheduler-tests", "scheduler-oracle", rest),
        Some("sim") => run::cargo_run("cluster-sim", "cluster-sim", rest),
        Some("fuzz") => fuzz::fuzz(rest),
        Some("package") => package::package(rest),
        Some("release") => release::release(rest),
        Some("soak") => soak::soak(rest),
        Some("starve") => starve::starve(rest),
        Some("bench") => bench::bench(rest),
        // Run by the benchmark in its hosts.
        Some("__cpg") => bench::ring::load::run(rest),
        Some("__watch") => starve::watch::run(rest),
        _ => {
            eprint!("{USAGE}");
            return ExitCode::from(64);
        }
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(reason) => {
            eprintln!("xtask: {reason}");
            ExitCode::FAILURE
        }
    }
}

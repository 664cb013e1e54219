//! Benchmarks against upstream: the same steps on both stacks, in separate labs, in one run.

mod cli;
pub mod cluster;
mod failover;
mod file;
mod page;
mod quorum_device;
mod remotes;
pub mod ring;
mod scheduler;
mod scripted;
mod table;
mod vip;
mod vip_instances;

use std::path::{Path, PathBuf};

use crate::package::PROFILE;
use crate::run::{command, is_root, root, take_option, target};
use scripted::{CONNECTIONS, OUTAGES};
use table::Table;

/// The page for users, and the page with the long tables of single components.
const USER_PAGE: &str = "docs/reference/benchmarks.md";
const COMPONENT_PAGE: &str = "docs/reference/measurements.md";

/// Runs one benchmark or all, prints the tables and writes them to their pages.
///
/// # Errors
/// The name is unknown, or the benchmark failed.
pub fn bench(arguments: &[String]) -> Result<(), String> {
    let mut arguments = arguments.to_vec();
    let built = take_option(&mut arguments, "--program")?.map(PathBuf::from);
    if let [name, option, files @ ..] = arguments.as_slice()
        && option == "--from"
        && let Some(bench) = [CONNECTIONS, OUTAGES].iter().find(|bench| bench.name == name)
    {
        return bench.write_tables(files);
    }

    let wanted = arguments.first().map_or("all", String::as_str);
    if !is_root() && wanted != "scheduler" {
        return Err("upstream's programs need root: run it as root".into());
    }
    if built.is_none() {
        command("cargo", &["build", "--profile", PROFILE, "--quiet", "--package", "relevo"])?;
    }
    let program = install(&built.unwrap_or_else(|| target().join(PROFILE).join("relevo")))?;
    if matches!(wanted, "scheduler" | "all") {
        eprintln!("\n▸ bench scheduler (some minutes, most of them upstream's)");
        scheduler::run(&program, &root().join(COMPONENT_PAGE))?;
    }
    if matches!(wanted, "ring" | "all") {
        eprintln!(
            "\n▸ bench ring: Relevo and upstream take turns (ten to eleven minutes on a quiet machine)"
        );
        let rest = if wanted == "ring" { arguments.get(1..).unwrap_or_default() } else { &[] };
        let (table, is_all) = ring::run(&program, rest)?;
        println!("{}", table.text());
        if is_all {
            keep("ring", &table.text())?;
        }
    }
    if matches!(wanted, "page" | "all") {
        eprintln!("\n▸ bench page: the web UI with many viewers (a minute)");
        let text = page::run(&program)?;
        println!("{text}");
        keep("page", &text)?;
    }
    if matches!(wanted, "vip-instances" | "all") {
        eprintln!(
            "\n▸ bench vip-instances: one and fifty instances of keepalived.conf (about eight minutes)"
        );
        let text = vip_instances::run(&program)?;
        println!("{text}");
        keep("vip-instances", &text)?;
    }
    if matches!(wanted, "file" | "all") {
        eprintln!("\n▸ bench file: relevo run and keepalived on three hosts (about nine minutes)");
        let text = file::run(&program)?;
        println!("{text}");
        keep("file", &text)?;
    }
    if matches!(wanted, "vip" | "all") {
        eprintln!("\n▸ bench vip: Relevo and keepalived (about twelve minutes)");
        let text = vip::run(&program)?;
        println!("{text}");
        keep("vip", &text)?;
    }
    if matches!(wanted, "outages" | "all") {
        eprintln!(
            "\n▸ bench outages: Relevo and keepalived on the same nodes (about 50 minutes with one job)"
        );
        OUTAGES.run(&program, if wanted == "outages" { &arguments[1..] } else { &[] })?;
    }
    if matches!(wanted, "connections" | "all") {
        eprintln!("\n▸ bench connections: Relevo, keepalived and upstream (about three hours with one job)");
        CONNECTIONS.run(&program, if wanted == "connections" { &arguments[1..] } else { &[] })?;
    }
    type Bench = fn(&Path) -> Result<Table, String>;
    let all: [(&str, Bench); 4] = [
        ("failover", failover::run),
        ("cli", cli::run),
        ("quorum-device", quorum_device::run),
        ("remotes", remotes::run),
    ];
    let chosen: Vec<_> = all.iter().filter(|(name, _)| wanted == "all" || wanted == *name).collect();
    if chosen.is_empty()
        && !matches!(
            wanted,
            "scheduler" | "ring" | "connections" | "file" | "outages" | "page" | "vip" | "vip-instances"
        )
    {
        return Err("bench failover, cli, connections, file, outages, page, quorum-device, remotes, ring, \
                    scheduler, vip, vip-instances or all"
            .into());
    }
    for (name, bench) in chosen {
        eprintln!("\n▸ bench {name}: first Relevo, then upstream (some minutes)");
        let table = bench(&program)?;
        println!("{}", table.text());
        keep(name, &table.text())?;
    }
    Ok(())
}

/// Copies a program, as `install` would. The page cache holds a file that the linker wrote in single pages, which costs a
/// fifth of a short command's time until the file is read from disk again.
fn install(from: &Path) -> Result<PathBuf, String> {
    let dir = target().join(PROFILE).join("installed");
    let to = dir.join(from.file_name().unwrap_or_default());
    let fault = |error: std::io::Error| format!("{}: {error}", to.display());
    std::fs::create_dir_all(&dir).map_err(fault)?;
    // A running program cannot be written to.
    if to.exists() {
        std::fs::remove_file(&to).map_err(fault)?;
    }
    std::fs::copy(from, &to).map_err(fault)?;
    Ok(to)
}

fn keep(name: &str, text: &str) -> Result<(), String> {
    let is_long = matches!(name, "cli" | "connection-cost" | "outage-matrix" | "page" | "remotes" | "ring");
    let page = if is_long { COMPONENT_PAGE } else { USER_PAGE };
    table::write_section(&root().join(page), name, text).map_err(|error| format!("{page}: {error}"))
}

//! The web UI's speed in a browser, and its cost to the serving node with many concurrent viewers.

use std::path::{Path, PathBuf};
use std::time::Duration;

use lab::Stack;

use super::cluster::Cluster;
use crate::run::command;

const VIEWERS: usize = 200;
/// Duration of the idle measurement.
const LOOK: Duration = Duration::from_secs(20);
/// Kernel accounting ticks per second.
const TICKS_PER_S: f64 = 100.0;
/// How often the browser loads the page, and how many changes it sees.
const TURNS: usize = 20;

/// The daemon's CPU time in seconds and memory in MB.
fn used(cluster: &Cluster) -> Result<(f64, f64), String> {
    // The supervisor knows the daemon's PID; the daemon's children are short-lived.
    let pid = "systemctl status pcsd | sed -n 's/.*Main PID: \\([0-9]*\\).*/\\1/p'";
    let text =
        cluster.must("nodo1", &format!("p=$({pid}); cat /proc/$p/stat; grep VmRSS /proc/$p/status"))?;
    let (stat, memory) = text.split_once('\n').ok_or("pcsd is not running")?;
    let number = |text: Option<&str>| text.and_then(|word| word.parse::<f64>().ok()).unwrap_or(0.0);
    let after_name = stat.rsplit_once(')').map_or("", |(_, rest)| rest);
    let mut fields = after_name.split_whitespace().skip(11);
    let ticks = number(fields.next()) + number(fields.next());
    Ok((ticks / TICKS_PER_S, number(memory.split_whitespace().nth(1)) / 1024.0))
}

/// Copies the browser test scripts next to the packages that they need.
fn scripts() -> Result<PathBuf, String> {
    crate::prerequisites::require(&["chromium-headless-shell"])?;
    crate::prerequisites::npm_tools()?;
    let place = crate::prerequisites::npm().join("bench");
    command("cp", &["-rT", "crates/relevo/tests/browser", &place.to_string_lossy()])?;
    Ok(place)
}

/// Times in ms: to the first paint, and from the start of a command until the web UI of both nodes shows its effect.
fn in_browser(cluster: &Cluster, place: &Path) -> Result<[Vec<f64>; 2], String> {
    let log = place.join("speed.log");
    std::fs::write(&log, "").map_err(|error| format!("{}: {error}", log.display()))?;
    let told = |word: &str| -> Vec<f64> {
        let text = std::fs::read_to_string(&log).unwrap_or_default();
        text.lines().filter_map(|line| line.strip_prefix(word)?.trim().parse().ok()).collect()
    };
    let script = format!(
        "cd '{}' && PASSWORD=hapass CHROMIUM=$(command -v chromium-headless-shell) HOME=/tmp timeout 180 node speed.mjs {TURNS} > speed.log",
        place.display()
    );
    let change = |turn: usize| {
        cluster.until("the browser is ready", |_| told("ready").len() > turn)?;
        // All hosts share this machine's clock.
        let line = format!("date +%s%3N; pcs node {} > /dev/null", ["standby", "unstandby"][turn % 2]);
        cluster.must("nodo1", &line)?.trim().parse::<f64>().map_err(|error| format!("date: {error}"))
    };
    let begun = std::thread::scope(|scope| {
        let browser = scope.spawn(|| cluster.must("host", &script));
        let begun: Result<Vec<f64>, String> = (0..TURNS).map(change).collect();
        browser.join().map_err(|_| "the browser's thread has failed")??;
        begun
    })?;
    Ok([told("paint"), told("shown").iter().zip(begun).map(|(shown, begun)| shown - begun).collect()])
}

fn summary(mut times_ms: Vec<f64>) -> Result<String, String> {
    if times_ms.len() != TURNS {
        return Err(format!("the browser has reported {} of {TURNS} times", times_ms.len()));
    }
    times_ms.sort_by(f64::total_cmp);
    Ok(format!("{:.0} ms (median of {TURNS}; at most {:.0})", times_ms[TURNS / 2], times_ms[TURNS - 1]))
}

/// Runs the measurements and returns a table.
pub fn run(program: &Path) -> Result<String, String> {
    let place = scripts()?;
    let cluster = Cluster::up(program, Stack::Relevo)?;
    cluster.settle()?;
    let root = "https://nodo1.example.com:2224";
    cluster.must(
        "host",
        &format!("curl -sk -c /run/jar -d username=hacluster -d password=hapass {root}/login -o /dev/null"),
    )?;
    let sizes = ["manage", "assets/icon.svg"]
        .map(|path| cluster.must("host", &format!("curl -sk -b /run/jar {root}/{path} | wc -c")));
    let mut bytes = 0.0;
    for size in sizes {
        bytes += size?.trim().parse::<f64>().map_err(|error| error.to_string())?;
    }
    let seconds = LOOK.as_secs() + 15;
    let view = format!("timeout {seconds} curl -skN -b /run/jar '{root}/manage/live?at=/manage'");
    cluster.must(
        "host",
        &format!("for i in $(seq {VIEWERS}); do ({view} | wc -c > /run/seen-$i) > /dev/null 2>&1 & done"),
    )?;
    std::thread::sleep(Duration::from_secs(8));
    let before = used(&cluster)?;
    std::thread::sleep(LOOK);
    let after = used(&cluster)?;
    std::thread::sleep(Duration::from_secs(10));
    let served = cluster.must("host", "cat /run/seen-* | awk '$1 > 1000' | wc -l")?;
    if served.trim() != VIEWERS.to_string() {
        return Err(format!("only {} of {VIEWERS} viewers received the page", served.trim()));
    }
    let [paint, live] = in_browser(&cluster, &place)?.map(summary);
    let share = (after.0 - before.0) / LOOK.as_secs_f64() * 100.0;
    Ok(format!(
        "### Load and latency of the web UI\n\n| | |\n|---|---|\n| CPU use of pcsd with {VIEWERS} viewers, of one core | {share:.1} % |\n\
         | memory of pcsd with {VIEWERS} viewers | {:.1} MB |\n| size of the first page load | {:.0} kB |\n\
         | first paint in Chromium, with an empty cache | {} |\n\
         | from the start of `pcs node standby` or `unstandby` until the web UI of both nodes shows it | {} |\n",
        after.1,
        bytes / 1000.0,
        paint?,
        live?
    ))
}

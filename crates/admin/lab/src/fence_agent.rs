//! `fence_lab`: the fence agent on each host. It implements the FenceAgentAPI of fence-agents, for cluster managers and
//! manual use.

use crate::boot::KEEPER_SOCKET;
use crate::control;
use crate::strip::{Condition, NAMES, Strip};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::Read;
use std::path::Path;
use std::time::Duration;

/// Exit statuses of fence agents.
const FAILED: i32 = 1;
const IS_OFF: i32 = 2;
/// Largest input in bytes.
const MAX_INPUT: u64 = 64 * 1024;
/// The extra response delay of a "late" strip.
const LATENESS: Duration = Duration::from_secs(10);
/// How long the agent waits for a silent strip, unless it is killed first.
const SILENCE: Duration = Duration::from_secs(600);

const METADATA: &str = r#"<?xml version="1.0" ?>
<resource-agent name="fence_lab" shortdesc="Fence agent for the power strips of a lab">
<longdesc>fence_lab controls the power of the hosts in a lab (relevo lab). The power strips strip-a and strip-b each have a port for every host. Use 'relevo lab strip' to inject faults.</longdesc>
<parameters>
<parameter name="action" unique="0" required="1"><getopt mixed="-o, --action=[action]"/><content type="string" default="reboot"/><shortdesc lang="en">Fencing action</shortdesc></parameter>
<parameter name="ip" unique="0" required="0"><getopt mixed="-a, --ip=[ip]"/><content type="string" default="strip-a"/><shortdesc lang="en">Power strip: strip-a or strip-b</shortdesc></parameter>
<parameter name="password" unique="0" required="0"><getopt mixed="-p, --password=[password]"/><content type="string"/><shortdesc lang="en">Password of the power strip, if one is set</shortdesc></parameter>
<parameter name="plug" unique="0" required="0"><getopt mixed="-n, --plug=[id]"/><content type="string"/><shortdesc lang="en">Name of the host</shortdesc></parameter>
</parameters>
<actions>
<action name="on" automatic="0"/>
<action name="off"/>
<action name="reboot"/>
<action name="status"/>
<action name="list"/>
<action name="monitor"/>
<action name="metadata"/>
<action name="validate-all"/>
</actions>
</resource-agent>
"#;

/// Options by their long names.
const LETTERS: [(char, &str); 4] = [('o', "action"), ('a', "ip"), ('p', "password"), ('n', "plug")];
/// Legacy option names that cluster managers still send.
const OLD_NAMES: [(&str, &str); 4] =
    [("option", "action"), ("ipaddr", "ip"), ("passwd", "password"), ("port", "plug")];

/// Entry point of `fence_lab` inside a host.
pub fn fence_lab_main(args: Vec<OsString>) -> i32 {
    let words: Vec<String> = args.iter().map(|a| a.to_string_lossy().into_owned()).collect();
    let read = if words.is_empty() { from_input() } else { from_words(&words) };
    match read.and_then(|options| act(&options)) {
        Ok(status) => status,
        Err(reason) => {
            sys::errln!("Failed: {reason}");
            FAILED
        }
    }
}

type Options = BTreeMap<String, String>;

fn from_input() -> Result<Options, String> {
    let mut text = String::new();
    let input = std::io::stdin().lock().take(MAX_INPUT).read_to_string(&mut text);
    input.map_err(|error| format!("cannot read the options: {error}"))?;
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    let pairs = lines.filter_map(|line| line.split_once('='));
    // Unknown options are meant for other agents.
    Ok(pairs.map(|(name, value)| (today(name).to_owned(), value.to_owned())).collect())
}

fn today(name: &str) -> &str {
    OLD_NAMES.iter().find(|(old, _)| *old == name).map_or(name, |(_, new)| new)
}

fn from_words(words: &[String]) -> Result<Options, String> {
    let mut options = Options::new();
    let mut rest = words.iter();
    while let Some(word) = rest.next() {
        let (name, value) = match word.strip_prefix("--") {
            Some(long) => match long.split_once('=') {
                Some((name, value)) => (today(name), Some(value.to_owned())),
                None => (today(long), None),
            },
            None => {
                let letter = word.strip_prefix('-').and_then(|word| word.chars().next());
                let known = LETTERS.iter().find(|(known, _)| Some(*known) == letter);
                let name = known.map(|(_, name)| *name).ok_or_else(|| unknown(word))?;
                (name, word.get(2..).filter(|value| !value.is_empty()).map(str::to_owned))
            }
        };
        if !LETTERS.iter().any(|(_, known)| *known == name) {
            return Err(unknown(word));
        }
        let value =
            value.or_else(|| rest.next().cloned()).ok_or_else(|| format!("{word} requires a value"))?;
        options.insert(name.to_owned(), value);
    }
    Ok(options)
}

fn unknown(word: &str) -> String {
    format!("unknown option {word}; usage: fence_lab [-o ACTION] [-a STRIP] [-p PASSWORD] [-n HOST]")
}

/// Performs the requested action according to the strip's current condition, and returns the exit status.
fn act(options: &Options) -> Result<i32, String> {
    let option = |name: &str| options.get(name).map(String::as_str);
    let action = option("action").unwrap_or("reboot");
    if action == "metadata" {
        sys::out!("{METADATA}");
        return Ok(0);
    }
    let strip_name = option("ip").unwrap_or(NAMES[0]);
    let strip = ask(&["log-in", strip_name, option("password").unwrap_or_default()])?;
    let strip = Strip::decode(&strip).ok_or("invalid reply from the lab supervisor")?;
    if strip.condition == Condition::Silent {
        std::thread::sleep(SILENCE);
        return Err(format!("no response from {strip_name}"));
    }
    let plug = || option("plug").filter(|plug| !plug.is_empty()).ok_or("no target specified: use plug=HOST");
    match action {
        "monitor" | "validate-all" => Ok(0),
        "list" => {
            sys::out!("{}", ask(&["plugs"])?);
            Ok(0)
        }
        "status" => {
            let is_on = ask(&["power", plug()?])? == "on";
            sys::outln!("Status: {}", if is_on { "ON" } else { "OFF" });
            Ok(if is_on { 0 } else { IS_OFF })
        }
        "on" | "off" | "reboot" => {
            let plug = plug()?;
            std::thread::sleep(strip.delay);
            match strip.condition {
                Condition::Jammed => return Err(format!("the plug of {plug} is jammed")),
                Condition::Lies => {}
                _ => drop(ask(&["pull", strip_name, action, plug, &own_name()])?),
            }
            if strip.condition == Condition::Late {
                std::thread::sleep(LATENESS);
            }
            let done = match action {
                "reboot" => "Rebooted",
                "on" => "Powered ON",
                _ => "Powered OFF",
            };
            sys::outln!("Success: {done}");
            Ok(0)
        }
        other => Err(format!("fence_lab does not support the action '{other}'")),
    }
}

fn ask(words: &[&str]) -> Result<String, String> {
    let answer = control::call(Path::new(KEEPER_SOCKET), words);
    let answer = answer
        .map_err(|error| format!("cannot reach the lab ({error}): fence_lab works only on a lab host"))?;
    if answer.status == 0 { Ok(answer.stdout) } else { Err(answer.stderr) }
}

fn own_name() -> String {
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    name.trim().split('.').next().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_line_options_are_parsed() {
        let read = |line: &str| from_words(&line.split(' ').map(str::to_owned).collect::<Vec<_>>());
        let options = read("-o off --plug=nodo1 -astrip-b --password x").unwrap();
        let pairs: Vec<_> = options.iter().map(|(name, value)| format!("{name}={value}")).collect();
        assert_eq!(pairs, ["action=off", "ip=strip-b", "password=x", "plug=nodo1"]);
        assert!(read("--ssl").unwrap_err().contains("unknown option --ssl"));
        assert!(read("-o").unwrap_err().contains("requires a value"));
        assert_eq!(today("port"), "plug");
    }
}

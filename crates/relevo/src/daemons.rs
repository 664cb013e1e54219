//! Entry points for Pacemaker's subdaemons, `/usr/lib/pacemaker/pacemaker-*`. In Relevo `pacemakerd` does their work, but
//! other programs (Debian's pcs and crmsh) run them to list the cluster options: `pacemaker-controld metadata`.

use std::ffi::OsString;

const EXIT_USAGE: i32 = 64;

/// The value type of an option.
enum Takes {
    Boolean,
    Integer,
    Time,
    Text,
    Percentage,
    OneOf(&'static [&'static str]),
}

use Takes::{Boolean, Integer, OneOf, Percentage, Text, Time};

/// Name, type and default.
type Described = (&'static str, Takes, &'static str);

const QUORUM_POLICIES: Takes = OneOf(&["stop", "freeze", "ignore", "demote", "suicide"]);

const CONTROLLER: &[Described] = &[
    ("dc-version", Text, "none"),
    ("cluster-infrastructure", Text, "corosync"),
    ("cluster-name", Text, ""),
    ("dc-deadtime", Time, "20s"),
    ("cluster-recheck-interval", Time, "15min"),
    ("load-threshold", Percentage, "80%"),
    ("node-action-limit", Integer, "0"),
    ("fence-reaction", Text, "stop"),
    ("election-timeout", Time, "2min"),
    ("shutdown-escalation", Time, "20min"),
    ("join-integration-timeout", Time, "3min"),
    ("join-finalization-timeout", Time, "30min"),
    ("transition-delay", Time, "0s"),
    ("stonith-watchdog-timeout", Time, "0"),
    ("stonith-max-attempts", Integer, "10"),
    ("no-quorum-policy", QUORUM_POLICIES, "stop"),
    ("shutdown-lock", Boolean, "false"),
];

const CONFIGURATION: &[Described] =
    &[("enable-acl", Boolean, "false"), ("cluster-ipc-limit", Integer, "500")];

const SCHEDULER: &[Described] = &[
    ("no-quorum-policy", QUORUM_POLICIES, "stop"),
    ("symmetric-cluster", Boolean, "true"),
    ("maintenance-mode", Boolean, "false"),
    ("start-failure-is-fatal", Boolean, "true"),
    ("enable-startup-probes", Boolean, "true"),
    ("shutdown-lock", Boolean, "false"),
    ("shutdown-lock-limit", Time, "0"),
    ("stonith-enabled", Boolean, "true"),
    ("stonith-action", OneOf(&["reboot", "off", "poweroff"]), "reboot"),
    ("stonith-timeout", Time, "60s"),
    ("have-watchdog", Boolean, "false"),
    // As in newer Pacemaker releases; the default used to be "false".
    ("concurrent-fencing", Boolean, "true"),
    ("startup-fencing", Boolean, "true"),
    ("priority-fencing-delay", Time, "0"),
    ("cluster-delay", Time, "60s"),
    ("batch-limit", Integer, "0"),
    ("migration-limit", Integer, "-1"),
    ("stop-all-resources", Boolean, "false"),
    ("stop-orphan-resources", Boolean, "true"),
    ("stop-orphan-actions", Boolean, "true"),
    ("remove-after-stop", Boolean, "false"),
    ("pe-error-series-max", Integer, "-1"),
    ("pe-warn-series-max", Integer, "5000"),
    ("pe-input-series-max", Integer, "4000"),
    (
        "node-health-strategy",
        OneOf(&["none", "migrate-on-red", "only-green", "progressive", "custom"]),
        "none",
    ),
    ("node-health-base", Integer, "0"),
    ("node-health-green", Integer, "0"),
    ("node-health-yellow", Integer, "0"),
    ("node-health-red", Integer, "-INFINITY"),
    ("placement-strategy", OneOf(&["default", "utilization", "minimal", "balanced"]), "default"),
];

pub fn controld(args: Vec<OsString>) -> i32 {
    if args.first().is_some_and(|word| word == pacemakerd::SUPERVISED) {
        return pacemakerd::run_controller(args.iter().any(|word| word == "--verbose"));
    }
    run("pacemaker-controld", "Pacemaker controller options", CONTROLLER, &args)
}

pub fn based(args: Vec<OsString>) -> i32 {
    if args == [pacemakerd::AUTHENTICATE] {
        return pacemakerd::authenticate_main();
    }
    run("pacemaker-based", "Cluster Information Base manager options", CONFIGURATION, &args)
}

pub fn schedulerd(args: Vec<OsString>) -> i32 {
    run("pacemaker-schedulerd", "Pacemaker scheduler options", SCHEDULER, &args)
}

pub fn attrd(args: Vec<OsString>) -> i32 {
    run("pacemaker-attrd", "The node attribute manager has no options", &[], &args)
}

pub fn execd(args: Vec<OsString>) -> i32 {
    run("pacemaker-execd", "The executor has no options", &[], &args)
}

fn run(name: &str, what: &str, options: &[Described], args: &[OsString]) -> i32 {
    // Ignore a closed pipe, as with `| head`.
    sys::signal::default_sigpipe();
    let words: Vec<&str> = args.iter().filter_map(|word| word.to_str()).collect();
    match words.as_slice() {
        // Debian's crmsh reads the third word.
        ["version"] => {
            let version = base::PACEMAKER_VERSION.split('-').next().unwrap_or_default();
            sys::outln!("CRM Version: {version} (relevo)");
        }
        ["metadata"] => sys::out!("{}", metadata(name, what, options)),
        ["--version" | "-$"] => {
            sys::outln!("Pacemaker {}\nImplemented by Relevo", base::PACEMAKER_VERSION)
        }
        ["--help" | "-h" | "-?"] => sys::outln!("{}", usage(name)),
        _ => {
            sys::errln!("{}", usage(name));
            return EXIT_USAGE;
        }
    }
    0
}

fn usage(name: &str) -> String {
    format!(
        "{name}: in Relevo, pacemakerd runs this daemon\n\nUsage: {name} metadata | version | \
         --version | --help\n\nTo start Pacemaker: systemctl start pacemaker"
    )
}

/// The options in the format of agent metadata.
fn metadata(name: &str, what: &str, options: &[Described]) -> String {
    let mut text = format!(
        "<?xml version=\"1.0\"?>\n<resource-agent name=\"{name}\" version=\"{}\">\n  <version>1.1</version>\n  \
         <longdesc lang=\"en\">{what}</longdesc>\n  <shortdesc lang=\"en\">{what}</shortdesc>\n  <parameters>\n",
        base::PACEMAKER_VERSION
    );
    for (option, takes, default) in options {
        let about = xml::escape_attribute(pcs::cmd::purpose(option));
        let (kind, choices) = match takes {
            Boolean => ("boolean", None),
            Integer => ("integer", None),
            Time => ("time", None),
            Text => ("string", None),
            Percentage => ("percentage", None),
            OneOf(choices) => ("select", Some(choices)),
        };
        let default = if default.is_empty() { String::new() } else { format!(" default=\"{default}\"") };
        let content = match choices {
            None => format!("<content type=\"{kind}\"{default}/>"),
            Some(choices) => {
                let choices = choices.iter().map(|choice| format!("        <option value=\"{choice}\" />\n"));
                format!("<content type=\"{kind}\"{default}>\n{}      </content>", choices.collect::<String>())
            }
        };
        text += &format!(
            "    <parameter name=\"{option}\">\n      <longdesc lang=\"en\">{about}</longdesc>\n      \
             <shortdesc lang=\"en\">{about}</shortdesc>\n      {content}\n    </parameter>\n"
        );
    }
    text + "  </parameters>\n</resource-agent>\n"
}

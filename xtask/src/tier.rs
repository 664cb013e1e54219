//! Which tests each extent of `cargo xtask test` runs.

/// The labs of the default tier. All others run in CI, so a new one does not lengthen the default.
pub const DEFAULT_LABS: &[&str] = &[
    "lab/lab",
    "relevo/cluster",
    "relevo/compatibility",
    "relevo/crm_configure",
    "relevo/declared",
    "relevo/guides",
    "relevo/moves",
    "relevo/protect",
    "relevo/vip",
];

/// Long matrices for the release gate. Shorter tests in `relevo/ring`, `relevo/knet`, `relevo/remote`, `relevo/upgrade`
/// and `relevo/web_actions` cover their main cases.
pub const GATE_LABS: &[&str] = &[
    "corosync/knet",
    "corosync/hostile",
    "relevo/remote_suite",
    "relevo/older_releases",
    "relevo/web_every_action",
];

/// The tests that take long, and so run only in CI: a program, and parts of the names of its tests.
const LONG_TESTS: &[(&str, &[&str])] = &[
    ("cluster-sim/integration", &["search::", "clusters::", "seeds::"]),
    ("cluster-sim/lib", &["corner_cases::"]),
    ("corosync-core/integration", &["arbitrary_requests"]),
    ("corosync-core/lib", &["vqsim::"]),
    ("crm-lang/integration", &["every_valid_input"]),
    // This is the tour, which the README runs first.
    ("relevo/cluster", &["the_tutorial_as_it_is_typed"]),
    ("relevo/integration", &["advice::"]),
    ("relevo/vip", &["random::", "any_order_of_steps"]),
    ("scheduler-tests/scheduler", &["extremes::", "oracle::", "robust::", "deliberate_bugs::"]),
    ("simulate/simulate", &["properties::"]),
];

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Tier {
    Quick,
    Default,
    Ci,
}

impl Tier {
    pub fn has_lab(self, name: &str) -> bool {
        match self {
            Tier::Quick => false,
            Tier::Default => DEFAULT_LABS.contains(&name),
            Tier::Ci => !GATE_LABS.contains(&name),
        }
    }

    /// The tests of a program that this tier leaves to CI.
    pub fn omitted(self, program: &str) -> &'static [&'static str] {
        match LONG_TESTS.iter().find(|(name, _)| *name == program) {
            Some((_, tests)) if self != Tier::Ci => tests,
            _ => &[],
        }
    }
}

/// The test programs that this file names.
pub fn named() -> impl Iterator<Item = &'static str> {
    DEFAULT_LABS.iter().chain(GATE_LABS).chain(LONG_TESTS.iter().map(|(name, _)| name)).copied()
}

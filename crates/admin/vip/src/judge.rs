//! Decides which of the nodes' problems prevent a virtual IP, and which are only warnings.

use std::net::IpAddr;

use admin::{Env, Report, Reports, reports};

use super::layout::Placed;
use super::plan::Candidate;
use super::request::{TimedCheck, Wanted, shown};
use super::survey::{Problem, SurveyReport, Surveys, failure_on_all};

reports! {
    enum JudgeReport {
        WiderNetwork { node: String, ip: String, prefix: u8, own: u8 } = Other(
            "{node} is in a /{own} network. While it holds {ip}/{prefix}, it bypasses its router for the rest of that /{prefix}, \
             so clients there cannot reach any of its addresses. Unless they are on the same link, use {ip}/{own}"
        ),
        Networkd { node: String, file: String } = Other(
            "systemd-networkd on {node} removes virtual IPs whenever it reconfigures their interface. Run there as root:\n  {}",
            sys::networkd::remedy(file)
        ),
        Outdated { node: String } = Other("{node} runs an earlier release of Relevo, which cannot do this. Upgrade it first"),
        Circular { check: String, ip: String } = Other(
            "The check '{check}' uses the virtual IP {ip}, so all nodes test its holder, and none passes once it has stopped. \
             Check the node itself, as with localhost"
        ),
    }
}

/// Another program that manages the addresses so far. The default stands for none.
#[derive(Debug, Default)]
pub(super) struct Predecessor {
    pub held: Vec<IpAddr>,
    pub is_running: bool,
    /// The checks come from its configuration, so their failures are not new.
    pub has_checks: bool,
}

/// A fault of something that is in use already is the cluster's business, and must not prevent a change.
pub(super) fn problems(candidate: &Candidate<'_>, predecessor: &Predecessor) -> Reports {
    let Candidate { wanted, surveys, .. } = candidate;
    let existing = candidate.existing();
    let existing = existing.as_ref();

    let is_held = |ip| {
        predecessor.held.contains(&ip)
            || existing.is_some_and(|vip| vip.addresses().any(|(_, own)| own == ip))
    };
    let known_checks: Vec<_> =
        existing.iter().flat_map(|vip| &vip.checks).filter_map(TimedCheck::of).collect();
    let is_known = |check: &TimedCheck| {
        known_checks.iter().any(|known| {
            known.check == check.check
                && known.user == check.user
                && known.is_required == check.is_required
                && known.timeout.0 <= check.timeout.0
        })
    };
    let is_on_all =
        |test: &dyn Fn(&Problem) -> bool| surveys.iter().all(|(_, survey)| survey.problems.iter().any(test));

    let mut issues = Reports::default();
    for (node, survey) in surveys {
        if !survey.has_notify_agent && (!wanted.request.notify.is_empty() || predecessor.is_running) {
            issues.push(Report::new(JudgeReport::Outdated { node: node.clone() }));
        }
        for file in &survey.networkd_files {
            issues.push(Report::warning(JudgeReport::Networkd { node: node.clone(), file: file.clone() }));
        }
        for problem in &survey.problems {
            let report = SurveyReport::OnNode { node: node.clone(), problem: problem.to_string() };
            issues.push(match problem {
                Problem::Assigned(ip) | Problem::Answered { ip, .. } if is_held(*ip) => continue,
                Problem::Check { index, .. } => {
                    let Some(check) = wanted.checks.get(*index) else { continue };
                    let is_tolerable = if check.is_required {
                        // Failing on all nodes, it would release an address that works now.
                        failure_on_all(surveys, *index).is_none()
                            || existing.is_none() && predecessor.held.is_empty()
                    } else {
                        predecessor.has_checks
                    };
                    if is_tolerable || is_known(check) {
                        Report::warning(report)
                    } else {
                        Report::forceable(report)
                    }
                }
                Problem::NoNetwork(_)
                | Problem::NoInterface(_)
                | Problem::InterfaceDown(_)
                | Problem::Gateway(_)
                    if existing.is_some()
                        && !is_on_all(&|other| {
                            std::mem::discriminant(other) == std::mem::discriminant(problem)
                        }) =>
                {
                    Report::warning(report)
                }
                // An ARP proxy answers for free addresses too.
                Problem::Answered { .. }
                | Problem::Gateway(_)
                | Problem::Program(_)
                | Problem::InterfaceDown(_) => Report::forceable(report),
                _ => Report::new(report),
            });
        }
    }
    issues
}

/// The checks that name one of the addresses. A required one would keep the address from ever starting again.
pub(super) fn circular_checks(wanted: &Wanted<'_>) -> Reports {
    let mut issues = Reports::default();
    for timed in &wanted.checks {
        let Some(check) = &timed.check else { continue };
        let text = check.to_string();
        let named: Vec<IpAddr> = match check.host() {
            Some(host) => sys::names::address(host).unwrap_or_default(),
            None => {
                let words = text
                    .split(|character: char| !character.is_ascii_alphanumeric() && !".:".contains(character));
                words
                    .flat_map(|word| word.split(':').chain([word]))
                    .filter_map(|word| word.parse().ok())
                    .collect()
            }
        };

        if let Some(address) = wanted.addresses.iter().find(|address| named.contains(&address.ip)) {
            let report = JudgeReport::Circular { check: shown(&text), ip: address.ip.to_string() };
            issues.push(if timed.is_required { Report::forceable(report) } else { Report::warning(report) });
        }
    }
    issues
}

/// The kernel adds a route for the network of an address, and prefers it to the default route.
pub(super) fn warn_of_wider_networks(env: &mut Env<'_>, planned: &[Placed], surveys: &Surveys) {
    for (node, survey) in surveys {
        for (Placed { address, .. }, place) in planned.iter().zip(&survey.places) {
            let Some(own) = place.as_ref().and_then(|place| place.own_prefix) else { continue };
            if let Some(prefix) = address.prefix.filter(|prefix| *prefix < own) {
                let ip = address.ip.to_string();
                env.warn(JudgeReport::WiderNetwork { node: node.clone(), ip, prefix, own });
            }
        }
    }
}

//! Quorum: the options in corosync.conf, the quorum device, and overrides in a running cluster.

pub mod device;
pub mod tool;

use cib_model::Pairs;
use corosync_conf::Section;

use crate::check::{Check, Force};
use crate::cluster::OptionReport;
use crate::cluster::conf::{self, Apply};
use crate::quorum_state::QuorumState;
use crate::report::{quoted_list, strings};
use crate::{Env, Error, Report, Reports, daemon_calls, reports, sbd};

pub const OPTIONS: &[&str] =
    &["auto_tie_breaker", "last_man_standing", "last_man_standing_window", "wait_for_all"];
/// The options that a quorum device replaces.
const INCOMPATIBLE_WITH_DEVICE: &[&str] =
    &["auto_tie_breaker", "last_man_standing", "last_man_standing_window"];

reports! {
    pub enum QuorumReport {
        IncompatibleWithDevice { options: Vec<String> } = CorosyncOptionsIncompatibleWithQdevice(
            "The cluster's quorum device is incompatible with these options: {}", quoted_list(options)
        ),
        StatusUnknown = CorosyncQuorumGetStatusError("unable to check quorum status"),
        NotWaiting = Other("cluster is not waiting for nodes to establish quorum"),
        NoUnjoinedNodes = Other("no unjoined nodes found"),
        UnblockRisk { node_list: Vec<String> } = Other(
            "Make sure that node(s) {} are powered off and cut off from shared resources. Otherwise this \
             can corrupt data or bring down the cluster", quoted_list(node_list)
        ),
        UnblockFailed { reason: String } = Other("unable to cancel waiting for nodes: {reason}"),
        ExpectedVotesRefused { reason: String } =
            CorosyncQuorumSetExpectedVotesError("Unable to set expected votes in corosync: {reason}"),
        Unblocked = Other("Quorum unblocked"),
        WaitCanceled = Other("Waiting for nodes canceled"),
    }
}

/// Changes quorum options; an empty value removes one. The cluster must be stopped.
///
/// # Errors
/// When an option is invalid, SBD needs the tie breaker (forceable), or the change cannot be distributed.
pub fn update(env: &mut Env<'_>, options: &Pairs) -> Result<(), Error> {
    conf::change(env, |env, conf| {
        let mut issues = Reports::default();
        check_options(options, Some(conf), &mut issues);
        env.settle(issues)?;
        let had_tie_breaker = conf.has_auto_tie_breaker();
        set_all(conf.ensure("quorum"), options);
        conf.update_two_node();
        if had_tie_breaker && !env.is_explicit_corosync_conf {
            env.settle(Reports(sbd::check_tie_breaker(env.paths, conf).into_iter().collect()))?;
        }
        Ok(Apply::WhileStopped)
    })
}

fn set_all(section: &mut Section, options: &Pairs) {
    options.sorted().into_iter().for_each(|(name, value)| section.set(name, value));
}

/// Checks the options of a new cluster, or changes to `conf`, in which an empty value removes an option.
pub(crate) fn check_options(given: &Pairs, conf: Option<&Section>, issues: &mut Reports) {
    let mut check = Check::new(given, "quorum", issues);
    check.names(OPTIONS, Force::No);
    let mut check = check.removable_if(conf.is_some());
    for name in ["auto_tie_breaker", "last_man_standing"] {
        check.choice(name, &["0", "1"], Force::No);
    }
    check.positive("last_man_standing_window");
    check.choice("wait_for_all", &["0", "1"], Force::No);
    let options =
        strings(given.iter().map(|(name, _)| name).filter(|name| INCOMPATIBLE_WITH_DEVICE.contains(name)));
    if !options.is_empty() && conf.and_then(Section::quorum_device).is_some() {
        issues.push(Report::new(QuorumReport::IncompatibleWithDevice { options }));
    }
    let (option_name, prerequisite_name) = ("last_man_standing_window", "last_man_standing");
    let is_on = |value: Option<&str>| !matches!(value, None | Some("" | "0"));
    if is_on(given.value(option_name))
        && !is_on(given.value(prerequisite_name).or_else(|| conf?.value_in("quorum", prerequisite_name)))
    {
        issues.push(Report::new(OptionReport::PrerequisiteDisabled {
            option_type: "quorum",
            option_name,
            prerequisite_name,
        }));
    }
}

/// Changes the expected votes of the running cluster.
///
/// # Errors
/// When Corosync refuses.
pub fn set_expected_votes(env: &mut Env<'_>, votes: std::num::NonZeroU32) -> Result<(), Error> {
    env.need_live()?;
    daemon_calls::expect_votes(votes.get())
        .map_err(|error| Error::failed(QuorumReport::ExpectedVotesRefused { reason: error.to_string() }))
}

/// Stops waiting for the nodes that have not joined since the cluster started (`wait_for_all`), and declares them fenced.
///
/// # Errors
/// When the cluster is not waiting, or the risk is not confirmed.
pub fn unblock(env: &mut Env<'_>) -> Result<(), Error> {
    env.need_live()?;
    let unknown = || Error::failed(QuorumReport::StatusUnknown);
    let mut map = corosync_client::Cmap::open().map_err(|_| unknown())?;
    let waits = map.find("runtime.votequorum.wait_for_all_status").map_err(|_| unknown())?;
    if waits.and_then(|value| value.as_u64()) != Some(1) {
        return Err(Error::failed(QuorumReport::NotWaiting));
    }
    let state = QuorumState::local().unwrap_or_default().ok_or_else(unknown)?;
    let absent: Vec<String> = conf::members(env.paths)?.into_iter().filter(|name| !state.has(name)).collect();
    if absent.is_empty() {
        return Err(Error::failed(QuorumReport::NoUnjoinedNodes));
    }
    if !env.confirm(QuorumReport::UnblockRisk { node_list: absent.clone() })? {
        return Ok(());
    }
    absent.iter().try_for_each(|node| crate::fencing::confirm_off(node))?;
    daemon_calls::stop_waiting_for_all(&mut map)
        .map_err(|error| Error::failed(QuorumReport::UnblockFailed { reason: error.to_string() }))?;
    env.info(QuorumReport::Unblocked);
    env.info(QuorumReport::WaitCanceled);
    Ok(())
}

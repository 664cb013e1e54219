//! Direct requests to this node's daemons, as opposed to changes of the configuration. A dry run connects like a real run,
//! but sends no request.

use base::{FenceAction, NodeId};
use corosync_client::{Cfg, Cmap, VoteQuorum};
use pacemaker_client::{
    Attributes, Cib, Controller, Error, FailedOperation, FenceOrder, Fencer, History, HistoryOf, Place,
    Update,
};
use xml::Document;

use crate::dry_run::{Event, expect, instead, is_on};

/// The client name given to the fencer.
const FENCING_CLIENT: &str = "stonith_admin";
/// The timeout of a fencing action and of each query to the fencer.
const FENCING_TIMEOUT_S: u32 = 120;

/// Runs the monitor action of a fence device on this node. It changes nothing.
pub fn monitor_fence_device(id: &str) -> Result<(), Error> {
    Fencer::open(FENCING_CLIENT)?.execute(id, "monitor", FENCING_TIMEOUT_S).map(drop)
}

/// `action` is `reboot` or `off`.
pub fn fence(node: &str, action: FenceAction) -> Result<(), Error> {
    let mut fencer = Fencer::open(FENCING_CLIENT)?;
    if instead(|| format!("{node} is fenced ({action}).")) {
        expect(Event::Lost(Some(node.into())));
        return Ok(());
    }
    fencer.fence(&FenceOrder {
        target: node,
        action,
        timeout_s: FENCING_TIMEOUT_S,
        tolerance_s: 0,
        delay_s: 0,
    })
}

pub fn confirm_fenced(node: &str) -> Result<(), Error> {
    let mut fencer = Fencer::open(FENCING_CLIENT)?;
    if instead(|| format!("{node} is confirmed as fenced.")) {
        expect(Event::Confirmed(node.into()));
        return Ok(());
    }
    fencer.confirm(node)
}

pub fn fencing_history(of: HistoryOf<'_>) -> Result<Document, Error> {
    let mut fencer = Fencer::open(FENCING_CLIENT)?;
    let broadcast =
        of.broadcast && !instead(|| "The fencing history is synchronized between all nodes.".into());
    fencer.history(HistoryOf { broadcast, ..of }, FENCING_TIMEOUT_S)
}

pub fn forget_fencing(of: HistoryOf<'_>) -> Result<(), Error> {
    let mut fencer = Fencer::open(FENCING_CLIENT)?;
    if instead(|| format!("The fencing history of {} is cleared.", of.target.unwrap_or("all nodes"))) {
        return Ok(());
    }
    fencer.forget_history(of, FENCING_TIMEOUT_S)
}

/// Sets an attribute that the nodes keep in memory only, or removes it. A dry run does not mention it.
pub fn set_private_attribute(nodes: &[String], name: &str, value: Option<&str>) -> Result<(), Error> {
    if is_on() {
        return Ok(());
    }

    let mut attributes = Attributes::open("relevo", &Place::Live)?;
    for node in nodes {
        attributes.update(&Update { name, value, node: Some(node), private: true, ..Update::default() })?;
    }
    Ok(())
}

/// Connections to the daemons that hold resource history and fail counts.
pub struct HistoryClient {
    attributes: Attributes,
    controller: Controller,
}

impl HistoryClient {
    pub fn open(client: &str, place: &Place) -> Result<HistoryClient, Error> {
        Ok(HistoryClient {
            attributes: Attributes::open(client, place)?,
            controller: Controller::open(client, place)?,
        })
    }

    /// Clears the failures of one operation, or of all.
    pub fn forget_failures(
        &mut self,
        history: &History,
        operation: Option<FailedOperation<'_>>,
    ) -> Result<(), Error> {
        if instead(|| format!("The failures of {} on {} are cleaned up.", history.resource.id, history.node))
        {
            if operation.is_none() || history.has_failed(operation) {
                expect(cleaned_up(history));
            }
            return Ok(());
        }
        pacemaker_client::forget_failures(&mut self.attributes, &mut self.controller, history, operation)
    }

    /// Clears only fail counts, including those without a history entry: of one resource or all, on one node or all.
    pub fn forget_counts(
        &mut self,
        resource: Option<&str>,
        operation: Option<FailedOperation<'_>>,
        node: Option<&str>,
    ) -> Result<(), Error> {
        let (what, place) = (resource.unwrap_or("all resources"), node.unwrap_or("all nodes"));
        if instead(|| format!("The fail counts of {what} on {place} are reset.")) {
            return Ok(());
        }
        self.attributes.forget_failures(resource, operation, node)
    }

    pub fn forget(&mut self, history: &History) -> Result<(), Error> {
        let History { resource, node, .. } = history;
        if instead(|| format!("The history of {} on {node} is cleared, and it is probed again.", resource.id))
        {
            expect(cleaned_up(history));
            return Ok(());
        }
        pacemaker_client::forget(&mut self.attributes, &mut self.controller, history)
    }

    /// Clears the history of all resources, on one node or on all.
    pub fn forget_all(&mut self, node: Option<&str>) -> Result<(), Error> {
        let place = node.unwrap_or("all nodes");
        if instead(|| {
            format!("The history of all resources on {place} is cleared, and they are probed again.")
        }) {
            expect(Event::CleanedUp { resource: None, node: node.map(str::to_string) });
            return Ok(());
        }
        self.attributes.forget_failures(None, None, node)?;
        self.controller.reprobe(node)
    }

    pub fn set_attribute(&mut self, node: &str, name: &str, value: &str) -> Result<(), Error> {
        if instead(|| format!("The attribute {name} of {node} is set.")) {
            return Ok(());
        }
        self.attributes.update(&Update { name, value: Some(value), node: Some(node), ..Update::default() })
    }
}

fn cleaned_up(history: &History) -> Event {
    // The id of a clone instance ends with its number.
    let resource = history.resource.id.split(':').next().map(str::to_string);
    Event::CleanedUp { resource, node: Some(history.node.clone()) }
}

/// Changes the stored CIB while Pacemaker is stopped.
pub fn change_stored(cib: &mut Cib, before: &Document, after: &Document) -> Result<(), Error> {
    if instead(|| {
        crate::dry_run::lines::change("The stored CIB", Some(&before.to_pretty()), &after.to_pretty())
    }) {
        return Ok(());
    }
    cib.apply(before, after)
}

/// The numbers of Corosync's links to another node that are configured but do not work.
pub fn failed_links(node: NodeId) -> Result<Vec<u8>, corosync_client::Error> {
    let mut corosync = Cfg::open()?;
    if corosync.local_node()? == node {
        return Ok(Vec::new());
    }

    let links = corosync.node_status(node)?.links;
    Ok(links.iter().filter(|link| link.enabled && !link.connected).map(|link| link.link).collect())
}

pub fn reload_corosync() -> Result<(), corosync_client::Error> {
    let mut corosync = Cfg::open()?;
    if instead(|| "corosync.conf is reloaded on all nodes.".into()) {
        return Ok(());
    }
    corosync.reload()
}

pub fn expect_votes(votes: u32) -> Result<(), corosync_client::Error> {
    let mut corosync = VoteQuorum::open()?;
    if !is_on() {
        return corosync.set_expected(votes);
    }
    // Corosync refuses fewer expected votes than it has, and so many that it would lose quorum.
    let here = corosync.info(NodeId::NONE)?;
    let (had_quorum, has_quorum) = (here.total_votes >= here.quorum, here.total_votes > votes / 2);
    if votes < here.total_votes || (had_quorum && !has_quorum) {
        return Err(corosync_client::Error::Status(corosync_client::Status::INVALID_PARAM));
    }
    if instead(|| {
        format!("corosync's expected votes are set to {votes}; it currently has {}.", here.total_votes)
    }) && has_quorum
    {
        expect(Event::Quorum);
    }
    Ok(())
}

pub fn stop_waiting_for_all(corosync: &mut Cmap) -> Result<(), corosync_client::Error> {
    if instead(|| "corosync stops waiting for the other nodes.".into()) {
        expect(Event::Quorum);
        return Ok(());
    }
    corosync.set("quorum.cancel_wait_for_all", &corosync_client::Value::U8(1))
}

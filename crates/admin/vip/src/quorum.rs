//! Whether a virtual IP needs quorum.
//!
//! The rule is stored in the resources of each virtual IP, and not in the cluster's quorum settings. Any other resource
//! therefore still needs quorum, and a change of the nodes does not affect the rule. [`QuorumRules`] derives the rule that is in
//! force from the stored one and from the dependents.

use admin::{Error, reports};
use base::iso8601::{Moment, Zone};
use base::{Text, text};
use cib_model::vip::{self, QuorumReason, QuorumRules, VirtualIp};
use serde::{Deserialize, Serialize};
use xml::Document;

use super::Request;
use super::layout::Layout;
use super::site::Site;

reports! {
    enum QuorumReport {
        WithFencing = Other("With --no-quorum, an address would not wait for the fencing of its holder, so it is only for clusters without fencing"),
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum QuorumRule {
    /// The addresses are served while any node runs, and so on both sides of a split, unless a dependent needs quorum.
    AnyNode,
    /// They are served only in a partition that has quorum.
    Majority,
}

impl QuorumRule {
    /// The rule that was asked for, or else the stored one, or else the default for this cluster.
    pub(super) fn choose(
        request: &Request,
        existing: Option<&VirtualIp<'_>>,
        has_fencing: bool,
    ) -> Result<QuorumRule, Error> {
        match (request.quorum, existing) {
            (Some(QuorumRule::AnyNode), _) if has_fencing => Err(Error::failed(QuorumReport::WithFencing)),
            (Some(rule), _) => Ok(rule),
            (None, Some(stored)) => Ok(QuorumRule::stored_for(stored)),
            (None, None) if has_fencing => Ok(QuorumRule::Majority),
            (None, None) => Ok(QuorumRule::AnyNode),
        }
    }

    pub(super) fn stored_for(vip: &VirtualIp<'_>) -> QuorumRule {
        if vip.has_majority_rule() { QuorumRule::Majority } else { QuorumRule::AnyNode }
    }

    /// The option that reproduces the rule of a configured virtual IP, unless that is the default.
    pub(super) fn chosen_for(vip: &VirtualIp<'_>) -> Option<QuorumRule> {
        (vip.chosen_quorum() == Some(true)).then_some(QuorumRule::Majority)
    }

    /// The value of [`vip::QUORUM`]. `--no-quorum` only withdraws `--quorum`, so that later dependents are still protected.
    pub(super) fn stored_choice(request: &Request, existing: Option<&VirtualIp<'_>>) -> &'static str {
        match (request.quorum, existing.and_then(VirtualIp::chosen_quorum)) {
            (Some(QuorumRule::Majority), _) | (None, Some(true)) => "true",
            (_, Some(false)) => "false",
            _ => "",
        }
    }

    pub(super) fn option(self) -> &'static str {
        match self {
            QuorumRule::AnyNode => "--no-quorum",
            QuorumRule::Majority => "--quorum",
        }
    }
}

pub(super) fn present_rules(cib: &Document) -> QuorumRules<'_> {
    QuorumRules::new(
        cib,
        Moment { epoch_s: sys::clock::now_s(), zone: Zone::Local(sys::clock::utc_offset_s) },
    )
}

/// The sentences of a plan that say what a split and the loss of nodes do. With fencing, they have the usual effects.
pub(super) fn notes(layout: &Layout<'_>, site: &Site) -> Vec<Text> {
    let id = layout.id;
    if site.has_fencing {
        return Vec::new();
    }

    let Some(planned) = vip::find(&site.cib, id) else { return Vec::new() };
    let quorum = present_rules(&site.cib).of(&planned);
    let dependents = Text::list(&quorum.dependents);
    match quorum.reason {
        QuorumReason::Policy => {
            return vec![text!(
                "With no-quorum-policy=ignore, {id} is served while any node runs, and nodes that lose contact can both hold the address.",
                "Con no-quorum-policy=ignore, {id} se sirve mientras funcione algún nodo, y dos nodos que pierden el contacto pueden tener ambos la dirección."
            )];
        }
        QuorumReason::Configured if quorum.dependents.is_empty() => {
            let rule = majority_note(id, site);
            return vec![text!(
                "{rule} With --no-quorum, it is served while any node runs.",
                "{rule:#} Con --no-quorum, se sirve mientras funcione algún nodo."
            )];
        }
        QuorumReason::Configured => return vec![majority_note(id, site)],
        QuorumReason::Dependents => {
            let cause = text!(
                "A resource that needs quorum depends on {id}: {dependents}.",
                "Un recurso que necesita quórum depende de {id}: {dependents:#}."
            );
            return vec![cause, majority_note(id, site)];
        }
        QuorumReason::Waived | QuorumReason::NoDependents => {}
    }

    let mut notes = vec![text!(
        "{id} is served while any node runs, even one that boots alone. The price is that nodes that lose contact can both \
         hold the address; --quorum chooses the majority rule instead.",
        "{id} se sirve mientras funcione algún nodo, incluso uno que arranca solo. A cambio, dos nodos que pierden el contacto \
         pueden tener ambos la dirección; --quorum elige en su lugar la regla de la mayoría."
    )];
    if !quorum.dependents.is_empty() {
        let name = vip::QUORUM;
        notes.push(text!(
            "With {name}=false, a minority keeps the address without {dependents}.",
            "Con {name}=false, una minoría conserva la dirección sin {dependents:#}."
        ));
    }
    let service = layout.wanted.unit.and_then(|unit| cib_model::vip::with_unit(&site.cib, unit));
    if let Some(service) = service.filter(|service| vip::needs_quorum(*service)) {
        let service = service.id();
        notes.push(text!(
            "The service {service} still needs quorum. To change that: pcs resource meta {service} requires=nothing",
            "El servicio {service} sigue necesitando quórum. Para cambiarlo: pcs resource meta {service} requires=nothing"
        ));
    }
    notes
}

fn majority_note(id: &str, site: &Site) -> Text {
    let conf = site.conf.as_ref();
    let is_pair = site.nodes.len() == 2 && conf.is_none_or(|conf| conf.quorum_device().is_none());
    let starts_alone = conf.and_then(|conf| conf.value_in("quorum", "wait_for_all")) == Some("0");

    let effect = match (is_pair, starts_alone) {
        (false, _) => text!(
            "so it stops unless a majority of the nodes is in contact",
            "así que se detiene si la mayoría de los nodos no está en contacto"
        ),
        (true, false) => text!(
            "so a node that boots alone does not take it. A pair has no majority, so nodes that lose contact can still both \
             hold the address",
            "así que un nodo que arranca solo no la toma. Una pareja no tiene mayoría, así que dos nodos que pierden el \
             contacto aún pueden tener ambos la dirección"
        ),
        (true, true) => text!(
            "but each node of this pair has that, so nodes that lose contact can both hold the address",
            "pero cada nodo de esta pareja lo tiene, así que dos nodos que pierden el contacto pueden tener ambos la dirección"
        ),
    };
    text!("{id} needs quorum, {effect}.", "{id} necesita quórum, {effect:#}.")
}

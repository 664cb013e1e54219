//! The control of each kind of field.

use maud::{Html, html};
use snapshot::{Collection, Resource, Snapshot};

use super::{Panel, Parameter, choice};
use crate::actions::{Input, Slot};
use crate::graph::subtree;
use crate::{Language, failures};

pub(super) fn input(l: Language, panel: &Panel, slot: Slot, snapshot: Option<&Snapshot>) -> Html {
    let known = slot.field;
    let given = panel.form.text(known.name);
    let is_needed = slot.is_required;
    let nodes = || snapshot.into_iter().flat_map(|snapshot| &snapshot.nodes).map(|node| node.name.as_str());
    let none = if is_needed { l.say("Choose…", "Elija…") } else { l.say("automatic", "automático") };
    let resources = || {
        snapshot
            .into_iter()
            .flat_map(|all| {
                all.resources
                    .iter()
                    .filter(move |it| !all.is_helper(it) || subtree(it).iter().any(|one| one.id == given))
            })
            .flat_map(subtree)
    };
    let groups = || resources().filter(|one| one.collection == Collection::Group);
    if (known.input == Input::Proposed && given.is_empty())
        || (known.input == Input::Member && groups().next().is_none())
    {
        return html! {};
    }
    let option = |value: &str| html! { option value=(value) selected[value == given] { (value) } };
    let hint = l.say(known.hint.0, known.hint.1);
    let label = l.say(known.label.0, known.label.1);
    if slot.is_flag {
        return html! { label.check { input type="checkbox" name=(known.name) checked[!given.is_empty()]; span { (label) } } };
    }

    html! {
        label {
            span { (label) }
            @match known.input {
                Input::Choice(options) => {
                    @let options: Vec<(&str, String)> = options.iter().map(|(value, en, es)| (*value, l.say(en, es).to_string())).collect();
                    (choice(known.name, given, &options))
                }
                Input::Node => select name=(known.name) required[is_needed] {
                    option value="" { (none) }
                    @for name in nodes() {
                        @if snapshot.is_some_and(|it| it.health.failed_check(panel.about(), name).is_some()) {
                            option value=(name) selected[name == given] { (name) (l.say(" (check fails)", " (la comprobación falla)")) }
                        } @else if snapshot.and_then(|it| failures::barring(it.resource(panel.about())?, name)).is_some() {
                            option value=(name) selected[name == given] { (name) (l.say(" (failed there)", " (falló allí)")) }
                        } @else { (option(name)) }
                    }
                },
                Input::Resource | Input::OtherResource => select name=(known.name) required {
                    @let all = resources().filter(|one| known.input == Input::Resource || one.id != panel.about());
                    @let (devices, services): (Vec<&Resource>, Vec<_>) = all.partition(|one| one.is_fence_device);
                    option value="" { (none) }
                    @for one in services { (option(&one.id)) }
                    @if !devices.is_empty() {
                        optgroup label=(l.say("Fence devices", "Dispositivos de fencing")) { @for one in devices { (option(&one.id)) } }
                    }
                },
                // The script shows only the members of the group that is entered.
                Input::Member => select name=(known.name) {
                    option value="" { (l.say("Last", "Al final")) }
                    @for group in groups() {
                        optgroup label=(group.id) { @for one in &group.members {
                            option value=(one.id) selected[one.id == given] { (l.say("Before ", "Antes de ")) (one.id) }
                        } }
                    }
                },
                Input::Password => input type="password" name=(known.name) value=(given) autocomplete="new-password";,
                Input::Proposed => input name=(known.name) value=(given) required autocomplete="off";,
                Input::Group => {
                    input name=(known.name) value=(given) list="groups" required[is_needed] autocomplete="off";
                    datalist id="groups" { @for group in groups() { option value=(group.id); } }
                }
                Input::Agent => {
                    input name=(known.name) value=(given) list="agents" required[is_needed] autocomplete="off";
                    datalist id="agents" { @for agent in &panel.agents { option value=(agent); } }
                }
                Input::Property if !panel.names.is_empty() => {
                    input name=(known.name) value=(given) list="names" required autocomplete="off";
                    datalist id="names" {
                        @for one in panel.names.iter().filter(|one| !one.deprecated) {
                            option value=(one.name) { (one.description(l).unwrap_or_default()) }
                        }
                    }
                }
                Input::PropertyValue if panel.named().is_some() => {
                    @if let Some(named) = panel.named() { (value(l, named, given)) }
                }
                Input::Text | Input::Card | Input::Property | Input::PropertyValue => input name=(known.name) value=(given) required[is_needed] autocomplete="off";,
            }
            @if !hint.is_empty() { small { (hint) } }
        }
    }
}

/// A choice of values, or a text field that shows the default. An empty value restores the default.
fn value(l: Language, named: &Parameter, given: &str) -> Html {
    let choices = named.choices();
    let is_listed = choices.iter().any(|choice| choice == given) || given.is_empty();
    html! {
        @if !choices.is_empty() && is_listed {
            @let options: Vec<(&str, String)> = [("", named.unset(l))].into_iter().chain(choices.iter().map(|one| (one.as_str(), one.clone()))).collect();
            (choice("value", given, &options))
        } @else {
            input name="value" value=(given) placeholder=(named.default.as_deref().unwrap_or_default()) autocomplete="off";
        }
        @if let Some(text) = named.description(l) { small { (text) } }
    }
}

//! One fault at the head of a chain of dependencies, compared with the packaged Pacemaker 3.0.
//!
//! How far the restarts and stops reach depends on the kinds of the resources and on their order in the configuration (PG7).

use scheduler_tests::random::{Dice, Events, Reference, Verdict, compare, is_accident_of_order, packaged};
use xml::Document;

const SEEDS: u64 = 250;
const AGENT: &str = "class='ocf' provider='pacemaker' type='Dummy'";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Condition {
    Healthy,
    Failed,
    Inactive,
    Disabled,
}

fn set(element: &str, owner: &str, name: &str, value: &str) -> String {
    format!(
        "<{element} id='{owner}-set'><nvpair id='{owner}-pair' name='{name}' value='{value}'/></{element}>"
    )
}

/// The operation histories of two nodes. Faults occur on the first, where the resources that are not cloned run.
#[derive(Default)]
struct Histories([String; 2]);

impl Histories {
    fn primitive(&mut self, id: &str, is_cloned: bool, condition: Condition) -> String {
        let first = match condition {
            Condition::Healthy | Condition::Disabled => ("start", 0),
            Condition::Failed => ("monitor", 1),
            Condition::Inactive => ("stop", 0),
        };
        let second = (if is_cloned { "start" } else { "stop" }, 0);
        for (history, (operation, exit)) in self.0.iter_mut().zip([first, second]) {
            *history += &format!(
                "<lrm_resource id='{id}' {AGENT}><lrm_rsc_op id='{id}_last_0' operation='{operation}' interval='0' call-id='1' \
                 op-status='0' rc-code='{exit}' transition-key='1:1:0:aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa' \
                 op-digest='f2317cad3d54cec5d7d7aa7d0bf35cf8'/></lrm_resource>"
            );
        }

        let role = if condition == Condition::Disabled { "Stopped" } else { "Started" };
        format!(
            "<primitive id='{id}' {AGENT}>{}</primitive>",
            set("meta_attributes", id, "target-role", role)
        )
    }

    /// A primitive or group, cloned or not, and the IDs by which a constraint can name it or a member.
    fn resource(&mut self, id: &str, condition: Condition, dice: &mut Dice) -> (String, Vec<String>) {
        let is_cloned = dice.chance(45);
        let mut names = vec![id.to_string()];
        let text = if dice.chance(50) {
            names.extend([format!("{id}1"), format!("{id}2")]);
            let first = self.primitive(&names[1], is_cloned, Condition::Healthy);
            let last = self.primitive(&names[2], is_cloned, condition);
            format!("<group id='{id}'>{first}{last}</group>")
        } else {
            self.primitive(id, is_cloned, condition)
        };
        if !is_cloned {
            return (text, names);
        }

        let id = format!("{id}-clone");
        let meta = set("meta_attributes", &id, "interleave", dice.pick(&["true", "false"]));
        (format!("<clone id='{id}'>{meta}{text}</clone>"), vec![id])
    }
}

fn chain(dice: &mut Dice) -> Document {
    let mut histories = Histories::default();
    let fault = [Condition::Failed, Condition::Inactive, Condition::Disabled][dice.roll(3)];
    let (head, mut previous) = histories.resource("a", fault, dice);
    let mut resources = vec![head];
    let mut constraints = String::new();
    for id in ["b", "c", "d"] {
        let (resource, names) = histories.resource(id, Condition::Healthy, dice);
        resources.insert(dice.roll(resources.len() + 1), resource);

        let first = dice.name(&previous);
        let then = dice.name(&names);
        constraints += &format!("<rsc_order id='before-{id}' first='{first}' then='{then}'/>");
        if dice.chance(25) {
            constraints +=
                &format!("<rsc_colocation id='with-{id}' rsc='{then}' with-rsc='{first}' score='INFINITY'/>");
        }
        previous = names;
    }

    let mut nodes = String::new();
    let mut states = String::new();
    for (history, id) in histories.0.iter().zip(1..) {
        nodes += &format!("<node id='{id}' uname='n{id}'/>");
        states += &format!(
            "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' expected='member'>\
             <lrm id='{id}'><lrm_resources>{history}</lrm_resources></lrm></node_state>"
        );
    }
    let text = format!(
        "<cib validate-with='none' have-quorum='1' admin_epoch='0' epoch='1' num_updates='0'><configuration>\
         <crm_config>{}</crm_config><nodes>{nodes}</nodes><resources>{}</resources><constraints>{constraints}</constraints>\
         <rsc_defaults>{}</rsc_defaults></configuration><status>{states}</status></cib>",
        set("cluster_property_set", "options", "stonith-enabled", "false"),
        resources.concat(),
        set("meta_attributes", "defaults", "resource-stickiness", "100"),
    );
    Document::parse(&text).expect("well-formed")
}

#[test]
fn a_fault_reaches_the_same_dependents_as_in_pacemaker_3() {
    if !test_support::has_upstream(&[&packaged().to_string_lossy()]) {
        return;
    }
    let scratch = std::env::temp_dir().join(format!("scheduler-chains-{}", std::process::id()));
    std::fs::create_dir_all(&scratch).expect("the directory can be created");
    let reference = Reference { program: packaged(), scratch, cache: None };
    let seeds = std::env::var("RELEVO_SEEDS").map_or(SEEDS, |count| count.parse().expect("a number"));

    let mut failures = Vec::new();
    for seed in 1..=seeds {
        match compare(&reference, &chain(&mut Dice::new(seed)), &Events::default()) {
            Verdict::Same(_) => {}
            Verdict::Different(found, _) if is_accident_of_order(&found) => {}
            Verdict::Different(found, _) => failures.push(format!("{seed}: {found:?}")),
            Verdict::Refused(error) | Verdict::Broken(error) => failures.push(format!("{seed}: {error}")),
        }
    }
    std::fs::remove_dir_all(&reference.scratch).expect("the directory can be removed");
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

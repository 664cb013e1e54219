//! The controller and the executor of whole clusters. Expectations are upstream's behaviour; `tests/twin` checks most of
//! them on live nodes too.

mod clocks;
mod cluster;
mod evidence;
mod mixed;
mod options;
mod quorum;
mod remote_attributes;
mod resources;
mod restored_attributes;

use cluster::{NODES, configuration};

const MONITOR: &str = "<op id='{id}-monitor' name='monitor' interval='10s'/>";

/// A resource with the parameter `key=old`. `{id}` in `operations` stands for its id.
fn primitive(id: &str, operations: &str) -> String {
    format!(
        "<primitive id='{id}' class='ocf' provider='test' type='Service'><instance_attributes id='{id}-params'>\
         <nvpair id='{id}-key' name='key' value='old'/></instance_attributes><operations>{}</operations></primitive>",
        operations.replace("{id}", id)
    )
}

/// A configuration whose resources all prefer `n2`, then `n3`.
fn on_n2(options: &str, resources: &str) -> String {
    let constraints = "<rsc_location id='first' rsc-pattern='.*' node='n2' score='100'/>\
                       <rsc_location id='second' rsc-pattern='.*' node='n3' score='50'/>";
    configuration(options, NODES, resources, constraints)
}

/// A promotable clone with notifications, promoted on `n2`.
fn promotable(options: &str, constraints: &str) -> String {
    let nodes = NODES.replace(
        "uname='n2'/>",
        "uname='n2'><instance_attributes id='n2-a'><nvpair id='score' name='master-P' value='10'/></instance_attributes></node>",
    );
    let monitors = "<op id='m1' name='monitor' interval='10s' role='Promoted'/>\
                    <op id='m2' name='monitor' interval='11s' role='Unpromoted'/>";
    let clone = format!(
        "<clone id='P-clone'>{}<meta_attributes id='meta'><nvpair id='promotable' name='promotable' value='true'/>\
         <nvpair id='notify' name='notify' value='true'/></meta_attributes></clone>",
        primitive("P", monitors)
    );
    configuration(options, &nodes, &clone, constraints)
}

/// A client's request about resource `A`, as upstream's controller relays it: without `src`.
fn request(task: &str) -> String {
    format!(
        "<create_request_adv t='crmd' subt='request' reference='r' crm_task='{task}' crm_sys_to='crmd' crm_sys_from='client'>\
         <crm_xml><rsc_op transition-key='0:77:0:xxxx' on_node='n2'><primitive id='A' class='ocf' provider='test' \
         type='Service'/></rsc_op></crm_xml></create_request_adv>"
    )
}

//! `pcs resource create`.

use admin::resource::{self, Create, NewPrimitive};

use super::{create_args, deprecated_wait};
use crate::context::Context;
use crate::report::{Failure, Outcome};

pub(super) fn create(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [id, agent, rest @ ..] = words else { return Err(Failure::USAGE) };
    let (described, place) = create_args::parse(context, rest)?;
    let primitive = with_options(context, id, agent, described);
    let request = Create { primitive, place, wait: deprecated_wait(context)? };
    Ok(resource::create(&mut context.env(), &request)?)
}

/// Parses `[<option>]... [op <action> <option>...]... [meta <option>...]`.
pub(crate) fn new_primitive(
    context: &Context<'_>,
    id: &str,
    agent: &str,
    words: &[String],
) -> Result<NewPrimitive, Failure> {
    Ok(with_options(context, id, agent, create_args::primitive(words)?))
}

fn with_options(context: &Context<'_>, id: &str, agent: &str, described: NewPrimitive) -> NewPrimitive {
    NewPrimitive {
        id: id.into(),
        agent: agent.into(),
        disabled: context.options.has("--disabled"),
        no_default_operations: context.options.has("--no-default-ops"),
        enforce_agent_validation: context.options.has("--agent-validation"),
        ..described
    }
}

#[cfg(test)]
mod tests {
    use admin::agent::{AgentName, Metadata};
    use xml::{Document, NodeId};

    use super::*;
    use crate::testing::cib;

    fn ipaddr2() -> Metadata {
        let name =
            AgentName { class: "ocf".into(), provider: Some("heartbeat".into()), kind: "IPaddr2".into() };
        Metadata::parse(
            &name,
            "<resource-agent><parameters><parameter name='ip' unique='1' required='1'><content type='string'/></parameter>\
             <parameter name='cidr_netmask'><content type='string'/></parameter></parameters>\
             <actions><action name='start' timeout='20s'/><action name='stop' timeout='20s'/>\
             <action name='monitor' timeout='20s' interval='10s'/><action name='meta-data' timeout='5s'/></actions></resource-agent>",
        )
        .unwrap()
    }

    fn add(doc: &mut Document, line: &str) -> Result<NodeId, Failure> {
        let words: Vec<String> = line.split(' ').map(str::to_string).collect();
        let mut sink = crate::report::Kept::default();
        let mut context = Context {
            options: crate::options::Options::default(),
            paths: admin::Paths::default(),
            store: Box::new(admin::store::MemoryStore(doc.clone())),
            sink: &mut sink,
            command: "",
        };
        let new = new_primitive(&context, "IP", "IPaddr2", &words)?;
        Ok(resource::add_primitive(&mut context.env(), doc, &new, &ipaddr2())?)
    }

    #[test]
    fn a_virtual_ip_gets_the_default_operations() {
        let mut doc = cib("");
        let node = add(&mut doc, "ip=172.31.0.100 cidr_netmask=16 op monitor interval=60s").unwrap();
        assert_eq!(
            doc.node_to_pretty(node),
            r#"<primitive id="IP" class="ocf" type="IPaddr2" provider="heartbeat">
  <instance_attributes id="IP-instance_attributes">
    <nvpair id="IP-instance_attributes-cidr_netmask" name="cidr_netmask" value="16"/>
    <nvpair id="IP-instance_attributes-ip" name="ip" value="172.31.0.100"/>
  </instance_attributes>
  <operations>
    <op name="monitor" interval="60s" id="IP-monitor-interval-60s"/>
    <op name="start" interval="0s" timeout="20s" id="IP-start-interval-0s"/>
    <op name="stop" interval="0s" timeout="20s" id="IP-stop-interval-0s"/>
  </operations>
</primitive>
"#
        );
    }

    #[test]
    fn problems_are_found_together() {
        let mut doc = cib("");
        let Err(Failure::Issues(issues)) = add(&mut doc, "ipp=1.2.3.4") else { panic!("accepted") };
        let texts: Vec<String> = issues.iter().map(crate::report::report_text).collect();
        assert_eq!(
            texts,
            [
                "invalid resource option 'ipp', allowed options are: 'cidr_netmask', 'ip', 'trace_file', \
                 'trace_ra', use --force to override",
                "required resource option 'ip' is missing, use --force to override",
            ]
        );
        assert_eq!(issues[0].near.as_deref(), Some("ip"));
        assert!(add(&mut doc, "ip=1 op monitor").is_err());
        assert!(add(&mut doc, "ip=1 op interval=1").is_err());
        assert!(add(&mut doc, "ip=1 op monitor interval=10 op monitor interval=10s").is_err());
        assert!(add(&mut doc, "ip=1 op monitro interval=10").is_err());
    }
}

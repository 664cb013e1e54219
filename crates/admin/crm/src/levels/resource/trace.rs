//! `resource trace` and `untrace`, which switch an agent's tracing on and off through a parameter of its operations.

use cib_model::nvset::{self, NvPair, SetKind};
use cib_model::resource::{Kind, Resource};
use xml::{Document, Element, NodeId};

use super::{ResourceError, find};
use crate::Error;
use crate::output::info;
use crate::shell::Shell;

const SWITCH: &str = "trace_ra";
const DIRECTORY: &str = "trace_dir";
/// The directory to which agents write traces by default.
const DEFAULT_DIRECTORY: &str = "/var/lib/heartbeat/trace_ra";

/// The operations of a resource that are selected.
#[derive(Debug, Default, PartialEq, Eq)]
struct Request {
    resource: String,
    operation: Option<String>,
    interval_ms: Option<u64>,
    directory: Option<String>,
}

impl Request {
    fn parse(verb: &str, words: &[String]) -> Result<Request, Error> {
        let usage = || Error::BadArguments;
        let (resource, rest) = words.split_first().ok_or_else(usage)?;
        let mut request = Request { resource: resource.clone(), ..Request::default() };
        for word in rest.iter().filter(|word| *word != "force") {
            let interval_ms =
                word.starts_with(|c: char| c.is_ascii_digit()).then(|| base::parse_interval_ms(word));
            let is_new = match interval_ms {
                Some(ms) => request.interval_ms.replace(ms.ok_or_else(usage)?).is_none(),
                None if word.starts_with('/') => request.directory.replace(word.clone()).is_none(),
                None => request.operation.replace(word.clone()).is_none(),
            };
            if !is_new || (verb == "untrace" && request.directory.is_some()) {
                return Err(usage());
            }
        }
        if request.operation.as_deref() == Some("probe") {
            request.operation = Some("monitor".into());
            request.interval_ms = request.interval_ms.or(Some(0));
        }
        Ok(request)
    }

    fn is_selected(&self, operation: Element<'_>) -> bool {
        let interval_ms = operation.attr("interval").and_then(base::parse_interval_ms).unwrap_or(0);
        self.operation.as_deref().is_none_or(|name| operation.attr("name") == Some(name))
            && self.interval_ms.is_none_or(|ms| ms == interval_ms)
    }

    /// The actions that are traced even if no operation is configured for them.
    fn unconfigured(&self, promotable: bool) -> Vec<&str> {
        match (&self.operation, self.interval_ms) {
            (None, None) if promotable => vec!["start", "stop", "promote", "demote"],
            (None, None) => vec!["start", "stop"],
            (Some(name), None | Some(0)) if name != "monitor" || self.interval_ms.is_some() => vec![name],
            _ => Vec::new(),
        }
    }
}

fn operations(doc: &Document, primitive: NodeId) -> Vec<Element<'_>> {
    let lists = doc.element(primitive).children_named("operations");
    lists.flat_map(|list| list.children_named("op")).collect()
}

fn primitive(doc: &Document, id: &str) -> Result<NodeId, Error> {
    let found = find(doc, id)?;
    if found.is(Kind::Primitive) {
        Ok(found.node())
    } else {
        Err(ResourceError::NotPrimitive(id.into()).into())
    }
}

fn trace(doc: &mut Document, request: &Request) -> Result<(), Error> {
    let resource = primitive(doc, &request.resource)?;
    let promotable = find(doc, &request.resource)?.wrapper().is_some_and(Resource::is_promotable);
    for name in request.unconfigured(promotable) {
        if operations(doc, resource)
            .iter()
            .any(|op| op.attr("name") == Some(name) && request.is_selected(*op))
        {
            continue;
        }
        let list = doc.child(resource, "operations").unwrap_or_else(|| doc.append(resource, "operations"));
        let id = format!("{}-{name}-0", request.resource);
        doc.append_with(list, "op", &[("id", &id), ("name", name), ("interval", "0")]);
    }
    let selected = operations(doc, resource).into_iter().filter(|op| request.is_selected(*op));
    let selected: Vec<(NodeId, String)> =
        selected.map(|op| (op.id(), op.attr("id").unwrap_or_default().to_string())).collect();
    if selected.is_empty() {
        return Err(ResourceError::NoOperation(request.resource.clone()).into());
    }
    let parameters = [(SWITCH, Some("1")), (DIRECTORY, request.directory.as_deref())];
    for (op, id) in selected {
        for (name, value) in parameters.iter().filter_map(|(name, value)| Some((*name, (*value)?))) {
            nvset::assign(doc, op, SetKind::Instance, &format!("{id}-instance_attributes"), name, value);
        }
    }
    Ok(())
}

fn untrace(doc: &mut Document, request: &Request) -> Result<(), Error> {
    let resource = primitive(doc, &request.resource)?;
    let selected = operations(doc, resource).into_iter().filter(|op| request.is_selected(*op));
    let selected: Vec<NodeId> = selected.map(|op| op.id()).collect();
    if selected.is_empty() && request.operation.is_some() {
        return Err(ResourceError::NoOperation(request.resource.clone()).into());
    }
    for op in selected {
        let ours = nvset::pairs_below(doc.element(op))
            .filter(|pair| matches!(pair.name(), Some(SWITCH | DIRECTORY)));
        let ours: Vec<NodeId> = ours.map(NvPair::node).collect();
        if ours.is_empty() {
            continue;
        }
        ours.into_iter().for_each(|pair| doc.remove(pair));
        if let Some(set) = doc.child(op, "instance_attributes").filter(|set| doc.first_child(*set).is_none())
        {
            doc.remove(set);
        }
        // Remove an operation that existed only to be traced.
        let has_settings = doc.attrs(op).any(|(name, value)| match name {
            "id" | "name" => false,
            "interval" => base::parse_interval_ms(value) != Some(0),
            _ => true,
        });
        if !has_settings && doc.first_child(op).is_none() {
            doc.remove(op);
        }
    }
    if let Some(list) = doc.child(resource, "operations").filter(|list| doc.first_child(*list).is_none()) {
        doc.remove(list);
    }
    Ok(())
}

pub(super) fn run(shell: &Shell, verb: &str, words: &[String]) -> Result<(), Error> {
    let request = Request::parse(verb, words)?;
    let (id, operation) = (&request.resource, request.operation.as_deref());
    if verb == "untrace" {
        shell.change(|doc| untrace(doc, &request))?;
        let of = operation.map(|name| format!(" for operation {name}")).unwrap_or_default();
        info(&format!("Stop tracing {id}{of}"));
        return Ok(());
    }
    let mut kind = String::new();
    shell.change(|doc| {
        trace(doc, &request)?;
        kind = doc.attr(primitive(doc, id)?, "type").unwrap_or_default().to_string();
        Ok(())
    })?;
    let directory = request.directory.as_deref().unwrap_or(DEFAULT_DIRECTORY);
    let of = operation.map(|name| format!(":{name}")).unwrap_or_default();
    info(&format!("Trace for {id}{of} is written to {directory}/{kind}"));
    match operation {
        Some("monitor") => {}
        Some(name) => info(&format!("Trace set, restart {id} to trace the {name} operation")),
        None => info(&format!("Trace set, restart {id} to trace non-monitor operations")),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = "<cib><configuration><resources><primitive id='A' class='ocf' provider='heartbeat' type='Dummy'>\
                       <operations><op id='A-monitor-10s' name='monitor' interval='10s'/></operations></primitive>\
                       <group id='G'><primitive id='B'/></group></resources></configuration></cib>";

    fn request(verb: &str, line: &str) -> Result<Request, Error> {
        Request::parse(verb, &line.split(' ').map(str::to_string).collect::<Vec<_>>())
    }

    fn traced(doc: &Document) -> Vec<String> {
        let pairs = doc.root_element().descendants().filter(|e| e.attr("name") == Some(SWITCH));
        let ops = pairs.filter_map(|pair| pair.parent()?.parent()?.attr("id").map(str::to_string));
        ops.collect()
    }

    #[test]
    fn untrace_restores_the_configuration() {
        let before = Document::parse(CIB).unwrap();
        for (line, want) in [
            ("A", &["A-monitor-10s", "A-start-0", "A-stop-0"][..]),
            ("A start /tmp/t", &["A-start-0"]),
            ("A monitor 10", &["A-monitor-10s"]),
            ("A probe", &["A-monitor-0"]),
            ("B", &["B-start-0", "B-stop-0"]),
        ] {
            let mut doc = before.clone();
            trace(&mut doc, &request("trace", line).unwrap()).unwrap();
            assert_eq!(traced(&doc), want, "{line}");
            untrace(&mut doc, &request("untrace", &line[..1]).unwrap()).unwrap();
            assert_eq!(doc.to_text(), before.to_text(), "{line}");
        }
        for wrong in ["G", "C", "A monitor 7", "B monitor"] {
            assert!(trace(&mut before.clone(), &request("trace", wrong).unwrap()).is_err(), "{wrong}");
        }
        assert!(request("trace", "A start stop").is_err() && request("untrace", "A /tmp/t").is_err());
    }
}

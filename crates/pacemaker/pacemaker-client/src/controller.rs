//! Client for the controller: the DC, the node list, and resource history operations.

use std::time::{Duration, Instant};

use base::NodeId;
use pacemaker_wire::own::controller::WAIT;
use xml::Document;

use crate::cib::Cib;
use crate::connection::Connection;
use crate::error::Error;
use crate::history::online_nodes;
use crate::place::Place;

/// Timeout of one call.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);

/// The local node as the controller knows it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NodeInfo {
    pub id: NodeId,
    pub name: Option<String>,
    pub uuid: Option<String>,
    pub state: Option<String>,
    pub quorate: bool,
    pub remote: bool,
}

/// One node of the cluster layer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterNode {
    pub id: String,
    pub name: String,
    pub state: String,
}

/// A controller's reply to a ping.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DcInfo {
    pub host: Option<String>,
    pub subsystem: String,
    /// The controller's state; `S_IDLE` if there is nothing to do.
    pub state: String,
    pub result: String,
    /// Why a Relevo DC does not run the scheduler yet, for display.
    pub wait: Option<String>,
}

/// Identifies a resource in controller requests.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ResourceRef {
    /// Id with the instance number, as in the history.
    pub id: String,
    /// The id in the configuration, if different.
    pub long_id: Option<String>,
    pub class: String,
    pub provider: Option<String>,
    pub kind: String,
}

/// A connection to the controller.
#[derive(Debug)]
pub struct Controller {
    connection: Connection,
    client: String,
    pid: u32,
    counter: u32,
    /// The user's target CIB. The live cluster is changed only if it is the target.
    place: Place,
    limit: Duration,
    /// The CIB in which the hosts of remote nodes are looked up, and the names of the cluster nodes.
    status: Option<Document>,
    members: Option<Vec<String>>,
}

impl Controller {
    /// Connects and registers.
    ///
    /// # Errors
    /// [`Error::NotConnected`] when there is no controller.
    pub fn open(client: &str, place: &Place) -> Result<Controller, Error> {
        let connection = Connection::open("crmd")?;
        let (client_name, place) = (client.to_string(), place.clone());
        let (pid, limit) = (std::process::id(), CALL_TIMEOUT);
        let mut controller = Controller {
            connection,
            client: client_name,
            pid,
            counter: 0,
            place,
            limit,
            status: None,
            members: None,
        };
        let mut options = Document::new("options");
        let root = options.root();
        for (name, value) in [
            ("major_version", "1"),
            ("minor_version", "0"),
            ("client_name", client),
            ("client_uuid", &controller.pid.to_string()),
        ] {
            options.set_attr(root, name, value);
        }
        let hello = controller.message("hello", Some(&options), None, None);
        controller.connection.post(&hello, CALL_TIMEOUT)?;
        Ok(controller)
    }

    /// Sets the timeout of subsequent calls.
    pub fn limit(&mut self, limit: Duration) {
        self.limit = limit;
    }

    /// The local node, or the one with this id.
    ///
    /// # Errors
    /// On a connection error.
    pub fn node_info(&mut self, id: Option<NodeId>) -> Result<NodeInfo, Error> {
        let mut request = self.message("node-info", None, None, Some("crmd"));
        if let Some(id) = id {
            let root = request.root();
            request.set_attr(root, "id", &id.to_string());
        }
        let reply = self.call(&request)?;
        let data = reply.root_element().child("crm_xml").and_then(|d| d.children().next());
        let text = |name: &str| data.and_then(|d| d.attr(name)).map(str::to_string);
        let yes = |name: &str| text(name).is_some_and(|v| v == "true" || v == "1");
        Ok(NodeInfo {
            id: text("id").and_then(|v| v.parse().ok()).unwrap_or(NodeId::NONE),
            name: text("uname"),
            uuid: text("id"),
            state: text("crmd"),
            quorate: yes("have-quorum"),
            remote: yes("remote_node"),
        })
    }

    /// All nodes that the controller knows.
    ///
    /// # Errors
    /// On a connection error.
    pub fn nodes(&mut self) -> Result<Vec<ClusterNode>, Error> {
        let request = self.message("list-nodes", None, None, Some("crmd"));
        let reply = self.call(&request)?;
        let data = reply.root_element().child("crm_xml").and_then(|d| d.children().next());
        let nodes = data.into_iter().flat_map(|d| d.children()).filter(|n| n.name() == "node");
        Ok(nodes
            .map(|n| {
                let text = |name: &str| n.attr(name).unwrap_or_default().to_string();
                ClusterNode { id: text("id"), name: text("uname"), state: text("in_ccm") }
            })
            .collect())
    }

    /// Pings a node's controller, or the DC's if no node is given.
    ///
    /// # Errors
    /// [`Error::Timeout`] when there is no DC.
    pub fn ping(&mut self, node: Option<&str>) -> Result<DcInfo, Error> {
        let target = if node.is_none() { "dc" } else { "crmd" };
        let request = self.message("ping", None, node, Some(target));
        let reply = self.call(&request)?;
        let root = reply.root_element();
        let data = root.child("crm_xml").and_then(|d| d.children().next());
        let text = |name: &str| data.and_then(|d| d.attr(name)).unwrap_or_default().to_string();
        Ok(DcInfo {
            host: root.attr("src").map(str::to_string),
            subsystem: text("crm_subsystem"),
            state: text("crmd_state"),
            result: text("result"),
            wait: data.and_then(|data| WAIT.read(data)),
        })
    }

    /// Reprobes the resources on a node, or on all nodes.
    ///
    /// # Errors
    /// On a connection error.
    pub fn reprobe(&mut self, node: Option<&str>) -> Result<(), Error> {
        self.place.must_be_live("this command would reprobe resources in the live cluster")?;
        let Some(node) = node else {
            // Each controller clears only the history of its own node and of its remote nodes.
            let cib = Cib::open(&self.client, &self.place)?.query(None, 0)?;
            return online_nodes(&cib).iter().try_for_each(|node| self.reprobe(Some(node)));
        };
        let mut data = Document::new("data_for_probe_again");
        let root = data.root();
        data.set_attr(root, "on_node", node);
        let host = self.route(&mut data, node)?;
        let request = self.message("probe_again", Some(&data), Some(&host), Some("crmd"));
        self.call(&request).map(|_| ())
    }

    /// Deletes a resource's history on a node, which triggers a probe.
    ///
    /// # Errors
    /// On a connection error.
    pub fn refresh(&mut self, node: &str, resource: &ResourceRef) -> Result<(), Error> {
        self.resource("lrm_delete", node, resource, Some(node))
    }

    /// Clears the shutdown lock that ties a resource to an offline node.
    ///
    /// # Errors
    /// On a connection error.
    pub fn unlock(&mut self, node: &str, resource: &ResourceRef) -> Result<(), Error> {
        self.resource("lrm_delete", node, resource, None)
    }

    /// Marks a resource as failed on a node.
    ///
    /// # Errors
    /// On a connection error.
    pub fn fail(&mut self, node: &str, resource: &ResourceRef) -> Result<(), Error> {
        self.resource("lrm_fail", node, resource, Some(node))
    }

    /// Removes a node from the controller's cache.
    ///
    /// # Errors
    /// On a connection error.
    pub fn forget_node(&mut self, id: Option<&str>, name: &str) -> Result<(), Error> {
        self.place.must_be_live("this command would remove the node from the live cluster")?;
        let mut request = self.message("rm_node_cache", None, None, Some("crmd"));
        let root = request.root();
        if let Some(id) = id {
            request.set_attr(root, "id", id);
        }
        request.set_attr(root, "uname", name);
        self.connection.post(&request, CALL_TIMEOUT)
    }

    /// Without a `host` to execute it, the local controller changes only the CIB.
    fn resource(
        &mut self,
        task: &str,
        node: &str,
        resource: &ResourceRef,
        host: Option<&str>,
    ) -> Result<(), Error> {
        self.place.must_be_live("this command would change the resource history of the live cluster")?;
        let mut data = Document::new("rsc_op");
        let root = data.root();
        let key = format!("0:{}:0:xxxxxxxx-xrsc-opxx-xcrm-resourcexxxx", self.pid);
        data.set_attr(root, "transition-key", &key);
        data.set_attr(root, "on_node", node);
        if host.is_none() {
            data.set_attr(root, "mode", "cib");
        }
        let primitive = data.append_with(root, "primitive", &[("id", &resource.id)]);
        if let Some(long) = &resource.long_id {
            data.set_attr(primitive, "long-id", long);
        }
        data.set_attr(primitive, "class", &resource.class);
        if let Some(provider) = &resource.provider {
            data.set_attr(primitive, "provider", provider);
        }
        data.set_attr(primitive, "type", &resource.kind);
        data.append_with(
            root,
            "attributes",
            &[("crm_feature_set", base::CRM_FEATURE_SET), ("CRM_meta_timeout", "60000")],
        );
        let host = host.map(|node| self.route(&mut data, node)).transpose()?;
        let request = self.message(task, Some(&data), host.as_deref(), Some("crmd"));
        self.call(&request).map(|_| ())
    }

    /// The cluster node that executes a request for a node. For a remote node, the request names it too.
    fn route(&mut self, request: &mut Document, node: &str) -> Result<String, Error> {
        if self.members.is_none() {
            self.members = Some(self.nodes()?.into_iter().map(|member| member.name).collect());
        }
        if self.members.iter().flatten().any(|member| member.eq_ignore_ascii_case(node)) {
            return Ok(node.to_string());
        }
        if self.status.is_none() {
            self.status = Some(Cib::open(&self.client, &self.place)?.query(None, 0)?);
        }
        let host = self.status.iter().flat_map(|cib| cib_model::remote::connection_hosts(cib, node)).next();
        let host = host.ok_or_else(|| Error::NoRouter(node.to_string()))?;
        request.set_attr(request.root(), "router_node", host);
        Ok(host.to_string())
    }

    fn message(
        &mut self,
        task: &str,
        data: Option<&Document>,
        host: Option<&str>,
        to: Option<&str>,
    ) -> Document {
        let now = std::time::SystemTime::now()
            .duration_since(std::time::UNIX_EPOCH)
            .map(|d| d.as_secs())
            .unwrap_or(0);
        let reference = format!("{task}-{}-{now}-{}", self.client, self.counter);
        self.counter = self.counter.wrapping_add(1);
        let from = format!("{}_{}", self.pid, self.client);
        request(task, data, host, to, &from, &reference)
    }

    /// Sends a request; the answer comes as the response, or after an acknowledgement as an event.
    fn call(&mut self, request: &Document) -> Result<Document, Error> {
        let deadline = Instant::now() + self.limit;
        let reply = self.connection.request(request, self.limit)?;
        if reply.root_element().name() != "ack" {
            return Ok(reply);
        }
        if reply.root_element().attr("status")
            == Some(base::ExitCode::INSUFFICIENT_PRIV.0.to_string().as_str())
        {
            return Err(Error::Denied);
        }
        let reference = request.root_element().attr("reference").unwrap_or_default();
        let task = request.root_element().attr("crm_task");
        // A late answer to an earlier ping describes an earlier state.
        let needs_reference = task == Some("ping");
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let event = self.connection.event(left)?.ok_or(Error::Timeout)?;
            let root = event.root_element();
            let fits = root.attr("reference").is_none_or(|r| r == reference || r.is_empty())
                || (root.attr("crm_task") == task && !needs_reference)
                || root.attr("crm_task") == Some("lrm_invoke");
            if fits {
                return Ok(event);
            }
        }
    }
}

/// A request in the form that the controller and `pacemakerd` accept.
pub(crate) fn request(
    task: &str,
    data: Option<&Document>,
    host: Option<&str>,
    to: Option<&str>,
    from: &str,
    reference: &str,
) -> Document {
    let mut message = Document::new("create_request_adv");
    let root = message.root();
    for (name, value) in [
        ("origin", Some("tools")),
        ("t", Some("crmd")),
        ("version", Some(base::CRM_FEATURE_SET)),
        ("subt", Some("request")),
        ("reference", Some(reference)),
        ("crm_task", Some(task)),
        ("crm_sys_to", to),
        ("crm_sys_from", Some(from)),
        ("crm_host_to", host),
    ] {
        if let Some(value) = value {
            message.set_attr(root, name, value);
        }
    }
    if let Some(data) = data {
        let holder = message.append(root, "crm_xml");
        message.import(holder, data, data.root());
    }
    message
}

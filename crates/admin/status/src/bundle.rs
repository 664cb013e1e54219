//! Bundles in the resource list.

use scheduler::config::{Bundle, Replica};
use scheduler::{ClusterState, ResourceIdx};

use crate::tree::Item;
use crate::{Show, filter, resources};

fn title(cluster: &ClusterState, rsc: ResourceIdx, bundle: &Bundle, show: &Show) -> String {
    let resource = cluster.resource(rsc);
    let set = if bundle.replicas_max > 1 { " set" } else { "" };
    let notes = [
        resource.is_unique.then_some("unique"),
        resources::description(cluster, rsc, show),
        resources::management_word(cluster, rsc),
    ];
    let notes = notes.map(|note| resources::in_parentheses(note.as_slice())).concat();
    format!("Container bundle{set}: {} [{}]{notes}", resource.id, bundle.image.as_deref().unwrap_or("(null)"))
}

/// Resources of a replica, in the order in which they are shown.
pub(crate) fn parts(replica: &Replica) -> impl Iterator<Item = ResourceIdx> {
    [replica.ip, replica.instance, Some(replica.container), replica.connection].into_iter().flatten()
}

/// The parts of a replica that are shown. `whole` means that the bundle itself was selected.
pub(crate) fn shown_parts(
    cluster: &ClusterState,
    replica: &Replica,
    whole: bool,
    show: &Show,
) -> Vec<ResourceIdx> {
    parts(replica).filter(|p| whole || filter::is_named(cluster, *p, show)).collect()
}

fn replica_line(cluster: &ClusterState, replica: &Replica, show: &Show) -> Item {
    let child = replica.instance.unwrap_or(replica.container);
    let mut name = cluster.resource(replica.connection.unwrap_or(replica.container)).id.to_string();
    if let Some(address) = &replica.address {
        name += &format!(" ({address})");
    }
    Item::Line(resources::primitive_line(
        cluster,
        child,
        &name,
        cluster.current_node(replica.container),
        show,
    ))
}

pub(crate) fn bundle(cluster: &ClusterState, rsc: ResourceIdx, show: &Show) -> Option<Item> {
    let data = cluster.resource(rsc).as_bundle()?;
    let whole = filter::is_named(cluster, rsc, show);
    let mut items = Vec::new();
    let mut any = false;
    for (number, replica) in data.replicas.iter().enumerate() {
        if filter::is_elsewhere(cluster, replica.container, show) {
            continue;
        }
        let visible = shown_parts(cluster, replica, whole, show);
        if show.implicit || (!whole && !visible.is_empty()) {
            any = true;
            let detail = Show { implicit: true, ..show.clone() };
            if data.replicas.len() > 1 {
                items.push(Item::line(format!("Replica[{number}]")));
            }
            let parts = visible.iter().flat_map(|p| resources::primitive(cluster, *p, &detail)).collect();
            items.push(Item::List(None, parts));
        } else if whole {
            any = true;
            items.push(replica_line(cluster, replica, show));
        }
    }
    any.then(|| Item::list(title(cluster, rsc, data, show), items))
}

//! The resources that run booth in a cluster: a group of a virtual IP and the daemon.

use cib_model::find;
use cib_model::nvset::{self, SetKind};
use xml::{Document, Element};

use super::Instance;
use crate::{Env, Error, Report, Reports, reports};

reports! {
    enum SiteReport {
        Exists { name: String } = BoothAlreadyInCib("booth instance '{name}' is already created as cluster resource"),
        NotFound { name: String } = BoothNotExistsInCib("booth instance '{name}' not found in cib"),
        Several { name: String } = BoothMultipleTimesInCib("found more than one booth instance '{name}' in cib"),
    }
}

fn parameter<'a>(resource: Element<'a>, name: &str) -> Option<&'a str> {
    nvset::value(resource, SetKind::Instance.element(), name)
}

/// The resources that run this instance.
pub(super) fn resources<'a>(doc: &'a Document, instance: &Instance) -> Vec<Element<'a>> {
    let config = instance.config.to_string_lossy();
    let runs_it = |resource: &Element<'_>| {
        resource.attr("type") == Some("booth-site") && parameter(*resource, "config") == Some(&config)
    };
    find::all(doc).into_iter().filter(runs_it).collect()
}

/// The members of the group that a resource is in.
fn group_of(resource: Element<'_>) -> Vec<Element<'_>> {
    let group = resource.parent().filter(|parent| parent.name() == "group");
    group.into_iter().flat_map(|group| group.children_named("primitive")).collect()
}

fn is_address(resource: &Element<'_>) -> bool {
    resource.attr("type") == Some("IPaddr2")
}

/// The address of the local site, if the CIB gives exactly one.
pub(super) fn local_address(env: &mut Env<'_>, instance: &Instance) -> Option<String> {
    let doc = env.load().ok()?;
    let members = resources(&doc, instance).into_iter().flat_map(group_of);
    let found: Vec<&str> =
        members.filter(is_address).filter_map(|address| parameter(address, "ip")).collect();
    <[&str; 1]>::try_from(found).ok().map(|[only]| only.to_string())
}

fn require_one(env: &mut Env<'_>, instance: &Instance, count: usize) -> Result<(), Error> {
    let name = instance.name.clone();
    match count {
        0 => Err(Report::new(SiteReport::NotFound { name }).into()),
        1 => Ok(()),
        _ => env.settle(Reports(vec![Report::forceable(SiteReport::Several { name })])),
    }
}

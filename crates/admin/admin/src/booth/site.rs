//! The resources that run booth in a cluster: a group of a virtual IP and the daemon.

use cib_model::nvset::{self, SetKind};
use cib_model::{Pairs, find, id};
use xml::{Document, Element};

use super::{CONFIG_FILE, Instance};
use crate::files::FileReport;
use crate::resource::{self, Delete, DeleteReport, NewPrimitive, Restart};
use crate::{Env, Error, Report, Reports, reports};

reports! {
    enum SiteReport {
        Exists { name: String } = BoothAlreadyInCib("booth instance '{name}' is already created as cluster resource"),
        NotFound { name: String } = BoothNotExistsInCib("booth instance '{name}' not found in cib"),
        Several { name: String } = BoothMultipleTimesInCib("found more than one booth instance '{name}' in cib"),
    }
}

fn parameter<'a>(resource: Element<'a>, name: &str) -> Option<&'a str> {
    nvset::value(resource, SetKind::Instance, name)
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

/// # Errors
/// When the resources exist, the configuration cannot be read, or an agent is missing.
pub fn create(env: &mut Env<'_>, instance: &Instance, address: &str) -> Result<(), Error> {
    env.change(|env, doc| {
        let mut issues = Reports::default();
        if !resources(doc, instance).is_empty() {
            issues.push(Report::new(SiteReport::Exists { name: instance.name.clone() }));
        }
        if let Err(error) = sys::file::read_input(&instance.config) {
            issues.push(Report::new(FileReport::read(CONFIG_FILE, &error, &instance.config)));
        }
        env.settle(issues)?;
        let new_id = |doc: &Document, suffix| {
            id::unique(doc, &id::sanitize(&format!("booth-{}-{suffix}", instance.name)))
        };
        let (group_id, top) = (new_id(doc, "group"), find::resources(doc));
        let group = doc.append_with(top, "group", &[("id", &group_id)]);
        for (suffix, agent, name, value) in [
            ("ip", "ocf:heartbeat:IPaddr2", "ip", address),
            ("service", "ocf:pacemaker:booth-site", "config", &instance.config.to_string_lossy()),
        ] {
            let parameters = Pairs(vec![(name.into(), value.into())]);
            let new = NewPrimitive {
                id: new_id(doc, suffix),
                agent: agent.into(),
                parameters,
                ..NewPrimitive::default()
            };
            let metadata = resource::load_agent(env, agent)?;
            let primitive = resource::add_primitive(env, doc, &new, &metadata)?;
            doc.move_to(primitive, group, None);
        }
        Ok(())
    })
}

/// Removes the resources. See [`Delete::no_stop`].
///
/// # Errors
/// When there is no such resource or several (forceable), or one does not stop.
pub fn remove(env: &mut Env<'_>, instance: &Instance, no_stop: bool) -> Result<(), Error> {
    let doc = env.load()?;
    let sites = resources(&doc, instance);
    if sites.is_empty() && !env.store.is_live() {
        env.warn(DeleteReport::StopSkipped);
    }
    require_one(env, instance, sites.len())?;
    let mut ids = Vec::new();
    for site in sites {
        // The address is removed too if it is the only other member of the group.
        let members = group_of(site);
        let address = members.iter().copied().find(is_address).filter(|_| members.len() == 2);
        ids.extend(
            address.into_iter().chain([site]).filter_map(|resource| resource.attr("id").map(str::to_string)),
        );
    }
    resource::stop_and_remove(env, &Delete { ids, no_stop })
}

/// # Errors
/// When there is no such resource or several (forceable), or a restart fails.
pub fn restart(env: &mut Env<'_>, instance: &Instance) -> Result<(), Error> {
    env.need_live()?;
    let doc = env.load()?;
    let sites = resources(&doc, instance);
    require_one(env, instance, sites.len())?;
    let mut ids = sites.iter().filter_map(|site| site.attr("id"));
    ids.try_for_each(|id| resource::restart(env, &Restart { id: id.into(), ..Restart::default() }))
}

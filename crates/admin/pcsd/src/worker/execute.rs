//! Maps each [`Operation`] to its function in `admin`.

use admin::acl::{self, Assignment, Subject};
use admin::backup::{self, Backup};
use admin::cluster::{self, Component, NewNode, Startup, Target};
use admin::constraint::{self, colocation, location, order, set, ticket};
use admin::fencing::{self, level};
use admin::host::{self, PcsdStatus};
use admin::qdevice::certificates;
use admin::report::common;
use admin::resource::Adjacent;
use admin::store::FileStore;
use admin::{Env, Error, ForceFlag, Wait, defaults, node, property, reports, resource, sbd};
use base::FenceAction;
use cib_model::Pairs;
use cib_model::resource::Resource;
use operations::{
    AclOperation, ClusterOperation, ConstraintOperation, Daemon, LocalOperation, NodeOperation, Operation,
    ResourceOperation, SetKind,
};
use pacemaker_client::Place;
use procedures::maintenance::{self, DRAIN_TIMEOUT_S, Drain};
use procedures::protect;
use procedures::protect::survey::Survey;
use serde_json::{Value, json};

use super::fencing::warn_of_gap;
use super::undo;
use crate::node::local::CIB;

/// How long to wait for nodes to start.
const START_WAIT: Wait = Wait::Seconds(60);
const START_AND_ENABLE: Startup = Startup { enable: true, start: true, wait: START_WAIT };

reports! {
    enum WorkerReport {
        IsFenceDevice { id: String } = Other("This command does not accept stonith resources."),
        IsNoFenceDevice { id: String } = Other("This command does not accept resources."),
        NoGroup { member: String } = Other("To place the resource before {member}, enter the name of its group"),
        AlreadyProtected = Other("Fencing is set up already"),
        ConfirmedFenced { target: String } = Other("Node: {target} confirmed fenced"),
        /// A line that the equivalent pcs command prints.
        Output { text: String } = Other("{text}"),
    }
}

pub(super) fn run(env: &mut Env<'_>, operation: Operation) -> Result<Value, Error> {
    match operation {
        Operation::Resource(id, operation) => on_resource(env, id, operation),
        Operation::SetEnabled(ids, true) => resource::enable(env, &resource::Enable { ids, wait: Wait::No }),
        Operation::SetEnabled(ids, false) => {
            resource::disable(env, &resource::Enable { ids, wait: Wait::No })
        }
        Operation::SetManaged(ids, true) => {
            resource::manage(env, &resource::Manage { ids, with_monitors: false })
        }
        Operation::SetManaged(ids, false) => {
            resource::unmanage(env, &resource::Manage { ids, with_monitors: false })
        }
        Operation::UpdateOp(id, options) => resource::update_operation(env, &id, &Pairs(options)),
        Operation::DeleteOp(id) => resource::remove_operation_by_id(env, &id),
        Operation::TestFenceDevice(id) => fencing::test_device(env, &id),
        Operation::Node(name, operation) => on_node(env, name, operation),
        Operation::Constraint(operation) => on_constraints(env, operation),
        Operation::Acl(operation) => on_acls(env, operation),
        Operation::Cluster(operation) => on_cluster(env, operation),
        Operation::SetProperties(pairs) => property::set(env, &Pairs(pairs)),
        Operation::SetResourceDefaults(pairs) => {
            defaults::update(env, defaults::Section::Resources, &Pairs(pairs))
        }
        Operation::SetOperationDefaults(pairs) => {
            defaults::update(env, defaults::Section::Operations, &Pairs(pairs))
        }
        // A preview sends nothing.
        Operation::AddNotification { id, channel, options, is_tested: true }
            if env.store.is_live() && !admin::dry_run::is_on() =>
        {
            admin::notification::add_tested(env, Some(&id), &channel, &options).map(drop)
        }
        Operation::AddNotification { id, channel, options, .. } => {
            admin::notification::add(env, Some(&id), &channel, &options).map(drop)
        }
        Operation::RemoveNotification(id) => admin::notification::remove(env, &id),
        Operation::TestNotification(id) => admin::notification::test(env, &id),
        Operation::MoveVirtualIp { id, node } => vip::move_to(env, &id, node.as_deref()).map(drop),
        Operation::RemoveVirtualIp(id) => vip::remove(env, &id),
        Operation::RestoreCheckpoint(number) => undo::restore(env, &number),
        Operation::Undo(number) => undo::undo(env, &number),
        Operation::SilenceWarning(key) => admin::warnings::silence(env, &[key]),
        Operation::UnsilenceWarning(key) => admin::warnings::unsilence(env, &[key]),
        Operation::Local(operation) => return on_local_files(env, operation),
        Operation::PropertyDefinitions => return Ok(json!(property::definitions())),
    }?;
    Ok(Value::Null)
}

/// Refuses an operation for resources on a fence device, and the reverse.
fn check_kind(env: &mut Env<'_>, id: &str, operation: &ResourceOperation) -> Result<(), Error> {
    use ResourceOperation as R;
    let wants_device = match operation {
        R::UpdateFenceDevice(_) | R::DeleteFenceDevice => true,
        R::Update(_) | R::Delete | R::SetUtilization(_) | R::Clone { .. } | R::Manage | R::Unmanage => false,
        _ => return Ok(()),
    };
    match Resource::find(&env.load()?, id).map(Resource::is_fence_device) {
        Some(true) if !wants_device => Err(Error::failed(WorkerReport::IsFenceDevice { id: id.into() })),
        Some(false) if wants_device => Err(Error::failed(WorkerReport::IsNoFenceDevice { id: id.into() })),
        _ => Ok(()),
    }
}

fn on_resource(env: &mut Env<'_>, id: String, operation: ResourceOperation) -> Result<(), Error> {
    use ResourceOperation as R;
    check_kind(env, &id, &operation)?;
    let ids = vec![id.clone()];
    let primitive = |id, agent, parameters| resource::NewPrimitive {
        id,
        agent,
        parameters: Pairs(parameters),
        ..Default::default()
    };
    let selection = |id, strict| resource::Selection { id: Some(id), strict, ..Default::default() };
    match operation {
        R::Create { agent, parameters, group, before, monitor } => {
            let place = match (group, before) {
                (Some(id), before) => resource::Place::Group { id, adjacent: before.map(Adjacent::Before) },
                (None, None) => resource::Place::Top,
                (None, Some(member)) => return Err(Error::failed(WorkerReport::NoGroup { member })),
            };
            let mut primitive = primitive(id, agent, parameters);
            if let Some((interval, timeout)) = monitor {
                let options = [("name", "monitor".into()), ("interval", interval), ("timeout", timeout)];
                primitive.operations.push(Pairs(options.map(|(name, value)| (name.into(), value)).into()));
            }
            resource::create(env, &resource::Create { primitive, place, wait: Wait::No })
        }
        R::CreateFenceDevice { agent, parameters } => {
            resource::create_fence_device(env, &primitive(id, agent, parameters), Wait::No)
        }
        R::Update(pairs) | R::UpdateFenceDevice(pairs) => {
            if let Some((name, _)) = pairs.iter().find(|(_, value)| value.contains(base::HIDDEN_VALUE)) {
                return Err(Error::failed(admin::validation::ValueReport::Placeholder {
                    option_name: name.clone(),
                }));
            }
            resource::update(env, &resource::Update { id, parameters: Pairs(pairs), ..Default::default() })
        }
        R::Delete | R::DeleteFenceDevice => {
            // As in pcs, a forced deletion does not stop the resource first.
            let no_stop = env.force.has(ForceFlag::Force);
            resource::delete(env, &resource::Delete { ids, no_stop })
        }
        R::SetMeta(pairs) => {
            resource::update_meta(env, &resource::UpdateMeta { id, meta: Pairs(pairs), wait: Wait::No })
        }
        R::SetUtilization(pairs) => {
            let cib = env.load()?;
            node::warn_if_utilization_unused(env, &cib);
            resource::set_utilization(env, &id, &Pairs(pairs))
        }
        R::Enable => resource::enable(env, &resource::Enable { ids, wait: Wait::No }),
        R::Disable => resource::disable(env, &resource::Enable { ids, wait: Wait::No }),
        R::Manage => resource::manage(env, &resource::Manage { ids, with_monitors: false }),
        R::Unmanage => resource::unmanage(env, &resource::Manage { ids, with_monitors: false }),
        R::Restart => resource::restart(env, &resource::Restart { id, ..Default::default() }),
        R::Move { node, promoted_only } => {
            resource::forecast::require_no_pending_fencing(&env.load()?)?;
            resource::move_autoclean(
                env,
                &resource::MoveAutoclean { id, node, promoted_only, ..Default::default() },
            )
        }
        R::MoveWithConstraint { node } => {
            resource::move_with_constraint(env, &resource::Move { id, node, ..Default::default() }).map(drop)
        }
        R::Ban { node } => resource::ban(env, &resource::Move { id, node, ..Default::default() }).map(drop),
        R::Clear => resource::clear(env, &resource::Clear { id: Some(id), ..Default::default() }),
        R::CleanUp { strict } => {
            env.need_live()?;
            resource::cleanup(
                env,
                &resource::Cleanup { selection: selection(id, strict), ..Default::default() },
            )
            .map(drop)
        }
        R::Refresh { strict } => {
            env.need_live()?;
            let cleaned = resource::refresh(env, &selection(id, strict))?;
            cleaned.reply_lines().for_each(|text| env.info(WorkerReport::Output { text }));
            Ok(())
        }
        R::Clone { promotable } => {
            resource::clone(env, &resource::CreateClone { id, promotable, ..Default::default() })
        }
        R::Unclone => resource::unclone(env, &id),
        R::AddOp { action, options } => {
            resource::add_operation(env, &id, &resource::NewOperation { action, options: Pairs(options) })
        }
        R::AddToGroup { group, before, after } => {
            let adjacent = before.map(Adjacent::Before).or(after.map(Adjacent::After));
            resource::group_add(env, &resource::GroupAdd { group, members: ids, adjacent, wait: Wait::No })
        }
        R::RemoveFromGroup(group) => resource::ungroup(env, &group, &ids),
        R::Ungroup => resource::ungroup(env, &id, &[]),
    }
}

fn on_node(env: &mut Env<'_>, name: String, operation: NodeOperation) -> Result<(), Error> {
    use NodeOperation as N;
    let names = vec![name.clone()];
    let mode = |mode, enabled, names| node::SetMode {
        mode,
        enabled,
        nodes: node::Nodes::Named(names),
        wait: Wait::No,
    };
    match operation {
        N::Standby(enabled) => node::set_mode(env, &mode(node::Mode::Standby, enabled, names)),
        N::Drain => {
            let request =
                Drain { node: name, may_stop: Vec::new(), timeout_s: DRAIN_TIMEOUT_S, is_dry_run: false };
            maintenance::drain(env, &request)
        }
        N::UndoDrain => {
            // The probes precede the change of the CIB, so they must not run for a user whose ACLs forbid that change.
            super::preview::require_accepted(env, Operation::Node(name.clone(), N::Standby(false)))?;
            maintenance::undo_drain(env, &name, DRAIN_TIMEOUT_S)
        }
        N::Maintenance(enabled) => node::set_mode(env, &mode(node::Mode::Maintenance, enabled, names)),
        N::SetAttributes(pairs) => node::set_attributes(env, &name, &Pairs(pairs)),
        N::SetUtilization(pairs) => {
            let cib = env.load()?;
            node::warn_if_utilization_unused(env, &cib);
            node::set_utilization(env, &name, &Pairs(pairs))
        }
        N::Fence => fencing::fence(env, &name, FenceAction::Reboot),
        N::TestFencing => {
            env.force.flags.push(ForceFlag::Confirm);
            let Some(drill) = protect::drill(env, &name)? else { return Ok(()) };
            drill.lines().into_iter().for_each(|text| env.info(WorkerReport::Output { text }));
            drill.has_passed().then_some(()).ok_or(Error::Reported)
        }
        N::ConfirmFenced => {
            env.force.flags.push(ForceFlag::Confirm);
            if fencing::confirm(env, &name)? {
                env.info(WorkerReport::ConfirmedFenced { target: name });
            }
            Ok(())
        }
        N::ClearFencingHistory => fencing::clean_up_history(env, Some(&name)),
        N::AddFencingLevel { level, devices } => {
            level::add(env, &level::NewLevel { level, target: level::Target::Node(name), devices, id: None })
        }
        N::RemoveFencingLevel { level } => {
            let target = Some(level::Target::Node(name));
            level::remove(env, &level::Selector { level: Some(level), target, devices: Vec::new() })
        }
        N::Start => cluster::start(env, &Target::Nodes(names), START_WAIT),
        N::Stop => cluster::stop(env, &Target::Nodes(names), Component::Both),
        N::Add { address } => {
            let node = NewNode { name, addresses: address.into_iter().collect() };
            cluster::add_node(
                env,
                &cluster::AddNode { node, startup: START_AND_ENABLE, ..Default::default() },
            )?;
            warn_of_gap(env);
            Ok(())
        }
        N::Remove => cluster::remove_nodes(env, &names),
    }
}

fn on_constraints(env: &mut Env<'_>, operation: ConstraintOperation) -> Result<(), Error> {
    use ConstraintOperation as C;
    // pcs-web-ui passes a pattern in the syntax of pcs.
    let target = |resource: String| match resource.split_once('%') {
        Some(("regexp", pattern)) => location::Target::Pattern(pattern.into()),
        Some(("resource", id)) => location::Target::Resource(id.into()),
        _ => location::Target::Resource(resource),
    };
    let action = |name: &str| match name {
        "" => Ok(order::Action::Start),
        _ => order::Action::parse(name)
            .ok_or_else(|| common::invalid_value("action", name, "'demote', 'promote', 'start', 'stop'")),
    };
    match operation {
        C::Location { resource, node, score, avoid } => location::prefer(
            env,
            &location::Preferences { target: target(resource), avoid, nodes: vec![(node, score)] },
        ),
        C::LocationRule { resource, rule, options } => {
            let (target, rule_options) = (target(resource), Pairs(options));
            location::add_with_rule(
                env,
                &location::NewRuleLocation { target, rule, rule_options, options: Pairs::default() },
            )
        }
        C::Colocation { resource, with, score } => colocation::add(
            env,
            &colocation::NewColocation {
                resource,
                with_resource: with,
                score: Some(score),
                ..Default::default()
            },
        ),
        C::Order { first: (first_action, first), then: (then_action, then), options } => {
            let (first_action, then_action) = (action(&first_action)?, action(&then_action)?);
            order::add(
                env,
                &order::NewOrder { first, first_action, then, then_action, options: Pairs(options) },
            )
        }
        C::Ticket { ticket, resource } => {
            ticket::add(env, &ticket::NewTicket { ticket, resource, ..Default::default() })
        }
        C::Sets { kind, sets, options } => {
            let sets = sets
                .into_iter()
                .map(|(resources, options)| set::ResourceSet { resources, options: Pairs(options) });
            let new = set::NewSetConstraint { sets: sets.collect(), options: Pairs(options) };
            match kind {
                SetKind::Colocation => set::add_colocation(env, &new),
                SetKind::Order => set::add_order(env, &new),
                SetKind::Ticket => set::add_ticket(env, &new),
            }
        }
        C::Update(id, options) => constraint::update(env, &id, &Pairs(options)),
        C::Delete(id) => constraint::delete(env, &[id]),
    }
}

fn on_acls(env: &mut Env<'_>, operation: AclOperation) -> Result<(), Error> {
    use AclOperation as A;
    let subject = |is_group| if is_group { Subject::Group } else { Subject::User };
    let permission = |access, xpath| acl::Permission { access, scope: "xpath".into(), value: xpath };
    match operation {
        A::SetEnabled(enabled) => acl::set_enabled(env, enabled),
        A::CreateRole { id, description, access, xpath } => acl::create_role(
            env,
            &acl::NewRole { id, description, permissions: vec![permission(access, xpath)] },
        ),
        A::DeleteRole(id) => acl::delete_role(env, &id, false),
        A::AddPermission { role, access, xpath } => {
            acl::add_permissions(env, &role, &[permission(access, xpath)])
        }
        A::DeletePermission(id) => acl::delete_permission(env, &id),
        A::CreateSubject { role, name, is_group } => {
            acl::create_subject(env, subject(is_group), &name, &[role])
        }
        A::Assign { role, name, is_group } => {
            acl::assign(env, &Assignment { role, subject: is_group.map(subject), name })
        }
        A::Unassign { role, name, is_group, autodelete } => {
            acl::unassign(env, &Assignment { role, subject: Some(subject(is_group)), name }, autodelete)
        }
    }
}

fn on_cluster(env: &mut Env<'_>, operation: ClusterOperation) -> Result<(), Error> {
    use ClusterOperation as C;
    let target = |all| if all { Target::All } else { Target::Local };
    match operation {
        C::Start { all, wait } => cluster::start(env, &target(all), if wait { START_WAIT } else { Wait::No }),
        C::Stop { all, only } => {
            let component = match only {
                None => Component::Both,
                Some(Daemon::Pacemaker) => Component::Pacemaker,
                Some(Daemon::Corosync) => Component::Corosync,
            };
            cluster::stop(env, &target(all), component)
        }
        C::Enable { all } => cluster::enable(env, &target(all)),
        C::Disable { all } => cluster::disable(env, &target(all)),
        C::Destroy { all } => {
            admin::remote::require_cluster_scope(env)?;
            if all { cluster::destroy_all(env) } else { cluster::destroy_local(env) }
        }
        C::Setup { name, nodes } => {
            let nodes = nodes.into_iter().map(|name| NewNode { name, addresses: Vec::new() }).collect();
            let plan = cluster::Plan { name, nodes, ..Default::default() };
            cluster::setup(env, &cluster::Setup { plan, startup: START_AND_ENABLE, ..Default::default() })
        }
        C::RemoveNodesFromCib(names) => cluster::remove_nodes_from_cib(env, &names),
        C::CheckPcsd(names) => {
            let states = host::pcsd_status(env, &names)?;
            admin::status::pcsd_lines(&states)
                .into_iter()
                .for_each(|text| env.info(WorkerReport::Output { text }));
            states.values().all(|state| *state == PcsdStatus::Online).then_some(()).ok_or(Error::Reported)
        }
        C::EnableSbd { watchdog, device, timeout } => {
            let options =
                Pairs(timeout.into_iter().map(|seconds| ("SBD_WATCHDOG_TIMEOUT".into(), seconds)).collect());
            let default_devices = device.into_iter().collect();
            sbd::enable(
                env,
                &sbd::Enable { default_watchdog: watchdog, default_devices, options, ..Default::default() },
            )
        }
        C::DisableSbd => sbd::disable(env),
        C::AddVirtualIp(mut request) => {
            name_new_nodes(env, &mut request)?;
            let claim = vip::Claim::take(env, &request.nodes)?;
            let outcome =
                vip::plan(env, &request).and_then(|plan| vip::apply(env, &plan, vip::Detail::Brief));
            claim.release(env);
            outcome?;
            warn_of_gap(env);
            Ok(())
        }
        C::Protect(request) => {
            let proposal = protect::propose(env, &request)?;
            let plan = proposal
                .plan
                .map_err(|refusal| Error::failed(WorkerReport::Output { text: refusal.to_string() }))?;
            if plan.steps.is_empty() {
                return Err(Error::failed(WorkerReport::AlreadyProtected));
            }
            env.force.flags.push(ForceFlag::Confirm);
            protect::apply(env, &plan).map(drop)
        }
    }
}

/// A host that is given by its address becomes a node under its own name, as on the command line.
fn name_new_nodes(env: &mut Env<'_>, request: &mut vip::Request) -> Result<(), Error> {
    let Some(conf) = cluster::conf::find(env.paths)? else {
        if !request.nodes.is_empty() {
            request.nodes = host::store_node_names(env, &request.nodes)?;
        }
        return Ok(());
    };

    let members = conf.node_labels();
    for given in std::mem::take(&mut request.nodes) {
        let mut name = given.clone();
        if let Some(address) = given.parse().ok().filter(|_| !members.contains(&given)) {
            name = host::store_node_names(env, &[given])?.concat();
            request.node_addresses.insert(name.clone(), address);
        }
        // The address may be that of a member, which is then readmitted.
        if !request.nodes.contains(&name) {
            request.nodes.push(name);
        }
    }
    Ok(())
}

fn on_local_files(env: &mut Env<'_>, operation: LocalOperation) -> Result<Value, Error> {
    use LocalOperation as L;
    use certificates::decode_input;
    let paths = env.paths;
    match operation {
        L::GetSbdConfig => return Ok(sbd::local::config_text(paths)?.into()),
        L::Survey(disk) => {
            return Ok(json!(Survey::of_this_host(paths, disk.as_deref())?).to_string().into());
        }
        L::VipSurvey(question) => {
            return Ok(question.answer(paths).into());
        }
        L::EnsureQnetd => admin::qdevice::ensure(env),
        L::ListQnetdClients => {
            return Ok(certificates::encode(admin::qdevice::client_list()?.as_bytes()).into());
        }
        L::ListWatchdogs => return Ok(sbd::local::watchdogs()?.into_keys().collect()),
        L::SignQdeviceRequest { cluster, request } => {
            let signed =
                certificates::sign(paths, &decode_input(&request, "qnetd certificate request")?, &cluster)?;
            return Ok(certificates::encode(&signed).into());
        }
        L::RestoreBackup(archive) => {
            let archive = base64::read::DecoderReader::new(
                archive.as_bytes(),
                &base64::engine::general_purpose::STANDARD,
            );
            backup::restore_local(env, &Backup::read(archive)?)
        }
        L::SetStoredProperties(pairs) => {
            let mut file = FileStore::new(Place::File(CIB.into()));
            let mut env = Env { force: env.force.clone(), ..Env::new(paths, &mut file, &mut *env.reporter) };
            property::set(&mut env, &Pairs(pairs))
        }
        L::SetSbdConfig(text) => sbd::local::set_config(paths, &text),
        L::InitQdeviceCertificates(authority) => {
            certificates::init_client(paths, &decode_input(&authority, "qnetd CA certificate")?)
        }
        L::ImportQdeviceCertificate(bundle) => {
            certificates::import_client(paths, &decode_input(&bundle, "qnetd client certificate")?)
        }
        L::DestroyQdeviceCertificates => certificates::destroy(&paths.qdevice_certificates),
    }?;
    Ok(Value::Null)
}

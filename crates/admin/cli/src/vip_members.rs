//! How `relevo vip add --nodes` reaches the hosts of an existing cluster. Each has a login of its own, because the members
//! usually have tokens for each other, and a new or reinstalled host has only SSH.

use std::net::{IpAddr, TcpStream};
use std::time::Duration;

use admin::cluster::conf;
use admin::host::{self, network};
use admin::remote::ssh::{self, LoginError, Prompts, Ssh};
use admin::remote::{self, Body, Host, KnownHosts};
use corosync_conf::Section;
use pcs::context::Context;
use pcs::report::Failure;
use pcs::standalone;

use crate::vip_nodes::{connect, refusal, require_resolvable};

/// A firewall that drops packets causes no error.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// Prepares `context` to reach the `given` hosts and the members of their cluster, and returns the node name of each given
/// host. `removed` are the members that are to leave.
pub(crate) fn connect_declared(
    context: &mut Context<'_>,
    given: &[String],
    removed: &[String],
    may_authenticate: bool,
) -> Result<Vec<String>, Failure> {
    let own = conf::find(&context.paths).ok().flatten().filter(|_| !given.is_empty());
    let local = match &own {
        Some(conf) => context.env().local_node().unwrap_or_else(|_| Ssh::of_cluster(Some(conf)).local),
        None => String::new(),
    };
    let conf = match own {
        Some(conf) => conf,
        None => {
            let names = connect(context, given, may_authenticate)?;
            let Some(conf) = conf_of_any(context, &names)? else { return Ok(names) };
            conf
        }
    };
    standalone::require_root()?;
    context.need_live()?;
    context.paths.ssh = None;

    let mut search = Search {
        stored: host::known(&context.paths)?,
        conf: &conf,
        logins: Ssh { local, ..Ssh::default() },
        may_authenticate,
    };
    let names = search.reach_given(context, given, removed)?;
    for member in conf.node_labels().iter().filter(|member| !names.contains(member)) {
        // A member that is to leave need not answer.
        let _ = search.log_in(context, member, &search.addresses_of(member), &[], Prompts::Never);
    }
    context.paths.ssh = Some(search.logins);
    Ok(names)
}

/// The corosync.conf of the first of these hosts that has one.
fn conf_of_any(context: &mut Context<'_>, names: &[String]) -> Result<Option<Section>, Failure> {
    let hosts = host::find_all(&context.paths, names)?;
    let replies = remote::query(&mut context.env(), &hosts, "remote/get_corosync_conf", &Body::None)?;
    Ok(replies.into_values().flatten().next().map(|text| Section::parse_lossy(&text)))
}

fn is_address(host: &str) -> bool {
    host.parse::<IpAddr>().is_ok()
}

fn accepts_token(context: &mut Context<'_>, host: &Host) -> bool {
    let addresses = sys::names::address(&host.address).unwrap_or_default();
    let listens = addresses
        .into_iter()
        .any(|ip| TcpStream::connect_timeout(&(ip, host.port).into(), CONNECT_TIMEOUT).is_ok());
    let path = "remote/check_auth?check_auth_only=1";
    listens && matches!(remote::query_one(&mut context.env(), host, path, &Body::None), Ok(Ok(_)))
}

struct Search<'a> {
    conf: &'a Section,
    stored: KnownHosts,
    /// The hosts that have been reached so far.
    logins: Ssh,
    may_authenticate: bool,
}

impl Search<'_> {
    /// The member with this name, or the only one that has it with or without a domain.
    fn member_named(&self, name: &str) -> Option<String> {
        let members = self.conf.node_labels();
        if is_address(name) || members.iter().any(|member| member == name) {
            return members.into_iter().find(|member| member == name);
        }

        let is_alike = |member: &String| {
            !is_address(member)
                && ssh::short(member) == ssh::short(name)
                && !(member.contains('.') && name.contains('.'))
        };
        let mut alike = members.into_iter().filter(is_alike);
        alike.next().filter(|_| alike.next().is_none())
    }

    /// The node name of a given host, as far as it is known before a login. A new host may have the address of a `removed` one.
    fn first_name(&self, host: &str, removed: &[String]) -> String {
        if ssh::is_own(host) && !self.logins.local.is_empty() {
            return self.logins.local.clone();
        }

        let listed = self.conf.nodes().filter(|node| node.addresses().any(|(_, address)| address == host));
        let stored = self.stored.hosts.values().filter(|known| is_address(host) && known.address == host);
        let by_address = listed
            .filter_map(|node| node.label())
            .chain(stored.map(|known| known.name.as_str()))
            .map(|name| self.member_named(name).unwrap_or(name.into()))
            .find(|name| !removed.iter().any(|one| self.member_named(one).as_ref().unwrap_or(one) == name));
        self.member_named(host).or(by_address).unwrap_or(host.into())
    }

    /// Where a member may be: at its name, which may have got a new address, or where it was.
    fn addresses_of(&self, name: &str) -> Vec<String> {
        let node = self.conf.nodes().find(|node| node.label() == Some(name));
        let mut all = Vec::from_iter(
            node.into_iter().flat_map(|node| node.addresses()).map(|(_, address)| address.to_string()),
        );

        let resolved = network::resolve(name);
        all.retain(|address| !resolved.iter().any(|ip| address.parse() == Ok(*ip)));
        if !resolved.is_empty() || all.is_empty() {
            all.insert(0, name.into());
        }
        all
    }

    /// Finds a login for a host at one of these addresses, and returns its name. That is the name of one of the `unclaimed`
    /// members if the host accepts its token. The error is that of SSH.
    fn log_in(
        &mut self,
        context: &mut Context<'_>,
        name: &str,
        addresses: &[String],
        unclaimed: &[String],
        prompts: Prompts,
    ) -> Result<String, LoginError> {
        let stored = self.stored.hosts.get(name);
        let mut candidates = Vec::from_iter(stored.filter(|_| addresses == self.addresses_of(name)).cloned());
        for known in
            stored.into_iter().chain(unclaimed.iter().filter_map(|member| self.stored.hosts.get(member)))
        {
            candidates
                .extend(addresses.iter().map(|address| Host { address: address.clone(), ..known.clone() }));
        }
        candidates.dedup();
        if let Some(host) = candidates.into_iter().find(|host| accepts_token(context, host)) {
            let name = host.name.clone();
            self.logins.through_pcsd.insert(name.clone(), host);
            return Ok(name);
        }

        let mut first_cause = None;
        for address in addresses {
            self.logins.addresses.insert(name.into(), address.clone());
            match self.logins.log_in(name, prompts) {
                Ok(()) => return Ok(name.into()),
                Err(cause) => first_cause = first_cause.or(Some(cause)),
            }
        }
        self.logins.addresses.remove(name);
        Err(first_cause.unwrap_or_else(|| LoginError::Refused("it has no address".into())))
    }

    fn reach_given(
        &mut self,
        context: &mut Context<'_>,
        given: &[String],
        removed: &[String],
    ) -> Result<Vec<String>, Failure> {
        let mut names: Vec<String> = given.iter().map(|host| self.first_name(host, removed)).collect();
        if self.logins.local.is_empty() {
            let local = Ssh::of_hosts(given).local;
            self.logins.local = given
                .iter()
                .zip(&names)
                .find(|(host, _)| **host == local)
                .map_or(&local, |(_, name)| name)
                .clone();
        }

        let mut unclaimed = self.conf.node_labels();
        unclaimed.retain(|member| !names.contains(member));
        for (host, name) in given.iter().zip(&mut names) {
            let addresses = if is_address(host) { vec![host.clone()] } else { self.addresses_of(name) };
            let others = if is_address(name) { &unclaimed[..] } else { &[] };
            match self.log_in(context, name, &addresses, others, Prompts::Allowed) {
                Ok(found) => *name = found,
                Err(cause) => self.try_password(context, name, &addresses, &cause)?,
            }
        }

        for name in names.iter_mut().filter(|name| is_address(name)) {
            if self.member_named(name).is_none() {
                *name = self.rename(context, name)?;
            }
        }
        Ok(names)
    }

    /// Names a host that was given by an unknown address: it is a member with a new address, or a new node.
    fn rename(&mut self, context: &mut Context<'_>, address: &str) -> Result<String, Failure> {
        context.paths.ssh = Some(self.logins.clone());
        let names = host::node_names(&mut context.env(), &[address.to_string()]);
        context.paths.ssh = None;

        let host_name = names?.pop().unwrap_or(address.into());
        let name = self.member_named(&host_name).unwrap_or(host_name);
        self.logins.rename(address, &name);
        Ok(name)
    }

    /// Handles a host that has refused SSH. A member that is down is left without a login.
    fn try_password(
        &mut self,
        context: &mut Context<'_>,
        name: &str,
        addresses: &[String],
        cause: &LoginError,
    ) -> Result<(), Failure> {
        let up = addresses.iter().find(|address| network::is_up(address));
        if up.is_none() && self.member_named(name).is_some() {
            return Ok(());
        }

        let address = up.or(addresses.first()).map_or(name, String::as_str);
        require_resolvable(address, cause)?;
        let problem = refusal(name, address, cause);
        let words = [name.to_string(), format!("addr={address}")];
        if up.is_none() || !context.sink.is_for_people() || !self.may_authenticate {
            return Err(Failure::error(format!(
                "{problem}. For pcsd, run 'pcs host auth {}'",
                words.join(" ")
            )));
        }

        context.info(format!("{problem}. Trying pcsd instead."));
        standalone::authenticate(context, &words)?;
        self.logins.through_pcsd.insert(name.into(), host::known(&context.paths)?.find(name));
        Ok(())
    }
}

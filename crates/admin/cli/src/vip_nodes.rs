//! How `relevo vip` reaches the nodes: through pcsd if that works, or else over SSH, or else with the password of pcsd.

use admin::cluster::conf;
use admin::host::{self, PcsdStatus};
use admin::remote::Administrator;
use admin::remote::ssh::{LoginError, Prompts, Ssh};
use pcs::context::Context;
use pcs::report::Failure;
use pcs::standalone;

/// How long pcsd may take to answer before SSH is tried. A firewall that drops packets causes no error.
const PCSD_TIMEOUT_S: u64 = 3;

enum Access {
    Tokens,
    Ssh(Ssh),
    Password,
}

/// Prepares `context` to reach the cluster's nodes, or the `given` hosts if there is no cluster. Returns the node name of each
/// given host, which may be an address. `may_authenticate` allows asking for the password of pcsd, which stores tokens.
pub(crate) fn connect(
    context: &mut Context<'_>,
    given: &[String],
    may_authenticate: bool,
) -> Result<Vec<String>, Failure> {
    standalone::require_root()?;
    context.need_live()?;
    let Some(conf) = conf::find(&context.paths)? else {
        return connect_to_new(context, given, may_authenticate);
    };

    let mut online = conf.node_labels();
    if let Ok(cib) = context.load() {
        let is_member = |node: &String| cib_model::status::is_member(&cib, node);
        // While the cluster is forming, no node is a member yet.
        if online.iter().any(is_member) {
            online.retain(is_member);
        }
    }
    if let Access::Ssh(ssh) = find_access(context, Ssh::of_cluster(Some(&conf)), &online, may_authenticate)? {
        context.paths.ssh = Some(ssh);
    }
    Ok(given.iter().map(|host| member_name(context, host)).collect())
}

/// The name of the cluster's node that has this address; otherwise `host` itself.
pub(crate) fn member_name(context: &Context<'_>, host: &str) -> String {
    // The operation that uses the name reports an unreadable file.
    let conf = conf::find(&context.paths).ok().flatten();
    let mut nodes = conf.iter().flat_map(|conf| conf.nodes());
    let node = nodes.find(|node| node.addresses().any(|(_, address)| address == host));
    node.and_then(|node| node.label()).unwrap_or(host).into()
}

fn connect_to_new(
    context: &mut Context<'_>,
    given: &[String],
    may_authenticate: bool,
) -> Result<Vec<String>, Failure> {
    match find_access(context, Ssh::of_hosts(given), given, may_authenticate)? {
        // The administrator has chosen these names with 'pcs host auth'.
        Access::Tokens => Ok(given.to_vec()),
        Access::Password => Ok(host::store_node_names(&mut context.env(), given)?),
        Access::Ssh(mut ssh) => {
            context.paths.ssh = Some(ssh.clone());
            let names = host::node_names(&mut context.env(), given)?;
            for (host, name) in given.iter().zip(&names) {
                ssh.rename(host, name);
            }
            context.paths.ssh = Some(ssh);
            Ok(names)
        }
    }
}

fn does_pcsd_answer(context: &mut Context<'_>, nodes: &[String]) -> Result<bool, Failure> {
    let mut env = context.env();
    env.request_timeout_s = PCSD_TIMEOUT_S;
    Ok(host::pcsd_status(&mut env, nodes)?.values().all(|status| *status == PcsdStatus::Online))
}

fn find_access(
    context: &mut Context<'_>,
    ssh: Ssh,
    nodes: &[String],
    may_authenticate: bool,
) -> Result<Access, Failure> {
    let known = host::known(&context.paths)?;
    let has_tokens = nodes.iter().all(|node| known.hosts.contains_key(node));
    if has_tokens && does_pcsd_answer(context, nodes)? {
        return Ok(Access::Tokens);
    }

    let failure = nodes.iter().find_map(|node| Some((node, ssh.log_in(node, Prompts::Allowed).err()?)));
    let Some((node, cause)) = failure else { return Ok(Access::Ssh(ssh)) };
    // pcsd may only be slow. If it is not, the first request reports the cause.
    if has_tokens {
        return Ok(Access::Tokens);
    }

    require_resolvable(ssh.address(node), &cause)?;
    let problem = refusal(node, ssh.address(node), &cause);
    if context.sink.is_for_people() && may_authenticate {
        context.info(format!("{problem}. Trying pcsd instead."));
        standalone::authenticate(context, nodes)?;
        return Ok(Access::Password);
    }
    Err(Failure::error(format!("{problem}. For pcsd, run 'pcs host auth {}'", nodes.join(" "))))
}

/// A password would not help with a name that does not resolve.
pub(crate) fn require_resolvable(host: &str, cause: &LoginError) -> Result<(), Failure> {
    if sys::names::address(host).is_ok_and(|found| found.is_empty()) {
        return Err(Failure::error(format!(
            "The name {host} does not resolve, and the login has failed ({cause}). Give the hosts by their addresses, as in \
             --nodes 192.0.2.11,192.0.2.12"
        )));
    }
    Ok(())
}

/// Why there is no login on a host, and how to get one over SSH.
pub(crate) fn refusal(node: &str, address: &str, cause: &LoginError) -> String {
    if let LoginError::ChangedKey(_) = cause {
        return format!("{node} cannot be reached over SSH ({cause}), and pcsd is not authenticated");
    }

    let remedy = match Administrator::of_process() {
        Some(_) => {
            "Passwords need a terminal, and an SSH agent needs 'sudo --preserve-env=SSH_AUTH_SOCK'".into()
        }
        None => format!("For SSH, run 'ssh-copy-id root@{address}'"),
    };
    format!("{node} cannot be reached over SSH ({cause}), and pcsd is not authenticated. {remedy}")
}

//! `relevo revoke`: ends the access of former nodes.

use base::ExitCode;
use pcs::standalone;

use crate::definition::{Command, Form};
use crate::{Call, Exit, vip_nodes};

pub(crate) const COMMAND: Command = Command {
    name: "revoke",
    about: "End the access of hosts that are no longer nodes",
    forms: &[Form { usage: "HOST…", about: Some(""), examples: &["web3"], options: &[], run }],
    notes: || NOTES.into(),
};

const NOTES: &str = "\
Gives every node a new token for pcs, revokes the old one, and withdraws the SSH keys that 'crm cluster' has
authorized for these hosts. The removal of a node does the same; run this command if a remaining node was
offline at that time. Run it as root.";

fn run(call: &Call) -> Exit {
    let status = standalone::run("relevo revoke", false, |context| {
        vip_nodes::connect(context, &[], false)?;
        Ok(admin::host::revoke(&mut context.env(), &call.operands)?)
    });
    Ok(ExitCode(status))
}

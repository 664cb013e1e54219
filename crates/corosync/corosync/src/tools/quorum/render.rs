//! The status as text. pcs, crmsh and scripts parse it, so the columns and the trailing spaces are those of upstream.

use base::NodeId;
use corosync_client::{NodeInfo, info_flags};

use super::command_line::{Order, Style};
use super::status::{Member, Status};

const FLAG_NAMES: [(u32, &str); 7] = [
    (info_flags::TWO_NODE, "2Node "),
    (info_flags::QUORATE, "Quorate "),
    (info_flags::WAIT_FOR_ALL, "WaitForAll "),
    (info_flags::LAST_MAN_STANDING, "LastManStanding "),
    (info_flags::AUTO_TIE_BREAKER, "AutoTieBreaker "),
    (info_flags::ALLOW_DOWNSCALE, "AllowDownscale "),
    (info_flags::DEVICE_REGISTERED, "Qdevice "),
];

/// One line of the table of members.
struct Row {
    id: String,
    votes: String,
    device: String,
    name: String,
}

/// The output of `-s`.
pub(super) fn status(status: &Status, style: &Style) -> String {
    let summary = section("Quorum information", &summary(status, style));
    match &status.local {
        Some(local) => {
            let votes = section("Votequorum information", &votes(local));
            format!("{summary}\n{votes}{}", members(status, style))
        }
        None => summary,
    }
}

/// The output of `-l`.
pub(super) fn members(status: &Status, style: &Style) -> String {
    let mut rows: Vec<(&Member, Row)> =
        status.members.iter().map(|member| (member, member_row(member, style))).collect();
    match style.order {
        Order::Address => {}
        Order::Id => rows.sort_by_key(|(member, _)| member.id),
        Order::Name => rows.sort_by(|(_, a), (_, b)| a.name.cmp(&b.name)),
    }

    let heading =
        Row { id: "Nodeid".into(), votes: "Votes".into(), device: "Qdevice".into(), name: "Name".into() };
    let mut table = vec![heading];
    for (member, mut row) in rows {
        if status.local.as_ref().is_some_and(|local| local.node == member.id) {
            row.name += " (local)";
        }
        table.push(row);
    }

    let has_device = status.members.iter().any(|member| registered(member).is_some());
    if has_device && let Some(local) = &status.local {
        table.push(device_row(local, style));
    }

    let line = |Row { id, votes, device, name }: &Row| match status.local {
        Some(_) if has_device || style.machine => format!("{id:>10} {votes:>10} {device:>10} {name}"),
        Some(_) => format!("{id:>10} {votes:>10} {name}"),
        None => format!("{id:>10} {name}"),
    };
    let lines: Vec<String> = table.iter().map(line).collect();
    format!("\n{}", section("Membership information", &lines))
}

fn section(title: &str, lines: &[String]) -> String {
    format!("{title}\n{}\n{}\n", "-".repeat(title.len()), lines.join("\n"))
}

fn summary(status: &Status, style: &Style) -> [String; 6] {
    let (node, ring) = match &status.local {
        Some(local) => (local.node, format!("{:x}.{:x}", status.ring.node.0, status.ring.sequence)),
        None => (NodeId::NONE, format!("{:x}", status.ring.sequence)),
    };
    [
        format!("Date:             {}", status.date),
        format!("Quorum provider:  {}", status.provider.as_deref().unwrap_or("Not configured")),
        format!("Nodes:            {}", status.members.len()),
        format!("Node ID:          {}", id_text(node, style)),
        format!("Ring ID:          {ring}"),
        format!("Quorate:          {}", if status.is_quorate { "Yes" } else { "No" }),
    ]
}

fn votes(local: &NodeInfo) -> [String; 5] {
    let note = if has(local, info_flags::QUORATE) { " " } else { "Activity blocked" };
    let flags: String =
        FLAG_NAMES.iter().filter(|(flag, _)| has(local, *flag)).map(|(_, name)| *name).collect();
    [
        format!("Expected votes:   {}", local.expected_votes),
        format!("Highest expected: {}", local.highest_expected),
        format!("Total votes:      {}", local.total_votes),
        format!("Quorum:           {} {note}", local.quorum),
        format!("Flags:            {flags}"),
    ]
}

fn member_row(member: &Member, style: &Style) -> Row {
    Row {
        id: id_text(member.id, style),
        votes: member.info.as_ref().map_or(0, |info| info.votes).to_string(),
        device: registered(member).map_or_else(|| "NR".to_owned(), device_state),
        name: member.names.join(", "),
    }
}

/// The quorum device, with the votes that it gives to the local node.
fn device_row(local: &NodeInfo, style: &Style) -> Row {
    let (votes, name) = if has(local, info_flags::DEVICE_CAST_VOTE) {
        (local.device_votes, local.device_name.clone())
    } else {
        (0, format!("{} (votes {})", local.device_name, local.device_votes))
    };
    Row { id: id_text(NodeId::NONE, style), votes: votes.to_string(), device: String::new(), name }
}

/// The votes of a member on which a quorum device is registered.
fn registered(member: &Member) -> Option<&NodeInfo> {
    member.info.as_ref().filter(|info| has(info, info_flags::DEVICE_REGISTERED))
}

fn device_state(info: &NodeInfo) -> String {
    let not = |flag: u32| if has(info, flag) { "" } else { "N" };
    format!(
        "{}A,{}V,{}MW",
        not(info_flags::DEVICE_ALIVE),
        not(info_flags::DEVICE_CAST_VOTE),
        not(info_flags::DEVICE_MASTER_WINS)
    )
}

fn has(info: &NodeInfo, flag: u32) -> bool {
    info.flags & flag != 0
}

fn id_text(id: NodeId, style: &Style) -> String {
    if style.hex { format!("0x{id:08x}") } else { id.to_string() }
}

//! The command line: a table of the options, and the request, the display settings and the help that follow from it.

use std::ffi::OsString;
use std::ops::RangeInclusive;

use base::NodeId;
use getopt::Opt;

use super::{PROGRAM, QuorumError};
use crate::tools::arguments;

const MAX_VOTES: u32 = i32::MAX.unsigned_abs();

/// What the user asks the tool to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Request {
    Help,
    Version,
    Status,
    Monitor,
    Members,
    SetExpected(u32),
    /// Without a node, the votes are those of the local node.
    SetVotes {
        node: Option<NodeId>,
        votes: u32,
    },
    UnregisterDevice,
}

/// How the status is displayed.
pub(super) struct Style {
    pub hex: bool,
    pub addresses: bool,
    pub all_addresses: bool,
    pub machine: bool,
    pub order: Order,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Order {
    Address,
    Name,
    Id,
}

/// The meaning of one option together with its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Term {
    Ask(Request),
    Node(NodeId),
    Sort(Order),
    Hex,
    Addresses,
    AllAddresses,
    Machine,
}

enum Meaning {
    Fixed(Term),
    FromValue(fn(&str) -> Result<Term, QuorumError>),
}

struct Declaration {
    option: Opt,
    meaning: Meaning,
}

const fn flag(letter: char, term: Term, about: &'static str) -> Declaration {
    Declaration { option: Opt::new(letter, "", "", about), meaning: Meaning::Fixed(term) }
}

const fn valued(
    letter: char,
    value: &'static str,
    read: fn(&str) -> Result<Term, QuorumError>,
    about: &'static str,
) -> Declaration {
    Declaration { option: Opt::new(letter, "", value, about), meaning: Meaning::FromValue(read) }
}

const GENERAL: &[Declaration] = &[
    flag('s', Term::Ask(Request::Status), "Show the votes and the members"),
    flag('m', Term::Ask(Request::Monitor), "Show them again after each change"),
    flag('l', Term::Ask(Request::Members), "Show only the members"),
    flag('a', Term::AllAddresses, "Include every link's name or address"),
    flag('i', Term::Addresses, "Print addresses without looking up their names"),
    flag('H', Term::Hex, "Print node IDs in hexadecimal"),
    valued('o', "a|n|i", read_order, "Sort by address (default), name or node ID"),
    flag('p', Term::Machine, "With -s or -l: format the output for scripts"),
    flag('V', Term::Ask(Request::Version), "Print the version"),
    flag('h', Term::Ask(Request::Help), "Print this help"),
];

const WITH_VOTEQUORUM: &[Declaration] = &[
    valued('e', "VOTES", read_expected_votes, "Set the expected votes on all nodes"),
    valued('v', "VOTES", read_votes, "Set this node's votes"),
    valued('n', "ID", read_node, "With -v: set that node's votes instead"),
    flag(
        'f',
        Term::Ask(Request::UnregisterDevice),
        "Unregister the quorum device; the partition may lose quorum",
    ),
];

fn declarations() -> impl Iterator<Item = &'static Declaration> {
    GENERAL.iter().chain(WITH_VOTEQUORUM)
}

fn read_order(value: &str) -> Result<Term, QuorumError> {
    match value {
        "a" => Ok(Term::Sort(Order::Address)),
        "n" => Ok(Term::Sort(Order::Name)),
        "i" => Ok(Term::Sort(Order::Id)),
        _ => Err(QuorumError::InvalidOrder),
    }
}

fn read_expected_votes(value: &str) -> Result<Term, QuorumError> {
    let votes = number(value, 1..=MAX_VOTES).ok_or(QuorumError::InvalidExpectedVotes)?;
    Ok(Term::Ask(Request::SetExpected(votes)))
}

fn read_votes(value: &str) -> Result<Term, QuorumError> {
    let votes = number(value, 0..=MAX_VOTES).ok_or(QuorumError::InvalidVotes)?;
    Ok(Term::Ask(Request::SetVotes { node: None, votes }))
}

fn read_node(value: &str) -> Result<Term, QuorumError> {
    let id = number(value, 1..=u32::MAX).ok_or(QuorumError::InvalidNodeId)?;
    Ok(Term::Node(NodeId(id)))
}

fn number(value: &str, range: RangeInclusive<u32>) -> Option<u32> {
    value.parse().ok().filter(|number| range.contains(number))
}

/// The terms of a command line, in the order given. Arguments that are not options are ignored.
pub(super) fn terms(args: &[OsString]) -> Result<Vec<Term>, QuorumError> {
    let table: Vec<Opt> = declarations().map(|declaration| declaration.option).collect();
    let given = arguments::parse_table(PROGRAM, args, &table)?.options;
    let terms: Vec<_> = given.iter().filter_map(|(letter, value)| term(*letter, value)).collect();

    // The options after `-h` or `-V` have no effect, even if their values are invalid.
    let end = terms.iter().position(|term| matches!(term, Ok(Term::Ask(Request::Help | Request::Version))));
    terms.into_iter().take(end.map_or(usize::MAX, |index| index + 1)).collect()
}

fn term(letter: char, value: &str) -> Option<Result<Term, QuorumError>> {
    let declaration = declarations().find(|declaration| declaration.option.short == Some(letter))?;
    Some(match declaration.meaning {
        Meaning::Fixed(term) => Ok(term),
        Meaning::FromValue(read) => read(value),
    })
}

/// The last request applies, and so does the last node, wherever it stands.
pub(super) fn request(terms: &[Term]) -> Request {
    let asked = terms.iter().rev().find_map(|term| match term {
        Term::Ask(request) => Some(*request),
        _ => None,
    });
    let node = terms.iter().rev().find_map(|term| match term {
        Term::Node(node) => Some(*node),
        _ => None,
    });

    match asked {
        Some(Request::SetVotes { votes, .. }) => Request::SetVotes { node, votes },
        Some(request) => request,
        None => Request::Status,
    }
}

pub(super) fn style(terms: &[Term]) -> Style {
    let order = terms.iter().rev().find_map(|term| match term {
        Term::Sort(order) => Some(*order),
        _ => None,
    });

    Style {
        hex: terms.contains(&Term::Hex),
        addresses: terms.contains(&Term::Addresses),
        all_addresses: terms.contains(&Term::AllAddresses),
        machine: terms.contains(&Term::Machine),
        order: order.unwrap_or(Order::Address),
    }
}

pub(super) fn help() -> String {
    let general: String = GENERAL.iter().map(help_line).collect();
    let with_votequorum: String = WITH_VOTEQUORUM.iter().map(help_line).collect();
    format!(
        "Usage: {PROGRAM} [OPTION]...\n\
         Shows whether this partition has quorum, and changes votes.\n\n\
         {general}\n\
         With the provider corosync_votequorum:\n\
         {with_votequorum}"
    )
}

fn help_line(Declaration { option, .. }: &Declaration) -> String {
    let letter = String::from_iter(option.short);
    let value = match option.value {
        getopt::Value::Required(name) => name,
        _ => "",
    };
    format!("  -{letter} {value:<5}  {}\n", option.about)
}

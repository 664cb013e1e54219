//! The reasons why a resource runs, or does not run, on a node, and their English text.

use std::fmt;

use base::Task;
use scheduler::Role;
use serde_json::{Value, json};
use status::Remedy;

/// A reason, and a safe command that removes it or shows more about it. `Display` omits the command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reason {
    /// The id of a constraint, or the scheduler's name for a built-in cause.
    pub cause: String,
    pub kind: ReasonKind,
    pub remedy: Option<Remedy>,
}

impl Reason {
    pub(super) fn new(cause: &str, kind: ReasonKind, remedy: Option<Remedy>) -> Reason {
        Reason { cause: cause.to_string(), kind, remedy }
    }

    /// A built-in cause without a remedy.
    pub(super) fn plain(kind: ReasonKind) -> Reason {
        Reason::new(kind.name(), kind, None)
    }

    /// The same cause and remedy, inside a kind that qualifies this one.
    pub(super) fn wrapped(self, wrap: impl FnOnce(Box<ReasonKind>) -> ReasonKind) -> Reason {
        Reason { kind: wrap(Box::new(self.kind)), ..self }
    }

    /// Restates a reason about one node, for a place where the context does not name that node.
    pub(super) fn on_node(mut self, node: &str) -> Reason {
        let kind = match &mut self.kind {
            ReasonKind::InheritedBan { ban, .. } => ban.as_mut(),
            kind => kind,
        };
        match kind {
            ReasonKind::Failure { nodes, .. } if nodes.is_empty() => nodes.push(node.to_string()),
            ReasonKind::Node(condition) => {
                *kind = ReasonKind::NamedNode { node: node.to_string(), condition: *condition }
            }
            _ => {}
        }
        self
    }

    pub(crate) fn to_json(&self) -> Value {
        json!({
            "kind": self.kind.name(),
            "root_kind": self.kind.root().name(),
            "cause": self.cause,
            "text": self.to_string(),
            "fix": self.remedy.as_ref().map(Remedy::to_string),
        })
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.kind.fmt(f)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReasonKind {
    // Scores that the scheduler assigns by itself.
    DefaultScore,
    Stickiness,
    UnmanagedOnNode,
    PromotionScore,
    ShutdownLock,
    NoCapacity,
    CloneMaxReached,
    /// `option` sets the limit.
    NoRoomForInstance {
        option: &'static str,
    },
    TicketNotGranted {
        ticket: String,
    },
    TicketInStandby {
        ticket: String,
    },
    TicketLost {
        ticket: String,
    },
    PromotionTicketNotGranted {
        ticket: String,
    },
    /// `nodes` is empty if the context names the node.
    Failure {
        failure: Failure,
        nodes: Vec<String>,
        exit_reason: Option<String>,
    },
    NodeUnavailable,
    BundleNode,
    NeedsClusterNode,
    InsideNode {
        node: String,
    },
    ExclusiveDiscovery,
    MultipleActiveStop,
    RoleFixed,

    // Constraints.
    /// A constraint that a move or ban has left.
    LeftOver {
        constraint: String,
    },
    Location {
        constraint: String,
        rule: Option<String>,
        facts: Vec<Fact>,
    },
    /// A location constraint of `relevo vip`, described by the result of its check.
    Check(base::Text),
    NodeHealth {
        strategy: String,
        facts: Vec<Fact>,
    },
    Colocation(Colocation),
    /// The primaries of its mandatory colocations have no node in common.
    PrimariesApart(Vec<PlacedPrimary>),
    /// A colocated resource would have to move too.
    Dependent {
        resource: String,
        constraint: String,
    },

    // The resource or the cluster as a whole.
    Removed,
    Disabled,
    TargetUnpromoted,
    Unmanaged,
    Blocked,
    MultipleActive,
    /// The resource has the `maintenance` meta-attribute.
    InMaintenance,
    StopAllResources,
    MaintenanceMode,
    NoFenceDevices,
    NoQuorum {
        freeze: bool,
    },
    OrderedAfter {
        resource: String,
        /// That resource is active, but the cluster will neither stop nor recover it.
        is_stuck: bool,
    },
    OrderedAfterDisabled {
        resource: String,
    },
    NoAllowedNode,
    PromotedMaxReached,
    OrderedAfterPromotion {
        resource: String,
    },
    ColocatedWithBlocked {
        resource: String,
        /// That resource is active, but the cluster will neither stop nor recover it.
        is_stuck: bool,
    },
    /// `through` is the resource for which it waits directly.
    WaitsForFencing {
        node: String,
        through: Option<String>,
    },
    WaitsFor {
        action: String,
    },
    Unrunnable {
        task: String,
        reason: String,
    },

    // Unusable nodes.
    Node(NodeCondition),
    NamedNode {
        node: String,
        condition: NodeCondition,
    },
    PreferredNode(NodeCondition),
    AllNodes(NodeCondition),
    NoUsableNode(Vec<(String, NodeCondition)>),
    /// The only node that the constraints allow is unusable.
    AllowedNode {
        node: String,
        condition: NodeCondition,
        ban: Box<ReasonKind>,
    },

    // Why a resource is not where it is preferred.
    NoPromotionScore,
    LowerPromotionScore {
        own: i64,
        rival: i64,
    },
    PromotionRefused {
        score: i64,
    },
    HeldByStickiness,
    OtherScores,

    // Reasons that qualify another one.
    /// The ban of a colocated resource.
    InheritedBan {
        resource: String,
        ban: Box<ReasonKind>,
    },
    /// A finite penalty that leaves a whole clone or bundle a negative score.
    NegativeCloneScore {
        penalty: Box<ReasonKind>,
    },
    InDefaults {
        setting: Box<ReasonKind>,
    },
    /// Orderings lead from this action of another resource.
    RequiredBy {
        resource: String,
        task: Task,
        cause: Box<ReasonKind>,
    },
    BlockedBy {
        resource: String,
        task: Task,
        cause: Box<ReasonKind>,
    },
    /// `cause` makes the largest difference.
    HigherScore {
        node: String,
        cause: Box<ReasonKind>,
    },

    // Why an action is needed.
    ShouldRun,
    DefinitionChanged,
    OperationFailed {
        resource: String,
        task: Task,
        node: String,
        exit_reason: Option<String>,
    },
    /// It counts as failed without a failed operation.
    NeedsRecovery,
    ActiveOnSeveralNodes,
    UnfinishedMigration,
    UnexpectedRole,
    LoadBalancing,
    NodeNotAllowed,
    Fencing {
        node: String,
    },
    Unfencing {
        node: String,
    },
    NotProbed,
    RecurringOperations,
    ObsoleteHistory,
    /// The orderings that require it lead to no action with a cause of its own.
    Ordering,

    // The choice between instances that could be promoted.
    BestPromotionScore,
    PromotionTie,
}

impl ReasonKind {
    /// The reason itself, without the kinds that only qualify it.
    pub fn root(&self) -> &ReasonKind {
        match self {
            Self::InheritedBan { ban: cause, .. }
            | Self::NegativeCloneScore { penalty: cause }
            | Self::InDefaults { setting: cause }
            | Self::RequiredBy { cause, .. }
            | Self::BlockedBy { cause, .. }
            | Self::HigherScore { cause, .. } => cause.root(),
            _ => self,
        }
    }

    /// Whether it comes from a node attribute that an agent may set when it starts.
    pub(super) fn depends_on_attributes(&self) -> bool {
        match self.root() {
            Self::NoPromotionScore | Self::Check(_) => true,
            Self::Location { facts, .. } => facts.iter().any(|fact| fact.value.is_none()),
            _ => false,
        }
    }

    /// Whether healthy resources have this ban too, so that it is rarely why one is stopped.
    pub(super) fn is_routine(&self) -> bool {
        matches!(
            self,
            Self::CloneMaxReached
                | Self::NoRoomForInstance { .. }
                | Self::BundleNode
                | Self::NeedsClusterNode
        )
    }
}

/// `text` in parentheses after a space, or nothing.
pub fn parenthesized(text: Option<&String>) -> String {
    text.map(|text| format!(" ({text})")).unwrap_or_default()
}

/// The facts, separated by semicolons.
pub fn join_facts(facts: &[Fact]) -> String {
    facts.iter().map(Fact::to_string).collect::<Vec<_>>().join("; ")
}

impl fmt::Display for ReasonKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::DefaultScore => write!(f, "default score (symmetric-cluster)"),
            Self::Stickiness => write!(f, "resource-stickiness"),
            Self::UnmanagedOnNode => write!(f, "active there and unmanaged"),
            Self::PromotionScore => write!(f, "promotion score set by its agent"),
            Self::ShutdownLock => write!(f, "locked to a node that was shut down (shutdown-lock)"),
            Self::NoCapacity => write!(f, "insufficient node capacity (utilization)"),
            Self::CloneMaxReached => {
                write!(f, "the maximum number of instances is already placed (clone-max)")
            }
            Self::NoRoomForInstance { option } => {
                write!(f, "the node is taken by another instance ({option})")
            }
            Self::TicketNotGranted { ticket } => write!(f, "the required ticket {ticket} is not granted"),
            Self::TicketInStandby { ticket } => write!(f, "the required ticket {ticket} is in standby"),
            Self::TicketLost { ticket } => write!(f, "the required ticket {ticket} was lost"),
            Self::PromotionTicketNotGranted { ticket } => {
                write!(f, "the ticket {ticket} for the promoted role is not granted")
            }
            Self::Failure { failure, nodes, exit_reason } => {
                let place =
                    if nodes.is_empty() { "there".into() } else { format!("on {}", nodes.join(", ")) };
                match failure {
                    Failure::MigrationThreshold => write!(f, "reached migration-threshold {place}"),
                    Failure::Start => write!(f, "failed to start {place}"),
                    Failure::OnFailBan => write!(f, "an operation with on-fail=stop or ban failed {place}"),
                    Failure::Connection => write!(f, "failed {place} and waits for its reconnect_interval"),
                    Failure::Hard => write!(f, "failed {place} with a hard error"),
                    Failure::Fatal => {
                        write!(f, "failed {place} with a fatal error, which rules out all nodes")
                    }
                    Failure::Stop => write!(f, "failed to stop {place}"),
                    Failure::Probe => write!(f, "probe failed {place}"),
                }?;
                f.write_str(&parenthesized(exit_reason.as_ref()))
            }
            Self::NodeUnavailable => write!(f, "the node is not available"),
            Self::BundleNode => write!(f, "a bundle node runs only the instance of its own replica"),
            Self::NeedsClusterNode => write!(f, "it cannot run on a remote or guest node"),
            Self::InsideNode { node } => write!(f, "its container meta attribute confines it to {node}"),
            Self::ExclusiveDiscovery => write!(f, "confined to other nodes (resource-discovery=exclusive)"),
            Self::MultipleActiveStop => write!(f, "active on several nodes (multiple-active=stop_only)"),
            Self::RoleFixed => write!(f, "its next role was already decided, for example by a failure"),
            Self::NoAllowedNode => {
                write!(f, "no location constraint allows any node (symmetric-cluster=false)")
            }
            Self::PromotedMaxReached => {
                write!(f, "promoted-max or promoted-node-max allows no further promotion")
            }
            Self::OrderedAfterPromotion { resource } => {
                write!(f, "ordered after the promotion of {resource}, which cannot be promoted")
            }
            Self::ColocatedWithBlocked { resource, is_stuck: true } => {
                write!(f, "colocated with {resource}, which is blocked")
            }
            Self::ColocatedWithBlocked { resource, .. } => {
                write!(f, "colocated with {resource}, which cannot start")
            }
            Self::WaitsForFencing { node, through: None } => write!(f, "waiting for the fencing of {node}"),
            Self::WaitsForFencing { node, through: Some(resource) } => {
                write!(f, "waiting for {resource}, which waits for the fencing of {node}")
            }
            Self::LeftOver { constraint } => {
                write!(f, "location constraint {constraint}, left by a manual move or ban")
            }
            Self::Location { constraint, rule: None, .. } => write!(f, "location constraint {constraint}"),
            Self::Location { constraint, rule: Some(rule), facts } => {
                let colon = if facts.is_empty() { "" } else { ": " };
                write!(f, "location constraint {constraint} (rule {rule}{colon}{})", join_facts(facts))
            }
            Self::Check(result) => result.fmt(f),
            Self::NodeHealth { strategy, facts } => {
                let separator = if facts.is_empty() { "" } else { "; " };
                write!(f, "node health ({}{separator}node-health-strategy={strategy})", join_facts(facts))
            }
            Self::Colocation(colocation) => colocation.fmt(f),
            Self::PrimariesApart(primaries) => {
                let each: Vec<String> = primaries.iter().map(PlacedPrimary::to_string).collect();
                write!(f, "it needs {} on the same node", crate::what_if::list(&each))
            }
            Self::Dependent { resource, constraint } => {
                write!(f, "{resource} is colocated with it ({constraint}) and prefers its current node")
            }
            Self::Removed => write!(f, "no longer configured (orphan)"),
            Self::Disabled => write!(f, "disabled (target-role=Stopped)"),
            Self::TargetUnpromoted => write!(f, "its target-role is Unpromoted"),
            Self::Unmanaged => write!(f, "unmanaged (is-managed=false)"),
            Self::Blocked => write!(f, "blocked after a failure"),
            Self::MultipleActive => {
                write!(f, "blocked because it is active on several nodes (multiple-active=block)")
            }
            Self::InMaintenance => write!(f, "in maintenance mode (maintenance=true)"),
            Self::StopAllResources => write!(f, "stop-all-resources is set"),
            Self::MaintenanceMode => write!(f, "the cluster is in maintenance mode"),
            Self::NoFenceDevices => {
                write!(f, "fencing is enabled, but no fence device is configured")
            }
            Self::NoQuorum { freeze: false } => write!(f, "this partition has no quorum"),
            Self::NoQuorum { freeze: true } => {
                write!(f, "this partition has no quorum (no-quorum-policy=freeze)")
            }
            Self::OrderedAfter { resource, is_stuck: true } => {
                write!(f, "ordered after {resource}, which is blocked")
            }
            Self::OrderedAfter { resource, .. } => {
                write!(f, "ordered after {resource}, which cannot start")
            }
            Self::OrderedAfterDisabled { resource } => {
                write!(f, "ordered after {resource}, which is disabled")
            }
            Self::WaitsFor { action } => write!(f, "waiting for {action}, which cannot run yet"),
            Self::Unrunnable { task, reason } => write!(f, "cannot {task} yet: {reason}"),
            Self::Node(condition) => condition.fmt(f),
            Self::NamedNode { node, condition } => write!(f, "{node} is {condition}"),
            Self::PreferredNode(condition) => write!(f, "that node is {condition}"),
            Self::AllNodes(condition) => write!(f, "every node is {condition}"),
            Self::NoUsableNode(nodes) => {
                let each: Vec<String> =
                    nodes.iter().map(|(node, condition)| format!("{node}: {condition}")).collect();
                write!(f, "no node is available ({})", each.join("; "))
            }
            Self::AllowedNode { node, condition, ban } => match **ban {
                Self::Check(_) => write!(f, "{node} is {condition}, and {ban}"),
                _ => write!(f, "{node} is {condition}, and {ban} bans it from the other nodes"),
            },
            Self::NoPromotionScore => write!(f, "its agent has set no promotion score there"),
            Self::LowerPromotionScore { own, rival } => {
                write!(f, "its promotion score is lower there ({own} versus {rival})")
            }
            Self::PromotionRefused { score } => {
                write!(f, "its promotion score there is negative ({score})")
            }
            Self::HeldByStickiness => write!(f, "resource-stickiness keeps it on its current node"),
            Self::OtherScores => write!(f, "other scores outweigh the preference"),
            Self::InheritedBan { resource, ban } => write!(f, "inherited from {resource}: {ban}"),
            Self::NegativeCloneScore { penalty } => {
                write!(f, "a negative score of the whole clone or bundle rules out the node: {penalty}")
            }
            Self::InDefaults { setting } => write!(f, "{setting} by the resource defaults"),
            Self::RequiredBy { resource, task, cause } => {
                write!(f, "required by the {task} of {resource}: {cause}")
            }
            Self::BlockedBy { resource, task, cause } => {
                write!(f, "waiting for the {task} of {resource}, which cannot run: {cause}")
            }
            Self::HigherScore { node, cause } => write!(f, "{node} has a higher score: {cause}"),
            Self::ShouldRun => write!(f, "it is configured to run"),
            Self::DefinitionChanged => {
                write!(f, "its definition has changed (agent, parameters or operations)")
            }
            Self::OperationFailed { resource, task, node, exit_reason } => write!(
                f,
                "the {task} operation of {resource} failed on {node}{}",
                parenthesized(exit_reason.as_ref())
            ),
            Self::NeedsRecovery => {
                write!(f, "it counts as failed, for example because its connection or guest node is lost")
            }
            Self::ActiveOnSeveralNodes => write!(f, "it is active on several nodes (multiple-active)"),
            Self::UnfinishedMigration => write!(f, "a live migration has not finished"),
            Self::UnexpectedRole => {
                write!(f, "it is active in a role that its configuration does not provide")
            }
            Self::LoadBalancing => write!(
                f,
                "the scores are equal, so placement-strategy decides; resource-stickiness would keep it in place"
            ),
            Self::NodeNotAllowed => {
                write!(f, "no location constraint allows the node (symmetric-cluster=false)")
            }
            Self::Fencing { node } => write!(f, "{node} is to be fenced"),
            Self::Unfencing { node } => write!(f, "{node} is to be unfenced"),
            Self::NotProbed => write!(f, "its state on the node is not known yet"),
            Self::RecurringOperations => write!(f, "its recurring operations must match its next role"),
            Self::ObsoleteHistory => write!(f, "a failure or shutdown lock no longer applies"),
            Self::Ordering => write!(f, "an ordering with another action requires it"),
            Self::BestPromotionScore => {
                write!(f, "no eligible instance that stays unpromoted has a higher promotion score")
            }
            Self::PromotionTie => write!(
                f,
                "another instance has the same promotion score, and is already promoted or comes first"
            ),
        }
    }
}

/// A failure that bans a resource from a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Failure {
    MigrationThreshold,
    /// With `start-failure-is-fatal`, one failed start reaches any threshold.
    Start,
    OnFailBan,
    /// A remote connection with a `reconnect_interval`.
    Connection,
    Hard,
    Fatal,
    Stop,
    Probe,
}

/// Why no resource may run on a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeCondition {
    Unclean,
    Offline,
    ShuttingDown,
    Pending,
    StandbyOnFail,
    Standby,
    Maintenance,
}

impl fmt::Display for NodeCondition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unclean => "unclean (waiting to be fenced)",
            Self::Pending => "still joining the cluster",
            Self::Offline => "offline",
            Self::ShuttingDown => "shutting down",
            Self::StandbyOnFail => "in standby after a failure (on-fail=standby)",
            Self::Standby => "in standby",
            Self::Maintenance => "in maintenance mode",
        })
    }
}

/// A node attribute that affects a score. Secret values are masked.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Fact {
    pub name: String,
    pub value: Option<String>,
    pub node: String,
    pub effect: FactEffect,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum FactEffect {
    Health,
    /// It makes this rule expression true.
    Satisfies(String),
    IsScore,
    /// This resource would set it, but is not running on the node.
    LacksWriter(String),
}

impl fmt::Display for Fact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Fact { name, node, .. } = self;
        let value = self.value.as_deref().unwrap_or("not defined");
        match &self.effect {
            FactEffect::Health => write!(f, "{name} is {value} on {node}"),
            FactEffect::Satisfies(expression) => {
                write!(f, "{name} is {value} on {node}, so '{expression}' is true")
            }
            FactEffect::IsScore => write!(f, "{name} is {value} on {node}, which is the score"),
            FactEffect::LacksWriter(writer) => write!(f, "{writer}, which sets {name}, is not running there"),
        }
    }
}

/// The primary of a colocation, and the nodes on which it is to have the role that its dependent needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlacedPrimary {
    pub resource: String,
    pub is_promoted: bool,
    pub nodes: Vec<String>,
}

impl fmt::Display for PlacedPrimary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let role = if self.is_promoted { "promoted " } else { "" };
        write!(f, "{} ({role}on {})", self.resource, self.nodes.join(", "))
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Colocation {
    pub origin: ColocationOrigin,
    pub dependent: String,
    pub primary: String,
    pub primary_role: Role,
    /// Why the dependent cannot follow the primary anywhere.
    pub missing: Option<MissingPrimary>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ColocationOrigin {
    Constraint { id: String, is_negative: bool },
    Group,
    Container,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MissingPrimary {
    Stopped,
    Disabled,
    NotPromoted,
}

impl fmt::Display for Colocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { origin, dependent, primary, primary_role, missing } = self;
        match origin {
            ColocationOrigin::Group => write!(f, "{dependent} follows group member {primary}"),
            ColocationOrigin::Container => write!(f, "{dependent} runs in container {primary}"),
            ColocationOrigin::Constraint { id, is_negative } => {
                let relation = if *is_negative { "apart from" } else { "with" };
                let instance = match primary_role {
                    Role::Promoted => "the promoted instance of ",
                    Role::Unpromoted => "an unpromoted instance of ",
                    _ => "",
                };
                write!(f, "colocation constraint {id}: {dependent} {relation} {instance}{primary}")
            }
        }?;
        f.write_str(match missing {
            Some(MissingPrimary::Stopped) => ", which cannot run on any node",
            Some(MissingPrimary::Disabled) => ", which is disabled",
            Some(MissingPrimary::NotPromoted) => ", but no instance is or can be promoted",
            None => "",
        })
    }
}

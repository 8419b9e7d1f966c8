//! Arguments of `covey node`, and of the commands that join a cluster.

use std::{net::IpAddr, num::NonZeroU8, path::PathBuf, time::Duration};

use clap::{Args, Subcommand, ValueEnum};
use covey_types::{agent::ProgramPolicy, certificate::Role};

use super::{
    choices::{PROGRAMS, ROLES, choice},
    pair,
};
use crate::text::parse_span;

#[derive(Debug, Args)]
#[command(
    args_conflicts_with_subcommands = true,
    after_help = "What the settings file covey.toml in the data folder says holds unless an \
option says otherwise.\n\nExamples:\n  covey node\n  covey node --profile second\n  \
covey node --name kitchen --label room=kitchen --programs cluster\n  \
covey node drain kitchen --deadline 5m"
)]
pub(crate) struct NodeArgs {
    #[command(subcommand)]
    pub(crate) verb: Option<NodeVerb>,
    /// Name of the node; default: the previous name, initially the host name
    #[arg(long, value_parser = covey_node::base::options::node_name)]
    pub(crate) name: Option<String>,
    /// Port of the lobby, for nodes that are not members; 0: any
    #[arg(long, value_name = "PORT")]
    pub(crate) lobby_port: Option<u16>,
    /// Port of the fabric, for members; 0: any
    #[arg(long, value_name = "PORT")]
    pub(crate) fabric_port: Option<u16>,
    /// Address of this machine to listen on, repeatable; default: 0.0.0.0 and ::, all of IPv4 and
    /// all of IPv6
    #[arg(long, value_name = "IP")]
    pub(crate) listen: Vec<IpAddr>,
    /// Port of the panel on loopback; 0: the last one used, initially 4702 or the next free port
    #[arg(long, value_name = "PORT")]
    pub(crate) control_port: Option<u16>,
    /// Do not discover nodes by multicast DNS
    #[arg(long)]
    pub(crate) no_mdns: bool,
    /// Do not discover other instances on this machine
    #[arg(long)]
    pub(crate) no_same_machine: bool,
    /// Address of a node to dial, as `host`, `host:port` or a multiaddress
    #[arg(long, value_name = "ADDR")]
    pub(crate) peer: Vec<String>,
    /// DNS name of nodes, as `name` or `name:port`; SRV records `_covey._tcp.NAME` are followed
    #[arg(long, value_name = "NAME")]
    pub(crate) dns: Vec<String>,
    /// File with a join key from `covey node invite --reusable`; alternatively set `COVEY_JOIN_KEY`
    #[arg(long, value_name = "FILE")]
    pub(crate) join_key_file: Option<PathBuf>,
    /// Programs that this node may run
    #[arg(long, value_parser = choice::<ProgramPolicy>(PROGRAMS))]
    pub(crate) programs: Option<ProgramPolicy>,
    /// Label of this node, as `key=value`
    #[arg(long, value_name = "K=V", value_parser = pair)]
    pub(crate) label: Vec<(String, String)>,
    /// Weight of this node when agents are placed; other nodes have 10 unless set
    #[arg(long, value_name = "1-255")]
    pub(crate) weight: Option<NonZeroU8>,
    /// Maximum number of agents on this node
    #[arg(long, value_name = "COUNT")]
    pub(crate) max_agents: Option<u32>,
}

#[derive(Debug, Args)]
pub(crate) struct AskArgs {
    /// Name, id or id prefix of the node, as in `covey node nearby`
    #[arg(value_name = "NEARBY")]
    pub(crate) node: String,
    /// Ask in the terminal whether the codes match, and wait until a person there has answered
    #[arg(long)]
    pub(crate) wait: bool,
    /// Show what the node would keep and what would be archived; send no request
    #[arg(long, conflicts_with = "wait")]
    pub(crate) plan: bool,
}

#[derive(Debug, Args)]
pub(crate) struct JoinArgs {
    /// Invite link, or `host`, `host:port` or a multiaddress
    #[arg(required_unless_present = "plan")]
    pub(crate) target: Option<String>,
    /// Show what the node would keep and what would be archived; do not join
    #[arg(long, conflicts_with = "wait")]
    pub(crate) plan: bool,
    /// With an address: ask in the terminal whether the codes match, and wait until a person there
    /// has answered
    #[arg(long)]
    pub(crate) wait: bool,
}

#[derive(Debug, Args)]
pub(crate) struct DrainArgs {
    /// Name, id or id prefix of the node
    pub(crate) node: String,
    /// Time for the hand-offs; default: setting `drains.deadline`
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub(crate) deadline: Option<Duration>,
    /// Go on although only this node has some data
    #[arg(long)]
    pub(crate) force: bool,
    /// Time to wait until the agents run elsewhere; 0s: do not wait; default: the deadline plus 2m
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub(crate) wait: Option<Duration>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum NodeVerb {
    /// List the members of the cluster
    Ls,
    /// Show a member of the cluster
    Show {
        /// Name, id or id prefix of the node; default: this node
        node: Option<String>,
    },
    /// List nearby nodes that are not members
    Nearby,
    /// List join requests and invites
    Requests,
    /// Request to join the cluster of a nearby node, or offer a lone node the membership
    Ask(AskArgs),
    /// Withdraw this node's join request
    Withdraw,
    /// Refuse a join request
    Refuse {
        /// Name, id or id prefix of the node, or the six digits of its code
        #[arg(value_name = "CODE")]
        node: String,
    },
    /// Create an invite link that admits one node without a person, or a join key for many
    Invite {
        /// Role of the new member; default: as for `covey accept`, and worker for a join key
        #[arg(long, value_parser = choice::<Role>(ROLES))]
        role: Option<Role>,
        /// Lifetime of the link, at most the setting `invites.max_age`
        #[arg(long, value_name = "SPAN", value_parser = parse_span)]
        ttl: Option<Duration>,
        /// Create a join key, which admits any number of nodes; valid for a day by default
        #[arg(long)]
        reusable: bool,
    },
    /// Revoke an invite or a join key
    Uninvite {
        /// Id of the invite, from `covey node requests`
        #[arg(required_unless_present = "all")]
        id: Option<String>,
        /// Revoke all invites and join keys of the cluster
        #[arg(long, conflicts_with = "id")]
        all: bool,
    },
    /// Leave the cluster for good and become a cluster of one; `covey join --plan` shows what the
    /// node keeps
    Leave {
        /// Go on although data would be lost or stranded
        #[arg(long)]
        force: bool,
    },
    /// Change the role of a member
    Role {
        /// Name, id or id prefix of the member
        node: String,
        /// New role
        #[arg(value_parser = choice::<Role>(ROLES))]
        role: Role,
    },
    /// Move the agents and all snapshots of a node to the others, then remove it for good
    ///
    /// The removal is the last step: a retirement that stops has lost nothing, and can be repeated.
    Retire {
        /// Name, id or id prefix of the node
        node: String,
        /// Show what would move and what prevents the retirement; change nothing
        #[arg(long)]
        plan: bool,
    },
    /// Remove a node from the cluster for good
    Revoke {
        /// Name, id or id prefix of the node
        node: String,
        /// The computer is lost or stolen: remove it at once, revoke all invites and join keys, and
        /// list what it held
        #[arg(long)]
        lost: bool,
        /// Go on although data would be lost or stranded
        #[arg(long)]
        force: bool,
    },
    /// List the secrets, data, logs and admitted members that a thief of a node would get
    Exposure {
        /// Name, id or id prefix of a member, or the whole id of a removed one
        node: String,
    },
    /// Accept a member as the successor of admins that are lost for good, or show who awaits that
    ///
    /// Name the same member on that member first, and then on every other one: it is an admin only
    /// where it was accepted.
    Successor {
        /// Name, id or id prefix of the member
        node: Option<String>,
        /// Confirm that the member gets all rights over this node
        #[arg(long, requires = "node")]
        yes: bool,
    },
    /// Replace the access token of this node; browsers and programs with the old one lose access
    ///
    /// Commands that wait, such as `covey run`, end. `covey open` opens the panel with the new token.
    ReplaceToken,
    /// Set whose programs this node runs
    Allow {
        /// `own`: started by this node's user; `cluster`: started by any operator
        #[arg(long, value_parser = choice::<ProgramPolicy>(PROGRAMS))]
        programs: ProgramPolicy,
    },
    /// Declare this computer portable or fixed
    Portable {
        /// `auto`: portable if it has a battery
        #[arg(value_enum, default_value = "on")]
        choice: PortableChoice,
    },
    /// Name the current network as a home of this computer
    Home {
        /// Forget the network instead
        #[arg(long)]
        forget: bool,
    },
    /// Rename this node
    Rename {
        /// New name, 1 to 40 characters
        name: String,
    },
    /// Replace the labels of this node, which agents can require
    Label {
        /// Labels as `key=value`
        #[arg(value_parser = pair, required_unless_present = "none")]
        labels: Vec<(String, String)>,
        /// Remove all labels
        #[arg(long, conflicts_with = "labels")]
        none: bool,
    },
    /// Cordon a node: place no further agents on it
    Cordon {
        /// Name, id or id prefix of the node
        node: String,
    },
    /// Allow agents on a node again; ends its drain
    Uncordon {
        /// Name, id or id prefix of the node
        node: String,
    },
    /// Drain a node: move its agents away, and stop the remaining ones at the deadline
    Drain(DrainArgs),
    /// Send a wake-up signal to a computer that sleeps or is off
    Wake {
        /// Name, id or id prefix of the node
        node: String,
    },
    /// Freeze placement: running agents stay on their nodes, even if those are lost
    Freeze,
    /// Resume the placement of agents
    Unfreeze,
    /// Print the newest log lines of a node
    Logs {
        /// Name, id or id prefix of the node; default: this node
        node: Option<String>,
        /// Number of lines, at most 1,000
        #[arg(long, short = 'n', visible_alias = "tail", default_value_t = 50)]
        lines: u32,
        /// Print only lines that contain this text, regardless of case
        #[arg(long)]
        search: Option<String>,
    },
    /// Show where the agents of a node would run if the node were lost
    WhatIf {
        /// Name, id or id prefix of the node
        node: String,
    },
    /// Rebalance agents over the nodes
    Rebalance {
        #[command(subcommand)]
        verb: RebalanceVerb,
    },
    /// Repair the data folder of a node that is not running
    Store {
        #[command(subcommand)]
        verb: StoreVerb,
    },
    /// Stop the node; its agents move to other nodes
    Stop {
        /// Go on although data would be lost or stranded
        #[arg(long)]
        force: bool,
    },
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum PortableChoice {
    On,
    Off,
    Auto,
}

#[derive(Debug, Subcommand)]
pub(crate) enum RebalanceVerb {
    /// Show the moves that would balance the cluster
    Preview,
    /// Start these moves, one per interval
    Start {
        /// Time between two moves; default: 500ms
        #[arg(long, value_name = "SPAN", value_parser = parse_span)]
        interval: Option<Duration>,
    },
    /// Start no further move until `resume`
    Pause,
    /// Resume a paused plan
    Resume,
    /// Start no further move and discard the plan
    Abort,
    /// Show the progress of the planned moves
    Status,
}

#[derive(Debug, Subcommand)]
pub(crate) enum StoreVerb {
    /// Quarantine a damaged database; the next start creates an empty one
    ///
    /// Other members refill it, if there are any.
    /// Data that only this node held is lost: its local variables, and events that no other node
    /// has.
    Quarantine,
    /// Go back to this version of Covey after a later one has changed the format of the stores
    ///
    /// Moves the database and the Raft store to a folder beside them. After the next start, the other
    /// members refill both, so they must be running. Data folders of agents stay.
    /// The node loses its local variables, and events that no other node has.
    Refill {
        /// Confirm that the other members run, and have a majority without this node
        #[arg(long)]
        yes: bool,
    },
}

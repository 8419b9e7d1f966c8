//! Arguments of `covey node`, and of the commands that join a cluster.

use std::{net::IpAddr, num::NonZeroU8, path::PathBuf, time::Duration};

use clap::{Args, Subcommand, ValueEnum};
use covey_types::{agent::ProgramPolicy, certificate::Role};

use super::{
    OnComputer,
    choices::{PROGRAMS, ROLES, choice},
    pair,
};
use crate::text::parse_span;

#[derive(Debug, Args)]
#[command(
    args_conflicts_with_subcommands = true,
    after_help = "Without a command, this runs Covey until you press Ctrl-C. The options \
override the file covey.toml in the data folder.\n\nExamples:\n  covey node\n  covey node --profile second\n  \
covey node --name kitchen --label room=kitchen --programs cluster\n  \
covey node drain kitchen --deadline 5m"
)]
pub(crate) struct NodeArgs {
    #[command(subcommand)]
    pub(crate) verb: Option<NodeVerb>,
    /// Name for this computer. Default: its last name in Covey, or its host name
    #[arg(long, value_parser = covey_node::base::options::node_name)]
    pub(crate) name: Option<String>,
    /// Port on which new computers ask to join (0: any free port)
    #[arg(long, value_name = "PORT")]
    pub(crate) lobby_port: Option<u16>,
    /// Port on which the cluster's computers talk to each other (0: any free port)
    #[arg(long, value_name = "PORT")]
    pub(crate) fabric_port: Option<u16>,
    /// IP address to listen on. You can repeat it. Default: all IPv4 and IPv6 addresses
    #[arg(long, value_name = "IP")]
    pub(crate) listen: Vec<IpAddr>,
    /// Port for the panel on localhost. With 0, Covey reuses its last port, or takes the first free
    /// one from 4702
    #[arg(long, value_name = "PORT")]
    pub(crate) control_port: Option<u16>,
    /// Don't look for other computers with mDNS
    #[arg(long)]
    pub(crate) no_mdns: bool,
    /// Don't look for other Covey profiles on this computer
    #[arg(long)]
    pub(crate) no_same_machine: bool,
    /// Another computer to connect to, as `host`, `host:port` or a multiaddress
    #[arg(long, value_name = "ADDR")]
    pub(crate) peer: Vec<String>,
    /// DNS name that points to other computers, as `name` or `name:port`. SRV records at
    /// `_covey._tcp.NAME` work too
    #[arg(long, value_name = "NAME")]
    pub(crate) dns: Vec<String>,
    /// File with a join key from `covey node invite --reusable`. Alternatively set `COVEY_JOIN_KEY`
    #[arg(long, value_name = "FILE")]
    pub(crate) join_key_file: Option<PathBuf>,
    /// Whose programs this computer may run
    #[arg(long, value_parser = choice::<ProgramPolicy>(PROGRAMS))]
    pub(crate) programs: Option<ProgramPolicy>,
    /// Label of this computer, as `key=value`
    #[arg(long, value_name = "K=V", value_parser = pair)]
    pub(crate) label: Vec<(String, String)>,
    /// How large a share of the agents this computer gets. The usual weight is 10
    #[arg(long, value_name = "1-255")]
    pub(crate) weight: Option<NonZeroU8>,
    /// Maximum number of agents on this computer
    #[arg(long, value_name = "COUNT")]
    pub(crate) max_agents: Option<u32>,
    /// Run for `covey release`: start no agents, and stop when standard input closes
    #[arg(long, hide = true)]
    pub(crate) temporary: bool,
}

#[derive(Debug, Args)]
pub(crate) struct AskArgs {
    /// The computer's name or id, as in `covey node nearby`
    #[arg(value_name = "NEARBY")]
    pub(crate) node: String,
    /// Compare the codes here, and wait until the other computer accepts
    #[arg(long)]
    pub(crate) wait: bool,
    /// Only show what this computer would keep, and what would be archived
    #[arg(long, conflicts_with = "wait")]
    pub(crate) dry_run: bool,
}

#[derive(Debug, Args)]
pub(crate) struct JoinArgs {
    /// Invite link, or the other computer's address: `host`, `host:port` or a multiaddress
    #[arg(required_unless_present = "dry_run")]
    pub(crate) target: Option<String>,
    /// Only show what this computer would keep, and what would be archived
    #[arg(long, conflicts_with = "wait")]
    pub(crate) dry_run: bool,
    /// When joining by address: compare the codes here, and wait until the other computer accepts
    #[arg(long)]
    pub(crate) wait: bool,
}

#[derive(Debug, Args)]
pub(crate) struct DrainArgs {
    /// The computer's name or id
    pub(crate) node: String,
    /// How long the agents may take to move. Default: the setting `drains.deadline`
    #[arg(long, value_name = "DURATION", value_parser = parse_span)]
    pub(crate) deadline: Option<Duration>,
    /// Continue even if some data exists only on this computer
    #[arg(long)]
    pub(crate) force: bool,
    /// How long to wait until the agents run elsewhere (0s: don't wait). Default: the deadline plus
    /// 2m
    #[arg(long, value_name = "DURATION", value_parser = parse_span)]
    pub(crate) wait: Option<Duration>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum NodeVerb {
    /// List the computers in your cluster
    Ls,
    /// Show details about a computer
    Show {
        /// The computer's name or id. Default: this computer
        node: Option<String>,
    },
    /// List computers on your network that run Covey, but aren't in your cluster
    Nearby,
    /// List join requests and invites
    Requests,
    /// Ask to join a nearby computer's cluster, or invite a computer that is on its own
    Ask(AskArgs),
    /// Withdraw this computer's join request
    Withdraw,
    /// Refuse a join request
    Refuse {
        /// The six-digit code, or the other computer's name or id
        #[arg(value_name = "CODE")]
        node: String,
    },
    /// Create a link that lets a computer join without confirmation
    Invite {
        /// What the new computer may do. Default: as for `covey accept`, or worker with
        /// `--reusable`
        #[arg(long, value_parser = choice::<Role>(ROLES))]
        role: Option<Role>,
        /// How long the link works, up to the setting `invites.max_age`
        #[arg(long, value_name = "DURATION", value_parser = parse_span)]
        ttl: Option<Duration>,
        /// Create a join key, which any number of computers can use. By default, it works for a day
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
    /// Take this computer out of the cluster for good. `covey join --dry-run` shows what it keeps
    Leave {
        /// Continue even if data would be lost or become unreachable
        #[arg(long)]
        force: bool,
    },
    /// Change what a computer may do
    Role {
        /// The computer's name or id
        node: String,
        /// New role
        #[arg(value_parser = choice::<Role>(ROLES))]
        role: Role,
    },
    /// Move a computer's agents and snapshots to the others, then remove it for good
    ///
    /// The computer is removed last. If the command is interrupted, you can safely run it again.
    Retire {
        /// The computer's name or id
        node: String,
        /// Only show what would move, and what is in the way
        #[arg(long)]
        dry_run: bool,
    },
    /// Remove a computer from the cluster for good
    Revoke {
        /// The computer's name or id
        node: String,
        /// The computer is lost or stolen: remove it at once, revoke all invites and join keys, and
        /// list what it held
        #[arg(long)]
        lost: bool,
        /// Continue even if data would be lost or become unreachable
        #[arg(long)]
        force: bool,
    },
    /// Show which secrets, data and logs a thief would find on a computer, and which computers it
    /// let in
    Exposure {
        /// The computer's name or id. For a removed computer, give its full id
        node: String,
    },
    /// Choose a new admin after all admins are lost, or show who is waiting to become one
    ///
    /// Run this on the new admin first, and then on every other computer, each time with the new
    /// admin's name.
    Successor {
        /// The computer's name or id
        node: Option<String>,
        /// Confirm that the other computer gets full control of this one
        #[arg(long, requires = "node")]
        yes: bool,
    },
    /// Replace this computer's access token, which signs out all browsers and programs that use it
    ///
    /// Waiting commands, such as `covey run`, are stopped. Use `covey open` to sign in again.
    ReplaceToken,
    /// Let your cluster's admins manage this computer from their own windows and terminals
    ///
    /// They can then adopt its stacks, browse its folders, set up a backup on it and rename it.
    /// That equals root access, so it is off until you turn it on here.
    Manage {
        /// Leave it out to see the current choice
        #[arg(value_enum)]
        choice: Option<ManagementChoice>,
    },
    /// Choose whose programs this computer runs
    Allow {
        /// Whose programs to run
        #[arg(long, value_parser = choice::<ProgramPolicy>(PROGRAMS))]
        programs: ProgramPolicy,
        #[command(flatten)]
        computer: OnComputer,
    },
    /// Tell Covey whether this computer leaves the house, like a laptop
    Portable {
        /// `auto`: portable if it has a battery
        #[arg(value_enum, default_value = "on")]
        choice: PortableChoice,
        #[command(flatten)]
        computer: OnComputer,
    },
    /// Mark the current network as this computer's home network
    Home {
        /// Forget the network instead
        #[arg(long)]
        forget: bool,
    },
    /// Rename this computer
    Rename {
        /// New name, 1 to 40 characters
        name: String,
        #[command(flatten)]
        computer: OnComputer,
    },
    /// Name the person who uses this computer. Others see the name in votes and auctions
    Person {
        /// The person's name, 1 to 40 characters
        #[arg(required_unless_present = "none")]
        name: Option<String>,
        /// Remove the name
        #[arg(long, conflicts_with = "name")]
        none: bool,
        /// Name the person at another computer. Only an admin can
        #[arg(long, value_name = "NODE")]
        at: Option<String>,
    },
    /// Replace this computer's labels. You can use labels to choose where agents run
    Label {
        /// Labels as `key=value`
        #[arg(value_parser = pair, required_unless_present = "none")]
        labels: Vec<(String, String)>,
        /// Remove all labels
        #[arg(long, conflicts_with = "labels")]
        none: bool,
        #[command(flatten)]
        computer: OnComputer,
    },
    /// Keep new agents off a computer
    Cordon {
        /// The computer's name or id
        node: String,
    },
    /// Let a computer run agents again, after `cordon` or `drain`
    Uncordon {
        /// The computer's name or id
        node: String,
    },
    /// Move all agents off a computer. Those that haven't moved by the deadline are stopped
    Drain(DrainArgs),
    /// Wake a computer with Wake-on-LAN
    Wake {
        /// The computer's name or id
        node: String,
    },
    /// Pause failover: agents stay on their computers, even if those go offline
    Freeze,
    /// Turn failover back on
    Unfreeze,
    /// Print Covey's own log
    Logs {
        /// The computer's name or id. Default: this computer
        node: Option<String>,
        /// Number of lines, up to 1,000
        #[arg(long, short = 'n', visible_alias = "tail", default_value_t = 50)]
        lines: u32,
        /// Print only lines that contain this text, regardless of case
        #[arg(long)]
        search: Option<String>,
    },
    /// Show where a computer's agents would go if it failed
    WhatIf {
        /// The computer's name or id
        node: String,
    },
    /// Test the failover: move a computer's stacks to another computer, and back
    Drill {
        /// The computer's name or id
        node: String,
        /// Don't ask for confirmation
        #[arg(long, short = 'y')]
        yes: bool,
    },
    /// Spread the agents evenly over your computers
    Rebalance {
        #[command(subcommand)]
        verb: RebalanceVerb,
    },
    /// Check Covey's data folder, or repair it while Covey is stopped
    Store {
        #[command(subcommand)]
        verb: StoreVerb,
    },
    /// Stop Covey on this computer. Its agents move to other computers if they can
    Stop {
        /// Continue even if data would be lost or become unreachable
        #[arg(long)]
        force: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum ManagementChoice {
    On,
    Off,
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
    /// Start the moves that `preview` shows, one after another
    Start {
        /// Time between two moves. Default: 500ms
        #[arg(long, value_name = "DURATION", value_parser = parse_span)]
        interval: Option<Duration>,
    },
    /// Pause the moves until you run `resume`
    Pause,
    /// Continue after a pause
    Resume,
    /// Cancel the moves that haven't started
    Abort,
    /// Show the progress of the planned moves
    Status,
}

#[derive(Debug, Subcommand)]
pub(crate) enum StoreVerb {
    /// Check whether this version of Covey can start with the data folder
    ///
    /// This changes nothing, and works while another version is running. Run it with the new
    /// version before an update, as the user that runs Covey.
    Check,
    /// Set a damaged database aside, so that Covey starts with an empty one
    ///
    /// Your other computers, if you have any, fill it again. You lose what only this computer had:
    /// its local variables, and some events.
    Quarantine,
    /// Go back to this version of Covey, after a newer version converted its databases
    ///
    /// This sets the databases aside. Your other computers must be running, because they fill them
    /// again at the next start. Your agents' data is kept. You lose this computer's local
    /// variables, and events that no other computer has.
    Refill {
        /// Confirm that the other computers are running, and have a majority without this one
        #[arg(long)]
        yes: bool,
    },
}

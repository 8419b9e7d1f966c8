//! Areas of the benchmark.

mod address;
mod agents;
mod backup;
mod balancer;
mod comms;
mod consensus;
mod data;
mod economics;
mod events;
mod gateway;
mod household;
mod idle;
mod jobs;
mod join;
mod mcp;
mod models;
mod panel;
mod registry;
mod sessions;
mod start;
mod store;
mod supervision;

use std::{path::Path, time::Duration};

use clap::ValueEnum;

use crate::{
    error::BenchError,
    figure::Report,
    node::{Node, NodeNetwork},
    site::{Discovery, Site},
};

/// Number of measured runs. Loops over `0..=RUNS` use run 0 as the warm-up, and discard its sample.
const RUNS: usize = 5;
/// Reason reported for a comparison with another program that was not measured.
const NO_PEERS: &str = "`cargo xtask bench --peers` installs and measures the other program";

/// A part of Covey with its own measurements.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Area {
    /// Start time of a node and of the app, and memory at rest
    Start,
    /// CPU time, wake-ups and disk writes of a cluster at rest, and the size of the binary
    Idle,
    /// Time until a new node is discovered, and until it is a member
    Join,
    /// Names: latency, look-up rate, traffic and memory
    Registry,
    /// Agent calls, local and remote
    Comms,
    /// Python agents: calls and recovery from the loss of a node, beside Ray; calls that save a
    /// change, beside Restate
    Agents,
    /// Fail-over of agents after the loss of a node
    Supervision,
    /// Consensus of three voters: throughput, and time to recover from the loss of the leader
    Consensus,
    /// Application events: append rate, and search time
    Events,
    /// Sessions: duration of a vote of five agents, and votes per second
    Sessions,
    /// Auctions per second, from opening to payment
    Economics,
    /// Panel: load on the page, and latency from event to screen
    Panel,
    /// Task balancing: rate and fairness of choices, and the effect of a slow agent
    Balancer,
    /// HTTP through the gateway, beside nginx: rate, latency, large bodies, open connections
    Gateway,
    /// Virtual IP: gap for a client when the holder stops or fails, beside keepalived
    Address,
    /// Ten stacks of a home server beside Compose: cost at rest, wait and loss after a power loss
    Household,
    /// Jobs: duration of one, and rate of many beside GNU parallel
    Jobs,
    /// Snapshots: pause of the program, age, traffic, gap of a move, first snapshot beside restic
    Data,
    /// Synchronous replication: added latency, rate, and the wait after a power loss
    DataSync,
    /// Snapshots of a database of 1 GiB: share of the time paused, and bytes read
    DataLarge,
    /// Backups to a folder: first and unchanged run beside restic, and memory
    Backup,
    /// Stored files: time to another node, from one provider and from three
    Store,
    /// MCP servers: duration of a call through the gateway
    Mcp,
    /// Language models: time to the first event of a chat, and rate of chats, beside `LiteLLM`
    Models,
}

impl Area {
    pub(crate) const ALL: [Self; 24] = [
        Self::Start,
        Self::Idle,
        Self::Join,
        Self::Registry,
        Self::Comms,
        Self::Agents,
        Self::Supervision,
        Self::Consensus,
        Self::Events,
        Self::Sessions,
        Self::Economics,
        Self::Panel,
        Self::Balancer,
        Self::Gateway,
        Self::Address,
        Self::Household,
        Self::Jobs,
        Self::Data,
        Self::DataSync,
        Self::DataLarge,
        Self::Backup,
        Self::Store,
        Self::Mcp,
        Self::Models,
    ];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Idle => "idle",
            Self::Join => "join",
            Self::Registry => "registry",
            Self::Comms => "comms",
            Self::Agents => "agents",
            Self::Supervision => "supervision",
            Self::Consensus => "consensus",
            Self::Events => "events",
            Self::Sessions => "sessions",
            Self::Economics => "economics",
            Self::Panel => "panel",
            Self::Balancer => "balancer",
            Self::Gateway => "gateway",
            Self::Address => "address",
            Self::Household => "household",
            Self::Jobs => "jobs",
            Self::Data | Self::DataSync | Self::DataLarge => "data",
            Self::Backup => "backup",
            Self::Store => "store",
            Self::Mcp => "mcp",
            Self::Models => "models",
        }
    }

    /// Returns the time limit of the area.
    pub(crate) fn timeout(self) -> Duration {
        match self {
            Self::Household => Duration::from_hours(1),
            // A busy gibibyte in one file gets a snapshot every 90 s, and the area waits for six.
            Self::Data => Duration::from_mins(25),
            // Each of twenty runs starts a cluster, and Ray takes 15 s to notice a loss.
            Self::Agents => Duration::from_mins(20),
            _ => Duration::from_mins(10),
        }
    }

    /// Measures the area. `private` is `true` if no other process uses the loopback interface.
    ///
    /// `peers` is `Some` if other programs are measured for comparison, and holds the folder with
    /// the virtual environments of those written in Python.
    pub(crate) async fn measure(
        self,
        report: &mut Report,
        private: bool,
        peers: Option<&Path>,
    ) -> Result<(), BenchError> {
        match self {
            Self::Start => start::measure(report).await,
            Self::Idle => idle::measure(report).await,
            Self::Join => join::measure(report, private).await,
            Self::Registry => Box::pin(registry::measure(report, private)).await,
            Self::Comms => comms::measure(report).await,
            Self::Agents => agents::measure(report, private, peers).await,
            Self::Supervision => supervision::measure(report, private).await,
            Self::Consensus => consensus::measure(report).await,
            Self::Events => Box::pin(events::measure(report)).await,
            Self::Sessions => sessions::measure(report).await,
            Self::Economics => economics::measure(report).await,
            Self::Panel => panel::measure(report).await,
            Self::Balancer => Box::pin(balancer::measure(report)).await,
            Self::Gateway => gateway::measure(report, peers.is_some()).await,
            Self::Address => address::measure(report, peers.is_some()).await,
            Self::Household => household::measure(report).await,
            Self::Jobs => jobs::measure(report, peers.is_some()).await,
            Self::Data => data::measure(report, private, peers).await,
            Self::DataSync => data::sync::measure(report).await,
            Self::DataLarge => data::large_database::measure(report).await,
            Self::Backup => backup::measure(report, peers.is_some()).await,
            Self::Store => store::measure(report, private).await,
            Self::Mcp => mcp::measure(report).await,
            Self::Models => models::measure(report, peers).await,
        }
    }
}

/// Starts the nodes of a cluster on loopback.
async fn cluster(site: &Site, names: &[&str]) -> Result<Vec<Node>, BenchError> {
    let mut nodes = Vec::new();
    for name in names {
        let mut node = Node::new(site, name, Discovery::Keyed, NodeNetwork::Here)?;
        node.start().await?;
        nodes.push(node);
    }
    supervision::await_convergence(&nodes).await?;
    Ok(nodes)
}

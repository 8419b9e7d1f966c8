//! Summary that a node publishes about itself.
//!
//! The summary spreads by gossip, and tells the other members about the node's hardware, load and
//! settings. It also lists the node's addresses in two networks: the *fabric*, which only members
//! may enter, and the *lobby*, in which any node on the LAN may ask to join.

use std::{collections::BTreeMap, net::Ipv4Addr};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    agent::ProgramPolicy, credits::Ask, hlc::Stamp, ids::NodeId, network::NetworkId, time::Wall,
};

/// Summary that a node publishes about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeSummary {
    pub name: String,
    pub version: String,
    /// Operating system: `linux`, `macos` or `windows`.
    pub os: String,
    /// Architecture: `x86_64` or `aarch64`.
    pub arch: String,
    /// Logical CPUs.
    pub cpus: u16,
    /// Memory in MiB.
    pub memory_mib: u32,
    pub labels: BTreeMap<String, String>,
    /// Policy for programs of other owners.
    pub programs: ProgramPolicy,
    /// Placement weight relative to other nodes.
    pub weight: u8,
    /// Maximum number of agents on the node.
    pub max_agents: u32,
    /// Multiaddresses of the fabric, for members.
    pub addresses: Vec<String>,
    /// Multiaddresses of the lobby, for join requests.
    pub lobby: Vec<String>,
    /// Time at which the node last started.
    pub started: Wall,
    /// Last sample of the machine's load.
    pub load: MachineLoad,
    pub disk: DiskState,
    /// Price for a second of an agent's work; `None` if the node takes no part in auctions.
    pub ask: Option<Ask>,
    /// Pending join requests at this node, for the other admins.
    pub requests: Vec<RequestView>,
    /// `true` for a computer that is carried around.
    pub portable: bool,
    /// Time at which a portable computer arrived in a foreign network; `None` unless the computer
    /// is away.
    pub away_since: Option<Stamp>,
    /// Current local networks of the machine.
    pub networks: Vec<NetworkId>,
    /// Last readings of temperature, disk, network and GPUs.
    #[serde(default)]
    pub sensors: SensorReadings,
    /// `true` if the system can confine programs.
    #[serde(default)]
    pub can_confine: bool,
    /// Servers outside of Covey that devices may use at this computer's address, such as "Samba" or
    /// "the container plex". Only a computer that is the home of a stack looks for them.
    #[serde(default)]
    pub outside_servers: Vec<String>,
    /// `true` if the computer lets admins manage it. Only a hint for clients: the computer checks
    /// its own profile for each request.
    #[serde(default)]
    pub managed: bool,
    /// `true` if the node keeps the state of agents in data sets, and not in its database.
    #[serde(default)]
    pub commits_state: bool,
}

impl NodeSummary {
    /// Default weight; a node of half the size gets 5, one of double the size 20.
    pub const DEFAULT_WEIGHT: u8 = 10;
    /// Upper limit for the number of agents on a node, independent of its setting.
    pub const MAX_AGENTS: u32 = 100_000;

    /// Returns a placeholder for a member whose summary has not arrived yet.
    #[must_use]
    pub fn placeholder(node: NodeId) -> Self {
        Self {
            name: node.short(),
            version: String::new(),
            os: String::new(),
            arch: String::new(),
            cpus: 0,
            memory_mib: 0,
            labels: BTreeMap::new(),
            programs: ProgramPolicy::Own,
            weight: Self::DEFAULT_WEIGHT,
            max_agents: Self::MAX_AGENTS,
            addresses: Vec::new(),
            lobby: Vec::new(),
            started: Wall(0),
            load: MachineLoad::default(),
            disk: DiskState::Healthy,
            ask: None,
            requests: Vec::new(),
            portable: false,
            away_since: None,
            networks: Vec::new(),
            sensors: SensorReadings::default(),
            can_confine: false,
            outside_servers: Vec::new(),
            managed: false,
            commits_state: true,
        }
    }
}

/// State of a node's disk; the worst applicable one.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS,
)]
#[serde(rename_all = "snake_case")]
pub enum DiskState {
    /// Writes succeed.
    #[default]
    Healthy,
    /// A store was damaged and is being refilled from other nodes.
    Filling,
    /// The disk is full.
    Full,
    /// The disk is read-only.
    ReadOnly,
    /// Writes fail for another reason.
    Failing,
    /// A store is damaged and needs a decision of an admin.
    Damaged,
}

/// Load of a machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MachineLoad {
    /// CPU use in percent of one CPU; 250 is two and a half.
    pub cpu_percent: u32,
    /// Memory in use in MiB.
    pub used_mib: u32,
    /// Agent messages handled in the last second.
    pub messages_per_s: u32,
}

/// Readings of a machine besides its load; `None` for a value that is not measured.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SensorReadings {
    /// CPU temperature in degrees Celsius.
    pub temperature_c: Option<u32>,
    /// Size of the disk that holds the node's data folder, in MiB.
    pub disk_mib: Option<u32>,
    /// Space in use on that disk, in MiB.
    pub disk_used_mib: Option<u32>,
    /// Received plus sent bytes per second.
    pub network_bytes_per_s: Option<u64>,
    pub gpus: Vec<GpuReading>,
    /// Free space of the disk that was chosen for snapshots, in MiB; `None` without such a disk.
    #[serde(default)]
    pub snapshot_free_mib: Option<u32>,
}

/// Readings of a GPU; `None` for a value that is not measured, as while the GPU is suspended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GpuReading {
    /// Product name.
    pub name: String,
    /// Load in percent.
    pub percent: Option<u32>,
    /// Video memory in MiB.
    pub memory_mib: Option<u32>,
    /// Video memory in use in MiB.
    pub used_mib: Option<u32>,
    /// Temperature in degrees Celsius.
    pub temperature_c: Option<u32>,
}

impl SensorReadings {
    /// Smallest significant change of a temperature, in degrees Celsius.
    const MIN_CELSIUS_CHANGE: u64 = 3;
    /// Smallest significant change of used disk space or video memory, in MiB.
    const MIN_MIB_CHANGE: u64 = 100;
    /// Smallest significant change of the load of a GPU, in percent.
    const MIN_PERCENT_CHANGE: u64 = 5;
    /// Smallest significant change of a low network rate, in bytes per second. Publishing a summary
    /// causes traffic itself. The threshold is above that, or each summary would trigger the next.
    const MIN_RATE_CHANGE: u64 = 16 << 10;

    /// Returns `true` if the difference from `published` is large enough to be worth gossip.
    #[must_use]
    pub fn differs_from(&self, published: &Self) -> bool {
        // The network rate must change by a fifth, and by no less than the fixed minimum.
        let published_rate = published.network_bytes_per_s.unwrap_or(0);
        let min_rate_change = Self::MIN_RATE_CHANGE.max(published_rate / 5);

        let gpus_differ = self.gpus.len() != published.gpus.len()
            || self
                .gpus
                .iter()
                .zip(&published.gpus)
                .any(|(new, old)| Self::gpu_differs(new, old));

        differ(self.temperature_c, published.temperature_c, Self::MIN_CELSIUS_CHANGE)
            || differ(self.disk_mib, published.disk_mib, Self::MIN_MIB_CHANGE)
            || differ(self.disk_used_mib, published.disk_used_mib, Self::MIN_MIB_CHANGE)
            || differ(self.snapshot_free_mib, published.snapshot_free_mib, Self::MIN_MIB_CHANGE)
            || differ(self.network_bytes_per_s, published.network_bytes_per_s, min_rate_change)
            || gpus_differ
    }

    /// Returns `true` if the GPU was replaced, or if one of its readings changed significantly.
    fn gpu_differs(new: &GpuReading, old: &GpuReading) -> bool {
        new.name != old.name
            || new.memory_mib != old.memory_mib
            || differ(new.percent, old.percent, Self::MIN_PERCENT_CHANGE)
            || differ(new.used_mib, old.used_mib, Self::MIN_MIB_CHANGE)
            || differ(new.temperature_c, old.temperature_c, Self::MIN_CELSIUS_CHANGE)
    }

    /// Returns the description of the hardware, without the values that change over time.
    #[must_use]
    pub fn hardware(&self) -> Self {
        let gpus = self.gpus.iter().map(GpuReading::hardware).collect();
        Self { disk_mib: self.disk_mib, gpus, ..Self::default() }
    }
}

impl GpuReading {
    /// Returns the name and the size of the memory, without the values that change over time.
    #[must_use]
    pub fn hardware(&self) -> Self {
        Self { name: self.name.clone(), memory_mib: self.memory_mib, ..Self::default() }
    }
}

/// Returns `true` if two values are at least `min` apart, or if only one is measured.
fn differ<T: Into<u64>>(new: Option<T>, old: Option<T>, min: u64) -> bool {
    match (new, old) {
        (Some(new), Some(old)) => u64::abs_diff(new.into(), old.into()) >= min,
        (None, None) => false,
        _ => true,
    }
}

/// Join request of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct RequestView {
    pub node: NodeId,
    pub name: String,
    /// Operating system.
    pub os: String,
    /// Six digits shown on both screens.
    pub digits: String,
    /// Four words shown on both screens.
    pub words: Vec<String>,
    pub expires: Wall,
    /// Admin that received the request; `None` for this node.
    pub host: Option<NodeId>,
    #[serde(default)]
    pub progress: RequestProgress,
}

/// Progress of a join request. The node is admitted once the users on both sides have agreed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum RequestProgress {
    /// No user has decided.
    #[default]
    Open,
    /// The user at the admin's computer accepted the request.
    Accepted,
    /// The user at the joining computer confirmed the code.
    Confirmed,
}

/// Addresses of a LAN interface, used to wake the machine from sleep.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LanAddress {
    /// Hardware address.
    pub mac: [u8; 6],
    pub ip: Ipv4Addr,
}

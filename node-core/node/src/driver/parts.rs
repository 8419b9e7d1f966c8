//! Components of a running node.
//!
//! `NodeParts` bundles a handle to each component. The event loop executes the node's effects
//! through these handles, and commands use them for work that does not involve the state machine.

use std::{
    fmt::Debug,
    net::IpAddr,
    path::PathBuf,
    sync::{Arc, OnceLock, atomic::AtomicBool},
};

use covey_database::Store;
use covey_net::Net;
use covey_node_logic::problems::ProblemView;
use covey_os::task::{TaskPanic, TaskSet};
use covey_raft::ConsensusHandle;
use covey_runner::Host;
use parking_lot::Mutex;

use super::NameLeaseClock;
use crate::{
    address::Addresses,
    auctions::SealedBidStore,
    base::supervisor::Supervisor,
    blob_transfer::Content,
    data_folders::offers::Offers,
    domain::DomainMonitor,
    exec::ExecSessions,
    former_cluster::Archives,
    gateway::Gateway,
    https::Https,
    jobs::Jobs,
    maps::Maps,
    messages::Messages,
    observe::{autostart::AutostartSlot, availability::Availability, metrics::Monitor},
    power::Workload,
    rpc::NodeRpc,
    wake_on_lan::WakeOnLan,
};

/// Part of an extension that can have problems.
pub trait ProblemSource: Debug + Send + Sync {
    /// Returns the current problems. The event loop calls this once a second, so it must not block.
    fn problems(&self) -> Vec<ProblemView>;
}

/// Components of a node other than the event loop; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct NodeParts {
    pub(crate) net: Net,
    /// Database of the node.
    pub(crate) store: Store,
    /// Runner of the agents on this node.
    pub(crate) host: Host,
    /// Calls to agents, and queries to other members.
    pub(crate) rpc: NodeRpc,
    pub(crate) consensus: ConsensusHandle,
    /// Owner of the long-lived tasks.
    pub(crate) supervisor: Supervisor,
    /// Owner of the tasks of single requests and connections.
    pub(crate) tasks: TaskSet,
    /// State that this node kept from the clusters that it has left.
    pub(crate) archives: Archives,
    /// Folder in which the node keeps all of its own files.
    pub(crate) data_dir: PathBuf,
    /// `true` while a restore from a backup waits for its confirmation.
    pub(crate) is_restore_pending: Arc<AtomicBool>,
    pub(crate) problem_sources: Arc<Mutex<Vec<Box<dyn ProblemSource>>>>,
    pub(crate) name_lease: NameLeaseClock,
    pub(crate) sealed_bids: SealedBidStore,
    /// Source of the metrics of this node.
    pub(crate) monitor: Monitor,
    pub(crate) availability: Availability,
    pub(crate) autostart: AutostartSlot,
    /// Stored files, which members fetch from each other by their id.
    pub(crate) content: Content,
    pub(crate) jobs: Jobs,
    /// Jobs that were started together, one for each input.
    pub(crate) maps: Maps,
    pub(crate) workload: Workload,
    pub(crate) execs: ExecSessions,
    pub(crate) offers: Offers,
    pub(crate) addresses: Addresses,
    pub(crate) gateway: Gateway,
    pub(crate) https: Https,
    /// Empty in a node without the extension for the domain.
    pub(crate) domain: Arc<OnceLock<Box<dyn DomainMonitor>>>,
    pub(crate) messages: Messages,
    /// Addresses at which the node listens.
    pub(crate) listen: Arc<[IpAddr]>,
    /// `true` if the node ignores the networks and model servers of its machine.
    pub(crate) is_isolated: bool,
    pub(crate) wake: WakeOnLan,
}

impl NodeParts {
    /// Returns the panic of a task without which the node cannot work.
    pub(super) fn fatal_panic(&self) -> Option<TaskPanic> {
        self.supervisor
            .fatal_panic()
            .or_else(|| self.critical_tasks().iter().find_map(TaskSet::panic))
    }

    /// Returns the tasks of Raft, the network and the runner, which can't be restarted after a
    /// panic.
    pub(crate) fn critical_tasks(&self) -> Vec<TaskSet> {
        let mut tasks = self.consensus.tasks();
        tasks.extend([self.net.tasks().clone(), self.host.tasks().clone()]);
        tasks
    }
}

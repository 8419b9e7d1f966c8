//! Lowest layer of the node: the parts that all features share, collected in `Base`.
//!
//! A feature has one function `start`. It takes the `Base` and the lower features that it needs,
//! hands its long-lived tasks to the supervisor, and registers its tunnels and queries.

pub mod csv;
pub mod desktop;
pub(crate) mod handlers;
pub mod invite;
pub(crate) mod json;
pub mod logging;
pub mod options;
pub mod requests;
pub(crate) mod stewardship;
pub(crate) mod supervisor;
pub mod threads;
pub(crate) mod ticks;
pub(crate) mod tunnel;
pub mod views;

use covey_cluster_logic::cluster_state::StatePart;
use covey_net::Net;
use covey_node_logic::Input;
use covey_os::task::TaskSet;
use covey_raft::ConsensusHandle;
use covey_runner::Host;
use covey_types::NodeId;
use tokio::sync::mpsc;

use self::{
    requests::RequestQueue, stewardship::Stewardship, supervisor::Supervisor, tunnel::Tunnels,
};

/// Parts of a node that every feature may use; cheap to clone, and does not keep the node running.
#[derive(Clone, Debug)]
pub(crate) struct Base {
    /// Id of this node.
    pub(crate) id: NodeId,
    pub(crate) net: Net,
    /// Runs the processes of agents.
    pub(crate) host: Host,
    pub(crate) consensus: ConsensusHandle,
    /// Queue for requests to the event loop that expect an answer.
    pub(crate) requests: RequestQueue,
    /// Input queue of the event loop; closes when the node stops.
    pub(crate) inputs: mpsc::Sender<Input>,
    /// Byte streams to and from other members.
    pub(crate) tunnels: Tunnels,
    /// Owner of the long-lived tasks.
    pub(crate) supervisor: Supervisor,
    /// Owner of the short-lived tasks of requests and connections, which end last at shutdown.
    pub(crate) tasks: TaskSet,
}

impl Base {
    /// Spawns a long-lived task, and creates it again after a panic; see [`Supervisor::supervise`].
    pub(crate) fn supervise<F: Future<Output = ()> + Send + 'static>(
        &self,
        name: &'static str,
        mut create: impl FnMut(Self) -> F + Send + 'static,
    ) {
        let base = self.clone();
        let task = self.supervisor.supervise(name, move || create(base.clone()));
        self.supervisor.spawn(task);
    }

    /// Spawns a task like [`Self::supervise`], and gives each of its runs a clone of `state`.
    pub(crate) fn supervise_with<S, F>(
        &self,
        name: &'static str,
        state: S,
        create: fn(Self, S) -> F,
    ) where
        S: Clone + Send + 'static,
        F: Future<Output = ()> + Send + 'static,
    {
        self.supervise(name, move |base| create(base, state.clone()));
    }

    /// Returns a `Stewardship`, for work that one member does on behalf of the whole cluster. It
    /// tells whether this node is that member, and watches the given `part` of the cluster state.
    pub(crate) fn stewardship(&self, part: StatePart) -> Stewardship {
        Stewardship::new(self.id, part, self.consensus.clone(), self.inputs.clone())
    }
}

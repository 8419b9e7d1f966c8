//! Lowest layer of the node: the parts that all features share, collected in `Base`.
//!
//! A feature has one function `start`. It takes the `Base` and the lower features that it needs,
//! hands its long-lived tasks to the supervisor, and registers its tunnels and queries.

pub mod csv;
pub(crate) mod handlers;
pub mod invite;
pub(crate) mod json;
pub mod options;
pub mod requests;
pub(crate) mod stewardship;
pub mod supervisor;
pub mod threads;
pub mod ticks;
pub mod tunnel;
pub mod views;

use covey_cluster_logic::cluster_state::StatePart;
use covey_net::Net;
use covey_node_logic::Input;
use covey_os::task::TaskSet;
use covey_raft::ConsensusHandle;
use covey_runner::Host;
use covey_types::NodeId;
use futures::future::BoxFuture;
use tokio::sync::mpsc;

use self::{
    requests::RequestQueue, stewardship::Stewardship, supervisor::Supervisor, tunnel::Tunnels,
};

/// Parts of a node that every feature may use; cheap to clone, and does not keep the node running.
#[derive(Clone, Debug)]
pub struct Base {
    /// Id of this node.
    pub id: NodeId,
    pub net: Net,
    /// Runs the processes of agents.
    pub host: Host,
    pub consensus: ConsensusHandle,
    /// Queue for requests to the event loop that expect an answer.
    pub requests: RequestQueue,
    /// Input queue of the event loop; closes when the node stops.
    pub inputs: mpsc::Sender<Input>,
    /// Byte streams to and from other members.
    pub tunnels: Tunnels,
    /// Owner of the long-lived tasks.
    pub supervisor: Supervisor,
    /// Owner of the short-lived tasks of requests and connections, which end last at shutdown.
    pub tasks: TaskSet,
}

impl Base {
    /// Spawns a long-lived task, and creates it again after a panic; see [`Supervisor::supervise`].
    pub fn supervise<F: Future<Output = ()> + Send + 'static>(
        &self,
        name: &'static str,
        mut create: impl FnMut(Self) -> F + Send + 'static,
    ) {
        self.supervise_boxed(name, Box::new(move |base| Box::pin(create(base))));
    }

    /// Does the work of [`Self::supervise`], so that the restart loop is compiled only once.
    fn supervise_boxed(
        &self,
        name: &'static str,
        mut create: Box<dyn FnMut(Self) -> BoxFuture<'static, ()> + Send>,
    ) {
        let base = self.clone();
        let task = self.supervisor.supervise(name, move || create(base.clone()));
        self.supervisor.spawn(task);
    }

    /// Spawns a task like [`Self::supervise`], and gives each of its runs a clone of `state`.
    pub fn supervise_with<S, F>(&self, name: &'static str, state: S, create: fn(Self, S) -> F)
    where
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

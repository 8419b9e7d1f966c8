//! The parts of a node that extensions use. All other parts stay private to this crate.

use std::{path::Path, sync::atomic::Ordering};

use covey_net::Net;
use covey_os::{clock, task::TaskSet};
use covey_raft::ConsensusHandle;
use covey_runner::Host;
use covey_types::{NodeId, agent::Port};
use futures::future::BoxFuture;
use tokio::sync::watch;

use super::NodeHandle;
use crate::{
    base::requests::RequestQueue,
    blob_transfer::Content,
    data_folders::offers::Offers,
    domain::DomainMonitor,
    driver::ProblemSource,
    gateway::Gateway,
    https::panel_host,
    observe::autostart::AutostartEntry,
    power::Workload,
    preflight::{PreflightQuery, StartRefusal},
    rpc::NodeRpc,
};

impl NodeHandle {
    /// Returns the connections to other members.
    #[must_use]
    pub fn net(&self) -> &Net {
        &self.parts.net
    }

    /// Returns the runner of the agents on this node.
    #[must_use]
    pub fn host(&self) -> &Host {
        &self.parts.host
    }

    /// Returns the calls to agents, and the queries to other members.
    #[must_use]
    pub fn rpc(&self) -> &NodeRpc {
        &self.parts.rpc
    }

    /// Fails if a command would stop an agent that cannot start again; see [`PreflightQuery::ask`].
    pub(crate) fn check_start(
        &self,
        query: PreflightQuery,
        pin: Option<NodeId>,
    ) -> BoxFuture<'_, Result<(), StartRefusal>> {
        query.ask(self.request_queue(), self.rpc(), pin)
    }

    /// Returns the stored files.
    #[must_use]
    pub fn content(&self) -> &Content {
        &self.parts.content
    }

    /// Lists the problems of `source` among those of this node.
    pub fn add_problem_source(&self, source: Box<dyn ProblemSource>) {
        self.parts.problem_sources.lock().push(source);
    }

    /// Sets the monitor of the domain, unless the node has one.
    pub fn set_domain_monitor(&self, monitor: Box<dyn DomainMonitor>) {
        self.parts.domain.get_or_init(|| monitor);
    }

    /// Sets the entry with which the operating system starts this node, unless the node has one.
    pub fn set_autostart(&self, entry: Box<dyn AutostartEntry>) {
        self.parts.autostart.get_or_init(|| entry);
    }

    /// Brings the certificates that this node serves up to date, without waiting for the next check.
    pub fn renew_certificates(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.parts.https.renew())
    }

    /// Returns the permissions for folders that stacks were offered.
    #[must_use]
    pub fn offers(&self) -> &Offers {
        &self.parts.offers
    }

    /// Returns the Raft group.
    #[must_use]
    pub fn consensus(&self) -> &ConsensusHandle {
        &self.parts.consensus
    }

    /// Returns the owner of the tasks of single requests.
    #[must_use]
    pub fn tasks(&self) -> &TaskSet {
        &self.parts.tasks
    }

    /// Returns the folder in which the node keeps its own files.
    #[must_use]
    pub fn data_dir(&self) -> &Path {
        &self.parts.data_dir
    }

    /// Returns the work for which the computer stays awake.
    #[must_use]
    pub fn workload(&self) -> &Workload {
        &self.parts.workload
    }

    /// Returns the queue of the event loop, which does not keep the node running.
    #[must_use]
    pub fn request_queue(&self) -> &RequestQueue {
        self.messages.request_queue()
    }

    /// Shows or hides the notice that a restore from a backup waits for its confirmation.
    pub fn set_restore_pending(&self, is_pending: bool) {
        self.parts.is_restore_pending.store(is_pending, Ordering::Relaxed);
    }

    /// Returns the connections to the ports of agents.
    #[must_use]
    pub fn gateway(&self) -> &Gateway {
        &self.parts.gateway
    }

    /// Returns a counter that changes when an agent starts or ends.
    #[must_use]
    pub fn name_changes(&self) -> watch::Receiver<u64> {
        self.names.clone()
    }

    /// Returns `true` for a node of the demo, which ignores the other programs on its machine.
    #[must_use]
    pub fn is_isolated(&self) -> bool {
        self.parts.is_isolated
    }

    /// Returns the HTTPS address of this node on the local network; `None` without a certificate.
    #[must_use]
    pub fn https_url(&self) -> Option<String> {
        let host = panel_host(self.id());
        self.parts.https.certificates().for_host(&host, clock::wall())?;
        Some(format!("https://{host}:{}", Port::HTTPS))
    }
}

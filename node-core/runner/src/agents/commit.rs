//! Synchronous replication, on the node that runs an agent and on its standby.

use std::{sync::Arc, time::Duration};

use covey_types::{
    Epoch, Name, NodeId,
    agent::{AgentSpec, CommitPolicy},
};
use tokio::time::sleep;
use tracing::Instrument as _;

use super::{Host, state};
use crate::{
    node_api::CommitTunnel,
    runtime::{
        agent::RunningAgent,
        commit::{self, CommitError},
        table::InstanceLookup,
    },
    span::agent_span,
};

/// Interval at which a response looks for the end of a trial, which lasts seconds.
const TRIAL_POLL_INTERVAL: Duration = Duration::from_millis(50);

impl Host {
    /// Returns `true` if the responses of an instance have to wait for [`Self::commit`]. The answer
    /// stays the same until the agent's next instance starts here.
    #[must_use]
    pub fn is_synchronous(&self, name: &Name, epoch: Epoch) -> bool {
        self.commits.barrier(name, epoch).is_some()
    }

    /// Announces a request that may write, before the instance gets it. A snapshot that precedes
    /// the commit could otherwise take the write for an incidental change of the program's start.
    pub fn expect_write(&self, name: &Name, epoch: Epoch) {
        if let InstanceLookup::Found(agent) = self.table.find(name, epoch)
            && let Some(folder) = &agent.folder
        {
            folder.mark_written();
        }
    }

    /// Waits until all that an instance has written to its data is as safe as the
    /// [policy](Self::set_commit_policy) demands, however long that takes. Cancel safe.
    ///
    /// # Errors
    ///
    /// The writes may be lost, so no client must be told that they have succeeded.
    pub async fn commit(&self, name: &Name, epoch: Epoch) -> Result<(), CommitError> {
        if !self.inner.is_primary(name) {
            return Err(CommitError::Ended);
        }
        self.expect_write(name, epoch);

        if self.catalog(name).holds_state {
            let InstanceLookup::Found(agent) = self.table.find(name, epoch) else {
                return Err(CommitError::Ended);
            };
            let is_saved = Box::pin(state::save_all(&agent)).await;
            return if is_saved { Ok(()) } else { Err(CommitError::Ended) };
        }

        let barrier = self.commits.barrier(name, epoch).ok_or(CommitError::Ended)?;

        // A failed update takes its data back, so nothing may be confirmed before it has passed.
        while self.catalog(name).trial.is_some() {
            if barrier.has_ended() {
                return Err(CommitError::Ended);
            }
            sleep(TRIAL_POLL_INTERVAL).await;
        }

        barrier.pass(|| self.inner.is_primary(name)).await
    }

    /// Sets the policy for the running instance of an agent, and for later ones.
    pub fn set_commit_policy(&self, name: &Name, policy: CommitPolicy) {
        tracing::debug!(agent = %name, ?policy, "policy for commits set");
        self.commits.set_policy(name, policy);
    }

    /// Serves the other end of [`NodeApi::open_commit_tunnel`](crate::NodeApi::open_commit_tunnel).
    /// Emits [`HostEvent::Data`](crate::HostEvent::Data) before it acknowledges a commit.
    pub async fn receive_commits(self, name: Name, from: NodeId, tunnel: Box<dyn CommitTunnel>) {
        let service = commit::serve(&self.inner, &self.commits, &name, from, tunnel);
        if let Err(error) = Box::pin(service).instrument(agent_span(&name)).await {
            tracing::debug!(agent = %name, peer = ?from, %error, "tunnel for commits ended");
        }
    }

    /// Ends the commits of an agent's previous instance, and begins those of `agent`.
    pub(super) fn begin_commits(&self, agent: &Arc<RunningAgent>, spec: &AgentSpec) {
        self.commits.close(&spec.name);
        if spec.is_synchronous() {
            let barrier = self.commits.open(&spec.name, agent.instance.epoch);
            let commits = commit::run(Arc::clone(&self.inner), Arc::clone(agent), barrier);
            self.inner
                .tasks
                .spawn_critical("commits", commits.instrument(agent_span(&spec.name)));
        }
    }
}

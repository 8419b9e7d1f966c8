//! Steps of an instance whose data set holds its state.

use std::{io, sync::Arc, time::Duration};

use covey_types::agent::{DataOutcome, LogStream};
use tokio::time::timeout;

use super::InstanceFolder;
use crate::runtime::{host_state::HostInner, instance::Instance, state::CommitScope};

/// Time for the last answers to become safe. It covers a slow commit, but not a lost standby.
const LAST_ANSWERS_TIMEOUT: Duration = Duration::from_secs(5);

impl HostInner {
    /// Makes the changes of an instance's state durable on this node, if it has a state.
    pub(crate) async fn commit_state(
        &self,
        instance: &Instance,
        scope: CommitScope,
    ) -> io::Result<()> {
        let Some(state) = &instance.state else { return Ok(()) };
        let _turn = state.commit_turn.lock().await;
        if scope == CommitScope::Awaited && state.has_committed_awaited() {
            return Ok(());
        }

        let (name, state) = (instance.name.clone(), Arc::clone(state));
        if self
            .on_disk(move |folders| state.commit(folders, &name, scope))
            .await?
        {
            self.report_data(&instance.name, DataOutcome::Committed).await;
        }
        Ok(())
    }
}

impl InstanceFolder {
    /// Saves the last changes of a state, after the end of its agent.
    pub(crate) async fn save_last_changes(&self, host: &HostInner, instance: &Instance) {
        let Some(state) = &instance.state else { return };

        // Once the next instance has started, the standby refuses this one's commits, and answers
        // that still wait would fail although their changes have moved along.
        if state.gate.has_unsafe_change() && !host.is_closed() {
            let _unconfirmed = timeout(LAST_ANSWERS_TIMEOUT, state.gate.pass()).await;
        }

        if let Err(error) = host.commit_state(instance, CommitScope::Final).await
            && let Some(log) = self.log.get()
        {
            let text = format!("changes that it has not confirmed to anyone are dropped: {error}");
            log.write(LogStream::Host, text);
        }
    }
}

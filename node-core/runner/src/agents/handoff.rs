//! State hand-off of agents: exports, restores and merges their state.
//!
//! In a *hand-off*, an agent moves to another node together with its state. The old instance is
//! suspended: new calls wait, calls in progress finish, and the state is exported. The new instance
//! restores that state before it accepts calls. A running instance also exports *checkpoints*, from
//! which the agent can continue after a crash. For an agent with a data folder, snapshots of the
//! folder take the place of the exported state.

use std::{sync::Arc, time::Duration};

use covey_types::agent::{AgentState, ExitReason, LogStream};
use tokio::time::{Instant, sleep, timeout_at};

use crate::{
    call::LocalCallError,
    event::HostEvent,
    runtime::{
        agent::{InstanceRuntime, RunningAgent},
        data::follow_folder,
        handoff::HandOffState,
        host_state::HostInner,
        mailbox::PendingMerge,
    },
};

/// Error text for an endpoint that is asked to export or restore a state.
const NO_STATE: &str = "an endpoint has no state";

/// Maximum length in bytes of the reason for a failed export, which is sent to all nodes.
const MAX_FAULT_LEN: usize = 500;

/// Result of offering a state to merge.
enum MergeOfferResult {
    /// This kind of agent cannot merge states.
    Ignored,
    /// The offer went to the program's mailbox, which queued or rejected it.
    Delivered(Result<PendingMerge, LocalCallError>),
}

impl MergeOfferResult {
    /// Waits until the agent has merged the state, or returns the reason why it has not.
    async fn wait_for_result(self) -> Result<(), String> {
        let pending_merge = match self {
            Self::Ignored => return Err("this kind of agent cannot merge states".to_owned()),
            Self::Delivered(delivery) => delivery.map_err(|error| error.to_string())?,
        };

        match pending_merge.await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) => Err(error.to_string()),
            Err(_ended) => Err(LocalCallError::Crashed.to_string()),
        }
    }
}

impl RunningAgent {
    /// Exports the current state. `is_final` tells a program that a move or a stop follows.
    pub(super) async fn snapshot(&self, is_final: bool) -> Result<AgentState, String> {
        match &self.runtime {
            InstanceRuntime::Builtin(agent) => Ok(agent.state()),
            InstanceRuntime::Process(mailbox) => mailbox.snapshot(is_final).await,
            InstanceRuntime::Endpoint(_) => Err(NO_STATE.to_owned()),
        }
    }

    /// Offers a state to merge into the agent's own; builtin agents do not support merging.
    fn offer(&self, state: &AgentState) -> MergeOfferResult {
        match &self.runtime {
            InstanceRuntime::Builtin(_) | InstanceRuntime::Endpoint(_) => MergeOfferResult::Ignored,
            InstanceRuntime::Process(mailbox) => MergeOfferResult::Delivered(mailbox.merge(state)),
        }
    }

    /// Restores a state.
    async fn restore(&self, state: &AgentState) -> Result<(), String> {
        match &self.runtime {
            InstanceRuntime::Builtin(agent) => agent.restore(state),
            InstanceRuntime::Process(mailbox) => mailbox.restore(state).await,
            InstanceRuntime::Endpoint(_) => Err(NO_STATE.to_owned()),
        }
    }
}

/// Suspends an instance and reports the result to the node.
pub(super) async fn suspend(host: Arc<HostInner>, agent: Arc<RunningAgent>) {
    let instance = &agent.instance;
    if let Some(folder) = &agent.folder {
        return folder.hand_over(instance);
    }

    let Some(handoff) = &instance.handoff else { return };

    let result = match handoff.hold() {
        Some(suspension) => {
            let Some(result) = export_when_idle(&host, &agent, handoff).await else {
                return;
            };
            // The instance has resumed or begun to stop meanwhile.
            if !handoff.is_current(suspension) {
                return;
            }

            handoff.mark_reported(suspension);
            result
        }
        None => Err("the agent accepts no calls".to_owned()),
    };

    let name = instance.name.clone();
    let epoch = instance.epoch;
    host.emit(HostEvent::Suspended { name, epoch, result }).await;
}

/// Asks an instance to merge the state of a duplicate: a second instance of the same agent, which
/// had to give way to this one.
///
/// The offer is delivered like a call, so the next exported state includes the merge. The exception
/// is a suspended instance, which holds the offer back like any other call.
pub(super) async fn merge(agent: Arc<RunningAgent>, state: AgentState) {
    let instance = &agent.instance;
    let Some(handoff) = &instance.handoff else { return };
    let deadline = Instant::now() + Duration::from_millis(instance.limits.handle_ms);

    // `admit` waits until the agent accepts calls. The agent may be suspended again before the
    // offer is delivered, in which case the loop goes back to waiting.
    let result = loop {
        if let Err(error) = handoff.admit(deadline).await {
            break Err(error.to_string());
        }
        if let Some(offer) = handoff.try_deliver(|| agent.offer(&state)) {
            break offer.wait_for_result().await;
        }
    };

    if let Err(reason) = result {
        tracing::debug!(agent = %instance.name, reason, "agent did not merge a state");
    }
}

/// Stops an instance after a last export of its state, so that no answered call is lost.
pub(super) async fn stop(host: Arc<HostInner>, agent: Arc<RunningAgent>, grace: Duration) {
    let instance = &agent.instance;
    if agent.folder.is_some() {
        // The state of an agent with a data folder is the snapshot that is taken after the program
        // has ended.
        return instance.stop(grace);
    }

    // The export and the stop share the grace period. If the export times out, is interrupted or
    // fails, the instance stops without it.
    let deadline = Instant::now() + grace;
    if let Some(handoff) = &instance.handoff
        && handoff.needs_last_export()
    {
        handoff.hold();
        if let Ok(Some(Ok(state))) =
            timeout_at(deadline, export_when_idle(&host, &agent, handoff)).await
        {
            let name = instance.name.clone();
            let epoch = instance.epoch;
            host.emit(HostEvent::Snapshot { name, epoch, state }).await;
        } else {
            let text = "stops without a last snapshot: the latest changes to its state are lost";
            host.logs
                .reopen(&instance.name)
                .write(LogStream::Host, text.to_owned());
        }
    }

    instance.stop(deadline.saturating_duration_since(Instant::now()));
}

/// Restores the state of a new instance, then exports checkpoints until the instance ends.
pub(super) async fn run_handoff(host: Arc<HostInner>, agent: Arc<RunningAgent>) {
    tokio::select! {
        () = restore_and_checkpoint(&host, &agent) => {}
        () = agent.instance.ended() => {}
    }
}

/// Does the work of `run_handoff`, which cancels it when the instance ends.
async fn restore_and_checkpoint(host: &HostInner, agent: &RunningAgent) {
    let instance = &agent.instance;
    let Some(handoff) = &instance.handoff else { return };
    if let Some(folder) = &agent.folder {
        return follow_folder(host, instance, folder, handoff).await;
    }

    let name = instance.name.clone();
    let epoch = instance.epoch;
    handoff.ready().await;
    host.emit(HostEvent::Warm { name: name.clone(), epoch }).await;

    // `Warm` tells the node that the instance is ready for its state. The node then supplies
    // the state to begin with, if there is one.
    if let Some(state) = handoff.wait_for_state().await {
        if let Err(error) = agent.restore(&state).await {
            let error = format!("its state could not be restored: {error}");
            return instance.kill(ExitReason::NotStarted { error });
        }

        // After a failover only one copy is left, so even an idle agent needs a checkpoint.
        handoff.mark_changed();
    }

    // With its state restored, the instance may accept calls.
    if let InstanceRuntime::Process(mailbox) = &agent.runtime {
        mailbox.send_ready();
    }
    if !handoff.open() {
        return;
    }
    host.emit(HostEvent::Started { name, epoch }).await;

    export_checkpoints(host, agent, handoff).await;
}

/// Exports the state after each interval in which it may have changed. Never returns.
async fn export_checkpoints(host: &HostInner, agent: &RunningAgent, handoff: &HandOffState) {
    let instance = &agent.instance;
    let name = &instance.name;
    let epoch = instance.epoch;
    let mut checkpointed_count = 0;

    loop {
        sleep(handoff.checkpoint_interval).await;
        if !handoff.is_open() {
            continue;
        }

        // Both are read before the export, so that a change during the export causes another one.
        let completed_count = handoff.completed_messages(|| instance.pending_messages());
        let has_changed = handoff.take_changed();
        if completed_count == checkpointed_count && !has_changed {
            continue;
        }

        match export(host, agent, handoff).await {
            Ok(state) if handoff.is_open() => {
                checkpointed_count = completed_count;
                host.emit(HostEvent::Snapshot { name: name.clone(), epoch, state })
                    .await;
            }
            // The agent was suspended or stopped meanwhile. Both export a newer state, which this
            // one must not replace. The checkpoint is due again if the agent resumes.
            Ok(_) => handoff.mark_changed(),
            Err(_reported) => {}
        }
    }
}

/// Lets the calls in progress finish, and exports the state; `None` if the agent ended meanwhile.
/// New calls must be held back.
async fn export_when_idle(
    host: &HostInner,
    agent: &RunningAgent,
    handoff: &HandOffState,
) -> Option<Result<AgentState, String>> {
    let wait_and_export = async {
        loop {
            // Subscribing before the check ensures that the end of the last call is not missed.
            let idle = handoff.idle.notified();
            tokio::pin!(idle);
            idle.as_mut().enable();

            if agent.instance.pending_messages() == 0 {
                break;
            }
            idle.await;
        }
        export(host, agent, handoff).await
    };

    tokio::select! {
        state = wait_and_export => Some(state),
        () = agent.instance.ended() => None,
    }
}

/// Exports the state. A failure goes to the agent's log, and makes the agent unhealthy until one of
/// the following checkpoints succeeds.
async fn export(
    host: &HostInner,
    agent: &RunningAgent,
    handoff: &HandOffState,
) -> Result<AgentState, String> {
    // Calls are held back only for a move or a stop.
    let is_final = !handoff.is_open();
    let error = match agent.snapshot(is_final).await {
        Ok(state) if state.len() <= AgentState::MAX_LEN => {
            handoff.record_export(None);
            return Ok(state);
        }
        Ok(state) => {
            format!("the state has {} bytes, and the limit is {}", state.len(), AgentState::MAX_LEN)
        }
        Err(error) => error,
    };

    let name = &agent.instance.name;
    let mut fault = format!("its state cannot be saved: {error}");
    fault.truncate(fault.floor_char_boundary(MAX_FAULT_LEN));
    if handoff.record_export(Some(fault.clone())) {
        tracing::warn!(agent = %name, fault, "agent exported no state");
        host.logs.reopen(name).write(LogStream::Host, fault);
    }

    handoff.mark_changed();
    Err(error)
}

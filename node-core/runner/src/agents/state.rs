//! The state of a running agent: restores it, exports it, and holds answers until it is saved.
//!
//! An incremental program sends its changes by itself. Any other program is asked for its whole
//! state after each answer, and a built-in agent gives it within the call.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use covey_types::agent::{ExitReason, LogStream};
use tokio::time::{Instant, sleep, timeout_at};

use crate::{
    call::{LocalCall, LocalCallError},
    runtime::{
        agent::{InstanceRuntime, RunningAgent},
        builtin::Builtins,
        host_state::HostInner,
        mailbox::ExportKind,
        state::{Direction, KeyedCall, SavedState},
    },
};

/// Delay of an export that no answer waits for. It bounds their cost for a busy subscriber.
const EXPORT_DELAY: Duration = Duration::from_millis(250);

/// Gives a new instance its state and its unfinished notices. Returns `false` if it has to end.
pub(super) async fn restore(host: &HostInner, agent: &RunningAgent) -> bool {
    let instance = &agent.instance;
    let Some(state) = &instance.state else { return true };

    let result = match (&agent.runtime, state.current()) {
        (InstanceRuntime::Builtin(builtin), Some(saved)) => builtin.restore(&saved),
        (InstanceRuntime::Process(mailbox), Some(saved)) => {
            mailbox.restore(&saved).await.map_err(|error| error.to_string())
        }
        (InstanceRuntime::Endpoint(_), _) | (_, None) => Ok(()),
    };
    if let Err(error) = result {
        // An instance that is being stopped gets no state, which is no fault of the agent.
        if !instance.is_stopping() {
            // The program's own words go only to its log, because every member gets the reason.
            host.logs.reopen(&instance.name).write(LogStream::Log, error);
            let error = "its state could not be restored".to_owned();
            instance.kill(ExitReason::NotStarted { error });
        }
        return false;
    }

    if let InstanceRuntime::Process(mailbox) = &agent.runtime {
        mailbox.send_ready();
        mailbox.deliver_mail(&instance.backlog, state.mail(Direction::Incoming));
    }
    true
}

/// Sends the notices and publications that an earlier instance has saved, but may not have sent.
/// Then exports the changes that no answer waits for. Never returns.
pub(super) async fn follow(host: &HostInner, agent: &RunningAgent, unsent: &[u64]) {
    let instance = &agent.instance;
    let Some(state) = &instance.state else {
        return std::future::pending().await;
    };

    for (number, mail) in state.mail(Direction::Outgoing) {
        // Later mail is that of this instance, which sends it itself.
        if !unsent.contains(&number) || state.gate.pass().await.is_err() {
            break;
        }

        let node = &host.programs.agent_api;
        if let Err(error) = node
            .request(instance.identity(), &mail.method, mail.params(), None)
            .await
        {
            let text =
                format!("{} of its last instance has failed: {}", mail.method, error.message);
            host.logs.reopen(&instance.name).write(LogStream::Host, text);
        }
        state.finish_mail(number);
    }

    let mut logged = None;
    loop {
        state.export_due.notified().await;
        let fault = state.fault();
        if let Some(cause) = fault.as_ref().filter(|_| fault != logged) {
            tracing::warn!(agent = %instance.name, "agent exported no state");
            let text = format!("its state cannot be saved: {cause}");
            host.logs.reopen(&instance.name).write(LogStream::Host, text);
        }
        logged = fault;
        sleep(EXPORT_DELAY).await;

        // A failure asks for the next export by itself.
        let _failed = export(agent, state, ExportKind::Running).await;
        state.save_rest();
        // An export overtakes the notices that still wait.
        if !instance.backlog.is_empty() && is_asked_for_state(agent) {
            state.export_due.notify_one();
        }
    }
}

/// Returns `true` unless the agent is a program that sends the changes of its state by itself.
fn is_asked_for_state(agent: &RunningAgent) -> bool {
    !matches!(&agent.runtime, InstanceRuntime::Process(mailbox) if mailbox.is_incremental())
}

/// Handles a call to a built-in agent, and takes its state along with the call's key.
pub(super) fn call_builtin(
    builtin: &Builtins,
    state: &SavedState,
    call: &LocalCall,
) -> Option<Result<Bytes, LocalCallError>> {
    let _step = state.atomically();
    let result = builtin.handle(&call.method, &call.params)?;

    if let Some(keyed) = KeyedCall::of(call) {
        state.answer_before_export(keyed, result.clone(), 0);
    }
    Some(export_builtin(builtin, state).and(result))
}

fn export_builtin(builtin: &Builtins, state: &SavedState) -> Result<(), LocalCallError> {
    let fault = state.export(u64::MAX, &builtin.state().0, Vec::new()).err();
    state
        .record_export(fault.map(|fault| fault.to_string()))
        .map_or(Ok(()), Err)
}

/// Waits until an answer may leave.
pub(super) async fn release(state: &SavedState, call: &LocalCall) -> Result<(), LocalCallError> {
    let saved = async { state.gate.pass().await.map_err(|_unsaved| LocalCallError::Crashed) };

    if call.start_signal.is_some() {
        return saved.await;
    }
    timeout_at(call.deadline, saved)
        .await
        .unwrap_or(Err(LocalCallError::TimedOut))
}

/// Waits until all that the agent has changed so far is safe, for a response at its own port.
pub(super) async fn save_all(agent: &RunningAgent) -> bool {
    let Some(state) = &agent.instance.state else {
        return false;
    };

    if let InstanceRuntime::Process(mailbox) = &agent.runtime
        && mailbox.is_incremental()
    {
        // A program that is stopping takes no request, and sends its changes before its end.
        if mailbox.flush().await.is_err() {
            agent.instance.ended().await;
            if !mailbox.has_finished_notices() {
                return false;
            }
        }
    } else if export(agent, state, ExportKind::Running).await.is_err() {
        return false;
    }

    state.gate.pass().await.is_ok()
}

/// Stops an instance. One that does not send its changes first finishes its messages, and exports.
pub(super) async fn stop(host: Arc<HostInner>, agent: Arc<RunningAgent>, grace: Duration) {
    let instance = &agent.instance;
    let deadline = Instant::now() + grace;

    if let Some((state, handoff)) = instance.state.as_ref().zip(instance.handoff.as_ref())
        && is_asked_for_state(&agent)
        && handoff.hold()
    {
        let last_export = async {
            instance.backlog.emptied().await;
            export(&agent, state, ExportKind::Final).await
        };
        if !matches!(timeout_at(deadline, last_export).await, Ok(Ok(()))) {
            let text = "stops without a last snapshot: it keeps the state of its last answer";
            host.logs
                .reopen(&instance.name)
                .write(LogStream::Host, text.to_owned());
        }
    }

    instance.stop(deadline.saturating_duration_since(Instant::now()));
}

/// Takes the whole state from an agent that does not send its changes.
async fn export(
    agent: &RunningAgent,
    state: &SavedState,
    kind: ExportKind,
) -> Result<(), LocalCallError> {
    match &agent.runtime {
        InstanceRuntime::Process(mailbox) if !mailbox.is_incremental() => {
            mailbox.export(kind).await
        }
        InstanceRuntime::Builtin(builtin) => {
            let _step = state.atomically();
            export_builtin(builtin, state)
        }
        InstanceRuntime::Process(_) | InstanceRuntime::Endpoint(_) => Ok(()),
    }
}

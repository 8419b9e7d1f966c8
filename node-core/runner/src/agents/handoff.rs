//! Start and hand-off of an agent that has a state or a data folder.
//!
//! In a *hand-off*, an agent moves to another node. The old instance ends, and its last snapshot is
//! what the new one starts from. Calls wait at their callers meanwhile.

use std::sync::Arc;

use super::state;
use crate::{
    event::HostEvent,
    runtime::{agent::RunningAgent, host_state::HostInner, state::Direction},
};

/// Ends an instance that moves. Its folder reports the last snapshot as [`HostEvent::Suspended`].
pub(super) async fn suspend(host: Arc<HostInner>, agent: Arc<RunningAgent>) {
    let Some(folder) = &agent.folder else { return };

    let grace = folder.begin_move();
    state::stop(host, agent, grace).await;
}

/// Lets a new instance accept calls once it has its data, and snapshots that until it ends.
pub(super) async fn run_handoff(host: Arc<HostInner>, agent: Arc<RunningAgent>) {
    let instance = &agent.instance;
    let Some((handoff, folder)) = instance.handoff.as_ref().zip(agent.folder.as_ref()) else {
        return;
    };

    let start = async {
        handoff.ready().await;
        let mail = instance
            .state
            .iter()
            .flat_map(|state| state.mail(Direction::Outgoing));
        let unsent: Vec<u64> = mail.map(|(number, _)| number).collect();
        if !state::restore(&host, &agent).await || !handoff.open() {
            return;
        }

        host.emit(HostEvent::Started { name: instance.name.clone(), epoch: instance.epoch })
            .await;
        folder.mark_started();
        state::follow(&host, &agent, &unsent).await;
    };

    tokio::select! {
        _ = async { tokio::join!(start, folder.follow(&host, instance)) } => {}
        () = instance.ended() => {}
    }
}

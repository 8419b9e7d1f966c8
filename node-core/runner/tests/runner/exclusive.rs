//! Programs of exclusive agents, which run no longer than their leases.

use std::{sync::Arc, time::Duration};

use covey_os::clock;
use covey_runner::HostEvent;
use covey_types::{Epoch, agent::ExitReason};

use crate::support::{World, name, python};

/// Duration of a lease; longer than a program takes to start.
const LEASE: Duration = Duration::from_secs(4);

#[tokio::test]
async fn program_is_killed_at_the_end_of_its_lease() {
    // A stall of this process lengthens one measurement, but a late kill lengthens all.
    let mut delays: Vec<Duration> = Vec::new();
    while delays.iter().all(|delay| *delay >= Duration::from_millis(500)) {
        assert!(delays.len() < 3, "{delays:?}");
        delays.push(measure_kill_delay().await);
    }
}

/// Returns the time from the end of a lease to the report that its program was killed.
async fn measure_kill_delay() -> Duration {
    let mut world = World::new();
    let agent = name("keeper");
    world.host.extend_lease(&agent, clock::uptime() + LEASE).await;
    world.host.start_exclusive(Arc::new(python("keeper")), Epoch(1), 7);
    assert_eq!(world.event().await, HostEvent::Started { name: agent.clone(), epoch: Epoch(1) });
    let lease_end = clock::uptime() + LEASE;
    world.host.extend_lease(&agent, lease_end).await;

    let exit = world.exit().await;

    assert_eq!(exit.reason, ExitReason::Killed { signal: 9 });
    clock::uptime()
        .checked_sub(lease_end)
        .expect("the agent ended before its lease expired")
}

#[tokio::test]
async fn program_is_not_started_after_the_end_of_its_lease() {
    let mut world = World::new();
    world.host.extend_lease(&name("keeper"), clock::uptime()).await;

    world.host.start_exclusive(Arc::new(python("keeper")), Epoch(1), 7);

    let error = "the lease of the agent has expired".to_owned();
    assert_eq!(world.exit().await.reason, ExitReason::NotStarted { error });
}

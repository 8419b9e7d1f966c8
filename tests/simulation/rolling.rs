//! Rolling restart of all nodes under constant calls to stateful agents.

use std::{collections::BTreeMap, time::Duration};

use covey_node_logic::Command;
use covey_simulator::{World, invariant::Violation, network::LinkQuality, workload};
use covey_types::{
    Name,
    agent::{AgentSpec, Handoff},
};

use crate::harness::{all_run, each_seed, name, settle, setup, start_agent};

const COUNTERS: usize = 12;
/// Overloaded machine: one message in ten is lost.
const BUSY_LINK: LinkQuality =
    LinkQuality { loss: 100, duplication: 50, spikes: 20, ..LinkQuality::CALM };
/// Maximum time until a changed count is replicated.
const REPLICATION_TIME: Duration = Duration::from_secs(2);
/// Maximum duration of a graceful leave.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(15);

/// Under loss of gossip, no agent that was handed over is started again from an older snapshot.
#[test]
fn rolling_restart_keeps_every_count_for_every_seed() {
    each_seed("rolling::rolling_restart", 0..1_000, restart);
}

/// Restarts every node in turn and checks every count.
pub(crate) fn restart(seed: u64) -> Result<(), Violation> {
    let mut setup = setup(seed, 4);
    setup.link_quality = if seed.is_multiple_of(3) {
        LinkQuality::FAIR
    } else {
        BUSY_LINK
    };
    let mut world = World::cluster(setup);
    let counters: Vec<Name> = (0..COUNTERS).map(|n| name(&format!("counter-{n}"))).collect();
    for counter in &counters {
        let handoff = Handoff::STATE;
        start_agent(&mut world, 0, AgentSpec { handoff, ..workload::spec(counter.clone()) });
    }
    assert!(all_run(&mut world, &counters, Duration::from_secs(20)));
    let mut counts = BTreeMap::new();

    for index in 0..4 {
        let ticket = world.command(index, Command::Leave);
        let end = world.now() + LEAVE_TIMEOUT;
        while world.reply(ticket).is_none() {
            call_all(&mut world, &counters, &mut counts)?;
            if world.now() > end {
                return Err(Violation::new("leaving", format!("n{index} does not leave")));
            }
        }
        world.kill(index);
        world.boot(index);
        for _ in 0..100 {
            call_all(&mut world, &counters, &mut counts)?;
        }
    }
    // The nodes must first replicate the last counts and acknowledge the snapshots. An
    // acknowledgement may be lost, too.
    world.run_for(REPLICATION_TIME);
    settle(&mut world, Duration::from_secs(20))?;
    call_all(&mut world, &counters, &mut counts)
}

/// Calls every counter from the next live node, and checks the response.
fn call_all(
    world: &mut World,
    counters: &[Name],
    counts: &mut BTreeMap<Name, u64>,
) -> Result<(), Violation> {
    let live: Vec<usize> = world.live().map(|(index, _)| index).collect();
    for (turn, counter) in counters.iter().enumerate() {
        let count = counts.entry(counter.clone()).or_default();
        if let Some(answer) = world.call(live[turn % live.len()], counter) {
            *count += 1;
            if answer != *count {
                let details =
                    format!("{counter} is at {answer}, not {count}, at {:?}", world.now());
                return Err(Violation::new("no count is lost", details));
            }
        }
    }
    world.run_for(Duration::from_millis(20));
    Ok(())
}

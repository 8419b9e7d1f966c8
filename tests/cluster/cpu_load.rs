//! Failure detection under full CPU load: a slow node does not count as down.

use std::{
    hint::spin_loop,
    sync::atomic::{AtomicBool, Ordering},
    thread::{self, available_parallelism},
    time::Duration,
};

use covey_cluster::{
    Cluster, StopOnDrop,
    api::{EventKind, Name, NodeId},
    bystander, hold,
};

/// Default duration of the load: three timeouts of the failure detector. `COVEY_BUSY_MINUTES`
/// overrides the duration.
const DEFAULT_LOAD_DURATION: Duration = Duration::from_secs(20);
const AGENTS: usize = 12;

/// Runs two busy threads per CPU, and expects that no agent moves and no member is reported down.
#[test]
fn cpu_load_causes_no_failover_and_no_false_death() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    for number in 0..AGENTS {
        cluster.run(bystander(&format!("agent-{number}")));
    }
    let placements_before = placements(&cluster);

    let should_stop = AtomicBool::new(false);
    thread::scope(|scope| {
        for _ in 0..2 * available_parallelism().map_or(2, usize::from) {
            scope.spawn(|| {
                while !should_stop.load(Ordering::Relaxed) {
                    spin_loop();
                }
            });
        }
        let _stop_guard = StopOnDrop(&should_stop);
        hold(load_duration());
    });

    cluster.await_all();
    assert_eq!(placements(&cluster), placements_before);
    for node in &cluster.nodes {
        let deaths = node.events(|event| matches!(event, EventKind::MemberDown { .. }));
        assert_eq!(deaths, [], "{}", node.name());
        let placements = node.events(|event| matches!(event, EventKind::AgentPlaced { .. }));
        assert_eq!(placements.len(), AGENTS, "{placements:?}");
        let count = node
            .events(|event| matches!(event, EventKind::MemberSuspected { .. }))
            .len();
        println!("{} knows of {count} suspicions", node.name());
    }
}

/// Returns the id, the node and the restart count of each agent, as the first node reports them.
fn placements(cluster: &Cluster) -> Vec<(Name, Option<NodeId>, u32)> {
    let agents = (0..AGENTS).map(|number| cluster.nodes[0].agent(&format!("agent-{number}")));
    agents.map(|agent| (agent.id, agent.node, agent.restarts)).collect()
}

/// Returns the duration of the CPU load.
fn load_duration() -> Duration {
    let Some(value) = std::env::var_os("COVEY_BUSY_MINUTES") else {
        return DEFAULT_LOAD_DURATION;
    };
    let minutes = value
        .to_str()
        .and_then(|text| text.parse().ok())
        .filter(|minutes| *minutes > 0);
    let minutes: u64 =
        minutes.unwrap_or_else(|| panic!("COVEY_BUSY_MINUTES={} is not a number", value.display()));
    Duration::from_mins(minutes)
}

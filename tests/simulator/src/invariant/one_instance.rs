//! Every agent that should run has exactly one instance, on the node that is reported. No other
//! agent has an instance.

use std::collections::BTreeSet;

use covey_types::{Name, agent::AgentPhase};

use crate::{host::InstanceState, invariant::Violation, world::World};

const NAME: &str = "one copy";

/// Checks the invariant against the actual instances of the hosts.
///
/// # Errors
///
/// The first agent with a surplus, missing or misreported instance.
pub fn check(world: &World) -> Result<(), Violation> {
    let mut expected_agents = BTreeSet::new();
    for (index, process) in world.live() {
        for view in process.node.agents() {
            let has_ended = matches!(view.phase, Some(AgentPhase::Failed | AgentPhase::Finished));
            if view.should_run && !has_ended {
                let host = view.node.and_then(|node| world.index(node));
                let machines = machines_with_instance(world, &view.id);
                if machines != host.into_iter().collect::<Vec<_>>()
                    || view.phase != Some(AgentPhase::Running)
                {
                    let message = format!(
                        "{} runs on {machines:?}; n{index} reports {:?} on {host:?}",
                        view.id, view.phase
                    );
                    return Err(Violation::new(NAME, message));
                }
                expected_agents.insert(view.id);
            }
        }
    }
    let strays: BTreeSet<_> = world.running().difference(&expected_agents).cloned().collect();
    if strays.is_empty() {
        return Ok(());
    }
    Err(Violation::new(NAME, format!("{strays:?} are running, but should be stopped")))
}

/// Returns the machines that have an instance of an agent. A machine whose instance is not in the
/// state `Running` is listed twice, which makes `check` fail: that instance has not settled.
fn machines_with_instance(world: &World, name: &Name) -> Vec<usize> {
    let instances = world.live().flat_map(|(index, process)| {
        process
            .host
            .instances()
            .filter(|(instance_name, _, _)| *instance_name == name)
            .flat_map(move |(_, _, state)| {
                vec![index; if state == InstanceState::Running { 1 } else { 2 }]
            })
            .collect::<Vec<_>>()
    });
    instances.collect()
}

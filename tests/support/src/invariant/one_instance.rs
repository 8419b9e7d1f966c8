//! Every wanted agent has exactly one instance, on the reported node, and all other agents have
//! none.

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
    let mut wanted = BTreeSet::new();
    for (index, process) in world.live() {
        for view in process.node.agents() {
            let parked = matches!(view.phase, Some(AgentPhase::Failed | AgentPhase::Finished));
            if view.should_run && !parked {
                let holder = view.node.and_then(|node| world.index(node));
                let runs = truly(world, &view.id);
                if runs != holder.into_iter().collect::<Vec<_>>()
                    || view.phase != Some(AgentPhase::Running)
                {
                    let found = format!(
                        "{} runs on {runs:?}; n{index} says {:?} on {holder:?}",
                        view.id, view.phase
                    );
                    return Err(Violation::new(NAME, found));
                }
                wanted.insert(view.id);
            }
        }
    }
    let strays: BTreeSet<_> = world.running().difference(&wanted).cloned().collect();
    if strays.is_empty() {
        return Ok(());
    }
    Err(Violation::new(NAME, format!("nobody wants {strays:?}, and they run")))
}

/// Machines with an instance of an agent. An instance that does not run counts twice, for it will
/// end or start.
fn truly(world: &World, name: &Name) -> Vec<usize> {
    let instances = world.live().flat_map(|(index, process)| {
        process
            .host
            .instances()
            .filter(|(other, _, _)| *other == name)
            .flat_map(move |(_, _, boot_count)| {
                vec![index; if boot_count == InstanceState::Running { 1 } else { 2 }]
            })
            .collect::<Vec<_>>()
    });
    instances.collect()
}

//! Membership: every node is up, and every node reports every other node as alive.

use covey_node_logic::node::NodeState;

use crate::{invariant::Violation, world::World};

const NAME: &str = "membership agrees";

/// Checks the invariant.
///
/// # Errors
///
/// The first node with a different view.
pub fn check(world: &World) -> Result<(), Violation> {
    let machines = world.machines().len();
    for (index, process) in world.live() {
        let views = process.node.nodes();
        let alive_count = views.iter().filter(|view| view.state == NodeState::Alive).count();
        if alive_count != machines || views.len() != machines {
            let not_alive: Vec<_> = views
                .iter()
                .map(|view| (world.index(view.id), view.state))
                .filter(|(_, state)| *state != NodeState::Alive)
                .collect();
            let message = format!(
                "n{index} sees {alive_count} of {machines} nodes alive; others {not_alive:?}"
            );
            return Err(Violation::new(NAME, message));
        }
    }
    Ok(())
}

//! All nodes report the same owner of each name, and the owner is up.

use std::collections::{BTreeMap, BTreeSet};

use covey_node_logic::outbox::Route;
use covey_types::Name;

use crate::{invariant::Violation, world::World};

const NAME: &str = "one winner";

/// Checks the invariant.
///
/// # Errors
///
/// The first name with different owners, with an owner that is down, or with none although a single
/// node was granted the name.
pub fn check(world: &World) -> Result<(), Violation> {
    let routes: BTreeMap<usize, &BTreeMap<Name, Route>> = world
        .live()
        .map(|(index, process)| (index, &process.routes))
        .collect();
    let names: BTreeSet<&Name> = routes.values().flat_map(|routes| routes.keys()).collect();
    for name in names {
        let owners: BTreeMap<usize, Option<Route>> = routes
            .iter()
            .map(|(index, routes)| (*index, routes.get(name).copied()))
            .collect();
        let distinct_owners: BTreeSet<_> = owners
            .values()
            .map(|route| route.map(|route| (route.node, route.epoch)))
            .collect();
        if distinct_owners.len() != 1 {
            let message = format!("{name} goes to different nodes: {owners:?}");
            return Err(Violation::new(NAME, message));
        }
    }
    for (name, (machine, boot_count)) in world.oracle.undisputed() {
        let owner = routes.values().next().and_then(|routes| routes.get(name));
        let is_claimant_running =
            world.machine(machine).boot_count == boot_count && world.node(machine).is_some();
        if is_claimant_running && owner.map(|owner| owner.node) != Some(world.id(machine)) {
            let message = format!("n{machine} alone holds {name}, which goes to {owner:?}");
            return Err(Violation::new(NAME, message));
        }
    }
    Ok(())
}

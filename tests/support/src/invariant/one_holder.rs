//! At no moment two nodes believe that they hold a name exclusively; after settling, all nodes
//! report the same holder.

use std::collections::BTreeMap;

use covey_types::{Epoch, Name, NodeId};

use crate::{invariant::Violation, world::World};

const NAME: &str = "one holder";

/// Checks that each of `names` has at most one holder, at any moment. Returns machine and fencing
/// token of each holder.
///
/// # Errors
///
/// The first name with two holders.
pub fn check_now<'a>(
    world: &World,
    names: &'a [Name],
) -> Result<BTreeMap<&'a Name, (usize, u64)>, Violation> {
    let mut holders = BTreeMap::new();
    for name in names {
        let believe = |machine: usize| Some((machine, world.believed_token(machine, name)?));
        let all: Vec<(usize, u64)> = (0..world.machines().len()).filter_map(believe).collect();
        if let [_, _, ..] = all.as_slice() {
            let found = format!("{name} is held by {all:?} at {:?}", world.now());
            return Err(Violation::new(NAME, found));
        }
        holders.extend(all.first().map(|one| (name, *one)));
    }
    Ok(holders)
}

/// Checks that every node reports the holders that the Raft group granted.
///
/// # Errors
///
/// The first node with a different report.
pub fn check(world: &World) -> Result<(), Violation> {
    let granted: BTreeMap<&Name, (NodeId, Option<u64>)> = world
        .name_leases()
        .iter()
        .map(|(name, held)| (name, (held.node, Some(held.token))))
        .collect();
    for (machine, process) in world.live() {
        let reported: BTreeMap<&Name, (NodeId, Option<u64>)> = process
            .node
            .registry()
            .owners()
            .filter(|(_, owner)| owner.epoch == Epoch(0))
            .map(|(name, owner)| (name, (owner.node, owner.token)))
            .collect();
        if reported != granted {
            let found = format!("n{machine} says {reported:?}, agreed is {granted:?}");
            return Err(Violation::new(NAME, found));
        }
    }
    Ok(())
}

//! Two nodes never believe at the same time that they hold a name exclusively. Once the cluster has
//! settled, all nodes report the same holder.

use std::collections::BTreeMap;

use covey_types::{Epoch, Name, NodeId};

use crate::{invariant::Violation, world::World};

const NAME: &str = "one holder";

/// Checks that each of `names` has at most one holder, which must be true at every moment. Returns
/// the machine and the fencing token of each holder.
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
        let claim_of = |machine: usize| Some((machine, world.believed_token(machine, name)?));
        let claims: Vec<(usize, u64)> = (0..world.machines().len()).filter_map(claim_of).collect();
        if let [_, _, ..] = claims.as_slice() {
            let message = format!("{name} is held by {claims:?} at {:?}", world.now());
            return Err(Violation::new(NAME, message));
        }
        holders.extend(claims.first().map(|claim| (name, *claim)));
    }
    Ok(holders)
}

/// Checks that every node reports the holders that the Raft group granted.
///
/// # Errors
///
/// The first node with a different report.
pub fn check(world: &World) -> Result<(), Violation> {
    let granted_holders: BTreeMap<&Name, (NodeId, Option<u64>)> = world
        .name_leases()
        .iter()
        .map(|(name, lease)| (name, (lease.node, Some(lease.token))))
        .collect();
    for (machine, process) in world.live() {
        let reported_holders: BTreeMap<&Name, (NodeId, Option<u64>)> = process
            .node
            .registry()
            .owners()
            .filter(|(_, owner)| owner.epoch == Epoch(0))
            .map(|(name, owner)| (name, (owner.node, owner.token)))
            .collect();
        if reported_holders != granted_holders {
            let message = format!(
                "n{machine} reports {reported_holders:?}, the Raft group granted \
                 {granted_holders:?}"
            );
            return Err(Violation::new(NAME, message));
        }
    }
    Ok(())
}

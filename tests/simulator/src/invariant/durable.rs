//! Durability: acknowledged writes, or later ones, are on every disk, and all disks are equal.

use crate::{invariant::Violation, world::World};

const NAME: &str = "durable";

/// Checks the invariant.
///
/// # Errors
///
/// The first key that a disk lacks, holds in an older state, or holds with a different value than
/// another disk.
pub fn check(world: &World) -> Result<(), Violation> {
    let mut first = None;
    for machine in world.machines() {
        let shared = &machine.disk.shared;
        for (key, min_stamp) in world.oracle.written() {
            let stored_stamp = shared.get(key).map(|(stamp, _)| *stamp);
            if stored_stamp.is_none_or(|stored_stamp| stored_stamp < *min_stamp) {
                let message = format!(
                    "n{} holds {key:?} of {stored_stamp:?}, not of {min_stamp:?}",
                    machine.index
                );
                return Err(Violation::new(NAME, message));
            }
        }
        let (first_index, expected) = *first.get_or_insert((machine.index, shared));
        if shared != expected {
            let differing_keys: Vec<_> = expected
                .keys()
                .chain(shared.keys())
                .filter(|key| shared.get(key) != expected.get(key))
                .collect();
            let message = format!(
                "the disks of n{first_index} and n{} differ in {differing_keys:?}",
                machine.index
            );
            return Err(Violation::new(NAME, message));
        }
    }
    Ok(())
}

//! Replicas of a shard with equal versions have equal content, even during faults (R1).

use std::collections::BTreeMap;

use crate::{invariant::Violation, world::World};

const NAME: &str = "contiguous";

/// Checks the invariant, which holds at every moment.
///
/// # Errors
///
/// The first shard of which two nodes hold equal versions with different content.
pub fn check(world: &World) -> Result<(), Violation> {
    let mut first_replicas = BTreeMap::new();
    for (index, process) in world.live() {
        for holding in process.node.digest().nodes {
            for (kind, shard) in holding.shards.into_iter().enumerate() {
                let key = (holding.origin, holding.incarnation, kind, shard.version);
                let (first_index, hash) = *first_replicas.entry(key).or_insert((index, shard.hash));
                if hash != shard.hash {
                    let message = format!(
                        "n{first_index} and n{index} hold different changes of one {key:?}"
                    );
                    return Err(Violation::new(NAME, message));
                }
            }
        }
    }
    Ok(())
}

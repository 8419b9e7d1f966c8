//! Storage that is sharded by name, with one lock per shard. Threads rarely contend, because a
//! write blocks only the readers of one of 64 shards.

use std::{collections::HashMap, hash::BuildHasher as _};

use covey_types::Name;
use foldhash::fast::RandomState;

/// Hash map keyed by name. Names can come from other nodes, so the hasher is randomly seeded to
/// resist hash flooding.
pub type NameMap<V> = HashMap<Name, V, RandomState>;

const SHARDS: usize = 64;

/// Shards, selected by the hash of a name.
#[derive(Debug)]
pub struct Sharded<S> {
    hasher: RandomState,
    shards: [PaddedShard<S>; SHARDS],
}

/// Aligned to whole cache lines, so that a lock or counter does not slow adjacent shards.
#[derive(Debug, Default)]
#[repr(align(128))]
struct PaddedShard<S>(S);

impl<S: Default> Default for Sharded<S> {
    fn default() -> Self {
        let shards = std::array::from_fn(|_| PaddedShard::default());
        Self { hasher: RandomState::default(), shards }
    }
}

impl<S> Sharded<S> {
    /// Returns the shard of `name`.
    #[expect(
        clippy::indexing_slicing,
        clippy::cast_possible_truncation,
        reason = "the index is below SHARDS, which any usize holds"
    )]
    pub fn shard_for(&self, name: &Name) -> &S {
        let index = self.hasher.hash_one(name) % SHARDS as u64;
        &self.shards[index as usize].0
    }

    /// Returns all shards.
    pub fn iter(&self) -> impl Iterator<Item = &S> {
        self.shards.iter().map(|shard| &shard.0)
    }
}

//! An operator that is no reader of a secret does not become one by a lie.

use std::sync::Arc;

use covey_node_logic::{
    Command,
    message::GossipDelta,
    records::{SealedSecret, SharedKey, SharedValue, SharedWrite},
};
use covey_simulator::World;
use covey_types::{
    Wall,
    audience::Audience,
    secret::{SecretName, SecretValue},
};

use super::{TIMEOUT, agree, fresh_stamp, node, run, send, signed};
use crate::harness::setup;

/// Machine 1 is the operator, and machines 0 and 2 are admins.
#[test]
fn operator_that_deletes_or_replaces_a_secret_cannot_read_its_next_value() {
    for (replaces, admin) in [(false, 0), (true, 0), (false, 2), (true, 2)] {
        let mut world = World::cluster(setup(1, 3));
        let name = SecretName::new("API_TOKEN").unwrap();
        let value = SecretValue::new("correct horse".to_owned()).unwrap();
        let set =
            |audience| Command::SetSecret { name: name.clone(), value: value.clone(), audience };
        let (liar, readers) = (world.id(1), Audience::Only([world.id(2)].into()));
        run(&mut world, 0, set(Some(readers)));
        assert!(world.run_until(TIMEOUT, |world| agree(world, [0, 1, 2])));
        let own_secret = SealedSecret { owner: liar, at: Wall(1), version: 1, sealed: Vec::new() };
        let lie = if replaces {
            SharedValue::Secret(Arc::new(own_secret))
        } else {
            SharedValue::Deleted
        };
        let own_list = SharedValue::SecretReaders(Arc::new(Audience::Operators));
        let (key, stamp) = (SharedKey::Secret(name.clone()), fresh_stamp(&world, 1));
        let writes = [(key.clone(), lie), (SharedKey::SecretReaders(name.clone(), liar), own_list)]
            .map(|(key, value)| signed(&world, 1, SharedWrite::new(key, stamp, value)));
        send(&mut world, 1, admin, GossipDelta::Shared(writes.to_vec()));
        assert_eq!(node(&world, admin).shared().stamp(&key), Some(stamp));

        run(&mut world, admin, set(None));

        assert!(world.run_until(TIMEOUT, |world| agree(world, [0, 1, 2])));
        let can_read =
            |index| node(&world, index).open_secrets(std::slice::from_ref(&name)).is_ok();
        assert_eq!([0, 1, 2].map(can_read), [true, false, true], "{replaces}, {admin}");
    }
}

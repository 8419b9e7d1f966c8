//! CRDTs without a network: nodes write, lose unsynced changes, and exchange the synced ones.

mod clocks;
mod counters;
mod model;
mod site;
mod variables;

use covey_types::ids::Name;

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

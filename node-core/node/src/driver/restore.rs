//! State of a starting node: its stored state, and the options that change it.

use covey_cluster_logic::settings::Values;
use covey_node_logic::{
    Command, Node, Restore,
    node::{Machine, StoredState},
    pairing::PairingSettings,
    records::Profile,
};
use covey_os::{clock::Clock, entropy};
use covey_types::Incarnation;
use ed25519_dalek::SigningKey;

use super::{StartError, default_name};
use crate::StartOptions;

/// Restores the node from its last state, and starts its clock.
pub(crate) fn restore_node(
    options: &StartOptions,
    stored: StoredState,
    key: SigningKey,
    incarnation: Incarnation,
    machine: Machine,
    values: &Values,
) -> Result<(Clock, Node), StartError> {
    let default_name = options.name.clone().unwrap_or_else(default_name::of_this_machine);
    let host_name = options.name.is_none().then(|| default_name.clone());
    let restore = Restore {
        key,
        seed: entropy::bytes()?,
        default_name,
        stored: StoredState { incarnation, ..stored },
        retention: options.retention(),
        machine: with_configured_limits(Machine { host_name, ..machine }, values),
        pairing: PairingSettings { join_key: options.join_key.as_ref().map(|link| link.key) },
    };
    let clock = Clock::start();
    let node = Node::new(clock.now(), restore);
    Ok((clock, node))
}

/// Adds the configured weight and limits to the description of the machine.
fn with_configured_limits(machine: Machine, values: &Values) -> Machine {
    let weight = u8::try_from(values.weight).unwrap_or(u8::MAX);
    Machine { weight, max_agents: values.max_agents, ask: values.market_ask, ..machine }
}

/// Returns the settings that differ from the node's stored profile, as commands of the owner, so
/// that they are persisted and published like any other change.
pub(crate) fn profile_commands(options: &StartOptions, profile: Option<&Profile>) -> Vec<Command> {
    let name =
        options.name.clone().filter(|name| profile.is_some_and(|profile| profile.name != *name));
    let labels = options
        .labels
        .clone()
        .filter(|labels| profile.map_or(!labels.is_empty(), |profile| profile.labels != *labels));
    let programs = options
        .programs
        .filter(|programs| profile.and_then(|profile| profile.programs) != Some(*programs));
    let stored_portable = profile.and_then(|profile| profile.whereabouts.portable);
    let portable = options.portable.filter(|portable| stored_portable != Some(*portable));
    [
        name.map(|name| Command::Rename { name }),
        labels.map(|labels| Command::SetLabels { labels }),
        programs.map(|programs| Command::SetPrograms { programs }),
        portable.map(|portable| Command::SetPortable { portable: Some(portable) }),
    ]
    .into_iter()
    .flatten()
    .collect()
}

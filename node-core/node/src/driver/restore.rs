//! Builds the state machine of a starting node from its stored state and its start options.
//!
//! The *profile* is the stored description of the node, such as its name and labels. Options that
//! differ from the profile become commands, which the event loop executes first.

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
    // `host_name` is set only if the name was derived from the host name, not chosen by the user.
    let host_name = if options.name.is_none() {
        Some(default_name.clone())
    } else {
        None
    };

    let restore = Restore {
        key,
        seed: entropy::bytes()?,
        default_name,
        stored: StoredState { incarnation, ..stored },
        retention: options.retention(),
        machine: with_configured_limits(Machine { host_name, ..machine }, values),
        pairing: PairingSettings { join_key: options.join_key.as_ref().map(|link| link.key) },
        is_temporary: options.is_temporary,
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

/// Returns a command for each start option that differs from the node's stored profile. By going
/// through commands, these changes are persisted and published as if the user had made them at
/// runtime.
pub(crate) fn profile_commands(options: &StartOptions, profile: Option<&Profile>) -> Vec<Command> {
    let mut commands = Vec::new();

    // A node without a profile gets the name from `restore_node`, as its default name.
    if let Some(name) = &options.name
        && let Some(profile) = profile
        && profile.name != *name
    {
        commands.push(Command::Rename { name: name.clone() });
    }

    if let Some(labels) = &options.labels {
        let has_changed = match profile {
            Some(profile) => profile.labels != *labels,
            None => !labels.is_empty(),
        };
        if has_changed {
            commands.push(Command::SetLabels { labels: labels.clone() });
        }
    }

    let stored_programs = profile.and_then(|profile| profile.programs);
    if let Some(programs) = options.programs
        && stored_programs != Some(programs)
    {
        commands.push(Command::SetPrograms { programs });
    }

    let stored_portable = profile.and_then(|profile| profile.whereabouts.portable);
    if options.portable.is_some() && options.portable != stored_portable {
        commands.push(Command::SetPortable { portable: options.portable });
    }

    commands
}

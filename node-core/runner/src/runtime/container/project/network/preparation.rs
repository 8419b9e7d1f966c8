//! Networks that a stack needs on a computer other than its home.
//!
//! A compose file says nothing about an external network but its name. A plan therefore records how
//! the network is set up on the home computer, and other computers create it from that record.
//!
//! A standby creates networks with subnets in advance. During a takeover, the engine would otherwise
//! hand these subnets to the default networks of whichever stacks start first.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
};

use covey_types::{
    NodeId,
    agent::{Project, ProjectNetwork},
};

use super::{RESERVATIONS, definition};
use crate::runtime::container::engine::{Engine, EngineError, NODE_LABEL};

/// Returns the settings of those networks among `names` that any computer could create. Networks
/// that don't exist are left out, and so are all if the engine does not answer.
pub async fn bridge_networks(names: &BTreeSet<String>) -> BTreeMap<String, ProjectNetwork> {
    let mut networks = BTreeMap::new();
    if names.is_empty() {
        return networks;
    }
    let Ok(engine) = Engine::find().await else {
        return networks;
    };

    for name in names {
        if let Ok(Some(existing)) = engine.find_network(name).await {
            networks.insert(name.clone(), definition::from_engine(&existing));
        }
    }

    networks.retain(|_, network| !network.belongs_to_computer());
    networks
}

/// Creates the missing networks of a project that are external, or have subnets.
pub(crate) async fn prepare(project: &Project, node: NodeId) -> io::Result<()> {
    let mut networks = project.used_networks();
    networks.retain(|_, it| it.external || (!it.subnets.is_empty() && !it.belongs_to_computer()));
    if networks.is_empty() || project.compose_name.is_none() {
        return Ok(());
    }

    // The lack of an engine is reported as a requirement of its own.
    let Ok(engine) = Engine::find().await else {
        return Ok(());
    };
    for (key, network) in networks {
        let network = definition::with_labels(network, key, project, node);
        create_in_advance(&engine, node, project, key, network)
            .await
            .map_err(io::Error::other)?;
    }

    Ok(())
}

async fn create_in_advance(
    engine: &Engine,
    node: NodeId,
    project: &Project,
    key: &str,
    mut network: ProjectNetwork,
) -> Result<(), EngineError> {
    let no_prefix = "";
    let name = project.network_name(no_prefix, key);
    let reservations = RESERVATIONS.lock().await;
    let wanted = required_definition(project, key, &name, &network);
    engine.free_subnets(node, &name, wanted, &reservations).await?;

    if network.external {
        return create_external(engine, project, key, &name).await;
    }
    if engine.find_network(&name).await?.is_some() {
        return Ok(());
    }

    // With the node's label, the network would be cleared as unused.
    network.labels.remove(NODE_LABEL);
    engine.create_network(&name, &network).await
}

/// Returns the definition with the subnets that the network `name` must have: its record if it is
/// external and a service has a fixed address in it, and otherwise `network`.
pub(super) fn required_definition<'a>(
    project: &'a Project,
    key: &str,
    name: &str,
    network: &'a ProjectNetwork,
) -> &'a ProjectNetwork {
    match project.external_networks.get(name) {
        Some(recorded) if project.has_fixed_address_in(key) => recorded,
        _ => network,
    }
}

/// Creates the external network `name` from its record, if it has one and is missing. The caller
/// holds the lock of `RESERVATIONS`.
pub(super) async fn create_external(
    engine: &Engine,
    project: &Project,
    key: &str,
    name: &str,
) -> Result<(), EngineError> {
    let Some(recorded) = project.external_networks.get(name) else {
        return Ok(());
    };
    if engine.find_network(name).await?.is_some() {
        return Ok(());
    }

    // Most subnets were picked by the home's engine, and this one may have used the same already.
    // Containers find each other by name, so another subnet is better than no network.
    if let Err(error) = engine.create_network(name, recorded).await {
        if project.has_fixed_address_in(key) {
            return Err(error);
        }

        let anywhere = ProjectNetwork { subnets: Vec::new(), ..recorded.clone() };
        engine.create_network(name, &anywhere).await?;
        tracing::warn!(network = name, %error, "created an external network with another subnet");
    } else {
        tracing::info!(network = name, "created an external network");
    }

    Ok(())
}

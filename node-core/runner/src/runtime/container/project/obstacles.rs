//! Finds what would make the start of a project fail, while its current containers still run.
//!
//! The checks change nothing. They ignore what the start itself takes away: the project's own
//! containers, and the ports at which Covey forwards to it. Only `CannotRun` is a finding; any other
//! error means that the engine or the disk gave no answer.

use std::{
    io,
    net::{IpAddr, SocketAddr},
};

use covey_os::{
    sockets::{self, SocketProtocol},
    task::spawn_blocking,
};
use covey_types::{
    Name,
    agent::{AgentSpec, BindingProtocol, PortBinding, Project, ServiceNetwork},
};
use serde_json::Value;

use super::{
    image_volumes,
    network::{self, container_name},
    relays, volumes,
};
use crate::{
    log::InstanceLog,
    requirement_check::StartOccasion,
    runtime::{
        container::{
            engine::Engine,
            image::ImageStore,
            writers::{WriterScope, base_name},
        },
        lifecycle::ProgramStartError,
        resources::RuntimeResources,
    },
};

/// Makes all checks that apply to `occasion`.
pub(crate) async fn check(
    programs: &RuntimeResources,
    spec: &AgentSpec,
    project: &Project,
    occasion: StartOccasion,
) -> Result<(), ProgramStartError> {
    // Names from the specification end up in paths, and its author may not have checked them.
    project
        .check(spec)
        .map_err(|error| ProgramStartError::CannotRun(error.to_string()))?;

    let engine = &Engine::find().await?;
    let project = &*project.part_on(programs.node);
    volumes::check_mounts(engine, project, programs.node).await?;

    let scope = match occasion {
        StartOccasion::Adoption => WriterScope::Adoption,
        _ => WriterScope::of(spec, programs.node),
    };
    let writer = engine.other_writer(spec, scope).await.map_err(io::Error::other)?;
    refuse_for(writer.map(|writer| writer.text))?;
    check_clashes(programs, engine, spec, project).await?;

    // Only these starts use the data as it lies here. An update may be meant to drop a lost folder.
    match occasion {
        StartOccasion::Restart => {
            volumes::find_sources(programs, &spec.name, project).await.map(drop)
        }
        StartOccasion::Update => check_volumes(programs, engine, spec, project).await,
        StartOccasion::Adoption | StartOccasion::Move | StartOccasion::Restore => Ok(()),
    }
}

/// Pulls the missing images. Only a pull shows whether an image exists for this processor.
pub(crate) async fn fetch_images(
    programs: &RuntimeResources,
    project: &Project,
    log: &InstanceLog,
) -> Result<(), ProgramStartError> {
    let engine = Engine::find().await?;
    ImageStore::new(engine, programs).resolve(project, log).await?;
    Ok(())
}

/// Checks that each service would find the files of its volumes after an update to `project`.
pub(super) async fn check_volumes(
    programs: &RuntimeResources,
    engine: &Engine,
    spec: &AgentSpec,
    project: &Project,
) -> Result<(), ProgramStartError> {
    if spec.data.is_none() {
        return Ok(());
    }
    let Some((project, record)) = image_volumes::preview(engine, project).await else {
        return Ok(());
    };

    let folder = programs.folders.path(&spec.name);
    let granted = programs.folders.granted_paths(&spec.name)?;
    let check = spawn_blocking(move || {
        record.check(&folder, &granted, &project)?;
        refuse_for(volumes::hidden_files(&folder.join(Project::VOLUMES_FOLDER), &project))
    });
    check.await.map_err(io::Error::other)?
}

/// Checks the networks, the names and the ports of a project, and the containers that it joins.
pub(super) async fn check_clashes(
    programs: &RuntimeResources,
    engine: &Engine,
    spec: &AgentSpec,
    project: &Project,
) -> Result<(), ProgramStartError> {
    let networks: Vec<Value> = engine.get("/networks").await.map_err(io::Error::other)?;
    let mut containers: Vec<Value> = engine.containers(None).await.map_err(io::Error::other)?;
    containers.retain(|container| !network::is_discarded(container));
    let (own, others): (Vec<_>, Vec<_>) =
        containers.into_iter().partition(|it| is_own(it, &spec.name, project));

    refuse_for(network::find_obstacle(project, programs.node, &networks, &others))?;
    refuse_for(find_container_obstacle(project, &others))?;

    let mut bindings = new_bindings(project, &own);
    if let Some(running) = programs.stacks.get(&spec.name) {
        // A service that is restarting has these ports, although the list does not show them.
        bindings.retain(|binding| running.spec.bindings().all(|held| held != *binding));
    }
    if networks
        .iter()
        .any(|network| relays::binding_address(network).is_some())
    {
        // The engine has a default address, so a binding without one may not mean all addresses.
        bindings.retain(|binding| binding.address.is_some());
    }

    let search = spawn_blocking(move || {
        bindings
            .into_iter()
            .find_map(|binding| find_port_user(binding, &others))
    });
    refuse_for(search.await.map_err(io::Error::other)?)
}

fn refuse_for(obstacle: Option<String>) -> Result<(), ProgramStartError> {
    match obstacle {
        Some(cause) => Err(ProgramStartError::CannotRun(cause)),
        None => Ok(()),
    }
}

/// Returns `true` for a container of `agent`, or of the Compose project that it replaces.
fn is_own(container: &Value, agent: &Name, project: &Project) -> bool {
    let label = |name: &str| container.get("Labels")?.get(name)?.as_str();

    if let Some(owner) = label("covey.agent") {
        return Name::new(owner).is_ok_and(|owner| base_name(&owner) == base_name(agent));
    }
    project.compose_name.is_some()
        && label(Project::COMPOSE_LABEL) == project.compose_name.as_deref()
}

fn is_active(container: &Value) -> bool {
    container
        .get("State")
        .is_some_and(|state| state == "running" || state == "paused")
}

/// Looks for a container that has the name of a service's, or a missing one that a service joins.
fn find_container_obstacle(project: &Project, others: &[Value]) -> Option<String> {
    let no_prefix = "";
    let names: Vec<String> = project
        .services
        .keys()
        .map(|it| project.container_name(no_prefix, it))
        .collect();
    for name in &names {
        if others.iter().any(|other| container_name(other) == name) {
            return Some(format!(
                "another container has the name {name}: rename or remove that container"
            ));
        }
    }

    for (name, service) in &project.services {
        for joined in service.joined_containers() {
            let runs = others.iter().filter(|other| is_active(other)).any(|other| {
                let id = other.get("Id").and_then(Value::as_str).unwrap_or_default();
                container_name(other) == joined || id.starts_with(joined)
            });
            if !runs && !names.iter().any(|own| own == joined) {
                return Some(format!(
                    "{name} needs the container {joined}, which is not running: start it first"
                ));
            }
        }
    }

    None
}

/// Returns the bindings of a project whose ports its `own` containers cannot be holding.
fn new_bindings(project: &Project, own: &[Value]) -> Vec<PortBinding> {
    let mut bindings = Vec::new();
    for service in project.services.values() {
        if matches!(service.network, ServiceNetwork::Project | ServiceNetwork::Bridge) {
            bindings.extend_from_slice(&service.bindings);
        }
    }

    for container in own {
        // Any listener of the computer may belong to a container in the computer's network.
        let is_on_host = container
            .pointer("/HostConfig/NetworkMode")
            .is_some_and(|it| it == "host");
        bindings.retain(|binding| !is_on_host && published_port(container, *binding).is_none());
    }
    bindings
}

/// Describes the container or program that has a port of `binding`. Blocks.
fn find_port_user(binding: PortBinding, containers: &[Value]) -> Option<String> {
    const REMEDY: &str = "stop it, or publish another port";

    for container in containers {
        if let Some(number) = published_port(container, binding) {
            let name = container_name(container);
            return Some(format!("the container {name} uses port {number}: {REMEDY}"));
        }
    }

    let protocol = match binding.protocol {
        BindingProtocol::Tcp => SocketProtocol::Tcp,
        BindingProtocol::Udp => SocketProtocol::Udp,
        BindingProtocol::Sctp => return None,
    };
    let number = sockets::foreign_listener(protocol, |address| collides(binding, address))?.port();
    Some(format!("another program uses port {number}/{}: {REMEDY}", binding.protocol))
}

/// Returns a port of `binding` that a running container publishes.
fn published_port(container: &Value, binding: PortBinding) -> Option<u16> {
    // Podman lists the ports of stopped containers too.
    if !is_active(container) {
        return None;
    }

    let protocol = binding.protocol.to_string();
    container.get("Ports")?.as_array()?.iter().find_map(|port| {
        let number = u16::try_from(port.get("PublicPort")?.as_u64()?).ok()?;
        let ip = port.get("IP").and_then(|ip| ip.as_str()?.parse::<IpAddr>().ok());
        let address = SocketAddr::new(ip.unwrap_or(IpAddr::from([0, 0, 0, 0])), number);
        (port.get("Type")?.as_str()? == protocol && collides(binding, address)).then_some(number)
    })
}

/// Returns `true` if a listener at `taken` keeps the engine from opening `binding`.
fn collides(binding: PortBinding, taken: SocketAddr) -> bool {
    let shares_address = match binding.address {
        // Not every engine publishes on IPv6.
        None => taken.is_ipv4() || taken.ip().is_unspecified(),
        Some(ip) if ip.is_ipv4() != taken.is_ipv4() => false,
        Some(ip) => ip == taken.ip() || ip.is_unspecified() || taken.ip().is_unspecified(),
    };
    shares_address && binding.pairs().any(|(number, _)| number == Some(taken.port()))
}

#[cfg(test)]
mod tests {
    use covey_types::{
        NodeId,
        agent::{NetworkSubnet, ProjectNetwork, ProjectService},
    };
    use serde_json::json;

    use super::*;

    #[test]
    fn port_counts_only_at_the_same_address_and_protocol() {
        let at = |ip: &str, protocol| PortBinding {
            address: ip.parse().ok(),
            number: Some(53),
            protocol,
            ..PortBinding::default()
        };
        let dns = container("dns", "running");

        assert_eq!(published_port(&dns, at("", BindingProtocol::Udp)), Some(53));
        assert_eq!(published_port(&dns, at("", BindingProtocol::Tcp)), None);
        assert_eq!(published_port(&dns, at("192.168.1.2", BindingProtocol::Udp)), None);

        let bindings = vec![at("", BindingProtocol::Udp)];
        let project = project(ProjectService { bindings, ..ProjectService::default() });
        assert_eq!(new_bindings(&project, &[]).len(), 1);
        assert_eq!(new_bindings(&project, &[dns]).len(), 0);
    }

    #[test]
    fn joined_container_must_run_and_names_must_be_free() {
        let network = ServiceNetwork::Container("vpn".into());
        let project = project(ProjectService { network, ..ProjectService::default() });
        let find = |name, state| find_container_obstacle(&project, &[container(name, state)]);

        assert_eq!(find("vpn", "running"), None);
        assert!(find("vpn", "exited").unwrap().contains("needs the container vpn"));
        assert!(
            find("wiki-web-1", "exited")
                .unwrap()
                .contains("has the name wiki-web-1")
        );
    }

    #[test]
    fn subnet_may_overlap_only_with_its_own_network() {
        let subnets =
            vec![NetworkSubnet { subnet: "172.28.5.0/24".to_owned(), ..NetworkSubnet::default() }];
        let mut project = project(ProjectService::default());
        project
            .networks
            .insert("default".to_owned(), ProjectNetwork { subnets, ..ProjectNetwork::default() });
        let clashes = |name: &str, subnet: &str| {
            let ranges = json!({ "Config": [{ "Subnet": subnet }] });
            let existing = json!({ "Name": name, "Driver": "bridge", "IPAM": ranges });
            network::find_obstacle(&project, NodeId([1; 32]), &[existing], &[]).is_some()
        };

        assert!(clashes("other", "172.28.0.0/16") && clashes("other", "172.28.5.128/25"));
        assert!(!clashes("other", "172.28.6.0/24") && !clashes("wiki_default", "172.28.0.0/16"));
    }

    fn project(web: ProjectService) -> Project {
        let services = [("web".to_owned(), web)].into();
        Project { services, compose_name: Some("wiki".to_owned()), ..Project::default() }
    }

    fn container(name: &str, state: &str) -> Value {
        let port = json!({ "IP": "127.0.0.1", "PublicPort": 53, "Type": "udp" });
        json!({ "Id": "0123", "Names": [format!("/{name}")], "State": state, "Ports": [port] })
    }
}

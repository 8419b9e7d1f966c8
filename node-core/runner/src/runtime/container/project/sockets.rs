//! Listening sockets of a service, and the addresses at which the node reaches them.
//!
//! The engine's proxy accepts connections even for a dead port. Linux lists the real listeners for
//! each process, and lets any user read that list.

use std::{
    collections::BTreeSet,
    fs,
    net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket},
    time::Duration,
};

use covey_os::{
    sockets::{self, TcpSocketEntry},
    task::spawn_blocking,
};
use covey_types::agent::{ProjectService, ServiceHook, ServiceNetwork, probe::is_web_port};
use serde_json::Value;
use tokio::time::timeout;

use super::ProjectContainers;
use crate::runtime::{
    container::socket::{connect, is_of_root},
    workload::ServiceSockets,
};

/// Timeout for listing the open files of a container, which holds off snapshots.
const LISTING_TIMEOUT: Duration = Duration::from_secs(5);

impl ProjectContainers {
    /// Returns the sockets of a service, with its web ports if `searches` is set; `None` if the
    /// service does not run, or the engine does not answer.
    pub(super) async fn find_sockets(&self, name: &str, searches: bool) -> Option<ServiceSockets> {
        let record = self.record();
        let service = record.project()?.services.get(name)?;
        let id = self.container(service.network.owner().unwrap_or(name)).name;
        let found: Value = self.engine.get(&format!("/containers/{id}/json")).await.ok()?;
        let process = found.pointer("/State/Pid")?.as_u64().filter(|process| *process > 0)?;
        let mut listeners = spawn_blocking(move || listeners_of(process, &id)).await.ok()?;

        let mut sockets = ServiceSockets::default();
        let is_on_host = service.network == ServiceNetwork::Host;
        if is_on_host {
            sockets.ip = Some(Ipv4Addr::LOCALHOST.into());
            let bound = listeners
                .iter()
                .flatten()
                .filter(|socket| !socket.local.ip().is_unspecified());
            sockets.addresses = bound.map(|socket| (socket.local.port(), socket.local)).collect();
        } else {
            // No client reaches the loopback of a container.
            if let Some(listeners) = &mut listeners {
                listeners.retain(|socket| !socket.local.ip().is_loopback());
            }
            sockets.addresses = entries(&found, "/NetworkSettings/Ports")
                .filter_map(|(port, bindings)| {
                    Some((tcp_number(port)?, published_address(bindings)?))
                })
                .collect();

            // The networks of a rootless engine are private, and their addresses mean others here.
            if listeners.is_some() && is_of_root(&connect(&self.engine.socket).await.ok()?).ok()? {
                sockets.ip = entries(&found, "/NetworkSettings/Networks")
                    .find_map(|(_, network)| bridged_ip(network));
            }
        }

        let Some(mut listeners) = listeners else {
            return Some(sockets);
        };
        sockets.listeners = Some(listeners.iter().map(|socket| socket.local.port()).collect());
        if !searches || !(is_on_host || service.network.publishes_ports()) {
            return Some(sockets);
        }

        let exposed: BTreeSet<u16> = entries(&found, "/Config/ExposedPorts")
            .filter_map(|(port, _)| tcp_number(port))
            .collect();
        let routed = exposed.first().copied().filter(|_| uses_default_port(service));
        listeners.retain(|socket| {
            is_web_port(socket.local.port()) || Some(socket.local.port()) == routed
        });

        // In the computer's network, the list has the sockets of all programs.
        if is_on_host && !listeners.is_empty() {
            let mut files = self.open_files(name, service, None).await.unwrap_or_default();

            // Even the root of a container cannot see the files of its other users.
            for (user, group) in process_owners(&files) {
                if user != 0 && listeners.iter().any(|socket| socket.user == user) {
                    let owner = format!("{user}:{group}");
                    files.extend(self.open_files(name, service, Some(&owner)).await);
                }
            }
            listeners.retain(|socket| files.contains(&format!("socket:[{}]", socket.inode)));
        }

        sockets.web_ports = listeners.iter().map(|socket| socket.local.port()).collect();
        Some(sockets)
    }

    /// Lists the processes and open files of a container from the inside, where that needs no root.
    async fn open_files(
        &self,
        name: &str,
        service: &ProjectService,
        user: Option<&str>,
    ) -> Option<String> {
        if service.privileges.host_pid {
            return None;
        }

        let command =
            ["/bin/sh", "-c", "ls -lnd /proc/[0-9]*; ls -l /proc/[0-9]*/fd"].map(str::to_owned);
        let user = user.map(str::to_owned);
        let command = ServiceHook { command: command.into(), user, ..ServiceHook::default() };

        let id = self.container(name).name;
        let _no_snapshot = self.gate.read().await;
        let (_, output) = timeout(LISTING_TIMEOUT, self.engine.execute(&id, &command))
            .await
            .ok()?
            .ok()?;
        Some(output)
    }
}

/// Returns the users and groups of the folders of processes in the output of `ls -ln`.
fn process_owners(listing: &str) -> BTreeSet<(u32, u32)> {
    listing
        .lines()
        .filter(|line| line.starts_with("dr"))
        .filter_map(|line| {
            let mut fields = line.split_whitespace().skip(2);
            Some((fields.next()?.parse::<u32>().ok()?, fields.next()?.parse::<u32>().ok()?))
        })
        .collect()
}

/// Returns the listeners in the network of the container `id`, whose first process is `process`.
fn listeners_of(process: u64, id: &str) -> Option<Vec<TcpSocketEntry>> {
    let read = |process: u64, file: &str| {
        fs::read_to_string(format!("/proc/{process}/{file}")).unwrap_or_default()
    };
    let is_container = |process: u64| {
        read(process, "cgroup").contains(id) || read(process, "mountinfo").contains(id)
    };
    if is_container(process) {
        return sockets::listeners_seen_by(process).ok();
    }

    // The engine numbers its processes differently. If it runs in a namespace rather than a virtual
    // machine, the line `NSpid` has the numbers here, for the engine, and in the container.
    let numbers = format!("\t{process}\t1\n");
    let outer = fs::read_dir("/proc")
        .ok()?
        .filter_map(|entry| entry.ok()?.file_name().to_str()?.parse::<u64>().ok())
        .find(|other| read(*other, "status").contains(&numbers) && is_container(*other))?;
    sockets::listeners_seen_by(outer).ok()
}

/// Returns `true` if Traefik sends plain HTTP to the lowest port that the image exposes.
fn uses_default_port(service: &ProjectService) -> bool {
    service
        .labels
        .keys()
        .any(|key| key.starts_with("traefik.http.routers."))
        && !service
            .labels
            .keys()
            .any(|key| key.contains(".loadbalancer.server.") || key.ends_with(".service"))
}

/// Iterates over the object at `pointer` in the description of a container.
fn entries<'a>(
    description: &'a Value,
    pointer: &'a str,
) -> impl Iterator<Item = (&'a String, &'a Value)> {
    description
        .pointer(pointer)
        .and_then(Value::as_object)
        .into_iter()
        .flatten()
}

/// Parses a port such as `80/tcp`.
fn tcp_number(port: &str) -> Option<u16> {
    port.strip_suffix("/tcp")?.parse().ok()
}

/// Returns the address of a port that the engine publishes on loopback. A binding to one address
/// of the LAN is left out, because that address vanishes while the router restarts.
fn published_address(bindings: &Value) -> Option<SocketAddr> {
    let binding = bindings.as_array()?.iter().find(|binding| {
        matches!(binding.get("HostIp").and_then(Value::as_str), Some("" | "0.0.0.0" | "127.0.0.1"))
    })?;
    let number: u16 = binding.get("HostPort")?.as_str()?.parse().ok()?;
    Some((Ipv4Addr::LOCALHOST, number).into())
}

/// Returns the address of a container in a network whose gateway is this computer. Other networks,
/// such as those with the driver `macvlan`, cannot be reached from here.
fn bridged_ip(network: &Value) -> Option<IpAddr> {
    let address = |field: &str| network.get(field)?.as_str()?.parse::<IpAddr>().ok();
    let ip = address("IPAddress")?;

    // Connecting a UDP socket sends nothing, and only chooses the route.
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
    socket.connect((ip, 1)).ok()?;
    (socket.local_addr().ok()?.ip() == address("Gateway")?).then_some(ip)
}

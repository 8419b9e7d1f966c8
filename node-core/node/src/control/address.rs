//! Commands for the virtual IP addresses of the cluster and of stacks.

use std::{net::Ipv4Addr, time::Duration};

use covey_node_logic::{Command, Node, node::ServiceAddressView};
use covey_types::{
    Name,
    address::{AddressUse, AddressView},
    agent::{AgentSpec, PlacementStrategy},
    domain::DomainView,
};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode, requests::requests_with};
use crate::{address::networks_with_routers, operations::stack_text};

/// Time for the members to report on a new address, and for one of them to raise it.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(2);
/// Interval at which a new address is checked for a holder.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

requests_with! {
    {}
    /// Shows the virtual addresses, the domain, and the address of each service.
    GetAddressStatus
}

/// Sets or replaces a virtual address, unless a device answers at it. The reply lists the commands
/// that remain to be run on the computers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct SetAddress {
    /// IPv4 address in the home network, outside the router's DHCP range.
    pub ip: String,
    /// Stack that gets the address; default: the cluster.
    pub stack: Option<Name>,
}

/// Removes a virtual address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct RemoveAddress {
    /// Stack that has the address; default: the cluster.
    pub stack: Option<Name>,
}

/// Addresses and names under which devices reach the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AddressStatus {
    pub addresses: Vec<AddressView>,
    pub domain: Option<DomainView>,
    pub services: Vec<ServiceAddressView>,
    /// Networks in which an address can be chosen; none while this computer is away from home.
    pub networks: Vec<AddressNetwork>,
}

/// Local network of this computer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AddressNetwork {
    /// Range of addresses, such as `192.168.1.0/24`.
    pub subnet: String,
    /// Address of the router, whose settings show the DHCP range; known only on Linux.
    pub router: Option<String>,
}

pub(super) async fn status(control: &Control, _: GetAddressStatus) -> ApiResult<AddressStatus> {
    let networks = if control.node.parts.is_isolated || control.node.read(Node::is_away).await? {
        Vec::new()
    } else {
        local_networks()
    };

    let status = control.node.read(move |node| AddressStatus {
        addresses: node.address_views(),
        domain: node.domain_view(),
        services: node.service_addresses(),
        networks,
    });
    Ok(status.await?)
}

fn local_networks() -> Vec<AddressNetwork> {
    networks_with_routers()
        .into_iter()
        .map(|(network, router)| AddressNetwork {
            subnet: format!("{}/{}", network.subnet, network.prefix),
            router: router.map(|ip| ip.to_string()),
        })
        .collect()
}

pub(super) async fn set(control: &Control, request: SetAddress) -> ApiResult<AddressStatus> {
    let SetAddress { ip: text, stack } = request;
    let Ok(ip) = text.trim().parse::<Ipv4Addr>() else {
        let reason = format!(
            "{text:?} is not an IPv4 address; enter one such as 192.168.1.250, without /24 or a port"
        );
        return Err(ErrorCode::BadArguments { reason }.into());
    };
    let usage = AddressUse::from(stack.clone());

    check(control, usage.clone(), ip).await?;
    control.execute(Command::SetAddress { usage, ip }).await?;
    if let Some(stack) = stack
        && let Err(error) = Box::pin(unpin(control, stack)).await
    {
        tracing::warn!(%error, "a stack stays pinned until its compose file is applied again");
    }

    let deadline = Instant::now() + SETTLE_TIMEOUT;
    loop {
        let current = status(control, GetAddressStatus {}).await?;
        let is_held = current
            .addresses
            .iter()
            .any(|view| view.ip == ip && view.holder.is_some());
        if is_held || Instant::now() >= deadline {
            return Ok(current);
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Fails unless `ip` may become the address of `usage`. The network is asked last.
async fn check(control: &Control, usage: AddressUse, ip: Ipv4Addr) -> ApiResult<()> {
    let (verdict, current) = control
        .node
        .read(move |node| (node.check_address(&usage, ip), node.virtual_ip(&usage)))
        .await?;
    verdict?;

    // Away from home, a probe would ask a foreign network. The holder probes in any case.
    if current == Some(ip) || control.node.read(Node::is_away).await? {
        return Ok(());
    }

    let Some(owner) = control.node.parts.addresses.find_owner(ip).await else {
        return Ok(());
    };
    let reason =
        format!("{ip} is in use by {owner}; choose a free address outside the router's DHCP range");
    Err(ErrorCode::AddressRejected { reason }.into())
}

/// Lets a stack fail over if it was pinned only because it publishes ports at the address that has
/// become its own. This restarts nothing.
async fn unpin(control: &Control, stack: Name) -> ApiResult<()> {
    let stored = control.node.read(move |node| {
        let spec = node.spec(&stack).map(|spec| AgentSpec::clone(spec));
        spec.zip(node.virtual_ip(&AddressUse::Stack(stack)))
    });
    let Some((mut spec, ip)) = stored.await? else {
        return Ok(());
    };
    if spec.placement.strategy != PlacementStrategy::Pinned {
        return Ok(());
    }

    let text = stack_text::load(&control.node, &spec).await?;
    if text.and_then(|text| text.stack()?.pinning_address) != Some(ip.into()) {
        return Ok(());
    }

    spec.placement.strategy = PlacementStrategy::default();
    control.execute(Command::UpdateAgent { spec: Box::new(spec) }).await
}

pub(super) async fn remove(control: &Control, request: RemoveAddress) -> ApiResult<AddressStatus> {
    control
        .execute(Command::RemoveAddress { usage: request.stack.into() })
        .await?;
    status(control, GetAddressStatus {}).await
}

//! Texts about the addresses, the domain and the services, with the next step of the set-up.

use std::net::Ipv4Addr;

use covey_node::control::AddressStatus;
use covey_node_logic::node::ServiceAddressView;
use covey_types::{
    Name, Wall,
    address::{AddressState, AddressView},
    domain::{DomainState, DomainView},
};

use crate::{
    out::table,
    text::{self, NodeNameTable},
};

pub(super) const NO_ISSUER: &str = "No computer can get a certificate right now. Switch on an \
    admin that runs Linux, and Covey continues by itself.";
pub(super) const AFTER_FAILURE: &str = "To try again now, run `covey address renew`. To correct \
    the token, run `covey address domain` again.";
pub(super) const PAIR_PHONE: &str = "To open the panel on a phone, run `covey device pair phone`.";

/// Formats the output of `covey address`.
pub(super) fn text(status: &AddressStatus, names: &NodeNameTable, now: Wall) -> String {
    let mut parts: Vec<String> = status.addresses.iter().map(address).collect();
    if let Some(view) = &status.domain {
        parts.push(domain(view, names, now));
    }
    if !status.services.is_empty() {
        parts.push(service_table(&status.services));
    }

    parts.extend(helper_commands(&status.addresses));
    parts.push(next_step(status));
    parts.join("\n\n")
}

fn address(view: &AddressView) -> String {
    let owner = view.stack.as_ref().map_or("your cluster", Name::as_str);
    // If every computer has an obstacle, the lines below give the causes.
    let is_blocked = view.state == AddressState::Down
        && view.computers.iter().all(|computer| computer.obstacle.is_some());
    let summary = if is_blocked { "not working" } else { view.text.as_str() };
    let mut lines = vec![format!("Address of {owner}: {}, {summary}", view.ip)];

    // A pinned stack has a note, although other computers may use its address.
    let fails_over = view.holder.is_some() && view.note.is_none();
    let ability = if fails_over {
        "can take over"
    } else {
        "is ready to hold it"
    };
    for computer in view
        .computers
        .iter()
        .filter(|computer| Some(computer.node) != view.holder)
    {
        let state = computer.obstacle.as_deref().unwrap_or(ability);
        lines.push(match &computer.caveat {
            Some(caveat) => format!("{} is ready to hold it, but {caveat}", computer.name),
            None => format!("{} {state}", computer.name),
        });
    }
    lines.extend(view.note.clone());

    lines.join("\n  ")
}

fn domain(view: &DomainView, names: &NodeNameTable, now: Wall) -> String {
    let mut lines = vec![format!("Domain: {}, DNS provider {}", view.name, view.provider)];
    lines.extend(certificate(view, now).lines().map(str::to_owned));

    let issuers: Vec<String> = view.issuers.iter().map(|node| names.of(*node)).collect();
    lines.push(if issuers.is_empty() {
        NO_ISSUER.to_owned()
    } else {
        format!("Computers that can renew it: {}", issuers.join(", "))
    });

    lines.join("\n  ")
}

/// Describes the latest attempt to get a certificate, and the certificate in use.
pub(super) fn certificate(view: &DomainView, now: Wall) -> String {
    let time_until = |time: Wall| text::ago(time, now);

    let mut lines = Vec::new();
    match view.state {
        DomainState::Ready => {}
        DomainState::Requesting => {
            lines.push(format!("Getting a certificate for *.{} …", view.name));
        }
        DomainState::Failed => {
            lines.push(format!("Can't get a certificate for *.{}.", view.name));
            lines.extend(view.error.clone());
        }
    }
    if let Some(time) = view.next_attempt {
        lines.push(format!("Covey tries again in {}.", time_until(time)));
    }

    if let Some(certificate) = &view.certificate {
        let left = time_until(certificate.expires);
        let state = if certificate.expires <= now {
            "has expired".to_owned()
        } else if view.state == DomainState::Ready {
            format!("is valid for {left}; Covey renews it in {}", time_until(certificate.renews))
        } else {
            format!("stays in use, and is valid for {left}")
        };
        lines.push(format!("The certificate for *.{} {state}.", certificate.domain));
    }

    lines.join("\n")
}

fn service_table(services: &[ServiceAddressView]) -> String {
    let mut rows = Vec::new();
    for service in services {
        let visitors = if service.is_on_internet {
            "the internet"
        } else {
            "your network"
        };
        let note = text::or_dash(service_note(service).as_ref());
        rows.push(vec![
            service.name.to_string(),
            url(service).to_owned(),
            visitors.to_owned(),
            note,
        ]);
    }

    table(&["SERVICE", "ADDRESS", "OPEN TO", "NOTE"], &rows)
}

/// Returns a paragraph for each command that remains to be run on a computer.
fn helper_commands(addresses: &[AddressView]) -> Vec<String> {
    let mut paragraphs = Vec::new();
    for computer in addresses.iter().flat_map(|address| &address.computers) {
        let Some(command) = &computer.command else { continue };

        // One command may allow several addresses.
        let paragraph = format!("Run this once on {}:\n  {command}", computer.name);
        if !paragraphs.contains(&paragraph) {
            paragraphs.push(paragraph);
        }
    }

    paragraphs
}

fn next_step(status: &AddressStatus) -> String {
    if let Some(step) = status.addresses.iter().find_map(address_step) {
        return step;
    }
    let Some(ip) = cluster_ip(status) else {
        return first_step(status);
    };

    match &status.domain {
        None => "If you own a domain, your services can be https://NAME.DOMAIN. Next:\n  \
                 covey address providers\n  covey address domain DOMAIN --provider PROVIDER"
            .to_owned(),
        Some(view) if view.state == DomainState::Failed => AFTER_FAILURE.to_owned(),
        Some(view) if has_named_service(status, view) => PAIR_PHONE.to_owned(),
        Some(view) => format!(
            "Create this record at your DNS provider, if you haven't yet:\n  *.{}  A  {ip}\n\
             Then test it with `covey address check`.",
            view.name
        ),
    }
}

/// Returns `true` if a service has a name under the domain, which implies a correct DNS record.
fn has_named_service(status: &AddressStatus, domain: &DomainView) -> bool {
    status.services.iter().any(|service| {
        service
            .url
            .split_once('.')
            .is_some_and(|(_, parent)| parent == domain.name.as_str())
    })
}

/// Returns the next step for an address that does not work yet.
fn address_step(view: &AddressView) -> Option<String> {
    let ip = view.ip;
    match view.state {
        AddressState::Held | AddressState::Stopped => None,
        AddressState::Pending | AddressState::Down => {
            Some(format!("{ip} doesn't work yet. To see when it does, run `covey address` again."))
        }
        AddressState::Conflict => {
            let option = view.stack.as_ref().map(|stack| format!(" --stack {stack}"));
            Some(format!(
                "Take {ip} away from the other device, or choose an address outside your router's \
                 DHCP range:\n  covey address set IP{}",
                option.unwrap_or_default()
            ))
        }
    }
}

fn first_step(status: &AddressStatus) -> String {
    let purpose = match &status.domain {
        Some(view) => format!("The names under {} need an address for your cluster.", view.name),
        None => "Your cluster can have one IP address that keeps working when a computer fails."
            .to_owned(),
    };
    let network = status.networks.iter().min_by_key(|network| network.router.is_none());
    let subnet = network.map_or("your home network", |network| network.subnet.as_str());
    let router = match network.and_then(|network| network.router.as_ref()) {
        Some(router) => format!("your router's settings (http://{router})"),
        None => "your router's settings".to_owned(),
    };

    format!(
        "{purpose}\nLook up the DHCP range in {router}.\n\
         Choose a free address in {subnet} outside that range, and run:\n  covey address set IP"
    )
}

/// Formats the output of `covey address service`.
pub(super) fn service(view: &ServiceAddressView, status: &AddressStatus) -> String {
    let name = &view.name;
    let mut lines = vec![format!("{name}: {}", url(view))];
    lines.extend(service_note(view));

    let other_ports = view.ports.iter().filter(|port| Some(**port) != view.port);
    let other_ports: Vec<String> = other_ports.map(u16::to_string).collect();
    if let Some(port) = view.port {
        lines.push(format!("Its web page is at port {port}."));
    }
    if !other_ports.is_empty() {
        lines.push(format!("With --port, you can choose: {}", other_ports.join(", ")));
    }

    if !view.is_on_internet {
        lines.push("Only devices in your own networks can open it.".to_owned());
    } else if let (Some(ip), Some(domain)) = (cluster_ip(status), &status.domain) {
        lines.push(format!(
            "Covey lets anyone on the internet open it, so it needs a login of its own. To finish:\n  \
             1. In your router, forward TCP port 443 to {ip}.\n  \
             2. At your DNS provider, point {name}.{} to your public IP address.\n\
             To undo this: covey address service {name} --no-internet",
            domain.name
        ));
    } else {
        lines.push(
            "The internet needs an address and a domain to reach it: see `covey address`."
                .to_owned(),
        );
    }

    lines.join("\n")
}

/// Confirms the removal of an address, and lists what is left to clean up.
pub(super) fn removal(view: &AddressView, domain: Option<&DomainView>) -> String {
    let ip = view.ip;
    let mut lines =
        vec![format!("Removed {ip}. Update the devices and router settings that use it.")];
    if let (None, Some(domain)) = (&view.stack, domain) {
        lines.push(format!(
            "The names under {} don't work until you set a new address.",
            domain.name
        ));
    }

    lines.push(format!(
        "If you allowed this address by hand, take that back on each computer:\n  \
         sudo covey-address-helper deny {ip}"
    ));
    lines.join("\n")
}

fn service_note(service: &ServiceAddressView) -> Option<String> {
    let note = service.note.as_ref()?;
    let Some(command) = &service.command else {
        return Some(note.clone());
    };
    Some(format!("{note} Run `{command}`."))
}

fn url(service: &ServiceAddressView) -> &str {
    if service.url.is_empty() { "-" } else { &service.url }
}

fn cluster_ip(status: &AddressStatus) -> Option<Ipv4Addr> {
    status
        .addresses
        .iter()
        .find(|address| address.stack.is_none())
        .map(|address| address.ip)
}

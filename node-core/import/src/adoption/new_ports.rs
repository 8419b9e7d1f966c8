//! Ports that an adoption opens in addition to those of the container engine.

use covey_types::agent::{AgentSpec, Port, PortReach, PortScope};

/// Returns a sentence for each kind of port that Covey opens for the stack `spec`.
pub(super) fn describe(spec: &AgentSpec) -> Vec<String> {
    let Some(project) = spec.compose_project() else {
        return Vec::new();
    };
    let is_shared = |port: &Port| spec.port_scope(port) == PortScope::Members;

    let (mut on_lan, mut on_loopback, mut unnumbered) = (Vec::new(), Vec::new(), Vec::new());
    for port in &spec.ports {
        match port.published.or(port.tcp_number()).filter(|_| is_shared(port)) {
            Some(number) if port.reach == PortReach::Lan => on_lan.push(number),
            Some(number) => on_loopback.push(number),
            None if project.bound_number(port).is_some() || project.is_on_host_network(port) => {}
            None => unnumbered.extend(project.target_of(&port.name).and_then(|(_, it)| it)),
        }
    }

    let mut sentences = Vec::new();
    if let Some(ports) = list(&on_lan) {
        sentences.push(format!("Your other computers also open {ports} to your home network."));
    }
    if let Some(ports) = list(&on_loopback) {
        sentences.push(format!("Your other computers also open {ports} on localhost."));
    }
    if let Some(ports) = list(&unnumbered) {
        sentences.push(format!("Covey opens a free port on localhost for the stack's {ports}."));
    }

    if let Some(port) = Port::first_http(&spec.ports)
        && port.reach == PortReach::Lan
        && is_shared(port)
    {
        sentences.push(format!(
            "Every computer also serves its web page at port {}, and over HTTPS if that is on.",
            Port::LAN
        ));
    }
    sentences
}

/// Returns a phrase such as "ports 80, 443"; `None` without numbers.
fn list(numbers: &[u16]) -> Option<String> {
    let noun = match numbers {
        [] => return None,
        [_] => "port",
        _ => "ports",
    };
    let numbers: Vec<String> = numbers.iter().map(u16::to_string).collect();
    Some(format!("{noun} {}", numbers.join(", ")))
}

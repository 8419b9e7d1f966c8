//! Earlier versions of a specification, without the access that a later version has closed.
//!
//! A return to an earlier version, after a failed update or by a rollback, gives a port only the
//! clients that both versions admit. It reopens nothing that the owner has closed, and does not
//! open the earlier program, which may lack a password, any wider than it was.
//!
//! A port that has only moved to another number is not closed, and gets its old number back.

#[cfg(test)]
mod tests;

use std::net::IpAddr;

use crate::agent::{AgentSpec, Port, PortBinding, PortReach, Project, Runtime, ServiceNetwork};

impl AgentSpec {
    /// Returns this specification without the bindings, the reach, the published numbers, the host
    /// names and the origins that `later` has closed.
    #[must_use]
    pub fn without_reopening(&self, later: &Self) -> Self {
        let mut spec = self.clone();
        if let Runtime::Project(project) = &mut spec.runtime {
            for (name, service) in &mut project.services {
                service.bindings = self.kept_bindings(name, &service.bindings, later);
            }
        }

        let ports = self
            .ports
            .iter()
            .filter_map(|port| self.kept_port(port, &spec, later));
        spec.ports = ports.collect();

        if let Runtime::Project(project) = &mut spec.runtime {
            for service in project.services.values_mut() {
                service
                    .ports
                    .retain(|link| spec.ports.iter().any(|port| port.name == link.name));
            }
        }
        spec
    }

    /// Returns what remains of the `bindings` of `service`.
    fn kept_bindings(
        &self,
        service: &str,
        bindings: &[PortBinding],
        later: &Self,
    ) -> Vec<PortBinding> {
        let Runtime::Project(later) = &later.runtime else {
            return Vec::new();
        };
        let successor = later.services.get(service);
        // In the computer's own network, all ports of the service are open.
        if successor.is_some_and(|it| it.network == ServiceNetwork::Host) {
            return bindings.to_vec();
        }

        let mut kept = Vec::new();
        for binding in bindings {
            if successor.is_some_and(|it| it.bindings.contains(binding)) {
                kept.push(*binding);
                continue;
            }

            for (number, target) in binding.pairs() {
                let single = PortBinding { number, target, further: 0, ..*binding };
                for address in self.kept_addresses(service, single, later) {
                    add_to_ranges(&mut kept, PortBinding { address, ..single });
                }
            }
        }
        kept
    }

    /// Returns the addresses at which a binding of one port stays open.
    fn kept_addresses(
        &self,
        service: &str,
        single: PortBinding,
        later: &Project,
    ) -> Vec<Option<IpAddr>> {
        let mut addresses = Vec::new();
        for (name, successor) in &later.services {
            for other in successor.bindings.iter().filter(|it| it.protocol == single.protocol) {
                let is_old = self.bindings().any(|own| contains_number(own, *other));
                let has_moved = name == service && other.leads_to(single.target) && !is_old;
                if contains_number(*other, single) || has_moved {
                    addresses.extend(narrower_address(single, *other));
                }
            }
        }

        if addresses.contains(&single.address) {
            return vec![single.address];
        }
        addresses
    }

    /// Returns what remains of `port`. `narrowed` has the bindings that remain.
    fn kept_port(&self, port: &Port, narrowed: &Self, later: &Self) -> Option<Port> {
        let successor = self.successor_of(port, later);
        let closed = Port::default();
        let other = successor.unwrap_or(&closed);

        let mut kept = port.clone();
        kept.hosts.retain(|host| other.hosts.contains(host));
        kept.origins.retain(|origin| other.origins.contains(origin));

        // A stack's port without its binding would be served by every member, so it has to go.
        if let (Some(old), Some(new)) = (self.compose_project(), narrowed.compose_project()) {
            if old.bindings_of(port).any(PortBinding::is_on_loopback) {
                let number = old.bound_number(port);
                let binding = new.bindings_of(port).find(|binding| {
                    binding.is_on_loopback() && number.is_none_or(|number| binding.takes(number))
                })?;

                let is_closed = successor.map_or(binding.is_local(), |it| it.reach != port.reach);
                let is_narrowed = !old.bindings_of(port).any(PortBinding::is_local);
                if is_closed || (is_narrowed && binding.is_local()) {
                    kept.reach = PortReach::Cluster;
                }
                return Some(kept);
            }
            if old.is_on_host_network(port) {
                successor?;
            }
        }

        if other.reach == PortReach::Cluster {
            kept.reach = PortReach::Cluster;
        }
        kept.published = port.published.filter(|_| fixed_number(other).is_some());
        Some(kept)
    }

    /// Returns the port of `later` that takes the place of `port`.
    fn successor_of<'a>(&self, port: &Port, later: &'a Self) -> Option<&'a Port> {
        let number = fixed_number(port);
        let is_first_http = Port::first_http(&self.ports) == Some(port);

        let mut ports = later.ports.iter();
        ports
            .clone()
            .find(|other| number.is_some() && fixed_number(other) == number)
            .or_else(|| ports.find(|other| other.name == port.name))
            .or_else(|| Port::first_http(&later.ports).filter(|_| is_first_http))
    }
}

fn fixed_number(port: &Port) -> Option<u16> {
    port.published.or(port.tcp_number())
}

/// Returns `true` if `range` has the first number of `binding`, with the same protocol.
fn contains_number(range: PortBinding, binding: PortBinding) -> bool {
    let (Some(first), Some(number)) = (range.number, binding.number) else {
        return false;
    };
    range.protocol == binding.protocol && range.range_from(first).contains(&number)
}

/// Returns the address of the binding that admits fewer clients; `None` if each admits others.
fn narrower_address(earlier: PortBinding, later: PortBinding) -> Option<Option<IpAddr>> {
    let is_everywhere = |binding: PortBinding| binding.address.is_none_or(|ip| ip.is_unspecified());

    if earlier.is_local() || earlier.address == later.address {
        Some(earlier.address)
    } else if is_everywhere(later) {
        Some(earlier.address.or(later.address))
    } else {
        (is_everywhere(earlier) || later.is_local()).then_some(later.address)
    }
}

/// Adds a binding of one port, as part of a range that it continues if there is one.
fn add_to_ranges(ranges: &mut Vec<PortBinding>, single: PortBinding) {
    for range in ranges.iter_mut() {
        if range.address != single.address || range.protocol != single.protocol {
            continue;
        }

        let Some(offset) = single.target.checked_sub(range.target) else {
            continue;
        };
        let is_aligned = range.number.map(|first| first.saturating_add(offset)) == single.number;
        if is_aligned && offset <= range.further.saturating_add(1) {
            range.further = range.further.max(offset);
            return;
        }
    }
    ranges.push(single);
}

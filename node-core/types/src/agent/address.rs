//! The addresses at which clients can reach an agent's port.
//!
//! Clients reach an agent through the gateway of a node, either by a host name or by a port number.
//! This module lists these addresses, and validates the fields of a [`Port`] that define them.

use crate::{
    agent::{AgentSpec, Port, PortProtocol, PortReach, RuntimeKind, SpecError, spec::require},
    ids::Name,
};

/// Maximum length of a port's list of origins, and of its list of host names. One service should
/// never need more.
const MAX_ENTRIES: usize = 16;
/// Maximum length of a host name in bytes (RFC 1035, section 2.3.4).
const MAX_HOST_LEN: usize = 253;
/// Maximum length of an origin in bytes: a host name, a scheme and a port.
const MAX_ORIGIN_LEN: usize = 300;

/// Returns `true` for a host name that an agent may have, with or without `*.` before it.
///
/// IP addresses and `localhost` are reserved for the panel, because a page under such an origin
/// could read the panel's token. `NAME.localhost` and `NAME.local` belong to the agent `NAME`.
#[must_use]
pub fn is_valid_host(host: &str) -> bool {
    // A wildcard must not cover a whole top-level domain.
    let name = match host.strip_prefix("*.") {
        Some(domain) if domain.contains('.') => domain,
        _ => host,
    };
    let top_label = name.rsplit('.').next().unwrap_or_default();

    // Requiring a letter at the start of the last label rules out IP addresses.
    host.len() <= MAX_HOST_LEN
        && name.split('.').all(is_dns_label)
        && top_label.starts_with(|c: char| c.is_ascii_lowercase())
        && !matches!(top_label, "localhost" | "local")
}

fn is_dns_label(label: &str) -> bool {
    (1..=63).contains(&label.len())
        && label
            .chars()
            .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-')
}

/// Returns `true` for an agent's name, or for a web origin such as `http://localhost:3000`.
///
/// The origin of a browser extension has a random host, so we allow `*` as the host, as in
/// `moz-extension://*`. That is not allowed for `http` and `https`, where it would admit any site.
#[must_use]
pub fn is_valid_origin(origin: &str) -> bool {
    let Some((scheme, host)) = origin.split_once("://") else {
        return Name::new(origin).is_ok() && !origin.contains(['/', ':']);
    };

    let has_valid_scheme = scheme.starts_with(|c: char| c.is_ascii_lowercase())
        && scheme
            .chars()
            .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "+-.".contains(c));
    let has_valid_host = !host.is_empty()
        && host
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "-._:[]".contains(c));
    let is_wildcard = host == "*" && !matches!(scheme, "http" | "https");

    origin.len() <= MAX_ORIGIN_LEN && has_valid_scheme && (has_valid_host || is_wildcard)
}

impl Port {
    /// Returns the addresses at which clients can reach this port of `agent`.
    ///
    /// `NAME.localhost` is left out, because its port number differs from node to node. Custom host
    /// names are listed only if the port is open to the LAN; otherwise, they need a proxy.
    #[must_use]
    pub fn addresses(&self, agent: &Name) -> Vec<String> {
        let is_on_lan = self.reach == PortReach::Lan;
        let has_local_name = is_on_lan && !agent.as_str().contains('/');
        let mut addresses = Vec::new();

        if self.protocol == PortProtocol::Tcp {
            if let Some(number) = self.tcp_number() {
                addresses.push(format!("localhost:{number}"));
                if has_local_name {
                    addresses.push(format!("{agent}.local:{number}"));
                }
            }
            return addresses;
        }

        // All agents share the LAN port, at which the host name selects the agent.
        if has_local_name {
            addresses.push(format!("http://{agent}.local:{}", Self::LAN));
        }
        for host in &self.hosts {
            if is_on_lan && !host.starts_with('*') {
                addresses.push(format!("http://{host}:{}", Self::LAN));
            }
        }

        if let Some(number) = self.published {
            addresses.push(format!("http://localhost:{number}"));
            if has_local_name {
                addresses.push(format!("http://{agent}.local:{number}"));
            }
        }

        addresses
    }

    /// Validates the fields that control how clients reach this port. If an agent has several HTTP
    /// ports, only the first gets an address, so the others must not set these fields.
    pub(super) fn check_addresses(
        &self,
        spec: &AgentSpec,
        is_first_http_port: bool,
    ) -> Result<(), SpecError> {
        let has_address = is_first_http_port || self.protocol == PortProtocol::Tcp;
        let with_address = "a TCP port or the first port that speaks HTTP: the address leads there";
        require(self.reach == PortReach::Cluster || has_address, "ports.reach", with_address)?;
        require(!self.affinity || has_address, "ports.affinity", with_address)?;

        if !self.origins.is_empty() {
            require(
                has_address && is_valid_list(&self.origins, is_valid_origin),
                "ports.origins",
                "up to 16 names of agents or origins like http://localhost:3000, at a TCP port or \
                 the first port that speaks HTTP",
            )?;
        }

        if !self.hosts.is_empty() {
            require(
                is_first_http_port && is_valid_list(&self.hosts, is_valid_host),
                "ports.hosts",
                "up to 16 lower-case names like photos.example.org, outside of .local and \
                 .localhost, at the first port that speaks HTTP",
            )?;
        }

        if let Some(number) = self.published {
            require(
                is_first_http_port && can_publish(spec, number),
                "ports.published",
                "the first port that speaks HTTP, and a number outside of 4700 to 4709 at which \
                 the agent does not listen itself",
            )?;
        }

        Ok(())
    }
}

fn is_valid_list(entries: &[String], is_valid: fn(&str) -> bool) -> bool {
    entries.len() <= MAX_ENTRIES && entries.iter().all(|entry| is_valid(entry))
}

/// Returns `true` if neither the nodes nor the agent itself listen at the port `number`.
fn can_publish(spec: &AgentSpec, number: u16) -> bool {
    if number == 0 || Port::RESERVED_FOR_NODES.contains(&number) {
        return false;
    }

    // A published port is opened on the computer's loopback interface. Programs and compose
    // projects listen there too, so their own port numbers would collide with it.
    let is_on_loopback = matches!(spec.runtime.kind(), RuntimeKind::Program | RuntimeKind::Project);
    spec.ports.iter().all(|port| {
        let number_on_host = if is_on_loopback { port.number } else { port.tcp_number() };
        number_on_host != Some(number)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::agent::{Program, Runtime};

    #[test]
    fn origin_is_an_agent_or_a_scheme_with_a_host() {
        for origin in ["shop", "http://localhost:3000", "app://obsidian.md", "moz-extension://*"] {
            assert!(is_valid_origin(origin), "{origin}");
        }
        for origin in ["", "*", "localhost:3000", "http://", "http://a/", "https://*", "http://*.a"]
        {
            assert!(!is_valid_origin(origin), "{origin}");
        }
    }

    #[test]
    fn host_name_takes_no_address_of_the_panel_or_of_an_agent() {
        for host in ["photos", "photos.home.arpa", "*.example.org"] {
            assert!(is_valid_host(host), "{host}");
        }
        for host in ["localhost", "db.localhost", "db.local", "127.0.0.1", "0x7f000001", "[::1]"] {
            assert!(!is_valid_host(host), "{host}");
        }
        for host in ["", "*", "*.org", "a..b", "a.b.", "A.b", "a.b:80"] {
            assert!(!is_valid_host(host), "{host}");
        }
    }

    #[test]
    fn addresses_for_devices_need_the_reach_lan() {
        let agent = Name::new("shop").unwrap();
        let hosts = ["shop.lan", "*.shop.lan"].map(str::to_owned).to_vec();
        let port = Port { hosts, published: Some(8_080), ..Port::default() };

        assert_eq!(port.addresses(&agent), ["http://localhost:8080"]);
        assert_eq!(
            Port { reach: PortReach::Lan, ..port }.addresses(&agent).join(" "),
            "http://shop.local:4703 http://shop.lan:4703 http://localhost:8080 \
             http://shop.local:8080"
        );
    }

    #[test]
    fn published_number_is_neither_reserved_nor_that_of_the_program() {
        let is_valid = |published| {
            let program = Program { command: vec!["serve".to_owned()], ..Program::default() };
            let spec = AgentSpec::new(Name::new("photos").unwrap(), Runtime::Program(program));
            let port = Port { number: Some(8_000), published: Some(published), ..Port::default() };
            AgentSpec { ports: vec![port], ..spec }.check().is_ok()
        };

        assert_eq!([8_080, 8_000, 4_702, 0].map(is_valid), [true, false, false, false]);
    }
}

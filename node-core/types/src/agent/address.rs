//! Rules for the addresses of a port: host names, origins, reach and the published number.

use crate::{
    agent::{AgentSpec, Port, PortProtocol, PortReach, RuntimeKind, SpecError},
    ids::Name,
};

/// Maximum number of origins, and of host names, of a port; it exceeds the needs of one service.
const MAX_ENTRIES: usize = 16;
/// Maximum length of a host name in bytes (RFC 1035, section 2.3.4).
const MAX_HOST_LEN: usize = 253;
/// Maximum length of an origin in bytes: a host name, a scheme and a port.
const MAX_ORIGIN_LEN: usize = 300;

/// Returns `true` for a host name that an agent may have, with or without `*.` before it.
///
/// Addresses and `localhost` belong to the panel, whose token a page under that origin could read.
/// Names in `.localhost` and `.local` belong to the agents of these names.
#[must_use]
pub fn is_valid_host(host: &str) -> bool {
    let name = host.strip_prefix("*.").filter(|name| name.contains('.')).unwrap_or(host);
    let is_label = |label: &str| {
        let allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        (1..=63).contains(&label.len()) && label.chars().all(allowed)
    };
    let top_label = name.rsplit('.').next().unwrap_or_default();
    host.len() <= MAX_HOST_LEN
        && name.split('.').all(is_label)
        && top_label.starts_with(|c: char| c.is_ascii_lowercase())
        && !matches!(top_label, "localhost" | "local")
}

/// Returns `true` for the name of an agent, or a scheme and a host without a path.
///
/// Browser extensions have a random host, so `*` stands for every host of a scheme other than
/// `http` and `https`.
#[must_use]
pub fn is_valid_origin(origin: &str) -> bool {
    let Some((scheme, host)) = origin.split_once("://") else {
        return Name::new(origin).is_ok() && !origin.contains(['/', ':']);
    };
    let is_in_scheme = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "+-.".contains(c);
    let is_in_host = |c: char| c.is_ascii_alphanumeric() || "-._:[]".contains(c);
    let is_wildcard = host == "*" && !matches!(scheme, "http" | "https");
    origin.len() <= MAX_ORIGIN_LEN
        && scheme.starts_with(|c: char| c.is_ascii_lowercase())
        && scheme.chars().all(is_in_scheme)
        && (is_wildcard || !host.is_empty() && host.chars().all(is_in_host))
}

impl Port {
    /// Validates the fields that lead clients to this port of `spec`. Of the HTTP ports, only the
    /// first has an address.
    pub(super) fn check_addresses(
        &self,
        spec: &AgentSpec,
        is_first_http_port: bool,
    ) -> Result<(), SpecError> {
        let has_address = is_first_http_port || self.protocol == PortProtocol::Tcp;
        let are_valid = |entries: &[String], is_valid: fn(&str) -> bool| {
            entries.len() <= MAX_ENTRIES && entries.iter().all(|entry| is_valid(entry))
        };
        // A program listens on the loopback of its computer, where the published number is open too.
        let is_of_agent = |number| {
            let is_program = spec.runtime.kind() == RuntimeKind::Program;
            let number_on_host =
                |port: &Self| if is_program { port.number } else { port.tcp_number() };
            spec.ports.iter().any(|port| number_on_host(port) == Some(number))
        };
        let is_free = |number| {
            number != 0 && !Self::RESERVED_FOR_NODES.contains(&number) && !is_of_agent(number)
        };
        let with_address = "a TCP port or the first port that speaks HTTP: the address leads there";
        let rules = [
            (self.reach == PortReach::Cluster || has_address, "ports.reach", with_address),
            (!self.affinity || has_address, "ports.affinity", with_address),
            (
                self.origins.is_empty() || has_address && are_valid(&self.origins, is_valid_origin),
                "ports.origins",
                "up to 16 names of agents or origins like http://localhost:3000, at a TCP port or \
                 the first port that speaks HTTP",
            ),
            (
                self.hosts.is_empty()
                    || is_first_http_port && are_valid(&self.hosts, is_valid_host),
                "ports.hosts",
                "up to 16 lower-case names like photos.example.org, outside of .local and \
                 .localhost, at the first port that speaks HTTP",
            ),
            (
                self.published.is_none_or(|number| is_first_http_port && is_free(number)),
                "ports.published",
                "the first port that speaks HTTP, and a number outside of 4700 to 4799 at which the \
                 agent does not listen itself",
            ),
        ];
        match rules.into_iter().find(|(holds, ..)| !holds) {
            Some((_, field, needs)) => Err(SpecError::Needs { field, needs }),
            None => Ok(()),
        }
    }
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

//! Validation of agents whose server runs already: on the node, or behind a URL.

use crate::agent::{AgentSpec, PlacementStrategy, Port, PortProtocol, Runtime, SpecError};

impl AgentSpec {
    /// Returns `true` if the agent serves language models.
    #[must_use]
    pub fn serves_models(&self) -> bool {
        matches!(self.runtime, Runtime::Endpoint { url: Some(_), .. }) && !self.is_remote_mcp()
            || self.ports.iter().any(|port| port.protocol == PortProtocol::Openai)
    }

    /// Validates the agent of a server that listens at `port`, or of an API at `url`.
    pub(super) fn check_endpoint(&self, port: u16, url: Option<&str>) -> Result<(), SpecError> {
        let only_port = self.ports.first().filter(|_| self.ports.len() == 1);
        let is_api = url.is_some();
        // Each rule is (condition that must hold, field, requirement for the error message).
        let rules = [
            (
                is_api || port != 0 && !Port::RESERVED_FOR_NODES.contains(&port),
                "runtime.port",
                "the port of a server, outside of 4700 to 4799, the ports of Covey itself",
            ),
            (
                url.is_none_or(|url| port == 0 && is_keyless_http_url(url)),
                "runtime.url",
                "an address like https://api.example.com/v1, without a key, and no runtime.port",
            ),
            (
                is_api
                    || only_port
                        .is_some_and(|port| port.protocol.is_http() && port.number.is_none()),
                "ports",
                "one port that speaks HTTP; runtime.port is its number",
            ),
            (
                !is_api || self.ports.is_empty(),
                "ports",
                "a server on the computer: an API at a URL has no address in the cluster",
            ),
            (
                !is_api || self.secrets.len() <= 1,
                "secrets",
                "a single name for an API at a URL: that of its key",
            ),
            (
                is_api || self.placement.strategy == PlacementStrategy::Pinned,
                "the runtime endpoint",
                "the strategy pinned: its server runs on one computer",
            ),
            (self.replicas == 1, "replicas", "a program: the server of an endpoint runs once"),
            (
                self.class.permits_duplicates(),
                "class",
                "a program: Covey does not end the server of an endpoint",
            ),
        ];
        match rules.into_iter().find(|(is_met, ..)| !is_met) {
            Some((_, field, needs)) => Err(SpecError::Needs { field, needs }),
            None => Ok(()),
        }
    }
}

/// Returns `true` for an HTTP URL without credentials, query or fragment. Every member can read the
/// URL, so the URL must not contain an API key.
fn is_keyless_http_url(url: &str) -> bool {
    let rest = ["https://", "http://"].iter().find_map(|scheme| url.strip_prefix(scheme));
    let is_allowed_char = |c: char| c.is_ascii_graphic() && !matches!(c, '@' | '?' | '#');
    rest.is_some_and(|rest| {
        !rest.starts_with('/') && !rest.is_empty() && rest.chars().all(is_allowed_char)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{agent::Placement, ids::Name, secret::SecretName};

    #[test]
    fn endpoint_is_one_http_port_of_one_computer() {
        let placement = Placement { strategy: PlacementStrategy::Pinned, ..Placement::default() };
        let spec = |port, protocol, replicas| {
            let runtime = Runtime::Endpoint { port, url: None };
            let ports = vec![Port { protocol, ..Port::default() }];
            let spec = AgentSpec::new(Name::new("ollama").unwrap(), runtime);
            AgentSpec { ports, replicas, placement: placement.clone(), ..spec }
        };
        let models = spec(11_434, PortProtocol::Openai, 1);

        assert_eq!(models.check(), Ok(()));
        assert!(models.may_overlap() && models.accepts_no_messages());
        for invalid_spec in [
            spec(4_702, PortProtocol::Http, 1),
            spec(5_432, PortProtocol::Tcp, 1),
            spec(11_434, PortProtocol::Openai, 2),
            AgentSpec { placement: Placement::default(), ..models },
        ] {
            assert!(invalid_spec.check().is_err(), "{invalid_spec:?}");
        }
    }

    #[test]
    fn api_is_an_address_without_a_key_and_at_most_one_secret() {
        let spec = |url: &str, secrets: &[&str]| {
            let runtime = Runtime::Endpoint { port: 0, url: Some(url.to_owned()) };
            let secrets = secrets.iter().map(|name| SecretName::new(name).unwrap()).collect();
            AgentSpec { secrets, ..AgentSpec::new(Name::new("hosted").unwrap(), runtime) }
        };
        let api = spec("https://api.example.com/v1", &["API_KEY"]);

        assert_eq!(api.check(), Ok(()));
        assert!(api.serves_models());
        assert_eq!(spec("http://[fd00::7]:8000/v1", &[]).check(), Ok(()));
        for invalid_spec in [
            spec("api.example.com/v1", &[]),
            spec("https:///v1", &[]),
            spec("https://key@api.example.com/v1", &[]),
            spec("https://api.example.com/v1?key=7", &[]),
            spec("https://api.example.com/v1", &["API_KEY", "OTHER"]),
            AgentSpec { ports: vec![Port::default()], ..api },
        ] {
            assert!(invalid_spec.check().is_err(), "{invalid_spec:?}");
        }
    }
}

//! Validation of agents whose server runs already: on the node, or behind a URL.
//!
//! Such an agent is called an *endpoint*. Covey shares the server with the cluster, but neither
//! starts nor stops it, which rules out several options of ordinary agents.

use crate::agent::{
    AgentSpec, PlacementStrategy, Port, PortProtocol, Runtime, SpecError, spec::require,
};

impl AgentSpec {
    /// Returns `true` if the agent serves language models.
    #[must_use]
    pub fn serves_models(&self) -> bool {
        let is_hosted_api = matches!(self.runtime, Runtime::Endpoint { url: Some(_), .. });
        is_hosted_api || self.ports.iter().any(|port| port.protocol == PortProtocol::Openai)
    }

    /// Validates an endpoint: either a local server that listens at `port`, or a remote API at
    /// `url`. A `port` of 0 means that none was given.
    pub(super) fn check_endpoint(&self, port: u16, url: Option<&str>) -> Result<(), SpecError> {
        match url {
            Some(url) => self.check_remote_api(port, url)?,
            None => self.check_local_server(port)?,
        }

        require(self.replicas == 1, "replicas", "a program: the server of an endpoint runs once")?;
        require(
            self.class.permits_duplicates(),
            "class",
            "a program: Covey does not end the server of an endpoint",
        )
    }

    fn check_remote_api(&self, port: u16, url: &str) -> Result<(), SpecError> {
        require(
            port == 0 && is_keyless_http_url(url),
            "runtime.url",
            "an address like https://api.example.com/v1, without a key, and no runtime.port",
        )?;
        require(
            self.ports.is_empty(),
            "ports",
            "a server on the computer: an API at a URL has no address in the cluster",
        )?;
        require(
            self.secrets.len() <= 1,
            "secrets",
            "a single name for an API at a URL: that of its key",
        )
    }

    fn check_local_server(&self, port: u16) -> Result<(), SpecError> {
        require(
            port != 0 && !Port::RESERVED_FOR_NODES.contains(&port),
            "runtime.port",
            "the port of a server, outside of 4700 to 4709, the ports of Covey itself",
        )?;

        let has_one_http_port = match self.ports.as_slice() {
            [only] => only.protocol.is_http() && only.number.is_none(),
            _ => false,
        };
        require(
            has_one_http_port,
            "ports",
            "one port that speaks HTTP; runtime.port is its number",
        )?;

        require(
            self.placement.strategy == PlacementStrategy::Pinned,
            "the runtime endpoint",
            "the strategy pinned: its server runs on one computer",
        )
    }
}

/// Returns `true` for an HTTP URL without credentials, query or fragment. Every member can read the
/// URL, so the URL must not contain an API key.
fn is_keyless_http_url(url: &str) -> bool {
    let Some(rest) = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://")) else {
        return false;
    };

    let has_host = !rest.is_empty() && !rest.starts_with('/');
    has_host
        && rest
            .chars()
            .all(|c| c.is_ascii_graphic() && !matches!(c, '@' | '?' | '#'))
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

//! Choice of the ports to probe, and of those among them that get a request.
//!
//! A request can harm a server of another protocol: Redis logs an attack, and some databases block
//! a client that keeps connecting. A port therefore gets requests only if something says that it
//! speaks HTTP: a person's rule, the specification, a label for a proxy, or a well-known number.

use std::collections::BTreeMap;

use crate::agent::{
    AgentSpec, BindingProtocol, Port, PortProtocol, Project, ProjectService, Runtime, SpecError,
};

/// Web ports of apps whose number is too rare to give a stack its address: Nginx Proxy Manager,
/// Node-RED, Photoprism, Overseerr, the download managers, Minidlna, Syncthing, Netdata and Plex.
const APP_PORTS: [u16; 14] =
    [81, 1880, 2342, 5055, 6767, 7878, 8112, 8686, 8989, 9696, 8200, 8384, 19999, 32400];
/// Ports of AJP and Kafka, which lie within the common ranges for HTTP.
const OTHER_PORTS: [u16; 2] = [8009, 9092];
/// Maximum length of a path in bytes. Every status of the agent repeats it.
const MAX_PATH_LEN: usize = 256;
/// Maximum number of probed ports of one service.
const MAX_PORTS: usize = 16;

/// Returns `true` if a container's port `number` is known to speak HTTP.
#[must_use]
pub fn is_web_port(number: u16) -> bool {
    (Port::is_common_for_http(number) || APP_PORTS.contains(&number))
        && !OTHER_PORTS.contains(&number)
}

/// Knowledge about the protocol of a port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PortUse {
    /// Not known to speak HTTP.
    Other,
    /// Speaks HTTP, to judge by its number.
    LikelyWeb,
    /// Declared to speak HTTP.
    Web,
}

/// Probes of one service, or of one port of a program.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProbePlan {
    /// Path of the requests.
    pub path: String,
    /// Ports by [`ProbeTarget::port`](super::ProbeTarget::port). If none of them speaks HTTP, the
    /// host looks for a web port among the listeners of the container.
    pub ports: BTreeMap<Option<u16>, PortUse>,
}

/// Entry of [`AgentSpec::probes`].
#[derive(Clone, Copy)]
struct ProbeRule<'a> {
    /// Service or port; `None` for all that have no rule.
    name: Option<&'a str>,
    port: Option<u16>,
    /// `None` switches the probe off.
    path: Option<&'a str>,
}

impl<'a> ProbeRule<'a> {
    /// Parses `[NAME=]off` or `[NAME=][PORT]/PATH`.
    fn parse(text: &'a str) -> Option<Self> {
        let (name, value) = match text.split_once('=') {
            Some((name, value)) if !name.contains('/') => (Some(name), value),
            _ => (None, text),
        };
        if value == "off" {
            return Some(Self { name, port: None, path: None });
        }

        let (digits, path) = value.split_at_checked(value.find('/')?)?;
        let port = if digits.is_empty() {
            None
        } else {
            Some(digits.parse().ok()?)
        };
        let is_valid =
            path.len() <= MAX_PATH_LEN && path.bytes().all(|byte| byte.is_ascii_graphic());
        is_valid.then_some(Self { name, port, path: Some(path) })
    }
}

impl AgentSpec {
    /// Returns the plans by [`ProbeTarget::name`](super::ProbeTarget::name). The `rules` replace
    /// [`Self::probes`], which may change while an instance runs.
    #[must_use]
    pub fn probe_plans(&self, rules: &[String]) -> BTreeMap<String, ProbePlan> {
        let mut defaults = BTreeMap::new();
        if let Some(project) = self.probed_project() {
            for (name, service) in &project.services {
                defaults.insert(name, self.ports_of(service));
            }
        } else {
            // The health check watches the other ports. A model or a tool may be busy for minutes.
            for port in self.ports.iter().filter(|port| port.protocol == PortProtocol::Http) {
                defaults.insert(&port.name, BTreeMap::from([(None, PortUse::Web)]));
            }
        }

        let mut plans = BTreeMap::new();
        for (name, mut ports) in defaults {
            let rule = rules
                .iter()
                .filter_map(|text| ProbeRule::parse(text))
                .filter(|rule| rule.name.is_none_or(|other| other == name.as_str()))
                .max_by_key(|rule| rule.name.is_some());
            let Some(path) = rule.map_or(Some("/"), |rule| rule.path) else {
                continue;
            };

            if let Some(number) = rule.and_then(|rule| rule.port) {
                ports = BTreeMap::from([(Some(number), PortUse::Web)]);
            }
            plans.insert(name.clone(), ProbePlan { path: path.to_owned(), ports });
        }
        plans
    }

    /// Returns the project whose services are probed; `None` if the agent's own ports are.
    fn probed_project(&self) -> Option<&Project> {
        let Runtime::Project(project) = &self.runtime else {
            return None;
        };
        (!project.standalone || Port::first_http(&self.ports).is_none()).then_some(project)
    }

    /// Returns the TCP ports that a service publishes, or names to a proxy.
    fn ports_of(&self, service: &ProjectService) -> BTreeMap<Option<u16>, PortUse> {
        let guess = |number| {
            if is_web_port(number) {
                PortUse::LikelyWeb
            } else {
                PortUse::Other
            }
        };
        let mut ports = BTreeMap::new();

        // Servers open the ports of a range on demand.
        for binding in service.bindings.iter().take(MAX_PORTS) {
            if binding.protocol == BindingProtocol::Tcp && binding.further == 0 {
                ports.insert(Some(binding.target), guess(binding.target));
            }
        }

        // Only the first web port of a stack is an HTTP port of the agent. Without any, a TCP port
        // with a common number for HTTP was declared to speak something else.
        let has_http = Port::first_http(&self.ports).is_some();
        for port in &self.ports {
            let link = service.ports.iter().find(|link| link.name == port.name);
            let Some(number) = link.and_then(|link| link.target) else {
                continue;
            };
            if service
                .bindings
                .iter()
                .any(|binding| binding.target == number && binding.further > 0)
                && !port.protocol.is_http()
            {
                continue;
            }

            let usage = match port.protocol {
                PortProtocol::Http if !Port::is_common_for_http(number) => PortUse::Web,
                PortProtocol::Tcp if !has_http && Port::is_common_for_http(number) => {
                    PortUse::Other
                }
                PortProtocol::Http | PortProtocol::Tcp => guess(number),
                PortProtocol::Mcp | PortProtocol::Openai => PortUse::Other,
            };
            ports.insert(Some(number), usage);
        }

        ports.extend(
            proxied_ports(service)
                .take(MAX_PORTS)
                .map(|number| (Some(number), PortUse::Web)),
        );
        ports
    }

    /// Rejects rules for probes that are malformed, or would have no effect.
    pub(crate) fn check_probes(&self) -> Result<(), SpecError> {
        let needs = |needs| Err(SpecError::Needs { field: "probes", needs });

        for text in &self.probes {
            let plans = self.probe_plans(&[]);
            let Some(rule) = ProbeRule::parse(text) else {
                return needs("entries such as `/health`, `off`, `web=8080/health` or `web=off`");
            };
            if plans.is_empty() || rule.name.is_some_and(|name| !plans.contains_key(name)) {
                return needs("a web port or a service that this agent has");
            }
            if rule.port.is_some() && self.probed_project().is_none() {
                return needs("a path without a port number, because the agent has its web port");
            }
            if rule.port.is_some() && rule.name.is_none() && plans.len() > 1 {
                return needs("the service that the port belongs to, as in `web=8080/health`");
            }
        }
        Ok(())
    }
}

/// Iterates over the ports to which Traefik, caddy-docker-proxy or nginx-proxy send plain HTTP.
fn proxied_ports(service: &ProjectService) -> impl Iterator<Item = u16> {
    let labelled = service.labels.iter().filter_map(|(key, value)| {
        if key.starts_with("caddy") && key.ends_with("reverse_proxy") {
            return value
                .split_once("upstreams")?
                .1
                .trim_matches([' ', '}'])
                .parse::<u16>()
                .ok();
        }

        let server = key
            .strip_suffix(".port")
            .filter(|_| key.starts_with("traefik.http.services."))?;
        let scheme = service.labels.get(&format!("{server}.scheme"));
        value
            .parse::<u16>()
            .ok()
            .filter(|_| scheme.is_none_or(|scheme| scheme == "http"))
    });

    let variable = service
        .env
        .get("VIRTUAL_PORT")
        .filter(|_| !service.env.contains_key("VIRTUAL_PROTO"));
    labelled.chain(variable.and_then(|text| text.parse::<u16>().ok()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::ids::Name;

    fn stack(rules: &[&str]) -> AgentSpec {
        let project = json!({ "services": {
            "git": { "bindings": [{ "target": 22 }, { "target": 3000 }, { "target": 80, "protocol": "udp" }] },
            "app": { "labels": {
                "traefik.http.services.app.loadbalancer.server.port": "7000",
                "traefik.tcp.services.mqtt.loadbalancer.server.port": "1883",
            } },
        } });
        let project: Project = serde_json::from_value(project).unwrap();
        let probes = rules.iter().map(|rule| (*rule).to_owned()).collect();
        AgentSpec { probes, ..project.into_spec(Name::new("shop").unwrap(), Vec::new()) }
    }

    #[test]
    fn only_ports_with_a_sign_of_http_get_requests() {
        let plans = stack(&[]).probe_plans(&[]);

        assert_eq!(
            plans["git"].ports,
            BTreeMap::from([(Some(22), PortUse::Other), (Some(3000), PortUse::LikelyWeb)])
        );
        assert_eq!(plans["app"].ports, BTreeMap::from([(Some(7000), PortUse::Web)]));
    }

    #[test]
    fn rule_of_a_service_prevails_over_the_general_rule() {
        let spec = stack(&["git=9000/ping?a=b", "off"]);
        let plan =
            ProbePlan { path: "/ping?a=b".to_owned(), ports: [(Some(9000), PortUse::Web)].into() };

        assert_eq!(spec.check_probes(), Ok(()));
        assert_eq!(spec.probe_plans(&spec.probes), BTreeMap::from([("git".to_owned(), plan)]));
    }

    #[test]
    fn unclear_rules_are_refused() {
        for rule in ["health", "gti=off", "80/", "/a\r\nCookie: b", "http://example.org/"] {
            assert!(stack(&[rule]).check_probes().is_err(), "{rule}");
        }
    }
}

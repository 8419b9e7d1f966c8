//! Probes of the model servers on this machine.
//!
//! A probe asks a port on loopback for `/v1/models`. *Local* servers belong to agents, and
//! `refresh` probes them regularly. *Foreign* servers run outside Covey, such as an Ollama that the
//! user has installed. They are probed so that Covey can suggest sharing them with the cluster.

use std::{collections::BTreeMap, net::Ipv4Addr, time::Duration};

use covey_node::observe::doctor::tcp_listeners;
use covey_node_logic::node::AgentView;
use covey_os::task::spawn_blocking;
use covey_runner::{
    AgentIdentity, Host,
    http_client::{self, HttpClientError},
};
use covey_types::{Name, agent::PortProtocol};
use futures::future::join_all;
use hyper::{HeaderMap, StatusCode};
use serde::Deserialize;
use serde_json::{Map, Value};
use tokio::{
    net::TcpStream,
    time::{Instant, timeout},
};

use super::{ModelFacts, ModelServer, ServedModel, facts};

/// Server on this machine that no agent shares.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FoundServer {
    /// Program that listens at the port by default.
    pub(crate) software: &'static str,
    pub(crate) port: u16,
    pub(crate) models: Vec<ServedModel>,
    /// `true` if the server lists its models, and demands a key for their use.
    pub(crate) needs_key: bool,
}

/// Latest probes of the model servers that agents on this node run, by port.
#[derive(Debug, Default)]
pub(super) struct LocalServers(BTreeMap<u16, PortResponse>);

/// Latest probes of other programs, at the ports where model servers usually listen.
///
/// These programs are probed only while a person looks for servers, because some of them, such as
/// `nc`, exit after their first connection.
#[derive(Debug, Default)]
pub(super) struct ForeignServers(BTreeMap<u16, ForeignProbe>);

/// Result of probing a program that is not an agent.
#[derive(Clone, Debug)]
struct ForeignProbe {
    /// Inode of the listening socket, if known.
    socket: Option<u64>,
    response: Option<PortResponse>,
    needs_key: bool,
    probed_at: Instant,
}

/// Response of a program to the request for its models.
#[derive(Clone, Debug)]
struct PortResponse {
    /// `None` for a program that is not a model server.
    models: Option<Vec<ServedModel>>,
    received_at: Instant,
}

/// List of models, as servers send it.
#[derive(Debug, Deserialize)]
struct ModelList {
    /// Type of the object, which should be `list`; OpenRouter omits it.
    object: Option<String>,
    /// Models; Ollama sends `null` if it has none.
    data: Option<Vec<ListedModel>>,
}

#[derive(Debug, Deserialize)]
struct ListedModel {
    id: String,
    #[serde(default)]
    created: Value,
    #[serde(flatten)]
    fields: Map<String, Value>,
}

/// Ports at which common model servers listen.
const COMMON_PORTS: [(&str, u16); 4] =
    [("ollama", 11_434), ("lm-studio", 1_234), ("llama-cpp", 8_080), ("vllm", 8_000)];
/// Interval at which a server's models are polled. A newly added model appears within this time,
/// and the server logs few requests.
const REFRESH_INTERVAL: Duration = Duration::from_secs(15);
/// Timeout for a response from this machine, which takes milliseconds.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum length of a list of models, in bytes: thousands of models.
const MAX_LIST_LEN: usize = 1 << 20;
/// Maximum number of models of a server. A report then has room for a dozen full servers.
const MAX_MODELS: usize = 500;
/// Maximum length of a model's id, in bytes. Some ids are file paths.
const MAX_ID_LEN: usize = 256;

impl LocalServers {
    /// Returns the servers of the agents on this node.
    pub(super) async fn probe(&mut self, host: &Host) -> Vec<ModelServer> {
        let agent_ports: BTreeMap<u16, Name> = ports_of_agents(host)
            .into_iter()
            .filter_map(|(port, agent)| Some((port, agent?)))
            .collect();
        let probes = agent_ports
            .keys()
            .map(|port| probe_port(*port, self.last_response(*port)));
        let responses = join_all(probes).await;

        self.0.clear();
        let mut servers = Vec::new();
        for ((port, agent), response) in agent_ports.into_iter().zip(responses) {
            let Some(response) = response else { continue };

            if let Some(models) = &response.models {
                servers.push(ModelServer { agent, models: models.clone() });
            }
            self.0.insert(port, response);
        }

        servers.extend(url_servers(host));
        servers
    }

    /// Returns the last response at a port, if the next probe may build on it.
    fn last_response(&self, port: u16) -> Option<PortResponse> {
        let last = self.0.get(&port)?;

        // `probe_port` never asks again once a program has answered without a list of models. But
        // an agent's server may only have been starting, so such a response expires here.
        if last.models.is_none() && last.received_at.elapsed() >= REFRESH_INTERVAL {
            return None;
        }

        Some(last.clone())
    }
}

impl ForeignServers {
    /// Returns the model servers at `ports`. Each port comes with the name of the program that
    /// usually listens there.
    pub(super) async fn probe(&mut self, ports: &[(&'static str, u16)]) -> Vec<FoundServer> {
        let numbers: Vec<u16> = ports.iter().map(|(_, port)| *port).collect();
        let listeners = spawn_blocking(move || tcp_listeners(&numbers)).await.ok().flatten();

        let mut probes = Vec::new();
        for &(_, port) in ports {
            // If the system does not list its sockets, every port is probed.
            let socket = listeners.as_ref().and_then(|sockets| sockets.get(&port).copied());
            if listeners.is_some() && socket.is_none() {
                continue;
            }

            // A new socket may belong to another program, so the last probe does not apply to it.
            let last = self.0.get(&port).filter(|last| last.socket == socket).cloned();
            probes.push(async move { (port, ForeignProbe::probe_port(port, socket, last).await) });
        }
        self.0 = join_all(probes).await.into_iter().collect();

        let mut servers = Vec::new();
        for &(software, port) in ports {
            if let Some(probe) = self.0.get(&port)
                && let Some(response) = &probe.response
                && let Some(models) = response.models.clone()
            {
                servers.push(FoundServer { software, port, models, needs_key: probe.needs_key });
            }
        }

        servers
    }
}

impl ForeignProbe {
    /// Probes the program at a port, unless the `last` probe is still valid.
    async fn probe_port(port: u16, socket: Option<u64>, last: Option<Self>) -> Self {
        match last {
            Some(last) if last.is_valid() => last,
            last => {
                let response = probe_port(port, last.and_then(|last| last.response)).await;
                let has_models = response.as_ref().is_some_and(|it| it.models.is_some());
                let needs_key = has_models && demands_key(port).await;
                Self { socket, response, needs_key, probed_at: Instant::now() }
            }
        }
    }

    /// Returns `true` if the program need not be probed again: the probe is recent, or the same
    /// socket still belongs to a program that serves no models.
    fn is_valid(&self) -> bool {
        let serves_none = self
            .response
            .as_ref()
            .is_some_and(|response| response.models.is_none());
        let is_recent = self.probed_at.elapsed() < REFRESH_INTERVAL;
        is_recent || (self.socket.is_some() && serves_none)
    }
}

/// Whether the server is a llama.cpp with a key. Such a server lists its models to anyone, but
/// refuses to show its properties.
async fn demands_key(port: u16) -> bool {
    let url = format!("http://{}:{port}/props", Ipv4Addr::LOCALHOST);
    let request = http_client::get(&url, HeaderMap::new(), MAX_LIST_LEN);
    matches!(timeout(PROBE_TIMEOUT, request).await, Ok(Ok((StatusCode::UNAUTHORIZED, _))))
}

/// Whether a list of models comes from llama.cpp or vLLM, which run their models themselves. Any
/// other program on loopback may be a proxy for a hosted API.
fn is_list_of_engine(list: &[u8]) -> bool {
    let list: Value = serde_json::from_slice(list).unwrap_or_default();
    matches!(list.pointer("/data/0/owned_by").and_then(Value::as_str), Some("llamacpp" | "vllm"))
}

/// Returns the ports where model servers usually listen, each with the name of the usual program.
/// Ports that lead to one of `agents` are left out, because a probe would count as traffic to it.
pub(super) fn common_ports(host: &Host, agents: &[AgentView]) -> Vec<(&'static str, u16)> {
    let mut taken: Vec<u16> = ports_of_agents(host).into_keys().collect();
    for port in agents.iter().flat_map(|agent| &agent.ports) {
        // A TCP port is forwarded to its agent under its own number.
        if port.protocol == PortProtocol::Tcp {
            taken.extend(port.number);
        }
        taken.extend(port.published);
    }

    COMMON_PORTS
        .into_iter()
        .filter(|(_, port)| !taken.contains(port))
        .collect()
}

/// Returns all ports that agents on this node use. A port maps to its agent's name if it serves
/// models, and to `None` otherwise.
fn ports_of_agents(host: &Host) -> BTreeMap<u16, Option<Name>> {
    let mut ports = BTreeMap::new();
    for AgentIdentity { name, epoch, .. } in host.active_agents() {
        for (number, protocol) in host.ports(&name, epoch).unwrap_or_default() {
            let server = if protocol == PortProtocol::Openai {
                Some(name.clone())
            } else {
                None
            };
            ports.insert(number, server);
        }
    }

    ports
}

/// Returns the agents on this node that forward to an API at a URL. They need no probe, because
/// `Host` already fetches their lists of models.
fn url_servers(host: &Host) -> Vec<ModelServer> {
    let mut servers = Vec::new();
    for AgentIdentity { name, epoch, .. } in host.active_agents() {
        let Some(list) = host.models_of_api(&name, epoch) else {
            continue;
        };
        let Some(mut models) = parse_models(&list) else {
            continue;
        };

        // Not every URL is a hosted API: a server on this computer that demands a key is shared by
        // its URL too.
        let is_own = host.is_api_on_loopback(&name, epoch) && is_list_of_engine(&list);
        for model in &mut models {
            model.facts.is_hosted = !is_own;
        }
        servers.push(ModelServer { agent: name, models });
    }

    servers
}

/// Returns the response of the program at a port; `None` while nothing listens there.
///
/// A program that serves no models gets a single request. Later probes only connect, to check that
/// it still listens.
async fn probe_port(port: u16, last: Option<PortResponse>) -> Option<PortResponse> {
    if let Some(response) = &last
        && (response.models.is_none() || response.received_at.elapsed() < REFRESH_INTERVAL)
    {
        let connecting = TcpStream::connect((Ipv4Addr::LOCALHOST, port));
        let is_open = matches!(timeout(PROBE_TIMEOUT, connecting).await, Ok(Ok(_)));
        return if is_open { last } else { None };
    }

    let url = format!("http://{}:{port}/v1/models", Ipv4Addr::LOCALHOST);
    let request = http_client::get(&url, HeaderMap::new(), MAX_LIST_LEN);
    let mut models = match timeout(PROBE_TIMEOUT, request).await {
        Ok(Ok((status, body))) if status.is_success() => parse_models(&body),
        // After a server error or a timeout, keep the last response: the server may just be busy,
        // or loading a model.
        Ok(Ok((status, _))) if status.is_server_error() => return last,
        Err(_) => return last,
        Ok(Err(HttpClientError::Connect(_))) => return None,
        // Something listens here, but it is not a model server.
        Ok(Ok(_) | Err(_)) => None,
    };

    // Without its facts, a cloud model of Ollama would pass for a model of this computer.
    if let Some(models) = &mut models
        && facts::complete(port, models).await.is_none()
    {
        return last;
    }

    Some(PortResponse { models, received_at: Instant::now() })
}

/// Returns the models in a response; `None` if the response is not a list of models.
fn parse_models(body: &[u8]) -> Option<Vec<ServedModel>> {
    let list: ModelList = serde_json::from_slice(body).ok()?;
    let is_list = match &list.object {
        Some(object) => object == "list",
        None => list.data.is_some(),
    };
    if !is_list {
        return None;
    }

    let mut models: Vec<ServedModel> = list
        .data
        .unwrap_or_default()
        .into_iter()
        .filter(|model| model.id.len() <= MAX_ID_LEN)
        .take(MAX_MODELS)
        .map(|model| ServedModel {
            id: model.id,
            created: model.created.as_u64().unwrap_or_default(),
            facts: ModelFacts::from_fields(model.fields),
        })
        .collect();
    facts::limit_own_fields(&mut models);

    Some(models)
}

#[cfg(test)]
mod tests {
    #[cfg(target_os = "linux")]
    use std::{
        io::{ErrorKind, Read as _, Write as _},
        net::TcpListener,
    };

    use super::*;

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn program_that_serves_no_models_gets_one_connection() {
        let program = TcpListener::bind("127.0.0.1:0").unwrap();
        let ports = [("other", program.local_addr().unwrap().port())];
        let listener = program.try_clone().unwrap();
        let server_task = spawn_blocking(move || {
            let (mut stream, _) = listener.accept().unwrap();
            assert_ne!(stream.read(&mut [0; 1_024]).unwrap(), 0);
            stream
                .write_all(b"HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n")
                .unwrap();
        });
        let mut servers = ForeignServers::default();

        assert_eq!(servers.probe(&ports).await, []);
        server_task.await.unwrap();
        // Waits longer than a list of models would stay valid.
        servers
            .0
            .values_mut()
            .for_each(|probe| probe.probed_at -= REFRESH_INTERVAL);
        assert_eq!(servers.probe(&ports).await, []);

        program.set_nonblocking(true).unwrap();
        assert_eq!(program.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
    }

    #[test]
    fn models_are_read_from_the_answers_of_common_servers() {
        let ids = |body: &str| {
            let models = parse_models(body.as_bytes())?.into_iter();
            Some(models.map(|model| (model.id, model.created)).collect::<Vec<_>>())
        };
        let ollama = r#"{"object":"list","data":[{"id":"llama3.2:latest","object":"model","created":1727000000,"owned_by":"library"}]}"#;
        let router = r#"{"data":[{"id":"openai/gpt","created":7}]}"#;
        let studio = r#"{"data":[{"id":"qwen","object":"model"}],"object":"list"}"#;

        assert_eq!(ids(ollama), Some(vec![("llama3.2:latest".to_owned(), 1_727_000_000)]));
        assert_eq!(ids(studio), Some(vec![("qwen".to_owned(), 0)]));
        assert_eq!(ids(router), Some(vec![("openai/gpt".to_owned(), 7)]));
        assert_eq!(ids(r#"{"object":"list","data":null}"#), Some(Vec::new()));
        assert_eq!(ids(r#"{"object":"page"}"#), None);
        assert_eq!(ids("<html>"), None);
    }
}

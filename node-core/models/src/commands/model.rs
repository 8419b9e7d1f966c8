//! Commands that list language models and chat with them.
//!
//! A model server, such as Ollama, is *shared* with the cluster by starting an agent that points to
//! it. The catalog lists the models of all shared servers. It also has *offers*: servers that run
//! on this computer and are not shared yet, each with a ready-made specification for that agent.

use covey_node::control::{ApiResult, Control, ErrorCode, to_json};
use covey_node_logic::node::AgentView;
use covey_types::{
    Name, NodeId,
    account::Account,
    agent::{AgentSpec, PlacementStrategy, Port, PortProtocol, Runtime},
    secret::SecretName,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    registry::{
        FoundServer, ModelUsage, ModelUser, Models, NameConflict, ServerPriority, can_chat,
    },
    state::ModelsState,
};

/// Lists the models of the cluster, and the model servers that this computer could share.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ListModels {}

/// Models of the cluster, as this node knows them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ModelCatalog {
    /// Models, with one row for each server that has the model.
    pub models: Vec<ModelRow>,
    /// Usage of the models, counted since the start of each node.
    pub uses: Vec<ModelUse>,
    /// Servers on this computer that no agent shares.
    pub offers: Vec<ModelOffer>,
    pub aliases: Vec<ModelAlias>,
}

/// Further name for one or more models, from the setting `models.aliases`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ModelAlias {
    pub name: String,
    pub models: Vec<String>,
}

/// Model of a server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ModelRow {
    pub model: String,
    /// Agent, or replica, that shares the server.
    pub agent: Name,
    /// Node of the server; `None` while the server is unreachable.
    pub node: Option<NodeId>,
    /// Requests in flight.
    pub in_flight: u32,
    /// Recent speed, without the time to load the model; `None` without a measurement.
    pub tokens_per_s: Option<u64>,
    /// `true` if the server has used up its token budget for today.
    pub is_used_up: bool,
    pub priority: ServerPriority,
    /// `true` for a hosted API, where prompts leave the cluster.
    pub is_hosted: bool,
    /// `false` if the name suggests a model for embeddings, ranking, speech or images.
    pub can_chat: bool,
    /// `true` if the model is in memory; `None` if the server does not state that.
    pub is_loaded: Option<bool>,
    /// Length of the context; `None` if the server does not state it.
    pub context_tokens: Option<u32>,
    pub conflict: Option<NameConflict>,
}

/// Requests of a program to a model.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ModelUse {
    /// Node of the program.
    pub node: NodeId,
    pub user: ModelUser,
    pub usage: ModelUsage,
}

/// Unshared model server on this computer. Passing `spec` to `agent.start` shares it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ModelOffer {
    /// Program that usually listens at the port.
    pub software: String,
    pub port: u16,
    pub models: Vec<String>,
    pub spec: AgentSpec,
}

/// Answer of a model.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ModelAnswer {
    pub text: String,
    /// Agent, or replica, of the server that answered.
    pub agent: Name,
    /// Node of that agent.
    pub node: NodeId,
}

/// Sends a chat to a model, and waits for the whole response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ChatWithModel {
    pub model: String,
    /// Messages of the chat, the oldest first.
    pub messages: Vec<ChatMessage>,
}

/// Message of a chat.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ChatMessage {
    /// `system`, `user` or `assistant`.
    pub role: String,
    pub content: String,
}

pub(super) async fn list(control: &Control, _: ListModels) -> ApiResult<ModelCatalog> {
    let registry = &control.state::<ModelsState>()?.proxy.models;
    let uses = model_uses(control, registry);
    let models = model_rows(control, registry);
    let offers = find_offers(control, registry).await?;

    let aliases = registry
        .aliases()
        .into_iter()
        .map(|(name, models)| ModelAlias { name, models })
        .collect();
    Ok(ModelCatalog { models, uses, offers, aliases })
}

/// Returns the usage that the other members have reported, followed by the usage on this node.
fn model_uses(control: &Control, registry: &Models) -> Vec<ModelUse> {
    let mut reports = registry.reports();
    reports.push((control.node().id(), registry.report()));

    let mut uses = Vec::new();
    for (node, report) in reports {
        for (user, usage) in report.uses {
            uses.push(ModelUse { node, user, usage });
        }
    }
    uses
}

/// Returns one row for each model on each shared server.
fn model_rows(control: &Control, registry: &Models) -> Vec<ModelRow> {
    let mut rows = Vec::new();
    for (model, (_created, agents)) in registry.list() {
        for agent in agents {
            let Some(standing) = registry.standing(&agent, &model) else {
                continue;
            };

            rows.push(ModelRow {
                model: model.clone(),
                node: control.node().lookup(&agent).map(|route| route.node),
                is_used_up: registry.is_used_up(&agent),
                agent,
                in_flight: standing.in_flight,
                tokens_per_s: standing.tokens_per_s,
                priority: standing.priority,
                is_hosted: standing.facts.is_hosted,
                can_chat: can_chat(&model),
                is_loaded: standing.facts.is_loaded,
                context_tokens: standing.facts.context_tokens,
                conflict: standing.conflict,
            });
        }
    }

    rows
}

/// Looks for model servers on this computer that no agent shares yet.
async fn find_offers(control: &Control, registry: &Models) -> ApiResult<Vec<ModelOffer>> {
    let views = control.view_now().await?;
    if control.node().is_isolated() {
        // A node of the demo ignores the real model servers on its machine.
        return Ok(Vec::new());
    }

    let servers = registry.find(control.node().host(), &views.agents).await;
    let offers = servers
        .into_iter()
        .filter(|server| !is_shared_by_url(&views.agents, control.node().id(), server.port))
        .filter_map(|server| offer(server, |name| is_name_taken(&views.agents, name)))
        .collect();
    Ok(offers)
}

/// Whether an agent on `node` already points to the local server at `port` with its URL.
fn is_shared_by_url(agents: &[AgentView], node: NodeId, port: u16) -> bool {
    let urls = ["127.0.0.1", "localhost"].map(|host| format!("http://{host}:{port}/v1"));

    agents.iter().any(|agent| match &agent.runtime {
        Runtime::Endpoint { url: Some(url), .. } => agent.node == Some(node) && urls.contains(url),
        _ => false,
    })
}

fn is_name_taken(agents: &[AgentView], name: &Name) -> bool {
    agents
        .iter()
        .any(|agent| agent.replica_of.as_ref().unwrap_or(&agent.id) == name)
}

/// Builds the offer for `server`, naming the proposed agent with the first name that is not taken.
fn offer(server: FoundServer, is_taken: impl Fn(&Name) -> bool) -> Option<ModelOffer> {
    let FoundServer { software, port, models, needs_key } = server;

    // The candidates are, for example, `ollama`, `ollama-2`, `ollama-3` and so on.
    let numbered = (2..=AgentSpec::MAX_REPLICAS).map(|number| format!("{software}-{number}"));
    let name = std::iter::once(software.to_owned())
        .chain(numbered)
        .filter_map(|text| Name::new(&text).ok())
        .find(|name| !is_taken(name))?;

    let mut spec = AgentSpec::new(name, Runtime::Endpoint { port, url: None });
    if needs_key {
        // Covey adds an API key to requests only if the agent gives the server as a URL. So use a
        // URL even though the server is local; `port` is then unused, and is 0.
        let secret = format!("{}_API_KEY", spec.name).to_uppercase().replace('-', "_");
        spec.secrets.push(SecretName::new(&secret).ok()?);
        spec.runtime =
            Runtime::Endpoint { port: 0, url: Some(format!("http://127.0.0.1:{port}/v1")) };
    } else {
        spec.ports
            .push(Port { protocol: PortProtocol::Openai, ..Port::default() });
    }
    spec.placement.strategy = PlacementStrategy::Pinned;

    let models = models.into_iter().map(|model| model.id).collect();
    Some(ModelOffer { software: software.to_owned(), port, models, spec })
}

pub(super) async fn chat(control: &Control, chat: ChatWithModel) -> ApiResult<ModelAnswer> {
    let proxy = &control.state::<ModelsState>()?.proxy;
    let account = Account::Owner(control.node().id());
    // A single chat has no related chats that should go to other computers.
    let spread = None;
    let reply = proxy
        .chat(&to_json(&chat), account, spread)
        .await
        .map_err(|error| ErrorCode::Unavailable { reason: error.to_string() })?;

    Ok(ModelAnswer { text: reply.text, agent: reply.server.agent, node: reply.server.node })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::registry::ServedModel;

    #[test]
    fn server_is_offered_under_a_free_name() {
        let server = FoundServer {
            software: "ollama",
            port: 11_434,
            models: vec![ServedModel::named("llama", 0)],
            needs_key: false,
        };

        let model_offer = offer(server, |name| name.as_str() == "ollama").unwrap();

        assert_eq!(model_offer.spec.name.as_str(), "ollama-2");
        assert_eq!(model_offer.spec.check(), Ok(()));
        assert_eq!(model_offer.models, ["llama"]);
    }

    #[test]
    fn server_that_demands_a_key_is_offered_with_a_secret() {
        let server =
            FoundServer { software: "llama-cpp", port: 8_080, models: Vec::new(), needs_key: true };

        let spec = offer(server, |_| false).unwrap().spec;

        assert_eq!(spec.check(), Ok(()));
        assert_eq!(spec.secrets, [SecretName::new("LLAMA_CPP_API_KEY").unwrap()]);
    }
}

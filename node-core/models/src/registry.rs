//! Models of the cluster: their servers, and the choice of a server for each request.
//!
//! A server is an agent whose port speaks the OpenAI API: a program, a container, or an endpoint
//! that runs already, on the node or behind a URL. Each node asks its local servers for their
//! models, and the members exchange the results in [reports](ModelReport). Every node can therefore
//! list models and choose servers from memory, without waiting for another node. The requests
//! themselves pass through `proxy`.
//!
//! A member whose reports have stopped is *silent*, and may be asleep. An *alias* is a name that
//! the settings map to one or more models.

mod answer;
mod candidates;
mod choice;
mod daily;
mod dialect;
mod error;
mod facts;
mod keys;
mod listing;
mod local_names;
mod multipart;
mod own_servers;
mod prometheus;
mod query;
mod refresh;
mod rename;
mod report;
mod servers;
mod speed;

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
    time::Duration,
};

use covey_node_logic::node::AgentView;
use covey_os::{entropy, task::Task};
use covey_runner::Host;
use covey_types::{Name, NodeId};
use parking_lot::Mutex;
use tokio::time::Instant;

pub(crate) use answer::MeteredBody;
pub use candidates::ServerPriority;
pub use daily::DailyTokens;
pub(crate) use dialect::ApiDialect;
pub(crate) use error::ModelError;
pub use facts::ModelFacts;
pub(crate) use keys::{KeyCharge, KeyMeter, hash_of_secret, new_secret, today};
pub use listing::NameConflict;
pub(crate) use listing::can_chat;
pub(crate) use prometheus::prometheus_text;
pub(crate) use query::ModelQuery;
pub(crate) use refresh::start;
pub(crate) use rename::replace_model;
pub use report::{ModelReport, ModelServer, ModelSpeed, ModelUsage, ModelUser, ServedModel};
pub(crate) use servers::FoundServer;

use candidates::{Candidate, Routing};
use choice::ModelHost;
use daily::WriterKey;
use servers::ForeignServers;

/// Models that this node knows, and its requests to them; cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Models {
    table: Arc<Mutex<ModelTable>>,
    /// Servers that run on this computer outside Covey, and that a person could share.
    foreign: Arc<tokio::sync::Mutex<ForeignServers>>,
    keys: KeyMeter,
}

#[derive(Debug, Default)]
struct ModelTable {
    /// Models of the shared servers on this node, with the time of each server's last response.
    local: BTreeMap<Name, (Vec<ServedModel>, Instant)>,
    /// Last report of each other member, with the time of its arrival. The report of a computer
    /// that is down is kept, so that a request for one of its models can wake the computer.
    reports: BTreeMap<NodeId, (ModelReport, Instant)>,
    /// Requests that programs on this node sent, by server, model and program.
    uses: BTreeMap<ModelUser, ModelUsage>,
    /// Hash and server of each recent conversation, the oldest first.
    conversations: VecDeque<(u64, Name)>,
    /// Tokens that each server has used today, merged from all members.
    today: DailyTokens,
    /// Key of this node's entries in `today`.
    writer: Option<WriterKey>,
    /// Budgets of the servers, in tokens per day.
    budgets: BTreeMap<Name, u64>,
    routing: Routing,
}

/// Time for which the models of a server stay listed after its last response. A server that
/// restarts or moves is back within this time, and requests wait for it.
const MODEL_TTL: Duration = Duration::from_mins(1);
/// Time without a report after which a member counts as silent: three missed reports.
const REPORT_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of conversations whose server is remembered. This is more than people keep open,
/// and takes 100 KB.
const MAX_CONVERSATIONS: usize = 1_024;
/// Limit on the entries in `uses`, which are all sent with every report. Beyond the limit, new
/// programs are counted together under an empty program name.
const MAX_USERS: usize = 256;

impl Models {
    /// Returns the report of this node.
    pub(crate) fn report(&self) -> ModelReport {
        let table = self.table.lock();
        let servers = table
            .local
            .iter()
            .map(|(agent, (models, _))| ModelServer {
                agent: agent.clone(),
                models: models.clone(),
            })
            .collect();

        ModelReport {
            servers,
            uses: table
                .uses
                .iter()
                .map(|(user, usage)| (user.clone(), *usage))
                .collect(),
            today: table.today.clone(),
            speeds: table.routing.reported_speeds(),
            local_names: table.contested_names(),
        }
    }

    /// Returns the reports of the other members that are younger than `MODEL_TTL`.
    pub(crate) fn reports(&self) -> Vec<(NodeId, ModelReport)> {
        let table = self.table.lock();

        let mut recent_reports = Vec::new();
        for (node, (report, arrived_at)) in &table.reports {
            if arrived_at.elapsed() < MODEL_TTL {
                recent_reports.push((*node, report.clone()));
            }
        }

        recent_reports
    }

    /// Returns the meter that counts the tokens used with each API key.
    pub(crate) fn keys(&self) -> &KeyMeter {
        &self.keys
    }

    /// Returns the servers that speak the API of Ollama, and have a model.
    pub(crate) fn ollama_servers(&self) -> BTreeSet<Name> {
        let table = self.table.lock();
        table
            .served_models()
            .filter(|candidate| candidate.model.facts.is_ollama && !candidate.is_silent())
            .map(|candidate| candidate.agent.clone())
            .collect()
    }

    /// Whether the model exists in the cluster, but only on servers other than Ollama.
    pub(crate) fn lacks_ollama(&self, model: &str) -> bool {
        let table = self.table.lock();
        let candidates = table.candidates(model);
        let has_ollama = candidates.iter().any(|candidate| candidate.model.facts.is_ollama);
        !candidates.is_empty() && !has_ollama
    }

    /// Looks for servers on this machine that a person may share.
    pub(crate) async fn find(&self, host: &Host, agents: &[AgentView]) -> Vec<FoundServer> {
        self.foreign
            .lock()
            .await
            .probe(&servers::common_ports(host, agents))
            .await
    }

    /// Stores the models that the servers on this node reported, and removes expired servers.
    fn set_local(&self, servers: Vec<ModelServer>) {
        let mut table = self.table.lock();
        let now = Instant::now();
        for server in servers {
            table.local.insert(server.agent, (server.models, now));
        }

        table
            .local
            .retain(|_, (_, responded_at)| now - *responded_at < MODEL_TTL);
    }

    /// Stores the report of another member.
    fn set_report(&self, node: NodeId, report: ModelReport) {
        let mut table = self.table.lock();
        table.today.merge(&report.today);
        table.reports.insert(node, (report, Instant::now()));
    }

    /// Sets the budgets of the servers, in tokens per day.
    fn set_budgets(&self, budgets: BTreeMap<Name, u64>) {
        self.table.lock().budgets = budgets;
    }

    /// Whether a server has exhausted its daily budget of tokens.
    pub(crate) fn is_used_up(&self, agent: &Name) -> bool {
        let table = self.table.lock();
        table
            .budgets
            .get(agent)
            .is_some_and(|budget| table.today.used_by(agent) >= *budget)
    }

    /// Returns all models by id, each with its creation time in seconds since 1970 and its servers.
    pub(crate) fn list(&self) -> BTreeMap<String, (u64, Vec<Name>)> {
        let table = self.table.lock();

        let mut list = BTreeMap::<String, (u64, Vec<Name>)>::new();
        for (agent, models, _is_silent) in table.servers() {
            for ServedModel { id, created, .. } in models {
                let (latest_created, agents) = list.entry(id.clone()).or_default();
                *latest_created = (*latest_created).max(*created);
                // An agent that has moved appears in the reports of both nodes.
                if !agents.contains(agent) {
                    agents.push(agent.clone());
                }
            }
        }

        list
    }

    /// Returns the servers that have the model of a request, in the order of preference.
    pub(crate) fn hosts(&self, query: &ModelQuery) -> Vec<Name> {
        let table = self.table.lock();
        let spread = query.spread.as_ref();

        let mut hosts: Vec<ModelHost> = Vec::new();
        for candidate in table.candidates(&query.model) {
            let can_serve = query.suits(candidate.model) && !candidate.is_expired();
            if can_serve && spread.is_none_or(|spread| spread.admits(candidate.agent)) {
                hosts.push(table.host(&candidate));
            }
        }
        choice::sort(&mut hosts, table.conversation_server(query), spread);

        // A spread is a group of requests that should run on different computers. Recording this
        // choice makes the group's next request prefer another one.
        if let Some(spread) = spread
            && let Some(first_choice) = hosts.first()
        {
            spread.count(first_choice.node);
        }

        hosts.into_iter().map(|host| host.agent).collect()
    }

    /// Returns the computers worth waking for a request, each with its server: the silent members
    /// that had the model in their last report. Empty if a responsive node has the model.
    pub(crate) fn silent_servers(&self, query: &ModelQuery) -> Vec<(NodeId, Name)> {
        let table = self.table.lock();
        let mut candidates = table.candidates(&query.model);
        candidates.retain(|candidate| query.suits(candidate.model));

        // Ignore fallback servers if a regular server has the model. Otherwise a fallback that is
        // awake would stop us from waking the regular server, or we might wake the fallback.
        let is_regular = |candidate: &Candidate<'_>| {
            table.routing.priority(candidate.agent, candidate.model) < ServerPriority::Fallback
        };
        if candidates.iter().any(is_regular) {
            candidates.retain(is_regular);
        }

        if !candidates.iter().all(Candidate::is_silent) {
            return Vec::new();
        }

        let mut servers = Vec::new();
        for candidate in candidates {
            if let Some(node) = candidate.node {
                servers.push((node, candidate.agent.clone()));
            }
        }
        servers
    }

    /// Whether a server inside the cluster (not a hosted API) has the model, or had it when it last
    /// ran.
    pub(crate) fn is_known(&self, model: &str) -> bool {
        self.table.lock().is_known(model)
    }

    /// Remembers the server that responded to a request, so that the next request of the
    /// conversation goes there too.
    pub(crate) fn remember_server(&self, query: &ModelQuery, agent: &Name) {
        let Some(key) = query.conversation else { return };

        let mut table = self.table.lock();
        table.conversations.retain(|(stored_key, _)| *stored_key != key);
        table.conversations.push_back((key, agent.clone()));
        if table.conversations.len() > MAX_CONVERSATIONS {
            table.conversations.pop_front();
        }
    }

    /// Counts a request in flight until the returned value is dropped.
    pub(crate) fn begin(&self, agent: &Name, model: &str, program: &str) -> ModelRequest {
        let id = self.table.lock().count_request(agent, model);
        self.track(agent, model, program, id)
    }

    /// Like `begin`, for a request that runs no model, such as a request to count tokens. It says
    /// nothing about the server's speed, so it is not counted as an attempt to measure that speed.
    pub(crate) fn begin_free(&self, agent: &Name, model: &str, program: &str) -> ModelRequest {
        let id = {
            let table = self.table.lock();
            let candidates = table.candidates(model);
            candidates
                .iter()
                .find(|candidate| candidate.agent == agent)
                .map(|candidate| candidate.model.id.clone())
        };
        self.track(agent, model, program, id)
    }

    /// Adds a request to those in flight. `id` is the server's name of the model.
    fn track(&self, agent: &Name, model: &str, program: &str, id: Option<String>) -> ModelRequest {
        // If the server knows the model by another name, the request has to be rewritten, and we
        // count it under the server's name. This includes names that differ only in case, because
        // only Ollama ignores case.
        let (counted_model, alias) = match &id {
            Some(id) if !matches_model_name(id, model) || !id.starts_with(model) => {
                (id.clone(), Some(model.to_owned()))
            }
            _ => (model.to_owned(), None),
        };
        let mut user =
            ModelUser { agent: agent.clone(), model: counted_model, program: program.to_owned() };

        let mut table = self.table.lock();
        if table.uses.len() >= MAX_USERS && !table.uses.contains_key(&user) {
            user.program.clear();
        }
        table.uses.entry(user.clone()).or_default().in_flight += 1;

        ModelRequest {
            models: self.clone(),
            user,
            id,
            alias,
            connection: None,
            dialect: ApiDialect::default(),
            charge: None,
        }
    }
}

impl ModelTable {
    /// Returns the server that last answered in the conversation of `query`, and may still have its
    /// earlier messages in a cache.
    fn conversation_server(&self, query: &ModelQuery) -> Option<&Name> {
        // A conversation that is just starting has no history in any cache, even if an earlier
        // conversation opened with the same message.
        if !query.is_follow_up {
            return None;
        }

        let key = query.conversation?;
        let (_, agent) = self.conversations.iter().find(|(stored_key, _)| *stored_key == key)?;
        Some(agent)
    }

    /// Iterates over all known servers as `(agent, models, is_silent)`.
    fn servers(&self) -> impl Iterator<Item = (&Name, &[ServedModel], bool)> {
        let local_servers = self.local.iter().map(|(agent, (models, _))| {
            let is_silent = false;
            (agent, models.as_slice(), is_silent)
        });

        let recent_reports = self
            .reports
            .values()
            .filter(|(_, arrived_at)| arrived_at.elapsed() < MODEL_TTL);
        let remote_servers = recent_reports.flat_map(|(report, arrived_at)| {
            let is_silent = arrived_at.elapsed() > REPORT_TIMEOUT;
            report
                .servers
                .iter()
                .map(move |server| (&server.agent, server.models.as_slice(), is_silent))
        });

        local_servers.chain(remote_servers)
    }

    /// Iterates over the reports of the members that are not silent.
    fn fresh_reports(&self) -> impl Iterator<Item = &ModelReport> {
        self.reports
            .values()
            .filter(|(_, arrived_at)| arrived_at.elapsed() <= REPORT_TIMEOUT)
            .map(|(report, _)| report)
    }

    /// Iterates over the uses of a server by all members.
    fn uses_of(&self, agent: &Name) -> impl Iterator<Item = (&ModelUser, &ModelUsage)> {
        let remote_uses = self
            .fresh_reports()
            .flat_map(|report| &report.uses)
            .map(|(user, usage)| (user, usage));
        self.uses
            .iter()
            .chain(remote_uses)
            .filter(move |(user, _)| user.agent == *agent)
    }
}

/// Returns `true` if the requested name `model` refers to a server's model `id`. Ollama lets
/// clients omit the tag `:latest`, and ignores the case of letters.
fn matches_model_name(id: &str, model: &str) -> bool {
    let Some((name, rest)) = id.split_at_checked(model.len()) else {
        return false;
    };
    name.eq_ignore_ascii_case(model) && matches!(rest, "" | ":latest")
}

/// Request to a model, which counts as in flight until it is dropped.
#[derive(Debug)]
pub(crate) struct ModelRequest {
    models: Models,
    user: ModelUser,
    /// Id of the model on the server; `None` if the server does not list the model.
    id: Option<String>,
    /// Name in the request, if that is an alias.
    alias: Option<String>,
    /// Task of the connection to the server.
    connection: Option<Task>,
    dialect: ApiDialect,
    /// Charges the tokens of the response to the client's key, if the client has one.
    charge: Option<KeyCharge>,
}

impl ModelRequest {
    /// Returns the alias that the request names, and the id that the server expects in its place.
    pub(crate) fn alias(&self) -> Option<(&str, &str)> {
        let alias = self.alias.as_deref()?;
        let id = self.id.as_deref()?;
        Some((alias, id))
    }

    /// Attaches the task of the connection, which is aborted when the request ends. The server then
    /// stops generating.
    pub(crate) fn attach_connection(&mut self, connection: Task) {
        self.connection = Some(connection);
    }

    /// Sets the API that the client speaks, and the API key to charge for the response.
    pub(crate) fn set_client(&mut self, dialect: ApiDialect, charge: Option<KeyCharge>) {
        self.dialect = dialect;
        self.charge = charge;
    }

    /// Counts the tokens and the duration of a response.
    fn record_response(&self, input_tokens: u64, output_tokens: u64, duration: Duration) {
        if let Some(charge) = &self.charge {
            charge.settle(input_tokens, output_tokens);
        }

        let output_ms = if output_tokens == 0 { 0 } else { duration.as_millis() };
        let response_usage = ModelUsage {
            in_flight: 0,
            requests: 1,
            input_tokens,
            output_tokens,
            output_ms: output_ms.try_into().unwrap_or(u64::MAX),
        };

        let mut table = self.models.table.lock();
        if let Some(usage) = table.uses.get_mut(&self.user) {
            usage.add(&response_usage);
        }

        let has_tokens = input_tokens > 0 || output_tokens > 0;
        if has_tokens && let Some(id) = &self.id {
            let record = table.routing.speed_mut(self.user.agent.clone(), id.clone());
            record.record_answer(output_tokens, duration);
        }

        // `unwrap_or_default` never applies: a node without a source of randomness does not start.
        let writer = *table
            .writer
            .get_or_insert_with(|| entropy::bytes().unwrap_or_default());
        table
            .today
            .add(&self.user.agent, writer, input_tokens.saturating_add(output_tokens));
    }
}

impl Drop for ModelRequest {
    fn drop(&mut self) {
        drop(self.connection.take());
        if let Some(usage) = self.models.table.lock().uses.get_mut(&self.user) {
            usage.in_flight -= 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(agent: &str, model: &str) -> ModelServer {
        let models = vec![ServedModel::named(model, 7)];
        ModelServer { agent: Name::new(agent).unwrap(), models }
    }

    fn query(model: &str) -> ModelQuery {
        let messages = r#"[{"role":"user"},{"role":"assistant"},{"role":"user"}]"#;
        let body = format!(r#"{{"model":"{model}","messages":{messages}}}"#);
        ModelQuery::read(body.as_bytes()).unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn request_goes_to_the_least_busy_server_of_the_cluster_that_has_the_model() {
        let models = Models::default();
        let name = |text: &str| Name::new(text).unwrap();
        models.set_local(vec![server("here", "llama:latest"), server("other", "qwen")]);
        let user =
            ModelUser { agent: name("here"), model: "llama".to_owned(), program: String::new() };
        let usage = ModelUsage { in_flight: 1, ..ModelUsage::default() };
        let report = ModelReport {
            servers: vec![server("there", "llama")],
            uses: vec![(user, usage)],
            ..ModelReport::default()
        };
        models.set_report(NodeId([2; 32]), report);
        let hosts = || models.hosts(&query("llama"));

        assert_eq!(hosts(), [name("there"), name("here")], "another member uses the first");
        let requests = [(); 2].map(|()| models.begin(&name("there"), "llama", "curl"));
        assert_eq!(hosts(), [name("here"), name("there")]);
        models.remember_server(&query("llama"), &name("there"));
        assert_eq!(hosts(), [name("there"), name("here")], "its cache has the conversation");
        drop(requests);
        assert!(models.hosts(&query("lla")).is_empty());
        assert!(models.silent_servers(&query("llama")).is_empty());

        tokio::time::advance(REPORT_TIMEOUT * 2).await;
        assert_eq!(hosts(), [name("here"), name("there")], "the other node is silent");
        assert_eq!(models.list()["llama"], (7, vec![name("there")]));
        tokio::time::advance(MODEL_TTL).await;
        models.set_local(Vec::new());
        models.set_report(NodeId([3; 32]), ModelReport::default());
        assert!(hosts().is_empty());
        let silent = models.silent_servers(&query("llama"));
        assert_eq!(silent, [(NodeId([2; 32]), name("there"))], "it can be woken");
    }

    #[test]
    fn budget_of_a_server_counts_the_tokens_of_all_members() {
        let models = Models::default();
        let agent = Name::new("ollama").unwrap();
        let member = Models::default();
        for models in [&models, &member] {
            models
                .begin(&agent, "llama", "curl")
                .record_response(20, 30, Duration::ZERO);
        }
        models.set_budgets(BTreeMap::from([(agent.clone(), 100)]));

        assert!(!models.is_used_up(&agent));
        models.set_report(NodeId([2; 32]), member.report());
        assert!(models.is_used_up(&agent));
    }

    #[test]
    fn usage_is_counted_by_program_and_the_number_of_programs_is_bounded() {
        let models = Models::default();
        let agent = Name::new("ollama").unwrap();
        for program in 0..=MAX_USERS {
            let request = models.begin(&agent, "llama", &program.to_string());
            request.record_response(3, 10, Duration::from_secs(2));
        }

        let uses = models.report().uses;
        assert_eq!(uses.len(), MAX_USERS + 1);
        let (user, usage) = &uses[0];
        assert_eq!((&*user.program, usage.in_flight, usage.requests), ("", 0, 1));
        assert_eq!((usage.output_tokens, usage.output_ms), (10, 2_000));
    }
}

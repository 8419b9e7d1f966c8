//! Models of the cluster: their servers, and the choice of a server for each request.
//!
//! A server is an agent whose port speaks the API of OpenAI: a program, a container, or an endpoint
//! that runs already, on the node or behind a URL. Each node asks its own servers for their models, and
//! the members exchange [reports](ModelReport). Every node therefore lists models and chooses servers
//! from memory, without waiting for another node. The requests themselves pass through `gateway`.

mod answer;
mod choice;
mod daily;
mod error;
mod follow;
mod prometheus;
mod query;
mod report;
mod servers;
mod spread;

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use covey_host::Host;
use covey_os::{entropy, task::Task};
use covey_types::{Name, NodeId};
use parking_lot::Mutex;
use tokio::time::Instant;

pub(crate) use answer::MeteredBody;
pub use daily::DailyTokens;
pub(crate) use error::ModelError;
pub(crate) use follow::start;
pub(crate) use prometheus::prometheus_text;
pub(crate) use query::ModelQuery;
pub use report::{ModelReport, ModelServer, ModelUsage, ModelUser, ServedModel};
pub(crate) use servers::FoundServer;
pub(crate) use spread::Spread;

use choice::ModelHost;
use daily::WriterKey;
use servers::ForeignServers;

/// Models that this node knows, and its requests to them; cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Models {
    table: Arc<Mutex<ModelTable>>,
    /// Servers on this node that a person may share.
    foreign: Arc<tokio::sync::Mutex<ForeignServers>>,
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
    today: DailyTokens,
    /// Key of this node's entries in `today`.
    writer: Option<WriterKey>,
    /// Budgets of the servers, in tokens per day.
    budgets: BTreeMap<Name, u64>,
}

/// Time for which the models of a server stay listed after its last response. A server that
/// restarts or moves is back within this time, and requests wait for it.
const MODEL_TTL: Duration = Duration::from_mins(1);
/// Time without a report after which a member counts as silent: three missed reports.
const REPORT_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of conversations whose server is remembered. This is more than people keep open,
/// and takes 100 KB.
const MAX_CONVERSATIONS: usize = 1_024;
/// Maximum number of entries in `uses`, because every report contains all of them. Further programs
/// are counted under an empty name.
const MAX_USERS: usize = 256;

impl Models {
    /// Returns the report of this node.
    pub(crate) fn report(&self) -> ModelReport {
        let table = self.table.lock();
        let server = |(agent, (models, _)): (&Name, &(Vec<ServedModel>, Instant))| ModelServer {
            agent: agent.clone(),
            models: models.clone(),
        };
        ModelReport {
            servers: table.local.iter().map(server).collect(),
            uses: table.uses.iter().map(|(user, usage)| (user.clone(), *usage)).collect(),
            today: table.today.clone(),
        }
    }

    /// Returns the reports of the other members that are younger than `MODEL_TTL`.
    pub(crate) fn reports(&self) -> Vec<(NodeId, ModelReport)> {
        let table = self.table.lock();
        let recent_reports =
            table.reports.iter().filter(|(_, (_, arrived_at))| arrived_at.elapsed() < MODEL_TTL);
        recent_reports.map(|(node, (report, _))| (*node, report.clone())).collect()
    }

    /// Looks for servers on this machine that a person may share.
    pub(crate) async fn find(&self, host: &Host) -> Vec<FoundServer> {
        self.foreign.lock().await.probe(&servers::common_ports(host)).await
    }

    /// Stores the models that the servers on this node reported, and removes expired servers.
    fn set_local(&self, servers: Vec<ModelServer>) {
        let mut table = self.table.lock();
        let now = Instant::now();
        table.local.extend(servers.into_iter().map(|server| (server.agent, (server.models, now))));
        table.local.retain(|_, (_, responded_at)| now - *responded_at < MODEL_TTL);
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

    /// Returns `true` if a server has used up its tokens of today.
    pub(crate) fn is_used_up(&self, agent: &Name) -> bool {
        let table = self.table.lock();
        table.budgets.get(agent).is_some_and(|budget| table.today.used_by(agent) >= *budget)
    }

    /// Returns all models by id, each with its creation time in seconds since 1970 and its servers.
    pub(crate) fn list(&self) -> BTreeMap<String, (u64, Vec<Name>)> {
        let table = self.table.lock();
        let mut list = BTreeMap::<String, (u64, Vec<Name>)>::new();
        for (agent, models, _) in table.servers() {
            for ServedModel { id, created } in models {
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
        let mut hosts: Vec<ModelHost> = Vec::new();
        for (agent, models, is_silent) in table.servers() {
            let model = models.iter().find(|model| matches_model_name(&model.id, &query.model));
            let Some(model) = model else { continue };
            match hosts.iter_mut().find(|host| host.agent == *agent) {
                Some(host) => host.is_silent &= is_silent,
                None => hosts.push(table.host(agent, &model.id, is_silent)),
            }
        }
        let conversation =
            table.conversations.iter().find(|(key, _)| Some(*key) == query.conversation);
        choice::sort(&mut hosts, conversation.map(|(_, agent)| agent));
        if let Some(spread) = &query.spread {
            let node_of = |host: &ModelHost| table.node_of(&host.agent);
            hosts.sort_by_key(|host| (host.is_silent, spread.requests_to(node_of(host))));
            if let Some(host) = hosts.first() {
                spread.count(node_of(host));
            }
        }
        hosts.into_iter().map(|host| host.agent).collect()
    }

    /// Returns the silent members whose last report has the requested model, each with its server.
    /// The list is empty if a node that is not silent has the model.
    pub(crate) fn silent_servers(&self, query: &ModelQuery) -> Vec<(NodeId, Name)> {
        let table = self.table.lock();
        let has_model = |models: &[ServedModel]| {
            models.iter().any(|model| matches_model_name(&model.id, &query.model))
        };
        if table.servers().any(|(_, models, is_silent)| !is_silent && has_model(models)) {
            return Vec::new();
        }
        let candidates = table.reports.iter().flat_map(|(node, (report, _))| {
            let servers = report.servers.iter().filter(|server| has_model(&server.models));
            servers.map(move |server| (*node, server.agent.clone()))
        });
        candidates.collect()
    }

    /// Returns the usage of a server's model by all members.
    pub(crate) fn usage(&self, agent: &Name, model: &str) -> ModelUsage {
        self.table.lock().host(agent, model, false).usage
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
        let agent = agent.clone();
        let model = model.to_owned();
        let program = program.to_owned();
        let mut table = self.table.lock();
        let mut user = ModelUser { agent, model, program };
        if table.uses.len() >= MAX_USERS && !table.uses.contains_key(&user) {
            user.program.clear();
        }
        table.uses.entry(user.clone()).or_default().in_flight += 1;
        ModelRequest { models: self.clone(), user, connection: None }
    }
}

impl ModelTable {
    /// Iterates over all known servers as `(agent, models, is_silent)`.
    fn servers(&self) -> impl Iterator<Item = (&Name, &[ServedModel], bool)> {
        let local_servers =
            self.local.iter().map(|(agent, (models, _))| (agent, models.as_slice(), false));
        let recent_reports =
            self.reports.values().filter(|(_, arrived_at)| arrived_at.elapsed() < MODEL_TTL);
        let remote_servers = recent_reports.flat_map(|(report, arrived_at)| {
            let is_silent = arrived_at.elapsed() > REPORT_TIMEOUT;
            report
                .servers
                .iter()
                .map(move |server| (&server.agent, server.models.as_slice(), is_silent))
        });
        local_servers.chain(remote_servers)
    }

    /// Returns the member that reports a server; `None` for a server on this node.
    fn node_of(&self, agent: &Name) -> Option<NodeId> {
        let has_agent =
            |report: &ModelReport| report.servers.iter().any(|server| server.agent == *agent);
        self.reports.iter().find(|(_, (report, _))| has_agent(report)).map(|(node, _)| *node)
    }

    /// Returns a server with its load, as far as this node knows the requests of all members.
    fn host(&self, agent: &Name, model: &str, is_silent: bool) -> ModelHost {
        let fresh_reports =
            self.reports.values().filter(|(_, arrived_at)| arrived_at.elapsed() <= REPORT_TIMEOUT);
        let remote_uses =
            fresh_reports.flat_map(|(report, _)| &report.uses).map(|(user, usage)| (user, usage));
        let mut in_flight = 0_u32;
        let mut model_usage = ModelUsage::default();
        for (user, usage) in
            self.uses.iter().chain(remote_uses).filter(|(user, _)| user.agent == *agent)
        {
            in_flight = in_flight.saturating_add(usage.in_flight);
            if matches_model_name(model, &user.model) {
                model_usage.add(usage);
            }
        }
        ModelHost { agent: agent.clone(), is_silent, in_flight, usage: model_usage }
    }
}

/// Returns `true` if the requested name `model` refers to a server's model `id`. Ollama lets
/// clients omit the tag `:latest`.
fn matches_model_name(id: &str, model: &str) -> bool {
    id.strip_prefix(model).is_some_and(|rest| matches!(rest, "" | ":latest"))
}

/// Request in flight.
#[derive(Debug)]
pub(crate) struct ModelRequest {
    models: Models,
    user: ModelUser,
    /// Task of the connection to the server.
    connection: Option<Task>,
}

impl ModelRequest {
    /// Attaches the task of the connection, which is aborted when the request ends. The server then
    /// stops generating.
    pub(crate) fn attach_connection(&mut self, connection: Task) {
        self.connection = Some(connection);
    }

    /// Counts the tokens and the duration of a response.
    fn record_response(&self, input_tokens: u64, output_tokens: u64, duration: Duration) {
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
        // The fallback is never used: a node without a source of randomness does not start.
        let writer = *table.writer.get_or_insert_with(|| entropy::bytes().unwrap_or_default());
        table.today.add(&self.user.agent, writer, input_tokens.saturating_add(output_tokens));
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
        let models = vec![ServedModel { id: model.to_owned(), created: 7 }];
        ModelServer { agent: Name::new(agent).unwrap(), models }
    }

    fn query(model: &str) -> ModelQuery {
        let body = format!(r#"{{"model":"{model}","messages":[{{"role":"user"}}]}}"#);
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
            models.begin(&agent, "llama", "curl").record_response(20, 30, Duration::ZERO);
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
        assert_eq!(usage.tokens_per_s(), Some(5));
    }
}

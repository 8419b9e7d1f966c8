//! Requests of one client to the cluster as an MCP server.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use covey_types::{
    Name,
    mcp::{McpLifecycle, Members, encode, negotiate, object},
};
use serde_json::{json, value::RawValue};
use tokio::sync::mpsc;

use super::{McpOptions, own, revision::revisions, text};
use crate::{
    control::Control,
    serve::mcp::{McpError, McpList, McpResult, McpServers, McpTool, prefix},
};

/// MCP server of the cluster, as one client sees it; cheap to clone.
#[derive(Clone, Debug)]
pub(in crate::control) struct ClusterServer {
    pub(super) control: Control,
    pub(super) options: McpOptions,
}

/// Text that models read about the server.
const INSTRUCTIONS: &str = "The tools of all computers in a Covey cluster. A tool AGENT__NAME belongs \
                            to the agent AGENT, whichever computer runs it.";
/// Code of a resource that does not exist, in revisions with sessions.
const NO_RESOURCE: i64 = -32_002;
/// Metadata with the request that opened a subscription.
const SUBSCRIPTION: &str = "io.modelcontextprotocol/subscriptionId";
/// Lists, with their notification and its name in a subscription.
const CHANGES: [(McpList, &str, &str); 4] = [
    (McpList::Tools, "notifications/tools/list_changed", "toolsListChanged"),
    (McpList::Prompts, "notifications/prompts/list_changed", "promptsListChanged"),
    (McpList::Resources, "notifications/resources/list_changed", "resourcesListChanged"),
    (McpList::ResourceTemplates, "notifications/resources/list_changed", "resourcesListChanged"),
];

impl ClusterServer {
    pub(in crate::control) fn new(control: Control, options: McpOptions) -> Self {
        Self { control, options }
    }

    pub(super) fn servers(&self) -> &McpServers {
        &self.control.node.parts.mcp
    }

    /// Handles a request; `to` gets the notifications about its progress.
    pub(in crate::control) async fn handle(
        &self,
        lifecycle: McpLifecycle,
        id: &RawValue,
        method: &str,
        params: Members,
        to: &mpsc::Sender<String>,
    ) -> McpResult {
        let list = McpList::ALL.into_iter().find(|list| list.method() == method);
        let result = match list {
            Some(list) => object([(list.member(), encode(&self.entries(list)))]),
            None => self.answer(lifecycle, id, method, params, to).await?,
        };
        let is_cacheable = list.is_some() || matches!(method, "resources/read" | "server/discover");
        Ok(match lifecycle {
            McpLifecycle::Session => result,
            McpLifecycle::Stateless => completed(result, is_cacheable),
        })
    }

    /// Answers a request that is not about a list.
    async fn answer(
        &self,
        lifecycle: McpLifecycle,
        id: &RawValue,
        method: &str,
        params: Members,
        to: &mpsc::Sender<String>,
    ) -> McpResult {
        match (method, lifecycle) {
            ("initialize", McpLifecycle::Session) => {
                let revision = negotiate(&text(&params, "protocolVersion")?);
                Ok(description([
                    ("protocolVersion", encode(revision)),
                    ("serverInfo", encode(&info())),
                ]))
            }
            ("ping", McpLifecycle::Session) => Ok(encode(&Members::new())),
            ("server/discover", McpLifecycle::Stateless) => {
                let meta = json!({ "io.modelcontextprotocol/serverInfo": info() });
                let revisions = encode(&revisions());
                Ok(description([("supportedVersions", revisions), ("_meta", encode(&meta))]))
            }
            ("subscriptions/listen", McpLifecycle::Stateless) => {
                self.listen(id, &params, to).await;
                Ok(object([("_meta", object([(SUBSCRIPTION, id.to_owned())]))]))
            }
            ("tools/call", _) => self.call_tool(params, to).await,
            ("prompts/get", _) => {
                let (agent, params) = self.addressed(params)?;
                self.servers().request(&agent, method, &params, to).await
            }
            ("resources/read", _) => self.read_resource(&params, to).await,
            ("completion/complete", _) => self.complete(params, to).await,
            (method, _) => Err(McpError::unknown_method(method)),
        }
    }

    /// Sends notifications about changed lists: those of a subscription of the request `id`, or with
    /// `None` all of them. Ends once the client has gone.
    pub(in crate::control) async fn notify_changes(
        &self,
        id: Option<&RawValue>,
        wanted: &[&str],
        to: &mpsc::Sender<String>,
    ) {
        let changes =
            CHANGES.into_iter().filter(|(.., name)| id.is_none() || wanted.contains(name));
        let changes: Vec<_> = changes.collect();
        // The lists themselves may take megabytes for each client.
        let digests = || -> Vec<blake3::Hash> {
            let lists = changes.iter().map(|(list, ..)| encode(&self.entries(*list)));
            lists.map(|list| blake3::hash(list.get().as_bytes())).collect()
        };
        let mut lists = self.servers().lists();
        let mut before = digests();
        while lists.changed().await.is_ok() {
            let now = digests();
            let changed = changes.iter().zip(before.iter().zip(&now));
            let changed = changed.filter(|(_, (before, now))| before != now);
            let methods: BTreeSet<&str> = changed.map(|((_, method, _), _)| *method).collect();
            for method in methods {
                if to.send(notification(method, id, None)).await.is_err() {
                    return;
                }
            }
            before = now;
        }
    }

    async fn listen(&self, id: &RawValue, params: &Members, to: &mpsc::Sender<String>) {
        let filter = params.get("notifications").map(|filter| serde_json::from_str(filter.get()));
        let filter: Members = filter.and_then(Result::ok).unwrap_or_default();
        let is_wanted =
            |name: &&str| filter.get(*name).is_some_and(|wanted| wanted.get() == "true");
        let wanted: Vec<&str> = CHANGES.iter().map(|(.., name)| *name).filter(is_wanted).collect();
        let accepted: BTreeMap<&str, bool> = wanted.iter().map(|name| (*name, true)).collect();
        let accepted = ("notifications", encode(&accepted));
        let method = "notifications/subscriptions/acknowledged";
        if to.send(notification(method, Some(id), Some(accepted))).await.is_ok() {
            self.notify_changes(Some(id), &wanted, to).await;
        }
    }

    /// Returns the entries of a list, under the names that they have for the client.
    fn entries(&self, list: McpList) -> Vec<Box<RawValue>> {
        match list {
            McpList::Tools if self.options.searches => own::search_tools(),
            McpList::Tools => self.tools(),
            McpList::Prompts | McpList::Resources | McpList::ResourceTemplates => self.served(list),
        }
    }

    /// Returns all tools, those of Covey first.
    pub(super) fn tools(&self) -> Vec<Box<RawValue>> {
        let mut tools = own::tools(&self.options);
        tools.extend(self.served(McpList::Tools));
        tools
    }

    /// Returns the entries of MCP servers. The names of tools and prompts begin with the agent, unless
    /// the client has chosen one.
    fn served(&self, list: McpList) -> Vec<Box<RawValue>> {
        let only = self.options.agent.as_ref();
        let is_prefixed = only.is_none() && matches!(list, McpList::Tools | McpList::Prompts);
        let mut entries = Vec::new();
        for (agent, lists) in &*self.servers().lists().borrow() {
            if only.is_some_and(|only| only != agent) {
                continue;
            }
            for entry in lists.get(&list).into_iter().flatten() {
                let Ok(mut entry) = serde_json::from_str::<Members>(entry) else { continue };
                if is_prefixed && let Ok(name) = text(&entry, "name") {
                    entry.insert("name".to_owned(), encode(&(prefix(agent) + &name)));
                }
                entries.push(encode(&entry));
            }
        }
        entries
    }

    async fn call_tool(&self, params: Members, to: &mpsc::Sender<String>) -> McpResult {
        let params = if self.options.searches { own::chosen_tool(params)? } else { params };
        if let Some(result) = own::call(self, &params).await? {
            return Ok(result);
        }
        let (agent, params) = self.addressed(params)?;
        self.servers().request(&agent, "tools/call", &params, to).await
    }

    /// Returns the agent that the name of a tool or prompt begins with, and the parameters with the
    /// name that the server knows.
    fn addressed(&self, mut params: Members) -> Result<(Name, Members), McpError> {
        if let Some(agent) = &self.options.agent {
            return Ok((agent.clone(), params));
        }
        let name = text(&params, "name")?;
        let lists = self.servers().lists();
        let lists = lists.borrow();
        let rest =
            |agent: &Name| Some((agent.clone(), name.strip_prefix(&prefix(agent))?.to_owned()));
        let unknown = || McpError::invalid(format!("no MCP server of the cluster has {name}"));
        let (agent, own) = lists.keys().find_map(rest).ok_or_else(unknown)?;
        params.insert("name".to_owned(), encode(&own));
        Ok((agent, params))
    }

    /// Returns the JSON Schema of the arguments of a server's tool, by the name that the client uses.
    pub(in crate::control) fn schema(&self, tool: &str) -> Option<Box<RawValue>> {
        let named = Members::from([("name".to_owned(), encode(tool))]);
        let (agent, named) = self.addressed(named).ok()?;
        let name = text(&named, "name").ok()?;
        let lists = self.servers().lists();
        let lists = lists.borrow();
        let tools = lists.get(&agent)?.get(&McpList::Tools)?.iter();
        let mut tools = tools.filter_map(|tool| serde_json::from_str::<McpTool>(tool).ok());
        tools.find(|tool| tool.name == name).map(|tool| tool.input_schema)
    }

    /// Reads a resource from the server that lists it, or that has a template for it. Addresses have no
    /// agent, so others are asked, too.
    async fn read_resource(&self, params: &Members, to: &mpsc::Sender<String>) -> McpResult {
        let uri = text(params, "uri")?;
        let mut last = McpError::invalid(format!("there is no resource {uri}"));
        for agent in self.owners(&uri) {
            match self.servers().request(&agent, "resources/read", params, to).await {
                Err(error) if matches!(error.code, McpError::INVALID_PARAMS | NO_RESOURCE) => {
                    last = error;
                }
                answer => return answer,
            }
        }
        Err(last)
    }

    /// Returns the agents that may have a resource, the most probable first.
    fn owners(&self, uri: &str) -> Vec<Name> {
        if let Some(agent) = &self.options.agent {
            return vec![agent.clone()];
        }
        let lists = self.servers().lists();
        let mut owners = Vec::new();
        for (agent, lists) in &*lists.borrow() {
            let member = |list: McpList, name: &str| {
                let entries = lists.get(&list).into_iter().flatten();
                let entries =
                    entries.filter_map(|entry| serde_json::from_str::<Members>(entry).ok());
                entries.filter_map(|entry| text(&entry, name).ok()).collect::<Vec<_>>()
            };
            let is_listed = member(McpList::Resources, "uri").iter().any(|listed| listed == uri);
            let templates = member(McpList::ResourceTemplates, "uriTemplate");
            let beginnings = templates.iter().filter_map(|template| template.split('{').next());
            let beginning = beginnings.filter(|part| uri.starts_with(*part)).map(str::len).max();
            if lists.contains_key(&McpList::Resources) {
                owners.push((Reverse((is_listed, beginning)), agent.clone()));
            }
        }
        owners.sort();
        owners.into_iter().map(|(_, agent)| agent).collect()
    }

    /// Completes an argument of a prompt, or of the template of a resource.
    async fn complete(&self, mut params: Members, to: &mpsc::Sender<String>) -> McpResult {
        let reference = params.get("ref").map(|reference| serde_json::from_str(reference.get()));
        let reference: Option<Members> = reference.and_then(Result::ok);
        let reference = reference.ok_or_else(|| McpError::invalid("`ref` is missing"))?;
        let agent = if reference.contains_key("name") {
            let (agent, reference) = self.addressed(reference)?;
            params.insert("ref".to_owned(), encode(&reference));
            Some(agent)
        } else {
            self.owners(&text(&reference, "uri")?).into_iter().next()
        };
        let agent = agent.ok_or_else(|| McpError::invalid("no server has this resource"))?;
        self.servers().request(&agent, "completion/complete", &params, to).await
    }
}

/// Returns the name of the server for people.
fn info() -> serde_json::Value {
    json!({ "name": "covey", "title": "Covey", "version": env!("CARGO_PKG_VERSION") })
}

fn description([first, second]: [(&str, Box<RawValue>); 2]) -> Box<RawValue> {
    let changes = json!({ "listChanged": true });
    let capabilities = json!({
        "tools": changes, "prompts": changes, "resources": changes, "completions": {},
    });
    object([
        first,
        second,
        ("capabilities", encode(&capabilities)),
        ("instructions", encode(INSTRUCTIONS)),
    ])
}

/// Encodes a notification, of the subscription `id` if there is one.
fn notification(
    method: &str,
    id: Option<&RawValue>,
    member: Option<(&str, Box<RawValue>)>,
) -> String {
    let meta = id.map(|id| ("_meta", object([(SUBSCRIPTION, id.to_owned())])));
    let params = meta.into_iter().chain(member).map(|(name, value)| (name.to_owned(), value));
    let params = encode(&params.collect::<Members>());
    let members = [("jsonrpc", encode("2.0")), ("method", encode(method)), ("params", params)];
    object(members).get().to_owned()
}

/// Adds the members that results have in the revision without sessions.
fn completed(result: Box<RawValue>, is_cacheable: bool) -> Box<RawValue> {
    let Ok(mut members) = serde_json::from_str::<Members>(result.get()) else { return result };
    let complete = encode("complete");
    // Otherwise, the server requests input of the client.
    let is_whole = members.get("resultType").is_none_or(|kind| kind.get() == complete.get());
    members.entry("resultType".to_owned()).or_insert(complete);
    if is_cacheable && is_whole {
        members.entry("ttlMs".to_owned()).or_insert_with(|| encode(&0));
        members.entry("cacheScope".to_owned()).or_insert_with(|| encode("private"));
    }
    encode(&members)
}

//! Handles the MCP requests of one client, whatever the transport.
//!
//! The lists of tools, prompts and resources are merged from the cached lists of all agents that
//! are MCP servers, and filtered by the *scope*, which states what this client may use. A call is
//! checked against the scope, recorded as an event, and forwarded to the agent that has the tool.
//!
//! As in the JSON specification, a *member* in this file is a field of an object, not a node.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use covey_node::control::{ApiResult, Control};
use covey_types::{
    Name,
    mcp::{McpLifecycle, Members, encode, negotiate, object},
};
use serde_json::{json, value::RawValue};
use tokio::sync::mpsc;

use super::{advice, audit::CallRecord, builtin_tools, revision::revisions, string_param};
use crate::{
    mcp::{
        McpError, McpList, McpResult, McpScope, McpServers, McpTool, ServerLists, prefix,
        prefixed_name,
    },
    state::ModelsState,
};

/// MCP server of the cluster, as one client sees it; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct ClusterServer {
    pub(super) control: Control,
    servers: McpServers,
    /// Name under which the assistant appears in the audit trail.
    pub(super) client: Name,
    pub(super) scope: McpScope,
}

/// Text that models read about the server, before the instructions of the agents.
const INSTRUCTIONS: &str = "Tools of the computers in a Covey cluster. A tool AGENT__NAME belongs \
                            to the agent AGENT, whichever computer runs it.";
/// Error code for a resource that does not exist, in revisions with sessions.
const NO_RESOURCE: i64 = -32_002;
/// Key in `_meta` whose value is the id of the request that opened a subscription.
const SUBSCRIPTION: &str = "io.modelcontextprotocol/subscriptionId";
/// The change notification of each list.
const CHANGES: [ListChange; 4] = [
    ListChange {
        list: McpList::Tools,
        method: "notifications/tools/list_changed",
        filter_key: "toolsListChanged",
    },
    ListChange {
        list: McpList::Prompts,
        method: "notifications/prompts/list_changed",
        filter_key: "promptsListChanged",
    },
    ListChange {
        list: McpList::Resources,
        method: "notifications/resources/list_changed",
        filter_key: "resourcesListChanged",
    },
    ListChange {
        list: McpList::ResourceTemplates,
        method: "notifications/resources/list_changed",
        filter_key: "resourcesListChanged",
    },
];

/// Notification that tells a client that a list has changed.
struct ListChange {
    list: McpList,
    method: &'static str,
    /// Key by which the filter of a subscription asks for this notification.
    filter_key: &'static str,
}

/// How well the lists of an agent match the URI of a resource; a greater value is a better match.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ResourceMatch {
    /// Whether the agent lists exactly this URI.
    is_listed: bool,
    /// Length of the longest matching template prefix. For example, the template `file:///{path}`
    /// matches `file:///a.txt` with the prefix `file:///`. `None` if no template matches.
    template_prefix_len: Option<usize>,
}

impl ClusterServer {
    pub(crate) fn new(control: Control, client: Name, scope: McpScope) -> ApiResult<Self> {
        let servers = control.state::<ModelsState>()?.mcp.clone();
        Ok(Self { control, servers, client, scope })
    }

    pub(super) fn servers(&self) -> &McpServers {
        &self.servers
    }

    /// Handles a request, and sends notifications about its progress to `sender`.
    pub(crate) async fn handle(
        &self,
        lifecycle: McpLifecycle,
        id: &RawValue,
        method: &str,
        params: Members,
        sender: &mpsc::Sender<String>,
    ) -> McpResult {
        let list = McpList::ALL.into_iter().find(|list| list.method() == method);
        let result = match list {
            Some(list) => object([(list.member(), encode(&self.entries(list)))]),
            None => self.handle_method(lifecycle, id, method, params, sender).await?,
        };

        let is_cacheable = list.is_some() || matches!(method, "resources/read" | "server/discover");
        Ok(match lifecycle {
            McpLifecycle::Session => result,
            McpLifecycle::Stateless => add_stateless_members(result, is_cacheable),
        })
    }

    /// Handles a request that is not about a list.
    async fn handle_method(
        &self,
        lifecycle: McpLifecycle,
        id: &RawValue,
        method: &str,
        params: Members,
        sender: &mpsc::Sender<String>,
    ) -> McpResult {
        match (method, lifecycle) {
            ("initialize", McpLifecycle::Session) => {
                let revision = negotiate(&string_param(&params, "protocolVersion")?);
                Ok(self.description([
                    ("protocolVersion", encode(revision)),
                    ("serverInfo", encode(&server_info())),
                ]))
            }
            ("ping", McpLifecycle::Session) => Ok(encode(&Members::new())),

            ("server/discover", McpLifecycle::Stateless) => {
                let meta = json!({ "io.modelcontextprotocol/serverInfo": server_info() });
                let revisions = encode(&revisions());
                Ok(self.description([("supportedVersions", revisions), ("_meta", encode(&meta))]))
            }
            ("subscriptions/listen", McpLifecycle::Stateless) => {
                self.listen(id, &params, sender).await;
                Ok(object([("_meta", object([(SUBSCRIPTION, id.to_owned())]))]))
            }

            ("tools/call", _) => self.call_tool(params, sender).await,
            ("prompts/get", _) => {
                let (agent, params) = self
                    .resolve(McpList::Prompts, params)
                    .inspect_err(|_| self.record_refusal(method))?;

                let record = CallRecord::begin(self, Some(&agent), method);
                record.finish(self.servers().request(&agent, method, &params, sender).await)
            }
            ("resources/read", _) => self.read_resource(&params, sender).await,
            ("completion/complete", _) => self.complete(params, sender).await,
            (method, _) => Err(McpError::unknown_method(method)),
        }
    }

    /// Encodes the server's capabilities and instructions. The caller adds two members, which
    /// differ between protocol revisions.
    fn description(&self, [first, second]: [(&str, Box<RawValue>); 2]) -> Box<RawValue> {
        let changes = json!({ "listChanged": true });
        let capabilities = json!({
            "tools": changes, "prompts": changes, "resources": changes, "completions": {},
        });
        let instructions = encode(&instructions(&self.scope, self.servers().instructions()));

        object([
            first,
            second,
            ("capabilities", encode(&capabilities)),
            ("instructions", instructions),
        ])
    }

    /// Sends a notification whenever a list changes, until the client disconnects.
    ///
    /// With a subscription `id`, only the lists whose keys are in `filter_keys` are reported; with
    /// `None`, all lists are.
    pub(crate) async fn notify_changes(
        &self,
        id: Option<&RawValue>,
        filter_keys: &[&str],
        sender: &mpsc::Sender<String>,
    ) {
        let mut lists = self.servers().lists();

        // Remember hashes, because a copy of the lists could take megabytes for each client.
        let mut watched = Vec::new();
        for change in CHANGES {
            if id.is_none() || filter_keys.contains(&change.filter_key) {
                let digest = self.digest(change.list);
                watched.push((change, digest));
            }
        }

        while lists.changed().await.is_ok() {
            // Resources and their templates share a method, which the set keeps only once.
            let mut methods = BTreeSet::new();
            for (change, last_digest) in &mut watched {
                let digest = self.digest(change.list);
                if digest != *last_digest {
                    *last_digest = digest;
                    methods.insert(change.method);
                }
            }

            for method in methods {
                if sender.send(notification(method, id, None)).await.is_err() {
                    return;
                }
            }
        }
    }

    /// Returns the hash of a list as the client sees it.
    fn digest(&self, list: McpList) -> blake3::Hash {
        let json = encode(&self.entries(list));
        blake3::hash(json.get().as_bytes())
    }

    /// Acknowledges the subscription `id`, and then sends its notifications.
    async fn listen(&self, id: &RawValue, params: &Members, sender: &mpsc::Sender<String>) {
        let filter = object_param(params, "notifications").unwrap_or_default();
        let filter_keys: Vec<&str> = CHANGES
            .iter()
            .map(|change| change.filter_key)
            .filter(|key| filter.get(*key).is_some_and(|value| value.get() == "true"))
            .collect();

        let accepted_filter: BTreeMap<&str, bool> =
            filter_keys.iter().map(|key| (*key, true)).collect();
        let acknowledgement = notification(
            "notifications/subscriptions/acknowledged",
            Some(id),
            Some(("notifications", encode(&accepted_filter))),
        );

        if sender.send(acknowledgement).await.is_ok() {
            self.notify_changes(Some(id), &filter_keys, sender).await;
        }
    }

    /// Returns the entries of a list, named as the client sees them.
    fn entries(&self, list: McpList) -> Vec<Box<RawValue>> {
        match list {
            McpList::Tools if self.scope.search => builtin_tools::search_tools(),
            McpList::Tools => self.tools(),
            McpList::Prompts | McpList::Resources | McpList::ResourceTemplates => {
                self.server_entries(list)
            }
        }
    }

    /// Returns the tools of the scope, those of Covey first.
    pub(super) fn tools(&self) -> Vec<Box<RawValue>> {
        let mut tools = builtin_tools::tools(self.scope.covey);
        tools.extend(advice::tools(&self.scope));
        tools.extend(self.server_entries(McpList::Tools));
        tools
    }

    /// Returns the entries of the MCP servers in the scope. The names of tools and prompts get the
    /// agent as a prefix, unless the scope has a single server.
    fn server_entries(&self, list: McpList) -> Vec<Box<RawValue>> {
        let is_prefixed =
            self.scope.only_agent().is_none() && matches!(list, McpList::Tools | McpList::Prompts);

        let mut entries = Vec::new();
        for (agent, lists) in &*self.servers().lists().borrow() {
            let Some(listed) = lists.get(&list) else { continue };

            for json in listed {
                let Ok(mut entry) = serde_json::from_str::<Members>(json) else {
                    continue;
                };
                let name = string_param(&entry, "name").unwrap_or_default();
                if !self.is_in_scope(list, agent, &name) {
                    continue;
                }

                if is_prefixed {
                    let name = if list == McpList::Tools {
                        prefixed_name(agent, &name)
                    } else {
                        prefix(agent) + &name
                    };
                    entry.insert("name".to_owned(), encode(&name));
                }
                entries.push(encode(&entry));
            }
        }

        entries
    }

    /// Returns `true` if this client may use the entry `name` in a list of `agent`. Tools can be
    /// granted one by one, whereas prompts and resources require access to the whole server.
    fn is_in_scope(&self, list: McpList, agent: &Name, name: &str) -> bool {
        if list == McpList::Tools {
            self.scope.has_tool(agent, name)
        } else {
            self.scope.has_server(agent)
        }
    }

    /// Calls a tool of Covey or of an agent, and records the call.
    async fn call_tool(&self, params: Members, sender: &mpsc::Sender<String>) -> McpResult {
        let params = if self.scope.search {
            builtin_tools::unwrap_tool_call(params)?
        } else {
            params
        };
        let name = string_param(&params, "name")?;

        if builtin_tools::has_tool(self, &name) {
            let record = CallRecord::begin(self, None, &name);
            return record.finish(builtin_tools::call(self, &name, &params).await);
        }

        if let Some(adviser) = advice::adviser_of(&self.scope, &name) {
            let record = CallRecord::begin(self, None, &name);
            return record.finish(Ok(Box::pin(advice::call(self, adviser, &params)).await));
        }

        let (agent, params) = self
            .resolve(McpList::Tools, params)
            .inspect_err(|_| self.record_refusal(&name))?;
        let tool = string_param(&params, "name")?;
        let record = CallRecord::begin(self, Some(&agent), &tool);
        record.finish(self.servers().request(&agent, "tools/call", &params, sender).await)
    }

    fn record_refusal(&self, tool: &str) {
        CallRecord::begin(self, None, tool).refuse();
    }

    /// Finds the agent that provides the tool or prompt named in `params`. Returns that agent, and
    /// the parameters with the name as the agent knows it: `files__read` becomes `read` at the
    /// agent `files`. Fails if the client may not use the name.
    fn resolve(&self, list: McpList, mut params: Members) -> Result<(Name, Members), McpError> {
        let name = string_param(&params, "name")?;
        let lists = self.servers().lists();
        let lists = lists.borrow();

        let target = match self.scope.only_agent() {
            Some(agent) => Some((agent.clone(), name.clone())),
            None => find_prefixed(&lists, &name).or_else(|| find_shortened(&lists, &name)),
        };
        let (agent, unprefixed_name) = match target {
            Some((agent, unprefixed_name)) if self.is_in_scope(list, &agent, &unprefixed_name) => {
                (agent, unprefixed_name)
            }
            _ => return Err(McpError::invalid(format!("this connection does not offer {name}"))),
        };

        // A client could send an allowed tool as `name` and a forbidden tool as `Name`. A server
        // whose JSON parser ignores case might then run the latter, so remove all other spellings.
        params.retain(|key, _| !key.eq_ignore_ascii_case("name"));
        params.insert("name".to_owned(), encode(&unprefixed_name));
        Ok((agent, params))
    }

    /// Returns the JSON Schema for the arguments of an agent's tool. `tool` is the name that the
    /// client sees.
    pub(crate) fn schema(&self, tool: &str) -> Option<Box<RawValue>> {
        let params = Members::from([("name".to_owned(), encode(tool))]);
        let (agent, params) = self.resolve(McpList::Tools, params).ok()?;
        let name = string_param(&params, "name").ok()?;

        let lists = self.servers().lists();
        let lists = lists.borrow();
        let tools = lists.get(&agent)?.get(&McpList::Tools)?;
        parse_tools(tools)
            .find(|tool| tool.name == name)
            .map(|tool| tool.input_schema)
    }

    /// Reads a resource. Resource URIs have no agent prefix, so the servers are asked in turn,
    /// beginning with those that list the URI or have a matching template.
    async fn read_resource(&self, params: &Members, sender: &mpsc::Sender<String>) -> McpResult {
        let uri = string_param(params, "uri")?;
        let method = "resources/read";
        let candidates = self.resource_candidates(&uri);
        if candidates.is_empty() {
            self.record_refusal(method);
        }

        let mut last_error = McpError::invalid(format!("there is no resource {uri}"));
        for agent in &candidates {
            let record = CallRecord::begin(self, Some(agent), method);
            let result = self.servers().request(agent, method, params, sender).await;
            match record.finish(result) {
                // This server lacks the resource, but the next server may have it.
                Err(error) if matches!(error.code, McpError::INVALID_PARAMS | NO_RESOURCE) => {
                    last_error = error;
                }
                result => return result,
            }
        }

        Err(last_error)
    }

    /// Returns the agents in the scope that may have a resource, the most probable first.
    fn resource_candidates(&self, uri: &str) -> Vec<Name> {
        if let Some(agent) = self.scope.only_agent()
            && self.scope.has_server(agent)
        {
            return vec![agent.clone()];
        }

        let mut candidates = Vec::new();
        for (agent, lists) in &*self.servers().lists().borrow() {
            if lists.contains_key(&McpList::Resources) && self.scope.has_server(agent) {
                candidates.push((Reverse(match_resource(lists, uri)), agent.clone()));
            }
        }

        candidates.sort();
        candidates.into_iter().map(|(_, agent)| agent).collect()
    }

    /// Completes an argument of a prompt, or of the template of a resource.
    async fn complete(&self, mut params: Members, sender: &mpsc::Sender<String>) -> McpResult {
        let reference =
            object_param(&params, "ref").ok_or_else(|| McpError::invalid("`ref` is missing"))?;

        // A prompt is referred to by its name, and a resource by its URI.
        let agent = if reference.contains_key("name") {
            let (agent, reference) = self.resolve(McpList::Prompts, reference)?;
            params.insert("ref".to_owned(), encode(&reference));
            agent
        } else {
            let uri = string_param(&reference, "uri")?;
            self.resource_candidates(&uri)
                .into_iter()
                .next()
                .ok_or_else(|| McpError::invalid("no server has this resource"))?
        };

        self.servers()
            .request(&agent, "completion/complete", &params, sender)
            .await
    }
}

/// Returns the name and version with which this server introduces itself.
fn server_info() -> serde_json::Value {
    json!({ "name": "covey", "title": "Covey", "version": env!("CARGO_PKG_VERSION") })
}

/// Returns the parameter `name`; `None` if it is missing or not a JSON object.
fn object_param(params: &Members, name: &str) -> Option<Members> {
    let json = params.get(name)?;
    serde_json::from_str(json.get()).ok()
}

/// Splits a prefixed name into the agent and the name that the agent's server uses.
fn find_prefixed(lists: &ServerLists, name: &str) -> Option<(Name, String)> {
    lists.keys().find_map(|agent| {
        let unprefixed_name = name.strip_prefix(&prefix(agent))?;
        Some((agent.clone(), unprefixed_name.to_owned()))
    })
}

/// Like `find_prefixed`, for a tool whose prefixed name was too long and had to be shortened.
fn find_shortened(lists: &ServerLists, name: &str) -> Option<(Name, String)> {
    lists.iter().find_map(|(agent, agent_lists)| {
        let tools = agent_lists.get(&McpList::Tools)?;
        let tool = parse_tools(tools).find(|tool| prefixed_name(agent, &tool.name) == name)?;
        Some((agent.clone(), tool.name))
    })
}

/// Parses a list of tools, and skips malformed entries.
fn parse_tools(entries: &[String]) -> impl Iterator<Item = McpTool> {
    entries.iter().filter_map(|json| serde_json::from_str(json).ok())
}

/// Compares `uri` with the resources and the templates in the `lists` of one agent.
fn match_resource(lists: &BTreeMap<McpList, Vec<String>>, uri: &str) -> ResourceMatch {
    let listed_uris = field_values(lists, McpList::Resources, "uri");
    let is_listed = listed_uris.iter().any(|listed_uri| listed_uri == uri);

    // Only the text before the first `{variable}` of a template is compared.
    let template_prefix_len = field_values(lists, McpList::ResourceTemplates, "uriTemplate")
        .iter()
        .filter_map(|template| template.split('{').next())
        .filter(|fixed_part| uri.starts_with(*fixed_part))
        .map(str::len)
        .max();

    ResourceMatch { is_listed, template_prefix_len }
}

/// Returns the string `field` of each entry of `list` that has it.
fn field_values(lists: &BTreeMap<McpList, Vec<String>>, list: McpList, field: &str) -> Vec<String> {
    let Some(entries) = lists.get(&list) else {
        return Vec::new();
    };

    entries
        .iter()
        .filter_map(|json| serde_json::from_str::<Members>(json).ok())
        .filter_map(|entry| string_param(&entry, field).ok())
        .collect()
}

/// Joins the instructions of the servers in a scope. If the scope has a single server, its
/// instructions are passed on unchanged.
fn instructions(scope: &McpScope, mut by_agent: BTreeMap<Name, String>) -> String {
    if let Some(agent) = scope.only_agent() {
        return by_agent.remove(agent).unwrap_or_default();
    }

    let mut sections = vec![INSTRUCTIONS.to_owned()];
    for (agent, text) in by_agent {
        if scope.uses_server(&agent) {
            let prefix = prefix(&agent);
            sections
                .push(format!("# Instructions of {agent}, for the tools {prefix}NAME\n\n{text}"));
        }
    }

    sections.join("\n\n")
}

/// Encodes a notification. `id` is the subscription that it belongs to, if any, and `member` is an
/// optional extra parameter.
fn notification(
    method: &str,
    id: Option<&RawValue>,
    member: Option<(&str, Box<RawValue>)>,
) -> String {
    let mut params = Members::new();
    if let Some(id) = id {
        params.insert("_meta".to_owned(), object([(SUBSCRIPTION, id.to_owned())]));
    }
    if let Some((name, value)) = member {
        params.insert(name.to_owned(), value);
    }

    let members =
        [("jsonrpc", encode("2.0")), ("method", encode(method)), ("params", encode(&params))];
    object(members).get().to_owned()
}

/// Adds the members that the stateless revision requires in a result.
fn add_stateless_members(result: Box<RawValue>, is_cacheable: bool) -> Box<RawValue> {
    let Ok(mut members) = serde_json::from_str::<Members>(result.get()) else {
        return result;
    };

    let complete = encode("complete");
    // Any other result type means that the server requests input from the client.
    let is_complete = members
        .get("resultType")
        .is_none_or(|kind| kind.get() == complete.get());
    members.entry("resultType".to_owned()).or_insert(complete);

    // Unless the agent has set its own cache policy, tell the client not to reuse the result.
    if is_cacheable && is_complete {
        members.entry("ttlMs".to_owned()).or_insert_with(|| encode(&0));
        members
            .entry("cacheScope".to_owned())
            .or_insert_with(|| encode("private"));
    }

    encode(&members)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn client_gets_the_instructions_of_its_servers_alone() {
        let text = |grants: &[&str]| {
            let grants = grants.iter().map(|grant| grant.parse().unwrap()).collect();
            let by_agent = ["dice", "files", "shell"]
                .map(|agent| (Name::new(agent).unwrap(), format!("Use {agent}.")));
            instructions(&McpScope { grants, ..McpScope::default() }, by_agent.into())
        };

        let joined = text(&["dice", "files:read"]);

        assert_eq!(text(&["dice"]), "Use dice.");
        assert!(joined.contains("dice__NAME\n\nUse dice.") && joined.contains("Use files."));
        assert!(!joined.contains("shell"), "{joined}");
    }

    #[test]
    fn shortened_name_leads_to_its_tool() {
        let (agent, tool) = (Name::new("files").unwrap(), "a".repeat(60));
        let entry = json!({ "name": tool, "inputSchema": {} }).to_string();
        let tools = Arc::new(BTreeMap::from([(McpList::Tools, vec![entry])]));
        let lists = ServerLists::from([(agent.clone(), tools)]);

        let target = find_shortened(&lists, &prefixed_name(&agent, &tool));

        assert_eq!(target, Some((agent, tool)));
    }
}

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

use super::{advice, audit::CallRecord, builtin_tools, revision::revisions, string_param};
use crate::{
    control::Control,
    serve::mcp::{
        McpError, McpList, McpResult, McpScope, McpServers, McpTool, ServerLists, prefix,
        prefixed_name,
    },
};

/// MCP server of the cluster, as one client sees it; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct ClusterServer {
    pub(super) control: Control,
    /// Name of the assistant in the record of its calls.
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
/// Each list, with the method of its change notification and its key in the filter of a
/// subscription.
const CHANGES: [(McpList, &str, &str); 4] = [
    (McpList::Tools, "notifications/tools/list_changed", "toolsListChanged"),
    (McpList::Prompts, "notifications/prompts/list_changed", "promptsListChanged"),
    (McpList::Resources, "notifications/resources/list_changed", "resourcesListChanged"),
    (McpList::ResourceTemplates, "notifications/resources/list_changed", "resourcesListChanged"),
];

impl ClusterServer {
    pub(crate) fn new(control: Control, client: Name, scope: McpScope) -> Self {
        Self { control, client, scope }
    }

    pub(super) fn servers(&self) -> &McpServers {
        &self.control.node.parts.mcp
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
                    ("serverInfo", encode(&info())),
                ]))
            }
            ("ping", McpLifecycle::Session) => Ok(encode(&Members::new())),
            ("server/discover", McpLifecycle::Stateless) => {
                let meta = json!({ "io.modelcontextprotocol/serverInfo": info() });
                let revisions = encode(&revisions());
                Ok(self.description([("supportedVersions", revisions), ("_meta", encode(&meta))]))
            }
            ("subscriptions/listen", McpLifecycle::Stateless) => {
                self.listen(id, &params, sender).await;
                Ok(object([("_meta", object([(SUBSCRIPTION, id.to_owned())]))]))
            }
            ("tools/call", _) => self.call_tool(params, sender).await,
            ("prompts/get", _) => {
                let target = self.resolve(McpList::Prompts, params);
                let (agent, params) = target.inspect_err(|_| self.record_refusal(method))?;
                let record = CallRecord::begin(self, Some(&agent), method);
                record.finish(self.servers().request(&agent, method, &params, sender).await)
            }
            ("resources/read", _) => self.read_resource(&params, sender).await,
            ("completion/complete", _) => self.complete(params, sender).await,
            (method, _) => Err(McpError::unknown_method(method)),
        }
    }

    /// Encodes the description of the server, with two members that depend on the revision.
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
        let changes =
            CHANGES.into_iter().filter(|(.., name)| id.is_none() || filter_keys.contains(name));
        let changes: Vec<_> = changes.collect();
        // Compare hashes, because a copy of the lists could take megabytes for each client.
        let digests = || -> Vec<blake3::Hash> {
            let lists = changes.iter().map(|(list, ..)| encode(&self.entries(*list)));
            lists.map(|list| blake3::hash(list.get().as_bytes())).collect()
        };
        let mut lists = self.servers().lists();
        let mut old_digests = digests();
        while lists.changed().await.is_ok() {
            let new_digests = digests();
            let changed_lists = changes.iter().zip(old_digests.iter().zip(&new_digests));
            let changed_lists =
                changed_lists.filter(|(_, (old_digests, new_digests))| old_digests != new_digests);
            let methods: BTreeSet<&str> =
                changed_lists.map(|((_, method, _), _)| *method).collect();
            for method in methods {
                if sender.send(notification(method, id, None)).await.is_err() {
                    return;
                }
            }
            old_digests = new_digests;
        }
    }

    /// Acknowledges the subscription `id`, and then sends its notifications.
    async fn listen(&self, id: &RawValue, params: &Members, sender: &mpsc::Sender<String>) {
        let filter = params.get("notifications").map(|filter| serde_json::from_str(filter.get()));
        let filter: Members = filter.and_then(Result::ok).unwrap_or_default();
        let is_wanted = |name: &&str| filter.get(*name).is_some_and(|value| value.get() == "true");
        let filter_keys: Vec<&str> =
            CHANGES.iter().map(|(.., name)| *name).filter(is_wanted).collect();
        let accepted_filter: BTreeMap<&str, bool> =
            filter_keys.iter().map(|name| (*name, true)).collect();
        let accepted_filter = ("notifications", encode(&accepted_filter));
        let method = "notifications/subscriptions/acknowledged";
        if sender.send(notification(method, Some(id), Some(accepted_filter))).await.is_ok() {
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
            for entry in lists.get(&list).into_iter().flatten() {
                let Ok(mut entry) = serde_json::from_str::<Members>(entry) else { continue };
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

    /// Returns `true` if the scope has the entry `name` in a list of `agent`.
    fn is_in_scope(&self, list: McpList, agent: &Name, name: &str) -> bool {
        if list == McpList::Tools {
            self.scope.has_tool(agent, name)
        } else {
            self.scope.has_server(agent)
        }
    }

    async fn call_tool(&self, params: Members, sender: &mpsc::Sender<String>) -> McpResult {
        let params =
            if self.scope.search { builtin_tools::unwrap_tool_call(params)? } else { params };
        let name = string_param(&params, "name")?;
        if builtin_tools::has_tool(self, &name) {
            let record = CallRecord::begin(self, None, &name);
            return record.finish(builtin_tools::call(self, &name, &params).await);
        }
        if let Some(adviser) = advice::adviser_of(&self.scope, &name) {
            let record = CallRecord::begin(self, None, &name);
            return record.finish(Ok(Box::pin(advice::call(self, adviser, &params)).await));
        }
        let target = self.resolve(McpList::Tools, params);
        let (agent, params) = target.inspect_err(|_| self.record_refusal(&name))?;
        let tool = string_param(&params, "name")?;
        let record = CallRecord::begin(self, Some(&agent), &tool);
        record.finish(self.servers().request(&agent, "tools/call", &params, sender).await)
    }

    fn record_refusal(&self, tool: &str) {
        CallRecord::begin(self, None, tool).refuse();
    }

    /// Finds the agent of the tool or prompt that `params` name. Returns the agent, and the
    /// parameters with the name that its server uses. Fails for a name outside of the scope.
    fn resolve(&self, list: McpList, mut params: Members) -> Result<(Name, Members), McpError> {
        let name = string_param(&params, "name")?;
        let lists = self.servers().lists();
        let lists = lists.borrow();
        let strip_agent_prefix =
            |agent: &Name| Some((agent.clone(), name.strip_prefix(&prefix(agent))?.to_owned()));
        let target = match self.scope.only_agent() {
            Some(agent) => Some((agent.clone(), name.clone())),
            None => {
                lists.keys().find_map(strip_agent_prefix).or_else(|| find_shortened(&lists, &name))
            }
        };
        let (agent, own_name) = target
            .filter(|(agent, own_name)| self.is_in_scope(list, agent, own_name))
            .ok_or_else(|| McpError::invalid(format!("this connection does not offer {name}")))?;
        // Some JSON parsers ignore case, and could take `Name` for the name that was checked.
        params.retain(|key, _| !key.eq_ignore_ascii_case("name"));
        params.insert("name".to_owned(), encode(&own_name));
        Ok((agent, params))
    }

    /// Returns the JSON Schema of the arguments of a server's tool, by the name that the client uses.
    pub(crate) fn schema(&self, tool: &str) -> Option<Box<RawValue>> {
        let params = Members::from([("name".to_owned(), encode(tool))]);
        let (agent, params) = self.resolve(McpList::Tools, params).ok()?;
        let name = string_param(&params, "name").ok()?;
        let lists = self.servers().lists();
        let lists = lists.borrow();
        let tools = lists.get(&agent)?.get(&McpList::Tools)?.iter();
        let mut tools = tools.filter_map(|tool| serde_json::from_str::<McpTool>(tool).ok());
        tools.find(|tool| tool.name == name).map(|tool| tool.input_schema)
    }

    /// Reads a resource. Resource URIs have no agent prefix, so the servers are asked in turn,
    /// beginning with those that list the URI or have a matching template.
    async fn read_resource(&self, params: &Members, sender: &mpsc::Sender<String>) -> McpResult {
        let uri = string_param(params, "uri")?;
        let mut last_error = McpError::invalid(format!("there is no resource {uri}"));
        let method = "resources/read";
        let owners = self.owners(&uri);
        if owners.is_empty() {
            self.record_refusal(method);
        }
        for agent in &owners {
            let record = CallRecord::begin(self, Some(agent), method);
            match record.finish(self.servers().request(agent, method, params, sender).await) {
                Err(error) if matches!(error.code, McpError::INVALID_PARAMS | NO_RESOURCE) => {
                    last_error = error;
                }
                result => return result,
            }
        }
        Err(last_error)
    }

    /// Returns the agents in the scope that may have a resource, the most probable first.
    fn owners(&self, uri: &str) -> Vec<Name> {
        if let Some(agent) = self.scope.only_agent().filter(|agent| self.scope.has_server(agent)) {
            return vec![agent.clone()];
        }
        let lists = self.servers().lists();
        let mut owners = Vec::new();
        for (agent, lists) in &*lists.borrow() {
            let field_values = |list: McpList, name: &str| {
                let entries = lists.get(&list).into_iter().flatten();
                let entries =
                    entries.filter_map(|entry| serde_json::from_str::<Members>(entry).ok());
                entries.filter_map(|entry| string_param(&entry, name).ok()).collect::<Vec<_>>()
            };
            let is_listed =
                field_values(McpList::Resources, "uri").iter().any(|listed_uri| listed_uri == uri);
            let templates = field_values(McpList::ResourceTemplates, "uriTemplate");
            let template_prefixes =
                templates.iter().filter_map(|template| template.split('{').next());
            let longest_match =
                template_prefixes.filter(|part| uri.starts_with(*part)).map(str::len).max();
            if lists.contains_key(&McpList::Resources) && self.scope.has_server(agent) {
                owners.push((Reverse((is_listed, longest_match)), agent.clone()));
            }
        }
        owners.sort();
        owners.into_iter().map(|(_, agent)| agent).collect()
    }

    /// Completes an argument of a prompt, or of the template of a resource.
    async fn complete(&self, mut params: Members, sender: &mpsc::Sender<String>) -> McpResult {
        let reference = params.get("ref").map(|reference| serde_json::from_str(reference.get()));
        let reference: Option<Members> = reference.and_then(Result::ok);
        let reference = reference.ok_or_else(|| McpError::invalid("`ref` is missing"))?;
        let agent = if reference.contains_key("name") {
            let (agent, reference) = self.resolve(McpList::Prompts, reference)?;
            params.insert("ref".to_owned(), encode(&reference));
            Some(agent)
        } else {
            self.owners(&string_param(&reference, "uri")?).into_iter().next()
        };
        let agent = agent.ok_or_else(|| McpError::invalid("no server has this resource"))?;
        self.servers().request(&agent, "completion/complete", &params, sender).await
    }
}

/// Returns the name of the server for people.
fn info() -> serde_json::Value {
    json!({ "name": "covey", "title": "Covey", "version": env!("CARGO_PKG_VERSION") })
}

/// Returns the agent and the own name of the tool whose shortened name is `name`.
fn find_shortened(lists: &ServerLists, name: &str) -> Option<(Name, String)> {
    lists.iter().find_map(|(agent, lists)| {
        let tools = lists.get(&McpList::Tools)?.iter();
        let mut tools = tools.filter_map(|tool| serde_json::from_str::<McpTool>(tool).ok());
        let tool = tools.find(|tool| prefixed_name(agent, &tool.name) == name)?;
        Some((agent.clone(), tool.name))
    })
}

/// Joins the instructions of the servers in a scope. Those of a single server stay unchanged.
fn instructions(scope: &McpScope, mut by_agent: BTreeMap<Name, String>) -> String {
    if let Some(agent) = scope.only_agent() {
        return by_agent.remove(agent).unwrap_or_default();
    }
    let sections = by_agent.into_iter().filter(|(agent, _)| scope.uses_server(agent));
    let sections = sections.map(|(agent, text)| {
        format!("# Instructions of {agent}, for the tools {}NAME\n\n{text}", prefix(&agent))
    });
    [INSTRUCTIONS.to_owned()].into_iter().chain(sections).collect::<Vec<_>>().join("\n\n")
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

/// Adds the members that the stateless revision requires in a result.
fn add_stateless_members(result: Box<RawValue>, is_cacheable: bool) -> Box<RawValue> {
    let Ok(mut members) = serde_json::from_str::<Members>(result.get()) else { return result };
    let complete = encode("complete");
    // Any other result type means that the server requests input from the client.
    let is_complete = members.get("resultType").is_none_or(|kind| kind.get() == complete.get());
    members.entry("resultType".to_owned()).or_insert(complete);
    if is_cacheable && is_complete {
        members.entry("ttlMs".to_owned()).or_insert_with(|| encode(&0));
        members.entry("cacheScope".to_owned()).or_insert_with(|| encode("private"));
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

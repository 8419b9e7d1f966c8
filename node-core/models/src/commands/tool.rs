//! Command that lists the tools of the agents that are Model Context Protocol (MCP) servers.

use std::collections::BTreeMap;

use covey_node::control::{ApiResult, Control};
use covey_node_logic::Node;
use covey_types::{Name, agent::McpOptions};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    mcp::{McpList, McpTool, ServerLists, find_tools},
    state::ModelsState,
};

/// Lists the tools of MCP servers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, default)]
#[ts(optional_fields)]
pub struct ListTools {
    /// Agent with the server; default: all.
    pub name: Option<Name>,
    /// Words of the name or the description; the best match is first.
    pub search: Option<String>,
}

/// Tool of an MCP server. To run it, call `agent` with the tool's name as the method.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(optional_fields)]
pub struct ToolView {
    pub agent: Name,
    pub name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// JSON Schema of the arguments. It is kept as text to preserve the order of its properties,
    /// which is the order in which a form shows them.
    pub schema: String,
    /// `true` if a call waits for the approval of a person.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(optional, as = "Option<bool>")]
    pub needs_approval: bool,
}

pub(super) async fn list(control: &Control, request: ListTools) -> ApiResult<Vec<ToolView>> {
    let options = control.node().read(options_by_agent).await?;
    let servers = control.state::<ModelsState>()?.mcp.lists().borrow().clone();
    let tools = parse_tools(&servers, request.name.as_ref());

    let mut views = Vec::new();
    for (agent, tool) in find_tools(tools, request.search.as_deref().unwrap_or_default()) {
        let McpTool { name, title, description, input_schema } = tool;
        let needs_approval = options
            .get(&agent)
            .is_some_and(|options| options.needs_approval(&name));
        let schema = input_schema.get().to_owned();
        views.push(ToolView { agent, name, title, description, schema, needs_approval });
    }

    Ok(views)
}

/// Returns the MCP options of each agent that has some.
fn options_by_agent(node: &Node) -> BTreeMap<Name, McpOptions> {
    node.specs()
        .filter_map(|spec| Some((spec.name.clone(), spec.mcp.clone()?)))
        .collect()
}

/// Returns the tools of `only_agent`, or of all servers, each with the name of its agent. Entries
/// that are not valid tools are skipped.
fn parse_tools(servers: &ServerLists, only_agent: Option<&Name>) -> Vec<(Name, McpTool)> {
    let mut tools = Vec::new();
    for (agent, lists) in servers {
        if only_agent.is_some_and(|name| name != agent) {
            continue;
        }
        let Some(entries) = lists.get(&McpList::Tools) else {
            continue;
        };

        for entry in entries {
            if let Ok(tool) = serde_json::from_str(entry) {
                tools.push((agent.clone(), tool));
            }
        }
    }
    tools
}

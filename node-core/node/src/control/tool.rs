//! Command that lists the tools of MCP servers.

use std::collections::BTreeMap;

use covey_node_logic::Node;
use covey_types::{Name, agent::McpOptions};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control};
use crate::serve::mcp::{McpList, McpTool, find_tools};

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

/// Tool of an MCP server. A call of the agent with the name as method runs the tool.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(optional_fields)]
pub struct ToolView {
    pub agent: Name,
    pub name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// JSON Schema of the arguments. It is kept as text, because forms follow the order of its
    /// members.
    pub schema: String,
    /// `true` if a call waits for the approval of a person.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(optional, as = "Option<bool>")]
    pub needs_approval: bool,
}

pub(super) async fn list(control: &Control, request: ListTools) -> ApiResult<Vec<ToolView>> {
    let ListTools { name, search } = request;
    let options_by_agent = |node: &Node| -> BTreeMap<Name, McpOptions> {
        node.specs().filter_map(|spec| Some((spec.name.clone(), spec.mcp.clone()?))).collect()
    };
    let options = control.node.read(options_by_agent).await?;
    let lists = control.node.parts.mcp.lists().borrow().clone();
    let lists = lists.iter().filter(|(agent, _)| name.as_ref().is_none_or(|name| name == *agent));
    let tools = lists.flat_map(|(agent, lists)| {
        let tools = lists.get(&McpList::Tools).into_iter().flatten();
        tools.filter_map(move |tool| Some((agent.clone(), serde_json::from_str(tool).ok()?)))
    });
    let matches = find_tools(tools.collect(), search.as_deref().unwrap_or_default());
    let view = |(agent, tool): (Name, McpTool)| {
        let McpTool { name, title, description, input_schema } = tool;
        let needs_approval =
            options.get(&agent).is_some_and(|options| options.needs_approval(&name));
        let schema = input_schema.get().to_owned();
        ToolView { agent, name, title, description, schema, needs_approval }
    };
    Ok(matches.into_iter().map(view).collect())
}

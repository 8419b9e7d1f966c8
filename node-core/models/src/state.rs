//! Start of the extension, and the state that its commands and routes share.

use covey_node::{NodeHandle, base::Base, control::ExtensionState};

use crate::{
    hook::{Hook, SaveProblem},
    mcp::{self, McpKeys, McpServers},
    proxy::ModelProxy,
    registry,
};

/// State of the extension on one node.
#[derive(Debug)]
pub(crate) struct ModelsState {
    pub(crate) proxy: ModelProxy,
    pub(crate) mcp: McpServers,
    pub(crate) mcp_keys: McpKeys,
}

/// Starts to follow the model servers and the MCP servers, and installs the hook.
pub(crate) fn start(base: &Base, node: &NodeHandle) -> ExtensionState {
    let gateway = node.gateway();
    let models = registry::start(base, node);
    let mcp = mcp::start(base, gateway.with_own_connections(), node.name_changes());
    let mcp_keys = McpKeys::open(node.data_dir().join("assistants.json"));

    node.add_problem_source(Box::new(SaveProblem { me: base.id, models: models.clone() }));

    let hook = Hook {
        models,
        mcp_lists: mcp.lists(),
        requests: base.requests.clone(),
        settings: node.settings().clone(),
    };
    let proxy = hook.proxy(gateway);
    gateway.models().fill(Box::new(hook));

    Box::new(ModelsState { proxy, mcp, mcp_keys })
}

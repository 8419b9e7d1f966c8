//! Task that follows the MCP servers of the cluster, and caches their lists.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_node_logic::Node;
use covey_os::task::Task;
use covey_types::{
    Name,
    mcp::{MAX_PAGES, Members},
};
use serde::Deserialize;
use serde_json::value::RawValue;
use tokio::{
    sync::{mpsc, watch},
    time::{sleep, timeout},
};

use super::{McpEntry, McpError, McpList, McpServers, malformed_response};
use crate::{base::Base, serve::gateway::Gateway};

/// Minimum interval between two searches for servers: names of agents change in bursts.
const SEARCH_INTERVAL: Duration = Duration::from_secs(1);
/// Interval at which lists are polled, because not every server sends notifications. Also the
/// timeout of a poll, so that an unanswered request does not keep the lists stale forever.
const REFRESH_INTERVAL: Duration = Duration::from_mins(1);
/// Pause after a failure and between two polls.
///
/// Some servers send a notification whenever their lists are read, which would cause a busy loop
/// without the pause. The pause can be short, because `connect` itself waits for a server that
/// starts or moves.
const POLL_PAUSE: Duration = Duration::from_secs(1);

/// Part of a server's description that the node uses.
#[derive(Default, Deserialize)]
struct McpDescription {
    #[serde(default)]
    capabilities: Members,
    instructions: Option<String>,
}

/// Starts to follow the MCP servers of the cluster. `names` changes when an agent starts or ends.
pub(crate) fn start(base: &Base, gateway: Gateway, names: watch::Receiver<u64>) -> McpServers {
    let servers = McpServers::new(gateway);
    let follower = servers.clone();
    base.supervise("MCP servers", move |base| follower.clone().follow(base, names.clone()));
    servers
}

impl McpServers {
    /// Follows the servers of all agents that should run, until the node stops.
    async fn follow(self, base: Base, mut names: watch::Receiver<u64>) {
        let mut followers: BTreeMap<Name, Task> = BTreeMap::new();
        while let Ok(servers) = base.requests.read(mcp_agents).await {
            followers.retain(|agent, _| servers.contains(agent));
            self.instructions.lock().retain(|agent, _| servers.contains(agent));
            self.lists.send_if_modified(|lists| {
                let previous_len = lists.len();
                lists.retain(|agent, _| servers.contains(agent));
                lists.len() < previous_len
            });
            for agent in servers {
                followers.entry(agent.clone()).or_insert_with(|| {
                    let servers = self.clone();
                    let follow = move || servers.clone().follow_server(agent.clone());
                    Task::spawn(base.supervisor.supervise("MCP server", follow))
                });
            }
            sleep(SEARCH_INTERVAL).await;
            if names.changed().await.is_err() {
                break;
            }
        }
    }

    /// Reads the lists of a server whenever it starts or reports a change, until the task is
    /// aborted.
    async fn follow_server(self, agent: Name) {
        loop {
            if let Ok(Some((mut connection, description))) = self.connect(&agent).await {
                let mut description: McpDescription =
                    serde_json::from_str(description.get()).unwrap_or_default();
                self.set_instructions(&agent, description.instructions.take());
                let result = timeout(REFRESH_INTERVAL, self.read_lists(&agent, description)).await;
                let timeout_error =
                    |_| Err(McpError::failed("the server does not answer".to_owned()));
                match result.unwrap_or_else(timeout_error) {
                    Ok(lists) => self.set_lists(&agent, lists),
                    Err(error) => {
                        tracing::debug!(
                            %agent,
                            error = %error.message,
                            "cannot refresh the lists of an MCP server"
                        );
                    }
                }
                // Waits for a notification or for the end of the server, but at most until the next
                // poll.
                let _message = timeout(REFRESH_INTERVAL, connection.next()).await;
            }
            sleep(POLL_PAUSE).await;
        }
    }

    fn set_instructions(&self, agent: &Name, text: Option<String>) {
        let mut instructions = self.instructions.lock();
        instructions.remove(agent);
        instructions.extend(text.filter(|text| !text.is_empty()).map(|text| (agent.clone(), text)));
    }

    fn set_lists(&self, agent: &Name, new_lists: BTreeMap<McpList, Vec<McpEntry>>) {
        self.lists.send_if_modified(|lists| {
            let is_new = lists.get(agent).is_none_or(|old_lists| **old_lists != new_lists);
            if is_new {
                lists.insert(agent.clone(), Arc::new(new_lists));
            }
            is_new
        });
    }

    async fn read_lists(
        &self,
        agent: &Name,
        description: McpDescription,
    ) -> Result<BTreeMap<McpList, Vec<McpEntry>>, McpError> {
        let mut lists = BTreeMap::new();
        for list in McpList::ALL {
            if description.capabilities.contains_key(list.capability()) {
                match self.read_list(agent, list).await {
                    Ok(entries) => drop(lists.insert(list, entries)),
                    // Servers with resources need not have templates.
                    Err(error) if error.code == McpError::METHOD_NOT_FOUND => {}
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(lists)
    }

    async fn read_list(&self, agent: &Name, list: McpList) -> Result<Vec<McpEntry>, McpError> {
        // The receiver is dropped at once, so that progress notifications are discarded.
        let notifications = mpsc::channel(1).0;
        let mut entries = Vec::new();
        let mut cursor = None;
        for _ in 0..MAX_PAGES {
            let params: Members =
                cursor.map(|cursor| ("cursor".to_owned(), cursor)).into_iter().collect();
            let page = self.send(agent, list.method(), &params, &notifications).await?;
            let to_error = |_| malformed_response(page.get());
            let mut page: Members = serde_json::from_str(page.get()).map_err(to_error)?;
            if let Some(array) = page.remove(list.member()) {
                let page_entries: Vec<Box<RawValue>> =
                    serde_json::from_str(array.get()).map_err(to_error)?;
                entries.extend(page_entries.iter().map(|entry| entry.get().to_owned()));
            }
            cursor = page.remove("nextCursor").filter(|cursor| cursor.get() != "null");
            if cursor.is_none() {
                break;
            }
        }
        Ok(entries)
    }
}

/// Returns the agents with an MCP server that should run.
fn mcp_agents(node: &Node) -> BTreeSet<Name> {
    let should_run = |name: Name| node.agent(&name).is_some_and(|agent| agent.should_run);
    node.specs()
        .filter(|spec| spec.serves_mcp() && spec.instances().any(should_run))
        .map(|spec| spec.name.clone())
        .collect()
}

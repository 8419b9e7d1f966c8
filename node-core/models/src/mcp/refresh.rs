//! Task that follows the MCP servers of the cluster, and caches their lists.
//!
//! One task watches which agents have a server, and starts a *follower* task for each of them. A
//! follower reads the lists of its server, and reads them again whenever the server restarts or
//! reports a change.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_node::{base::Base, gateway::Gateway};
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

/// Minimum interval between two searches for servers, because agents start and stop in bursts.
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
        while let Ok(agents) = base.requests.read(mcp_agents).await {
            // Dropping a follower aborts its task.
            followers.retain(|agent, _| agents.contains(agent));
            self.retain_servers(&agents);

            for agent in agents {
                followers.entry(agent.clone()).or_insert_with(|| {
                    let servers = self.clone();
                    Task::spawn(base.supervisor.supervise("MCP server", move || {
                        servers.clone().follow_server(agent.clone())
                    }))
                });
            }

            sleep(SEARCH_INTERVAL).await;
            if names.changed().await.is_err() {
                break;
            }
        }
    }

    /// Forgets the instructions and lists of all servers except `agents`.
    fn retain_servers(&self, agents: &BTreeSet<Name>) {
        self.instructions.lock().retain(|agent, _| agents.contains(agent));
        self.lists.send_if_modified(|lists| {
            let previous_len = lists.len();
            lists.retain(|agent, _| agents.contains(agent));
            lists.len() < previous_len
        });
    }

    /// Reads the lists of a server whenever it starts or reports a change, until the task is
    /// aborted.
    async fn follow_server(self, agent: Name) {
        #[cfg(test)]
        super::faults::on_start(&agent);

        loop {
            if let Ok(Some((mut connection, description))) = self.connect(&agent).await {
                self.refresh_server(&agent, &description).await;

                // Waits for a notification or for the end of the server, but at most until the next
                // poll.
                let _ = timeout(REFRESH_INTERVAL, connection.next()).await;
            }

            sleep(POLL_PAUSE).await;
        }
    }

    /// Updates the instructions and the lists of a server. After a failure, the old lists stay.
    async fn refresh_server(&self, agent: &Name, description: &RawValue) {
        let mut description: McpDescription =
            serde_json::from_str(description.get()).unwrap_or_default();
        self.set_instructions(agent, description.instructions.take());

        let result = timeout(REFRESH_INTERVAL, self.read_lists(agent, description))
            .await
            .unwrap_or_else(|_| Err(McpError::failed("the server does not answer".to_owned())));
        match result {
            Ok(lists) => self.set_lists(agent, lists),
            Err(error) => {
                tracing::debug!(
                    %agent,
                    error = %error.message,
                    "cannot refresh the lists of an MCP server"
                );
            }
        }
    }

    fn set_instructions(&self, agent: &Name, text: Option<String>) {
        let mut instructions = self.instructions.lock();
        match text {
            Some(text) if !text.is_empty() => instructions.insert(agent.clone(), text),
            _ => instructions.remove(agent),
        };
    }

    /// Stores the lists of a server, and notifies the subscribers only if they have changed.
    fn set_lists(&self, agent: &Name, new_lists: BTreeMap<McpList, Vec<McpEntry>>) {
        self.lists.send_if_modified(|lists| {
            let is_new = lists.get(agent).is_none_or(|old_lists| **old_lists != new_lists);
            if is_new {
                lists.insert(agent.clone(), Arc::new(new_lists));
            }
            is_new
        });
    }

    /// Reads every list that the server announces in its capabilities.
    async fn read_lists(
        &self,
        agent: &Name,
        description: McpDescription,
    ) -> Result<BTreeMap<McpList, Vec<McpEntry>>, McpError> {
        let mut lists = BTreeMap::new();
        for list in McpList::ALL {
            if !description.capabilities.contains_key(list.capability()) {
                continue;
            }

            let entries = match self.read_list(agent, list).await {
                Ok(entries) => entries,
                // Servers with resources need not have templates.
                Err(error) if error.code == McpError::METHOD_NOT_FOUND => continue,
                Err(error) => return Err(error),
            };
            lists.insert(list, entries);
        }

        Ok(lists)
    }

    /// Reads the pages of one list, at most `MAX_PAGES` of them.
    async fn read_list(&self, agent: &Name, list: McpList) -> Result<Vec<McpEntry>, McpError> {
        // The receiver is dropped at once, so that progress notifications are discarded.
        let (notifications, _) = mpsc::channel(1);
        let mut entries = Vec::new();
        let mut params = Members::new();

        for _ in 0..MAX_PAGES {
            let response = self.send(agent, list.method(), &params, &notifications).await?;
            let mut page: Members = serde_json::from_str(response.get())
                .map_err(|_| malformed_response(response.get()))?;

            if let Some(array) = page.remove(list.member()) {
                let page_entries: Vec<Box<RawValue>> = serde_json::from_str(array.get())
                    .map_err(|_| malformed_response(response.get()))?;
                entries.extend(page_entries.iter().map(|entry| entry.get().to_owned()));
            }

            let cursor = match page.remove("nextCursor") {
                Some(cursor) if cursor.get() != "null" => cursor,
                _ => break,
            };
            params.insert("cursor".to_owned(), cursor);
        }

        Ok(entries)
    }
}

/// Returns the agents with an MCP server that should run.
fn mcp_agents(node: &Node) -> BTreeSet<Name> {
    let mut agents = BTreeSet::new();
    for spec in node.specs().filter(|spec| spec.serves_mcp()) {
        let should_run = spec
            .instances()
            .any(|name| node.agent(&name).is_some_and(|agent| agent.should_run));
        if should_run {
            agents.insert(spec.name.clone());
        }
    }

    agents
}

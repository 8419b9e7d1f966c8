//! Counts the actual agent processes on all hosts, independent of the nodes' reports.

use std::{
    borrow::Borrow,
    collections::BTreeMap,
    fs::{self, DirEntry},
    path::Path,
};

use crate::{Node, api::NodeId};

/// Process of an agent instance.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AgentProcess {
    /// Id of the node that started the process.
    pub node: NodeId,
    /// Epoch of the instance.
    pub epoch: u64,
    /// Process id.
    pub pid: u32,
}

/// Running processes of `agent` that any of `nodes` started.
#[must_use]
pub fn processes_of(agent: &str, nodes: &[Node]) -> Vec<AgentProcess> {
    all_processes(nodes).remove(agent).unwrap_or_default()
}

/// Running processes of all agents that any of `nodes` started.
#[must_use]
pub fn all_processes(nodes: &[impl Borrow<Node>]) -> BTreeMap<String, Vec<AgentProcess>> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let mut processes_by_agent: BTreeMap<String, Vec<AgentProcess>> = BTreeMap::new();
    for entry in entries {
        if let Some((agent, process)) = agent_process(&entry)
            && nodes.iter().any(|node| node.borrow().id() == process.node)
        {
            processes_by_agent.entry(agent).or_default().push(process);
        }
    }
    processes_by_agent.values_mut().for_each(|processes| processes.sort());
    processes_by_agent
}

fn agent_process(entry: &DirEntry) -> Option<(String, AgentProcess)> {
    let pid = entry.file_name().to_str()?.parse().ok()?;
    let mut environment = environment(&entry.path())?;
    let agent = environment.remove("COVEY_AGENT")?;
    if !leads_its_group(&entry.path()) {
        return None;
    }
    let node = environment.get("COVEY_NODE")?.parse().ok()?;
    let epoch = environment.get("COVEY_EPOCH")?.parse().ok()?;
    Some((agent, AgentProcess { node, epoch, pid }))
}

/// Environment of a process; `None` for kernel threads and ended processes.
fn environment(process: &Path) -> Option<BTreeMap<String, String>> {
    let bytes = fs::read(process.join("environ")).ok()?;
    let text = String::from_utf8_lossy(&bytes);
    let pairs = text.split('\0').filter_map(|pair| pair.split_once('='));
    Some(
        pairs
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect(),
    )
}

/// Returns `true` for the live leader of a process group. Children inherit the environment of an
/// agent, but only the agent itself leads the group.
fn leads_its_group(process: &Path) -> bool {
    let Ok(stat) = fs::read_to_string(process.join("stat")) else {
        return false;
    };
    // The format is `pid (name) state parent group …`, and the name may contain any character.
    let Some((pid_and_name, fields)) = stat.rsplit_once(") ") else {
        return false;
    };
    let state = fields.split(' ').next();
    let group = fields.split(' ').nth(2);
    state != Some("Z") && group.is_some() && group == pid_and_name.split(' ').next()
}

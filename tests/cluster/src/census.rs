//! Counts the actual agent processes on all hosts, independent of the nodes' reports.

use std::{
    collections::BTreeMap,
    fs::{self, DirEntry},
    path::Path,
};

use crate::Node;

/// Process of an agent instance.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AgentProcess {
    /// Id of the node that started the process.
    pub node: String,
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
pub fn all_processes(nodes: &[Node]) -> BTreeMap<String, Vec<AgentProcess>> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let mut found: BTreeMap<String, Vec<AgentProcess>> = BTreeMap::new();
    for entry in entries {
        if let Some((agent, process)) = agent_process(&entry)
            && nodes.iter().any(|known| known.id() == process.node)
        {
            found.entry(agent).or_default().push(process);
        }
    }
    found.values_mut().for_each(|processes| processes.sort());
    found
}

fn agent_process(entry: &DirEntry) -> Option<(String, AgentProcess)> {
    let pid = entry.file_name().to_str()?.parse().ok()?;
    let mut environment = environment(&entry.path())?;
    let agent = environment.remove("COVEY_AGENT")?;
    if !leads_its_group(&entry.path()) {
        return None;
    }
    let node = environment.remove("COVEY_NODE")?;
    let epoch = environment.get("COVEY_EPOCH")?.parse().ok()?;
    Some((agent, AgentProcess { node, epoch, pid }))
}

/// Environment of a process; `None` for kernel threads and ended processes.
fn environment(process: &Path) -> Option<BTreeMap<String, String>> {
    let bytes = fs::read(process.join("environ")).ok()?;
    let text = String::from_utf8_lossy(&bytes);
    let pairs = text.split('\0').filter_map(|pair| pair.split_once('='));
    Some(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
}

/// Returns `true` for the leader of a process group: children inherit the agent's environment, but
/// only the agent leads.
fn leads_its_group(process: &Path) -> bool {
    let Ok(stat) = fs::read_to_string(process.join("stat")) else { return false };
    // The name, in parentheses, may contain any character; then: state, parent, group.
    let Some((before, after)) = stat.rsplit_once(") ") else { return false };
    let state = after.split(' ').next();
    let group = after.split(' ').nth(2);
    state != Some("Z") && group.is_some() && group == before.split(' ').next()
}

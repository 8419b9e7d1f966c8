//! Gives other members access to this node's leftovers, and deletes leftovers that exceed a limit.
//!
//! A leftover is a set of files that an agent or a job wrote, and that no snapshot or result has.
//! The host sets such files aside instead of deleting them. The queries of this module let an
//! admin on any node list, fetch and delete them. The module also decides when the containers of
//! a stack that has ended here are removed, which turns their files into leftovers.

use std::{
    cmp::Reverse,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    io,
    time::Duration,
};

use covey_node_logic::{Command, Node, problems::ProblemKind};
use covey_os::task::spawn_blocking;
use covey_runner::{HeldFiles, Host, Leftover, LeftoverOrigin};
use covey_types::{
    ContentId, Name, NodeId, Wall,
    agent::AgentPhase,
    certificate::Role,
    event::{EventKind, Excerpt},
};
use futures::FutureExt as _;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    base::{Base, requests::DriverRequest, ticks::Ticks},
    rpc::{NodeRpc, PeerQuery},
};

/// Interval between two checks of the limits; short, because a program may have filled the disk.
const TRIM_INTERVAL: Duration = Duration::from_secs(5);
/// Interval between two checks of the retained containers; short, because Compose could start them.
const RETAINED_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of leftovers in a response, which then fits into a frame.
const MAX_LISTED: usize = 500;
/// Timeout for reading or deleting a leftover: hundreds of gigabytes on a slow disk.
const DISK_TIMEOUT: Duration = Duration::from_hours(1);

/// Files that an agent or a job left on a computer, and that no snapshot has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct LeftoverView {
    /// Id in hexadecimal digits.
    pub id: String,
    pub agent: Option<Name>,
    pub job: Option<u64>,
    /// Node that has the files.
    pub node: NodeId,
    /// Folder with the files on that node.
    pub folder: String,
    /// Time at which the files were set aside.
    pub at: Wall,
    /// Time of their deletion. `None` for held files, and for files that a data folder excludes
    /// from its snapshots, which are not deleted automatically.
    pub expires: Option<Wall>,
    /// Size of all files, in bytes.
    pub size: u64,
    /// Number of files.
    pub files: u64,
    /// Names of some of the files.
    pub names: Vec<String>,
    /// `true` for files of replaced containers, until a person has dismissed their problem.
    #[serde(default)]
    pub is_held: bool,
}

/// Query for leftovers. Each field that is set acts as a filter.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct LeftoversQuery {
    /// Name of an agent, which also selects its replicas.
    pub(crate) agent: Option<Name>,
    pub(crate) job: Option<u64>,
    pub(crate) id: Option<String>,
}

/// Request to put the leftover with this id into the content store, so that it can be fetched.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct StoreLeftoverQuery(pub(crate) String);

/// Request to delete the leftover with this id.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct RemoveLeftoverQuery(pub(crate) String);

/// Request to set aside, as a leftover, the files that this agent excludes from its snapshots.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct StashQuery(pub(crate) Name);

impl PeerQuery for LeftoversQuery {
    const NAME: &'static str = "leftovers";
    const ROLE: Role = Role::Admin;
    const TIMEOUT: Duration = Duration::from_secs(5);
    type Response = Vec<LeftoverView>;
}

impl PeerQuery for StoreLeftoverQuery {
    const NAME: &'static str = "store_leftover";
    const ROLE: Role = Role::Admin;
    const TIMEOUT: Duration = DISK_TIMEOUT;
    type Response = Result<ContentId, String>;
}

impl PeerQuery for RemoveLeftoverQuery {
    const NAME: &'static str = "remove_leftover";
    const ROLE: Role = Role::Admin;
    const TIMEOUT: Duration = DISK_TIMEOUT;
    type Response = Result<(), String>;
}

impl PeerQuery for StashQuery {
    const NAME: &'static str = "stash";
    const ROLE: Role = Role::Admin;
    const TIMEOUT: Duration = DISK_TIMEOUT;
    type Response = Result<(), String>;
}

/// Answers the queries of this module, and enforces the limits of leftovers.
pub(crate) fn start(base: &Base, rpc: &NodeRpc) {
    let host = base.host.clone();
    rpc.register(move |_, query: LeftoversQuery| {
        let host = host.clone();
        spawn_blocking(move || list(&host, &query)).map(Result::ok)
    });

    let host = base.host.clone();
    rpc.register(move |_, StoreLeftoverQuery(id)| {
        run_on_leftover(host.clone(), id, Host::store_leftover)
    });

    let host = base.host.clone();
    rpc.register(move |_, RemoveLeftoverQuery(id)| {
        run_on_leftover(host.clone(), id, Host::remove_leftover)
    });

    let host = base.host.clone();
    rpc.register(move |_, StashQuery(name)| {
        let host = host.clone();
        spawn_blocking(move || host.stash_excluded(&name).map_err(|error| error.to_string()))
            .map(Result::ok)
    });

    base.supervise("leftover limits", trim);
    base.supervise("retained containers", discard_containers);
}

/// Removes the containers that their stack will not start again, until the node stops.
async fn discard_containers(base: Base) {
    let mut ticks = Ticks::new(RETAINED_INTERVAL, &base.inputs);
    while ticks.next().await {
        let mut stacks = base.host.retained_stacks();
        if stacks.is_empty() {
            continue;
        }

        let read = base.requests.read(move |node| {
            stacks.retain(|name| has_left(node, name));
            stacks
        });
        let Ok(departed) = read.await else { return };
        for name in departed {
            base.host.discard_containers(&name).await;
        }
    }
}

/// Returns `true` if a stack was removed, or runs on another node. A move that fails before that
/// returns to the same containers.
fn has_left(node: &Node, name: &Name) -> bool {
    let is_stack = node
        .spec(name)
        .is_some_and(|spec| spec.outlives_node() && spec.compose_project().is_some());
    let runs_elsewhere = node.agent(name).is_some_and(|agent| {
        agent.phase == Some(AgentPhase::Running) && agent.node != Some(node.id())
    });

    runs_elsewhere || (!is_stack && node.is_settled())
}

/// Returns those of the `held` files whose problem a person has dismissed, or whose agent is gone.
fn answered(node: &Node, mut held: Vec<HeldFiles>) -> Vec<HeldFiles> {
    let mut dismissed = node.problems();
    dismissed.retain(|problem| problem.kind == ProblemKind::FilesLeftBehind && problem.dismissed);

    held.retain(|HeldFiles { agent, at, .. }| {
        let is_removed = node.is_settled() && node.agent(agent).is_none();
        is_removed
            || dismissed
                .iter()
                .any(|problem| problem.subject.agent() == Some(agent) && problem.since == Some(*at))
    });
    held
}

/// Deletes the leftovers beyond the limits until the node stops. Records evictions and failed
/// copies as events.
async fn trim(base: Base) {
    let mut ticks = Ticks::new(TRIM_INTERVAL, &base.inputs);
    while ticks.next().await {
        let leftovers = base.host.leftovers().clone();
        let held = leftovers.held();
        let released = if held.is_empty() {
            Vec::new()
        } else {
            base.requests
                .read(move |node| answered(node, held))
                .await
                .unwrap_or_default()
        };

        let trimming = spawn_blocking(move || {
            for HeldFiles { agent, at, .. } in released {
                if let Err(error) = leftovers.release(&agent, at) {
                    tracing::debug!(%agent, %error, "the leftover files stay held");
                }
            }
            leftovers.trim()
        });
        let evicted = covey_os::task::propagate_panic(trimming.await);

        let mut events = Vec::new();
        for (name, cause) in base.host.leftovers().take_failures() {
            events.push(copy_failure(name, &cause));
        }
        if let Some(count @ 1..) = evicted {
            events.push(EventKind::LeftoversEvicted { count: count as u64 });
        }
        if events.is_empty() {
            continue;
        }

        // Despite its name, this command is also the way to record these events.
        let command = Command::NoteSettings { events };
        let request = |reply| DriverRequest::Command { actor: base.id, command, reply };
        if base.requests.request(request).await.is_err() {
            return;
        }
    }
}

/// Returns the event for files that could not be copied out of the containers of an agent.
fn copy_failure(name: Name, cause: &str) -> EventKind {
    let reason = format!(
        "its leftover files are only in its stopped containers; get them with `docker cp` ({cause})"
    );
    EventKind::DataOperationFailed { name, reason: Excerpt::new(&reason) }
}

/// Lists the leftovers that match a query, the newest first.
fn list(host: &Host, query: &LeftoversQuery) -> Vec<LeftoverView> {
    let leftovers = host.list_leftovers(|origin| match origin {
        LeftoverOrigin::Agent(name) => {
            query.job.is_none() && query.agent.as_ref().is_none_or(|agent| is_instance(name, agent))
        }
        LeftoverOrigin::Job(job) => query.agent.is_none() && query.job.is_none_or(|id| id == *job),
    });

    let mut views: Vec<_> = leftovers
        .into_iter()
        .map(|leftover| view(host.node(), leftover))
        .collect();
    views.retain(|view| query.id.as_ref().is_none_or(|id| *id == view.id));

    // Agents come first, so that the many jobs of a map cannot push them off the list.
    views.sort_by_key(|view| (view.job.is_some(), Reverse(view.at)));
    views.truncate(MAX_LISTED);
    views
}

/// Returns `true` if `name` is `agent`, or one of its replicas.
fn is_instance(name: &Name, agent: &Name) -> bool {
    if name == agent {
        return true;
    }

    let Some(suffix) = name.as_str().strip_prefix(agent.as_str()) else {
        return false;
    };
    suffix
        .strip_prefix('.')
        .is_some_and(|number| number.parse::<u16>().is_ok())
}

/// Runs an operation on the leftover `id`, on a thread that may block.
async fn run_on_leftover<T: Send + 'static>(
    host: Host,
    id: String,
    operation: fn(&Host, &Leftover) -> io::Result<T>,
) -> Option<Result<T, String>> {
    let task = spawn_blocking(move || {
        let leftovers = host.list_leftovers(|_| true);
        match leftovers.iter().find(|leftover| id_of(host.node(), leftover) == id) {
            Some(leftover) => operation(&host, leftover).map_err(|error| error.to_string()),
            None => Err("the files are gone".to_owned()),
        }
    });

    task.await.ok()
}

/// Derives the id of a leftover. With 48 bits, collisions are unlikely among thousands of
/// leftovers.
fn id_of(node: NodeId, leftover: &Leftover) -> String {
    let mut hasher = DefaultHasher::new();
    (node.0, &leftover.path).hash(&mut hasher);
    format!("{:012x}", hasher.finish() >> 16)
}

fn view(node: NodeId, leftover: Leftover) -> LeftoverView {
    let id = id_of(node, &leftover);
    let Leftover { origin, path, at, expires, size, files, names, is_held } = leftover;
    let (agent, job) = match origin {
        LeftoverOrigin::Agent(name) => (Some(name), None),
        LeftoverOrigin::Job(job) => (None, Some(job)),
    };

    let folder = path.display().to_string();
    LeftoverView { id, agent, job, node, folder, at, expires, size, files, names, is_held }
}

#[cfg(test)]
mod tests {
    use crate::rpc::check_corpus;

    #[test]
    fn list_keeps_its_encoding() {
        check_corpus::<super::LeftoversQuery>();
    }

    #[test]
    fn storing_keeps_its_encoding() {
        check_corpus::<super::StoreLeftoverQuery>();
    }

    #[test]
    fn stashing_keeps_its_encoding() {
        check_corpus::<super::StashQuery>();
    }

    #[test]
    fn removal_keeps_its_encoding() {
        check_corpus::<super::RemoveLeftoverQuery>();
    }
}

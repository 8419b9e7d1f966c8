//! First step of the tour: an entry in the guest book survives the loss of its computer.
//!
//! The user signs the guest book, and switches off the computer that runs it. The demo delays that
//! power cut until the entry has been copied, so that the computer that takes over has it.

use std::time::Duration;

use covey_node::control::{ListAgents, StartAgent};
use covey_node_logic::node::{AgentHealth, AgentView};
use serde_json::json;
use tokio::time::timeout;

use super::{
    cluster::Cluster,
    computer::Computer,
    guestbook::{self, Book},
    process::{SETUP_TIMEOUT, retry},
    view::{Action, Step},
};
use crate::{CliError, CliResult};

pub(super) const TITLE: &str = "See a failover";
/// Longest wait for new entries to be copied before a power cut. It usually takes a second or two.
const COPY_TIMEOUT: Duration = Duration::from_mins(1);
/// Timeout for reading the guest book. During a failover, a read would wait instead of failing.
const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// Starts the guest book, and waits until another computer could take it over.
pub(super) async fn start_guestbook(cluster: &Cluster) -> CliResult<()> {
    let spec = json!({
        "name": guestbook::NAME,
        "runtime": { "kind": "program", "command": cluster.command_line("guestbook") },
        "ports": [{ "name": "web" }],
        // The defaults of 5 s and 30 s are meant for real disks and networks.
        "data": { "copy_every_s": 1, "takeover_after_s": 5 },
    });
    let request = json!({ "spec": spec, "pin": cluster.attic.id(), "replace": true });
    retry(SETUP_TIMEOUT, || cluster.desk.call::<StartAgent>(request.clone())).await?;

    retry(SETUP_TIMEOUT, || check_ready(cluster)).await
}

/// Fails until the guest book runs, and its data has a copy on another computer.
async fn check_ready(cluster: &Cluster) -> CliResult<()> {
    let agent = guestbook_agent(&cluster.desk).await?;
    if serving_host(cluster, &agent).is_none() {
        let reason = agent.health_note.unwrap_or_default();
        return Err(CliError::Failed(format!("the guest book did not start: {reason}")));
    }

    check_copy(cluster, &cluster.attic).await
}

/// Waits until a power cut of `computer` would lose no entry, for at most [`COPY_TIMEOUT`].
pub(super) async fn await_copy(cluster: &Cluster, computer: &Computer) -> CliResult<()> {
    retry(COPY_TIMEOUT, || check_copy(cluster, computer)).await
}

/// Fails if `computer` serves the guest book, and the other running computers lack an entry.
async fn check_copy(cluster: &Cluster, computer: &Computer) -> CliResult<()> {
    let Ok(view) = guestbook_agent(computer).await else {
        return Ok(());
    };
    let is_host = serving_host(cluster, &view).is_some_and(|host| host.name == computer.name);
    if !is_host {
        return Ok(());
    }

    let book = read(computer).await?;
    let mut others = cluster.running();
    others.retain(|other| other.name != computer.name);

    // Each remaining computer must know that one of them has a complete snapshot. The guest book's
    // file only grows, so a snapshot is complete if it is at least as large as the file.
    for other in &others {
        let is_copied = guestbook_agent(other).await?.data.is_some_and(|data| {
            let has_copy = others
                .iter()
                .filter_map(|other| other.id())
                .any(|id| data.nodes.contains(&id));
            has_copy && data.size >= book.size_bytes
        });
        if !is_copied {
            let reason = "the guest book isn't copied to another computer yet";
            return Err(CliError::TimedOut(reason.to_owned()));
        }
    }

    Ok(())
}

/// Returns the state of this step, as seen from the user's computer.
pub(super) async fn observe(cluster: &Cluster, user_computer: &Computer) -> CliResult<Step> {
    let agents = user_computer.call::<ListAgents>(json!({})).await?;
    let Some(agent) = agents.iter().find(|agent| is_guestbook(agent) && agent.should_run) else {
        let text = "The guest book was stopped or removed. Start it again, or start a new demo.";
        return Ok(Step::open(TITLE, text, None));
    };

    if serving_host(cluster, agent).is_none() {
        let text = "The guest book is down. Covey is looking for a computer that has its data.";
        let action = if cluster.running().len() < 2 {
            cluster.switch_on_action()
        } else {
            None
        };
        return Ok(Step::open(TITLE, text, action));
    }

    // The step is done once the book has an entry from a computer that is off now.
    let Book { computer: host, entries, .. } = read(user_computer).await?;
    let surviving_entry = entries.iter().find(|entry| {
        entry.computer != host
            && cluster
                .named(&entry.computer)
                .is_some_and(|computer| !computer.is_on())
    });
    if let Some(entry) = surviving_entry {
        let text = format!(
            "The guest book moved from {} to {host}, with your entry “{}”.",
            entry.computer, entry.text
        );
        return Ok(Step::done(TITLE, text, Some(Action::Read)));
    }

    if entries.iter().all(|entry| entry.computer != host) {
        let text = format!("Sign the guest book, which runs on {host}.");
        return Ok(Step::open(TITLE, text, Some(Action::Sign)));
    }
    if cluster.running().len() < 2 {
        let text = "A failover needs a second computer.";
        return Ok(Step::open(TITLE, text, cluster.switch_on_action()));
    }

    let text = format!("Your entry is on {host}. Now cut the power of that computer.");
    Ok(Step::open(TITLE, text, Some(Action::switch_off(&host))))
}

fn is_guestbook(agent: &AgentView) -> bool {
    agent.id.as_str() == guestbook::NAME
}

/// Returns the guest book's agent, as `observer` sees it.
async fn guestbook_agent(observer: &Computer) -> CliResult<AgentView> {
    let agents = observer.call::<ListAgents>(json!({})).await?;
    agents
        .into_iter()
        .find(is_guestbook)
        .ok_or_else(|| CliError::Failed(format!("{} knows no guest book", observer.name)))
}

/// Returns the computer that runs `guestbook_agent`, if that computer is on and the agent is
/// healthy.
fn serving_host<'c>(cluster: &'c Cluster, agent: &AgentView) -> Option<&'c Computer> {
    let host = cluster.with_id(agent.node?)?;
    let is_serving = host.is_on() && agent.health == AgentHealth::Healthy;
    if is_serving { Some(host) } else { None }
}

/// Reads the guest book through `gateway`, which forwards the request to the computer that runs it.
async fn read(gateway: &Computer) -> CliResult<Book> {
    let port = gateway.port().ok_or(CliError::Lost)?;
    match timeout(READ_TIMEOUT, guestbook::read(port)).await {
        Ok(result) => result,
        Err(_) => Err(CliError::TimedOut("the guest book did not answer".to_owned())),
    }
}

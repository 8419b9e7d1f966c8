//! First step of the tour: an entry in the guest book survives the loss of its computer.

use std::time::Duration;

use covey_node::control::{ListAgents, StartAgent};
use covey_node_logic::node::{AgentHealth, AgentView};
use serde_json::json;
use tokio::time::timeout;

use super::{
    cluster::Cluster,
    computer::Computer,
    guestbook::{self, Book},
    process::{PATIENCE, retry},
    view::{Action, Step},
};
use crate::{CliError, CliResult};

pub(super) const TITLE: &str = "See a failover";
/// Longest delay of a power cut for the copy of an entry, which usually takes a second or two.
const COPY_TIMEOUT: Duration = Duration::from_mins(1);
/// Timeout for reading the guest book. The gateway holds a request during a failover.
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
    retry(PATIENCE, || cluster.desk.call::<StartAgent>(request.clone())).await?;

    let is_ready = || async {
        let agent = agent(&cluster.desk).await?;
        if serving_host(cluster, &agent).is_none() {
            let reason = agent.health_note.unwrap_or_default();
            return Err(CliError::Failed(format!("the guest book did not start: {reason}")));
        }
        check_copy(cluster, &cluster.attic).await
    };
    retry(PATIENCE, is_ready).await
}

/// Waits until a power cut of `computer` would lose no entry, for at most [`COPY_TIMEOUT`].
pub(super) async fn await_copy(cluster: &Cluster, computer: &Computer) -> CliResult<()> {
    retry(COPY_TIMEOUT, || check_copy(cluster, computer)).await
}

/// Fails if `computer` serves the guest book, and the other running computers lack an entry.
async fn check_copy(cluster: &Cluster, computer: &Computer) -> CliResult<()> {
    let is_host = |agent: AgentView| {
        serving_host(cluster, &agent).is_some_and(|host| host.name == computer.name)
    };
    if !agent(computer).await.is_ok_and(is_host) {
        return Ok(());
    }

    let book = read(computer).await?;
    let mut others = cluster.running();
    others.retain(|other| other.name != computer.name);
    for other in &others {
        let is_copied = agent(other).await?.data.is_some_and(|data| {
            let has_copy =
                others.iter().filter_map(|it| it.id()).any(|id| data.nodes.contains(&id));
            has_copy && data.size >= book.size_bytes
        });
        if !is_copied {
            let reason = "the guest book isn't copied to another computer yet";
            return Err(CliError::TimedOut(reason.to_owned()));
        }
    }
    Ok(())
}

/// Returns the step as the computer `own` sees it.
pub(super) async fn observe(cluster: &Cluster, own: &Computer) -> CliResult<Step> {
    let agents = own.call::<ListAgents>(json!({})).await?;
    let Some(agent) = agents.iter().find(|agent| is_guestbook(agent) && agent.should_run) else {
        let text = "The guest book was stopped or removed. Start it again, or start a new demo.";
        return Ok(Step::open(TITLE, text, None));
    };
    if serving_host(cluster, agent).is_none() {
        let text = "The guest book is down. Covey is looking for a computer that has its data.";
        let action = cluster.switch_on_action().filter(|_| cluster.running().len() < 2);
        return Ok(Step::open(TITLE, text, action));
    }

    let Book { computer: host, entries, .. } = read(own).await?;
    let is_off = |name: &str| name != host && cluster.named(name).is_some_and(|it| !it.is_on());
    if let Some(entry) = entries.iter().find(|entry| is_off(&entry.computer)) {
        let text = format!(
            "The guest book moved from {} to {host}, with your entry “{}”.",
            entry.computer, entry.text
        );
        return Ok(Step::done(TITLE, text, Some(Action::Read)));
    }

    Ok(if entries.iter().all(|entry| entry.computer != host) {
        Step::open(TITLE, format!("Sign the guest book, which runs on {host}."), Some(Action::Sign))
    } else if cluster.running().len() < 2 {
        Step::open(TITLE, "A failover needs a second computer.", cluster.switch_on_action())
    } else {
        let text = format!("Your entry is on {host}. Now cut the power of that computer.");
        Step::open(TITLE, text, Some(Action::switch(&host, false)))
    })
}

fn is_guestbook(agent: &AgentView) -> bool {
    agent.id.as_str() == guestbook::NAME
}

async fn agent(observer: &Computer) -> CliResult<AgentView> {
    let agents = observer.call::<ListAgents>(json!({})).await?;
    let agent = agents.into_iter().find(is_guestbook);
    agent.ok_or_else(|| CliError::Failed(format!("{} knows no guest book", observer.name)))
}

fn serving_host<'c>(cluster: &'c Cluster, agent: &AgentView) -> Option<&'c Computer> {
    cluster.with_id(agent.node?).filter(|host| host.is_on() && agent.health == AgentHealth::Healthy)
}

async fn read(gateway: &Computer) -> CliResult<Book> {
    let book = timeout(READ_TIMEOUT, guestbook::read(gateway.port().ok_or(CliError::Lost)?)).await;
    book.map_err(|_elapsed| CliError::TimedOut("the guest book did not answer".to_owned()))?
}

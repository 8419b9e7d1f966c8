//! Gives the stacks back when Covey is removed from a computer.
//!
//! Nobody can be asked, and nobody runs Compose afterwards. So this releases only the stacks that
//! need no decision, starts those that were meant to run, and names all others with the location
//! of their data.

use std::{collections::BTreeMap, fs, io, time::Duration};

use covey_adoption::{
    ComposeLaunch, ConfirmedRelease, PreviewRelease, ReleasePreview, ReleaseStacks,
};
use covey_node::control::{ListAgents, ListNodes};
use covey_node_logic::node::{AgentView, NodeState, NodeView};
use covey_os::volume;
use covey_types::{Name, NodeId, agent::Runtime};
use serde::{Deserialize, Serialize};

use super::{compose::Compose, owner::Owner};
use crate::{
    CliError, CliResult,
    client::Client,
    import::adopt::with_progress,
    out::{Out, clean},
};

/// File in the data folder with the stacks that Compose has yet to start. The node forgets a stack
/// at its release, so a command that is repeated after a power loss would not find it otherwise.
const PENDING: &str = "leaving.json";
/// Time for the plan, and again for all releases, which may fetch data from other computers.
const TIMEOUT: Duration = Duration::from_mins(15);

/// Stack that Compose has to start once it is released.
#[derive(Debug, Serialize, Deserialize)]
struct PendingStart {
    name: Name,
    command: String,
    launch: ComposeLaunch,
}

/// State in which a stack is left.
#[derive(Debug, Serialize)]
struct StackReport {
    text: String,
    needs_attention: bool,
}

type Reports = BTreeMap<Name, StackReport>;

/// Releases and starts the stacks of this computer, and reports on every stack.
pub(super) async fn run(client: &Client, out: &Out, owner: &Owner) -> CliResult<()> {
    let previews = client
        .request_within(&PreviewRelease { names: None }, TIMEOUT)
        .await?;
    let agents = client.request(&ListAgents {}).await?;
    let compose = Compose::find().await;
    let should_run = |name: &Name| agents.iter().any(|it| it.id == *name && it.should_run);

    let mut reasons = BTreeMap::new();
    let mut ready = Vec::new();
    for preview in &previews {
        let lacks_compose = compose.is_none() && should_run(&preview.name);
        match reason_to_keep(preview, lacks_compose) {
            Some(reason) => drop(reasons.insert(preview.name.clone(), reason)),
            None => ready.push(preview),
        }
    }

    // A stack is released before the stacks that it uses, so it has to start after them.
    let starts = ready.iter().rev().filter(|preview| should_run(&preview.name));
    let mut pending: Vec<_> = starts.filter_map(|preview| PendingStart::of(preview)).collect();
    let earlier = read_pending(owner).into_iter();
    pending.extend(earlier.filter(|start| agents.iter().all(|agent| agent.id != start.name)));
    if let Err(error) = write_pending(owner, &pending) {
        out.note(&format!("cannot note the stacks to start, so don't interrupt this: {error}"));
    }

    reasons.extend(release(client, out, &ready).await);
    let remaining = client.request(&ListAgents {}).await?;
    let nodes = client.request(&ListNodes {}).await?;
    let is_released = |name: &Name| remaining.iter().all(|agent| agent.id != *name);

    let mut reports = Reports::new();
    for agent in &remaining {
        reports.extend(report_on_foreign(agent, &nodes).map(|it| (agent.id.clone(), it)));
    }
    for preview in &previews {
        let reason = reasons.get(&preview.name).filter(|_| !is_released(&preview.name));
        reports.insert(preview.name.clone(), report_on_own(preview, reason));
    }
    for start in pending.iter().filter(|start| is_released(&start.name)) {
        out.note(&format!("starting {} with Docker Compose ...", start.name));
        reports.insert(start.name.clone(), start.run(compose, owner).await);
    }
    let _repeated_without_harm = write_pending(owner, &[]);

    out.result(&reports, || describe(&reports));
    if reports.keys().any(is_released) {
        warn_of_absent_members(client, out).await;
    }
    if reports.values().any(|report| report.needs_attention) {
        return Err(CliError::Exit(1));
    }
    Ok(())
}

/// Warns of members that this node, which is about to stop, could not tell about a release.
pub(super) async fn warn_of_absent_members(client: &Client, out: &Out) {
    let nodes = client.request(&ListNodes {}).await.unwrap_or_default();
    for node in nodes.iter().filter(|node| !is_online(node)) {
        out.note(&clean(&format!(
            "{} is offline, so it doesn't know which stacks were released. If Covey runs there, it \
             may run a second copy with separate data, which may be newer: check `covey data ls \
             STACK` there for each of them, and then run `covey rm STACK`",
            node.name
        )));
    }
}

/// Returns why a stack must not be released without a person.
fn reason_to_keep(preview: &ReleasePreview, lacks_compose: bool) -> Option<String> {
    if !preview.obstacles.is_empty() {
        return Some(format!("{}.", preview.obstacles.join("; ")));
    }

    let no_compose = "Docker Compose isn't installed, so nothing could start it.";
    preview
        .caveat
        .clone()
        .or_else(|| lacks_compose.then(|| no_compose.to_owned()))
}

/// Releases stacks, and returns the reason for each failure.
async fn release(client: &Client, out: &Out, ready: &[&ReleasePreview]) -> Vec<(Name, String)> {
    let mut stacks = Vec::new();
    for ReleasePreview { name, diffs, notes, .. } in ready {
        stacks.push(ConfirmedRelease { name: name.clone(), diffs: diffs.clone() });
        for note in notes {
            out.note(&clean(&format!("{name}: {note}")));
        }
        if !diffs.is_empty() {
            out.note(&format!(
                "{name}: Its files get the text that Covey ran. Any old files are kept as \
                 NAME.before-release-TIME."
            ));
        }
    }

    let names: Vec<&Name> = ready.iter().map(|preview| &preview.name).collect();
    let request = ReleaseStacks { stacks, write_files: true };
    let work = client.request_within(&request, TIMEOUT);
    match Box::pin(with_progress(client, out, &names, work)).await {
        Ok(outcomes) => outcomes
            .into_iter()
            .filter_map(|it| Some((it.name, it.error?)))
            .collect(),
        Err(error) => names
            .into_iter()
            .map(|name| (name.clone(), format!("{error}.")))
            .collect(),
    }
}

/// Describes a stack of this computer that Covey keeps for `reason`, or else has released.
fn report_on_own(preview: &ReleasePreview, reason: Option<&String>) -> StackReport {
    let ReleasePreview { name, command, location, .. } = preview;
    let Some(reason) = reason else {
        let text = format!("is back with Compose, and stays stopped. To start it: {command}");
        return StackReport { text, needs_attention: false };
    };

    let location = location.as_ref().map(|text| format!("{text} ")).unwrap_or_default();
    let text = format!(
        "is NOT back with Compose, and won't start on this computer without Covey: {reason}\n\
         {location}Keep Covey's data folder. To get the stack back, install Covey again, run \
         `sudo covey setup`, and then `covey release {name}`."
    );
    StackReport { text, needs_attention: true }
}

/// Describes a stack by where it runs and has its data; `None` for any other agent.
fn report_on_foreign(agent: &AgentView, nodes: &[NodeView]) -> Option<StackReport> {
    let Runtime::Project(project) = &agent.runtime else {
        return None;
    };
    project.compose_name.as_ref()?;

    let me = nodes.iter().find(|node| node.this)?.id;
    let name_of = |id: NodeId| {
        let node = nodes.iter().find(|node| node.id == id);
        node.map_or_else(|| id.short(), |node| node.name.clone())
    };
    let is_alone = !nodes.iter().any(|node| !node.this && is_online(node));
    let is_only_here = agent
        .data
        .as_ref()
        .is_some_and(|data| data.nodes.iter().all(|it| *it == me));

    let (state, needs_attention) = match agent.node.filter(|_| agent.should_run) {
        Some(host) if host != me => (format!("It keeps running on {}.", name_of(host)), false),
        Some(_) => {
            let text = "It runs here, and moves when Covey stops if another computer can take it. \
                        Until it runs there, its newest data is in Covey's data folder here: keep \
                        that folder.";
            (text.to_owned(), is_alone || agent.takeover.is_none())
        }
        None if is_only_here => {
            let text = "It isn't running, and its newest data may be only in Covey's data folder \
                        here: keep that folder.";
            (text.to_owned(), true)
        }
        None => ("It doesn't run on this computer.".to_owned(), false),
    };

    let home = project.home.map_or_else(|| "another computer".to_owned(), name_of);
    let text = format!("belongs to {home}, and stays in Covey. {state}");
    Some(StackReport { text, needs_attention })
}

fn is_online(node: &NodeView) -> bool {
    node.this || matches!(node.state, NodeState::Alive | NodeState::Resuming)
}

fn describe(reports: &Reports) -> String {
    if reports.is_empty() {
        return "Covey has no stacks on this computer.".to_owned();
    }

    // The last lines are the likeliest to be read in the output of a package manager.
    let mut sorted: Vec<_> = reports.iter().collect();
    sorted.sort_by_key(|(_, report)| report.needs_attention);
    let lines: Vec<String> = sorted
        .into_iter()
        .map(|(name, report)| format!("{name} {}", report.text.replace('\n', "\n  ")))
        .collect();
    lines.join("\n")
}

impl PendingStart {
    fn of(preview: &ReleasePreview) -> Option<Self> {
        let launch = preview.launch.clone()?;
        Some(Self { name: preview.name.clone(), command: preview.command.clone(), launch })
    }

    async fn run(&self, compose: Option<Compose>, owner: &Owner) -> StackReport {
        let result = match compose {
            Some(compose) => compose.up(owner, &self.launch).await,
            None => Err(io::Error::other("Docker Compose isn't installed")),
        };

        let text = match &result {
            Ok(()) => format!("runs under Docker Compose, from {}.", self.launch.folder.display()),
            Err(error) => format!(
                "is back with Compose with its newest data, but did NOT start: {error}\n\
                 To start it: {}",
                self.command
            ),
        };
        StackReport { text, needs_attention: result.is_err() }
    }
}

/// Returns the stacks that an interrupted command was about to start.
fn read_pending(owner: &Owner) -> Vec<PendingStart> {
    let bytes = owner.act(|| fs::read(owner.folder.join(PENDING)));
    serde_json::from_slice(&bytes.unwrap_or_default()).unwrap_or_default()
}

fn write_pending(owner: &Owner, pending: &[PendingStart]) -> io::Result<()> {
    let bytes = serde_json::to_vec(pending)?;
    owner.act(|| volume::replace_private(&owner.folder.join(PENDING), &bytes))
}

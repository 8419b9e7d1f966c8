//! Removal of the containers and networks of ended instances.
//!
//! The files that a container wrote outside of its volumes are first saved as *leftovers*, which a
//! person can still fetch. That can take minutes, so ended instances wait in a queue for a
//! background task. The engine keeps the containers until then, and after a restart the node finds
//! them again by their labels.
//!
//! The containers of a stack are *retained* at its end, so that its next start can use them with
//! their files (see `project::reuse`). They are removed once that start has replaced them, or the
//! node has no further use for them.

use std::{collections::BTreeMap, io, sync::Arc, time::Duration};

use covey_os::{clock, folder, task::spawn_blocking};
use covey_types::{Epoch, Name, NodeId};
use hyper::Method;
use serde::Deserialize;
use tokio::time::{Instant, sleep, timeout};

use super::{
    CHECK_INTERVAL, ENGINE_RESTART_TIMEOUT, RETRY_INTERVAL,
    engine::{Engine, EngineError, NODE_LABEL, no_response},
};
use crate::{
    leftovers::Leftovers,
    runtime::{
        ended_instances::{EndedInstance, EndedInstances},
        lifecycle::ProgramStartError,
        resources::RuntimeResources,
    },
};

/// When this many ended instances of an agent await removal, its next start waits. Otherwise a
/// crash loop could create containers faster than they are removed.
const MAX_ENDED_INSTANCES: usize = 8;
/// Label with the hash of the settings of a container; empty if the container is never retained.
pub(super) const SETTINGS_LABEL: &str = "covey.settings";

/// Entry of the engine's list of the containers of a node.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct OwnContainer {
    id: String,
    /// Time of the creation, in seconds since the Unix epoch.
    created: u64,
    state: String,
    labels: BTreeMap<String, String>,
}

/// Kills the containers that earlier processes of this node left behind, and retains them or queues
/// them for removal. Containers in the record of a stack are spared, because they are meant to
/// outlive the node. After one success, further calls do nothing.
pub(super) async fn sweep(ended: &EndedInstances, node: NodeId) -> Result<(), ProgramStartError> {
    ended.swept.get_or_try_init(|| end_orphans(ended, node)).await?;
    Ok(())
}

async fn end_orphans(ended: &EndedInstances, node: NodeId) -> Result<(), ProgramStartError> {
    let engine = Engine::find().await?;

    let mut orphans = Vec::new();
    for container in engine.containers_of(node).await? {
        if ended.stacks.has_container(&container.id) {
            continue;
        }

        if container.instance().is_some() {
            engine
                .end(&container.id, Instant::now() + ENGINE_RESTART_TIMEOUT)
                .await?;
            orphans.push(container);
        } else {
            // A helper container of the node has no files worth keeping.
            engine.clear(&container.id).await?;
        }
    }

    if let Err(error) = engine.clear_networks(node).await {
        tracing::warn!(%error, "cannot remove the networks of earlier processes");
    }

    retain_or_queue(ended, orphans);
    Ok(())
}

/// Kills all containers of a stack, retains them if possible, and deletes the stack's record.
pub(super) async fn retire_stack(
    engine: &Engine,
    programs: &RuntimeResources,
    agent: &Name,
) -> Result<(), EngineError> {
    let containers = engine.containers_of_agent(programs.node, agent).await?;
    for container in &containers {
        engine
            .end(&container.id, Instant::now() + ENGINE_RESTART_TIMEOUT)
            .await?;
    }

    if containers.is_empty() {
        // A person has removed them, but their networks are left.
        programs.ended.push_containers(agent, Vec::new());
    }
    retain_or_queue(&programs.ended, containers);
    programs.stacks.set(agent, None).await;
    Ok(())
}

/// Queues the ended containers of a running stack that are not in its record.
pub(super) async fn discard_replaced(engine: &Engine, programs: &RuntimeResources, agent: &Name) {
    // After an error, the next start of the stack finds them.
    let mut containers = engine
        .containers_of_agent(programs.node, agent)
        .await
        .unwrap_or_default();
    containers.retain(|it| !it.is_active() && !programs.stacks.has_container(&it.id));
    queue(&programs.ended, containers);
}

/// Stops the retained containers of a stack that a person has started through the engine, because
/// they write to its data. No instance of the stack may be starting containers meanwhile.
pub(crate) async fn stop_retained(
    programs: &RuntimeResources,
    agent: &Name,
) -> Result<(), ProgramStartError> {
    if !programs.ended.retained().contains(agent) {
        return Ok(());
    }

    let engine = Engine::find().await?;
    for container in engine.containers_of_agent(programs.node, agent).await? {
        if container.is_retainable() && container.is_active() {
            // Without a time, the engine grants the container's own. `end` confirms the result.
            let path = format!("/containers/{}/stop", container.id);
            let _killed_instead = engine.call_patiently(&path, None, Duration::ZERO).await;
            engine
                .end(&container.id, Instant::now() + ENGINE_RESTART_TIMEOUT)
                .await?;
        }
    }
    Ok(())
}

/// Queues the retained containers of a stack. The caller holds the lock of the stack.
pub(crate) async fn discard_retained(
    programs: &RuntimeResources,
    agent: &Name,
) -> Result<(), ProgramStartError> {
    if !programs.ended.retained().contains(agent) {
        return Ok(());
    }
    stop_retained(programs, agent).await?;

    let engine = Engine::find().await?;
    let mut containers = engine.containers_of_agent(programs.node, agent).await?;
    containers.retain(OwnContainer::is_retainable);
    queue(&programs.ended, containers);
    programs.ended.forget_retained(agent);
    Ok(())
}

/// Retains those of the ended `containers` that can start again, and queues the others.
fn retain_or_queue(ended: &EndedInstances, containers: Vec<OwnContainer>) {
    let (retained, others): (Vec<_>, Vec<_>) =
        containers.into_iter().partition(OwnContainer::is_retainable);

    for (agent, _) in retained.iter().filter_map(OwnContainer::instance) {
        ended.retain(&agent);
    }
    queue(ended, others);
}

/// Queues ended containers for removal, grouped by the instance that created them.
fn queue(ended: &EndedInstances, containers: Vec<OwnContainer>) {
    let mut instances = BTreeMap::<(Name, Epoch), Vec<String>>::new();
    for container in containers {
        if let Some(instance) = container.instance()
            && !ended.has_container(&container.id)
        {
            instances.entry(instance).or_default().push(container.id);
        }
    }

    // The newest go first, because Podman keeps a container while a later one shares its network.
    for ((agent, _), ids) in instances.into_iter().rev() {
        ended.push_containers(&agent, ids);
    }
}

/// Makes `name` available for a new container. An ended container of this node may still have the
/// name while it waits for its removal, and is then renamed.
pub(super) async fn free_name(
    engine: &Engine,
    programs: &RuntimeResources,
    name: &str,
) -> Result<(), EngineError> {
    let deadline = Instant::now() + ENGINE_RESTART_TIMEOUT;
    while let Some(container) = engine.find_container(name).await?
        && container.label(NODE_LABEL) == Some(programs.node.to_string().as_str())
        && !container.is_running()
        && !programs.stacks.has_container(&container.id)
    {
        match engine.rename_ended(&container.id).await {
            // The engine refuses to rename a container while it is removing it.
            Err(_) if Instant::now() < deadline => sleep(RETRY_INTERVAL).await,
            result => return result,
        }
    }

    Ok(())
}

/// Waits until an instance of `agent` may start: no ended instance still writes to its files.
pub(super) async fn make_way(
    engine: &Engine,
    ended: &EndedInstances,
    agent: &Name,
) -> Result<(), EngineError> {
    // A container is *unconfirmed* if the engine has not confirmed its end, so it may still run.
    let deadline = Instant::now() + ENGINE_RESTART_TIMEOUT;
    for name in ended.unconfirmed() {
        engine.end(&name, deadline).await?;
    }

    while ended.count(agent) >= MAX_ENDED_INSTANCES && Instant::now() < deadline {
        sleep(RETRY_INTERVAL).await;
    }

    Ok(())
}

/// Removes the queued instances, until the host has ended.
pub(crate) async fn run(ended: Arc<EndedInstances>, node: NodeId, leftovers: Leftovers) {
    // Once this task holds the only reference, the host is gone.
    while Arc::strong_count(&ended) > 1 {
        // After a boot, the engine may start later than the node.
        if let Err(error) = sweep(&ended, node).await {
            tracing::trace!(?error, "containers of earlier processes are not ended yet");
        }

        let Ok(instance) = timeout(CHECK_INTERVAL, ended.first()).await else {
            continue;
        };
        let Ok(engine) = Engine::find().await else {
            sleep(CHECK_INTERVAL).await;
            continue;
        };

        let result = remove(&engine, node, &instance, &leftovers).await;
        if let Err(error) = &result {
            tracing::warn!(agent = %instance.agent, %error, "the ended containers are kept");
        }

        // If the engine works and the containers have ended, a failed removal is not repeated.
        // The containers then stay until the next start of the node.
        let should_retry = result.is_err() && !has_ended(&engine, &instance).await;
        ended.finish_first(should_retry);
        if should_retry {
            sleep(CHECK_INTERVAL).await;
        }
    }
}

/// Returns `true` if the engine answers, and no container of `instance` still runs.
async fn has_ended(engine: &Engine, instance: &EndedInstance) -> bool {
    for name in &instance.unconfirmed {
        if !engine.has_ended(name).await {
            return false;
        }
    }

    engine.answers().await
}

/// Sets aside the written files of an instance, and then removes its containers and its network.
async fn remove(
    engine: &Engine,
    node: NodeId,
    instance: &EndedInstance,
    leftovers: &Leftovers,
) -> io::Result<()> {
    for name in &instance.unconfirmed {
        engine
            .end(name, Instant::now() + CHECK_INTERVAL)
            .await
            .map_err(io::Error::other)?;
    }

    let mut containers = engine.containers_of(node).await.map_err(io::Error::other)?;
    containers.retain(|container| container.belongs_to(instance));

    // The files are collected in a draft folder. An interrupted attempt may have left one behind.
    remove_draft(leftovers).await?;
    let result = set_aside(engine, &instance.agent, &containers, leftovers).await;
    remove_draft(leftovers).await?;
    if let Err(error) = result {
        // The copy is repeated if only the engine was down.
        if engine.answers().await {
            leftovers.record_failure(&instance.agent, &error);
        }
        return Err(error);
    }

    // Podman refuses to remove a container while others share its network. The first pass
    // therefore ignores failures, and the second pass removes the rest.
    for container in &containers {
        let _tried_again = engine.remove_keeping_volumes(&container.id).await;
    }
    for container in &containers {
        engine
            .remove_keeping_volumes(&container.id)
            .await
            .map_err(io::Error::other)?;
    }

    engine.clear_networks(node).await.map_err(io::Error::other)
}

/// Saves the files that `containers` have written as one leftover, with a folder for each service.
async fn set_aside(
    engine: &Engine,
    agent: &Name,
    containers: &[OwnContainer],
    leftovers: &Leftovers,
) -> io::Result<()> {
    let draft = leftovers.draft_path();
    // Creation time of a container that has written files, if any has.
    let mut created = None;

    for container in containers {
        let service = container.labels.get("covey.service").unwrap_or(&container.id);
        let copied = engine.copy_written_files(&container.id, draft.join(service)).await?;
        if copied > 0 {
            created = Some(container.created);
        }
    }
    let Some(created) = created else { return Ok(()) };

    let ran_s = (clock::wall().0 / 1_000).saturating_sub(created);
    let leftovers = leftovers.clone();
    let agent = agent.clone();

    // The copy must be durable, because the containers are removed next.
    spawn_blocking(move || -> io::Result<()> {
        folder::sync(&draft)?;
        leftovers.add_from_containers(&draft, &agent, ran_s)?;
        if let Some(parent) = draft.parent() {
            folder::sync(parent)?;
        }
        Ok(())
    })
    .await?
}

async fn remove_draft(leftovers: &Leftovers) -> io::Result<()> {
    let draft = leftovers.draft_path();
    spawn_blocking(move || folder::remove(&draft)).await?
}

impl OwnContainer {
    /// Returns the agent and the epoch of the instance; `None` for a container of the node itself.
    fn instance(&self) -> Option<(Name, Epoch)> {
        let agent = Name::new(self.labels.get("covey.agent")?).ok()?;
        let epoch = Epoch(self.labels.get("covey.epoch")?.parse().ok()?);
        Some((agent, epoch))
    }

    fn is_retainable(&self) -> bool {
        self.labels.get(SETTINGS_LABEL).is_some_and(|hash| !hash.is_empty())
    }

    fn is_active(&self) -> bool {
        matches!(self.state.as_str(), "running" | "paused")
    }

    /// Returns `true` if `ended` lists this container, or has its agent and its epoch.
    fn belongs_to(&self, ended: &EndedInstance) -> bool {
        if ended.containers.contains(&self.id) {
            return true;
        }

        let Some((agent, epoch)) = self.instance() else {
            return false;
        };
        agent == ended.agent && Some(epoch) == ended.epoch
    }
}

impl Engine {
    /// Kills a container, if it runs. Tries at least once, and again until `deadline`.
    pub(super) async fn end(&self, name: &str, deadline: Instant) -> Result<(), EngineError> {
        loop {
            // If the engine hangs, every further request would only wait for its own timeout.
            let is_hanging = matches!(self.kill(name).await, Err(EngineError::NoResponse(_)));
            if !is_hanging {
                if self.has_ended(name).await {
                    return Ok(());
                }
                // Some engines cannot kill a paused container.
                let _not_paused = self.resume(name).await;
            }

            if Instant::now() >= deadline {
                return Err(no_response(format!("the container {name} does not stop")));
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Takes the name of its service from a container, so that no start uses it again.
    pub(super) async fn rename_ended(&self, id: &str) -> Result<(), EngineError> {
        let path = format!("/containers/{id}/rename?name=covey-ended-{id:.12}");
        self.call(Method::POST, &path, None).await.map(drop)
    }

    /// Removes a container, if it exists. Its anonymous volumes stay, because they may hold the
    /// data of a stack that was adopted from Compose.
    async fn remove_keeping_volumes(&self, id: &str) -> Result<(), EngineError> {
        match self
            .call(Method::DELETE, &format!("/containers/{id}?force=true"), None)
            .await
        {
            Ok(_) | Err(EngineError::Missing(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Returns the containers of a node, ended ones included.
    async fn containers_of(&self, node: NodeId) -> Result<Vec<OwnContainer>, EngineError> {
        self.containers(Some(node)).await
    }

    async fn containers_of_agent(
        &self,
        node: NodeId,
        agent: &Name,
    ) -> Result<Vec<OwnContainer>, EngineError> {
        let mut containers = self.containers_of(node).await?;
        containers.retain(|it| it.instance().is_some_and(|(owner, _)| owner == *agent));
        Ok(containers)
    }
}

//! Removal of the containers and networks of ended instances.
//!
//! The files that a container wrote outside of its volumes are first saved as *leftovers*, which a
//! person can still fetch. That can take minutes, so ended instances wait in a queue for a
//! background task. The engine keeps the containers until then, and after a restart the node finds
//! them again by their labels.

use std::{collections::BTreeMap, io, sync::Arc};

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
    leftovers::{LeftoverOrigin, Leftovers},
    runtime::{
        ended_instances::{EndedInstance, EndedInstances},
        lifecycle::ProgramStartError,
        resources::RuntimeResources,
    },
};

/// When this many ended instances of an agent await removal, its next start waits. Otherwise a
/// crash loop could create containers faster than they are removed.
const MAX_ENDED_INSTANCES: usize = 8;

/// Entry of the engine's list of the containers of a node.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct OwnContainer {
    id: String,
    /// Time of the creation, in seconds since the Unix epoch.
    created: u64,
    labels: BTreeMap<String, String>,
}

/// Kills the containers that earlier processes of this node left behind, and queues them for
/// removal. Containers in the record of a stack are spared, because they are meant to outlive the
/// node. After one success, further calls do nothing.
pub(super) async fn sweep(ended: &EndedInstances, node: NodeId) -> Result<(), ProgramStartError> {
    ended.swept.get_or_try_init(|| end_orphans(ended, node)).await?;
    Ok(())
}

async fn end_orphans(ended: &EndedInstances, node: NodeId) -> Result<(), ProgramStartError> {
    let engine = Engine::find().await?;

    // The ids of the containers, grouped by the instance that created them.
    let mut instances = BTreeMap::<(Name, Epoch), Vec<String>>::new();
    for container in engine.containers_of(node).await? {
        if ended.stacks.has_container(&container.id) {
            continue;
        }

        if let Some(instance) = container.instance() {
            engine
                .end(&container.id, Instant::now() + ENGINE_RESTART_TIMEOUT)
                .await?;
            instances.entry(instance).or_default().push(container.id);
        } else {
            // A helper container of the node has no files worth keeping.
            engine.clear(&container.id).await?;
        }
    }

    if let Err(error) = engine.clear_networks(node).await {
        tracing::warn!(%error, "cannot remove the networks of earlier processes");
    }

    for ((agent, _), ids) in instances {
        ended.push_containers(&agent, ids);
    }
    Ok(())
}

/// Kills all containers of a stack, queues them for removal, and deletes the stack's record.
pub(super) async fn retire_stack(
    engine: &Engine,
    programs: &RuntimeResources,
    agent: &Name,
) -> Result<(), EngineError> {
    let mut ids = Vec::new();
    for container in engine.containers_of(programs.node).await? {
        if let Some((owner, _)) = container.instance()
            && owner == *agent
        {
            engine
                .end(&container.id, Instant::now() + ENGINE_RESTART_TIMEOUT)
                .await?;
            ids.push(container.id);
        }
    }

    programs.ended.push_containers(agent, ids);
    programs.stacks.set(agent, None).await;
    Ok(())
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
        let path = format!("/containers/{0}/rename?name=covey-ended-{0:.12}", container.id);
        match engine.call(Method::POST, &path, None).await {
            // The engine refuses to rename a container while it is removing it.
            Err(_) if Instant::now() < deadline => sleep(RETRY_INTERVAL).await,
            result => return result.map(drop),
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
    // Without an engine, the next start of a container tries again.
    if let Err(error) = sweep(&ended, node).await {
        tracing::debug!(?error, "containers of earlier processes are not ended yet");
    }

    // Once this task holds the only reference, the host is gone.
    while Arc::strong_count(&ended) > 1 {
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
    result.inspect_err(|error| leftovers.record_failure(&instance.agent, error))?;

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
    let origin = LeftoverOrigin::Agent(agent.clone());

    // The copy must be durable, because the containers are removed next.
    spawn_blocking(move || -> io::Result<()> {
        folder::sync(&draft)?;
        leftovers.add(&draft, &origin, ran_s)?;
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
}

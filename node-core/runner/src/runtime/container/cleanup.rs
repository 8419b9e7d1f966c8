//! Removal of the containers and networks of ended instances.
//!
//! The files that a container wrote outside of its volumes become leftovers first. That can take
//! minutes, so it happens in the background. The engine keeps the containers until then, and the
//! next process of the node finds them by their labels.

use std::{collections::BTreeMap, io, sync::Arc};

use covey_os::{clock, folder};
use covey_types::{Epoch, Name, NodeId};
use hyper::Method;
use serde::Deserialize;
use tokio::{
    task::spawn_blocking,
    time::{Instant, sleep, timeout},
};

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

/// Number of ended instances of an agent from which its next start waits, so that a series of
/// crashes does not outrun their removal.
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

/// Kills the containers that earlier processes of this node left behind, except those of recorded
/// stacks, and queues them. After one success, further calls do nothing.
pub(super) async fn sweep(ended: &EndedInstances, node: NodeId) -> Result<(), ProgramStartError> {
    let end_all = || async move {
        let engine = Engine::find().await?;
        let mut instances = BTreeMap::<_, Vec<String>>::new();
        for container in engine.containers_of(node).await? {
            if ended.stacks.has_container(&container.id) {
                continue;
            }
            if let Some(instance) = container.instance() {
                engine.end(&container.id, Instant::now() + ENGINE_RESTART_TIMEOUT).await?;
                instances.entry(instance).or_default().push(container.id);
            } else {
                engine.clear(&container.id).await?;
            }
        }
        if let Err(error) = engine.clear_networks(node).await {
            tracing::warn!(%error, "cannot remove the networks of earlier processes");
        }

        for ((agent, _), ids) in instances {
            ended.push_containers(&agent, ids);
        }
        Ok::<_, ProgramStartError>(())
    };
    ended.swept.get_or_try_init(end_all).await?;
    Ok(())
}

/// Ends and queues all containers of a stack, and then deletes its record.
pub(super) async fn retire_stack(
    engine: &Engine,
    programs: &RuntimeResources,
    agent: &Name,
) -> Result<(), EngineError> {
    let mut ids = Vec::new();
    for container in engine.containers_of(programs.node).await? {
        if container.instance().is_some_and(|(owner, _)| owner == *agent) {
            engine.end(&container.id, Instant::now() + ENGINE_RESTART_TIMEOUT).await?;
            ids.push(container.id);
        }
    }

    programs.ended.push_containers(agent, ids);
    programs.stacks.set(agent, None).await;
    Ok(())
}

/// Renames an ended container of this node that still has `name`, because its removal takes time.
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
            // The engine renames no container that it is removing.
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

    while Arc::strong_count(&ended) > 1 {
        let Ok(instance) = timeout(CHECK_INTERVAL, ended.first()).await else { continue };
        let Ok(engine) = Engine::find().await else {
            sleep(CHECK_INTERVAL).await;
            continue;
        };

        let result = remove(&engine, node, &instance, &leftovers).await;
        if let Err(error) = &result {
            tracing::warn!(agent = %instance.agent, %error, "the ended containers are kept");
        }
        let is_repeated = result.is_err() && !has_ended(&engine, &instance).await;
        ended.finish_first(is_repeated);
        if is_repeated {
            sleep(CHECK_INTERVAL).await;
        }
    }
}

/// Returns `true` if the engine answers, and runs no container of an instance.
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
        engine.end(name, Instant::now() + CHECK_INTERVAL).await.map_err(io::Error::other)?;
    }
    let mut containers = engine.containers_of(node).await.map_err(io::Error::other)?;
    let whole = instance.epoch.map(|epoch| (instance.agent.clone(), epoch));
    containers.retain(|it| {
        instance.containers.contains(&it.id) || whole.is_some() && it.instance() == whole
    });

    remove_draft(leftovers).await?;
    let result = set_aside(engine, &instance.agent, &containers, leftovers).await;
    remove_draft(leftovers).await?;
    result.inspect_err(|error| leftovers.record_failure(&instance.agent, error))?;

    // Podman removes no container before those that share its network.
    for container in &containers {
        let _tried_again = engine.remove_keeping_volumes(&container.id).await;
    }
    for container in &containers {
        engine.remove_keeping_volumes(&container.id).await.map_err(io::Error::other)?;
    }
    engine.clear_networks(node).await.map_err(io::Error::other)
}

/// Makes one leftover of the written files of `containers`, with a folder for each service.
async fn set_aside(
    engine: &Engine,
    agent: &Name,
    containers: &[OwnContainer],
    leftovers: &Leftovers,
) -> io::Result<()> {
    let draft = leftovers.draft_path();
    let mut created = None;
    for container in containers {
        let service = container.labels.get("covey.service").unwrap_or(&container.id);
        if engine.copy_written_files(&container.id, draft.join(service)).await? > 0 {
            created = Some(container.created);
        }
    }
    let Some(created) = created else { return Ok(()) };

    let ran_s = (clock::wall().0 / 1_000).saturating_sub(created);
    let (leftovers, origin) = (leftovers.clone(), LeftoverOrigin::Agent(agent.clone()));
    let add = move || {
        folder::sync(&draft)?;
        leftovers.add(&draft, &origin, ran_s)?;
        draft.parent().map_or(Ok(()), folder::sync)
    };
    spawn_blocking(add).await?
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
}

impl Engine {
    /// Kills a container, if it runs. Tries at least once, and again until `deadline`.
    pub(super) async fn end(&self, name: &str, deadline: Instant) -> Result<(), EngineError> {
        loop {
            // A hanging engine costs a timeout for each request, so it gets no further one.
            if !matches!(self.kill(name).await, Err(EngineError::NoResponse(_))) {
                if self.has_ended(name).await {
                    return Ok(());
                }
                // Some engines end no paused container.
                let _not_paused = self.resume(name).await;
            }
            if Instant::now() >= deadline {
                return Err(no_response(format!("the container {name} does not end")));
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Removes a container, if it exists. Its anonymous volumes may be those of an adopted stack.
    async fn remove_keeping_volumes(&self, id: &str) -> Result<(), EngineError> {
        match self.call(Method::DELETE, &format!("/containers/{id}?force=true"), None).await {
            Ok(_) | Err(EngineError::Missing(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Returns the containers of a node, ended ones included.
    async fn containers_of(&self, node: NodeId) -> Result<Vec<OwnContainer>, EngineError> {
        self.containers(Some(node)).await
    }
}

//! Carries out the plan of a restore.
//!
//! An agent is created by one command, after all of its files have been read and written. An
//! interrupted restore thus leaves no agent without its data, and the next plan skips what is done.

mod places;

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    path::{Path, PathBuf},
    sync::Arc,
};

use covey_node::{
    NodeHandle,
    data_folders::offers::with_sources,
    operations::{
        data::{history::History, replace},
        stack_text,
    },
};
use covey_node_logic::Command;
use covey_runner::ComposeEngine;
use covey_types::{
    ContentId, Name,
    agent::{AgentSpec, DataSetId, Project, Runtime},
    backup::BackupMount,
    secret::SecretValue,
};

use super::{
    Restores, Transfer,
    destinations::is_volume,
    failure,
    journal::{Activation, FILES_OWNER, RestoreJournal, RestoredAgent},
    plan::PreparedRestore,
    refused,
    selection::{SelectedAgent, SelectedInstance},
    view::RestoreAction,
};
use crate::{BackupError, blocking, contents::recovery};

/// Restore in progress.
struct RestoreExecution {
    transfer: Transfer,
    plan: PreparedRestore,
    journal: RestoreJournal,
    /// Paths and volumes that this execution has written.
    written: BTreeSet<String>,
}

/// Starts to carry out the plan with the id `plan`, and returns the id of the transfer.
pub(crate) fn start(
    node: &NodeHandle,
    restores: &Restores,
    plan: &str,
) -> Result<u32, BackupError> {
    let plan = restores.take_plan(plan)?;
    restores.start(node, Arc::clone(&plan.backup), move |transfer| run(transfer, plan))
}

async fn run(transfer: Transfer, plan: PreparedRestore) -> Result<(), BackupError> {
    for error in &plan.errors {
        transfer.fail(error.clone());
    }
    for row in &plan.view.agents {
        if let RestoreAction::Blocked { reason } = &row.action {
            transfer.fail(failure(format!("{} was not restored", row.name), reason));
        }
    }
    if plan.agents.is_empty() && plan.cluster.is_none() {
        return Ok(());
    }

    let journal = RestoreJournal::load(&transfer.node).await?;
    let mut execution = RestoreExecution { transfer, plan, journal, written: BTreeSet::new() };
    let sets = execution.record_plan().await?;
    Box::pin(execution.restore_cluster()).await?;

    for agent in mem::take(&mut execution.plan.agents) {
        let name = &agent.saved.spec.name;
        let Some(set) = sets.get(name) else { continue };

        execution.transfer.check_cancelled()?;
        execution.transfer.begin(name, execution.plan.view.size);
        if let Err(error) = Box::pin(execution.restore_agent(&agent, *set)).await {
            execution
                .transfer
                .fail(failure(format!("{name} was not restored"), error));
        }
        if let Some(access) = execution.plan.backup.access() {
            Box::pin(execution.journal.renew_login(&execution.transfer.node, access)).await?;
        }
    }
    Ok(())
}

impl RestoreExecution {
    /// Adds the plan to the unconfirmed restore, and returns the data set of each agent.
    async fn record_plan(&mut self) -> Result<BTreeMap<Name, DataSetId>, BackupError> {
        let node = &self.transfer.node;
        let pending = self.journal.pending.get_or_insert_default();
        pending.time = self.plan.view.run.time;

        let mut live_mounts = BTreeMap::new();
        for SelectedAgent { saved, .. } in &self.plan.agents {
            live_mounts
                .insert(saved.spec.name.clone(), self.plan.destinations.live_mounts(&saved.spec));
        }

        // A plan that was made during another restore must not take the agents of that restore.
        let created: BTreeSet<Name> =
            pending.created(node).await?.into_iter().map(|it| it.name).collect();
        let mut sets = BTreeMap::new();
        for row in &self.plan.view.agents {
            if row.action == RestoreAction::Skip || created.contains(&row.name) {
                continue;
            }

            let set = DataSetId(replace::random_id().map_err(refused)?);
            sets.insert(row.name.clone(), set);
            let planned = self.plan.agents.iter().find(|it| it.saved.spec.name == row.name);
            pending.agents.push(RestoredAgent {
                name: row.name.clone(),
                set,
                should_run: row.was_running,
                reach: planned.map(|agent| agent.saved.reach).unwrap_or_default(),
                paths: self.plan.destinations.added_paths(&row.name, &self.journal.written),
                live_mounts: live_mounts.remove(&row.name).unwrap_or_default(),
                snapshots: BTreeMap::new(),
            });
        }
        pending
            .agents
            .retain(|agent| sets.get(&agent.name).is_none_or(|set| *set == agent.set));

        let mut secrets: Vec<_> = self.plan.agents.iter().flat_map(|it| &it.secrets).collect();
        secrets.extend(self.plan.cluster.iter().flat_map(|(_, manifest)| &manifest.secrets));
        pending.record_secrets(node, &secrets).await?;

        self.journal.moves.clone_from(&self.plan.destinations.moves);
        self.journal.save(node).await?;
        Ok(sets)
    }

    /// Restores the secrets, and keeps the rest of the cluster's state for the confirmation.
    async fn restore_cluster(&mut self) -> Result<(), BackupError> {
        let Some((snapshot, mut manifest)) = self.plan.cluster.take() else {
            return Ok(());
        };
        let node = &self.transfer.node;

        // An agent's own snapshot may be older than the cluster's. Its secrets go first, because
        // they are the ones that fit its data.
        for agent in &self.plan.agents {
            restore_secrets(node, agent).await?;
        }
        recovery::restore_secrets(node, &manifest.secrets).await?;

        let _guard = node.content().store().guard();
        let mut files = BTreeMap::new();
        for (id, tree) in &manifest.files {
            match self
                .transfer
                .files(&snapshot, Path::new(tree))
                .store(node, None)
                .await
            {
                Ok(stored) => files.extend([(*id, stored.content)]),
                Err(error) => self
                    .transfer
                    .fail(failure("The files of a schedule were not restored", error)),
            }
        }
        let trees: Vec<ContentId> = files.values().copied().collect();
        node.content()
            .run(move |store| store.keep(FILES_OWNER, &trees))
            .await
            .map_err(refused)?;

        // The nightly backup has to follow the chosen folders to their new paths.
        let agents = mem::take(&mut manifest.agents);
        if let Some(options) = &mut manifest.options {
            for BackupMount { agent, mut source } in mem::take(&mut options.mounts) {
                if let Some(saved) = agents.iter().find(|it| it.spec.name == agent)
                    && !is_volume(&source)
                {
                    let home = saved.spec.compose_project().and_then(|it| it.home).or(saved.pin);
                    source = self.plan.destinations.new_path(home, &source);
                }
                options.mounts.insert(BackupMount { agent, source });
            }
        }

        manifest.secrets.clear();
        let code = self.plan.backup.access().map(|code| SecretValue::new(code.encode()));
        let activation = Activation { manifest, files, code: code.transpose().map_err(refused)? };
        self.journal.pending.get_or_insert_default().activation = Some(activation.seal(node)?);
        self.journal.save(node).await
    }

    async fn restore_agent(
        &mut self,
        agent: &SelectedAgent,
        set: DataSetId,
    ) -> Result<(), BackupError> {
        let node = &self.transfer.node.clone();
        let mut spec = agent.saved.spec.clone();
        replace::check_names(node, &spec).await.map_err(refused)?;
        let mounts = Box::pin(self.write_mounts(agent)).await?;

        let _guard = node.content().store().guard();
        let mut folders = BTreeMap::new();
        for instance in &agent.instances {
            if let Some(tree) = self.store_data(instance).await? {
                folders.insert(instance.manifest.name.clone(), tree);
            }
        }
        if let Some(instance) = agent.instances.first() {
            Box::pin(self.restore_program(instance, &mut spec)).await?;
        }
        for network in self.plan.networks.get(&spec.name).map_or(&[][..], Vec::as_slice) {
            let engine = ComposeEngine::find().await.map_err(refused)?;
            engine.create_network(network).await.map_err(refused)?;
        }
        let texts = self.write_texts(agent).await?;

        // The download may have taken hours, in which someone may have used the name.
        self.transfer.check_cancelled()?;
        replace::check_names(node, &spec).await.map_err(refused)?;
        Box::pin(create(node, agent, spec, set, &folders)).await?;
        if agent.instances.is_empty() {
            return Ok(());
        }

        // The files now belong to the agent, so no later restore may take them for its own.
        self.journal
            .written
            .retain(|path, _| !mounts.contains(path) && !texts.contains(path));
        self.journal.save(node).await?;
        self.take_first_snapshots(&agent.saved.spec, folders.into_keys().collect())
            .await
    }

    /// Stores the data folder of a replica, without the bind mounts, which have their own places.
    async fn store_data(
        &self,
        instance: &SelectedInstance,
    ) -> Result<Option<ContentId>, BackupError> {
        let SelectedInstance { snapshot, manifest } = instance;
        let Some(data) = &manifest.data else { return Ok(None) };

        let roots = manifest
            .agent
            .spec
            .compose_project()
            .map(Project::data_roots)
            .unwrap_or_default();
        let binds: Vec<String> = roots
            .into_iter()
            .filter(|root| !is_volume(root.source))
            .map(|root| root.path)
            .collect();
        let files = self.transfer.files(snapshot, Path::new(data));
        let files = files.filtered(move |path| !binds.iter().any(|bind| path.starts_with(bind)));

        let stored = files.store(&self.transfer.node, Some(manifest.name.clone())).await;
        Ok(Some(stored.map_err(refused)?.content))
    }

    /// Restores the files of a program, and the images that no registry has.
    async fn restore_program(
        &self,
        instance: &SelectedInstance,
        spec: &mut AgentSpec,
    ) -> Result<(), BackupError> {
        let SelectedInstance { snapshot, manifest } = instance;
        let node = &self.transfer.node;
        for (path, image) in &manifest.images {
            let (reader, snapshot, path) =
                (self.transfer.reader.clone(), snapshot.clone(), PathBuf::from(path));
            let archive =
                blocking(move || reader.entry(&snapshot, &path).map(|entry| reader.open(&entry)))
                    .await?;
            recovery::load_image(node, image, archive).await.map_err(refused)?;
        }

        if let Runtime::Program(program) = &mut spec.runtime
            && let Some(tree) = &mut program.tree
        {
            let saved = manifest.program.as_ref().ok_or_else(|| {
                refused("this backup doesn't have its program; choose another backup")
            })?;
            let files = self.transfer.files(snapshot, Path::new(saved));
            *tree = files.store(node, None).await.map_err(refused)?.content;
            node.content().provide(*tree);
        }
        node.content().sync_program(spec).await.map_err(refused)
    }

    /// Adds the bind mounts to the first snapshot, and records the snapshots for a discard.
    async fn take_first_snapshots(
        &mut self,
        spec: &AgentSpec,
        instances: Vec<Name>,
    ) -> Result<(), BackupError> {
        let node = &self.transfer.node;
        let mut snapshots = BTreeMap::new();
        for name in instances {
            if bind_mounts(spec).is_some() {
                if let Err(error) = node.host().write_back(&name).await {
                    self.transfer.fail(failure(
                        format!("{name} was restored, but has no snapshot yet"),
                        error,
                    ));
                }
                replace::await_catalog(node, &name).await.map_err(refused)?;
            }
            if let Ok(newest) = History::tips(node, &name).await?.select(History::NEWEST) {
                snapshots.insert(name, newest.view.id);
            }
        }

        let pending = self.journal.pending.get_or_insert_default();
        if let Some(agent) = pending.agents.iter_mut().find(|agent| agent.name == spec.name) {
            agent.snapshots = snapshots;
        }
        self.journal.save(node).await
    }
}

async fn restore_secrets(node: &NodeHandle, agent: &SelectedAgent) -> Result<(), BackupError> {
    if !agent.secrets.is_empty() {
        recovery::restore_secrets(node, &agent.secrets).await?;
    }
    Ok(())
}

/// Creates a stopped agent with its secrets, its compose text, its grants and the data `folders`.
async fn create(
    node: &NodeHandle,
    agent: &SelectedAgent,
    mut spec: AgentSpec,
    set: DataSetId,
    folders: &BTreeMap<Name, ContentId>,
) -> Result<(), BackupError> {
    restore_secrets(node, agent).await?;
    if let (Some(sources), Some(mut document)) = (&agent.sources, spec.document().cloned()) {
        document.parts = stack_text::write_parts(node, &spec, &sources.encode())
            .await
            .map_err(refused)?;
        spec.set_document(Some(document));
    }

    // The person has seen these paths in the plan, on this computer, which is their consent.
    let mut _offers = None;
    if let Some(project) = bind_mounts(&spec) {
        _offers = Some(node.offers().hold(&spec.name).await);
        node.host().grant(&spec.name, &project).await.map_err(refused)?;
    }

    for (name, tree) in folders {
        replace::begin_data_set(node, name, set, *tree)
            .await
            .map_err(refused)?;
    }
    let command = Command::RestoreAgent {
        spec: Box::new(spec),
        pin: agent.saved.pin,
        set,
        has_data: !folders.is_empty(),
        stopped_services: agent.saved.stopped_services.clone(),
    };
    Ok(node.execute(command).await?)
}

/// Returns a stack without its volumes; `None` unless a bind mount is data. The volumes stay in
/// Covey's folder, even if the engine has others of the same names.
fn bind_mounts(spec: &AgentSpec) -> Option<Project> {
    let project = with_sources(spec.compose_project()?, |source| !is_volume(source));
    Some(project).filter(|project| !project.data_roots().is_empty())
}

//! Plans a restore. The node keeps the plan, so that it carries out exactly what a person has seen.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use covey_node::{NodeHandle, operations::data::paths::local_folder};
use covey_node_logic::Node;
use covey_restic::Snapshot;
use covey_runner::ComposeEngine;
use covey_types::{
    Name, Wall,
    agent::{AgentSpec, Runtime},
};

use super::{
    destinations::{self, Destination, DestinationKind, Destinations, PathMove, RestoreFolder},
    journal::RestoreJournal,
    random_id, refused, room, schedules,
    selection::{self, SelectedAgent},
    view::{PlannedRestore, RestoreAction, RestorePlan, RestoredPath},
};
use crate::{
    BackupError,
    contents::{addresses, recovery},
    manifest::ClusterManifest,
    restore::browse::ReadableBackup,
};

/// Folder for the files that cannot return to their paths, unless a person chooses another.
const DEFAULT_FOLDER: &str = "~/covey-restored";

/// Plan with everything that its execution needs.
pub(crate) struct PreparedRestore {
    pub(crate) view: RestorePlan,
    pub(super) backup: Arc<ReadableBackup>,
    /// Agents to create, already adapted to this computer.
    pub(super) agents: Vec<SelectedAgent>,
    pub(super) destinations: Destinations,
    /// External networks that no stack creates, by the stack that joins them.
    pub(super) networks: BTreeMap<Name, Vec<String>>,
    /// Snapshot of the cluster, if the whole cluster is restored.
    pub(super) cluster: Option<(Snapshot, ClusterManifest)>,
    /// Reasons why the whole cluster does not come back.
    pub(super) errors: Vec<String>,
}

/// Plans the restore of the agents `names`, or of the whole cluster. Changes nothing.
pub(crate) async fn prepare(
    node: &NodeHandle,
    backup: Arc<ReadableBackup>,
    run: Option<&str>,
    names: Option<&[Name]>,
    folder: Option<&str>,
) -> Result<PreparedRestore, BackupError> {
    let folder = RestoreFolder {
        path: local_folder(folder.unwrap_or(DEFAULT_FOLDER)).map_err(refused)?,
        is_chosen: folder.is_some(),
    };
    let mut contents = backup.contents(node, run).await?;
    let reader = backup.reader(node).await?;
    let existing: Vec<Arc<AgentSpec>> = node.read(|node| node.specs().cloned().collect()).await?;
    let taken: BTreeSet<&Name> = existing.iter().map(|spec| &spec.name).collect();

    let time = contents.run.time;
    let mut left_out = Vec::new();
    let mut agents = Vec::new();
    let mut wanted = Vec::new();
    for (name, result) in Box::pin(selection::select(&reader, &contents, names)).await? {
        match result {
            _ if taken.contains(&name) => left_out.push(empty_row(name, time, RestoreAction::Skip)),
            Err(error) => left_out.push(blocked(name, time, &error)),
            Ok(agent) => match check_engine(&agent)
                .await
                .and(destinations::of_agent(&reader, &agent).await)
            {
                Err(error) => left_out.push(blocked(name, time, &error)),
                Ok(destinations) => {
                    wanted.extend(destinations);
                    agents.push(agent);
                }
            },
        }
    }

    if names.is_some() {
        contents.cluster = None;
        contents.errors.clear();
    } else {
        for agent in contents.agents().into_iter().filter(|it| it.is_removed) {
            contents.notes.push(format!(
                "{} is left out, because it was removed before this backup. You can restore it by \
                 itself.",
                agent.name
            ));
        }
    }
    let notes = [contents.errors.clone(), contents.notes].concat();

    let journal = RestoreJournal::load(node).await?;
    let mut plan = PreparedRestore {
        view: RestorePlan {
            id: random_id()?,
            run: contents.run,
            agents: Vec::new(),
            notes,
            size: 0,
        },
        backup,
        agents: Vec::new(),
        destinations: Box::pin(Destinations::choose(node, &journal, wanted, &folder)).await?,
        networks: plan_networks(&mut agents, &existing),
        cluster: contents.cluster,
        errors: contents.errors,
    };
    Box::pin(plan.add_agents(node, selection::in_start_order(agents))).await?;
    plan.view.agents.append(&mut left_out);
    room::warn(node, &mut plan).await?;

    if let Some((_, manifest)) = &mut plan.cluster {
        let members = node.read(Node::nodes).await?;
        schedules::follow_moves(manifest, &plan.destinations, &journal, &members);
        plan.view.notes.extend(recovery::describe(manifest));
    }
    plan.view.notes.extend(path_note(&plan.destinations, &folder));
    plan.view.notes.extend(plan.schedule_note());
    Ok(plan)
}

impl PreparedRestore {
    /// Adapts each agent to this computer, and adds it to the plan.
    async fn add_agents(
        &mut self,
        node: &NodeHandle,
        agents: Vec<SelectedAgent>,
    ) -> Result<(), BackupError> {
        let members = node.read(Node::nodes).await?;
        let here = members.iter().find(|member| member.this);
        let here = here.ok_or_else(|| refused("Covey is still starting; try again"))?;

        for mut agent in agents {
            if let Err(error) = agent.adapt_paths(node, &self.destinations).await {
                self.view
                    .agents
                    .push(blocked(agent.saved.spec.name, agent.time, &error));
                continue;
            }
            agent.adapt_placement(here, &members);
            agent
                .notes
                .extend(addresses::describe_agent(&agent.saved.spec.name, agent.saved.reach));
            note_secrets(node, &mut agent).await?;

            let row = self.describe(&agent);
            self.view.size += row.size;
            self.view.agents.push(row);
            self.agents.push(agent);
        }
        Ok(())
    }

    /// Warns that schedules may miss moved files. It names every schedule with a command,
    /// because a path may be hidden in a script.
    fn schedule_note(&self) -> Option<String> {
        let (_, manifest) = self.cluster.as_ref()?;
        let schedules = manifest.schedules.iter().filter(|it| it.job.is_some());
        let names: Vec<&str> = schedules.map(|it| it.name.as_str()).collect();
        let moved = self.destinations.moves.iter().filter(|it| it.from != it.to);
        let paths: Vec<String> = moved
            .map(|PathMove { from, to, .. }| format!("{from} is now {to}"))
            .collect();
        if names.is_empty() || paths.is_empty() {
            return None;
        }

        Some(format!(
            "Files have moved: {}. The commands above show which paths Covey has changed. Right \
             after you confirm, check these schedules and their scripts: {}.",
            paths.join(", "),
            names.join(", ")
        ))
    }

    fn describe(&self, agent: &SelectedAgent) -> PlannedRestore {
        let spec = &agent.saved.spec;
        let mut row = PlannedRestore {
            size: agent.instances.iter().map(|instance| instance.snapshot.bytes).sum(),
            was_running: agent.saved.should_run,
            access: covey_import::access_of(spec),
            notes: agent.notes.clone(),
            ..empty_row(spec.name.clone(), agent.time, RestoreAction::Create)
        };

        for destination in self.destinations.all.iter().filter(|it| it.agent == spec.name) {
            let Destination { from, to, size, is_present, .. } = destination.clone();
            match destination.kind {
                DestinationKind::Folder => {}
                DestinationKind::Live(_) if is_present => {
                    row.size = row.size.saturating_sub(size);
                    row.notes.push(format!(
                        "It uses {to} as it is, because that holds at least as much as the backup. \
                         To get the backup's files instead, move it away first."
                    ));
                }
                _ => row.paths.push(RestoredPath { from, to }),
            }
        }
        row
    }
}

/// Refuses containers on a computer without an engine, which gives their files their owners.
async fn check_engine(agent: &SelectedAgent) -> Result<(), BackupError> {
    if matches!(agent.saved.spec.runtime, Runtime::Project(_))
        && let Err(error) = ComposeEngine::find().await
    {
        return Err(refused(format!("{error}. Install or start Docker, and restore again")));
    }
    Ok(())
}

/// Adds a note for each secret that will not have its former value.
async fn note_secrets(node: &NodeHandle, agent: &mut SelectedAgent) -> Result<(), BackupError> {
    for name in &agent.saved.spec.secrets {
        let wanted = name.clone();
        let values = node.read(move |node| node.secret_values(&wanted)).await?;
        match (values, agent.secrets.iter().find(|saved| saved.name == *name)) {
            (None, None) => agent.notes.push(format!(
                "The backup doesn't have the secret {name}. Set it under Secrets, or with `covey secret set {name}`."
            )),
            (Some(values), saved) if saved.is_none_or(|saved| saved.value != values.present) => {
                agent.notes.push(format!(
                    "It gets this cluster's secret {name}, which differs from the backup's."
                ));
            }
            _ => {}
        }
    }
    Ok(())
}

/// Finds the external networks that a person had created by hand, and notes them.
fn plan_networks(
    agents: &mut [SelectedAgent],
    existing: &[Arc<AgentSpec>],
) -> BTreeMap<Name, Vec<String>> {
    let specs = agents
        .iter()
        .map(|agent| &agent.saved.spec)
        .chain(existing.iter().map(AsRef::as_ref));
    let mut provided = BTreeSet::new();
    for project in specs.filter_map(AgentSpec::compose_project) {
        let own = project
            .used_networks()
            .into_iter()
            .filter(|(_, network)| !network.external);
        provided.extend(own.map(|(key, _)| project.network_name("", key)));
    }

    let mut networks = BTreeMap::<Name, Vec<String>>::new();
    for SelectedAgent { saved, notes, .. } in agents {
        let Some(project) = saved.spec.compose_project() else {
            continue;
        };

        for key in project.used_networks().into_keys() {
            let name = project.network_name("", key);
            if provided.contains(&name) {
                continue;
            }

            // A fixed address needs the subnet and the driver, which only the former engine knew.
            let mut endpoints = project.services.values().filter_map(|it| it.networks.get(key));
            if endpoints.any(|it| it.ipv4_address.is_some() || it.ipv6_address.is_some()) {
                notes.push(format!("It has a fixed address in the network {name}. Create that network with its former subnet."));
            } else {
                notes.push(format!(
                    "Covey creates the network {name} as a bridge, unless it exists."
                ));
                networks.entry(saved.spec.name.clone()).or_default().push(name);
            }
        }
    }
    networks
}

/// Returns the advice about moved files.
fn path_note(destinations: &Destinations, folder: &RestoreFolder) -> Option<String> {
    if folder.is_chosen {
        return Some(format!(
            "Only mounted folders and compose files go to {}. Volumes, the data of programs and \
             snapshots stay on the disks of Covey and Docker.",
            folder.path.display()
        ));
    }

    destinations.all.iter().any(|it| it.from != it.to).then(|| {
        "Some files get a new path, because the old one has other files or Covey can't create \
         it. To keep a path, create the stack's folder or the mounted folder there, empty."
            .to_owned()
    })
}

fn blocked(name: Name, time: Wall, error: &BackupError) -> PlannedRestore {
    empty_row(name, time, RestoreAction::Blocked { reason: error.to_string() })
}

fn empty_row(name: Name, time: Wall, action: RestoreAction) -> PlannedRestore {
    PlannedRestore {
        name,
        action,
        time,
        size: 0,
        was_running: false,
        paths: Vec::new(),
        access: Vec::new(),
        notes: Vec::new(),
    }
}

//! Classes for the mounts of a plan.
//!
//! The class of a mount decides whether its files are in snapshots and follow the stack to other
//! computers. `covey_import` chooses the classes from facts about the disks. This module decides
//! which mounts to examine for these facts. Only the *home* of a stack can examine any, because it
//! is the computer that the paths of the stack refer to.

use covey_import::{
    ClusterContents, ComputerFacts, ExistingAgent, ImportNotes, ImportPlan, ImportedAgent,
    MountKind,
};
use covey_node::{NodeHandle, operations::contents};
use covey_node_logic::node::NodeView;
use covey_os::task::spawn_blocking;
use covey_runner::PlaceGrant;
use covey_types::{
    Name,
    agent::{AgentSpec, MountClass, MountReason, Project, Runtime, SystemPath},
    certificate::Role,
};

use super::{PlanError, comparison, mount_facts};

/// Gives the mounts of each stack in a plan their classes. Changes nothing but the plan.
pub(crate) async fn classify(node: &NodeHandle, plan: &mut ImportPlan) -> Result<(), PlanError> {
    classify_after(node, plan, &[]).await
}

/// Like [`classify`], but as if the planned stacks `earlier` had been adopted already.
pub(super) async fn classify_after(
    node: &NodeHandle,
    plan: &mut ImportPlan,
    earlier: &[ImportedAgent],
) -> Result<(), PlanError> {
    let no_secret_values = Vec::new();
    let contents = contents::read(node, no_secret_values).await?;
    let here = node.view_now().await?.status.name.clone();
    Box::pin(super::stacks::examine(plan, &contents, &here, earlier)).await;
    contents.unpin_plan(plan);

    for agent in &mut plan.agents {
        let Some(project) = project_of(&agent.spec) else {
            continue;
        };
        if !agent.has_mount_classes() {
            continue;
        }

        let old = contents.agent(&agent.spec.name);
        let stored = old.and_then(|old| project_of(&old.spec));
        let computer = agent.on.as_ref().or_else(|| old?.on.as_ref());
        let is_home = match (stored.and_then(Project::home_of_mounts), computer) {
            // The stack has files on its home's disks, so the home changes only if the plan says
            // so.
            (Some(home), _) => home == node.id() || project.home == Some(node.id()),
            (None, Some(chosen)) => *chosen == here,
            // The stack's ports and networks are expected on its home, so an edit from another
            // computer does not make that computer the home.
            (None, None) => stored.and_then(|old| old.home).is_none_or(|home| home == node.id()),
        };

        let mut facts = if is_home {
            let mut stacks = other_stacks(node, &contents, &agent.spec.name, &here);
            stacks.extend(earlier.iter().filter_map(planned_stack));
            let mut facts = Box::pin(gather(node, agent, project, stored, &stacks)).await;
            facts.room_bytes = facts.room_bytes.saturating_sub(snapshot_bytes(earlier));
            facts
        } else {
            ComputerFacts::default()
        };
        if let Some(stored) = stored.filter(|stored| stored.home_services.is_empty()) {
            let name = agent.spec.name.clone();
            let pin = node.read(move |node| node.preferred_node(&name)).await?;
            // A stack that can fail over has only been moved for a while.
            let is_bound = old.is_some_and(|old| old.spec.is_pinned());
            facts.has_moved_whole = is_bound && pin.is_some() && pin != stored.home;
        }
        agent.classify_mounts(stored, &facts);
        agent.add_failover_notes(&mut plan.notes);

        if is_home {
            add_address_notes(agent, &contents, &mut plan.notes).await;
            suggest_disk(node, agent).await;
        }

        if let Some((computer, free_bytes)) = roomiest_standby(&node.view_now().await?.nodes) {
            agent.check_standby_room(computer, free_bytes);
        }

        // Missing folders are created from the plan's notes. If a folder that the stack has used
        // before is missing, its disk is not mounted, so remove the note that would create it.
        let known = stored.map(Project::mount_sources).unwrap_or_default();
        for source in agent.mounts.iter().map(|mount| mount.source.as_str()) {
            if !is_home || known.contains(source) {
                plan.notes.remove_folder(source);
            }
            // The user need not create a missing file that a snapshot will restore.
            if stored.is_some_and(|stored| stored.data_path(source).is_some()) {
                plan.notes.remove_file(source);
            }
        }
    }

    if plan.agents.iter().any(|agent| contents.loses_sync_replication(agent)) {
        let with_texts = Box::pin(comparison::read_for(node, plan)).await?;
        with_texts.keep_sync_replication(plan);
    }

    Ok(())
}

/// Points to a disk with more room, at each mount that is too large for snapshots.
async fn suggest_disk(node: &NodeHandle, agent: &mut ImportedAgent) {
    let Some(project) = agent.spec.compose_project() else {
        return;
    };

    for mount in &mut agent.mounts {
        let record = project.mounts.get(&mount.source);
        if record.is_some_and(|record| record.reason == MountReason::TooLarge)
            && let Some((disk, free_bytes)) = node.host().roomier_disk().await
            && mount.bytes.is_some_and(|bytes| bytes < free_bytes)
        {
            let (reason, disk) = (&mount.reason, disk.display());
            mount.reason =
                format!("{reason}; {disk} has more room: first run `covey data disk {disk}`");
        }
    }
}

/// Warns about the places where a stack uses the address of this computer, which is its home.
async fn add_address_notes(
    agent: &ImportedAgent,
    contents: &ClusterContents,
    notes: &mut ImportNotes,
) {
    let agent = agent.clone();
    let addresses = contents.computer_addresses.clone();
    let search = spawn_blocking(move || agent.address_notes(&addresses));

    // A plan without mounts is completed again when it is applied, and has these notes already.
    for note in search.await.unwrap_or_default().0 {
        if !notes.0.contains(&note) {
            notes.0.push(note);
        }
    }
}

/// Finds the standby with the most free disk space, and returns its name and free bytes. A standby
/// is any other computer that could run the stack. Returns `None` if any of their disks has not
/// been measured.
fn roomiest_standby(members: &[NodeView]) -> Option<(&str, u64)> {
    let mut standbys = Vec::new();
    for member in members {
        if member.this || member.role <= Role::Observer {
            continue;
        }

        let own_free_mib = member.disk_mib?.saturating_sub(member.disk_used_mib?);
        let free_mib = member.snapshot_free_mib.unwrap_or(own_free_mib);
        standbys.push((member.name.as_str(), u64::from(free_mib) << 20));
    }

    standbys.into_iter().max_by_key(|(_, free_bytes)| *free_bytes)
}

/// Examines the mount sources (paths and volumes) whose class has to be decided. `stored` is the
/// version of the stack that is in effect, and `stacks` are the other stacks on this computer.
async fn gather(
    node: &NodeHandle,
    agent: &ImportedAgent,
    project: &Project,
    stored: Option<&Project>,
    stacks: &[(Name, Project)],
) -> ComputerFacts {
    let mut project = project.clone();
    if let Some(stored) = stored {
        project.inherit_mounts(stored);
    }
    let grants = node.host().grants(&agent.spec.name);

    let mut sources = Vec::new();
    for source in project.mount_sources() {
        let choice = agent.mount_choices.get(source).copied();
        // Another stack may have its own copy of files that nobody has written to so far.
        let becomes_writable = project.writes_to(source)
            && stored.is_some_and(|old| old.data_path(source).is_some() && !old.writes_to(source));
        let is_examined = becomes_writable || is_undecided(source, choice, stored, &grants);
        if is_examined && SystemPath::of(source).is_none() {
            sources.push(source.to_owned());
        }
    }

    let mut computer = mount_facts::gather(node, &project, sources, stacks).await;
    for (source, facts) in &mut computer.mounts {
        // The path leads through a link. If that link came from a snapshot, the plan must not
        // record its target as the location of the mount.
        if !facts.path.is_empty() && facts.path != *source {
            let record = stored
                .and_then(|old| old.mounts.get(source))
                .cloned()
                .unwrap_or_default();
            // The check covers all mount records of a project, so leave only this one in our copy.
            project.mounts = [(source.clone(), record)].into();
            if let Err(error) = node.host().check_mount_links(&project).await {
                facts.kind = MountKind::Unavailable(error.to_string());
            }
        }

        if agent.mount_choices.get(source) == Some(&MountClass::Data) {
            mount_facts::measure(node, facts).await;
        }
    }

    computer
}

/// Returns `true` if the class of `source` has to be decided, because the `stored` version of the
/// stack does not mount it, because its owner may be gone, or because a person's `choice` may change
/// its class.
fn is_undecided(
    source: &str,
    choice: Option<MountClass>,
    stored: Option<&Project>,
    grants: &[PlaceGrant],
) -> bool {
    let Some(stored) = stored else { return true };
    if !stored.mount_sources().contains(source) || stored.mount_class(source) == MountClass::Shared
    {
        return true;
    }

    let Some(choice) = choice else { return false };
    if choice == MountClass::Data && stored.mount_class(source) == MountClass::Data {
        return false;
    }

    // A data mount's files are at `source` only if this computer has granted the stack that path.
    // Otherwise they are in Covey's own folder, and examining `source` would say nothing about
    // them.
    let (root, _) = stored.data_root_of(source);
    stored
        .data_path(root)
        .is_none_or(|path| grants.iter().any(|grant| grant.data_path == path))
}

/// Returns the stacks other than `name` whose paths may refer to this computer, which is `here`.
fn other_stacks(
    node: &NodeHandle,
    contents: &ClusterContents,
    name: &Name,
    here: &str,
) -> Vec<(Name, Project)> {
    let mut stacks = Vec::new();
    for ExistingAgent { spec, on, .. } in &contents.agents {
        let Some(project) = project_of(spec) else { continue };

        let is_here = match project.home_of_mounts() {
            Some(home) => home == node.id(),
            None => on.as_ref().is_none_or(|computer| computer == here),
        };
        if is_here && spec.name != *name {
            stacks.push((spec.name.clone(), project.clone()));
        }
    }

    stacks
}

fn planned_stack(agent: &ImportedAgent) -> Option<(Name, Project)> {
    Some((agent.spec.name.clone(), project_of(&agent.spec)?.clone()))
}

/// Returns the size of the first snapshots of planned stacks.
fn snapshot_bytes(stacks: &[ImportedAgent]) -> u64 {
    // `needed_bytes` counts the files as well as their snapshot.
    stacks
        .iter()
        .flat_map(|stack| &stack.mounts)
        .filter_map(|mount| mount.needed_bytes)
        .fold(0, |sum: u64, bytes| sum.saturating_add(bytes / 2))
}

fn project_of(spec: &AgentSpec) -> Option<&Project> {
    if let Runtime::Project(project) = &spec.runtime {
        Some(project)
    } else {
        None
    }
}

//! Way back from a [`ClusterManifest`] into a cluster.
//!
//! Secrets come first, because they do nothing by themselves. Everything else waits until the
//! person confirms the restore. No step overwrites what the cluster has, so each can be repeated.

use std::collections::{BTreeMap, BTreeSet};

use covey_cluster_logic::{
    market::{MarketCommand, allowance::AllowanceCommand},
    settings::{SettingChange, SettingTarget, Settings, public_value},
    tasks::{Queue, StrategyKind},
};
use covey_import::ImportedSchedule;
use covey_node::{
    NodeHandle,
    base::requests::AskError,
    control::{Control, step},
    former_cluster::ArchivedGroup,
    operations,
    schedules::Calendar,
};
use covey_node_logic::{
    Command, Node, name_registry::NameCommand, node::ModelKeyCommand, records::SharedKey,
};
use covey_raft::{PROPOSE_TIMEOUT, ProposeError};
use covey_types::{
    ContentId, NodeId, account::Account, audience::Audience, certificate::Role,
    model_key::ModelKeyId,
};

use super::{
    addresses,
    state::{self, is_unwritten},
};
use crate::manifest::{ClusterManifest, SavedAllowance, SavedSecret};

pub(crate) use super::images::load_image;

/// Names of the members of a cluster.
type Computers = BTreeMap<NodeId, String>;

/// Returns the lines of a plan: what comes back besides the agents, and what does not.
pub(crate) fn describe(manifest: &ClusterManifest) -> Vec<String> {
    let mut lines = manifest.gaps.clone();
    lines.extend(manifest.schedules.iter().map(describe_schedule));

    // Settings and keys can let others in, or send messages out, so each one is shown.
    for SettingChange { key, value, .. } in &manifest.settings {
        let value = public_value(key, value.clone().unwrap_or_default());
        lines.push(format!("The setting {key} comes back: {value}"));
    }
    for key in &manifest.model_keys {
        lines.push(format!("The API key of {} gets access to your models.", key.name));
    }
    lines.extend(addresses::describe_cluster(manifest));

    let values = manifest.variables.len() + manifest.counters.len() + manifest.decisions.len();
    for (kind, count) in [("Secrets", manifest.secrets.len()), ("Variables and counters", values)] {
        if count > 0 {
            lines.push(format!("{kind} in the backup: {count}. Existing ones keep their values."));
        }
    }

    for secret in manifest
        .secrets
        .iter()
        .filter(|secret| secret.audience != Audience::Admins)
    {
        lines.push(format!(
            "Only some computers could read the secret {}. This computer becomes one of them; add \
             other new ones with `covey secret share`.",
            secret.name
        ));
    }

    lines.extend_from_slice(&manifest.left_out);
    lines
}

fn describe_schedule(schedule: &ImportedSchedule) -> String {
    let ImportedSchedule { name, cron, .. } = schedule;
    let times = Calendar::new(cron, "UTC").map_or_else(|_| cron.clone(), |it| it.describe());
    let Some(job) = &schedule.job else {
        let method = schedule.task.as_ref().map_or("", |task| &task.method);
        return format!("The schedule {name} ({times}) calls `{method}` of an agent.");
    };

    let mut access = Vec::new();
    match &job.confinement {
        Some(confinement) => {
            access.push("its working folder".to_owned());
            access.extend(confinement.paths().cloned());
        }
        None => access.push("all files of the user who runs Covey".to_owned()),
    }
    access.extend(job.secrets.iter().map(|secret| format!("the secret {secret}")));

    let command = shlex::try_join(job.command.iter().map(String::as_str))
        .unwrap_or_else(|_| job.command.join(" "))
        .replace(char::is_control, " ");
    format!(
        "The schedule {name} ({times}) runs `{command}`. Gets access to: {}.",
        access.join(", ")
    )
}

/// Sets the secrets that the cluster lacks.
pub(crate) async fn restore_secrets(
    node: &NodeHandle,
    secrets: &[SavedSecret],
) -> Result<(), AskError> {
    let existing = node.read(Node::secrets).await?;
    let mut members = node.read(Node::nodes).await?;
    members.retain(|member| member.role >= Role::Worker);

    for SavedSecret { name, value, mut audience } in secrets.iter().cloned() {
        if existing.iter().any(|secret| secret.name == name) {
            continue;
        }

        // Readers are matched by id and never by name, because any member can rename itself.
        if let Audience::Only(readers) = &mut audience {
            readers.retain(|reader| members.iter().any(|member| member.id == *reader));
            readers.insert(node.id());
        }
        node.execute(Command::SetSecret { name, value, audience: Some(audience) })
            .await?;
    }
    Ok(())
}

/// Restores settings, notifications, variables, keys and schedules. `files` has the restored tree
/// for each id in [`ClusterManifest::files`]. Returns sentences about what differs from before.
pub(crate) async fn activate(
    control: &Control,
    manifest: &ClusterManifest,
    files: &BTreeMap<ContentId, ContentId>,
) -> Result<Vec<String>, String> {
    let node = control.node();
    let members = node.read(state::computers).await.map_err(step::explain)?;

    let mut notes = Vec::new();
    let group = ArchivedGroup {
        settings: settings_for(node.id(), &members, manifest, &mut notes),
        counters: manifest.counters.clone(),
        variables: manifest.variables.clone(),
        decisions: manifest.decisions.clone(),
        ..ArchivedGroup::default()
    };
    let replayed = Box::pin(node.replay(manifest.time, &group))
        .await
        .map_err(|error| format!("The settings were not restored: {error}."))?;
    for conflict in replayed.conflicts {
        notes.push(format!("{} was not restored: {}.", conflict.name, conflict.reason));
    }

    restore_shared_values(node, manifest, &members)
        .await
        .map_err(step::explain)?;
    restore_task_rules(node, manifest, &members)
        .await
        .map_err(|error| format!("The rules for tasks were not restored: {error}."))?;
    notes.extend(restore_schedules(control, manifest, files, &members).await?);
    Ok(notes)
}

/// Returns the settings for the cluster and for the computer `me`, and adds a note for each other.
fn settings_for(
    me: NodeId,
    members: &Computers,
    manifest: &ClusterManifest,
    notes: &mut Vec<String>,
) -> Vec<SettingChange> {
    // This computer succeeds itself, the only former computer, or the one with its name.
    let former = &manifest.computers;
    let predecessor = former.get_key_value(&me).or_else(|| {
        former
            .iter()
            .find(|(_, name)| former.len() == 1 || members.get(&me) == Some(*name))
    });

    let mut changes = Vec::new();
    for mut change in manifest.settings.iter().cloned() {
        if let SettingTarget::Node(id) = change.target {
            if predecessor.is_none_or(|(predecessor, _)| *predecessor != id) {
                let computer = former.get(&id).cloned().unwrap_or_else(|| id.short());
                let key = change.key;
                notes.push(format!("The setting {key} was not restored: it was for {computer}."));
                continue;
            }
            change.target = SettingTarget::Node(me);
        }

        // A setting that this version no longer has must not hold up the others.
        match Settings::check(std::slice::from_ref(&change)) {
            Ok(_) => changes.push(change),
            Err(error) => notes.push(format!("A setting was not restored: {error}.")),
        }
    }
    changes
}

async fn restore_shared_values(
    node: &NodeHandle,
    manifest: &ClusterManifest,
    members: &Computers,
) -> Result<(), AskError> {
    for mut key in manifest.model_keys.iter().cloned() {
        if is_lost(&key.account, members) {
            key.account = Account::Owner(node.id());
        }
        if is_unwritten(node, SharedKey::ModelKey(ModelKeyId::of(&key.hash))).await? {
            node.execute(Command::ModelKey(ModelKeyCommand::Add(Box::new(key))))
                .await?;
        }
    }

    for (namespace, backend) in manifest.namespaces.clone() {
        if is_unwritten(node, SharedKey::Namespace(namespace.clone())).await? {
            node.execute(Command::Name(NameCommand::SetBackend { namespace, backend }))
                .await?;
        }
    }
    Ok(())
}

/// Returns `true` for the account of a computer that is no member.
fn is_lost(account: &Account, members: &Computers) -> bool {
    matches!(account, Account::Owner(id) if !members.contains_key(id))
}

/// Restores the strategies of queues, and the allowances.
async fn restore_task_rules(
    node: &NodeHandle,
    manifest: &ClusterManifest,
    members: &Computers,
) -> Result<(), ProposeError> {
    let group = node.primitives().wait_for_group().await?;
    let client = node.task_client();

    let strategy = group.read_tasks(|state| state.tasks().default_strategy());
    if strategy == StrategyKind::default() && strategy != manifest.strategy {
        client.set_strategy(None, Some(manifest.strategy)).await?;
    }

    let chosen: BTreeSet<Queue> =
        group.read_tasks(|state| state.tasks().chosen().map(|(queue, _)| queue.clone()).collect());
    for (queue, strategy) in &manifest.queue_strategies {
        if let Ok(queue) = queue.parse::<Queue>()
            && !chosen.contains(&queue)
        {
            client.set_strategy(Some(queue), Some(*strategy)).await?;
        }
    }

    let (existing, _) = group.read_local(|state| state.market_state().allowances().clone());
    for SavedAllowance { account, amount, interval } in manifest.allowances.iter().cloned() {
        if !existing.contains(&account) && !is_lost(&account, members) {
            let command = AllowanceCommand::Set { to: account, amount, interval };
            group
                .propose(MarketCommand::Allowance(command), None, PROPOSE_TIMEOUT)
                .await?;
        }
    }
    Ok(())
}

/// Adds the missing schedules as new ones, so that no run since the backup is made up.
async fn restore_schedules(
    control: &Control,
    manifest: &ClusterManifest,
    files: &BTreeMap<ContentId, ContentId>,
    members: &Computers,
) -> Result<Vec<String>, String> {
    let existing = operations::contents::schedules(control.node())
        .await
        .map_err(|error| format!("The schedules were not restored: {error}."))?;

    let mut notes = Vec::new();
    let mut errors = Vec::new();
    for saved in &manifest.schedules {
        let name = &saved.name;
        if existing.iter().any(|schedule| schedule.name == *name) {
            continue;
        }
        let Some(schedule) = with_files(saved.clone(), files) else {
            notes.push(format!("Add the schedule {name} again: its files aren't in the backup."));
            continue;
        };

        let mut computer = None;
        if let Some(on) = &saved.on {
            let namesake = members.iter().find(|(_, member)| *member == on);
            if namesake.is_none() {
                notes.push(format!("The schedule {name} runs on this computer, in place of {on}."));
            }
            computer = Some(namesake.map_or(control.node().id(), |(id, _)| *id));
        }
        for label in saved.job.iter().flat_map(|job| job.needs.keys()) {
            notes.push(format!("The schedule {name} needs a computer with the label {label}."));
        }

        let replace = false;
        if let Err(error) = step::set_schedule(control, schedule, computer, replace).await {
            errors.push(format!("The schedule {name} was not restored: {error}"));
        }
    }
    if errors.is_empty() {
        Ok(notes)
    } else {
        Err(errors.join(" "))
    }
}

/// Makes a schedule refer to its restored files; `None` if some are missing.
fn with_files(
    mut schedule: ImportedSchedule,
    files: &BTreeMap<ContentId, ContentId>,
) -> Option<ImportedSchedule> {
    if let Some(job) = &mut schedule.job {
        for tree in job.send.iter_mut().chain(&mut job.inputs) {
            *tree = *files.get(tree)?;
        }
    }
    Some(schedule)
}

//! Ends a restore: starts what it has created, or removes it after a rehearsal.
//!
//! Both can be repeated, and the restore stays in the journal until every step has succeeded.

use std::collections::BTreeSet;

use covey_node::{
    NodeHandle,
    control::{Control, step},
    operations::{
        self,
        data::history::{self, History},
    },
};
use covey_node_logic::{Command, Node};
use covey_types::{Name, backup::BackupMount, secret::SecretName};

use super::{
    Restores,
    destinations::locate,
    failure,
    journal::{Activation, FILES_OWNER, RestoreJournal, RestoredAgent, UnconfirmedRestore},
    refused,
    view::RestoreOutcome,
};
use crate::{
    BackupError,
    contents::{addresses, recovery},
    resume, setup,
    source::BackupFiles,
};

/// Turns on the settings and schedules, starts the agents that ran, and continues the backup.
pub(crate) async fn confirm(
    control: &Control,
    restores: &Restores,
) -> Result<RestoreOutcome, BackupError> {
    let node = control.node();
    let _claim = restores.claim()?;
    let mut journal = RestoreJournal::load(node).await?;
    let pending = take_pending(&mut journal)?;

    // A failed step does not hold up the others: the services matter more than a setting.
    let mut outcome = RestoreOutcome::default();
    let mut errors = Vec::new();
    let mut backup = None;
    if let Some(envelope) = pending.activation.clone() {
        let Activation { manifest, files, code } = Activation::open(node, envelope).await?;
        match Box::pin(recovery::activate(control, &manifest, &files)).await {
            Ok(notes) => outcome.notes = notes,
            Err(error) => errors.push(error),
        }
        match Box::pin(addresses::restore_cluster(control, &manifest)).await {
            Ok(notes) => outcome.notes.extend(notes),
            Err(error) => {
                errors.push(failure("The domain was not restored", step::explain(error)));
            }
        }
        backup = code.zip(manifest.options);
    }

    let mut missing: BTreeSet<&Name> = pending.agents.iter().map(|agent| &agent.name).collect();
    for RestoredAgent { name, should_run, reach, .. } in pending.created(node).await? {
        missing.remove(&name);

        // The address comes first, because a stack may publish its ports there.
        match Box::pin(addresses::restore_agent(control, &name, reach)).await {
            Ok(notes) => outcome.notes.extend(notes),
            Err(error) => {
                let what = format!("The web port of {name} was not restored");
                errors.push(failure(what, step::explain(error)));
            }
        }

        if !should_run {
            continue;
        }
        match node.execute(Command::ResumeAgent { name: name.clone() }).await {
            Ok(()) => outcome.agents.push(name),
            Err(error) => {
                errors.push(failure(format!("{name} was not started"), step::explain(error)));
            }
        }
    }
    outcome.notes.extend(missing.iter().map(|name| {
        format!("{name} was not restored. It's still in the backup that you restored from.")
    }));

    if let Some((code, options)) = backup
        && let Err(error) =
            Box::pin(resume(node, code.reveal().parse().map_err(refused)?, options)).await
    {
        errors
            .push(failure("The nightly backup is still off, unless you set up another one", error));
    }
    if node.read(Node::backup_config).await?.is_none() {
        outcome
            .notes
            .push("This cluster has no nightly backup. Set one up on the Backup page.".to_owned());
    } else if let Err(error) = Box::pin(back_up_live_mounts(node, &pending)).await {
        errors.push(failure("Some restored folders aren't in the nightly backup", error));
    }
    if !errors.is_empty() {
        return Err(refused(format!(
            "{} Everything else was started. Fix that, and confirm again",
            errors.join(" ")
        )));
    }

    node.content()
        .run(|store| store.release(FILES_OWNER))
        .await
        .map_err(refused)?;
    journal.save(node).await?;
    Ok(outcome)
}

/// Removes the restored agents and secrets. Deletes no data that an agent may have changed.
pub(crate) async fn discard(
    node: &NodeHandle,
    restores: &Restores,
) -> Result<RestoreOutcome, BackupError> {
    let _claim = restores.claim()?;
    let mut journal = RestoreJournal::load(node).await?;
    let pending = take_pending(&mut journal)?;
    let mut secrets: BTreeSet<SecretName> = pending.secrets.keys().cloned().collect();

    let mut outcome = RestoreOutcome::default();
    for agent in pending.created(node).await?.into_iter().rev() {
        let name = agent.name.clone();
        let document = node.read(move |node| node.spec(&name)?.document().cloned()).await?;
        secrets.extend(document.into_iter().flat_map(|document| document.parts));

        outcome.notes.extend(remove_agent(node, &agent).await?);
        outcome.agents.push(agent.name);
        journal.discarded.extend(agent.paths);
    }

    for name in pending.edited_secrets(node).await? {
        secrets.remove(&name);
        outcome
            .notes
            .push(format!("The secret {name} is kept, because it has been changed."));
    }
    remove_unused_secrets(node, secrets).await?;

    for (to, _) in journal.written.iter().filter(|(_, snapshot)| snapshot.is_none()) {
        if let Ok(path) = locate(to).await
            && let Err(error) = Box::pin(BackupFiles::discard_drafts(node, &path)).await
        {
            outcome
                .notes
                .push(format!("Unfinished files stay in or beside {to}: {error}."));
        }
    }
    if !journal.written.is_empty() {
        let paths = Vec::from_iter(journal.written.keys().cloned()).join(", ");
        outcome.notes.push(format!("Restored files may remain in {paths}."));
    }

    node.content()
        .run(|store| store.release(FILES_OWNER))
        .await
        .map_err(refused)?;
    journal.moves.clear();
    journal.save(node).await?;
    Ok(outcome)
}

/// Adds the restored mounts without snapshots to the nightly backup, which may have been set up
/// without them, or with their former paths.
async fn back_up_live_mounts(
    node: &NodeHandle,
    pending: &UnconfirmedRestore,
) -> Result<(), BackupError> {
    let choices = node.read(Node::backup_mount_choices).await?;
    let mut options = setup::options(node).await?;
    let count = options.mounts.len();
    for agent in pending.created(node).await? {
        for source in agent.live_mounts {
            let mount = BackupMount { agent: agent.name.clone(), source };
            if choices.contains(&mount) {
                options.mounts.insert(mount);
            }
        }
    }

    if options.mounts.len() > count {
        Box::pin(setup::edit(node, None, None, options)).await?;
    }
    Ok(())
}

fn take_pending(journal: &mut RestoreJournal) -> Result<UnconfirmedRestore, BackupError> {
    journal.pending.take().ok_or_else(|| {
        refused("no restore is waiting on this computer; use the computer on which you restored")
    })
}

/// Removes a restored agent, and returns sentences about the files that stay.
async fn remove_agent(
    node: &NodeHandle,
    agent: &RestoredAgent,
) -> Result<Vec<String>, BackupError> {
    let mut notes = Vec::new();
    let mut unchanged = Vec::new();
    for (name, id) in agent.snapshots.clone() {
        let instance = name.clone();
        let is_idle = node
            .read(move |node| {
                node.agent(&instance)
                    .is_some_and(|it| !it.should_run && it.phase.is_none())
            })
            .await?;
        let newest = History::tips(node, &name).await?.select(History::NEWEST);

        if is_idle && newest.is_ok_and(|newest| newest.view.id == id) {
            unchanged.push((name, id));
        } else {
            notes.push(format!("{name} has run, so its data is kept: see `covey data ls {name}`."));
        }
    }

    node.execute(Command::RemoveAgent { name: agent.name.clone() })
        .await?;
    for (name, id) in unchanged {
        if let Err(error) = history::discard(node, name.clone(), id).await {
            notes.push(failure(format!("The data of {name} is kept"), error));
        }
    }

    if !agent.paths.is_empty() {
        notes.push(format!(
            "Delete these files of {} if you don't need them: {}.",
            agent.name,
            agent.paths.join(", ")
        ));
    }
    Ok(notes)
}

/// Removes those of `secrets` that no agent and no schedule has begun to use.
async fn remove_unused_secrets(
    node: &NodeHandle,
    mut secrets: BTreeSet<SecretName>,
) -> Result<(), BackupError> {
    let mut used: Vec<SecretName> = node
        .read(|node| node.specs().flat_map(|spec| spec.secrets.clone()).collect())
        .await?;
    let schedules = operations::contents::schedules(node).await.map_err(refused)?;
    used.extend(
        schedules
            .into_iter()
            .filter_map(|schedule| schedule.job)
            .flat_map(|job| job.secrets),
    );
    secrets.retain(|name| !used.contains(name));

    for secret in [node.read(Node::secrets).await?, node.read(Node::text_parts).await?].concat() {
        if secrets.contains(&secret.name) {
            node.execute(Command::RemoveSecret { name: secret.name }).await?;
        }
    }
    Ok(())
}

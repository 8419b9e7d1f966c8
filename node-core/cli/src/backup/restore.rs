//! Implements `covey backup restore`, `start` and `discard`.
//!
//! A restore creates stopped agents, and leaves existing agents alone, so that a rehearsal is
//! harmless. Only `--path` and `--replace` change the files of an agent that exists.

use covey_backup::{
    ConfirmRestore, DiscardRestore, GetRestoreStatus, PendingRestore, PlanRestore, PlannedRestore,
    PutBackupFiles, RestoreAction, RestoreOutcome, RestorePlan, RestoreStatus, StartRestore,
};
use covey_types::Name;
use serde_json::json;

use super::{
    browse::{self, SelectedRun},
    progress,
};
use crate::{
    CliError, CliResult,
    args::BackupRestoreArgs,
    client::{Client, MAX_TIMEOUT},
    data,
    import::access_text,
    out::{Out, clean, table},
    text::{self, size},
};

pub(super) async fn run(client: &Client, out: &Out, args: &BackupRestoreArgs) -> CliResult<()> {
    if args.path.is_none() && !args.replace {
        return create_agents(client, out, args).await;
    }

    let [name] = args.names.as_slice() else {
        return Err(CliError::Usage(
            "`--path` and `--replace` need the name of one agent".to_owned(),
        ));
    };
    replace_files(client, out, args, name).await
}

async fn replace_files(
    client: &Client,
    out: &Out,
    args: &BackupRestoreArgs,
    name: &Name,
) -> CliResult<()> {
    let run = SelectedRun::open(client, out, &args.source).await?;
    let (agent, snapshot) = run.agent(name)?;
    let (subject, note) = if data::holds_state(client, name).await? {
        (browse::files_label(agent, Some("the state")), data::STATE_HISTORY_NOTE)
    } else {
        (browse::files_label(agent, args.path.as_deref()), data::HISTORY_NOTE)
    };
    if let Some(warning) = &agent.warning {
        out.note(warning);
    }

    if args.consent.dry_run {
        out.result(agent, || format!("would restore {subject}"));
        return Ok(());
    }
    out.require_consent(args.consent.yes, &format!("Restore {subject}?"))?;

    let path = args.path.clone().unwrap_or_default();
    let request = PutBackupFiles { backup: run.opened.backup.clone(), snapshot, path };
    let transfer = client.request_within(&request, MAX_TIMEOUT).await?;
    progress::await_transfer(client, out, transfer).await?;

    out.result(agent, || format!("restored {subject}; {note}"));
    browse::require_no_warning([agent])
}

async fn create_agents(client: &Client, out: &Out, args: &BackupRestoreArgs) -> CliResult<()> {
    let run = SelectedRun::open(client, out, &args.source).await?;
    let request = PlanRestore {
        backup: run.opened.backup.clone(),
        run: Some(run.id.clone()),
        names: (!args.names.is_empty()).then(|| args.names.clone()),
        folder: args.into.as_deref().map(data::absolute_path).transpose()?,
    };
    let plan = client.request_within(&request, MAX_TIMEOUT).await?;

    if args.consent.dry_run {
        out.result(&plan, || plan_text(&plan));
        return Ok(());
    }
    check_names_are_free(&plan, &args.names)?;
    if !out.json {
        out.line(&(plan_text(&plan) + "\n\n"));
    }
    out.require_consent(args.consent.yes, "Restore this?")?;

    let transfer = client
        .request_within(&StartRestore { plan: plan.id.clone() }, MAX_TIMEOUT)
        .await?;
    let outcome = progress::await_transfer(client, out, transfer).await;

    // Even a failed restore may have created agents, which the user has to start or discard.
    let RestoreStatus { transfer, pending } = client.request(&GetRestoreStatus {}).await?;
    let json = json!({ "plan": plan, "transfer": transfer, "pending": pending });
    out.result(&json, || {
        pending
            .as_ref()
            .map_or_else(|| "Nothing was restored.".to_owned(), pending_text)
    });
    outcome?;

    if plan
        .agents
        .iter()
        .any(|agent| matches!(agent.action, RestoreAction::Blocked { .. }))
    {
        return Err(CliError::Failed("some agents weren't restored; the plan says why".to_owned()));
    }
    if plan.agents.is_empty() && !run.agents.is_empty() {
        return Err(CliError::Failed(
            "this backup has only removed agents; restore one with `covey backup restore NAME`"
                .to_owned(),
        ));
    }
    if !plan.agents.is_empty() && plan.agents.iter().all(|it| it.action == RestoreAction::Skip) {
        out.note(
            "All agents exist already, so none of their files were restored now. To replace an \
             agent's files, run `covey backup restore NAME --replace`.",
        );
    }
    browse::require_no_warning(run.agents.iter().filter(|agent| creates(&plan, &agent.name)))
}

/// Returns `true` if the plan creates the agent or replica `instance`.
fn creates(plan: &RestorePlan, instance: &Name) -> bool {
    let service = match instance.as_str().rsplit_once('.') {
        Some((service, number)) if number.parse::<u32>().is_ok() => service,
        _ => instance.as_str(),
    };
    plan.agents
        .iter()
        .filter(|agent| agent.action == RestoreAction::Create)
        .any(|agent| agent.name == *instance || agent.name.as_str() == service)
}

/// Fails if the plan would skip an agent that the user has asked for by name.
fn check_names_are_free(plan: &RestorePlan, names: &[Name]) -> CliResult<()> {
    for PlannedRestore { name, action, .. } in &plan.agents {
        if *action == RestoreAction::Skip && names.contains(name) {
            return Err(CliError::Failed(format!(
                "nothing was changed, because {name} exists already; add `--replace` to replace \
                 its files, or copy them to a new folder with `covey backup get {name} FOLDER`"
            )));
        }
    }
    Ok(())
}

fn plan_text(plan: &RestorePlan) -> String {
    let rows: Vec<_> = plan.agents.iter().map(plan_row).collect();
    let mut parts = vec![
        format!("Backup of {}, {} to restore", text::format_time(plan.run.time), size(plan.size)),
        table(&["AGENT", "DATA FROM", ">SIZE", "PLAN"], &rows),
    ];

    let mut paths = Vec::new();
    let mut access = Vec::new();
    let mut notes = Vec::new();
    for agent in &plan.agents {
        let name = &agent.name;
        for path in &agent.paths {
            if path.from == path.to {
                paths.push(format!("{name}: {}", path.to));
            } else {
                paths.push(format!("{name}: {} (was {})", path.to, path.from));
            }
        }
        access.extend(
            agent
                .access
                .iter()
                .map(|item| format!("{name}: {}", access_text(item))),
        );
        notes.extend(agent.notes.iter().map(|note| format!("{name}: {note}")));
    }
    notes.extend(plan.notes.iter().cloned());

    for (title, lines) in [("Writes to", paths), ("Gets access to", access), ("Notes", notes)] {
        let lines: Vec<String> = lines.iter().map(|line| clean(line)).collect();
        if !lines.is_empty() {
            parts.push(format!("{title}:\n  {}", lines.join("\n  ")));
        }
    }
    parts.join("\n\n")
}

fn plan_row(agent: &PlannedRestore) -> Vec<String> {
    let action = match &agent.action {
        RestoreAction::Create if agent.was_running => "restore".to_owned(),
        RestoreAction::Create => "restore; it was stopped".to_owned(),
        RestoreAction::Skip => "skip: it exists, and keeps its current files".to_owned(),
        RestoreAction::Blocked { reason } => format!("can't restore: {reason}"),
    };
    vec![agent.name.to_string(), text::format_time(agent.time), size(agent.size), action]
}

/// Describes a restore that is running, has failed, or waits for the user; `None` without one.
pub(super) fn status_text(status: &RestoreStatus) -> Option<String> {
    let mut lines = Vec::new();
    if let Some(transfer) = &status.transfer {
        if !transfer.is_finished {
            return Some(progress::transfer_text(transfer));
        }
        lines.extend(
            transfer
                .errors
                .iter()
                .map(|error| format!("The last restore failed: {error}")),
        );
    }

    lines.extend(status.pending.as_ref().map(pending_text));
    (!lines.is_empty()).then(|| lines.join("\n"))
}

fn pending_text(pending: &PendingRestore) -> String {
    let mut lines = vec![if pending.agents.is_empty() {
        "No agent was restored.".to_owned()
    } else {
        format!("Restored, and still stopped: {}", name_list(&pending.agents))
    }];
    if !pending.missing.is_empty() {
        let missing = name_list(&pending.missing);
        lines.push(format!("Not restored: {missing}. Fix the cause, and restore again."));
    }
    lines.push(
        "Finish with `covey backup start`, or undo it with `covey backup discard`.".to_owned(),
    );
    lines.join("\n")
}

pub(super) async fn start(client: &Client, out: &Out, yes: bool) -> CliResult<()> {
    let status = client.request(&GetRestoreStatus {}).await?;
    let Some(pending) = status.pending else {
        let text =
            "no restore is waiting on this computer; to make a backup, run `covey backup now`";
        return Err(CliError::Failed(text.to_owned()));
    };

    let question = if pending.is_whole_cluster {
        "If your old computers still run, everything will run twice. Start the restored agents, \
         schedules and backups?"
            .to_owned()
    } else {
        format!("Start {}?", name_list(&pending.agents))
    };
    out.require_consent(yes, &question)?;

    let outcome = client.request_within(&ConfirmRestore {}, MAX_TIMEOUT).await?;
    print_outcome(out, "starting", &outcome);
    Ok(())
}

pub(super) async fn discard(client: &Client, out: &Out, yes: bool) -> CliResult<()> {
    let status = client.request(&GetRestoreStatus {}).await?;
    let Some(pending) = status.pending else {
        return Err(CliError::Failed("no restore is waiting on this computer".to_owned()));
    };
    let agents = name_list(&pending.agents);
    out.require_consent(yes, &format!("The backup stays. Remove what was restored ({agents})?"))?;

    let outcome = client.request_within(&DiscardRestore {}, MAX_TIMEOUT).await?;
    print_outcome(out, "removed", &outcome);
    Ok(())
}

fn print_outcome(out: &Out, verb: &str, outcome: &RestoreOutcome) {
    out.result(outcome, || format!("{verb} {}", name_list(&outcome.agents)));
    outcome.notes.iter().for_each(|note| out.note(note));
}

fn name_list(names: &[Name]) -> String {
    if names.is_empty() {
        return "no agents".to_owned();
    }
    names.iter().map(Name::as_str).collect::<Vec<_>>().join(", ")
}

//! Opens a backup, lists its contents, and copies files out of it.
//!
//! A *run* is the backup of one night. The texts for users call it a backup.

use std::path::Path;

use covey_backup::{
    GetBackup, GetBackupFiles, ListBackupAgents, ListBackupFiles, OpenBackup, OpenedBackup,
    StoredAgent, StoredRun,
};
use covey_types::Name;
use serde_json::json;

use super::{credentials, progress};
use crate::{
    CliError, CliResult,
    args::BackupSourceArgs,
    client::{Client, MAX_TIMEOUT},
    data,
    out::{Out, table},
    text::{self, size},
    time,
};

/// Length of an id in lists. A shorter prefix is not accepted, because `30d` is an age.
const SHORT_ID_LEN: usize = 8;

/// Run that the arguments select, with its agents.
pub(super) struct SelectedRun {
    pub(super) opened: OpenedBackup,
    pub(super) id: String,
    pub(super) agents: Vec<StoredAgent>,
}

impl SelectedRun {
    pub(super) async fn open(
        client: &Client,
        out: &Out,
        source: &BackupSourceArgs,
    ) -> CliResult<Self> {
        let opened = open_repository(client, out, source).await?;
        let id = select_run(&opened.runs, source.backup.as_deref())?.id.clone();
        let agents = agents_of(client, &opened, &id).await?;
        Ok(Self { opened, id, agents })
    }

    /// Returns the backup of an agent that has files, and the id of its restic snapshot.
    pub(super) fn agent(&self, name: &Name) -> CliResult<(&StoredAgent, String)> {
        self.agents
            .iter()
            .find(|agent| agent.name == *name)
            .and_then(|agent| Some((agent, agent.snapshot.clone()?)))
            .ok_or_else(|| no_files_error(name))
    }
}

async fn open_repository(
    client: &Client,
    out: &Out,
    source: &BackupSourceArgs,
) -> CliResult<OpenedBackup> {
    if source.sheet.is_none() && source.target.is_none() {
        let view = client.request(&GetBackup {}).await?;
        if view.repository.is_none() && view.former_repository.is_none() {
            let text = "this cluster has no backup of its own; add `--sheet FILE` with your recovery sheet, or \
                 `--from` with the repository that is printed on it";
            return Err(CliError::Failed(text.to_owned()));
        }
    }

    let recovery = credentials::read(out, source.sheet.as_deref(), "the recovery code").await?;
    let mut request = OpenBackup { recovery, ..OpenBackup::default() };

    if let Some(address) = &source.target {
        request.target = Some(credentials::target(out, address, &source.login).await?);
        if source.sheet.is_none() || source.password_file.is_some() {
            request.password =
                Some(credentials::password(out, source.password_file.as_deref()).await?);
        }
    }

    client.request_within(&request, MAX_TIMEOUT).await
}

/// Returns the run with the id `selector`, or the last run up to that time. `runs` are sorted from
/// the newest, which is the default.
pub(super) fn select_run<'a>(
    runs: &'a [StoredRun],
    selector: Option<&str>,
) -> CliResult<&'a StoredRun> {
    let Some(selector) = selector.filter(|text| !matches!(*text, "newest" | "latest")) else {
        return runs
            .first()
            .ok_or_else(|| CliError::Failed("the repository has no backup yet".to_owned()));
    };

    if selector.len() >= SHORT_ID_LEN
        && let Some(run) = runs.iter().find(|run| run.id.starts_with(selector))
    {
        return Ok(run);
    }

    let limit = time::parse_time(if selector == "yesterday" { "1d" } else { selector }).map_err(|_| {
        CliError::Usage(format!(
            "there is no backup {selector}; give an id from `covey backup ls`, an age such as 3d, \
             or a time such as 2026-01-31T12:00"
        ))
    })?;

    // Lists show whole seconds, and a time that is copied from a list must select its own run.
    runs.iter()
        .find(|run| run.time.0 / 1_000 <= limit.0 / 1_000)
        .ok_or_else(|| {
            CliError::Failed(
                "no backup is that old; `covey backup ls` lists the backups".to_owned(),
            )
        })
}

async fn agents_of(
    client: &Client,
    opened: &OpenedBackup,
    run: &str,
) -> CliResult<Vec<StoredAgent>> {
    let request = ListBackupAgents { backup: opened.backup.clone(), run: Some(run.to_owned()) };
    client.request_within(&request, MAX_TIMEOUT).await
}

/// Lists all runs, and the agents of the selected run.
pub(super) async fn list(client: &Client, out: &Out, source: &BackupSourceArgs) -> CliResult<()> {
    let SelectedRun { opened, id, agents } = SelectedRun::open(client, out, source).await?;

    let mut run_rows = Vec::new();
    for run in &opened.runs {
        let state = match (run.is_damaged, run.is_complete) {
            (true, _) => "damaged",
            (false, true) => "complete",
            (false, false) => "incomplete",
        };
        run_rows.push(vec![
            short_id(&run.id).to_owned(),
            text::format_time(run.time),
            state.to_owned(),
        ]);
    }
    let agent_rows: Vec<_> = agents
        .iter()
        .map(|agent| agent_row(agent.name.as_str(), agent))
        .collect();

    out.result(&json!({ "runs": opened.runs, "agents": agents }), || {
        format!(
            "{}\n\nIn backup {}:\n{}",
            table(&["BACKUP", "TIME", "STATE"], &run_rows),
            short_id(&id),
            table(&["AGENT", "DATA FROM", ">SIZE", "NOTE"], &agent_rows)
        )
    });
    Ok(())
}

/// Lists the backups of one agent.
pub(super) async fn history(
    client: &Client,
    out: &Out,
    source: &BackupSourceArgs,
    name: &Name,
) -> CliResult<()> {
    let opened = open_repository(client, out, source).await?;

    // A run that lacks the agent offers an earlier snapshot, which is listed only with its own run.
    let mut backups = Vec::new();
    for run in opened.runs.iter().rev() {
        let agents = agents_of(client, &opened, &run.id).await?;
        let agent = agents
            .into_iter()
            .find(|agent| agent.name == *name && agent.snapshot.is_some());
        backups.extend(agent.map(|agent| (&run.id, agent)));
    }
    backups.dedup_by_key(|(_, agent)| agent.snapshot.clone());
    backups.reverse();
    if backups.is_empty() {
        return Err(no_files_error(name));
    }

    let json: Vec<_> = backups
        .iter()
        .map(|(run, agent)| json!({ "run": run, "agent": agent }))
        .collect();
    let rows: Vec<_> = backups
        .iter()
        .map(|(run, agent)| agent_row(short_id(run), agent))
        .collect();
    out.result(&json, || table(&["BACKUP", "DATA FROM", ">SIZE", "NOTE"], &rows));
    Ok(())
}

fn agent_row(label: &str, agent: &StoredAgent) -> Vec<String> {
    let removed = agent.is_removed.then_some("removed agent");
    let notes: Vec<&str> = removed.into_iter().chain(agent.warning.as_deref()).collect();
    vec![label.to_owned(), text::format_time(agent.time), size(agent.size), notes.join("; ")]
}

pub(super) async fn files(
    client: &Client,
    out: &Out,
    source: &BackupSourceArgs,
    name: &Name,
    path: Option<String>,
) -> CliResult<()> {
    let run = SelectedRun::open(client, out, source).await?;
    let (agent, snapshot) = run.agent(name)?;

    let backup = run.opened.backup.clone();
    let request = ListBackupFiles { backup, snapshot, path: path.unwrap_or_default() };
    let listing = client.request_within(&request, MAX_TIMEOUT).await?;
    out.result(&listing, || data::tables::files(&listing));

    if let Some(warning) = &agent.warning {
        out.note(warning);
    }
    Ok(())
}

pub(super) async fn get(
    client: &Client,
    out: &Out,
    source: &BackupSourceArgs,
    name: &Name,
    path: Option<String>,
    folder: &Path,
) -> CliResult<()> {
    let folder = data::absolute_path(folder)?;
    let run = SelectedRun::open(client, out, source).await?;
    let (agent, snapshot) = run.agent(name)?;
    let subject = files_label(agent, path.as_deref());

    let backup = run.opened.backup.clone();
    let request = GetBackupFiles { backup, snapshot, path: path.unwrap_or_default(), folder };
    let transfer = client.request_within(&request, MAX_TIMEOUT).await?;
    progress::await_transfer(client, out, transfer).await?;

    out.result(agent, || format!("wrote {subject} to {}", request.folder));
    require_no_warning([agent])
}

/// Fails if the backup of an agent is partial or older than its run, so that a script does not take
/// the restored files for all that it asked for.
pub(super) fn require_no_warning<'a>(
    agents: impl IntoIterator<Item = &'a StoredAgent>,
) -> CliResult<()> {
    let warnings: Vec<String> = agents
        .into_iter()
        .filter_map(|agent| Some(format!("{}: {}", agent.name, agent.warning.as_ref()?)))
        .collect();
    if warnings.is_empty() {
        return Ok(());
    }
    Err(CliError::Failed(warnings.join("\n")))
}

/// Names files of a backup, as in "data/todo.txt of notes from the backup of …".
pub(super) fn files_label(agent: &StoredAgent, path: Option<&str>) -> String {
    let time = text::format_time(agent.time);
    format!("{} of {} from the backup of {time}", path.unwrap_or("all files"), agent.name)
}

fn short_id(id: &str) -> &str {
    id.get(..SHORT_ID_LEN).unwrap_or(id)
}

fn no_files_error(name: &Name) -> CliError {
    CliError::Failed(format!(
        "the backup has no files of {name}; `covey backup ls` lists its agents and replicas"
    ))
}

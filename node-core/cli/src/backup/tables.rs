//! Formats the state of the backup and the recovery sheet.

use covey_backup::RecoverySheet;
use covey_types::{
    Wall,
    backup::{
        AgentBackupView, BackupMount, BackupOutcome, BackupResult, BackupRetention, BackupView,
    },
};

use super::progress;
use crate::{
    backup_age::{age, agent_notes},
    out::table,
    text::{self, size},
};

/// Formats the output of `covey backup`.
pub(super) fn state(view: &BackupView, now: Wall) -> String {
    if let (None, Some(former)) = (&view.repository, &view.former_repository) {
        return format!(
            "Backups are off, but you can still restore those in {former}.\n\
             To turn them on again, run `covey backup setup` with that address."
        );
    }
    let Some(repository) = &view.repository else {
        return "Backups are off.\n\
             To back up to a disk, a NAS or the cloud, see `covey backup setup --help`.\n\
             To restore from an existing backup, see `covey backup restore --help`."
            .to_owned();
    };

    let mut parts = vec![view.summary.clone(), details(view, repository, now)];
    if !view.agents.is_empty() {
        let rows: Vec<_> = view.agents.iter().map(|agent| agent_row(agent, now)).collect();
        parts.push(table(&["AGENT", "BACKUP", ">SIZE", "NOTE"], &rows));
    }

    let commands: Vec<String> = view
        .mount_choices
        .iter()
        .filter(|mount| !view.options.mounts.contains(mount))
        .map(|mount| format!("  covey backup edit --include {}", mount_argument(mount)))
        .collect();
    if !commands.is_empty() {
        parts.push(format!("To back up a folder that is left out:\n{}", commands.join("\n")));
    }

    parts.extend(view.warnings.iter().cloned());
    parts.join("\n\n")
}

fn details(view: &BackupView, repository: &str, now: Wall) -> String {
    let options = &view.options;
    let BackupRetention { daily, weekly, monthly } = options.retention;
    let stored = view.stored_bytes.map(|bytes| format!(" ({})", size(bytes)));
    let mut lines = vec![
        format!(
            "repository   {repository}{}{}",
            view.computer
                .as_ref()
                .map(|name| format!(" on {name}"))
                .unwrap_or_default(),
            stored.unwrap_or_default()
        ),
        format!("schedule     every day at {}, time zone {}", options.time, options.zone),
        format!("keeps        {daily} daily, {weekly} weekly and {monthly} monthly backups"),
    ];
    for mount in &options.mounts {
        lines.push(format!("includes     {}", mount_argument(mount)));
    }

    for (label, result) in [("last backup", &view.last_run), ("last check", &view.last_check)] {
        if let Some(result) = result {
            let age = text::ago(now, result.ended);
            lines.push(format!("{label:<12} {age} ago, {}", outcome(result)));
        }
    }

    if let Some(progress) = &view.progress {
        lines.push(format!("now          {}", progress::backup_text(progress)));
    } else if let Some(time) = view.next_run {
        lines.push(format!("next backup  {}", text::format_time(time)));
    }
    lines.join("\n")
}

/// Describes a result as the rest of a sentence that begins with "the backup" or "the check".
pub(super) fn outcome(result: &BackupResult) -> String {
    let verb = match result.outcome {
        BackupOutcome::Complete => "succeeded",
        BackupOutcome::Partial => "is incomplete",
        BackupOutcome::Failed => "failed",
        BackupOutcome::Interrupted => "was interrupted",
        BackupOutcome::Cancelled => "was cancelled",
        BackupOutcome::Damaged => "found damage",
    };
    match &result.error {
        Some(error) => format!("{verb}: {error}"),
        None => verb.to_owned(),
    }
}

fn agent_row(agent: &AgentBackupView, now: Wall) -> Vec<String> {
    vec![
        agent.name.to_string(),
        age(agent.taken, now),
        text::or_dash(agent.bytes.map(size)),
        agent_notes(agent).join("; "),
    ]
}

/// Formats a mount as the value of `--include`, quoted for a shell.
pub(super) fn mount_argument(mount: &BackupMount) -> String {
    let argument = format!("{}:{}", mount.agent, mount.source);
    shlex::try_quote(&argument).map_or_else(|_| argument.clone(), String::from)
}

/// Formats the recovery sheet. `--sheet` finds the recovery code in this text.
pub(super) fn sheet(sheet: &RecoverySheet) -> String {
    let mut fields = vec![format!("Password: {}", sheet.password.reveal())];
    for field in &sheet.fields {
        let separator = if field.value.contains('\n') { '\n' } else { ' ' };
        fields.push(format!("{}:{separator}{}", field.label, field.value));
    }

    let expiry = if sheet.repository.starts_with("rclone:") {
        "Install rclone first. If the login above has expired, create the remote again\n\
         under the same name with `rclone config`, and use --from with the password.\n"
    } else {
        ""
    };

    format!(
        "\
Covey recovery sheet for {cluster}, {created}

If you lose your computers, nobody can open your backup without this sheet.
Anyone who has it can read your files and passwords.

{fields}

Recovery code (all of the above, for pasting):
{code}

To restore, install Covey and choose \"Restore from a backup\", or run one of:
  covey backup restore --sheet THIS-FILE
  covey backup restore --from REPOSITORY
{expiry}
To restore without Covey, use restic. NAME is the name of a stack or program:
  {commands}",
        cluster = sheet.cluster,
        created = text::format_time(sheet.created),
        fields = fields.join("\n"),
        code = sheet.code.reveal(),
        commands = sheet.restic_commands.join("\n  "),
    )
}

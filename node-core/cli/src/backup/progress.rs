//! Waits for a backup, a check or a restore, and shows its progress in a terminal.

use std::time::Duration;

use covey_backup::{GetBackup, GetRestoreStatus, RestoreTransfer};
use covey_types::backup::{BackupProgress, BackupStep, BackupView};
use indicatif::{ProgressBar, ProgressFinish};
use tokio::time::sleep;

use crate::{CliError, CliResult, client::Client, out::Out, text::size};

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Time after which a person may wonder whether the terminal has to stay open.
const HINT_DELAY: Duration = Duration::from_secs(3);
const HINT: &str =
    "Covey continues even if you press Ctrl-C. To stop it, run `covey backup cancel`.";

/// Line on standard error that is overwritten in place, and removed when this value is dropped.
struct ProgressLine {
    spinner: ProgressBar,
    has_hint: bool,
}

impl ProgressLine {
    fn new() -> Self {
        let spinner = ProgressBar::new_spinner().with_finish(ProgressFinish::AndClear);
        Self { spinner, has_hint: false }
    }

    fn show(&mut self, out: &Out, text: String) {
        if !self.has_hint && !self.spinner.is_hidden() && self.spinner.elapsed() > HINT_DELAY {
            self.spinner.suspend(|| out.note(HINT));
            self.has_hint = true;
        }

        self.spinner.set_message(text);
        self.spinner.tick();
    }
}

/// Waits until no backup or check is running, and returns the state at that time.
pub(super) async fn await_idle(client: &Client, out: &Out) -> CliResult<BackupView> {
    let mut line = ProgressLine::new();
    loop {
        let view = client.request(&GetBackup {}).await?;
        let Some(progress) = &view.progress else {
            return Ok(view);
        };

        line.show(out, backup_text(progress));
        sleep(POLL_INTERVAL).await;
    }
}

/// Waits for the end of the transfer `id`, and fails if any part of it has failed.
pub(super) async fn await_transfer(client: &Client, out: &Out, id: u32) -> CliResult<()> {
    let mut line = ProgressLine::new();
    loop {
        let status = client.request(&GetRestoreStatus {}).await?;
        let Some(transfer) = status.transfer.filter(|transfer| transfer.id == id) else {
            let text = "the result is unknown, because Covey restarted or began another restore; see \
                 `covey backup`";
            return Err(CliError::Failed(text.to_owned()));
        };

        if transfer.is_finished && transfer.errors.is_empty() {
            return Ok(());
        }
        if transfer.is_finished {
            return Err(CliError::Failed(transfer.errors.join("\n")));
        }

        line.show(out, transfer_text(&transfer));
        sleep(POLL_INTERVAL).await;
    }
}

pub(super) fn backup_text(progress: &BackupProgress) -> String {
    if let Some(lock) = &progress.awaited_lock {
        return format!("waiting for {lock}");
    }

    match (progress.step, &progress.agent) {
        (BackupStep::Connecting, _) => "opening the backup".to_owned(),
        (BackupStep::Agents, Some(agent)) => format!(
            "backing up {agent} ({} of {}): {} done, {} uploaded",
            progress.agents_done.saturating_add(1).min(progress.agents_total),
            progress.agents_total,
            size(progress.bytes),
            size(progress.uploaded_bytes)
        ),
        (BackupStep::Agents, None) => "backing up the agents".to_owned(),
        (BackupStep::Cluster, _) => "backing up the settings, schedules and secrets".to_owned(),
        (BackupStep::Pruning, _) => "deleting old backups".to_owned(),
        (BackupStep::Checking, _) => format!("checking the backup: {} read", size(progress.bytes)),
    }
}

pub(super) fn transfer_text(transfer: &RestoreTransfer) -> String {
    let subject = transfer.agent.as_ref().map_or("files", |name| name.as_str());
    format!("restoring {subject}: {} of {}", size(transfer.done_bytes), size(transfer.total_bytes))
}

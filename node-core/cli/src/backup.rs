//! Implements `covey backup`, which manages the cluster's backup in a restic repository.
//!
//! The node does long work in the background. A command starts that work and polls its progress,
//! so Ctrl-C or a lost SSH session ends only the waiting.

mod browse;
mod credentials;
mod progress;
mod restore;
mod tables;
#[cfg(test)]
mod tests;

use std::path::Path;

use covey_backup::{
    BackupOptionChanges, CancelBackup, CancelRestore, CheckBackup, EditBackup, ForgetBackups,
    GetBackup, GetRecoverySheet, GetRestoreStatus, SetUpBackup, StartBackup, TurnOffBackup,
};
use covey_os::clock;
use covey_types::{
    Name,
    backup::{
        BackupMount, BackupOptions, BackupOutcome, BackupResult, BackupRetention, BackupView,
    },
};

use crate::{
    CliError, CliResult,
    args::{BackupOptionArgs, BackupVerb},
    client::{Client, MAX_TIMEOUT},
    data::tables::count_with_noun,
    out::Out,
};

pub(super) async fn run(client: &Client, out: &Out, verb: Option<BackupVerb>) -> CliResult<()> {
    let verb = verb.unwrap_or(BackupVerb::Show);
    check_paths(client, &verb)?;

    match verb {
        BackupVerb::Show => show(client, out).await,
        BackupVerb::Setup { target, password_file, detach, options, login } => {
            let defaults = client.request(&GetBackup {}).await?.options;
            let request = SetUpBackup {
                options: Some(option_changes(defaults, options, &[])?),
                target: credentials::target(out, &target, &login).await?,
                password: credentials::given_password(out, password_file.as_deref()).await?,
            };
            set_up(client, out, &request, detach).await
        }
        BackupVerb::Edit { target, password_file, options, exclude, login } => {
            let current = client.request(&GetBackup {}).await?.options;
            let options = Some(option_changes(current, options, &exclude)?);
            let target = match target {
                Some(address) => Some(credentials::target(out, &address, &login).await?),
                None => None,
            };
            // restic's variables don't count here: a forgotten one must not change the password.
            let password = credentials::read_password(out, password_file.as_deref()).await?;
            edit(client, out, &EditBackup { target, password, options }).await
        }
        BackupVerb::Now { detach: true } => {
            client.request_within(&StartBackup {}, MAX_TIMEOUT).await?;
            out.done("started a backup; `covey backup` shows its progress");
            Ok(())
        }
        BackupVerb::Now { detach: false } => back_up(client, out).await,
        BackupVerb::Cancel => cancel(client, out).await,
        BackupVerb::Check => check(client, out).await,
        BackupVerb::Sheet => client.show(out, &GetRecoverySheet {}, tables::sheet).await,
        BackupVerb::Ls { name: None, source } => browse::list(client, out, &source).await,
        BackupVerb::Ls { name: Some(name), source } => {
            browse::history(client, out, &source, &name).await
        }
        BackupVerb::Files { name, path, source } => {
            browse::files(client, out, &source, &name, path).await
        }
        BackupVerb::Get { name, folder, path, source } => {
            browse::get(client, out, &source, &name, path, &folder).await
        }
        BackupVerb::Restore(args) => {
            restore::run(client, out, &args).await?;
            if client.managed_node().is_some() {
                let computer = client.computer();
                out.note(&format!("add `--on {computer}` to further commands about this restore"));
            }
            Ok(())
        }
        BackupVerb::Start { yes } => restore::start(client, out, yes).await,
        BackupVerb::Discard { yes } => restore::discard(client, out, yes).await,
        BackupVerb::Forget { name, yes } => forget(client, out, name, yes).await,
        BackupVerb::Off { yes } => {
            out.require_consent(yes, "Stop making backups?")?;
            let text = "backups are off; keep the recovery sheet for the existing ones";
            client.change(out, &TurnOffBackup {}, text).await
        }
    }
}

/// Checks the arguments of `verb` that are folders on the computer that runs the command.
fn check_paths(client: &Client, verb: &BackupVerb) -> CliResult<()> {
    let (address, folder) = match verb {
        BackupVerb::Setup { target, .. } => (Some(target), None),
        BackupVerb::Edit { target, .. } => (target.as_ref(), None),
        BackupVerb::Ls { source, .. } | BackupVerb::Files { source, .. } => {
            (source.target.as_ref(), None)
        }
        BackupVerb::Get { folder, source, .. } => (source.target.as_ref(), Some(folder)),
        BackupVerb::Restore(args) => (args.source.target.as_ref(), args.into.as_ref()),
        _ => (None, None),
    };

    if let Some(address) = address.filter(|address| !address.contains([':', '@'])) {
        client.check_path(Path::new(address))?;
    }
    folder.map_or(Ok(()), |folder| client.check_path(folder))
}

async fn show(client: &Client, out: &Out) -> CliResult<()> {
    let view = client.request(&GetBackup {}).await?;
    out.result(&view, || tables::state(&view, clock::wall()));

    // Only admins may ask about restores, and only they can have one.
    let status = client.request(&GetRestoreStatus {}).await.unwrap_or_default();
    if let Some(text) = restore::status_text(&status) {
        out.note(&format!("\n{text}"));
    }
    Ok(())
}

async fn set_up(client: &Client, out: &Out, request: &SetUpBackup, detach: bool) -> CliResult<()> {
    // Backups that were turned off have left a result, which says nothing about the new one.
    let earlier = client.request(&GetBackup {}).await?.last_run;
    let sheet = client.request_within(request, MAX_TIMEOUT).await?;
    out.result(&sheet, || tables::sheet(&sheet) + "\n\n");
    out.note(
        "Print the recovery sheet or save it in a password manager, and keep it outside your home.\n\
         `covey backup sheet` shows it again.",
    );
    if detach {
        sheet.warnings.iter().for_each(|warning| out.note(warning));
        return Ok(());
    }

    // Standard output has only the sheet, so that it can go to a file or a printer.
    let view = progress::await_idle(client, out).await?;
    out.note(&format!("\n{}", tables::state(&view, clock::wall())));
    require_complete("the first backup", view.last_run.as_ref(), earlier.as_ref())
}

async fn edit(client: &Client, out: &Out, request: &EditBackup) -> CliResult<()> {
    let Some(sheet) = client.request_within(request, MAX_TIMEOUT).await? else {
        return show(client, out).await;
    };

    out.result(&sheet, || tables::sheet(&sheet) + "\n\n");
    sheet.warnings.iter().for_each(|warning| out.note(warning));
    out.note("The recovery sheet has changed. Print or save this new one.");
    Ok(())
}

/// Combines the arguments with the `current` options. Options that do not change are left out.
fn option_changes(
    current: BackupOptions,
    args: BackupOptionArgs,
    exclude: &[BackupMount],
) -> CliResult<BackupOptionChanges> {
    let retention = BackupRetention {
        daily: args.keep_daily.unwrap_or(current.retention.daily),
        weekly: args.keep_weekly.unwrap_or(current.retention.weekly),
        monthly: args.keep_monthly.unwrap_or(current.retention.monthly),
    };

    let changes_mounts = !args.include.is_empty() || !exclude.is_empty();
    let mut mounts = current.mounts;
    mounts.extend(args.include);
    for mount in exclude {
        if !mounts.remove(mount) {
            return Err(CliError::Usage(format!(
                "{} wasn't added with `--include`; to leave out a folder that has snapshots, see \
                 `covey data mounts --help`",
                tables::mount_argument(mount)
            )));
        }
    }

    Ok(BackupOptionChanges {
        time: args.at,
        zone: args.tz,
        retention: (retention != current.retention).then_some(retention),
        mounts: changes_mounts.then_some(mounts),
    })
}

async fn back_up(client: &Client, out: &Out) -> CliResult<()> {
    let before = await_turn(client, out).await?;
    client.request_within(&StartBackup {}, MAX_TIMEOUT).await?;

    let view = progress::await_idle(client, out).await?;
    out.result(&view, || tables::state(&view, clock::wall()));
    require_complete("the backup", view.last_run.as_ref(), before.last_run.as_ref())
}

async fn check(client: &Client, out: &Out) -> CliResult<()> {
    let before = await_turn(client, out).await?;
    client.request_within(&CheckBackup { all: true }, MAX_TIMEOUT).await?;

    let view = progress::await_idle(client, out).await?;
    require_complete("the check", view.last_check.as_ref(), before.last_check.as_ref())?;
    out.result(&view, || "read the whole backup, and found no damage".to_owned());
    Ok(())
}

/// Waits for work that is already running. Its result does not answer this command, because it may
/// lack the latest changes.
async fn await_turn(client: &Client, out: &Out) -> CliResult<BackupView> {
    let before = client.request(&GetBackup {}).await?;
    if before.progress.is_none() {
        return Ok(before);
    }

    out.note("waiting for the backup or check that is already running ...");
    let after = progress::await_idle(client, out).await?;

    // A person who cancels a backup does not want the next one to begin at once.
    let is_cancelled = after
        .last_run
        .as_ref()
        .is_some_and(|run| run.outcome == BackupOutcome::Cancelled);
    if is_cancelled && after.last_run != before.last_run {
        return Err(CliError::Failed("the backup was cancelled".to_owned()));
    }
    Ok(after)
}

/// Fails unless `result` is complete, and is another one than `earlier`, from before the work began.
fn require_complete(
    subject: &str,
    result: Option<&BackupResult>,
    earlier: Option<&BackupResult>,
) -> CliResult<()> {
    match result.filter(|_| result != earlier) {
        Some(result) if result.outcome == BackupOutcome::Complete => Ok(()),
        Some(result) => Err(CliError::Failed(format!("{subject} {}", tables::outcome(result)))),
        None => Err(CliError::Failed(format!(
            "{subject} has no result; its computer may be off, so check `covey status`"
        ))),
    }
}

async fn cancel(client: &Client, out: &Out) -> CliResult<()> {
    let status = client.request(&GetRestoreStatus {}).await?;
    if status.transfer.is_some_and(|transfer| !transfer.is_finished) {
        return client.change(out, &CancelRestore {}, "cancelling the restore").await;
    }

    if client.request(&GetBackup {}).await?.progress.is_none() {
        out.done("no backup, check or restore is running");
        return Ok(());
    }
    client
        .change(out, &CancelBackup {}, "cancelling; your earlier backups stay")
        .await
}

async fn forget(client: &Client, out: &Out, name: Name, yes: bool) -> CliResult<()> {
    out.require_consent(yes, &format!("Permanently delete this cluster's backups of {name}?"))?;

    let request = ForgetBackups { name };
    let count = client.request_within(&request, MAX_TIMEOUT).await?;
    out.result(&count, || {
        let backups = count_with_noun(count as u64, "backup");
        format!("deleted {backups} of {}", request.name)
    });
    Ok(())
}

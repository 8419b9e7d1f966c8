//! Commands of the backup. The macro [`covey_node::commands!`] explains the form of a row.

#![expect(unused_qualifications, reason = "a row names the module of its handler")]

mod backup;
mod restore;

use covey_node::control::FileListing;
use covey_types::backup::{BackupView, target::SshKeyPair};

pub use self::{backup::*, restore::*};

covey_node::commands! {
    "backup.status" backup::status: GetBackup => BackupView,
        Observer Read "Show the backup" "Show what is backed up, what is left out, and the progress \
        of a running backup." ["restic", "age"];
    "backup.setup" backup::set_up: SetUpBackup => RecoverySheet,
        Admin T0 "Set up a backup" "Back up the cluster every night to a folder, SFTP, S3 or \
        rclone." ["restic", "cloud", "usb", "nas"], Remote;
    "backup.edit" backup::edit: EditBackup => Option<RecoverySheet>,
        Admin T1 "Edit the backup" "Change the time, the retention, the extra folders, the storage \
        or the password of the backup." ["credentials", "schedule"], Remote;
    "backup.sheet" backup::sheet: GetRecoverySheet => RecoverySheet,
        Admin Read "Show the recovery sheet" "Show the password and the credentials that open the \
        backup." ["print", "restic"];
    "backup.ssh_key" backup::ssh_key: GenerateBackupSshKey => SshKeyPair,
        Admin Read "Generate an SSH key" "Generate a key with which the backup logs in to an SFTP \
        server." ["authorized_keys"];
    "backup.off" backup::turn_off: TurnOffBackup => (),
        Admin T1 "Turn backups off" "Stop the nightly backups, and keep the existing ones."
        ["disable", "pause"];
    "backup.now" backup::start: StartBackup => (),
        Admin T0 "Back up now" "Start a backup of all agents, settings and secrets." ["run", "save"];
    "backup.check" backup::check: CheckBackup => (),
        Admin T0 "Check the backup" "Read a part of the stored data, or all of it, to find damage."
        ["verify", "test"];
    "backup.cancel" backup::cancel: CancelBackup => (),
        Admin T0 "Cancel the backup" "Stop the running backup or check." ["abort"];
    "backup.forget" backup::forget: ForgetBackups => usize,
        Admin T2 "Delete the backups of an agent" "Delete all backups of an agent that was removed."
        ["prune", "space"];
    "backup.open" restore::open: OpenBackup => OpenedBackup,
        Admin Read "Open a backup" "List the runs of this cluster's backup, or of the one on a \
        recovery sheet." ["restic", "restore", "disaster"], Remote;
    "backup.agents" restore::agents: ListBackupAgents => Vec<StoredAgent>,
        Admin Read "List the agents in a backup" "List each agent with the time of its data."
        ["restore", "removed"], Remote;
    "backup.files" restore::files: ListBackupFiles => FileListing,
        Admin Read "List the files in a backup" "List one folder of an agent's backup."
        ["browse", "ls"], Remote;
    "backup.get" restore::get: GetBackupFiles => u32,
        Admin T0 "Download from a backup" "Write files of a backup to a new folder of this \
        computer." ["save", "copy", "file"], Remote;
    "backup.put" restore::put: PutBackupFiles => u32,
        Admin T1 "Put back files from a backup" "Put one path or all data back into an agent; the \
        present files stay in the history." ["restore", "undelete", "file"], Remote;
    "backup.plan" restore::plan: PlanRestore => RestorePlan,
        Admin Read "Plan a restore" "Show what a restore would create, and what that gets access \
        to." ["preview", "disaster"], Remote;
    "backup.restore" restore::restore: StartRestore => u32,
        Admin T1 "Restore from a backup" "Create the agents of a plan, stopped, and overwrite \
        nothing." ["disaster", "recover", "rehearsal"], Remote;
    "backup.restore_status" restore::status: GetRestoreStatus => RestoreStatus,
        Admin Read "Show the state of a restore" "Show its progress, and what waits for your \
        confirmation." ["backup", "progress"], Remote;
    "backup.cancel_restore" restore::cancel: CancelRestore => (),
        Admin T0 "Cancel a restore" "Stop reading from the backup; a later restore continues."
        ["backup", "stop"], Remote;
    "backup.confirm" restore::confirm: ConfirmRestore => RestoreOutcome,
        Admin T1 "Start what was restored" "Start the agents that ran before, the schedules and \
        the nightly backup." ["backup", "confirm"], Remote;
    "backup.discard" restore::discard: DiscardRestore => RestoreOutcome,
        Admin T1 "Discard a restore" "Remove the agents and secrets of a restore that you haven't \
        confirmed." ["backup", "rehearsal", "undo"], Remote;
}

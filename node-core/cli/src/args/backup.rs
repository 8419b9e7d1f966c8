//! Arguments of `covey backup`. None of them is a secret, because other users can see arguments.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use covey_types::{Name, backup::BackupMount};

use super::import::ImportConsent;

/// Help below the verbs of `covey backup`.
pub(super) const BACKUP_HELP: &str = "\
Without a command, this shows what is backed up, and how old each backup is.

Examples:
  covey backup setup /mnt/usb/covey
  covey backup restore notes --path data/todo.txt
  covey backup restore --sheet sheet.txt      everything, on a new computer";

const SETUP_HELP: &str = "\
Examples:
  covey backup setup /mnt/usb/covey
  covey backup setup sftp:ann@nas:/backups/covey
  covey backup setup s3:https://s3.example.com/my-bucket
  covey backup setup rclone:drive:covey

Covey asks for the login of the storage. It generates the password that encrypts the backup, and \
prints it on a recovery sheet. Scripts can set RESTIC_PASSWORD or RESTIC_PASSWORD_FILE, \
AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_DEFAULT_REGION.";

const RESTORE_HELP: &str = "\
Examples:
  covey backup restore notes --path data/todo.txt   one file
  covey backup restore notes                        an agent that you removed
  covey backup restore notes --replace --backup 3d  its files of 3 days ago
  covey backup restore --sheet sheet.txt            everything
  covey backup restore --from /mnt/usb/covey        asks for the password";

#[derive(Debug, Subcommand)]
pub(crate) enum BackupVerb {
    /// Turn on nightly backups, print the recovery sheet, and make the first backup
    #[command(alias = "init", after_help = SETUP_HELP)]
    Setup {
        /// Folder, or an address that starts with `sftp:`, `s3:` or `rclone:`
        target: String,
        /// File with your own password, or with that of an existing backup; `-` to type it
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
        /// Don't wait for the first backup
        #[arg(long, short)]
        detach: bool,
        #[command(flatten)]
        options: BackupOptionArgs,
        #[command(flatten)]
        login: StorageLoginArgs,
    },
    /// Change the time, the folders, the place or the password
    #[command(alias = "set", arg_required_else_help = true)]
    Edit {
        /// Back up to this place from now on. Repeat the current place to change its login
        #[arg(long)]
        target: Option<String>,
        /// Change the password to the one in this file; `-` to type it
        #[arg(long, value_name = "FILE")]
        password_file: Option<PathBuf>,
        #[command(flatten)]
        options: BackupOptionArgs,
        /// Undo an `--include`
        #[arg(long, value_name = "AGENT:MOUNT", value_parser = parse_mount)]
        exclude: Vec<BackupMount>,
        #[command(flatten)]
        login: StorageLoginArgs,
    },
    /// Show what is backed up, and how old each backup is
    Show,
    /// Make a backup now. Exits with 1 unless it is complete
    #[command(alias = "run")]
    Now {
        /// Don't wait for the backup
        #[arg(long, short)]
        detach: bool,
    },
    /// Cancel the running backup, check or restore
    Cancel,
    /// Read the whole backup to find damage. Exits with 1 if there is any
    Check,
    /// Print the recovery sheet, which has the password
    Sheet,
    /// List the backups and the agents in them, or one agent's backups
    #[command(alias = "snapshots")]
    Ls {
        /// Name of the agent
        #[arg(value_name = "AGENT", conflicts_with = "backup")]
        name: Option<Name>,
        #[command(flatten)]
        source: BackupSourceArgs,
    },
    /// List an agent's files in a backup
    Files {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
        /// Folder in the backup
        #[arg(long)]
        path: Option<String>,
        #[command(flatten)]
        source: BackupSourceArgs,
    },
    /// Copy an agent's files from a backup to a new folder
    Get {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
        /// New or empty folder to copy to
        folder: PathBuf,
        /// Copy only this file or folder
        #[arg(long)]
        path: Option<String>,
        #[command(flatten)]
        source: BackupSourceArgs,
    },
    /// Restore a file, an agent or everything
    #[command(after_help = RESTORE_HELP)]
    Restore(BackupRestoreArgs),
    /// Finish a restore: start its agents, schedules and backups
    Start {
        /// Don't ask for confirmation
        #[arg(long, short)]
        yes: bool,
    },
    /// Undo a restore that you haven't started
    Discard {
        /// Don't ask for confirmation
        #[arg(long, short)]
        yes: bool,
    },
    /// Permanently delete all backups of a removed agent
    Forget {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
        /// Don't ask for confirmation
        #[arg(long, short)]
        yes: bool,
    },
    /// Turn off nightly backups. Existing backups stay
    Off {
        /// Don't ask for confirmation
        #[arg(long, short)]
        yes: bool,
    },
}

/// Options that `setup` and `edit` share.
#[derive(Debug, Args)]
pub(crate) struct BackupOptionArgs {
    /// Time of the nightly backup. At first: 03:00
    #[arg(long, value_name = "HH:MM")]
    pub(crate) at: Option<String>,
    /// Time zone, such as Europe/Berlin. At first: this computer's
    #[arg(long, value_name = "ZONE")]
    pub(crate) tz: Option<String>,
    /// Keep one backup for each of this many days. At first: 7
    #[arg(long, value_name = "N")]
    pub(crate) keep_daily: Option<u32>,
    /// Keep one backup for each of this many weeks. At first: 4
    #[arg(long, value_name = "N")]
    pub(crate) keep_weekly: Option<u32>,
    /// Keep one backup for each of this many months. At first: 12
    #[arg(long, value_name = "N")]
    pub(crate) keep_monthly: Option<u32>,
    /// Also back up a folder or volume that has no snapshots, such as `photos:/srv/photos`
    #[arg(long, value_name = "AGENT:MOUNT", value_parser = parse_mount)]
    pub(crate) include: Vec<BackupMount>,
}

/// Login of the storage that the argument `target` names.
#[derive(Debug, Args)]
#[group(requires = "target")]
#[command(next_help_heading = "Login of the storage")]
pub(crate) struct StorageLoginArgs {
    /// SFTP: private key without a passphrase; `-` to type the key from the recovery sheet
    #[arg(long, value_name = "FILE", conflicts_with = "ssh_password_file")]
    pub(crate) ssh_key: Option<PathBuf>,
    /// SFTP: file with the user's password. Default: ask for it
    #[arg(long, value_name = "FILE")]
    pub(crate) ssh_password_file: Option<PathBuf>,
    /// SFTP: the server's fingerprint. Default: the known one, or else that of the first answer
    #[arg(long, value_name = "SHA256:…")]
    pub(crate) host_key: Option<String>,
    /// rclone: file with the remote's configuration. Default: `rclone.conf` of Covey's user
    #[arg(long, value_name = "FILE")]
    pub(crate) rclone_config: Option<PathBuf>,
}

/// Selects the backup to read; by default, the newest backup of this cluster.
#[derive(Debug, Args)]
pub(crate) struct BackupSourceArgs {
    /// Use an older backup: its id, or the last one up to a time such as `yesterday`, `3d` or
    /// `2026-01-31T12:00`
    #[arg(long, value_name = "ID|TIME")]
    pub(crate) backup: Option<String>,
    /// Open the backup with a saved recovery sheet; `-` to paste its recovery code
    #[arg(long, value_name = "FILE")]
    pub(crate) sheet: Option<PathBuf>,
    /// Open the backup at this folder or address
    #[arg(long = "from")]
    pub(crate) target: Option<String>,
    /// File with the backup's password, for `--from`. Default: ask for it
    #[arg(long, value_name = "FILE", requires = "target")]
    pub(crate) password_file: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) login: StorageLoginArgs,
}

#[derive(Debug, Args)]
pub(crate) struct BackupRestoreArgs {
    /// Names of agents. Default: all, with the secrets, schedules and settings
    #[arg(value_name = "AGENT")]
    pub(crate) names: Vec<Name>,
    /// Put this file or folder back into an agent that exists
    #[arg(long)]
    pub(crate) path: Option<String>,
    /// Replace all files of an agent that exists. Its current files stay in a snapshot
    #[arg(long)]
    pub(crate) replace: bool,
    /// Put the folders of stacks here. Default: their old paths, or else ~/covey-restored
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["path", "replace"])]
    pub(crate) into: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) consent: ImportConsent,
    #[command(flatten)]
    pub(crate) source: BackupSourceArgs,
}

fn parse_mount(text: &str) -> Result<BackupMount, String> {
    let (agent, source) = text
        .split_once(':')
        .ok_or("expected an agent and its folder or volume, such as photos:/srv/photos")?;
    let agent = Name::new(agent).map_err(|error| error.to_string())?;

    // Tab completion ends a folder with a slash, which the source of a mount does not have.
    let source = source
        .strip_suffix('/')
        .filter(|rest| !rest.is_empty())
        .unwrap_or(source);
    Ok(BackupMount { agent, source: source.to_owned() })
}

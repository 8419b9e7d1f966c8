//! Configuration and results of the cluster's backup.
//!
//! A backup holds every secret, so only admins write these shared values. The password and the
//! credentials (the *access*) are a secret of the admins: see `admins`.
//!
//! # Not here
//!
//! The schedule and all work on the repository: `operations::backup` of `covey-node`.

mod exposure;
mod problems;
mod view;

use std::{collections::BTreeSet, sync::Arc};

use covey_types::{
    Name, NodeId, Now,
    backup::{
        BackupOptions, BackupOutcome,
        target::{BackupTarget, RecoveryCode},
    },
    certificate::Role,
    event::{EventKind, Excerpt},
    hlc::Stamp,
    secret::SecretValue,
};
use serde::{Deserialize, Serialize};

use crate::{
    node::{Node, admins::AdminSecret},
    records::{
        AgentBackup, BackupConfig, BackupHistory, BackupPlan, BackupReport, BackupWork,
        RunningBackup, SharedKey, SharedValue, SpareFiles,
    },
};

/// Change of the backup's configuration or results, by an admin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackupCommand {
    /// Turns backups on, with a target that was tested.
    Configure {
        config: BackupConfig,
        access: Box<RecoveryCode>,
        spare_files: SpareFiles,
        options: BackupOptions,
    },
    /// Changes the options, or turns backups off. The access is kept, because the earlier backups
    /// would be lost with it.
    SetPlan(BackupPlan),
    /// Stores credentials that the target has renewed, if `version` is still current.
    Renew { version: u64, target: Box<BackupTarget> },
    /// Records that this node begins work.
    Begin(BackupWork),
    /// Records the result for an agent. Without a verified backup, the previous one still counts.
    RecordAgent { name: Name, backup: AgentBackup },
    /// Records the end of this node's work.
    End(BackupReport),
}

impl BackupCommand {
    /// Returns `true` for a report about work, which must go on while the node's disk is full.
    pub(super) fn is_report(&self) -> bool {
        !matches!(self, Self::Configure { .. } | Self::SetPlan(_))
    }
}

/// Content of an admin's envelope.
#[derive(Serialize, Deserialize)]
struct BackupAccess {
    target: BackupTarget,
    password: SecretValue,
    spare_files: SpareFiles,
    password_custodians: exposure::PasswordCustodians,
}

impl Node {
    /// Returns the configuration of the backup; `None` while backups are off.
    #[must_use]
    pub fn backup_config(&self) -> Option<Arc<BackupConfig>> {
        self.backup_plan().filter(|plan| plan.is_on)?;
        self.last_backup_config()
    }

    /// Returns the configuration of the backup, even if backups were turned off since.
    #[must_use]
    pub fn last_backup_config(&self) -> Option<Arc<BackupConfig>> {
        match self.gossip.shared().get(&SharedKey::BackupConfig)? {
            SharedValue::BackupConfig(config) => Some(Arc::clone(config)),
            _ => None,
        }
    }

    /// Returns the options of the backup; `None` before the first set-up.
    #[must_use]
    pub fn backup_options(&self) -> Option<BackupOptions> {
        self.backup_plan().map(|plan| plan.options.clone())
    }

    fn backup_plan(&self) -> Option<&BackupPlan> {
        match self.gossip.shared().get(&SharedKey::BackupPlan)? {
            SharedValue::BackupPlan(plan) => Some(plan),
            _ => None,
        }
    }

    /// Returns the password and the credentials; `None` unless this node is an admin and has them.
    #[must_use]
    pub fn backup_access(&self) -> Option<RecoveryCode> {
        let BackupAccess { target, password, .. } = self.open_backup_access()?;
        Some(RecoveryCode { target, password })
    }

    /// Returns the spare files; `None` unless this node is an admin and has them.
    #[must_use]
    pub fn backup_spare_files(&self) -> Option<SpareFiles> {
        self.open_backup_access().map(|access| access.spare_files)
    }

    fn open_backup_access(&self) -> Option<BackupAccess> {
        self.open_admin_secret(AdminSecret::BackupAccess, self.last_backup_config()?.version)
    }

    /// Returns the results so far. The work of an admin that is gone counts as interrupted.
    #[must_use]
    pub fn backup_history(&self) -> BackupHistory {
        let mut history = self.stored_backup_history();
        if let Some(running) = history.running
            && !self.is_present_admin(running.node)
        {
            history.end(running.started, BackupReport::interrupted(), Vec::new());
        }
        history
    }

    fn stored_backup_history(&self) -> BackupHistory {
        let Some(config) = self.last_backup_config() else {
            return BackupHistory::default();
        };

        match self.gossip.shared().get(&SharedKey::BackupHistory) {
            Some(SharedValue::BackupHistory(history)) if history.writer == config.writer => {
                BackupHistory::clone(history)
            }
            // Disks that are swapped every few days would otherwise never be checked.
            Some(SharedValue::BackupHistory(former)) => BackupHistory {
                writer: config.writer.clone(),
                checks: former.checks,
                checked: former.checked,
                ..BackupHistory::default()
            },
            _ => BackupHistory { writer: config.writer.clone(), ..BackupHistory::default() },
        }
    }

    /// Returns the result for the current data set of an agent, in the current repository.
    #[must_use]
    pub fn agent_backup(&self, name: &Name) -> Option<&AgentBackup> {
        let key = SharedKey::AgentBackup(name.clone());
        let SharedValue::AgentBackup(backup) = self.gossip.shared().get(&key)? else {
            return None;
        };

        self.is_current_backup(name, backup).then_some(backup)
    }

    fn is_current_backup(&self, name: &Name, backup: &AgentBackup) -> bool {
        self.data_set(name) == Some(backup.set)
            && self
                .last_backup_config()
                .is_some_and(|config| config.repository == backup.repository)
    }

    /// Returns the admin that last reached the target, unless it has lost that role.
    #[must_use]
    pub fn backup_home(&self) -> Option<NodeId> {
        let config = self.last_backup_config()?;
        let saved = self.stored_backup_history().last_saved;
        let node = saved
            .filter(|saved| saved.started >= config.tested)
            .map_or(config.node, |saved| saved.node);
        self.is_admin(node).then_some(node)
    }

    /// Returns the admins that are online and have the access, in the order in which they should do
    /// the work: fixed computers first, and among equals the one that last reached the target.
    #[must_use]
    pub fn backup_admins(&self) -> Vec<NodeId> {
        let home = self.backup_home();
        let mut admins = self.backup_readers();
        admins.retain(|node| self.is_present_admin(*node));
        admins.sort_by_key(|node| (self.local_view().is_portable(*node), Some(*node) != home));
        admins
    }

    /// Returns `true` if this node may start work that no person asked for. A laptop that is away
    /// from its cluster may not, because it would record failures that the cluster does not have.
    #[must_use]
    pub fn may_schedule_backups(&self) -> bool {
        self.is_admin(self.me) && self.can_judge() && !self.is_resuming()
    }

    /// Returns the nodes that were given the current access, including former admins.
    fn backup_readers(&self) -> Vec<NodeId> {
        let Some(config) = self.last_backup_config() else {
            return Vec::new();
        };
        self.admin_secret_readers(AdminSecret::BackupAccess, config.version)
    }

    /// Executes [`Command::Backup`](crate::Command::Backup).
    pub(super) fn on_backup_command(&mut self, actor: NodeId, command: BackupCommand) {
        match command {
            BackupCommand::Configure { config, access, spare_files, options } => {
                let password_custodians = self.retire_backup_access(&config, &access.password);

                let RecoveryCode { target, password } = *access;
                let access = BackupAccess { target, password, spare_files, password_custodians };
                self.seal_admin_secret(AdminSecret::BackupAccess, config.version, &access);
                self.share_backup(
                    SharedKey::BackupConfig,
                    SharedValue::BackupConfig(Arc::new(config)),
                );
                self.set_backup_plan(actor, BackupPlan { is_on: true, options });
            }
            BackupCommand::SetPlan(plan) => self.set_backup_plan(actor, plan),
            BackupCommand::Renew { version, target } => {
                if self
                    .last_backup_config()
                    .is_some_and(|config| config.version == version)
                    && let Some(mut access) = self.open_backup_access()
                {
                    access.target = *target;
                    self.seal_admin_secret(AdminSecret::BackupAccess, version, &access);
                }
            }
            BackupCommand::Begin(work) => self.begin_backup_work(work),
            BackupCommand::RecordAgent { name, backup } => self.record_agent_backup(name, backup),
            BackupCommand::End(report) => self.end_backup_work(report),
        }
    }

    fn set_backup_plan(&mut self, actor: NodeId, plan: BackupPlan) {
        self.share_backup(SharedKey::BackupPlan, SharedValue::BackupPlan(Arc::new(plan)));

        // An admin has now decided about the backup, so earlier ones need no more attention.
        for (node, _) in self.former_backups() {
            self.share_backup(SharedKey::FormerBackup(node), SharedValue::Deleted);
        }

        let event = match self.backup_config() {
            Some(config) => {
                EventKind::BackupConfigured { repository: Excerpt::new(&config.address) }
            }
            None => EventKind::BackupTurnedOff,
        };
        self.out.event_by(actor, event);
    }

    fn begin_backup_work(&mut self, work: BackupWork) {
        let Some(config) = self.backup_config() else { return };

        let mut history = self.backup_history();
        history
            .begin(RunningBackup { work, node: self.me, started: self.now.wall }, config.version);
        self.share_backup(SharedKey::BackupHistory, SharedValue::BackupHistory(Arc::new(history)));
    }

    fn record_agent_backup(&mut self, name: Name, mut backup: AgentBackup) {
        if !self.is_current_backup(&name, &backup) {
            return;
        }

        if backup.verified.is_none() {
            backup.verified = self.agent_backup(&name).and_then(|last| last.verified.clone());
        }
        self.share_backup(SharedKey::AgentBackup(name), SharedValue::AgentBackup(Arc::new(backup)));
    }

    fn end_backup_work(&mut self, report: BackupReport) {
        // The target may have changed, or another admin may have taken over while this one slept.
        let mut history = self.stored_backup_history();
        let Some(running) = history.running.filter(|running| running.node == self.me) else {
            return;
        };

        let outcome = report.outcome;
        let is_repeated_failure = outcome == BackupOutcome::Failed
            && history.last_run.as_ref().is_some_and(|last| last.outcome == outcome);
        if running.work != BackupWork::Backup {
            self.out.event(EventKind::BackupChecked { outcome });
        } else if !is_repeated_failure {
            self.out.event(EventKind::BackupEnded { outcome });
        }

        self.withdraw_agent_backups(&report.damaged_snapshots);
        let members = self.roster.iter().map(|(node, _)| node);
        let absent = members.filter(|node| !self.membership.is_present(*node)).collect();
        history.end(self.now.wall, report, absent);
        self.share_backup(SharedKey::BackupHistory, SharedValue::BackupHistory(Arc::new(history)));
    }

    /// Deletes the results of removed agents, and those whose snapshot is `damaged`.
    fn withdraw_agent_backups(&mut self, damaged: &BTreeSet<String>) {
        for (key, value) in self.gossip.shared().without_crdts() {
            let (SharedKey::AgentBackup(name), SharedValue::AgentBackup(backup)) = (key, value)
            else {
                continue;
            };

            let is_damaged = backup
                .verified
                .as_ref()
                .is_some_and(|verified| damaged.contains(&verified.snapshot));
            if is_damaged || !self.is_current_backup(name, backup) {
                self.out.write_shared(key.clone(), SharedValue::Deleted);
            }
        }
    }

    /// Gives the access to the admins that lack it, if this node is the first that can.
    pub(super) fn distribute_backup_access(&mut self) {
        if let Some(config) = self.last_backup_config() {
            self.distribute_admin_secret(AdminSecret::BackupAccess, config.version);
        }
    }

    fn share_backup(&mut self, key: SharedKey, value: SharedValue) {
        self.gossip.share(self.now, key, value, &mut self.out);
    }

    /// Returns the values that this node takes along into a cluster in which it has `role`.
    ///
    /// A lone computer that stays an admin takes its backup along. A backup that other members use
    /// stays with them. Either way the node leaves a mark, so that backups never end unnoticed.
    pub(super) fn export_backup(&self, role: Option<Role>) -> Vec<(SharedKey, SharedValue)> {
        let mut values = Vec::new();
        if let Some(config) = self.backup_config() {
            let mark = SharedValue::FormerBackup(config.repository.clone());
            values.push((SharedKey::FormerBackup(self.me), mark));
        }

        let is_alone = self.roster.iter().all(|(node, _)| node == self.me);
        if !is_alone || role != Some(Role::Admin) {
            return values;
        }

        for (key, value) in self.gossip.shared().without_crdts() {
            if matches!(
                key,
                SharedKey::BackupConfig
                    | SharedKey::BackupPlan
                    | SharedKey::BackupAccess(..)
                    | SharedKey::BackupHistory
                    | SharedKey::AgentBackup(_)
            ) {
                values.push((key.clone(), value.clone()));
            }
        }
        values
    }

    /// Writes the result of [`Self::export_backup`], so that a backup of the new cluster wins.
    pub(super) fn import_backup(&mut self, now: Now, values: Vec<(SharedKey, SharedValue)>) {
        let stamp = Stamp::yielding(self.me, now.wall);
        for (key, value) in values {
            if matches!(key, SharedKey::FormerBackup(_)) {
                self.share_backup(key, value);
            } else {
                self.gossip.adopt(now, key, stamp, value, &mut self.out);
            }
        }
    }

    /// Returns the members that had a backup in their former cluster, with its repository's id.
    fn former_backups(&self) -> Vec<(NodeId, String)> {
        let mut backups = Vec::new();
        for (node, _) in self.roster.iter() {
            let mark = self.gossip.shared().get(&SharedKey::FormerBackup(node));
            if let Some(SharedValue::FormerBackup(repository)) = mark {
                backups.push((node, repository.clone()));
            }
        }
        backups
    }
}

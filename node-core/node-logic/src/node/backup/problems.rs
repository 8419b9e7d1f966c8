//! Problems of the backup. Every member derives them, so they appear even while no admin is up.

use std::time::Duration;

use covey_types::{Wall, alert::Subject, backup::BackupOutcome};

use crate::{
    node::{Node, headline::list_or_count},
    problems::{ProblemKind, ProblemSeverity, ProblemView, Remedy},
    records::{BackupConfig, BackupHistory},
};

/// Age at which a backup is overdue. It leaves most of a day for making up a missed night.
const OVERDUE_AFTER: Duration = Duration::from_hours(42);
/// Time for which running work keeps a backup from being reported as overdue.
const RUNNING_GRACE: Duration = Duration::from_hours(12);

impl Node {
    pub(in crate::node) fn backup_problems(&self) -> Vec<ProblemView> {
        let mut problems = Vec::from_iter(self.stopped_backup_problem());
        if let Some(config) = self.backup_config() {
            problems.extend(self.backup_faults(&config, &self.backup_history()));
        }
        problems.extend(self.exposed_backup_problem());
        problems
    }

    /// Returns the problems that put the backed-up data in doubt.
    pub(super) fn backup_faults(
        &self,
        config: &BackupConfig,
        history: &BackupHistory,
    ) -> Vec<ProblemView> {
        let mut problems = Vec::new();
        if let Some(damage) = &history.damage {
            let problem = self.backup_problem(ProblemKind::DataDamaged, "The backup is damaged");
            problems.push(
                problem
                    .detail(damage.error.clone().unwrap_or_default())
                    .since(damage.ended),
            );
        }

        problems.extend(self.failed_backup_problem(history));
        problems.extend(self.failed_check_problem(history));
        problems.extend(self.overdue_backup_problem(config, history));
        problems
    }

    pub(super) fn is_backup_overdue(&self, time: Wall) -> bool {
        self.now.wall.since(time) > OVERDUE_AFTER
    }

    fn failed_backup_problem(&self, history: &BackupHistory) -> Option<ProblemView> {
        let run = &history.failure.as_ref()?.latest;
        let computer = self.subject_name(&Subject::Node(run.node));

        let text = match run.outcome {
            BackupOutcome::Partial => "The last backup is incomplete".to_owned(),
            BackupOutcome::Interrupted => format!("The last backup was interrupted on {computer}"),
            _ => format!("The last backup failed on {computer}"),
        };
        let mut problem = self.backup_problem(ProblemKind::BackupFailed, text);
        if run.outcome == BackupOutcome::Interrupted {
            problem.waits_for = Some(run.node);
        }

        let error = run.error.as_deref().unwrap_or_default();
        let problem = problem.detail(format!("{error} Covey tries again by itself."));
        Some(problem.since(run.ended).on_computer(&computer))
    }

    fn failed_check_problem(&self, history: &BackupHistory) -> Option<ProblemView> {
        let check = history.last_check.as_ref()?;
        if check.outcome != BackupOutcome::Failed || history.failure.is_some() {
            return None;
        }

        let problem =
            self.backup_problem(ProblemKind::BackupFailed, "The backup could not be checked");
        let error = check.error.as_deref().unwrap_or_default();
        Some(
            problem
                .detail(format!("{error} Covey tries again after the next backup."))
                .since(check.ended),
        )
    }

    fn overdue_backup_problem(
        &self,
        config: &BackupConfig,
        history: &BackupHistory,
    ) -> Option<ProblemView> {
        let since = history.last_saved.as_ref().map_or(config.tested, |run| run.ended);
        let is_catching_up = history.failure.is_none()
            && history
                .running
                .is_some_and(|running| self.now.wall.since(running.started) < RUNNING_GRACE);
        if !self.is_backup_overdue(since) || is_catching_up {
            return None;
        }

        let admins = self.backup_admins();
        let detail = if history.running.is_some() {
            "A backup is still running. On a slow connection, a large one can take days.".to_owned()
        } else if let Some(home) = self.backup_home().filter(|home| !admins.contains(home)) {
            let computer = self.subject_name(&Subject::Node(home));
            format!(
                "{computer} makes the backups, and is offline. Switch it on, and Covey catches up."
            )
        } else if admins.is_empty() {
            "No admin that has the backup's password is online. Switch one on, or enter the \
             storage and the password from your recovery sheet in the backup's settings."
                .to_owned()
        } else {
            "Your latest changes aren't backed up. Start a backup, and check that it ends."
                .to_owned()
        };

        let problem = self
            .backup_problem(ProblemKind::BackupFailed, "The backup is overdue")
            .severity(ProblemSeverity::Critical);
        Some(problem.detail(detail).since(since + OVERDUE_AFTER))
    }

    /// Returns a problem if a former admin can decrypt the repository, even while backups are off.
    fn exposed_backup_problem(&self) -> Option<ProblemView> {
        let former_admins = self.former_backup_readers().into_iter();
        let names =
            Vec::from_iter(former_admins.map(|node| self.subject_name(&Subject::Node(node))));
        if names.is_empty() {
            return None;
        }

        let names = list_or_count(&Vec::from_iter(names.iter().map(String::as_str)), "computers");
        let text = format!("A former admin may still be able to open the backup: {names}");
        Some(self.backup_problem(ProblemKind::SecretExposed, text).detail(
            "If you still have that computer, or have erased it, dismiss this problem. Otherwise, \
             replace the storage's login, if it has one. Then enter both a new folder and a new \
             password in the backup's settings: one of them alone doesn't lock that computer out. \
             It can decrypt the old folder until you delete that.",
        ))
    }

    /// Returns a problem if a member had a backup that did not come along into this cluster.
    fn stopped_backup_problem(&self) -> Option<ProblemView> {
        let current = self.backup_config().map(|config| config.repository.clone());
        let mut former = self.former_backups().into_iter();
        let (node, _) = former.find(|(_, repository)| Some(repository) != current.as_ref())?;

        let computer = self.subject_name(&Subject::Node(node));
        let text = format!("The backup of {computer} stopped when it changed clusters");
        let advice = if current.is_some() {
            "This cluster's backup now covers its agents. Check which extra folders it includes."
        } else {
            "This cluster has no backup. Set one up on a computer that is an admin."
        };
        let detail =
            format!("{advice} You can open the earlier backups with their recovery sheet.");
        let problem = self.backup_problem(ProblemKind::BackupFailed, text).detail(detail);
        Some(ProblemView { subject: Subject::Node(node), ..problem })
    }

    fn backup_problem(&self, kind: ProblemKind, text: impl Into<String>) -> ProblemView {
        ProblemView::new(kind, Subject::Cluster(self.cluster()), text).remedy(Remedy::view_backup())
    }
}

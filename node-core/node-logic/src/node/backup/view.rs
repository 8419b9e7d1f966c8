//! Views of the backup. They start from the agents that exist now, so that an agent or a mount
//! that was added after the last backup is never taken for saved.

use std::collections::BTreeSet;

use covey_types::{
    Name,
    agent::{AgentSpec, Runtime},
    alert::Subject,
    backup::{AgentBackupView, BackupMount, BackupOptions, BackupProgress, BackupView},
};

use crate::{
    node::{Node, headline::list_or_count},
    records::BackupHistory,
};

impl Node {
    /// Returns the state of the backup, without the next run and the counters of its progress.
    #[must_use]
    pub fn backup_view(&self, defaults: BackupOptions) -> BackupView {
        let config = self.backup_config();
        let history = self.backup_history();
        let mount_choices = self.backup_mount_choices();
        let mut options = self.backup_options().unwrap_or(defaults);
        options.mounts.retain(|mount| mount_choices.contains(mount));

        let mut agents = Vec::new();
        for spec in self.specs() {
            agents.extend(
                spec.instances()
                    .filter_map(|name| self.agent_backup_view(spec, &name)),
            );
        }

        let mut sentences = self.backup_doubts(&history, &agents);
        let is_healthy = sentences.is_empty();
        match left_out_phrase(&agents) {
            Some(places) if is_healthy => {
                sentences.push(format!("All agents are backed up, except for {places}."));
            }
            Some(places) => sentences.push(format!("Backups leave out {places}.")),
            None if is_healthy => sentences.push("All agents are backed up.".to_owned()),
            None => {}
        }

        let is_folder = config.as_ref().is_some_and(|config| config.folder_hash.is_some());
        let home = self.backup_home().filter(|_| is_folder);

        BackupView {
            repository: config.as_ref().map(|config| config.address.clone()),
            former_repository: self
                .last_backup_config()
                .filter(|_| config.is_none())
                .map(|former| former.address.clone()),
            computer: home.map(|node| self.subject_name(&Subject::Node(node))),
            options,
            summary: sentences.join(" "),
            is_healthy,
            progress: history
                .running
                .map(|running| BackupProgress::new(running.node, running.started)),
            last_run: history.last_run,
            last_check: history.last_check,
            last_complete: history.last_complete,
            next_run: None,
            stored_bytes: history.stored_bytes,
            agents,
            mount_choices,
            warnings: config.map(|config| config.warnings.clone()).unwrap_or_default(),
        }
    }

    /// Returns the mounts that a backup includes only if they are chosen.
    #[must_use]
    pub fn backup_mount_choices(&self) -> Vec<BackupMount> {
        let mut choices = Vec::new();
        for spec in self.specs() {
            for source in spec.backup_mount_choices() {
                choices.push(BackupMount { agent: spec.name.clone(), source });
            }
        }
        choices
    }

    /// Describes the backup of an instance; `None` while backups are off, or if it has no files.
    pub(in crate::node) fn agent_backup_view(
        &self,
        spec: &AgentSpec,
        name: &Name,
    ) -> Option<AgentBackupView> {
        let plan = self.backup_plan().filter(|plan| plan.is_on)?;
        if !spec.has_files() {
            return None;
        }

        let backup = self.agent_backup(name);
        let verified = backup.and_then(|backup| backup.verified.as_ref());
        let mut error = backup.and_then(|backup| backup.error.clone());

        let mut places = BTreeSet::from_iter(self.unprotected_places(spec, name));
        if let Runtime::Project(project) = &spec.runtime {
            places.extend(project.places_without_snapshots(|_| true));
            for source in plan
                .options
                .mounts_of(&spec.name)
                .intersection(&spec.backup_mount_choices())
            {
                places.remove(&project.path_or_volume(source));
                if verified.is_some_and(|verified| !verified.mounts.contains(source)) {
                    error.get_or_insert_with(|| format!("{source} isn't in a backup yet."));
                }
            }
        }

        let mut left_out = BTreeSet::from_iter(places.iter().map(ToString::to_string));
        left_out.extend(verified.iter().flat_map(|verified| verified.left_out.clone()));

        Some(AgentBackupView {
            name: name.clone(),
            taken: verified.map(|verified| verified.taken),
            bytes: verified.map(|verified| verified.bytes),
            error,
            left_out: left_out.into_iter().collect(),
        })
    }

    /// Returns a sentence for each reason not to say that all agents are backed up.
    fn backup_doubts(&self, history: &BackupHistory, agents: &[AgentBackupView]) -> Vec<String> {
        let Some(config) = self.backup_config() else {
            return vec!["Backups are off.".to_owned()];
        };

        let faults = self.backup_faults(&config, history);
        let mut sentences = Vec::from_iter(faults.iter().map(|fault| format!("{}.", fault.text)));
        if history.last_saved.is_none() {
            sentences.push("The first backup hasn't finished yet.".to_owned());
            return sentences;
        }

        let mut names = Vec::new();
        for agent in agents {
            if agent.error.is_some() || agent.taken.is_none_or(|time| self.is_backup_overdue(time))
            {
                names.push(agent.name.as_str());
            }
        }
        if !names.is_empty() {
            let names = list_or_count(&names, "agents");
            sentences.push(format!("There is no recent, complete backup of {names}."));
        }
        sentences
    }
}

/// Lists the places that backups leave out; `None` if there are none.
fn left_out_phrase(agents: &[AgentBackupView]) -> Option<String> {
    let places: BTreeSet<&str> = agents
        .iter()
        .flat_map(|agent| &agent.left_out)
        .map(String::as_str)
        .collect();
    let affected = agents.iter().filter(|agent| !agent.left_out.is_empty());
    let names: Vec<&str> = affected.map(|agent| agent.name.as_str()).collect();
    if names.is_empty() {
        return None;
    }

    let places = list_or_count(&Vec::from_iter(places), "places");
    Some(format!("{places}, used by {}", list_or_count(&names, "agents")))
}

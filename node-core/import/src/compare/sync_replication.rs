//! Keeps synchronous replication on when a file that has never mentioned it is applied again.
//!
//! A file undoes other outside changes. This one protects data, so a stack loses it only if its
//! file says `false`, or has dropped the key.

use super::{ClusterContents, text::is_edit};
use crate::{
    plan::{ImportNoteKind, ImportPlan, ImportedAgent},
    stack::StackSources,
};

impl ClusterContents {
    /// Returns `true` if `planned` lacks the synchronous replication of the existing agent.
    #[must_use]
    pub fn loses_sync_replication(&self, planned: &ImportedAgent) -> bool {
        // For a state, this is no option that a file could keep or lose.
        let old = self.agent(&planned.spec.name).filter(|old| !old.spec.handoff.state);
        old.is_some_and(|old| old.spec.is_synchronous()) && !planned.spec.is_synchronous()
    }

    /// Keeps the option for the stacks of `plan` whose files are silent on it, and notes whether it
    /// stays or goes. Needs the stored texts.
    pub fn keep_sync_replication(&self, plan: &mut ImportPlan) {
        for agent in plan
            .agents
            .iter_mut()
            .filter(|agent| self.loses_sync_replication(agent))
        {
            let stored = self.texts.get(&agent.spec.name).and_then(StackSources::stack);
            let was_in_file = stored.is_some_and(|stored| stored.spec.is_synchronous());
            // An edit has the outside changes already, unless the user has discarded them.
            let is_file = agent.sources.is_some() && !is_edit(&agent.spec);

            let note = if is_file && !was_in_file && agent.sync_replication.is_none() {
                let mut data = self.complete(&agent.spec).data.unwrap_or_default();
                data.synchronous = true;
                agent.spec.data = Some(data);
                "synchronous replication stays on; `sync_replication: false` under `x-covey` turns \
                 it off"
            } else {
                "synchronous replication is turned off, so a failover can lose the latest writes"
            };
            plan.notes
                .add(ImportNoteKind::Changed, Some(&agent.service), note.to_owned());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::{DiskAccess, plan_file, tests::cluster_of};

    #[test]
    fn option_stays_unless_the_text_turns_it_off_or_drops_it() {
        for (before, after, stays) in [
            ("", "", true),
            ("", "sync_replication: false", false),
            ("", "project: { data: { synchronous: false } }", false),
            ("sync_replication: true", "", false),
            ("sync_replication: true", "sync_replication: false", false),
        ] {
            let mut cluster = cluster_of(&plan(before));
            cluster.agents[0].spec.data.get_or_insert_default().synchronous = true;
            let (mut file, mut edit) = (plan(after), plan(after));

            cluster.keep_sync_replication(&mut file);
            cluster.keep_outside_changes(&mut edit.agents[0]);

            let is_announced = file.notes.0.iter().any(|note| note.text.contains("turned off"));
            assert_eq!(is_announced, !stays);
            for plan in [file, edit] {
                let data = cluster.complete(&plan.agents[0].spec).data.unwrap();
                assert_eq!(data.synchronous, stays, "{before:?} to {after:?}");
            }
        }
    }

    fn plan(extension: &str) -> ImportPlan {
        let services = "{ web: { image: x, ports: ['7000:7777'] } }";
        let text = format!("name: wiki\nservices: {services}\nx-covey: {{ {extension} }}");
        let folder = Path::new("/srv/wiki");
        let file = folder.join("compose.yaml");
        let mut sources = StackSources { file, folder: folder.into(), ..StackSources::default() };
        sources.set_file(Path::new("compose.yaml"), text);

        plan_file(&sources.file, &sources.options(DiskAccess::None)).unwrap()
    }
}

//! Rules for a *batch*: several stacks that a person confirms at once, and that Covey then adopts
//! one after another.
//!
//! Each adoption changes the computer, so the plan of a stack is examined again at its turn. It is
//! applied only if it still does what the person has confirmed.

use covey_types::agent::{MountClass, Project, path_within};

use crate::plan::{ImportNotes, ImportPlan, ImportedAgent};

impl ImportPlan {
    /// Returns the stack that this plan adopts.
    #[must_use]
    pub fn adopted_stack(&self) -> Option<&ImportedAgent> {
        self.agents.iter().find(|agent| agent.adoption.is_some())
    }
}

impl ImportedAgent {
    /// Returns `true` if this is a stack with a container of this name.
    #[must_use]
    pub fn has_container(&self, name: &str) -> bool {
        self.spec
            .compose_project()
            .is_some_and(|project| has_container(project, name))
    }

    /// Describes a difference from the `confirmed` adoption that needs a new confirmation.
    /// `earlier` are the stacks of the batch that have been adopted so far.
    #[must_use]
    pub fn departure_from(&self, confirmed: &Self, earlier: &[Self]) -> Option<String> {
        let containers = |agent: &Self| agent.adoption.clone().map(|found| found.containers);
        if containers(self) != containers(confirmed) {
            return Some("its containers have changed since the plan".to_owned());
        }

        let project = self.spec.compose_project()?;
        for mount in &self.mounts {
            let source = &mount.source;
            let is_as_confirmed = confirmed
                .mounts
                .iter()
                .any(|old| old.source == *source && old.class == mount.class);
            // An earlier stack protects these files by now, as its own plan has said. The class
            // may follow from that, as long as it doesn't keep this stack from moving.
            let follows_owner = mount.class != MountClass::StaysHere
                && earlier
                    .iter()
                    .any(|owner| owner.protects(project.engine_source(source)));

            if !is_as_confirmed && !follows_owner {
                let class = mount.class.keyword();
                return Some(format!(
                    "{source} would now get the class {class} ({})",
                    mount.reason
                ));
            }
        }

        None
    }

    /// Returns `true` if the snapshots of this stack contain a path or a volume of the engine.
    fn protects(&self, location: &str) -> bool {
        let Some(project) = self.spec.compose_project() else {
            return false;
        };

        project
            .data_roots()
            .iter()
            .any(|root| path_within(location, project.engine_source(root.source)).is_some())
    }
}

impl ImportNotes {
    /// Adds the notes of one stack of a batch. A note that several stacks have appears once, and
    /// lists them as `STACK` or `STACK/SERVICE`.
    pub fn merge(&mut self, stack: &str, notes: &Self) {
        for note in &notes.0 {
            let mut subjects = Vec::new();
            for service in &note.services {
                if service == stack {
                    subjects.push(stack.to_owned());
                } else {
                    subjects.push(format!("{stack}/{service}"));
                }
            }
            if subjects.is_empty() {
                subjects.push(stack.to_owned());
            }

            for subject in &subjects {
                self.push(note.kind, Some(subject), note.text.clone(), note.need.clone());
            }
        }
    }
}

pub(super) fn has_container(project: &Project, name: &str) -> bool {
    project
        .services
        .keys()
        .any(|service| project.container_name("", service) == name)
}

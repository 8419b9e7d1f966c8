//! Passwords in the texts that a cluster stores without encryption.

use std::collections::BTreeSet;

use covey_types::{Name, secret::SecretName};

use crate::{compare::ClusterContents, credential, plain_text::PlainField};

/// Passwords in the plain texts of a cluster.
#[derive(Debug, Default)]
pub struct PlainPasswords {
    /// Secrets whose value also occurs in a plain text.
    pub secrets: BTreeSet<SecretName>,
    /// Fields that have the value of a secret or look like a password, such as `shop: db.command`.
    pub places: BTreeSet<String>,
}

impl ClusterContents {
    /// Searches all agents and schedules for the known values of secrets, and for texts that look
    /// like passwords.
    #[must_use]
    pub fn plain_passwords(&self) -> PlainPasswords {
        let mut found = PlainPasswords::default();
        let mut search = |owner: &Name, fields: Vec<PlainField>| {
            for field in fields {
                let secrets = self.secrets.iter().filter(|(_, value)| {
                    value
                        .as_ref()
                        .is_some_and(|value| credential::occurs(value.reveal(), &field.text))
                });
                let secrets: Vec<SecretName> = secrets.map(|(name, _)| name.clone()).collect();
                if !secrets.is_empty() || field.looks_like_password() {
                    found.places.insert(format!("{owner}: {}", field.name()));
                }
                found.secrets.extend(secrets);
            }
        };

        for agent in &self.agents {
            search(&agent.spec.name, PlainField::of_agent(&agent.spec));
        }
        for schedule in &self.schedules {
            search(&schedule.name, PlainField::of_schedule(schedule));
        }
        found
    }
}

//! Passwords in the texts that a cluster stores without encryption.
//!
//! Secrets are encrypted, but a user may also have typed a password into a command or a label. An
//! export, and the report on a stolen computer, use this search to warn about such fields.

use std::collections::BTreeSet;

use covey_types::{Name, secret::SecretName};

use crate::{compare::ClusterContents, credential, plain_text::PlainField};

/// Passwords in the plain texts of a cluster.
#[derive(Debug, Default)]
pub struct PlainPasswords {
    /// Secrets whose value also occurs in a plain text.
    pub secrets: BTreeSet<SecretName>,
    /// Fields that have the value of a secret or look like a password, such as `shop: db.command`.
    pub fields: BTreeSet<String>,
}

impl ClusterContents {
    /// Searches all agents and schedules for the known values of secrets, and for texts that look
    /// like passwords.
    #[must_use]
    pub fn plain_passwords(&self) -> PlainPasswords {
        let mut found = PlainPasswords::default();

        for agent in &self.agents {
            for field in PlainField::of_agent(&agent.spec) {
                self.search_field(&agent.spec.name, &field, &mut found);
            }
        }
        for schedule in &self.schedules {
            for field in PlainField::of_schedule(schedule) {
                self.search_field(&schedule.name, &field, &mut found);
            }
        }

        found
    }

    /// Adds the passwords in one field of the agent or schedule `owner` to `found`.
    fn search_field(&self, owner: &Name, field: &PlainField, found: &mut PlainPasswords) {
        let mut has_secret = false;
        for (name, value) in &self.secrets {
            if let Some(value) = value
                && credential::occurs(value.reveal(), &field.text)
            {
                found.secrets.insert(name.clone());
                has_secret = true;
            }
        }

        if has_secret || field.looks_like_password() {
            found.fields.insert(format!("{owner}: {}", field.name()));
        }
    }
}

//! Secrets of agents: values for the agents of this node, and transfer to another cluster.
//!
//! A secret is stored encrypted on every member, but only the members in its *audience* can *open*
//! (decrypt) it. The crate's `secrets` module does the encryption. This module applies the node's
//! private key, and retries the agents that waited for a secret.

use std::sync::Arc;

use covey_types::{
    agent::{AgentSpec, ProjectDocument},
    alert::Subject,
    audience::Audience,
    certificate::Role,
    hlc::Stamp,
    ids::{Name, NodeId},
    secret::{SecretName, SecretValue},
    time::{Now, Wall},
};

use crate::{
    node::{Node, machine::local_view},
    outbox::CommandError,
    problems::{ProblemKind, ProblemView, Remedy},
    records::{SharedKey, SharedValue},
    secrets::{
        self, AutomaticSecret, Envelope, MissingSecret, SecretUse, SecretValues, SecretView,
    },
    supervision::{AgentOrder, Supervision, needs_restart, stored_agent},
};

/// Decrypted secret of this node's user, on its way into another cluster.
pub(super) struct OwnSecret {
    pub(super) name: SecretName,
    value: SecretValue,
    audience: Audience,
    is_automatic: bool,
}

impl Node {
    /// Supplies fresh randomness from the operating system, which is mixed into new keys.
    pub fn set_entropy(&mut self, entropy: [u8; 32]) {
        self.out.set_entropy(entropy);
    }

    /// Returns the secrets that people manage, without their values, ordered by name.
    #[must_use]
    pub fn secrets(&self) -> Vec<SecretView> {
        let mut views = secrets::views(self.local_view());
        views.retain(|secret| !ProjectDocument::is_part(&secret.name));

        for view in &mut views {
            let values = self.secret_values(&view.name);
            view.can_revert = values.is_some_and(|values| values.previous.is_some());
        }

        views
    }

    /// Returns the internal secrets in which Covey stores compose files, without their values.
    #[must_use]
    pub fn text_parts(&self) -> Vec<SecretView> {
        let mut views = secrets::views(self.local_view());
        views.retain(|secret| ProjectDocument::is_part(&secret.name));
        views
    }

    /// Returns the values of secrets, for an agent that starts on this node.
    ///
    /// # Errors
    ///
    /// Returns the first secret that this node cannot read.
    pub fn open_secrets(
        &self,
        names: &[SecretName],
    ) -> Result<Vec<(SecretName, SecretValue)>, MissingSecret> {
        let mut opened = Vec::new();
        for name in names {
            let values = self.secret_values(name).ok_or_else(|| MissingSecret(name.clone()))?;
            opened.push((name.clone(), values.present));
        }
        Ok(opened)
    }

    /// Returns the current and the previous value of a secret; `None` if this node cannot read it.
    #[must_use]
    pub fn secret_values(&self, name: &SecretName) -> Option<SecretValues> {
        if self.local_view().secret_rights().denies_reading(name, self.me) {
            return None;
        }

        secrets::open_values(name, &self.key, &self.gossip)
    }

    /// Executes [`Command::SetSecret`](crate::Command::SetSecret).
    pub(super) fn set_secret(
        &mut self,
        actor: NodeId,
        name: SecretName,
        value: SecretValue,
        audience: Option<Audience>,
    ) -> Result<(), CommandError> {
        let values = SecretValues::after(self.secret_values(&name), value);
        let is_automatic = false;
        secrets::set(actor, name, values, audience, is_automatic, local_view!(self), &mut self.out)
    }

    /// Runs `action`, and then sets the secrets that come with it. If the action or one of the
    /// secrets is refused, nothing changes. No instance starts in between, because both are part of
    /// one step.
    pub(super) fn with_secrets<T>(
        &mut self,
        actor: NodeId,
        values: Vec<AutomaticSecret>,
        action: impl FnOnce(&mut Self) -> Result<T, CommandError>,
    ) -> Result<T, CommandError> {
        secrets::check_settable(values.iter().map(|it| &it.name), self.local_view())?;
        let outcome = action(self)?;

        // The secrets get earlier stamps than the action's writes, so that they count as changed
        // before the version that uses them.
        let action_events = self.out.take_internal_events();
        let result = self.set_automatic_secrets(actor, values);
        for event in action_events {
            self.out.internal_event(event);
        }
        result.map(|()| outcome)
    }

    /// Sets secrets. New ones become automatic, and those of a person stay that person's.
    fn set_automatic_secrets(
        &mut self,
        actor: NodeId,
        values: Vec<AutomaticSecret>,
    ) -> Result<(), CommandError> {
        let mut unused = self.automatic_secrets();
        unused.retain(|secret| !secret.is_used);

        for AutomaticSecret { name, value, audience } in values {
            // An unused secret is written even with the same value, because its owner may be about
            // to remove it.
            let old = self.secret_values(&name);
            let is_same = old.as_ref().is_some_and(|old| old.present == value);
            if is_same && !unused.iter().any(|secret| secret.name == name) {
                continue;
            }

            let is_automatic = self.is_automatic(&name).unwrap_or(true);
            let values = SecretValues::after(old, value);
            let view = local_view!(self);
            secrets::set(actor, name, values, audience, is_automatic, view, &mut self.out)?;
        }
        Ok(())
    }

    /// Returns `true` if Covey has made the secret; `None` if it does not exist.
    fn is_automatic(&self, name: &SecretName) -> Option<bool> {
        let secret = self.local_view().secret_rights().secret(name)?;
        Some(secrets::is_automatic(name, secret))
    }

    /// Returns the secrets that Covey has made.
    #[must_use]
    pub fn automatic_secrets(&self) -> Vec<SecretUse> {
        let specs: Vec<_> = self.specs().flat_map(|spec| self.kept_specs(&spec.name)).collect();
        secrets::uses(specs.iter().map(Arc::as_ref), self.local_view())
    }

    /// Returns the secrets that Covey has made for `spec`, as far as this node can read them.
    #[must_use]
    pub fn automatic_secrets_of(&self, spec: &AgentSpec) -> Vec<AutomaticSecret> {
        let rights = self.local_view().secret_rights();
        let parts = spec.document().into_iter().flat_map(|document| &document.parts);

        let mut copies = Vec::new();
        for name in spec.secrets.iter().chain(parts) {
            if self.is_automatic(name) == Some(true)
                && let Some(values) = self.secret_values(name)
                && let Some((_, audience)) = rights.audience(name)
            {
                let audience = Some(audience.clone());
                copies.push(AutomaticSecret {
                    name: name.clone(),
                    value: values.present,
                    audience,
                });
            }
        }
        copies
    }

    /// Returns those of `copies` that no longer exist, without readers that have left since.
    #[must_use]
    pub fn missing_secrets(&self, mut copies: Vec<AutomaticSecret>) -> Vec<AutomaticSecret> {
        copies.retain(|copy| self.is_automatic(&copy.name).is_none());
        for copy in &mut copies {
            if let Some(Audience::Only(readers)) = &mut copy.audience {
                readers.retain(|reader| self.roster.role(*reader) > Some(Role::Observer));
            }
        }
        copies
    }

    /// Returns the members that may give a secret a new user; `None` while one of them is offline,
    /// or while this node catches up.
    #[must_use]
    pub fn present_secret_users(&self) -> Option<Vec<NodeId>> {
        let admins: Vec<NodeId> = self
            .roster
            .iter()
            .filter_map(|(node, role)| (role == Role::Admin).then_some(node))
            .collect();
        let are_present = admins
            .iter()
            .all(|node| *node == self.me || self.membership.is_present(*node));
        (are_present && self.has_caught_up()).then_some(admins)
    }

    /// Decrypts an envelope; `None` if it was sealed for another node or another `context`.
    #[must_use]
    pub fn open_envelope(&self, envelope: &Envelope, context: &[u8]) -> Option<Vec<u8>> {
        envelope.open(&self.key, context)
    }

    /// Executes [`Command::UpdateAgentWithSecrets`](crate::Command::UpdateAgentWithSecrets).
    pub(super) fn update_with_secrets(
        &mut self,
        actor: NodeId,
        name: Name,
        spec: Option<Box<AgentSpec>>,
        values: Vec<(SecretName, SecretValue)>,
    ) -> Result<(), CommandError> {
        let Some((current_spec, intent)) = stored_agent(&self.gossip, &name) else {
            return Err(CommandError::NoAgent { name });
        };
        let keeps_instances = spec.as_ref().is_none_or(|spec| !needs_restart(current_spec, spec));

        let values = values.into_iter().map(AutomaticSecret::from).collect();
        self.with_secrets(actor, values, |node| match spec {
            Some(spec) => node.start_agent(actor, AgentOrder::update(*spec, &node.gossip)?),
            None => Ok(()),
        })?;

        // An instance gets its secrets at its start, so it needs a restart if the update does not
        // replace it anyway.
        if intent.run && keeps_instances {
            self.run_supervision(actor, name, Supervision::restart_agent)?;
        }
        Ok(())
    }

    /// Retries the agents that could not start on this node because the secret `name` was missing.
    pub(super) fn on_secret(&mut self, name: &SecretName) {
        if self.open_secrets(std::slice::from_ref(name)).is_ok() {
            self.supervision.retry_agents_with(name, &self.gossip, &mut self.out);
        }
    }

    /// Retries an agent that lacked a secret at its start, if the secret has arrived meanwhile.
    pub(super) fn on_failed_start(&mut self, name: &Name, error: &str) {
        let Some(spec) = self.spec(name).cloned() else { return };

        // The cause of the failure is available only as text, so compare the messages.
        for secret in &spec.secrets {
            if MissingSecret(secret.clone()).to_string() == error {
                self.on_secret(secret);
            }
        }
    }

    /// Returns a problem if a member that has lost access to secrets may still know their values.
    pub(super) fn secret_problem(&self) -> Option<ProblemView> {
        let mut names = secrets::exposed(self.local_view());
        names.retain(|name| !ProjectDocument::is_part(name));
        let (first, others) = names.split_first()?;

        let text = match others.len() {
            0 => format!("The secret {first} should be changed"),
            count => format!("The secret {first} and {count} more should be changed"),
        };
        let subject = Subject::Cluster(self.cluster());
        let problem = ProblemView::new(ProblemKind::SecretExposed, subject, text)
            .detail("A computer that has lost access may still know the value. Set a new value.");
        Some(problem.remedy(Remedy::set_secret(first)))
    }

    /// Returns the secrets of this node's user, which are transferred to another cluster.
    pub(super) fn own_secrets(&self) -> Vec<OwnSecret> {
        let mut own_secrets = Vec::new();
        for SecretView { name, owner, audience, .. } in secrets::views(self.local_view()) {
            if owner == self.me
                && let Some(value) = secrets::open(&name, &self.key, &self.gossip)
            {
                let is_automatic = self.is_automatic(&name) == Some(true);
                own_secrets.push(OwnSecret { name, value, audience, is_automatic });
            }
        }
        own_secrets
    }

    /// Writes the transferred secrets to the new cluster with the oldest possible stamp, so that
    /// existing secrets of the same name win.
    pub(super) fn import_secrets(&mut self, now: Now, imported: &[OwnSecret]) {
        let oldest_stamp = Stamp { wall: Wall(0), counter: 0, node: self.me };

        for OwnSecret { name, value, audience, is_automatic } in imported {
            let readers = std::iter::once(self.me);
            let previous_values = None;
            let values = SecretValues::after(previous_values, value.clone());
            let sealed = secrets::seal(
                self.me,
                now.wall,
                name,
                &values,
                *is_automatic,
                readers,
                &mut self.out,
            );

            let readers_key = SharedKey::SecretReaders(name.clone(), self.me);
            let readers_value = SharedValue::SecretReaders(Arc::new(audience.clone()));
            self.gossip
                .adopt(now, readers_key, oldest_stamp, readers_value, &mut self.out);
            for (key, value) in sealed {
                self.gossip.adopt(now, key, oldest_stamp, value, &mut self.out);
            }
        }
    }
}

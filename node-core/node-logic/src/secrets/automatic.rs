//! Secrets that Covey makes for an agent or a setting, and removes after their last user.
//!
//! A secret that a person sets by name is never automatic, even if Covey has made it before.

use std::collections::BTreeSet;

use covey_types::{
    agent::{AgentSpec, ProjectDocument},
    audience::Audience,
    ids::NodeId,
    secret::{SecretName, SecretValue},
    time::Wall,
};
use serde::{Deserialize, Serialize};

use super::read::secrets;
use crate::{records::SealedSecret, supervision::LocalView};

/// Secret that comes with a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AutomaticSecret {
    pub name: SecretName,
    pub value: SecretValue,
    /// Readers; `None` leaves them as they are.
    pub audience: Option<Audience>,
}

/// Automatic secret, and its use by agents.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SecretUse {
    pub name: SecretName,
    pub owner: NodeId,
    /// Time of the last change.
    pub at: Wall,
    /// `true` if a stored version of an agent needs the secret.
    pub is_used: bool,
}

impl From<(SecretName, SecretValue)> for AutomaticSecret {
    fn from((name, value): (SecretName, SecretValue)) -> Self {
        Self { name, value, audience: None }
    }
}

/// Returns `true` if Covey has made the secret. Parts of compose texts and credentials of settings
/// are known by their names, whichever version has written them.
#[must_use]
pub fn is_automatic(name: &SecretName, secret: &SealedSecret) -> bool {
    secret.is_automatic || is_credential(name) || ProjectDocument::is_part(name)
}

/// Returns `true` for the secret that holds an address or a password of a setting.
#[must_use]
pub fn is_credential(name: &SecretName) -> bool {
    name.as_str().starts_with("alerts.") && name.variable().starts_with("CREDENTIAL_")
}

/// Lists the automatic secrets. `specs` are all stored versions of all agents.
pub fn uses<'a>(specs: impl Iterator<Item = &'a AgentSpec>, view: LocalView<'_>) -> Vec<SecretUse> {
    let mut used = BTreeSet::new();
    for spec in specs {
        used.extend(&spec.secrets);
        used.extend(spec.document().iter().flat_map(|document| &document.parts));
    }

    secrets(view.gossip)
        .filter(|(name, secret)| is_automatic(name, secret))
        .map(|(name, secret)| SecretUse {
            name: name.clone(),
            owner: secret.owner,
            at: secret.at,
            is_used: used.contains(name),
        })
        .collect()
}

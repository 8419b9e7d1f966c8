//! Compose text of a project, as its specification refers to it.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    agent::{AgentSpec, Runtime},
    ids::NodeId,
    secret::SecretName,
};

/// Origin of the compose text of a project, and the secrets that hold the text.
///
/// Every member reads specifications, and any line of a compose file may have a password. The text
/// and its variables are therefore stored as secrets, which never change once they are written.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(default)]
pub struct ProjectDocument {
    /// Absolute path of the compose file; `None` for a pasted text.
    pub file: Option<String>,
    /// Node that has the file, or at which the text was pasted; `None` in the plan of a file.
    pub node: Option<NodeId>,
    /// Secrets with the parts of the text, in order. A plan has those of the text that it edits.
    pub parts: Vec<SecretName>,
    /// `true` if the text has edits that were not saved to the file.
    pub is_edited: bool,
    /// Number of texts that have changed values of secrets. Such a change shows in no other field,
    /// and needs a trial like any update.
    pub secret_changes: u32,
}

/// File whose contents the compose text states, and that is copied into the container of a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct InlineFile {
    /// Absolute path in the container.
    pub path: String,
    /// Secret of the service with the contents, which is then no variable; `None` for an empty file.
    pub secret: Option<SecretName>,
    /// Permission bits.
    pub mode: u32,
    pub uid: u32,
    pub gid: u32,
}

impl ProjectDocument {
    /// Beginning of the variable in the name of each part.
    pub const PART_PREFIX: &str = "_COMPOSE_TEXT_";

    /// Returns the random id of the text, which tells nothing about its contents; `None` if the
    /// text is not stored yet.
    #[must_use]
    pub fn revision(&self) -> Option<&str> {
        let suffix = self.parts.first()?.variable().strip_prefix(Self::PART_PREFIX)?;
        suffix.split('_').next()
    }

    /// Returns `true` if a secret holds compose text. Covey manages such secrets, not the user.
    #[must_use]
    pub fn is_part(name: &SecretName) -> bool {
        name.variable().starts_with(Self::PART_PREFIX)
    }
}

impl AgentSpec {
    /// Returns the document of a project that comes from compose text.
    #[must_use]
    pub fn document(&self) -> Option<&ProjectDocument> {
        let Runtime::Project(project) = &self.runtime else { return None };
        project.document.as_deref()
    }

    /// Returns [`ProjectDocument::secret_changes`]; 0 without a document.
    #[must_use]
    pub fn secret_changes(&self) -> u32 {
        self.document().map_or(0, |document| document.secret_changes)
    }

    /// Replaces the document of a project; other agents have none.
    pub fn set_document(&mut self, document: Option<ProjectDocument>) {
        if let Runtime::Project(project) = &mut self.runtime {
            project.document = document.map(Box::new);
        }
    }
}

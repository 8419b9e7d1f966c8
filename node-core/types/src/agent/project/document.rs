//! Reference from a project's specification to its compose text.
//!
//! The *text* is the compose YAML, read from a file or pasted by the user. A [`ProjectDocument`]
//! does not contain the text, but says where it came from and where it is stored. A *plan* is a
//! proposed change to the project that has not been applied yet.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    agent::{AgentSpec, Runtime},
    ids::NodeId,
    secret::SecretName,
};

/// Origin of the compose text of a project, and the secrets that hold the text.
///
/// Every member can read specifications, and any line of a compose file may contain a password. The
/// text and its variables are therefore stored as secrets, which never change once they are
/// written.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(default)]
pub struct ProjectDocument {
    /// Absolute path of the compose file; `None` for a pasted text.
    pub file: Option<String>,
    /// Node that has the file, or at which the text was pasted. It is still `None` in a plan that
    /// was made from a file.
    pub node: Option<NodeId>,
    /// Secrets that hold the parts of the text, in order. In a plan, they still hold the text that
    /// is being edited.
    pub parts: Vec<SecretName>,
    /// `true` if the text has edits that were not saved to the file.
    pub is_edited: bool,
    /// Counts the edits of the text that changed a secret's value. Such an edit changes no other
    /// setting, so this counter is what makes it an update, which is tried out like any other.
    pub secret_changes: u32,
}

/// File whose contents are written in the compose text. It is copied into a service's container.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct InlineFile {
    /// Absolute path in the container.
    pub path: String,
    /// Secret that holds the contents; `None` for an empty file. Unlike the service's other
    /// secrets, it is not passed as an environment variable.
    pub secret: Option<SecretName>,
    /// Permission bits.
    pub mode: u32,
    pub uid: u32,
    pub gid: u32,
}

impl ProjectDocument {
    /// Prefix of the secrets in `parts`, after their namespace. The revision follows it.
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
        let Runtime::Project(project) = &self.runtime else {
            return None;
        };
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

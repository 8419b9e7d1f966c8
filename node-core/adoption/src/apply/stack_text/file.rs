//! The compose files on disk that a stack came from.
//!
//! The cluster stores its own copy of these files and their variables, called the stack's *text*.
//! An edit changes only that copy, so the files on disk can fall behind. This module compares the
//! two, and updates the files when the user asks.
//!
//! In a `StoredStack`, `sources` is the text, and `document` is metadata about it.

use std::{io, path::Path};

use covey_import::{FileDiff, StackSources};
use covey_node::NodeHandle;
use covey_node_logic::{Command, Node, node::SpecVersionState};
use covey_types::{
    Name,
    agent::{AgentSpec, ProgramPolicy, ProjectDocument},
};

use super::{StackTextError, StoredStack};

impl StoredStack {
    /// Returns `true` if this node may read and write the paths in the text on its own disk.
    ///
    /// Another member could write a text that names any file on this computer. So the text is
    /// trusted only if this node wrote it, or if this computer runs any program from the cluster,
    /// in which case that member could mount the file anyway.
    pub(crate) async fn is_local(&self, node: &NodeHandle) -> Result<bool, StackTextError> {
        let views = node.view_now().await?;
        let runs_any_program = views
            .nodes
            .iter()
            .any(|member| member.this && member.programs == ProgramPolicy::Cluster);

        let parts = node.read(Node::text_parts).await?;
        let is_own_text = self
            .document
            .parts
            .iter()
            .all(|name| parts.iter().any(|part| part.name == *name && part.owner == node.id()));

        let is_trusted = runs_any_program || is_own_text;
        Ok(self.document.node == Some(node.id()) && is_trusted)
    }

    /// Returns the text with each of its files read again from disk.
    pub(super) async fn on_disk(&self, node: &NodeHandle) -> Result<StackSources, StackTextError> {
        if self.document.file.is_none() || !self.is_local(node).await? {
            return Err(StackTextError::NoFile(self.spec.name.clone()));
        }

        let mut sources = self.sources.clone();
        for (path, file) in &mut sources.files {
            file.text = read(node, path).await?;
        }

        // Values in the files must win over stored values. So take the stored values out, and put
        // back only the ones for variables that are still unset.
        let environment = std::mem::take(&mut sources.environment);
        sources.add_defaults(environment);
        Ok(sources)
    }
}

/// Returns the changes from the files of a stack to its stored text.
pub(crate) async fn compare_file(
    node: &NodeHandle,
    name: &Name,
) -> Result<Vec<FileDiff>, StackTextError> {
    let stack = StoredStack::read(node, name, StoredStack::IN_EFFECT).await?;
    let on_disk = stack.on_disk(node).await?;
    Ok(on_disk.diff(&stack.sources, &[&stack.spec]))
}

/// Writes a stack's stored text to its files. `seen` is the diff that the user has approved; if
/// either side has changed since, nothing is written.
pub(crate) async fn save_file(
    node: &NodeHandle,
    name: &Name,
    seen: &[FileDiff],
) -> Result<(), StackTextError> {
    let stack = StoredStack::read(node, name, StoredStack::IN_EFFECT).await?;
    let on_disk = stack.on_disk(node).await?;
    if on_disk.diff(&stack.sources, &[&stack.spec]) != seen {
        return Err(StackTextError::Outdated(name.clone()));
    }

    let folder = &stack.sources.folder;
    let mut files = stack.sources.files_to_write();
    files.retain(|path, _| seen.iter().any(|diff| diff.name == stack.sources.label(path)));

    // All paths are checked first, so that a forbidden link leaves every file as it was.
    for path in files.keys().cloned() {
        let result = node.host().check_links(folder, &path).await;
        result.map_err(|error| StackTextError::File { path, error })?;
    }
    for (path, text) in files {
        let result = node.host().write_path(folder, &path, text.into_bytes()).await;
        result.map_err(|error| StackTextError::File { path, error })?;
    }

    clear_edited(node, name, &stack.document).await
}

/// Clears the stack's mark for unsaved edits, unless the text has changed again since `saved`.
async fn clear_edited(
    node: &NodeHandle,
    name: &Name,
    saved: &ProjectDocument,
) -> Result<(), StackTextError> {
    // Clearing the mark creates a new version of the stack. That would abandon an update in
    // progress, so the mark stays in that case.
    let agent = name.clone();
    let versions = node.read(move |node| node.spec_versions(&agent)).await?;
    let is_updating = versions
        .iter()
        .any(|version| matches!(version.state, SpecVersionState::Updating { .. }));

    let latest = StoredStack::read(node, name, StoredStack::IN_EFFECT).await?;
    if latest.document.is_edited && latest.document == *saved && !is_updating {
        let mut spec = AgentSpec::clone(&latest.spec);
        spec.set_document(Some(ProjectDocument { is_edited: false, ..latest.document }));
        node.execute(Command::UpdateAgent { spec: Box::new(spec) }).await?;
    }

    Ok(())
}

/// Reads a file; `None` if it does not exist. If the node's user lacks permission, the file is read
/// through the container engine.
pub(crate) async fn read(node: &NodeHandle, path: &Path) -> Result<Option<String>, StackTextError> {
    let absent = [io::ErrorKind::NotFound, io::ErrorKind::IsADirectory];
    let bytes = node.host().read_path(path).await;

    match bytes.and_then(|bytes| String::from_utf8(bytes).map_err(io::Error::other)) {
        Ok(text) => Ok(Some(text)),
        Err(error) if absent.contains(&error.kind()) => Ok(None),
        Err(error) => Err(StackTextError::File { path: path.to_owned(), error }),
    }
}

//! Files that the text of a stack came from. They are written only on request.

use std::{io, path::Path};

use covey_import::{FileDiff, StackSources};
use covey_node_logic::{Command, Node, node::SpecVersionState};
use covey_types::{
    Name,
    agent::{AgentSpec, ProgramPolicy, ProjectDocument},
};

use super::{StackTextError, StoredStack};
use crate::NodeHandle;

impl StoredStack {
    /// Returns `true` if this node may use its disk for the paths in the text. Those of another
    /// author count only if that author could also mount them here.
    pub(crate) async fn is_local(&self, node: &NodeHandle) -> Result<bool, StackTextError> {
        let views = node.view_now().await?;
        let is_open = views.nodes.iter().any(|it| it.this && it.programs == ProgramPolicy::Cluster);

        let parts = node.read(Node::text_parts).await?;
        let is_own = |name| parts.iter().any(|part| part.name == name && part.owner == node.id());
        let is_trusted = is_open || self.document.parts.iter().cloned().all(is_own);
        Ok(self.document.node == Some(node.id()) && is_trusted)
    }

    /// Returns the text as the files on the disk have it.
    pub(super) async fn on_disk(&self, node: &NodeHandle) -> Result<StackSources, StackTextError> {
        if self.document.file.is_none() || !self.is_local(node).await? {
            return Err(StackTextError::NoFile(self.spec.name.clone()));
        }

        let mut sources = self.sources.clone();
        for (path, file) in &mut sources.files {
            file.text = read(node, path).await?;
        }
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
    let stack = StoredStack::read(node, name, None).await?;
    let on_disk = stack.on_disk(node).await?;
    Ok(on_disk.diff(&stack.sources, &stack.spec))
}

/// Writes the stored text of a stack to its files, if they still differ as the user has `seen`.
pub(crate) async fn save_file(
    node: &NodeHandle,
    name: &Name,
    seen: &[FileDiff],
) -> Result<(), StackTextError> {
    let stack = StoredStack::read(node, name, None).await?;
    let on_disk = stack.on_disk(node).await?;
    if on_disk.diff(&stack.sources, &stack.spec) != seen {
        return Err(StackTextError::Outdated(name.clone()));
    }

    let folder = &stack.sources.folder;
    let mut files = stack.sources.files_to_write();
    files.retain(|path, _| seen.iter().any(|diff| diff.name == stack.sources.label(path)));
    for path in files.keys().cloned() {
        let result = node.parts.host.check_links(folder, &path).await;
        result.map_err(|error| StackTextError::File { path, error })?;
    }
    for (path, text) in files {
        let result = node.parts.host.write_path(folder, &path, text.into_bytes()).await;
        result.map_err(|error| StackTextError::File { path, error })?;
    }

    // A further version would abandon an update that is on trial.
    let agent = name.clone();
    let versions = node.read(move |node| node.spec_versions(&agent)).await?;
    let is_updating =
        versions.iter().any(|it| matches!(it.state, SpecVersionState::Updating { .. }));
    let latest = StoredStack::read(node, name, None).await?;
    if latest.document.is_edited && latest.document == stack.document && !is_updating {
        let mut spec = AgentSpec::clone(&latest.spec);
        spec.set_document(Some(ProjectDocument { is_edited: false, ..latest.document }));
        node.execute(Command::UpdateAgent { spec: Box::new(spec) }).await?;
    }
    Ok(())
}

/// Reads a file, also in a folder that is closed to the node's user; `None` if it does not exist.
pub(crate) async fn read(node: &NodeHandle, path: &Path) -> Result<Option<String>, StackTextError> {
    let absent = [io::ErrorKind::NotFound, io::ErrorKind::IsADirectory];
    let bytes = node.parts.host.read_path(path).await;
    match bytes.and_then(|bytes| String::from_utf8(bytes).map_err(io::Error::other)) {
        Ok(text) => Ok(Some(text)),
        Err(error) if absent.contains(&error.kind()) => Ok(None),
        Err(error) => Err(StackTextError::File { path: path.to_owned(), error }),
    }
}

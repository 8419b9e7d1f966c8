//! Command that prepares the files of a program for its specification.
//!
//! A client calls it before it starts the agent. The files are combined into a *tree*, a folder in
//! the content store. A small tree is returned as files to put into the specification; for a large
//! tree, the specification holds only the id.

use std::time::Duration;

use covey_types::{ContentId, agent::SpecFile};
use serde::{Deserialize, Serialize};
use tokio::time::sleep;
use ts_rs::TS;

use super::{ApiResult, Control};
use crate::operations::data::paths::local_folder;

/// How long a new tree is protected from eviction before an agent refers to it. This is enough: the
/// client starts its agent at once, and the node pins the trees of new agents every five seconds.
const UNOWNED_TTL: Duration = Duration::from_secs(15);

/// Combines `tree`, `files` and `paths`; a later file replaces an earlier file of the same path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct PackAgentFiles {
    /// Stored files that the program has already.
    pub tree: Option<ContentId>,
    pub files: Vec<SpecFile>,
    pub paths: Vec<PackedPath>,
}

/// A file or folder on this computer, and the name under which the program will see it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct PackedPath {
    pub path: String,
    /// Name in the working folder; an empty name puts the contents of a folder there.
    pub name: String,
}

/// Values for `runtime.files` and `runtime.tree`. Small files are embedded in the specification;
/// large ones stay in the content store, and are referred to by `tree`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct PackedFiles {
    pub files: Vec<SpecFile>,
    pub tree: Option<ContentId>,
}

pub(super) async fn pack(control: &Control, request: PackAgentFiles) -> ApiResult<PackedFiles> {
    let PackAgentFiles { tree, files, paths } = request;
    let mut sources = Vec::new();
    for PackedPath { path, name } in paths {
        sources.push((local_folder(&path)?, name));
    }

    let content = &control.node.parts.content;
    let guard = content.store().guard();
    if let Some(tree) = tree {
        let known_providers = [];
        content.fetch(tree, &known_providers).await?;
    }

    let (id, small_files) = content
        .run(move |store| {
            let mut id = store.add_files(tree, &files)?;
            for (path, name) in &sources {
                id = store.add_path(id, path, name)?;
            }
            Ok((id, store.spec_files(id)?))
        })
        .await?;
    if let Some(files) = small_files {
        return Ok(PackedFiles { files, tree: None });
    }

    // No agent refers to the tree yet, so only the guard keeps it from being evicted.
    content.provide(id);
    control.node.parts.tasks.spawn(async move {
        sleep(UNOWNED_TTL).await;
        drop(guard);
    });

    Ok(PackedFiles { files: Vec::new(), tree: Some(id) })
}

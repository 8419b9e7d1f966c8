//! Commands that copy models between computers.
//!
//! The receiving computer drives a copy and knows its progress. These commands only choose the
//! possible sources, and pass the request on to the receiver.

use std::path::Path;

use covey_types::NodeId;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiError, ApiResult, Control, ErrorCode, ListModelCopies, ListModels, model};
use crate::model_copies::{CancelCopyQuery, CopiesQuery, CopySource, SourceItem, StartCopyQuery};
pub use crate::model_copies::{ModelCopyState, ModelCopyView};

/// Starts copying a model from a shared Ollama or llama.cpp server. Repeating the request resumes a
/// copy that has failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct CopyModel {
    /// Name as in `model.list`; the tag `:latest` may be omitted.
    pub model: String,
    /// Source; default: the first computer that can send the model.
    pub from: Option<NodeId>,
    /// Receiver; default: this computer.
    pub to: Option<NodeId>,
}

/// Starts to copy a GGUF file of this computer, with all parts of a split model.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct CopyModelFile {
    /// Absolute path.
    pub path: String,
    pub to: NodeId,
}

/// Cancels a copy, and removes it from the list. A model that was copied completely is kept.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct CancelModelCopy {
    /// Name as in `model.copies`.
    pub model: String,
    /// Receiver; default: this computer.
    #[ts(optional)]
    pub to: Option<NodeId>,
}

/// Copies of models, as their receivers report them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ModelCopyList {
    pub copies: Vec<ModelCopyView>,
    /// Computers that have answered. Copies to any other computer are missing from the list.
    pub nodes: Vec<NodeId>,
}

pub(super) async fn copy(control: &Control, request: CopyModel) -> ApiResult<ModelCopyView> {
    let CopyModel { model: name, from, to } = request;
    let to = to.unwrap_or_else(|| control.node.id());

    let mut sources = find_sources(control, &name, from).await?;
    if sources.is_empty() {
        let place = if from.is_some() { " on the sending computer" } else { "" };
        return Err(rejection(format!("no reachable server{place} has the model {name}")));
    }

    sources.retain(|source| source.node != to);
    if sources.is_empty() {
        return Err(rejection(format!("the receiving computer has {name} already")));
    }

    start(control, to, sources).await
}

/// Returns the reachable servers that have the model `name`, on the node `from` if one is given.
async fn find_sources(
    control: &Control,
    name: &str,
    from: Option<NodeId>,
) -> ApiResult<Vec<CopySource>> {
    let tagged_name = format!("{name}:latest");
    let catalog = model::list(control, ListModels {}).await?;

    let mut sources = Vec::new();
    for row in catalog.models {
        // A hosted API has no files that could be copied.
        let has_files = !row.is_hosted && (row.model == name || row.model == tagged_name);

        if has_files
            && let Some(node) = row.node
            && from.is_none_or(|from| from == node)
        {
            let item = SourceItem::Served { agent: row.agent, model: row.model };
            sources.push(CopySource { node, item });
        }
    }

    Ok(sources)
}

pub(super) async fn copy_file(
    control: &Control,
    request: CopyModelFile,
) -> ApiResult<ModelCopyView> {
    let CopyModelFile { path, to } = request;
    let node = control.node.id();
    if !Path::new(&path).is_absolute() {
        let reason = "the file needs an absolute path".to_owned();
        return Err(ErrorCode::BadArguments { reason }.into());
    }
    if to == node {
        return Err(rejection("the file is on the receiving computer already".to_owned()));
    }

    // The receiver may read the file only after this node has offered it.
    let copies = &control.node.parts.model_copies;
    copies
        .offer(to, path.clone())
        .await
        .map_err(|error| rejection(error.to_string()))?;

    start(control, to, vec![CopySource { node, item: SourceItem::File { path } }]).await
}

pub(super) async fn list(control: &Control, _: ListModelCopies) -> ApiResult<ModelCopyList> {
    let parts = &control.node.parts;
    let mut list =
        ModelCopyList { copies: parts.model_copies.views(), nodes: vec![control.node.id()] };

    for (node, copies) in parts.rpc.query_all(&parts.rpc.peers(), &CopiesQuery).await {
        if let Some(copies) = copies {
            list.nodes.push(node);
            list.copies.extend(copies.into_iter().filter(|copy| copy.to == node));
        }
    }

    Ok(list)
}

pub(super) async fn cancel(control: &Control, request: CancelModelCopy) -> ApiResult<()> {
    let to = request.to.unwrap_or_else(|| control.node.id());
    let query = CancelCopyQuery { model: request.model };
    let response = control
        .node
        .parts
        .rpc
        .query(to, &query)
        .await
        .ok_or_else(no_response_error)?;
    response.map_err(|error| rejection(error.to_string()))
}

/// Asks the receiver `to` to fetch a model from one of `sources`.
async fn start(
    control: &Control,
    to: NodeId,
    sources: Vec<CopySource>,
) -> ApiResult<ModelCopyView> {
    let query = StartCopyQuery { sources };
    let response = control
        .node
        .parts
        .rpc
        .query(to, &query)
        .await
        .ok_or_else(no_response_error)?;
    response.map_err(|error| rejection(error.to_string()))
}

fn no_response_error() -> ApiError {
    rejection("the receiving computer does not answer".to_owned())
}

fn rejection(reason: String) -> ApiError {
    ErrorCode::CopyRejected { reason }.into()
}

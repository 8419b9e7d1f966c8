//! Messages about copies of models.
//!
//! Up to three members take part in a copy. The *requester* starts, lists and cancels it by queries
//! to the *receiver*. The receiver reads the files through a tunnel to the *source*, which has the
//! model.

use std::time::Duration;

use covey_types::{Name, NodeId, certificate::Role};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{base::tunnel::TunnelRequest, rpc::PeerQuery};

/// Time after which a silent tunnel counts as broken. A disk that has to spin up takes ten seconds.
pub(super) const SILENCE_TIMEOUT: Duration = Duration::from_secs(30);

/// Copy of a model to one computer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ModelCopyView {
    /// Name of the model, or of the file. A receiver has one copy for each name.
    pub model: String,
    pub from: NodeId,
    pub to: NodeId,
    pub state: ModelCopyState,
    pub done_bytes: u64,
    pub total_bytes: u64,
    /// Cause of the states `waiting` and `failed`, as a fragment of a sentence.
    pub reason: Option<String>,
    /// Path of a complete GGUF file on the receiver, or of the first part of a split model.
    pub path: Option<String>,
}

/// State of a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ModelCopyState {
    /// The receiver works on an earlier copy.
    Queued,
    /// The receiver reads or verifies the model.
    Copying,
    /// The copy was interrupted, and continues by itself.
    Waiting,
    /// The receiver has the model.
    Done,
    /// The copy has failed. Repeating the request resumes it with the bytes that have arrived.
    Failed,
}

/// Reason why a copy does not continue, as a fragment of a sentence. The bytes so far are kept.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub(crate) enum CopyError {
    /// A computer or a server is unreachable; a later attempt may succeed.
    #[error("{0}")]
    Interrupted(String),
    /// A person has to remove the cause.
    #[error("{0}")]
    Refused(String),
}

impl CopyError {
    pub(super) fn interrupted(reason: &str) -> Self {
        Self::Interrupted(reason.to_owned())
    }

    pub(super) fn refused(reason: &str) -> Self {
        Self::Refused(reason.to_owned())
    }
}

/// Origin of a copy: the member to read from, and the model to ask it for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CopySource {
    pub(crate) node: NodeId,
    pub(crate) item: SourceItem,
}

/// Tells the source which of its models to send.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum SourceItem {
    /// Model of a shared server, under the name that the server lists.
    Served { agent: Name, model: String },
    /// GGUF file at an absolute path.
    File { path: String },
}

impl SourceItem {
    /// Returns the name of the model or file, which identifies the copy in the receiver's queue.
    pub(super) fn name(&self) -> &str {
        match self {
            Self::Served { model, .. } => model,
            Self::File { path } => path.rsplit(['/', '\\']).next().unwrap_or(path),
        }
    }
}

/// Request for the files of a model.
///
/// The response is a [`ListingResponse`]. After a listing, the receiver sends any number of
/// [`FileRequest`], each after the response to the previous request.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ModelFilesRequest(pub(super) SourceItem);

impl TunnelRequest for ModelFilesRequest {
    const NAME: &'static str = "model_files";
    const ROLE: Role = Role::Worker;
}

/// First message of a source.
pub(crate) type ListingResponse = Result<ModelListing, CopyError>;

/// Contents of a model.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum ModelListing {
    /// Model of Ollama. The names of its files are the digests in the manifest.
    Ollama { manifest: String },
    /// GGUF file, or the parts of a split model.
    Gguf(Vec<GgufFile>),
}

/// File of a GGUF model.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GgufFile {
    pub(super) name: String,
    /// Size in bytes.
    pub(super) size: u64,
    /// Time of the last change, in microseconds since the Unix epoch.
    pub(super) modified_us: u64,
}

/// Request for a part of a listed file. A source that cannot answer closes the tunnel.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum FileRequest {
    /// The response is the bytes themselves.
    Read(FileRange),
    /// The response is a message with the BLAKE3 hash of the bytes.
    Checksum(FileRange),
}

/// Part of a file, in bytes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct FileRange {
    pub(super) name: String,
    pub(super) offset: u64,
    pub(super) length: u64,
}

/// Request to copy a model from the first of `sources` that can send it.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct StartCopyQuery {
    pub(crate) sources: Vec<CopySource>,
}

impl PeerQuery for StartCopyQuery {
    const NAME: &'static str = "start_model_copy";
    const ROLE: Role = Role::Operator;
    /// Covers the receiver's search for a source, and a write to its disk.
    const TIMEOUT: Duration = Duration::from_secs(30);
    type Response = Result<ModelCopyView, CopyError>;
}

/// Request to end a copy, and to forget it.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct CancelCopyQuery {
    pub(crate) model: String,
}

impl PeerQuery for CancelCopyQuery {
    const NAME: &'static str = "cancel_model_copy";
    const ROLE: Role = Role::Operator;
    /// Covers a write to a disk that a copy keeps busy.
    const TIMEOUT: Duration = Duration::from_secs(8);
    type Response = Result<(), CopyError>;
}

/// Query for the copies that a member receives.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct CopiesQuery;

impl PeerQuery for CopiesQuery {
    const NAME: &'static str = "model_copies";
    const ROLE: Role = Role::Observer;
    /// Allows for a round trip while a copy saturates the link.
    const TIMEOUT: Duration = Duration::from_secs(2);
    type Response = Vec<ModelCopyView>;
}

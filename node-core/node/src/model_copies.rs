//! Copies of models between members: models of Ollama, and GGUF files.
//!
//! The *source* is the member that has the model, and the *receiver* is the member that gets it.
//! The receiver keeps a queue of copies, and reads each model through tunnels to its source. The
//! bytes go straight from the source's file to their destination, and bypass the blob store.
//!
//! # Invariants
//!
//! - **K1 Verified.** A model gets its name only after all its bytes were checked against hashes.
//! - **K2 No replacement.** A copy never changes a model or a file that the receiver has.
//! - **K3 Only models.** A source sends two kinds of files and no others: the model files of a
//!   shared server, and GGUF files that a person has explicitly offered to the receiver.

#[cfg(any(test, feature = "fuzz"))]
mod fuzz;
mod gguf;
mod layers;
mod message;
mod pull;
mod queue;
mod reader;
mod registry;
mod runner;
mod server;
mod source;
#[cfg(test)]
mod tests;

use std::{future::ready, path::Path};

pub(crate) use self::message::{
    CancelCopyQuery, CopiesQuery, CopySource, ModelFilesRequest, SourceItem, StartCopyQuery,
};
pub use self::message::{ModelCopyState, ModelCopyView};
pub(crate) use self::queue::CopyQueue;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) use self::{
    fuzz::{SEEDS, check_parsers},
    message::{FileRequest, ListingResponse},
};
use crate::{base::Base, rpc::NodeRpc};

/// Lets other members read this node's models, and resumes any copies left from the last run.
pub(crate) fn start(base: &Base, rpc: &NodeRpc, data_dir: &Path) -> CopyQueue {
    let queue = CopyQueue::open(data_dir.join("model-copies.json"), data_dir.join("models"));

    // As a source, this node sends its models to other members.
    let host = base.host.clone();
    let offers = queue.clone();
    base.tunnels.register(move |from, ModelFilesRequest(item), tunnel| {
        source::serve(host.clone(), offers.clone(), from, item, tunnel)
    });

    // As a receiver, it works through its queue, in which members start, list and cancel copies.
    let receiver = runner::CopyRunner::new(base, queue.clone());
    base.supervise_with("model copies", receiver.clone(), runner::run);
    rpc.register(move |from, query: StartCopyQuery| {
        let receiver = receiver.clone();
        async move { Some(receiver.accept(from, query.sources).await) }
    });

    let queue_for_list = queue.clone();
    rpc.register(move |_, CopiesQuery| ready(Some(queue_for_list.views())));

    let queue_for_cancel = queue.clone();
    rpc.register(move |_, CancelCopyQuery { model }| {
        let queue = queue_for_cancel.clone();
        async move { Some(queue.remove(&model).await) }
    });

    queue
}

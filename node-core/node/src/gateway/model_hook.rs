//! All that the node asks of the extension for language models and MCP, `covey-models`.
//!
//! The extension fills the [`ModelSlot`] before the node serves anybody. While the slot is empty,
//! the node knows no model, and refuses requests to models. The filter in front of model servers
//! (invariant G5) does not depend on it.

use std::{
    collections::BTreeMap,
    fmt::Debug,
    mem,
    sync::{Arc, OnceLock},
};

use axum::{extract::Request, response::Response};
use covey_cluster_logic::sessions::{ParticipantAnswer, SessionRequest};
use covey_types::{Name, account::Account};
use futures::future::BoxFuture;
use tokio::sync::watch;

use super::{ClientSource, Downstream, Gateway, Spread};

/// Calls from the node into the extension.
///
/// The gateway owns the hook, so the hook must not own a gateway: neither would ever be freed.
pub trait ModelHook: Debug + Send + Sync {
    /// Answers a request to the models, after checking the client's origin and key.
    fn serve<'a>(
        &'a self,
        gateway: &'a Gateway,
        request: Request,
        client: &'a Downstream,
        source: ClientSource,
    ) -> BoxFuture<'a, Response>;

    /// Asks a model for its response in a session. Dropping the future ends the work of the server.
    fn answer<'a>(
        &'a self,
        gateway: &'a Gateway,
        turn: ModelTurn,
        participant: &'a Name,
        subject: &'a str,
    ) -> BoxFuture<'a, ParticipantAnswer>;

    /// Returns the models that can be reserved.
    fn own_models(&self) -> Vec<OwnModel>;

    /// Returns the models that `session.ask` may choose, the best first.
    fn chat_models(&self) -> Vec<OwnModel>;

    /// Returns the usage of each model server by the programs on this node.
    fn traffic(&self) -> BTreeMap<Name, ModelTraffic>;

    /// Returns the metrics of models, in the text format of Prometheus.
    fn prometheus(&self) -> String;

    /// Returns the number of tools of each MCP server that has listed them.
    fn tool_counts(&self) -> BTreeMap<Name, u32>;
}

/// Place of the [`ModelHook`] of a node; clones share it.
#[derive(Clone, Debug, Default)]
pub struct ModelSlot {
    hook: Arc<OnceLock<Box<dyn ModelHook>>>,
    /// `true` while this node offers the models to the devices of the local network.
    pub(super) serves_devices: watch::Sender<bool>,
}

/// Model of a server that runs in the cluster, as opposed to a hosted API.
#[derive(Debug)]
pub struct OwnModel {
    pub agent: Name,
    /// Name of the model on that server.
    pub id: String,
}

/// Request to one model in one round of a session.
#[derive(Debug)]
pub struct ModelTurn {
    /// Shared by the models of the round, which then prefer distinct computers.
    pub spread: Spread,
    /// Account that started the session. It decides which reserved models the chat may use.
    pub account: Account,
    pub model: String,
    pub request: SessionRequest,
    /// This model's share of the session's budget, for prompt and answer together.
    pub max_tokens: Option<u64>,
    /// Maximum length of the response in bytes.
    pub max_answer_len: usize,
}

/// Use of a model server since the start of this node.
#[derive(Clone, Copy, Debug, Default)]
pub struct ModelTraffic {
    /// Requests in flight.
    pub in_flight: u32,
    pub output_tokens: u64,
    /// Time in which the server wrote those tokens.
    pub output_ms: u64,
}

impl ModelSlot {
    /// Reason of a refusal while the slot is empty.
    pub(crate) const ABSENT: &str = "this node was started without language models";

    /// Installs the hook. Later calls have no effect.
    pub fn fill(&self, hook: Box<dyn ModelHook>) {
        self.hook.get_or_init(|| hook);
    }

    /// Sets whether the models need the port for the devices of the local network.
    pub fn set_serves_devices(&self, is_needed: bool) {
        self.serves_devices
            .send_if_modified(|previous| mem::replace(previous, is_needed) != is_needed);
    }

    /// Returns the hook; `None` on a node without the extension.
    pub(crate) fn get(&self) -> Option<&dyn ModelHook> {
        self.hook.get().map(Box::as_ref)
    }

    /// Reads from the hook. The result is empty on a node without the extension.
    pub(crate) fn read<T: Default>(&self, read: impl FnOnce(&dyn ModelHook) -> T) -> T {
        self.get().map(read).unwrap_or_default()
    }
}

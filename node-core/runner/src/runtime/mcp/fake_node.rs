//! Stand-in for the node in the MCP tests. The test plays the person who answers its questions.

use std::path::PathBuf;

use bytes::Bytes;
use covey_types::{
    ContentId, Name, NodeId,
    agent::DataStart,
    secret::{SecretName, SecretValue},
    trace::TraceContext,
};
use futures::future::{BoxFuture, pending, ready};
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

use crate::node_api::{
    AgentIdentity, AgentSecrets, FetchError, HostQuestion, NodeApi, NodeApiResult,
};

/// Node whose secrets all have the value `horse`.
#[derive(Debug, Default)]
pub(super) struct FakeNode {
    /// Open questions, the oldest first, each with the channel for its answer.
    questions: Mutex<Vec<(HostQuestion, oneshot::Sender<String>)>>,
    asked: Notify,
    /// Stored OAuth sign-in.
    pub(super) tokens: Mutex<Option<SecretValue>>,
}

impl FakeNode {
    /// Waits for a question, answers it, and returns the question.
    pub(super) async fn answer(&self, reply: impl FnOnce(&HostQuestion) -> String) -> HostQuestion {
        self.asked.notified().await;
        let (question, sender) = self.questions.lock().remove(0);
        sender.send(reply(&question)).unwrap();
        question
    }
}

impl NodeApi for FakeNode {
    fn request(
        &self,
        _: AgentIdentity,
        _: &str,
        _: Bytes,
        _: Option<TraceContext>,
    ) -> BoxFuture<'_, NodeApiResult> {
        Box::pin(pending())
    }

    fn secrets(&self, names: Vec<SecretName>) -> BoxFuture<'_, Result<AgentSecrets, String>> {
        let secrets: AgentSecrets = names
            .into_iter()
            .map(|name| (name, SecretValue::new("horse".to_owned()).unwrap()))
            .collect();
        Box::pin(ready(Ok(secrets)))
    }

    fn stopped_services(&self, _: Name) -> BoxFuture<'_, Vec<String>> {
        Box::pin(async { Vec::new() })
    }

    fn newest_data(&self, _: Name) -> BoxFuture<'_, Option<DataStart>> {
        Box::pin(pending())
    }

    fn fetch(&self, _: ContentId, _: Vec<NodeId>) -> BoxFuture<'_, Result<(), FetchError>> {
        Box::pin(pending())
    }

    fn files(&self, _: ContentId, _: PathBuf) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(pending())
    }

    fn ask(&self, question: HostQuestion) -> BoxFuture<'_, Result<Option<String>, String>> {
        let (sender, answer) = oneshot::channel();
        self.questions.lock().push((question, sender));
        self.asked.notify_one();
        Box::pin(async move { Ok(answer.await.ok()) })
    }

    fn sign_in(&self, _: Name) -> BoxFuture<'_, Option<SecretValue>> {
        Box::pin(ready(self.tokens.lock().clone()))
    }

    fn store_sign_in(&self, _: Name, tokens: SecretValue) -> BoxFuture<'_, Result<(), String>> {
        *self.tokens.lock() = Some(tokens);
        Box::pin(ready(Ok(())))
    }
}

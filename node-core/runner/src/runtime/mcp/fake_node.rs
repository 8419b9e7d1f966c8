//! Stand-in for the node in the MCP tests. The test plays the person who answers its questions.

use std::path::PathBuf;

use bytes::Bytes;
use covey_types::{
    ContentId, Name, NodeId, agent::DataStart, secret::SecretName, trace::TraceContext,
};
use futures::future::{BoxFuture, pending};
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

use crate::node_api::{
    AgentIdentity, AgentSecrets, FetchError, HostQuestion, NodeApi, NodeApiResult,
};

/// Node that only asks questions.
#[derive(Debug, Default)]
pub(super) struct FakeNode {
    /// Open questions, the oldest first, each with the channel for its answer.
    questions: Mutex<Vec<(HostQuestion, oneshot::Sender<String>)>>,
    asked: Notify,
}

impl FakeNode {
    /// Waits for a question, answers it, and returns the question.
    pub(super) async fn answer(&self, reply: &str) -> HostQuestion {
        self.asked.notified().await;
        let (question, sender) = self.questions.lock().remove(0);
        sender.send(reply.to_owned()).unwrap();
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

    fn secrets(&self, _: Vec<SecretName>) -> BoxFuture<'_, Result<AgentSecrets, String>> {
        Box::pin(pending())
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
}

//! Answers the node when its gateway, sessions and metrics need models or MCP servers.

use std::collections::BTreeMap;

use axum::{extract::Request, response::Response};
use covey_cluster_logic::sessions::ParticipantAnswer;
use covey_node::{
    base::requests::RequestQueue,
    driver::ProblemSource,
    gateway::{ClientSource, Downstream, Gateway, ModelHook, ModelTraffic, ModelTurn, OwnModel},
    settings::NodeSettings,
};
use covey_node_logic::problems::{ProblemKind, ProblemView, Remedy};
use covey_types::{Name, NodeId, alert::Subject};
use futures::future::BoxFuture;
use tokio::sync::watch;

use crate::{
    mcp::{McpList, ServerLists},
    proxy::ModelProxy,
    registry::{Models, prometheus_text},
    sessions::{self, ModelCall},
};

/// Parts of the extension that the gateway may own, because none of them owns a gateway.
#[derive(Debug)]
pub(crate) struct Hook {
    pub(crate) models: Models,
    pub(crate) mcp_lists: watch::Receiver<ServerLists>,
    pub(crate) requests: RequestQueue,
    pub(crate) settings: NodeSettings,
}

impl Hook {
    /// Returns a proxy that sends its requests through `gateway`.
    pub(crate) fn proxy(&self, gateway: &Gateway) -> ModelProxy {
        ModelProxy {
            gateway: gateway.clone(),
            models: self.models.clone(),
            requests: self.requests.clone(),
            settings: self.settings.clone(),
        }
    }
}

impl ModelHook for Hook {
    fn serve<'a>(
        &'a self,
        gateway: &'a Gateway,
        request: Request,
        client: &'a Downstream,
        source: ClientSource,
    ) -> BoxFuture<'a, Response> {
        let proxy = self.proxy(gateway);
        Box::pin(async move { proxy.serve_model_client(request, client, source).await })
    }

    fn answer<'a>(
        &'a self,
        gateway: &'a Gateway,
        turn: ModelTurn,
        participant: &'a Name,
        subject: &'a str,
    ) -> BoxFuture<'a, ParticipantAnswer> {
        let call = ModelCall { proxy: self.proxy(gateway), turn };
        Box::pin(async move { call.answer(participant, subject).await })
    }

    fn own_models(&self) -> Vec<OwnModel> {
        self.models.own_models()
    }

    fn chat_models(&self) -> Vec<OwnModel> {
        sessions::chat_models(&self.models)
    }

    fn traffic(&self) -> BTreeMap<Name, ModelTraffic> {
        let mut servers = BTreeMap::<Name, ModelTraffic>::new();
        for (user, usage) in self.models.report().uses {
            let sum = servers.entry(user.agent).or_default();
            sum.in_flight = sum.in_flight.saturating_add(usage.in_flight);
            sum.output_tokens = sum.output_tokens.saturating_add(usage.output_tokens);
            sum.output_ms = sum.output_ms.saturating_add(usage.output_ms);
        }
        servers
    }

    fn prometheus(&self) -> String {
        prometheus_text(&self.models.report().uses)
    }

    fn tool_counts(&self) -> BTreeMap<Name, u32> {
        let servers = self.mcp_lists.borrow();

        let mut counts = BTreeMap::new();
        for (agent, lists) in servers.iter() {
            if let Some(tools) = lists.get(&McpList::Tools)
                && let Ok(count) = u32::try_from(tools.len())
            {
                counts.insert(agent.clone(), count);
            }
        }

        counts
    }
}

/// Reports that the names of the local models cannot be saved.
#[derive(Debug)]
pub(crate) struct SaveProblem {
    pub(crate) me: NodeId,
    pub(crate) models: Models,
}

impl ProblemSource for SaveProblem {
    fn problems(&self) -> Vec<ProblemView> {
        let Some(error) = self.models.save_error() else {
            return Vec::new();
        };

        let text = format!("Cannot save the list of models: {error}");
        let detail = "Free some space, or repair the disk. After a restart before then, a hosted \
                      API may get the prompts for a local model of the same name.";
        let problem = ProblemView::new(ProblemKind::OperationFailed, Subject::Node(self.me), text);
        let remedy = Remedy::view_this_node(self.me);
        vec![problem.detail(detail.to_owned()).remedy(remedy)]
    }
}

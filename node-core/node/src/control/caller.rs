//! Identity on whose behalf a command runs: the user of this node, or an agent.

use std::sync::Arc;

use covey_core::{Command, CommandOutcome, Node};
use covey_host::AgentIdentity;
use covey_store::Store;
use covey_types::{Name, trace::TraceContext};

use super::{ApiResult, ErrorCode};
use crate::{
    NodeHandle, Views,
    decide::market::{Market, TradingParty},
    handle::{ScopedPrimitives, SessionClient, TaskClient},
    observe::monitor::Monitor,
    settings::NodeSettings,
    work::messages::Messages,
};

/// User of this node, or an agent that runs here, with the clients for the commands that both may
/// execute. Cheap to clone, and does not keep the node running.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    pub(super) party: TradingParty,
    pub(super) primitives: ScopedPrimitives,
    pub(super) market: Market,
    pub(super) session_client: SessionClient,
    pub(super) task_client: TaskClient,
    pub(super) store: Store,
    pub(super) monitor: Monitor,
    /// Source of default leases and timeouts.
    pub(super) settings: NodeSettings,
    /// Trace context of the call that the agent handles.
    pub(super) trace: Option<TraceContext>,
}

impl Caller {
    /// Creates the caller for the user of `node`.
    pub(super) fn user(node: &NodeHandle) -> Self {
        Self {
            party: TradingParty::Owner,
            primitives: node.scoped_primitives(),
            market: node.market(),
            session_client: node.session_client(),
            task_client: node.task_client(),
            store: node.parts.store.clone(),
            monitor: node.parts.monitor.clone(),
            settings: node.settings().clone(),
            trace: None,
        }
    }

    /// Creates the caller for an agent of the same node.
    pub(super) fn for_agent(&self, agent: AgentIdentity) -> Self {
        let primitives = self.primitives.for_agent(agent.name.clone());
        Self { party: TradingParty::Agent(agent), primitives, ..self.clone() }
    }

    /// Returns the agent; `None` for the user of the node.
    pub(super) fn agent(&self) -> Option<&AgentIdentity> {
        match &self.party {
            TradingParty::Owner => None,
            TradingParty::Agent(agent) => Some(agent),
        }
    }

    /// Returns the name under which a request is made. An agent acts under its own name, and may omit
    /// the name.
    ///
    /// # Errors
    ///
    /// [`ErrorCode::BadArguments`] if an agent states another name.
    pub(super) fn acting_name(&self, requested_name: Option<Name>) -> ApiResult<Option<Name>> {
        match (self.agent(), requested_name) {
            (None, requested_name) => Ok(requested_name),
            (Some(agent), Some(requested_name)) if requested_name != agent.name => {
                let reason = format!("an agent acts under its own name, {}", agent.name);
                Err(ErrorCode::BadArguments { reason }.into())
            }
            (Some(agent), _) => Ok(Some(agent.name.clone())),
        }
    }

    /// Returns the local agent that a request refers to: the calling agent, or for a user the agent
    /// with the requested name.
    ///
    /// # Errors
    ///
    /// [`ErrorCode::BadArguments`] without a name, or if an agent states another name;
    /// [`ErrorCode::NotRunningHere`].
    pub(super) fn local_agent(&self, requested_name: Option<Name>) -> ApiResult<AgentIdentity> {
        let name = self.acting_name(requested_name)?;
        if let Some(agent) = self.agent() {
            return Ok(agent.clone());
        }
        let reason = || "state the name of an agent that runs on this node".to_owned();
        let name = name.ok_or_else(|| ErrorCode::BadArguments { reason: reason() })?;
        let mut active_agents = self.messages().host().active_agents().into_iter();
        let identity = active_agents.find(|agent| agent.name == name);
        identity.ok_or_else(|| ErrorCode::NotRunningHere { name }.into())
    }

    /// Returns the current views of the node.
    pub(super) async fn view_now(&self) -> ApiResult<Arc<Views>> {
        Ok(self.messages().request_queue().view_now().await?)
    }

    /// Runs `reader` on the node between two steps.
    pub(super) async fn read<T: Send + 'static>(
        &self,
        reader: impl FnOnce(&Node) -> T + Send + 'static,
    ) -> ApiResult<T> {
        Ok(self.messages().request_queue().read(reader).await?)
    }

    /// Executes a command. The actor is the user of this node, or for an agent the agent's owner,
    /// whose role then applies.
    pub(super) async fn command(&self, command: Command) -> ApiResult<CommandOutcome> {
        let actor = match self.agent() {
            None => self.messages().node(),
            Some(AgentIdentity { name, .. }) => {
                let agent = name.clone();
                let owner = self.read(move |node| node.agent_owner(&agent)).await?;
                owner.ok_or_else(|| ErrorCode::UnknownAgent { name: name.clone() })?
            }
        };
        Ok(self.messages().request_queue().command(actor, command).await?)
    }

    /// Returns the messaging interface.
    pub(super) fn messages(&self) -> &Messages {
        self.session_client.messages()
    }
}

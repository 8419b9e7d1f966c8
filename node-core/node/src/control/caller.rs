//! Identity on whose behalf a command runs: the user of this node, an agent, or a job.
//!
//! An agent can send a request in two ways: by writing it to its standard output, or by calling the
//! control interface with its access token, as a job does too. A *program* is an agent or job that
//! uses the second way. Handlers that take a `Caller` serve people and programs alike.

use std::sync::Arc;

use covey_database::Store;
use covey_node_logic::{Command, CommandOutcome, Node};
use covey_runner::{AgentIdentity, JobIdentity, MeasuredWait, ProgramIdentity};
use covey_types::{Name, NodeId, trace::TraceContext};
use tokio::sync::watch;

use super::{ApiResult, ErrorCode};
use crate::{
    NodeHandle, Views,
    auctions::{Market, TradingParty},
    handle::{ScopedPrimitives, SessionClient, TaskClient},
    https::DeviceRole,
    messages::Messages,
    observe::metrics::Monitor,
    rpc::CallOrigin,
    settings::NodeSettings,
};

/// Sender of a request: the user of this node, or an agent or job that runs here.
///
/// It also holds the clients that the handlers need. It is cheap to clone and, unlike `Control`,
/// does not keep the node running.
#[derive(Clone, Debug)]
pub struct Caller {
    /// Party for which the caller trades on the market: an agent, or the owner of the node.
    pub(super) party: TradingParty,
    /// The program whose access token came with the request. `None` for the user, and for a request
    /// that an agent wrote to its standard output.
    pub(crate) program: Option<ProgramIdentity>,
    /// Paired device from which the user sends the request, with its role.
    pub(super) device: Option<(Name, DeviceRole)>,
    /// Admin that sends the request from another computer.
    pub(super) remote_admin: Option<NodeId>,
    /// Access to locks, counters, variables and the other coordination primitives.
    pub(crate) primitives: ScopedPrimitives,
    pub(super) market: Market,
    pub(super) session_client: SessionClient,
    pub(crate) task_client: TaskClient,
    pub(super) store: Store,
    pub(super) monitor: Monitor,
    /// Source of default leases and timeouts.
    pub(super) settings: NodeSettings,
    /// Receiver that wakes at each change of the name registry.
    pub(super) name_changes: watch::Receiver<u64>,
    /// Trace context of the call that the agent handles.
    pub(super) trace: Option<TraceContext>,
}

impl Caller {
    /// Creates the caller for the user of `node`.
    pub(super) fn user(node: &NodeHandle) -> Self {
        Self {
            party: TradingParty::Owner,
            program: None,
            device: None,
            remote_admin: None,
            primitives: node.scoped_primitives(),
            market: node.market(),
            session_client: node.session_client(),
            task_client: node.task_client(),
            store: node.parts.store.clone(),
            monitor: node.parts.monitor.clone(),
            settings: node.settings().clone(),
            name_changes: node.name_changes(),
            trace: None,
        }
    }

    /// Creates the caller for an agent of the same node.
    pub(super) fn for_agent(&self, agent: AgentIdentity) -> Self {
        let primitives = self.primitives.for_agent(agent.name.clone());
        Self { party: TradingParty::Agent(agent), primitives, ..self.clone() }
    }

    /// Creates the caller for a program of the same node that has shown its access token.
    pub(super) fn for_program(&self, program: ProgramIdentity) -> Self {
        let caller = match &program {
            ProgramIdentity::Agent(agent) => self.for_agent(agent.clone()),
            ProgramIdentity::Job(_) => self.clone(),
        };
        Self { program: Some(program), ..caller }
    }

    /// Returns the name of the agent or job; `None` for the user of the node.
    pub(super) fn name(&self) -> Option<Name> {
        match self.agent() {
            Some(agent) => Some(agent.name.clone()),
            None => self.job().map(|job| Name::from_job(job.id)),
        }
    }

    /// Returns `true` for an admin that sends the request from another computer.
    #[must_use]
    pub fn is_remote_admin(&self) -> bool {
        self.remote_admin.is_some()
    }

    /// Returns `true` for the person at this computer: not a program, an admin at another
    /// computer, or a paired device with fewer rights.
    pub(super) fn is_own_user(&self) -> bool {
        self.name().is_none() && !self.is_restricted_device() && self.remote_admin.is_none()
    }

    /// Returns the job; `None` for an agent, and for the user of the node.
    pub(crate) fn job(&self) -> Option<&JobIdentity> {
        match &self.program {
            Some(ProgramIdentity::Job(job)) => Some(job),
            _ => None,
        }
    }

    /// Returns the agent; `None` for a job, and for the user of the node.
    pub(super) fn agent(&self) -> Option<&AgentIdentity> {
        match &self.party {
            TradingParty::Owner => None,
            TradingParty::Agent(agent) => Some(agent),
        }
    }

    /// Returns the party for which the caller's calls are counted.
    pub(super) fn origin(&self) -> CallOrigin {
        let node = self.messages().node();
        match self.agent() {
            Some(agent) => CallOrigin::Agent(agent.name.clone()),
            None if self.job().is_some() => CallOrigin::Jobs(node),
            None => CallOrigin::Client(node),
        }
    }

    /// Records that the calling agent waits for others, until the result is dropped. The call graph
    /// does not count that time as the agent's own.
    pub(super) fn begin_wait(&self) -> Option<MeasuredWait> {
        self.messages().host().begin_wait(&self.agent()?.name)
    }

    /// Returns the name under which a request is made. An agent or job acts under its own name, and
    /// may omit the name.
    ///
    /// # Errors
    ///
    /// [`ErrorCode::BadArguments`] if an agent or job states another name.
    pub(super) fn acting_name(&self, requested_name: Option<Name>) -> ApiResult<Option<Name>> {
        let Some(name) = self.name() else {
            return Ok(requested_name);
        };

        if requested_name.is_some_and(|requested| requested != name) {
            let reason = format!("a program acts under its own name, {name}");
            return Err(ErrorCode::BadArguments { reason }.into());
        }

        Ok(Some(name))
    }

    /// Returns the session that holds a lease or waits at a barrier; `None` for a new session.
    ///
    /// Every caller may choose its session, and an agent's leases carry its name all the same.
    /// Without a choice, a request on an agent's standard output stands for the whole agent. A
    /// program gets a new session instead: a script may run several `covey` commands in parallel,
    /// which as one holder would all get the same lock at once.
    pub(super) fn holder_name(&self, requested_name: Option<Name>) -> Option<Name> {
        if self.program.is_some() {
            requested_name
        } else {
            requested_name.or_else(|| self.name())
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

        let Some(name) = name else {
            let reason = "give the name of an agent that runs on this computer".to_owned();
            return Err(ErrorCode::BadArguments { reason }.into());
        };

        let active_agents = self.messages().host().active_agents();
        active_agents
            .into_iter()
            .find(|agent| agent.name == name)
            .ok_or_else(|| ErrorCode::NotRunningHere { name }.into())
    }

    /// Returns the current views of the node.
    pub(super) async fn view_now(&self) -> ApiResult<Arc<Views>> {
        Ok(self.messages().request_queue().view_now().await?)
    }

    /// Runs `reader` on the node's state machine, between two steps of the event loop.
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

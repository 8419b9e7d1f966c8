//! Command dispatch and subscriptions, shared by all endpoints.
//!
//! An endpoint passes each request to `Control::call` or `Control::subscribe`. The functions at the
//! end of this file validate arguments that many commands have in common.

use std::{
    any::Any,
    fmt,
    sync::{Arc, Weak},
    time::Duration,
};

use covey_cluster_logic::request_key::IdempotencyKey;
use covey_node_logic::{Command, CommandOutcome};
use covey_raft::{Freshness, RaftRole};
use covey_types::certificate::Role;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::sync::watch;

use super::{
    ApiError, ApiResult, CommandEntry, ConfirmationLevel, ErrorCode, Extension, ExtensionState,
    Subscription, Topic, access::CurrentToken, caller::Caller, command::Execution, commands_with,
    demo::Demo,
};
use crate::{NodeHandle, Views, handle::WeakNodeHandle, operations::data::DataOperations};

/// Control interface of a node; cheap to clone.
#[derive(Clone, Debug)]
pub struct Control {
    pub(crate) node: NodeHandle,
    /// On whose behalf commands run: the node's user, or a program (see [`Self::for_token`]).
    pub(crate) caller: Caller,
    pub(super) data: DataOperations,
    pub(super) demo: Demo,
    /// Token of the HTTP endpoint; `None` until the endpoint is open. All clones share this slot.
    pub(crate) token: Arc<Mutex<Option<Arc<CurrentToken>>>>,
    /// Becomes `true` when a person asks this node to stop.
    stop: Arc<watch::Sender<bool>>,
    pub(crate) extensions: &'static [Extension],
    states: Arc<[ExtensionState]>,
}

/// Control interface that does not keep the node running, for a task of the node itself.
#[derive(Clone, Debug)]
pub(super) struct WeakControl {
    node: WeakNodeHandle,
    data: DataOperations,
    stop: Arc<watch::Sender<bool>>,
    extensions: &'static [Extension],
    states: Weak<[ExtensionState]>,
}

impl WeakControl {
    /// Returns the control interface, without the demo and the access token; `None` once the last
    /// one was dropped.
    pub(super) fn upgrade(&self) -> Option<Control> {
        Some(Control {
            data: self.data.clone(),
            stop: Arc::clone(&self.stop),
            extensions: self.extensions,
            states: self.states.upgrade()?,
            ..Control::new(self.node.upgrade()?)
        })
    }
}

impl Control {
    /// Creates the control interface of a `node` without extensions, and keeps the node running.
    #[must_use]
    pub fn new(node: NodeHandle) -> Self {
        Self::with_extensions(node, &[], Vec::new())
    }

    /// Creates the control interface of a node whose `extensions` have started with `states`.
    pub(crate) fn with_extensions(
        node: NodeHandle,
        extensions: &'static [Extension],
        states: Vec<ExtensionState>,
    ) -> Self {
        let caller = Caller::user(&node);
        Self {
            node,
            caller,
            data: DataOperations::default(),
            demo: Demo::default(),
            token: Arc::default(),
            stop: Arc::new(watch::Sender::new(false)),
            extensions,
            states: states.into(),
        }
    }

    pub(super) fn downgrade(&self) -> WeakControl {
        WeakControl {
            node: self.node.downgrade(),
            data: self.data.clone(),
            stop: Arc::clone(&self.stop),
            extensions: self.extensions,
            states: Arc::downgrade(&self.states),
        }
    }

    /// Returns the node.
    #[must_use]
    pub fn node(&self) -> &NodeHandle {
        &self.node
    }

    /// Returns the operations that are changing the data of agents.
    #[must_use]
    pub fn data_operations(&self) -> &DataOperations {
        &self.data
    }

    /// Returns the person or program on whose behalf commands run.
    #[must_use]
    pub fn caller(&self) -> &Caller {
        &self.caller
    }

    /// Returns the state of type `T` with which an extension has started.
    ///
    /// # Errors
    ///
    /// [`ErrorCode::Unavailable`] if the node was started without that extension.
    pub fn state<T: Any>(&self) -> ApiResult<&T> {
        self.states
            .iter()
            .find_map(|state| state.downcast_ref())
            .ok_or_else(|| {
                let reason = "this node was started without that feature".to_owned();
                ErrorCode::Unavailable { reason }.into()
            })
    }

    /// Looks up a command of the node or of one of its extensions.
    pub(super) fn entry(&self, command: &str) -> ApiResult<&'static CommandEntry> {
        commands_with(self.extensions)
            .find(|entry| entry.name == command)
            .ok_or_else(|| ErrorCode::UnknownCommand { command: command.to_owned() }.into())
    }

    /// Checks that the caller, if it is a program, may execute `command`.
    pub(crate) async fn check_command(&self, command: &str) -> ApiResult<()> {
        self.caller.check_command(self.entry(command)?).await
    }

    /// Returns the control interface with the rights of the running program that holds `token`.
    pub(crate) fn for_token(&self, token: &str) -> Option<Self> {
        let program = self.node.parts.host.token_owner(token)?;
        Some(Self { caller: self.caller.for_program(program), ..self.clone() })
    }

    /// Executes the command named `command` on behalf of this node's own user, or of a program.
    ///
    /// # Errors
    ///
    /// See [`ErrorCode`].
    pub fn call<'a>(&'a self, command: &'a str, arguments: Value) -> Execution<'a, Value> {
        Box::pin(async move {
            let entry = self.entry(command)?;
            self.caller.check_command(entry).await?;

            let error = match entry.execute(self, arguments).await {
                Ok(reply) => return Ok(reply),
                Err(error) if entry.tier == ConfirmationLevel::Read => error.for_read(),
                Err(error) => error,
            };
            Err(self.name_computers(error).await)
        })
    }

    /// Replaces the ids of members in the sentences of `error` with their names, and names the
    /// voters that a quorum lacks.
    pub async fn name_computers(&self, mut error: ApiError) -> ApiError {
        if matches!(error.cause, ErrorCode::NoQuorum { .. })
            && let Some(voters) = self.missing_voters()
        {
            error.why = format!("{} Missing: {voters}.", error.why).into();
        }

        // Most errors mention no computer, and need not wait for the views.
        if !error.why.to_lowercase().contains("computer ") {
            return error;
        }

        let Ok(views) = self.view_now().await else { return error };
        error.with_names(views.nodes.iter().map(|node| (node.id, node.name.as_str())))
    }

    /// Lists the unreachable voters, each as "computer ID"; `None` if none is known.
    fn missing_voters(&self) -> Option<String> {
        let group = self.node.consensus().group()?.view();
        let voters: Vec<String> = group
            .members
            .iter()
            .filter(|member| {
                !member.reachable && matches!(member.role, RaftRole::Voter | RaftRole::Leader)
            })
            .map(|member| format!("computer {}", member.node.short()))
            .collect();
        (!voters.is_empty()).then(|| voters.join(", "))
    }

    /// Subscribes to a topic; `id` identifies the subscription in its frames.
    ///
    /// # Errors
    ///
    /// [`ErrorCode::UnknownTopic`] for an unknown topic or invalid `params`, and
    /// [`ErrorCode::ForbiddenToDevice`] for a log.
    pub fn subscribe(&self, id: u64, topic: &str, params: Value) -> ApiResult<Subscription> {
        let topic = Topic::read(topic, params)?;
        if !self.caller.is_restricted_device() {
            return Ok(Subscription::new(self.node.clone(), id, topic));
        }

        if matches!(topic, Topic::Logs { .. }) {
            let title = self.entry("agent.logs")?.title.to_owned();
            return Err(ErrorCode::ForbiddenToDevice { title }.into());
        }
        Ok(Subscription::new(self.node.clone(), id, topic).redacted())
    }

    /// Waits for a person's request to stop this node; the caller then stops the node.
    pub async fn stop_requested(&self) {
        let mut receiver = self.stop.subscribe();
        // The error cannot occur, because `self` owns the sender.
        if receiver.wait_for(|is_requested| *is_requested).await.is_err() {
            std::future::pending::<()>().await;
        }
    }

    pub(super) fn request_stop(&self) {
        self.stop.send_replace(true);
    }

    /// Returns the current views of the node.
    ///
    /// # Errors
    ///
    /// See [`ErrorCode`].
    pub async fn view_now(&self) -> ApiResult<Arc<Views>> {
        Ok(self.node.view_now().await?)
    }

    /// Returns [`ErrorCode::Forbidden`] early if the node lacks the role.
    ///
    /// # Errors
    ///
    /// See [`ErrorCode`].
    pub async fn authorise(&self, required_role: Role) -> ApiResult<()> {
        // Every node is at least an observer, so that role needs no look at the node.
        if required_role == Role::Observer {
            return Ok(());
        }

        // The views have the role too, but rebuilding them for each command visits every agent.
        let role = self.node.read(|node| node.role_of(node.id())).await?;
        if role.is_none_or(|role| role < required_role) {
            return Err(ErrorCode::Forbidden { required_role }.into());
        }
        Ok(())
    }

    /// Executes `command` and returns its outcome.
    pub(super) async fn command(&self, command: Command) -> ApiResult<CommandOutcome> {
        Ok(self.node.command(self.node.id(), command).await?)
    }

    /// Executes a command whose only outcome is success.
    ///
    /// # Errors
    ///
    /// Fails if the node refuses the command, or does not answer.
    pub async fn execute(&self, command: Command) -> ApiResult<()> {
        Ok(self.node.execute(command).await?)
    }
}

/// Parses an idempotency key.
pub(super) fn key(text: Option<String>) -> ApiResult<Option<IdempotencyKey>> {
    let Some(text) = text else { return Ok(None) };

    match IdempotencyKey::new(&text) {
        Some(key) => Ok(Some(key)),
        None => Err(ErrorCode::bad_value("key", text).into()),
    }
}

/// Checks that the number in a field is from 1 to `max`.
pub(super) fn up_to(field: &str, number: u32, max: u32) -> ApiResult<u32> {
    if !(1..=max).contains(&number) {
        return Err(ErrorCode::out_of_range(field, number, 1, max).into());
    }

    Ok(number)
}

/// Converts the milliseconds of the argument `field` to a duration, which must be at most `max`.
pub(super) fn wait_time(field: &str, ms: u64, max: Duration) -> ApiResult<Duration> {
    let wait = Duration::from_millis(ms);
    if wait > max {
        return Err(ErrorCode::out_of_range(field, ms.into(), 0, max.as_millis()).into());
    }

    Ok(wait)
}

/// Returns the consistency of a read; only a stale read needs no quorum.
pub(super) fn freshness(stale: bool) -> Freshness {
    if stale {
        Freshness::Stale
    } else {
        Freshness::Linearizable
    }
}

/// Reports an outcome that does not match its command. The return type exists only so that callers
/// can write `Err(unexpected(..))`.
///
/// # Panics
///
/// Always. The command list gives each command one kind of outcome (invariant C1 in `control`), so
/// any other kind is a bug.
#[expect(
    clippy::panic,
    reason = "C1: the node and the command list disagree on the outcome of a command"
)]
pub(super) fn unexpected(outcome: &impl fmt::Debug) -> ApiError {
    panic!("C1: unexpected outcome for this command: {outcome:?}")
}

//! Execution of the node's effects.
//!
//! The node's state machine does no I/O. It queues *effects*, such as "send this message" or "start
//! this agent", and the event loop hands each to the component that performs it. Slow work runs in
//! a task. Its result comes back as an input that carries the effect's *ticket*, a number by which
//! the state machine matches the two.

use std::{io, sync::Arc};

use covey_node_logic::{
    CommandError, CommandOutcome, Effect, Input,
    outbox::{Detours, ExportedState, StoreRecord},
    records::{SharedKey, SharedWrite},
};
use covey_os::task::spawn_blocking;
use covey_types::{
    Epoch, Name, NodeId, Ticket,
    agent::{AgentSpec, AgentState, DataOperation, replica::base_of},
};
use tokio::time::Instant;

use super::{event_loop::Driver, lease_tasks::LeaseClaim, views::ViewChange};
use crate::former_cluster::{Archive, ArchivedGroup};

impl Driver {
    /// Executes all pending effects in order, and the replies after the others.
    ///
    /// The replies come last because the state machine may queue a command's reply before the route
    /// changes that the command caused. A client could otherwise register a name, get the reply,
    /// look the name up, and not find it.
    pub(super) async fn execute_effects(&mut self) {
        let mut replies = Vec::new();
        while let Some(effect) = self.node.poll_effect() {
            if matches!(effect, Effect::Reply { .. }) {
                replies.push(effect);
            } else {
                self.execute(effect).await;
            }
        }

        for reply in replies {
            self.execute(reply).await;
        }

        self.views.names_changed(self.node.registry().changes().head());
    }

    async fn execute(&mut self, effect: Effect) {
        self.log.on_effect(&effect, &self.node, self.clock);

        match effect {
            // Networks.
            Effect::Send { to, message } => self.parts.net.send(to, &message),
            Effect::Publish(publication) => self.parts.net.publish(publication),
            Effect::Allow(peers) => {
                self.allowed.clone_from(&peers);
                self.set_roles();
                self.parts.net.allow(peers).await;
            }
            Effect::Dial { peer, addresses } => self.parts.net.dial(peer, addresses).await,
            Effect::Disconnect { peer } => self.parts.net.disconnect(peer).await,
            Effect::SetHello(hello) => self.parts.net.set_hello(hello).await,
            Effect::LobbyRequest { ticket, to, request } => {
                self.parts.net.lobby_request(ticket, to, request).await;
            }
            Effect::LobbyLocated { node, addresses } => {
                self.parts.net.lobby_located(node, addresses).await;
            }
            Effect::LobbyAnswer { ticket, answer } => {
                self.parts.net.lobby_answer(ticket, answer).await;
            }

            // Storage.
            Effect::Append { ticket, records } => self.append(ticket, records).await,
            Effect::Archive(state) => self.archive(*state).await,
            Effect::LoadEvents { ticket, origin, from, limit } => {
                self.load_events(ticket, origin, from, limit);
            }
            Effect::DropEvents(expiry) => self.parts.store.drop_events(expiry).await,
            Effect::OwnEventsLost { last } => {
                tracing::warn!(last, "the disk went back in time: fetching own events");
            }

            // Leases from the Raft group.
            Effect::ProposeNameLease { ticket, command } => {
                self.lease_tasks.propose_name_lease(ticket, command, &self.results);
            }
            Effect::Claim { lock, claim, lease } => {
                let claim = LeaseClaim { lock, claim, lease };
                self.lease_tasks.claim(claim, self.clock, &self.results);
            }
            Effect::Release { claim, .. } => self.lease_tasks.release(claim),

            // Agents and their data.
            Effect::StartAgent { spec, epoch, token, .. } => self.start_agent(spec, epoch, token),
            Effect::RestoreAgent { name, epoch, state } => self.restore_agent(name, epoch, state),
            Effect::SuspendAgent { name, epoch } => {
                self.parts.host.suspend_agent(&name, epoch);
            }
            // Policies must apply in order, which tasks would not ensure.
            Effect::Data { name, operation: DataOperation::SetCommitPolicy(policy) } => {
                self.parts.host.set_commit_policy(&name, policy);
            }
            Effect::Data { name, operation } => {
                // A `JoinSet` keeps finished tasks until they are joined, so clear them out to stop
                // it growing.
                while self.data_tasks.try_join_next().is_some() {}

                let host = self.parts.host.clone();
                self.data_tasks
                    .spawn(async move { host.operate_on_data(name, operation).await });
            }
            Effect::DetachAgent { name, epoch, grace } => {
                self.parts.host.detach_agent(&name, epoch, grace);
            }
            Effect::StopAgent { name, epoch, grace, .. } => {
                self.parts.host.stop_agent(&name, epoch, grace);
            }

            // Routes and ports by which agents are reached.
            Effect::Route { name, route } => {
                self.views.changed(ViewChange::State);
                self.parts.rpc.set_route(&name, route);
                if let Some(route) = route {
                    self.route_requests
                        .on_route(&name, route, self.is_reachable(route.node));
                }
            }
            Effect::Detours(detours) => self.set_detours(detours),
            Effect::Listen(ports) => self.listeners.set(ports).await,
            Effect::ListenForContainers(ports) => self.container_listeners.set(ports).await,
            Effect::Serve(entrance) => self.lan_services.set(*entrance).await,
            Effect::HoldAddresses(plan) => self.parts.addresses.renew(&plan),
            Effect::ProbeUplink => self.uplink_probes.start(&self.parts.listen, &self.results),
            Effect::AdmitNetworks(networks) => self.lan_services.admit(networks),

            // The entry was written above.
            Effect::Log(_) => {}
            Effect::Reply { ticket, result } => self.reply(ticket, result),
        }
    }

    fn set_detours(&mut self, detours: Detours) {
        self.parts.net.set_gone(detours.gone.clone());

        // A member may return over a connection that never closed, so no new connection wakes the
        // callers that wait for it.
        for peer in self.parts.rpc.set_detours(detours) {
            if self.is_reachable(peer) {
                self.route_requests.on_connected(peer);
            }
        }
    }

    /// Reads stored events in the background, and reports them to the node. After a failed read,
    /// the node gets an empty list.
    fn load_events(&self, ticket: Ticket, origin: NodeId, from: u64, limit: u32) {
        let store = self.parts.store.clone();
        let results = self.results.clone();

        self.parts.tasks.spawn(async move {
            let events = store.load_events(origin, from, limit).await.unwrap_or_else(|error| {
                tracing::warn!(%error, "stored events cannot be read");
                Vec::new()
            });

            // A closed queue means that the node has stopped.
            let _ = results.send(Input::EventsLoaded { ticket, events }).await;
        });
    }

    /// Saves what this node knew about the cluster that it is leaving, if there is anything to
    /// save.
    ///
    /// A failed write is only logged, because that cluster's Raft store stays on disk anyway.
    async fn archive(&self, state: ExportedState) {
        let group = match self.parts.consensus.group() {
            Some(group) if group.cluster() == state.cluster => {
                let (archived, _revision) =
                    group.read_local(|replicated| ArchivedGroup::from(replicated));
                Some(archived)
            }
            _ => None,
        };
        if state.is_empty() && group.as_ref().is_none_or(ArchivedGroup::is_empty) {
            return;
        }

        let archive = Archive { left: self.clock.now().wall, state, group };
        let archives = self.parts.archives.clone();
        let result = spawn_blocking(move || archives.write(&archive)).await;

        match result.map_err(io::Error::other).flatten() {
            Ok(path) => {
                tracing::info!(path = %path.display(), "archived the state of the former cluster");
            }
            Err(error) => tracing::warn!(%error, "cannot archive the state of the former cluster"),
        }
    }

    /// Starts an instance. `token` is the fencing token of an agent that runs under a lease.
    fn start_agent(&self, spec: Arc<AgentSpec>, epoch: Epoch, token: Option<u64>) {
        match token {
            Some(token) => self.parts.host.start_exclusive(spec, epoch, token),
            None => self.parts.host.start_agent(spec, epoch),
        }
    }

    /// Passes the saved state to an agent instance, which then starts to accept calls.
    ///
    /// If the agent is moving here, we first fetch the responses that its old node remembers by
    /// idempotency key. Otherwise a call that is retried after the move would be handled twice.
    fn restore_agent(&self, name: Name, epoch: Epoch, state: Option<AgentState>) {
        let Some(source) = self.node.hand_off_source(&name, epoch) else {
            return self.parts.host.restore_agent(&name, epoch, state);
        };

        let rpc = self.parts.rpc.clone();
        let host = self.parts.host.clone();
        self.parts.tasks.spawn(async move {
            rpc.fetch_responses(source, &name).await;
            host.restore_agent(&name, epoch, state);
        });
    }

    /// Queues `records` for the database, and applies them to the views and the counts of calls.
    async fn append(&mut self, ticket: Ticket, records: Vec<StoreRecord>) {
        self.views.changed(ViewChange::State);

        for record in &records {
            match record {
                StoreRecord::Event(event) => self.views.add_event(event),
                StoreRecord::Shared(SharedWrite { key: SharedKey::Spec(name), .. }) => {
                    self.forget_calls_if_removed(name);
                }
                StoreRecord::ClearShared => self.parts.rpc.call_counter().forget(|_| true),
                _ => {}
            }
        }

        self.parts.store.append(ticket, records).await;
    }

    /// Forgets the calls of the agent, or of the replicas, that a changed specification has removed.
    fn forget_calls_if_removed(&self, changed: &Name) {
        self.parts.rpc.call_counter().forget(|name| {
            let is_affected = name == changed || base_of(name).as_ref() == Some(changed);
            is_affected && self.node.spec(name).is_none()
        });
    }

    /// Routes the result of a command to its origin: the graceful leave, the settings file, or a
    /// requester.
    fn reply(&mut self, ticket: Ticket, result: Result<CommandOutcome, CommandError>) {
        if let Some(leaving) = &mut self.leaving
            && leaving.ticket == ticket
        {
            // The leave is complete, so only the last messages have to go out.
            leaving.until = leaving.until.min(Instant::now() + Self::SHUTDOWN_GRACE);
        } else if self.profile_commands.remove(&ticket) {
            if let Err(error) = result {
                tracing::warn!(%error, "a setting was refused");
            }
        } else if let Some(reply) = self.replies.remove(&ticket) {
            // Refresh the views before replying, so that they already show what the command did.
            self.views.refresh(&self.node);
            // The requester may have given up.
            let _ = reply.send(result);
        }
    }
}

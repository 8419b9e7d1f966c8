//! Commands on names, and their dispatch to the services.
//!
//! The logic is in `name_registry`. This module adds what involves other parts of the node: the
//! required roles, the refusal of new names during a drain, and the inputs from the Raft group that
//! the registry shares with supervision.

use covey_cluster_logic::{
    cluster_state::{LeaseUpdate, NameCommandError, Voters},
    name_leases::{NameLease, NameLeaseResponse},
};
use covey_types::{
    certificate::Role,
    ids::{Epoch, Name, NodeId, Ticket},
    lease::{LockKey, LockKind},
    time::Now,
};

use crate::{
    name_registry::{NameCommand, Registry},
    node::Node,
    outbox::{CommandError, CommandOutcome, NameError},
    records::{SharedKey, SharedValue},
    supervision::Supervision,
};

/// Returns the least role that permits `command`.
pub(super) fn required_role(command: &NameCommand) -> Role {
    match command {
        NameCommand::WaitFor { .. } => Role::Observer,
        NameCommand::RegisterFor { .. }
        | NameCommand::DeregisterMatching { .. }
        | NameCommand::SetMetadata { .. }
        | NameCommand::Join { .. }
        | NameCommand::Quit { .. } => Role::Worker,
        NameCommand::SetBackend { .. } | NameCommand::CleanUp { .. } => Role::Admin,
    }
}

impl Node {
    /// Executes a command on names; returns `None` if the registry answers it later.
    pub(super) fn on_name_command(
        &mut self,
        now: Now,
        ticket: Ticket,
        actor: NodeId,
        command: NameCommand,
    ) -> Result<Option<CommandOutcome>, CommandError> {
        let registry = &mut self.registry;
        let out = &mut self.out;

        match command {
            NameCommand::RegisterFor { holder, names } => {
                self.refuse_if_draining()?;
                return self
                    .registry
                    .register(now, ticket, Some(&holder), names, &mut self.out);
            }
            NameCommand::DeregisterMatching { query } => {
                return registry.deregister_matching(now, ticket, &query, out);
            }
            NameCommand::SetMetadata { name, expected, metadata } => {
                return registry.set_metadata(now, ticket, name, expected, metadata, out);
            }
            NameCommand::WaitFor { name, timeout } => {
                return registry.wait_for(now, ticket, name, timeout);
            }
            NameCommand::Join { group, agent, metadata } => {
                self.refuse_if_draining()?;
                self.registry
                    .join(now, &group, agent.as_ref(), metadata, &mut self.out)?;
            }
            NameCommand::Quit { group, agent } => registry.quit(group, agent, out)?,
            NameCommand::SetBackend { namespace, backend } => {
                Registry::set_backend(actor, namespace, backend, out)?;
            }
            NameCommand::CleanUp { namespace } => {
                for agent in Registry::clean_up(now, actor, &namespace, &self.gossip, out)? {
                    self.run_supervision(actor, agent, Supervision::remove_agent)?;
                }
            }
        }

        Ok(Some(CommandOutcome::Done))
    }

    /// Passes a lease update to the service that requested the lease: the registry for this node's
    /// names, or supervision for an exclusive agent.
    pub(super) fn on_lease_update(
        &mut self,
        now: Now,
        lock: &LockKey,
        request_id: Epoch,
        lease_update: LeaseUpdate,
    ) {
        if lock.kind == LockKind::Names {
            self.registry.on_lease_update(
                now,
                request_id,
                lease_update,
                &self.gossip,
                &mut self.out,
            );
        } else {
            self.supervision.on_lease_update(
                now,
                &lock.name,
                request_id,
                lease_update,
                &mut self.out,
            );
        }
    }

    pub(super) fn on_grants(
        &mut self,
        now: Now,
        index: u64,
        whole: bool,
        names: Vec<(Name, Option<NameLease>)>,
    ) {
        self.registry
            .on_grants(now, index, whole, names, &self.gossip, &mut self.out);
    }

    pub(super) fn on_name_response(
        &mut self,
        now: Now,
        ticket: Ticket,
        result: Result<NameLeaseResponse, NameCommandError>,
    ) {
        self.registry
            .on_name_response(now, ticket, result, &self.gossip, &mut self.out);
    }

    pub(super) fn on_voters(&mut self, now: Now, voters: Voters) {
        self.supervision.on_voters(voters);
        self.registry.on_voters(now, voters, &mut self.out);
    }

    /// Rejects new names on a leaving or draining node, since they would be lost with it.
    pub(super) fn refuse_if_draining(&self) -> Result<(), CommandError> {
        let is_draining = match self.gossip.shared().get(&SharedKey::Scheduling(self.me)) {
            Some(SharedValue::Scheduling(setting)) => setting.drain_until.is_some(),
            _ => false,
        };

        if self.supervision.is_leaving() || is_draining {
            return Err(NameError::Draining.into());
        }
        Ok(())
    }
}

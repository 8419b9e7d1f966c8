//! Registration, metadata and release of the names of this node.
//!
//! These are the handlers of clients' commands. A node asserts that it owns a name by writing a
//! *claim*. A client can register a name for the node itself, or for an agent on the node. That
//! agent is called the *holder*, and the name is released when the holder ends.
//!
//! The epoch tells two kinds of claims apart: a name that a client registered has epoch 0, whereas
//! a running agent claims its own name with the epoch of its instance.
//!
//! Most commands complete at once. In a namespace with the backend `consensus`, the Raft group has
//! to *grant* each name first, so the command continues in `lease_requests`.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use covey_cluster_logic::name_leases::{NameClaim, NameLeaseCommand};
use covey_types::{
    ids::{Epoch, Name, Ticket},
    metadata::{Metadata, check},
    name_claim::{NameBackend, NameClaimRecord},
    time::Now,
};

use crate::{
    gossip::GossipState,
    name_registry::{
        NameQuery, Registry,
        backend::{ClaimStorage, LocalClaims, ReplicatedClaims},
        group::GroupMember,
        lease_requests::{NameStep, ReplyForm},
        machine::{claim_time, publish_membership},
    },
    outbox::{CommandError, CommandOutcome, NameError, NameOutcome, NameOwner, Outbox},
};

impl Registry {
    /// Registers names for this node, or for an agent that runs on it.
    ///
    /// Returns a result for each name, or `None` if consensus has to grant some of the names. In
    /// that case the reply to `ticket` follows later.
    ///
    /// # Errors
    ///
    /// Never: every name has a separate result.
    pub fn register(
        &mut self,
        now: Now,
        ticket: Ticket,
        holder: Option<&Name>,
        names: Vec<(Name, Metadata)>,
        out: &mut Outbox,
    ) -> Result<Option<CommandOutcome>, CommandError> {
        let mut new_names = BTreeSet::new();
        let mut steps = Vec::new();
        for (name, metadata) in names {
            let step = self.register_one(now, holder, name.clone(), metadata, &mut new_names, out);
            steps.push((name, step));
        }

        self.begin_command(now, ticket, ReplyForm::Names, steps, out)
    }

    /// Registers one name of a batch.
    ///
    /// `own_count` is updated only after the whole command has been handled. So that a single batch
    /// cannot exceed the capacity, `new_names` collects the names that the batch has added so far.
    fn register_one(
        &mut self,
        now: Now,
        holder: Option<&Name>,
        name: Name,
        metadata: Metadata,
        new_names: &mut BTreeSet<Name>,
        out: &mut Outbox,
    ) -> Result<NameStep, CommandError> {
        check(&metadata).map_err(NameError::from)?;
        self.check_available(&name, holder)?;

        let uses_consensus = self.uses_consensus(&name);
        let old_claim = self.claim(&name, self.me).cloned();
        if old_claim.is_none() {
            let is_repeated_in_batch = !new_names.insert(name.clone());
            if is_repeated_in_batch && !uses_consensus {
                return Ok(NameStep::Done);
            }
            if self.own_count + new_names.len() > Self::CAPACITY {
                new_names.remove(&name);
                return Err(CommandError::Full { capacity: Self::CAPACITY });
            }
        }

        if uses_consensus {
            let since = match old_claim {
                Some(old_claim) => old_claim.since,
                None => claim_time(now, out),
            };
            let revision = self.next_revision(now.wall);
            // If this node has just released the name, consensus may still have the old grant.
            let replaces_token = self.grants.releasing().get(&name).copied();
            return Ok(NameStep::Claim(NameClaim {
                name,
                holder: holder.cloned(),
                replaces_token,
                since,
                revision,
                metadata,
            }));
        }

        let Some(old_claim) = old_claim else {
            let since = claim_time(now, out);
            let revision = self.next_revision(since.0);
            let claim = NameClaimRecord {
                revision,
                metadata,
                holder: holder.cloned(),
                ..NameClaimRecord::without_metadata(since)
            };
            self.write(&name, claim, out);
            return Ok(NameStep::Done);
        };

        // Registering a name again only replaces its metadata.
        if old_claim.metadata != metadata {
            let revision = self.next_revision(now.wall);
            self.write(&name, NameClaimRecord { revision, metadata, ..old_claim }, out);
        }
        Ok(NameStep::Done)
    }

    /// Checks that this node may register `name` for `holder`.
    fn check_available(&self, name: &Name, holder: Option<&Name>) -> Result<(), CommandError> {
        if let Some(owner) = self.owner(name) {
            // If consensus granted the name to another node, the request goes to the Raft group
            // anyway: that node may have released the name in an entry not yet applied here.
            let is_granted = self.uses_consensus(name) && owner.token.is_some();
            if owner.node != self.me && !is_granted {
                return Err(CommandError::NameTaken { name: name.clone(), owner: owner.node });
            }
            if owner.epoch != Epoch(0) {
                return Err(CommandError::AgentExists { name: name.clone() });
            }
        }

        if let Some(agent) = holder {
            self.check_agent(agent)?;
        }

        if let Some(own_claim) = self.claim(name, self.me)
            && own_claim.holder.as_ref() != holder
        {
            let holder = own_claim.holder.clone();
            return Err(NameError::HeldHere { name: name.clone(), holder }.into());
        }
        Ok(())
    }

    /// Releases names of this node. Names of agents and of other nodes are rejected.
    ///
    /// Returns a result for each name, or `None` if consensus has to release some of the names. In
    /// that case the reply to `ticket` follows later.
    ///
    /// # Errors
    ///
    /// Never: every name has a separate result.
    pub fn deregister(
        &mut self,
        now: Now,
        ticket: Ticket,
        names: Vec<Name>,
        out: &mut Outbox,
    ) -> Result<Option<CommandOutcome>, CommandError> {
        let mut steps = Vec::new();
        for name in names {
            let step = self.deregister_one(&name, out);
            steps.push((name, step));
        }

        self.begin_command(now, ticket, ReplyForm::Names, steps, out)
    }

    /// Releases one name of a batch, or returns the release that consensus has to commit.
    fn deregister_one(&self, name: &Name, out: &mut Outbox) -> Result<NameStep, CommandError> {
        let Some(claim) = self.claim(name, self.me) else {
            return Err(CommandError::NotRegistered { name: name.clone() });
        };
        if claim.epoch != Epoch(0) {
            return Err(CommandError::AgentExists { name: name.clone() });
        }

        // A claim that was made without consensus can be removed without consensus.
        if self.unleased_claim(name).is_some() {
            self.erase(name, out);
            return Ok(NameStep::Done);
        }

        let token = self.grants.grant_of(name).map_or(0, |grant| grant.token);
        Ok(NameStep::Release(token))
    }

    /// Releases the names of this node that match, except names of agents, and returns their
    /// number.
    ///
    /// # Errors
    ///
    /// See [`QueryError`](crate::outbox::QueryError); also errors of consensus.
    pub fn deregister_matching(
        &mut self,
        now: Now,
        ticket: Ticket,
        query: &NameQuery,
        out: &mut Outbox,
    ) -> Result<Option<CommandOutcome>, CommandError> {
        query.check().map_err(NameError::from)?;

        let mut steps = Vec::new();
        for name in self.index.matching(&NameQuery::all(query.terms.clone())) {
            if let Some(claim) = self.claim(&name, self.me)
                && claim.epoch == Epoch(0)
            {
                let step = self.deregister_one(&name, out);
                steps.push((name, step));
            }
        }

        self.begin_command(now, ticket, ReplyForm::Count, steps, out)
    }

    /// Replaces the metadata of a name of this node if its revision is `expected`. Returns the
    /// outcome, or `None` if consensus has to agree: the reply to `ticket` then follows.
    ///
    /// # Errors
    ///
    /// [`NameError::Conflict`], [`NameError::NotOwner`], [`NameError::Metadata`],
    /// [`CommandError::NoQuorum`] or [`CommandError::NotRegistered`].
    pub fn set_metadata(
        &mut self,
        now: Now,
        ticket: Ticket,
        name: Name,
        expected: Option<u64>,
        metadata: Metadata,
        out: &mut Outbox,
    ) -> Result<Option<CommandOutcome>, CommandError> {
        check(&metadata).map_err(NameError::from)?;
        match self.owner(&name) {
            None => return Err(CommandError::NotRegistered { name }),
            Some(NameOwner { node, .. }) if node != self.me => {
                return Err(NameError::NotOwner { name, owner: node }.into());
            }
            Some(_) => {}
        }
        let Some(old_claim) = self.claim(&name, self.me).cloned() else {
            return Err(CommandError::NotRegistered { name });
        };

        // The metadata of a granted name is kept by consensus, which also compares the revision.
        if self.unleased_claim(&name).is_none()
            && let Some(grant) = self.grants.grant_of(&name)
        {
            let token = grant.token;
            let revision = self.next_revision(now.wall);
            let command =
                NameLeaseCommand::SetMetadata { name, token, expected, revision, metadata };
            self.request_metadata_change(now, ticket, command, out)?;
            return Ok(None);
        }

        if expected.is_some_and(|expected| expected != old_claim.revision) {
            return Err(NameError::Conflict { name, revision: old_claim.revision }.into());
        }
        if old_claim.metadata == metadata {
            return Ok(Some(CommandOutcome::Name(NameOutcome::Revision(old_claim.revision))));
        }

        let revision = self.next_revision(now.wall);
        self.write(&name, NameClaimRecord { revision, metadata, ..old_claim }, out);
        Ok(Some(CommandOutcome::Name(NameOutcome::Revision(revision))))
    }

    /// Replies to `ticket` once `name` is registered on any node, or after `timeout`; returns the
    /// outcome at once if the name has an owner.
    ///
    /// # Errors
    ///
    /// [`NameError::TooManyWait`], or [`CommandError::Invalid`] for a timeout above one hour.
    pub fn wait_for(
        &mut self,
        now: Now,
        ticket: Ticket,
        name: Name,
        timeout: Duration,
    ) -> Result<Option<CommandOutcome>, CommandError> {
        if let Some(owner) = self.owner(&name) {
            return Ok(Some(CommandOutcome::Name(NameOutcome::Owner(owner))));
        }

        self.waiting_commands.add(now, ticket, name, timeout)?;
        Ok(None)
    }

    /// Joins a group, or replaces the metadata of a member.
    ///
    /// # Errors
    ///
    /// [`NameError::NotRunningHere`] or [`NameError::Metadata`].
    pub fn join(
        &mut self,
        now: Now,
        group: &Name,
        agent: Option<&Name>,
        metadata: Metadata,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        check(&metadata).map_err(NameError::from)?;
        let epoch = match agent {
            Some(agent) => self.check_agent(agent)?,
            None => Epoch(0),
        };

        let member = GroupMember { node: self.me, agent: agent.cloned() };
        let since = match self.groups.claim(group, &member) {
            Some(old) if old.metadata == metadata && old.epoch == epoch => return Ok(()),
            Some(old) => old.since,
            None => claim_time(now, out),
        };

        let revision = self.next_revision(since.0);
        let claim = NameClaimRecord {
            epoch,
            revision,
            metadata,
            ..NameClaimRecord::without_metadata(since)
        };
        publish_membership(group, agent, Some(claim), out);
        Ok(())
    }

    /// Leaves a group.
    ///
    /// # Errors
    ///
    /// [`NameError::NotJoined`].
    pub fn quit(
        &self,
        group: Name,
        agent: Option<Name>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        let member = GroupMember { node: self.me, agent };
        if self.groups.claim(&group, &member).is_none() {
            return Err(NameError::NotJoined { group, agent: member.agent }.into());
        }

        publish_membership(&group, member.agent.as_ref(), None, out);
        Ok(())
    }

    /// Returns the epoch of an agent that runs on this node.
    pub(super) fn check_agent(&self, agent: &Name) -> Result<Epoch, CommandError> {
        match self.owner(agent) {
            Some(owner) if owner.node == self.me && owner.epoch != Epoch(0) => Ok(owner.epoch),
            _ => Err(NameError::NotRunningHere { agent: agent.clone() }.into()),
        }
    }

    /// Writes a claim of this node without asking consensus. The claim is replicated to the other
    /// nodes unless its namespace has the backend `local`. An agent's own name is always
    /// replicated.
    pub(super) fn write(&self, name: &Name, claim: NameClaimRecord, out: &mut Outbox) {
        let is_agent = claim.epoch != Epoch(0);
        self.claim_storage(name, is_agent)
            .write(name, Some(Arc::new(claim)), out);
    }

    /// Removes a claim of this node that [`Self::write`] wrote.
    fn erase(&self, name: &Name, out: &mut Outbox) {
        if let Some(claim) = self.unleased_claim(name) {
            let is_agent = claim.epoch != Epoch(0);
            self.claim_storage(name, is_agent).write(name, None, out);
        }
    }

    fn claim_storage(&self, name: &Name, is_agent: bool) -> &'static dyn ClaimStorage {
        match self.backend(name.namespace()) {
            NameBackend::Local if !is_agent => &LocalClaims,
            NameBackend::Local | NameBackend::Replicated | NameBackend::Consensus => {
                &ReplicatedClaims
            }
        }
    }

    /// Releases a name in all backends.
    pub(super) fn withdraw(&mut self, name: &Name, out: &mut Outbox) {
        self.erase(name, out);
        self.grants.release(name);
    }

    /// Releases a name in all backends and determines the new owner.
    pub(super) fn release_everywhere(
        &mut self,
        name: &Name,
        gossip: &GossipState,
        out: &mut Outbox,
    ) {
        self.withdraw(name, out);
        self.resolve_owner(name, gossip, out);
    }
}

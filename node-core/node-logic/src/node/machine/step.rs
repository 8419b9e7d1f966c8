//! End of a step: internal events to the services, records to the disk.
//!
//! A *step* is the handling of one input or timeout. Services never call each other: they emit
//! internal events, which this module offers to all services until none is left. The records of the
//! whole step then go to the disk in a single append.

use covey_types::{ids::NodeId, time::Now};

use super::{local_view, migration_context};
use crate::{
    event_store::StoreContext,
    membership::{Membership, Roster},
    node::Node,
    outbox::{Effect, InternalEvent, LogEntry},
    records::{NodeRecordKey, SharedKey, SharedValue},
    routes::RoutePublisher,
};

impl Node {
    /// Ends a step: offers all internal events to the services, and has the records written before
    /// the replies are released.
    pub(super) fn finish(&mut self, now: Now) {
        self.process_events(now);
        self.advance_addresses(now);
        self.registry.send_lease_requests(&mut self.out);

        if self.out.take_leading_epoch() {
            // This step issued an epoch that is far ahead of the wall clock. After a restart, the
            // node's clock continues from the newest timestamp on disk, so it could issue a lower
            // epoch. Writing any shared value stores a new timestamp; the node's name will do.
            let name = SharedValue::NodeName(self.profile.name.clone());
            self.out.write_shared(SharedKey::NodeName(self.me), name);
            self.process_events(now);
        }

        // Commands that only waited for a name change no state, so their replies need not wait for
        // the disk.
        for (ticket, result) in self.registry.take_answers() {
            self.out.effect(Effect::Reply { ticket, result });
        }
        self.finish_event_store_step(now);

        let records = self.out.take_records();
        let replies = std::mem::take(&mut self.replies);
        if !records.is_empty() || self.needs_frequent_steps(now) {
            self.membership.stay_alert(now.at);
        }

        if records.is_empty() {
            for (ticket, result) in replies {
                self.out.effect(Effect::Reply { ticket, result });
            }
            return;
        }

        // The replies are released by `on_appended`, when the records are durable.
        let ticket = self.out.ticket();
        self.events.on_append(ticket);
        self.crdt.on_append(ticket);
        self.replies_awaiting_disk.insert(ticket, replies);
        self.out.effect(Effect::Append { ticket, records });
    }

    /// Returns `true` while a rule is at work that has no timer of its own, and relies on the
    /// checks of the failure detector.
    fn needs_frequent_steps(&self, now: Now) -> bool {
        !self.membership.is_quiet(now.at)
            || !self.supervision.is_settled()
            || self.supervision.has_spares()
            || self.virtual_addresses.is_contending()
            || self.leaving.is_some()
            || self.hand_over.is_some()
            || self.departure.is_some()
    }

    /// Answers commands that waited for their events to be copied, and drops expired events.
    fn finish_event_store_step(&mut self, now: Now) {
        self.events.finish_step(
            now,
            || store_context(self.me, &self.roster, &self.membership),
            &mut self.out,
        );
    }

    /// Offers internal events to the services and lets the services act, until no event is left.
    pub(in crate::node) fn process_events(&mut self, now: Now) {
        let mut remaining_events = Self::MAX_EVENTS_PER_STEP;

        loop {
            while let Some(event) = self.out.poll_internal_event() {
                remaining_events = remaining_events.saturating_sub(1);
                assert!(remaining_events > 0, "the step does not terminate");
                self.offer(now, event);
            }

            self.take_pairing_outputs(now);
            let view = local_view!(self);
            self.supervision.reconcile(now, view, &mut self.out);

            // The data service reads the published status of the local agents. A pending event may
            // be about to change that status, so the service waits for a later round.
            let has_pending_events = !self.out.is_settled();
            if !has_pending_events {
                self.data.advance(&self.supervision, view, &mut self.out);
            }
            let has_caught_up_with_members = self.supervision.is_settled();
            if has_caught_up_with_members && self.secrets.take_outdated() {
                self.secrets.distribute(&self.key, view, &mut self.out);
                self.distribute_backup_access();
                self.distribute_domain_secrets();
                self.confirm_device_revocations(now);
            }

            let context = migration_context!(self);
            self.migration.advance(now, context, &mut self.out);

            if self.out.is_settled() {
                return;
            }
        }
    }

    /// Offers an internal event to every service, in the order listed in the documentation of
    /// `node`.
    fn offer(&mut self, now: Now, event: InternalEvent) {
        if let InternalEvent::Event(_, kind) = &event
            && let Some(entry) = LogEntry::of_event(kind)
        {
            self.out.log(entry);
        }

        // The node itself reacts first. The arms that return consume the event.
        match &event {
            InternalEvent::PublishRecord(..) | InternalEvent::WriteShared(..) => {
                return self.write_to_gossip(now, event);
            }
            // Every member notices when another one comes or goes, but only a few record the event.
            InternalEvent::Event(None, kind) if !self.is_witness_of(kind) => return,
            InternalEvent::Event(actor, kind) => {
                return self.events.append(now, *actor, kind.clone(), &mut self.out);
            }
            InternalEvent::SharedChanged(key) if key.is_membership() => self.on_roster(now),
            InternalEvent::SharedChanged(SharedKey::Successors(_)) => self.on_roster(now),
            InternalEvent::SharedChanged(SharedKey::Invite(_)) => self.update_invites(now),
            InternalEvent::SharedChanged(SharedKey::DeviceRevoked(..)) => {
                self.confirm_device_revocations(now);
            }
            InternalEvent::SharedChanged(
                SharedKey::Secret(name) | SharedKey::SecretReaders(name, _),
            ) => self.on_secret(name),
            InternalEvent::SharedChanged(SharedKey::WrappedKey(name, node)) if *node == self.me => {
                self.on_secret(name);
            }
            InternalEvent::SharedChanged(key) => self.on_imported_agent(now, key),
            InternalEvent::AllStopped => self.on_all_stopped(now),
            InternalEvent::HandedOver => self.on_handed_over(now),
            InternalEvent::RecordChanged(node, NodeRecordKey::Summary) => {
                self.on_member_seen(*node);
            }
            InternalEvent::RecordChanged(host, NodeRecordKey::Agent(name))
                if self.read_only.is_none() =>
            {
                let view = local_view!(self);
                self.supervision
                    .provide_data_folder(self.me, *host, name, view, &mut self.out);
            }
            InternalEvent::IncarnationSeen(node, incarnation) => {
                self.gossip.fence_incarnation(*node, *incarnation, &mut self.out);
            }
            InternalEvent::Synced(node) => {
                // This node now knows the cluster's agents, so any name conflicts with the agents
                // that it brought along have been resolved.
                self.imported.clear();
                self.membership.on_synced();
                self.on_leave_synced(now, *node);
            }
            InternalEvent::Outdated(peer) => {
                self.gossip
                    .schedule_sync(now, *peer, self.events.ranges(), &mut self.out);
            }
            InternalEvent::LivenessChanged(node, liveness) => {
                self.stop_awaiting(now, *node, *liveness);
                self.on_member_seen(*node);
            }
            InternalEvent::Resumed => {
                // The computer may have woken up in another network, so forget the old ones.
                self.on_networks(Vec::new());
                self.end_sleep();
                self.compare_digests(now);
            }
            InternalEvent::Awake => self.run_deferred_commands(now),
            _ => {}
        }

        self.registry
            .on_internal_event(now, &event, &self.gossip, &mut self.out);
        let view = local_view!(self);
        self.supervision.on_internal_event(now, &event, view, &mut self.out);
        self.data.on_internal_event(&event, view, &mut self.out);
        self.migration.on_internal_event(now, &event, view, &mut self.out);
        self.crdt.on_internal_event(now, &event, &self.gossip, &mut self.out);
        self.secrets.on_internal_event(&event);
        self.spec_review.on_internal_event(&event);
        RoutePublisher::on_internal_event(&event, &mut self.out);
    }

    /// Applies a `PublishRecord` or `WriteShared` event to the gossip state.
    fn write_to_gossip(&mut self, now: Now, event: InternalEvent) {
        match event {
            InternalEvent::PublishRecord(key, value) => {
                self.gossip.write_record(now, key, value, &mut self.out);
            }
            InternalEvent::WriteShared(key, value) => {
                self.gossip.share(now, key, value, &mut self.out);
            }
            _ => {}
        }
    }

    /// Compares digests with every connected peer after a resume from sleep.
    fn compare_digests(&mut self, now: Now) {
        for peer in self.membership.connected() {
            self.gossip
                .on_connected(now, peer, self.events.ranges(), &mut self.out);
        }
    }

    /// Executes the commands deferred since the resume.
    fn run_deferred_commands(&mut self, now: Now) {
        for (ticket, actor, command) in std::mem::take(&mut self.deferred_commands) {
            self.on_command(now, ticket, actor, command);
        }
    }
}

/// Tells the event store whether another member could take a copy of this node's events.
fn store_context(me: NodeId, roster: &Roster, membership: &Membership) -> StoreContext {
    if roster.iter().all(|(node, _)| node == me) {
        StoreContext::Single
    } else if roster
        .iter()
        .any(|(node, _)| node != me && membership.state(node).is_present())
    {
        StoreContext::PeerUp
    } else {
        StoreContext::PeersDown
    }
}

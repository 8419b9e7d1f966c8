//! Commands: authorization and dispatch to the services.
//!
//! Every command arrives in `on_command` with its *actor*, the member whose user issued it, and a
//! ticket for the reply. The node checks the actor's role, and passes the command to the service
//! that handles it. Commands that change the node's own profile or the role of a member are
//! executed here.

use std::{collections::BTreeMap, sync::Arc};

use covey_types::{
    agent::{AgentSpec, DataSetId, ProgramPolicy},
    certificate::{Certificate, Role},
    event::{AppEvent, EventClass, EventKind},
    ids::{Epoch, Name, NodeId, Ticket},
    time::{Now, Wall},
};

use super::default_names;
use super::joining::OwnAgents;
use crate::{
    crdt::{CrdtCommand, CrdtScope},
    data_folders::{DataService, unattended},
    message::Refusal,
    migration::Migration,
    node::{Command, Node, machine::local_view, names},
    outbox::{CommandError, CommandOutcome, InternalEvent, Outbox, StoreRecord},
    records::{SharedKey, SharedValue},
    secrets,
    supervision::{AgentOrder, LocalView, Supervision, record_first_stopped},
};

/// Permission required by a command.
enum RequiredRole {
    /// Member with at least this role.
    Role(Role),
    /// User of this node, regardless of its role.
    OwnUser,
}

impl Command {
    fn required_role(&self) -> RequiredRole {
        match self {
            Self::StartAgent { .. }
            | Self::CreateAgent { .. }
            | Self::UpdateAgent { .. }
            | Self::UpdateAgentWithSecrets { .. }
            | Self::FixImages { .. }
            | Self::DecideUpdate { .. }
            | Self::StopAgent { .. }
            | Self::RestartAgent { .. }
            | Self::ResumeAgent { .. }
            | Self::MoveAgent { .. }
            | Self::MoveGroup { .. }
            | Self::StartDrill { .. }
            | Self::RemoveAgent { .. }
            | Self::AcceptDataLoss { .. }
            | Self::SetUnattended { .. }
            | Self::DiscardSnapshot { .. }
            | Self::StartAgentWithData { .. }
            | Self::RestoreAgent { .. }
            | Self::ReplaceData { .. }
            | Self::RollBackWithData { .. }
            | Self::ReportDataFailure { .. }
            | Self::DismissDataFailure { .. }
            | Self::Cordon { .. }
            | Self::Drain { .. }
            | Self::Problem { .. }
            | Self::SetSecret { .. }
            | Self::WithSecrets { .. }
            | Self::ShareSecret { .. }
            | Self::RemoveSecret { .. }
            | Self::Freeze { .. }
            | Self::Rebalance(_) => RequiredRole::Role(Role::Admin),
            Self::Register { .. }
            | Self::Deregister { .. }
            | Self::Report { .. }
            | Self::Crdt(
                CrdtCommand::Count { .. } | CrdtCommand::Variable { reach: CrdtScope::Global, .. },
            ) => RequiredRole::Role(Role::Worker),
            Self::ModelKey(command) => RequiredRole::Role(command.required_role()),
            Self::Name(command) => RequiredRole::Role(names::required_role(command)),
            Self::Accept { .. }
            | Self::Refuse { .. }
            | Self::Invite { .. }
            | Self::Uninvite { .. }
            | Self::UninviteAll
            | Self::Revoke { .. }
            | Self::SetRole { .. }
            | Self::SetAddress { .. }
            | Self::RemoveAddress { .. }
            | Self::SetTlsAuthority { .. }
            | Self::AddTlsKeyCustodian { .. }
            | Self::SetServiceAccess { .. }
            | Self::Backup(_)
            | Self::Domain(_)
            | Self::Device(_)
            | Self::BeginGeneration { .. } => RequiredRole::Role(Role::Admin),
            Self::Ask { .. }
            | Self::Withdraw
            | Self::Confirm
            | Self::UseInvite { .. }
            | Self::Leave
            | Self::Detach(_)
            | Self::AcceptSuccessor { .. }
            | Self::LeaveCluster
            | Self::Retire
            | Self::Rename { .. }
            | Self::NamePerson { .. }
            | Self::SetLabels { .. }
            | Self::SetPrograms { .. }
            | Self::SetManaged { .. }
            | Self::SetPortable { .. }
            | Self::SetHome { .. }
            | Self::HandOver { .. }
            | Self::EndHandOver
            | Self::Crdt(CrdtCommand::Variable { reach: CrdtScope::Local, .. })
            | Self::NoteSettings { .. }
            | Self::NoteGuard { .. } => RequiredRole::OwnUser,
        }
    }

    /// Whether the command is accepted while the node cannot write to its database. Such a node
    /// must still be able to hand its agents over, to back them up, and to stop.
    fn is_allowed_when_read_only(&self) -> bool {
        if let Self::Backup(command) = self {
            return command.is_report();
        }
        matches!(self, Self::Leave | Self::Detach(_) | Self::HandOver { .. } | Self::EndHandOver)
    }
}

impl Node {
    /// Maximum length of a node name or label, in characters: names must fit a column.
    pub const MAX_NAME_LEN: usize = 40;
    /// Maximum number of labels. All labels are sent to every member as part of the node's summary.
    pub const MAX_LABELS: usize = 32;

    /// Trims and validates a node name; returns `None` if the name is empty, longer than
    /// [`Self::MAX_NAME_LEN`], or contains a control character such as a line break.
    #[must_use]
    pub fn valid_name(name: &str) -> Option<&str> {
        let name = name.trim();
        let has_valid_length = (1..=Self::MAX_NAME_LEN).contains(&name.chars().count());
        if !has_valid_length || name.chars().any(char::is_control) {
            return None;
        }
        Some(name)
    }

    /// Returns `true` if the labels are valid: at most [`Self::MAX_LABELS`], with keys and values
    /// of at most [`Self::MAX_NAME_LEN`] characters.
    #[must_use]
    pub fn are_valid_labels(labels: &BTreeMap<String, String>) -> bool {
        if labels.len() > Self::MAX_LABELS {
            return false;
        }
        labels
            .keys()
            .chain(labels.values())
            .all(|text| text.chars().count() <= Self::MAX_NAME_LEN)
    }

    /// Authorises and executes a command of `actor`, and queues the reply.
    pub(super) fn on_command(&mut self, now: Now, ticket: Ticket, actor: NodeId, command: Command) {
        let result = self
            .authorise(actor, &command)
            .and_then(|()| self.execute(now, ticket, actor, command));

        match result {
            Ok(Some(outcome)) => self.replies.push((ticket, Ok(outcome))),
            // A service replies later.
            Ok(None) => {}
            Err(error) => self.replies.push((ticket, Err(error))),
        }
    }

    fn authorise(&self, actor: NodeId, command: &Command) -> Result<(), CommandError> {
        match command.required_role() {
            RequiredRole::Role(required_role)
                if self.roster.role(actor).is_none_or(|role| role < required_role) =>
            {
                return Err(CommandError::Forbidden { required_role });
            }
            RequiredRole::OwnUser if actor != self.me => {
                return Err(CommandError::Forbidden { required_role: Role::Admin });
            }
            RequiredRole::Role(_) | RequiredRole::OwnUser => {}
        }

        if let Some(reason) = &self.read_only
            && !command.is_allowed_when_read_only()
        {
            return Err(CommandError::ReadOnly { reason: reason.clone() });
        }
        Ok(())
    }

    fn record_settings_changes(&mut self, actor: NodeId, events: Vec<EventKind>) {
        for kind in events {
            self.out.event_by(actor, kind);
        }
    }

    /// Executes an authorised command; returns `None` if a service sends the reply later.
    fn execute(
        &mut self,
        now: Now,
        ticket: Ticket,
        actor: NodeId,
        command: Command,
    ) -> Result<Option<CommandOutcome>, CommandError> {
        match command {
            Command::StartAgent { spec, pin, replace } => {
                self.start_agent(actor, AgentOrder { replace, ..new_agent_order(*spec, pin) })?;
            }
            Command::CreateAgent { spec, pin } => {
                self.start_agent(actor, AgentOrder { run: false, ..new_agent_order(*spec, pin) })?;
            }
            Command::UpdateAgent { spec } => {
                let order = AgentOrder::update(*spec, &self.gossip)?;
                self.start_agent(actor, order)?;
            }
            Command::UpdateAgentWithSecrets { name, spec, secrets } => {
                self.update_with_secrets(actor, name, spec, secrets)?;
            }
            Command::FixImages { name, images } => {
                self.supervision
                    .fix_images(actor, &name, &images, &self.gossip, &mut self.out);
            }
            Command::StopAgent { name } => {
                self.run_supervision(actor, name, Supervision::stop_agent)?;
            }
            Command::RestartAgent { name } => {
                self.run_supervision(actor, name, Supervision::restart_agent)?;
            }
            Command::ResumeAgent { name } => {
                self.run_supervision(actor, name, Supervision::resume_agent)?;
            }
            Command::RemoveAgent { name } => {
                self.run_supervision(actor, name, Supervision::remove_agent)?;
            }

            Command::AcceptDataLoss { name } => {
                self.data.accept_loss(actor, name, local_view!(self), &mut self.out)?;
            }
            Command::SetUnattended { target, on } => {
                unattended::set(target, on, local_view!(self), &mut self.out)?;
            }
            Command::DiscardSnapshot { name, id } => {
                DataService::discard(actor, name, id, local_view!(self), &mut self.out)?;
            }
            Command::StartAgentWithData { spec, pin, set } => {
                self.start_agent_with_data(actor, *spec, pin, set)?;
            }
            Command::RestoreAgent { spec, pin, set, has_data, stopped_services } => {
                let name = spec.name.clone();
                let order = new_agent_order(*spec, pin);
                self.start_agent(
                    actor,
                    AgentOrder {
                        run: false,
                        data_set: Some(set),
                        has_first_data: has_data,
                        ..order
                    },
                )?;
                record_first_stopped(name, stopped_services, &mut self.out);
            }
            Command::ReplaceData { name, replacement } => {
                let view = local_view!(self);
                DataService::order_replacement(actor, name, *replacement, view, &mut self.out)?;
            }
            Command::RollBackWithData { spec, replacements, secrets } => {
                self.roll_back_with_data(actor, *spec, replacements, secrets)?;
            }
            Command::DecideUpdate { name, decision } => self.decide_update(name, decision)?,
            Command::ReportDataFailure { name, reason } => {
                DataService::report_failure(name, &reason, local_view!(self), &mut self.out);
            }
            Command::DismissDataFailure { name } => {
                DataService::dismiss_failure(name, local_view!(self), &mut self.out);
            }
            Command::MoveAgent { name, to } => {
                self.supervision
                    .move_agent(actor, name, to, local_view!(self), &mut self.out)?;
            }
            Command::StartDrill { node } => self.start_drill(actor, node)?,
            Command::MoveGroup { name, to } => {
                self.supervision
                    .move_group(actor, &name, to, local_view!(self), &mut self.out)?;
            }

            // A node that has just woken up may not know yet which names were taken while it slept.
            Command::Register { .. } if self.membership.is_resuming(self.me) => {
                self.deferred_commands.push((ticket, actor, command));
                return Ok(None);
            }
            Command::Register { names } => {
                self.refuse_if_draining()?;
                let no_holder = None;
                return self.registry.register(now, ticket, no_holder, names, &mut self.out);
            }
            Command::Name(command) => return self.on_name_command(now, ticket, actor, command),
            Command::Crdt(command) => {
                let outcome = self.on_crdt(now, actor, command)?;
                return Ok(Some(CommandOutcome::Crdt(outcome)));
            }
            Command::Report { reports, class } => {
                return self.report(now, ticket, actor, reports, class);
            }
            Command::Deregister { names } => {
                return self.registry.deregister(now, ticket, names, &mut self.out);
            }

            Command::Revoke { node } => self.revoke(now, actor, node)?,
            Command::SetRole { node, role } => self.set_role(now, actor, node, role)?,
            Command::AcceptSuccessor { node } => self.accept_successor(now, node)?,
            Command::LeaveCluster => {
                return Ok(self.begin_leaving_cluster(now, ticket, OwnAgents::Transferred));
            }
            Command::Retire => {
                return Ok(self.begin_leaving_cluster(now, ticket, OwnAgents::LeftBehind));
            }
            Command::Leave => {
                self.begin_leave(now, ticket);
                return Ok(None);
            }
            Command::Detach(reason) => {
                self.supervision.detach(reason, local_view!(self), &mut self.out);
                self.begin_leave(now, ticket);
                return Ok(None);
            }

            Command::Cordon { node, on } => {
                if !on {
                    self.confirm_disks(node)?;
                }
                Migration::cordon(actor, node, on, local_view!(self), &mut self.out)?;
            }
            Command::Drain { node, deadline } => {
                Migration::drain(actor, node, deadline, local_view!(self), &mut self.out)?;
            }
            Command::Rebalance(request) => {
                Migration::rebalance(actor, request, local_view!(self), &mut self.out)?;
            }
            Command::Freeze { on } => self.run_supervision(actor, on, Migration::freeze)?,
            Command::Problem { key, command } => {
                self.on_problem_command(actor, &key, command)?;
            }

            Command::Rename { name } => self.rename(now, &name)?,
            Command::NamePerson { node, device, name } => {
                self.name_person(node, device, name.as_deref())?;
            }
            Command::SetLabels { labels } => self.set_labels(now, labels)?,
            Command::SetPrograms { programs } => self.set_programs(now, programs),
            Command::SetManaged { on } => self.set_managed(now, on),
            Command::SetPortable { portable } => {
                if portable != Some(false) && !self.is_portable() {
                    Supervision::check_may_travel(self.me, self.data.names(), self.local_view())?;
                }
                self.set_portable(portable);
            }
            Command::SetHome { home } => self.set_home(home)?,
            Command::HandOver { before, limit } => {
                return Ok(self.begin_hand_over(ticket, before, limit));
            }
            Command::EndHandOver => self.end_hand_over(),
            Command::BeginGeneration { generation, revision } => {
                self.begin_generation(now, actor, generation, revision);
            }
            Command::NoteSettings { events } => self.record_settings_changes(actor, events),
            Command::NoteGuard { events } => self.record_guard_events(now, actor, events),

            Command::SetSecret { name, value, audience } => {
                self.set_secret(actor, name, value, audience)?;
            }
            Command::WithSecrets { secrets, command } => {
                return self.with_secrets(actor, secrets, |node| match command {
                    Some(command) => {
                        node.authorise(actor, &command)?;
                        node.execute(now, ticket, actor, *command)
                    }
                    None => Ok(Some(CommandOutcome::Done)),
                });
            }
            Command::ShareSecret { name, audience } => {
                secrets::share(actor, name, audience, local_view!(self), &mut self.out)?;
            }
            Command::RemoveSecret { name } => {
                secrets::remove(actor, name, local_view!(self), &mut self.out)?;
            }
            Command::SetAddress { usage, ip } => self.set_address(actor, usage, ip)?,
            Command::RemoveAddress { usage } => self.remove_address(actor, usage)?,
            Command::SetTlsAuthority { authority } => self.set_tls_authority(now, authority),
            Command::AddTlsKeyCustodian { authority, node } => {
                self.add_tls_key_custodian(now, authority, node);
            }
            Command::Device(command) => self.change_devices(now, command)?,
            Command::SetServiceAccess { name, access } => {
                self.set_service_access(actor, name, access)?;
            }
            Command::ModelKey(command) => self.change_model_keys(now, command)?,
            Command::Backup(command) => self.on_backup_command(actor, *command),
            Command::Domain(command) => self.on_domain_command(actor, *command)?,

            Command::UninviteAll => self.revoke_all_invites(now),
            Command::Ask { .. }
            | Command::Withdraw
            | Command::Confirm
            | Command::Accept { .. }
            | Command::Refuse { .. }
            | Command::Invite { .. }
            | Command::Uninvite { .. }
            | Command::UseInvite { .. } => {
                self.pair(now, ticket, command)?;
                return Ok(None);
            }
        }

        Ok(Some(CommandOutcome::Done))
    }

    /// Stores events that a user or a program reports; returns `None` if the reply follows later.
    fn report(
        &mut self,
        now: Now,
        ticket: Ticket,
        actor: NodeId,
        reports: Vec<AppEvent>,
        class: EventClass,
    ) -> Result<Option<CommandOutcome>, CommandError> {
        if self.events.is_recovering() {
            return Err(CommandError::EventsMissing);
        }

        let receipt = self
            .events
            .report(now, ticket, actor, reports, class, &mut self.out)?;
        Ok(receipt.map(CommandOutcome::Reported))
    }

    /// Starts or creates an agent, unless a client has registered its name or a replica's name.
    pub(super) fn start_agent(
        &mut self,
        actor: NodeId,
        order: AgentOrder,
    ) -> Result<(), CommandError> {
        for name in order.spec.instances() {
            // Epoch 0 marks a name that belongs to no agent.
            if let Some(owner) = self.registry.owner(&name)
                && owner.epoch == Epoch(0)
            {
                return Err(CommandError::NameTaken { name, owner: owner.node });
            }
        }

        if order.replace {
            self.check_edit_keeps_address(&order.spec)?;
        }
        if order.replace && !order.restores_data {
            self.check_no_open_question(&order.spec.name)?;
        }

        self.run_supervision(actor, order, Supervision::start_agent)
    }

    /// Starts a new agent whose data folders begin with the files of the data set `set`.
    fn start_agent_with_data(
        &mut self,
        actor: NodeId,
        spec: AgentSpec,
        pin: Option<NodeId>,
        set: DataSetId,
    ) -> Result<(), CommandError> {
        let names: Vec<Name> = spec.instances().collect();
        let order =
            AgentOrder { data_set: Some(set), has_first_data: true, ..new_agent_order(spec, pin) };
        self.start_agent(actor, order)?;

        for name in names {
            DataService::dismiss_failure(name.clone(), local_view!(self), &mut self.out);
            self.out
                .event_by(actor, EventKind::DataReplaced { name, by: actor, restored: false });
        }
        Ok(())
    }

    /// Calls one of supervision's command handlers, and supplies the arguments that all of them
    /// take.
    pub(super) fn run_supervision<T>(
        &mut self,
        actor: NodeId,
        argument: T,
        handler: impl FnOnce(
            &Supervision,
            NodeId,
            T,
            LocalView<'_>,
            &mut Outbox,
        ) -> Result<(), CommandError>,
    ) -> Result<(), CommandError> {
        let view = local_view!(self);
        handler(&self.supervision, actor, argument, view, &mut self.out)
    }

    /// Permanently bans `node`, which is a member or has left by itself. The members that it
    /// admitted stay in the cluster.
    fn revoke(&mut self, now: Now, actor: NodeId, node: NodeId) -> Result<(), CommandError> {
        if node == self.me {
            return Err(CommandError::Itself);
        }
        if self.roster.role(node).is_none() && !self.roster.revoked().has_left(node) {
            return Err(CommandError::NoNode { node });
        }

        self.out.event_by(actor, EventKind::MemberRevoked { node });
        let remaining_role = None;
        self.write_revocation(now, node, remaining_role);
        self.gossip
            .share(now, SharedKey::Member(node), SharedValue::Deleted, &mut self.out);
        Ok(())
    }

    /// Changes the role of a member, with a certificate issued by this node.
    fn set_role(
        &mut self,
        now: Now,
        actor: NodeId,
        node: NodeId,
        role: Role,
    ) -> Result<(), CommandError> {
        if node == self.me {
            return Err(CommandError::Itself);
        }
        let Some(old_role) = self.roster.role(node) else {
            return Err(CommandError::NoNode { node });
        };
        if old_role == role {
            return Ok(());
        }
        // The new certificate extends the chain of this node's certificate by one link.
        if self.profile.certificate.links.len() >= Certificate::MAX_LINKS {
            return Err(Refusal::CannotAdmit.into());
        }

        // The member adopts the certificate with the latest time of issue, so the new one must be
        // later than the old one even if the clock is behind.
        let key = SharedKey::Member(node);
        let mut issued = now.wall;
        if let Some(SharedValue::Member(old_certificate)) = self.gossip.shared().get(&key)
            && let Some(last_issued) = old_certificate.issued()
        {
            issued = issued.max(Wall(last_issued.0 + 1));
        }

        // The serial number consists of eight random bytes.
        let seed = self.out.seed();
        let serial = seed
            .iter()
            .take(8)
            .fold(0, |serial, byte| (serial << 8) | u64::from(*byte));
        let expires = None;
        let certificate = self
            .profile
            .certificate
            .issue(&self.key, node, role, serial, issued, expires);

        // The member still has its old certificate, so a revocation limits it to the new role.
        self.write_revocation(now, node, Some(role));
        self.gossip
            .share(now, key, SharedValue::Member(Arc::new(certificate)), &mut self.out);
        self.out.internal_event(InternalEvent::Event(
            Some(actor),
            EventKind::RoleChanged { node, role },
        ));
        Ok(())
    }

    /// Switches the cluster to a new generation of the Raft group.
    fn begin_generation(&mut self, now: Now, actor: NodeId, generation: u64, revision: u64) {
        let kind = EventKind::GroupRecovered { revision };
        self.out.event_by(actor, kind);
        self.gossip.share(
            now,
            SharedKey::Generation,
            SharedValue::Generation(generation),
            &mut self.out,
        );
    }

    /// Renames this node. If it is the only member, a default cluster name follows the new name.
    pub(super) fn rename(&mut self, now: Now, name: &str) -> Result<(), CommandError> {
        let Some(name) = Self::valid_name(name).map(str::to_owned) else {
            return Err(CommandError::Invalid { field: "name", value: name.to_owned() });
        };

        let old_name = std::mem::replace(&mut self.profile.name, name.clone());
        let is_named_after_node =
            self.profile.cluster_name == default_names::cluster_name(&old_name);
        if is_named_after_node && self.roster.iter().count() == 1 {
            self.profile.cluster_name = default_names::cluster_name(&name);
        }

        self.store_profile(now, EventKind::NodeRenamed { old: old_name, new: name });
        Ok(())
    }

    fn set_labels(
        &mut self,
        now: Now,
        labels: BTreeMap<String, String>,
    ) -> Result<(), CommandError> {
        if !Self::are_valid_labels(&labels) {
            let value = format!("{labels:?}");
            return Err(CommandError::Invalid { field: "labels", value });
        }

        let formatted_labels = labels.iter().map(|(key, value)| format!("{key}={value}")).collect();
        self.profile.labels = labels;
        self.store_profile(now, EventKind::LabelsSet { labels: formatted_labels });
        Ok(())
    }

    fn set_programs(&mut self, now: Now, programs: ProgramPolicy) {
        self.profile.programs = Some(programs);
        let cluster = programs != ProgramPolicy::Own;
        let confined = programs == ProgramPolicy::Confined;
        self.store_profile(now, EventKind::ProgramsAllowed { cluster, confined });
    }

    /// Returns `true` if the owner of this node lets the admins manage it.
    #[must_use]
    pub fn is_managed(&self) -> bool {
        self.profile.managed
    }

    pub(super) fn set_managed(&mut self, now: Now, on: bool) {
        self.profile.managed = on;
        self.store_profile(now, EventKind::ManagementAllowed { on });
    }

    /// Writes a changed profile to disk, records the change as the event `kind`, and publishes it.
    fn store_profile(&mut self, now: Now, kind: EventKind) {
        self.out.record(StoreRecord::Profile(self.profile.clone()));
        self.out.event_by(self.me, kind);
        self.update_pairing(now);
        self.publish_summary();
    }
}

/// Returns the order to run an agent that replaces no other, and begins without data.
fn new_agent_order(spec: AgentSpec, pin: Option<NodeId>) -> AgentOrder {
    AgentOrder {
        spec,
        pin,
        replace: false,
        run: true,
        data_set: None,
        has_first_data: false,
        restores_data: false,
    }
}

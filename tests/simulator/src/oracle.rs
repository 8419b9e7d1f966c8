//! Oracle that records what the nodes acknowledged to clients, for the invariants to check.
//!
//! Writers on two sides of a partition, with clocks that jump, are ordered by stamps alone, so the
//! oracle does not predict the winning write. The oracle checks the guarantees of every run: at the
//! time of acknowledgement the written values are on the disk of the acknowledging node, and every
//! later state of the cluster holds these writes or writes with greater stamps.

use std::collections::{BTreeMap, BTreeSet};

use covey_node_logic::{
    Command, CommandError, CommandOutcome, name_registry::NameCommand, node::BackupCommand,
    outbox::Receipt, records::SharedKey,
};
use covey_types::{Name, Ticket, Wall, hlc::Stamp};

use crate::machine::Machine;

/// Claims on a name.
#[derive(Debug, Default)]
pub struct Claims {
    /// Processes that received a request to claim the name, each as machine and boot count.
    claimants: BTreeSet<(usize, u64)>,
    /// Set if the release of the name was requested.
    is_release_requested: bool,
    /// Process that was last granted the name.
    grantee: Option<(usize, u64)>,
}

/// Record of pending commands, and of the writes, claims and events that nodes acknowledged.
#[derive(Debug, Default)]
pub struct Oracle {
    /// Commands without a reply, each with the machine and boot count of the receiving process.
    pending_commands: BTreeMap<Ticket, ((usize, u64), Command)>,
    written: BTreeMap<SharedKey, Stamp>,
    claims: BTreeMap<Name, Claims>,
    reported: Vec<(Wall, Receipt)>,
    acknowledged_count: u64,
    rejected_count: u64,
}

impl Oracle {
    /// Minimum stamp that every node must hold, by shared key.
    #[must_use]
    pub fn written(&self) -> &BTreeMap<SharedKey, Stamp> {
        &self.written
    }

    /// Acknowledged event batches, with the time of acknowledgement.
    #[must_use]
    pub fn reported(&self) -> &[(Wall, Receipt)] {
        &self.reported
    }

    /// Returns the names that only one process claimed, that were granted, and whose release was
    /// never requested, each with the machine and boot count of that process.
    pub fn undisputed(&self) -> impl Iterator<Item = (&Name, (usize, u64))> {
        self.claims.iter().filter_map(|(name, claims)| {
            let is_undisputed = claims.claimants.len() == 1 && !claims.is_release_requested;
            claims
                .grantee
                .filter(|_| is_undisputed)
                .map(|process| (name, process))
        })
    }

    /// Number of acknowledged and of rejected commands.
    #[must_use]
    pub fn counts(&self) -> (u64, u64) {
        (self.acknowledged_count, self.rejected_count)
    }

    pub(crate) fn record_command(
        &mut self,
        ticket: Ticket,
        process: (usize, u64),
        command: Command,
    ) {
        if let Command::Register { names } = &command {
            for (name, _) in names {
                self.claims.entry(name.clone()).or_default().claimants.insert(process);
            }
        } else if let Command::Deregister { names } = &command {
            for name in names {
                self.claims.entry(name.clone()).or_default().is_release_requested = true;
            }
        } else if let Command::Name(NameCommand::CleanUp { namespace }) = &command {
            for (_, claims) in self
                .claims
                .iter_mut()
                .filter(|(name, _)| name.namespace() == namespace)
            {
                claims.is_release_requested = true;
            }
        }
        self.pending_commands.insert(ticket, (process, command));
    }

    pub(crate) fn record_reply(
        &mut self,
        ticket: Ticket,
        result: &Result<CommandOutcome, CommandError>,
        machines: &[Machine],
        wall: Wall,
    ) {
        let Some((process, command)) = self.pending_commands.remove(&ticket) else {
            return;
        };
        let Ok(outcome) = result else {
            self.rejected_count += 1;
            return;
        };
        self.acknowledged_count += 1;
        self.record_grants(process, &command, outcome);
        self.record_events(process, outcome, machines, wall);
        let disk = machines.get(process.0).map(|machine| &machine.disk);
        for key in written_by(&command) {
            let stamp = disk.and_then(|disk| disk.shared.get(&key)).map(|(stamp, _)| *stamp);
            assert!(
                stamp.is_some(),
                "oracle: n{} acknowledges {command:?} before {key:?} is on its disk",
                process.0
            );
            let min_stamp = self.written.entry(key).or_insert_with(|| stamp.unwrap_or(MIN_STAMP));
            *min_stamp = (*min_stamp).max(stamp.unwrap_or(MIN_STAMP));
        }
    }

    /// Asserts that an acknowledged batch of events is on as many disks as reported, that of the
    /// acknowledging node included.
    fn record_events(
        &mut self,
        process: (usize, u64),
        outcome: &CommandOutcome,
        machines: &[Machine],
        wall: Wall,
    ) {
        let CommandOutcome::Reported(receipt) = outcome else {
            return;
        };
        let last = receipt.first + u64::from(receipt.count) - 1;
        let has_batch = |machine: &Machine| {
            let range = machine.disk.event_extents.get(&receipt.origin);
            range.is_some_and(|range| range.last >= last)
        };
        assert!(
            machines.get(process.0).is_some_and(has_batch),
            "oracle: n{} acknowledges {receipt:?} before it is on its disk",
            process.0
        );
        let copies = machines.iter().filter(|machine| has_batch(machine)).count();
        assert!(
            u32::try_from(copies).is_ok_and(|copies| copies >= receipt.copies),
            "oracle: n{} reports that {receipt:?} is on more than {copies} disks",
            process.0
        );
        self.reported.push((wall, *receipt));
    }

    fn record_grants(
        &mut self,
        process: (usize, u64),
        command: &Command,
        outcome: &CommandOutcome,
    ) {
        let CommandOutcome::Names(results) = outcome else {
            return;
        };
        if let Command::Register { names } = command {
            for ((name, _), result) in names.iter().zip(results) {
                if result.is_ok() {
                    self.claims.entry(name.clone()).or_default().grantee = Some(process);
                }
            }
        }
    }
}

/// Stamp before all others.
const MIN_STAMP: Stamp = Stamp { wall: Wall(0), counter: 0, node: covey_types::NodeId([0; 32]) };

/// Shared keys that a command writes.
fn written_by(command: &Command) -> Vec<SharedKey> {
    match command {
        Command::StartAgent { spec, .. }
        | Command::CreateAgent { spec, .. }
        | Command::RestoreAgent { spec, .. }
        | Command::StartAgentWithData { spec, .. } => {
            vec![SharedKey::Spec(spec.name.clone()), SharedKey::Intent(spec.name.clone())]
        }
        Command::UpdateAgent { spec } | Command::RollBackWithData { spec, .. } => {
            vec![SharedKey::Spec(spec.name.clone())]
        }
        Command::StopAgent { name }
        | Command::RestartAgent { name }
        | Command::ResumeAgent { name }
        | Command::MoveAgent { name, .. }
        | Command::MoveGroup { name, .. }
        | Command::RemoveAgent { name } => vec![SharedKey::Intent(name.clone())],
        Command::Accept { node, .. } | Command::SetRole { node, .. } => {
            vec![SharedKey::Member(*node)]
        }
        Command::Cordon { node, on: true } | Command::Drain { node, .. } => {
            vec![SharedKey::Scheduling(*node)]
        }
        Command::StartDrill { node } => vec![SharedKey::Drill(*node)],
        Command::Rebalance(_) => vec![SharedKey::Rebalance],
        Command::Freeze { .. } => vec![SharedKey::Freeze],
        Command::Backup(command) => match **command {
            BackupCommand::Configure { .. } => vec![SharedKey::BackupConfig, SharedKey::BackupPlan],
            BackupCommand::SetPlan(_) => vec![SharedKey::BackupPlan],
            _ => Vec::new(),
        },
        Command::SetAddress { usage, .. } | Command::RemoveAddress { usage } => {
            vec![SharedKey::Address(usage.clone())]
        }
        Command::SetTlsAuthority { .. } => vec![SharedKey::TlsAuthority],
        Command::AddTlsKeyCustodian { authority, node } => {
            vec![SharedKey::TlsKeyCustodian(*authority, *node)]
        }
        Command::SetServiceAccess { name, .. } => vec![SharedKey::ServiceAccess(name.clone())],
        Command::Revoke { node } => vec![SharedKey::Revoked(*node)],
        Command::Problem { key, .. } => {
            vec![SharedKey::Dismissal(key.rule, key.subject.clone())]
        }
        Command::BeginGeneration { .. } => vec![SharedKey::Generation],
        // The key of the readers names the owner, which the command does not state.
        Command::ShareSecret { .. } => Vec::new(),
        Command::UpdateAgentWithSecrets { secrets, .. } => secrets
            .iter()
            .map(|(name, _)| SharedKey::Secret(name.clone()))
            .collect(),
        Command::WithSecrets { secrets, command } => {
            let mut keys = command.as_deref().map(written_by).unwrap_or_default();
            keys.extend(secrets.iter().map(|secret| SharedKey::Secret(secret.name.clone())));
            keys
        }
        Command::SetSecret { name, .. } | Command::RemoveSecret { name } => {
            vec![SharedKey::Secret(name.clone())]
        }
        Command::Name(NameCommand::SetBackend { namespace, .. }) => {
            vec![SharedKey::Namespace(namespace.clone())]
        }
        Command::Name(NameCommand::CleanUp { namespace }) => {
            vec![SharedKey::Cleanup(namespace.clone())]
        }
        Command::DiscardSnapshot { name, .. } => vec![SharedKey::Discarded(name.clone())],
        Command::ReplaceData { name, .. } => vec![SharedKey::Replacement(name.clone())],
        Command::AcceptDataLoss { .. }
        | Command::SetUnattended { .. }
        | Command::Cordon { on: false, .. }
        | Command::ReportDataFailure { .. }
        | Command::DismissDataFailure { .. }
        | Command::DecideUpdate { .. }
        | Command::FixImages { .. }
        | Command::ModelKey(_)
        | Command::Domain(_)
        | Command::Device(_)
        | Command::NamePerson { .. }
        | Command::Report { .. }
        | Command::Register { .. }
        | Command::Deregister { .. }
        | Command::Name(_)
        | Command::Ask { .. }
        | Command::Withdraw
        | Command::Confirm
        | Command::Refuse { .. }
        | Command::Invite { .. }
        | Command::Uninvite { .. }
        | Command::UninviteAll
        | Command::UseInvite { .. }
        | Command::Leave
        | Command::Detach(_)
        | Command::EndHandOver
        | Command::AcceptSuccessor { .. }
        | Command::LeaveCluster
        | Command::Retire
        | Command::Rename { .. }
        | Command::SetLabels { .. }
        | Command::SetPrograms { .. }
        | Command::SetManaged { .. }
        | Command::SetPortable { .. }
        | Command::SetHome { .. }
        | Command::HandOver { .. }
        | Command::Crdt(_)
        | Command::NoteSettings { .. }
        | Command::NoteGuard { .. } => Vec::new(),
    }
}

//! Promises to clients, as the simulator observed them.
//!
//! Writers on two sides of a partition, with clocks that jump, are ordered by stamps alone, so the
//! oracle does not predict the winning write. The oracle checks the guarantees of every run: at the
//! time of acknowledgement the written values are on the disk of the acknowledging node, and every
//! later state of the cluster holds these writes or writes with greater stamps.

use std::collections::{BTreeMap, BTreeSet};

use covey_core::{
    Command, CommandError, CommandOutcome, outbox::Receipt, records::SharedKey,
    registry::NameCommand,
};
use covey_types::{Name, Ticket, Wall, hlc::Stamp};

use crate::machine::Machine;

/// Claims on a name.
#[derive(Debug, Default)]
pub struct Claims {
    /// Processes that received a request to claim or release the name.
    asked: BTreeSet<(usize, u64)>,
    /// Set if the release of the name was requested.
    given_up: bool,
    /// Process that was last granted the name.
    reported_range: Option<(usize, u64)>,
}

/// Pending commands, and promises given.
#[derive(Debug, Default)]
pub struct Oracle {
    asked: BTreeMap<Ticket, ((usize, u64), Command)>,
    written: BTreeMap<SharedKey, Stamp>,
    claims: BTreeMap<Name, Claims>,
    reported: Vec<(Wall, Receipt)>,
    kept: u64,
    refused: u64,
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

    /// Names that a single process claimed, was granted and was never asked to release, with
    /// machine and process number.
    pub fn undisputed(&self) -> impl Iterator<Item = (&Name, (usize, u64))> {
        self.claims.iter().filter_map(|(name, claims)| {
            let alone = claims.asked.len() == 1 && !claims.given_up;
            claims.reported_range.filter(|_| alone).map(|process| (name, process))
        })
    }

    /// Number of acknowledged and of rejected commands.
    #[must_use]
    pub fn counts(&self) -> (u64, u64) {
        (self.kept, self.refused)
    }

    pub(crate) fn asked(&mut self, ticket: Ticket, process: (usize, u64), command: Command) {
        if let Command::Register { names } = &command {
            for (name, _) in names {
                self.claims.entry(name.clone()).or_default().asked.insert(process);
            }
        } else if let Command::Deregister { names } = &command {
            for name in names {
                self.claims.entry(name.clone()).or_default().given_up = true;
            }
        } else if let Command::Name(NameCommand::CleanUp { namespace }) = &command {
            for (_, claims) in
                self.claims.iter_mut().filter(|(name, _)| name.namespace() == namespace)
            {
                claims.given_up = true;
            }
        }
        self.asked.insert(ticket, (process, command));
    }

    pub(crate) fn replied(
        &mut self,
        ticket: Ticket,
        result: &Result<CommandOutcome, CommandError>,
        machines: &[Machine],
        wall: Wall,
    ) {
        let Some((process, command)) = self.asked.remove(&ticket) else { return };
        let Ok(outcome) = result else {
            self.refused += 1;
            return;
        };
        self.kept += 1;
        self.claimed(process, &command, outcome);
        self.told(process, outcome, machines, wall);
        let disk = machines.get(process.0).map(|machine| &machine.disk);
        for key in written_by(&command) {
            let stamp = disk.and_then(|disk| disk.shared.get(&key)).map(|(stamp, _)| *stamp);
            assert!(
                stamp.is_some(),
                "oracle: n{} acknowledges {command:?} before {key:?} is on its disk",
                process.0
            );
            let least = self.written.entry(key).or_insert_with(|| stamp.unwrap_or(NEVER));
            *least = (*least).max(stamp.unwrap_or(NEVER));
        }
    }

    /// Asserts that an acknowledged batch of events is on as many disks as reported, that of the
    /// acknowledging node included.
    fn told(
        &mut self,
        process: (usize, u64),
        outcome: &CommandOutcome,
        machines: &[Machine],
        wall: Wall,
    ) {
        let CommandOutcome::Reported(receipt) = outcome else { return };
        let last = receipt.first + u64::from(receipt.count) - 1;
        let has = |machine: &Machine| {
            let held = machine.disk.event_extents.get(&receipt.origin);
            held.is_some_and(|held| held.last >= last)
        };
        assert!(
            machines.get(process.0).is_some_and(has),
            "oracle: n{} acknowledges {receipt:?} before it is on its disk",
            process.0
        );
        let copies = machines.iter().filter(|machine| has(machine)).count();
        assert!(
            u32::try_from(copies).is_ok_and(|copies| copies >= receipt.copies),
            "oracle: n{} says that {receipt:?} is on more than {copies} disks",
            process.0
        );
        self.reported.push((wall, *receipt));
    }

    fn claimed(&mut self, process: (usize, u64), command: &Command, outcome: &CommandOutcome) {
        let CommandOutcome::Names(results) = outcome else { return };
        if let Command::Register { names } = command {
            for ((name, _), result) in names.iter().zip(results) {
                if result.is_ok() {
                    self.claims.entry(name.clone()).or_default().reported_range = Some(process);
                }
            }
        }
    }
}

/// Stamp before all others.
const NEVER: Stamp = Stamp { wall: Wall(0), counter: 0, node: covey_types::NodeId([0; 32]) };

/// Shared keys that a command writes.
fn written_by(command: &Command) -> Vec<SharedKey> {
    match command {
        Command::StartAgent { spec, .. } | Command::CreateAgent { spec, .. } => {
            vec![SharedKey::Spec(spec.name.clone()), SharedKey::Intent(spec.name.clone())]
        }
        Command::StopAgent { name }
        | Command::RestartAgent { name }
        | Command::ResumeAgent { name }
        | Command::MoveAgent { name, .. }
        | Command::RemoveAgent { name } => vec![SharedKey::Intent(name.clone())],
        Command::Accept { node, .. } | Command::SetRole { node, .. } => {
            vec![SharedKey::Member(*node)]
        }
        Command::Cordon { node, .. } | Command::Drain { node, .. } => {
            vec![SharedKey::Scheduling(*node)]
        }
        Command::Rebalance(_) => vec![SharedKey::Rebalance],
        Command::Freeze { .. } => vec![SharedKey::Freeze],
        Command::Revoke { node } => vec![SharedKey::Revoked(*node)],
        Command::Alert { rule, subject, .. } => vec![SharedKey::Quiet(*rule, subject.clone())],
        Command::BeginGeneration { .. } => vec![SharedKey::Generation],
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
        Command::AcceptDataLoss { .. }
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
        | Command::UseInvite { .. }
        | Command::Leave
        | Command::LeaveCluster
        | Command::Rename { .. }
        | Command::SetLabels { .. }
        | Command::SetPrograms { .. }
        | Command::SetPortable { .. }
        | Command::SetHome { .. }
        | Command::HandOver { .. }
        | Command::Merged(_)
        | Command::NoteSettings { .. }
        | Command::NoteGuard { .. } => Vec::new(),
    }
}

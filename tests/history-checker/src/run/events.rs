//! Events of computers, and the conditions in which they leave them.

use std::time::Duration;

use super::Run;
use crate::{Agent, Computer, Event, SnapshotKind, model::Absence};

/// Age up to which a write may lack its second copy while the status calls all data safe: the
/// stated 15 seconds, and one interval of snapshots.
const STATED_WINDOW: Duration = Duration::from_secs(20);
/// Time for which the snapshot before an update must stay.
const WAY_BACK_TIME: Duration = Duration::from_hours(7 * 24);

/// Way in which a computer differs from a healthy member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Condition {
    Off,
    Asleep,
    Unplugged,
    Full,
    /// Its disk answers with errors, or is read-only.
    Broken,
    Slow,
    /// The disk with the original folder of the stack is missing.
    Unmounted,
    /// An image of its disk exists.
    Imaged,
    Destroyed,
    /// It has left the cluster, or may have.
    Outside,
}

impl Run<'_> {
    pub(super) fn is(&self, computer: Computer, condition: Condition) -> bool {
        self.conditions.contains(&(computer, condition))
    }

    /// Returns `true` if a person can use the cluster at this computer.
    pub(super) fn is_usable(&self, computer: Computer) -> bool {
        let obstacles = [Condition::Off, Condition::Asleep, Condition::Outside, Condition::Broken];
        !obstacles.into_iter().any(|condition| self.is(computer, condition))
    }

    /// Returns `true` if the cluster has several computers, and none is lost or outside.
    pub(super) fn can_spare_a_computer(&self) -> bool {
        let is_gone = |computer| {
            self.is(computer, Condition::Destroyed) || self.is(computer, Condition::Outside)
        };
        self.home.computers > 1 && !(0..self.home.computers).any(is_gone)
    }

    /// Injects an event, if it fits the condition of the computer.
    pub(super) fn inject(&mut self, computer: Computer, event: Event) {
        if !self.fits(computer, event) {
            return;
        }
        let is_crash_of_primary = matches!(event, Event::PowerOff | Event::FailDisk)
            && self
                .driver
                .instances(Agent::Notes)
                .iter()
                .any(|each| each.computer == computer);
        let is_pointless =
            event == Event::EditOriginal && self.driver.instances(Agent::Notes).is_empty();
        if is_pointless || !self.driver.inject(computer, event) {
            return;
        }
        self.note(&format!("computer {computer}: {event:?}"));

        if event == Event::EditOriginal {
            self.model.round.edits.extend(self.driver.original_folder().pop());
        }

        let (begun, ended) = effect_of(event);
        self.conditions
            .retain(|(each, condition)| *each != computer || !ended.contains(condition));
        self.conditions.extend(begun.map(|condition| (computer, condition)));
        self.record_presence(computer, is_crash_of_primary);
        if matches!(event, Event::RestoreImage | Event::Destroy) {
            self.model.lose_disk(computer);
            self.wishes.values_mut().for_each(super::Wish::doubt);
        }
    }

    fn fits(&self, computer: Computer, event: Event) -> bool {
        let is = |condition| self.is(computer, condition);
        match event {
            Event::Join => is(Condition::Destroyed) || is(Condition::Outside),
            Event::PowerOff => !is(Condition::Off),
            Event::PowerOn => {
                is(Condition::Off) && !is(Condition::Destroyed) && !is(Condition::Broken)
            }
            Event::FailDisk | Event::ProtectDisk | Event::RewriteFiles => self.is_usable(computer),
            Event::RepairDisk => is(Condition::Broken),
            Event::Sleep => self.is_usable(computer),
            Event::Wake => is(Condition::Asleep),
            Event::Unplug => !is(Condition::Unplugged),
            Event::Plug => is(Condition::Unplugged),
            Event::FillDisk => !is(Condition::Full),
            Event::FreeDisk => is(Condition::Full),
            Event::SlowLink => !is(Condition::Slow),
            Event::FastLink => is(Condition::Slow),
            Event::EditOriginal | Event::Unmount => {
                !is(Condition::Destroyed) && !is(Condition::Outside)
            }
            Event::Mount => is(Condition::Unmounted),
            Event::SaveImage => ![Condition::Destroyed, Condition::Outside, Condition::Unmounted]
                .into_iter()
                .any(is),
            Event::RestoreImage => is(Condition::Off) && is(Condition::Imaged),
            Event::Destroy => is(Condition::Off) && self.can_spare_a_computer(),
        }
    }

    /// Begins or ends an absence of a computer, to match its conditions.
    pub(super) fn record_presence(&mut self, computer: Computer, is_crash_of_primary: bool) {
        let now = self.driver.now();
        let is_present = self.is_usable(computer) && !self.is(computer, Condition::Unplugged);
        let absences = &mut self.model.round.absences;
        let is_open = |each: &&mut Absence| each.computer == computer && each.time.end > now;
        match absences.iter_mut().find(is_open) {
            Some(absence) if is_present => absence.time.end = now,
            None if !is_present => {
                absences.push(Absence { computer, time: now..Duration::MAX, is_crash_of_primary });
            }
            Some(_) | None => {}
        }
    }

    pub(super) fn outage(&mut self, duration: Duration) {
        self.record_statements();
        for computer in 0..self.home.computers {
            self.inject(computer, Event::PowerOff);
        }

        self.driver.skip(duration);
        self.note(&format!("all are off for {} hours", duration.as_secs() / 3_600));
        if duration >= WAY_BACK_TIME {
            self.model.updates.clear();
        }
    }

    /// Tells the model which writes the computer of the agent calls safe.
    pub(super) fn record_statements(&mut self) {
        self.collect_writes();
        if !self.can_spare_a_computer() {
            return;
        }
        for instance in self.driver.instances(Agent::Notes) {
            let from = instance.computer;
            let now = self.driver.now();
            if self.driver.is_called_safe(from) {
                let writes = self.driver.folder(&instance);
                self.model.call_safe(&writes, now.saturating_sub(STATED_WINDOW));
            }
            for snapshot in self.driver.snapshots(from) {
                if snapshot.kind == SnapshotKind::Newest && snapshot.computers.len() > 1 {
                    let writes = self.driver.read(from, &snapshot.id).unwrap_or_default();
                    self.model.call_safe(&writes, now);
                }
            }
        }
    }
}

/// Returns the condition that an event begins, and those that it ends.
fn effect_of(event: Event) -> (Option<Condition>, &'static [Condition]) {
    use Condition::{
        Asleep, Broken, Destroyed, Full, Imaged, Off, Outside, Slow, Unmounted, Unplugged,
    };
    match event {
        Event::PowerOff => (Some(Off), &[Asleep]),
        Event::PowerOn => (None, &[Off]),
        Event::Sleep => (Some(Asleep), &[]),
        Event::Wake => (None, &[Asleep]),
        Event::Unplug => (Some(Unplugged), &[]),
        Event::Plug => (None, &[Unplugged]),
        Event::FillDisk => (Some(Full), &[]),
        Event::FreeDisk => (None, &[Full]),
        Event::SlowLink => (Some(Slow), &[]),
        Event::FastLink => (None, &[Slow]),
        Event::FailDisk | Event::ProtectDisk => (Some(Broken), &[]),
        Event::RepairDisk => (Some(Off), &[Broken, Asleep]),
        Event::EditOriginal | Event::RewriteFiles => (None, &[]),
        Event::Unmount => (Some(Unmounted), &[]),
        Event::Mount => (None, &[Unmounted]),
        Event::SaveImage => (Some(Imaged), &[]),
        Event::RestoreImage => (None, &[Imaged]),
        Event::Destroy => (Some(Destroyed), &[Imaged]),
        Event::Join => (None, &[Off, Imaged, Destroyed, Outside]),
    }
}

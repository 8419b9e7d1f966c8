//! Reports on the discovery sources, for a person who wonders why nodes do not find each other.
//!
//! A *source* is one way to find nodes, such as multicast or a DNS name. Most sources yield several
//! *targets* to dial, and their report summarises the latest attempt at each target.

use std::{sync::Arc, time::Instant};

use covey_types::DurationExt as _;

use super::{
    Lobby,
    targets::{SearchLocation, Target},
};
use crate::{
    diagnostics::{SourceKind, SourceReport, SourceState},
    error::DialAddressError,
};

/// Value of `SourceReport::target` for a source that has no address, name or folder to show.
const NO_TARGET: &str = "";

impl Lobby {
    /// Returns a report for each discovery source. Every configured address and DNS name gets its
    /// own.
    pub(super) fn source_reports(&self) -> Vec<SourceReport> {
        let mut reports =
            vec![self.mdns_report(), self.same_machine_report(), self.address_book_report()];

        let targets = &self.dials.targets;
        for target in targets.targets.values() {
            if let SearchLocation::Address { text, .. } = &target.location {
                reports.push(summarise(SourceKind::Address, text, &[target]));
            }
        }
        reports.extend(targets.names.keys().map(|name| self.dns_report(name)));

        for setting in &self.search.invalid_settings {
            reports.push(failure_report(setting.kind, &setting.text, setting.error.to_string()));
        }

        reports
    }

    fn mdns_report(&self) -> SourceReport {
        let kind = SourceKind::Mdns;
        if !self.search.mdns {
            return source_report(kind, NO_TARGET, SourceState::Off);
        }
        if let Some(error) = self.beacons.fault() {
            return failure_report(kind, NO_TARGET, error);
        }

        let found = count(self.beacons.recently_heard().len());
        let state = if found > 0 {
            SourceState::Found
        } else {
            SourceState::NoneFound
        };
        let tried_ms_ago = ms_ago(self.beacons.last_sent());
        SourceReport { found, tried_ms_ago, ..source_report(kind, NO_TARGET, state) }
    }

    fn same_machine_report(&self) -> SourceReport {
        let Some(folder) = &self.search.same_machine else {
            return source_report(SourceKind::SameMachine, NO_TARGET, SourceState::Off);
        };
        if let Some(error) = self.search.same_machine_error.clone() {
            return failure_report(SourceKind::SameMachine, folder, error);
        }

        let targets =
            self.targets_at(|location| matches!(location, SearchLocation::SameMachine { .. }));
        if targets.is_empty() {
            // The folder is polled continuously, and an empty folder is not a failure.
            return source_report(SourceKind::SameMachine, folder, SourceState::NoneFound);
        }

        summarise(SourceKind::SameMachine, folder, &targets)
    }

    fn address_book_report(&self) -> SourceReport {
        let targets = self.targets_at(|location| matches!(location, SearchLocation::Book(_)));
        if targets.is_empty() {
            return source_report(SourceKind::AddressBook, NO_TARGET, SourceState::NoneFound);
        }

        summarise(SourceKind::AddressBook, NO_TARGET, &targets)
    }

    fn dns_report(&self, name: &Arc<str>) -> SourceReport {
        let Some(Some(lookup)) = self.dials.targets.names.get(name) else {
            // The first lookup of this name has not finished yet.
            return source_report(SourceKind::Dns, name, SourceState::Searching);
        };

        let targets = self.targets_at(|location| match location {
            SearchLocation::Dns { name: source, .. } => source == name,
            _ => false,
        });
        let mut report = summarise(SourceKind::Dns, name, &targets);

        // Report the lookup's time and error rather than those of the dials. After a failed lookup
        // the old addresses are still dialled, and their success would hide that DNS is broken.
        report.tried_ms_ago = ms_ago(Some(lookup.at));
        if let Some(error) = &lookup.error {
            report.state = SourceState::Failing;
            report.error = Some(error.to_string());
        }

        report
    }

    /// Returns the targets whose `SearchLocation` satisfies `predicate`.
    fn targets_at(&self, predicate: impl Fn(&SearchLocation) -> bool) -> Vec<&Target> {
        self.dials
            .targets
            .targets
            .values()
            .filter(|target| predicate(&target.location))
            .collect()
    }
}

/// Summarises several targets in one report, whose state is `Found` if a node is at any of them.
fn summarise(kind: SourceKind, text: &str, targets: &[&Target]) -> SourceReport {
    let mut found = 0;
    let mut found_self = false;
    let mut first_error = None;
    let mut last_tried = None;
    for attempt in targets.iter().filter_map(|target| target.last_attempt.as_ref()) {
        last_tried = last_tried.max(Some(attempt.at));
        match &attempt.error {
            None => found += 1,
            Some(DialAddressError::Itself) => found_self = true,
            Some(error) => first_error = first_error.or(Some(error)),
        }
    }

    let report = if found > 0 {
        source_report(kind, text, SourceState::Found)
    } else if let Some(error) = first_error {
        failure_report(kind, text, error.to_string())
    } else if found_self {
        source_report(kind, text, SourceState::OnlySelf)
    } else {
        source_report(kind, text, SourceState::Searching)
    };

    SourceReport { tried_ms_ago: ms_ago(last_tried), found: count(found), ..report }
}

fn failure_report(kind: SourceKind, target: &str, error: String) -> SourceReport {
    SourceReport { error: Some(error), ..source_report(kind, target, SourceState::Failing) }
}

fn source_report(kind: SourceKind, target: &str, state: SourceState) -> SourceReport {
    SourceReport {
        kind,
        target: target.to_owned(),
        state,
        tried_ms_ago: None,
        found: 0,
        error: None,
    }
}

fn ms_ago(at: Option<Instant>) -> Option<u64> {
    at.map(|at| at.elapsed().saturating_millis())
}

fn count(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

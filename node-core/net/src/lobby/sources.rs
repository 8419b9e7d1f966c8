//! State of the discovery sources in the lobby.

use std::{sync::Arc, time::Instant};

use covey_types::DurationExt as _;

use super::{
    Lobby,
    targets::{SearchPlace, Target},
};
use crate::{
    diagnostics::{SourceKind, SourceReport, SourceState},
    error::DialAddressError,
};

impl Lobby {
    /// Returns a report per discovery source and per configured place.
    pub(super) fn source_reports(&self) -> Vec<SourceReport> {
        let mut reports =
            vec![self.mdns_report(), self.same_machine_report(), self.address_book_report()];
        let targets = &self.dials.targets;
        for target in targets.targets.values() {
            if let SearchPlace::Address { text, .. } = &target.place {
                reports.push(summarise(SourceKind::Address, text, &[target]));
            }
        }
        reports.extend(targets.names.keys().map(|name| self.dns_report(name)));
        reports.extend(self.search.invalid_settings.iter().map(|(kind, text, error)| {
            SourceReport {
                error: Some(error.to_string()),
                ..source_report(*kind, text, SourceState::Failing)
            }
        }));
        reports
    }

    fn mdns_report(&self) -> SourceReport {
        let kind = SourceKind::Mdns;
        if !self.search.mdns {
            return source_report(kind, "", SourceState::Off);
        }
        if let Some(error) = self.beacons.fault() {
            return SourceReport {
                error: Some(error),
                ..source_report(kind, "", SourceState::Failing)
            };
        }
        let found = count(self.beacons.present().len());
        let state = if found > 0 { SourceState::Found } else { SourceState::NoneFound };
        let tried_ms_ago = ms_ago(self.beacons.last_sent());
        SourceReport { found, tried_ms_ago, ..source_report(kind, "", state) }
    }

    fn same_machine_report(&self) -> SourceReport {
        let Some(folder) = &self.search.same_machine else {
            return source_report(SourceKind::SameMachine, "", SourceState::Off);
        };
        if let Some(error) = self.search.same_machine_error.clone() {
            let report = source_report(SourceKind::SameMachine, folder, SourceState::Failing);
            return SourceReport { error: Some(error), ..report };
        }
        let is_same_machine =
            |target: &&Target| matches!(target.place, SearchPlace::SameMachine { .. });
        let targets: Vec<_> = self.dials.targets.targets.values().filter(is_same_machine).collect();
        // The folder is polled continuously, and an empty folder is not a failure.
        let report = summarise(SourceKind::SameMachine, folder, &targets);
        let is_empty = report.state == SourceState::Searching && targets.is_empty();
        let state = if is_empty { SourceState::NoneFound } else { report.state };
        SourceReport { state, ..report }
    }

    fn address_book_report(&self) -> SourceReport {
        let is_from_book = |target: &&Target| matches!(target.place, SearchPlace::Book(_));
        let targets: Vec<_> = self.dials.targets.targets.values().filter(is_from_book).collect();
        let report = summarise(SourceKind::AddressBook, "", &targets);
        let state = if targets.is_empty() { SourceState::NoneFound } else { report.state };
        SourceReport { state, ..report }
    }

    fn dns_report(&self, name: &Arc<str>) -> SourceReport {
        let targets = &self.dials.targets;
        let Some(Some((at, outcome))) = targets.names.get(name) else {
            return source_report(SourceKind::Dns, name, SourceState::Searching);
        };
        let is_from_name = |target: &&Target| matches!(&target.place, SearchPlace::Dns { name: source, .. } if source == name);
        let name_targets: Vec<_> = targets.targets.values().filter(is_from_name).collect();
        let report = summarise(SourceKind::Dns, name, &name_targets);
        let tried_ms_ago = ms_ago(Some(*at));
        match outcome {
            Err(error) => SourceReport {
                state: SourceState::Failing,
                error: Some(error.to_string()),
                tried_ms_ago,
                ..report
            },
            Ok(_) => SourceReport { tried_ms_ago, ..report },
        }
    }
}

/// Summarises several targets in one report, whose state is `Found` if a node is at any of them.
fn summarise(kind: SourceKind, text: &str, targets: &[&Target]) -> SourceReport {
    let attempts = targets.iter().filter_map(|target| target.last_attempt.as_ref());
    let failures = attempts.clone().filter_map(|(_, failure)| failure.as_ref());
    let found = count(targets.iter().filter(|target| target.has_found_node()).count());
    let error = failures.clone().find(|failure| **failure != DialAddressError::Itself);
    let state = if found > 0 {
        SourceState::Found
    } else if error.is_some() {
        SourceState::Failing
    } else if failures.clone().next().is_some() {
        SourceState::OnlySelf
    } else {
        SourceState::Searching
    };
    SourceReport {
        tried_ms_ago: ms_ago(attempts.map(|(at, _)| *at).max()),
        found,
        error: error.filter(|_| found == 0).map(ToString::to_string),
        ..source_report(kind, text, state)
    }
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

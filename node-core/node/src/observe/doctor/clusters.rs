//! Checks of other nodes: clusters, versions, clocks and duplicate identities.

use std::{collections::BTreeMap, time::Duration};

use covey_net::CheckFailure;
use covey_node_logic::problems::ProblemKind;
use covey_types::hlc::Clock;

use super::{CheckKind, CheckView, DoctorFacts, Verdict};

/// Checks for nearby nodes of other clusters.
pub(super) fn other_clusters(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::OtherCluster;
    let nearby = &facts.views.pairing.nearby;
    if nearby.is_empty() {
        return CheckView::new(kind, Verdict::Ok, "No computer of another cluster is nearby");
    }
    let sentences = nearby.iter().map(|near| {
        let name = facts.name(near.node);
        let cluster = &near.cluster_name;
        let member_count =
            if near.members == 1 { "1 member" } else { &format!("{} members", near.members) };
        format!("{name} belongs to the cluster “{cluster}” with {member_count}.")
    });
    let evidence: Vec<_> = sentences.collect();
    let is_alone = facts.views.nodes.len() < 2;
    if !is_alone {
        let title = "Computers of other clusters are nearby, and are not connected";
        return CheckView::new(kind, Verdict::Ok, title).with_evidence(evidence);
    }
    CheckView::new(kind, Verdict::Warn, "Computers nearby belong to other clusters")
        .with_evidence(evidence)
        .with_fix("Ask to join one of them, on the page Computers.")
}

/// Checks for nodes with another version.
pub(super) fn versions(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Version;
    let own_version = &facts.views.status.version;
    let mut incompatible: Vec<_> = facts.evidence.other_versions.clone();
    let failed_with = |failure| move |peer: &&covey_net::PeerCheck| peer.result == Err(failure);
    let version_failures = facts.evidence.peers.iter().filter(failed_with(CheckFailure::Version));
    incompatible.extend(version_failures.map(|peer| peer.node));
    incompatible.sort_unstable();
    incompatible.dedup();
    let mut versions = BTreeMap::new();
    for peer in &facts.evidence.peers {
        if let Ok(answer) = &peer.result {
            versions.insert(peer.node, &answer.version);
        }
    }
    versions.extend(facts.views.pairing.nearby.iter().map(|near| (near.node, &near.version)));
    versions
        .extend(facts.views.nodes.iter().filter(|row| !row.this).map(|row| (row.id, &row.version)));
    let other_versions =
        versions.iter().filter(|(_, version)| !version.is_empty() && *version != &own_version);
    let differing_lines: Vec<_> = other_versions
        .map(|(node, version)| format!("{} has version {version}.", facts.name(*node)))
        .collect();
    let own_line = format!("This computer has version {own_version}.");
    if !incompatible.is_empty() {
        let incompatible_lines = incompatible
            .iter()
            .map(|node| format!("{} has an incompatible version.", facts.name(*node)));
        return CheckView::new(kind, Verdict::Fail, "A computer has an incompatible version")
            .with_evidence(incompatible_lines.chain(differing_lines).chain([own_line]))
            .with_fix("Update Covey on the older of the two machines.");
    }
    if !differing_lines.is_empty() {
        return CheckView::new(kind, Verdict::Warn, "Versions differ")
            .with_evidence(differing_lines.into_iter().chain([own_line]))
            .with_fix("The versions are compatible; update the older computers when convenient.");
    }
    if versions.is_empty() {
        return CheckView::new(kind, Verdict::Unknown, "No other version to compare")
            .with_evidence([own_line]);
    }
    CheckView::new(kind, Verdict::Ok, "All computers have the same version")
        .with_evidence([own_line])
}

/// Minimum clock difference for a warning: people compare times of several machines.
const CLOCK_WARN: Duration = Duration::from_secs(5);

/// Checks the clocks of other nodes against this machine's.
pub(super) fn clocks(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Clock;
    let fix = "Let the system set its clock from the network, on Linux by `sudo timedatectl \
               set-ntp true`.";
    let future_event_lines = facts.views.status.problems.iter().filter_map(|problem| {
        let node = problem.subject.node().filter(|_| problem.kind == ProblemKind::ClockAhead)?;
        let name = facts.name(node);
        Some(format!("Events of {name} are dated more than a minute ahead."))
    });
    let mut evidence: Vec<_> = future_event_lines.collect();
    let mut verdict = if evidence.is_empty() { Verdict::Ok } else { Verdict::Fail };
    let mut response_count = 0;
    let mut ahead = 0;
    let mut behind = 0;
    for peer in &facts.evidence.peers {
        let Ok(answer) = &peer.result else { continue };
        response_count += 1;
        let offset = Duration::from_millis(answer.clock_ms.unsigned_abs());
        if offset <= CLOCK_WARN {
            continue;
        }
        if answer.clock_ms > 0 {
            ahead += 1;
        } else {
            behind += 1;
        }
        verdict =
            verdict.max(if offset > Clock::MAX_AHEAD { Verdict::Fail } else { Verdict::Warn });
        let direction = if answer.clock_ms > 0 { "ahead of" } else { "behind" };
        let name = facts.name(peer.node);
        evidence.push(format!(
            "The clock of {name} is {} {direction} this one.",
            format_duration(offset)
        ));
    }
    if evidence.is_empty() {
        return match response_count {
            0 => CheckView::new(kind, Verdict::Unknown, "There is no clock to compare with")
                .with_evidence(["No other computer answers.".to_owned()]),
            count => {
                CheckView::new(kind, Verdict::Ok, "The clocks agree").with_evidence([format!(
                    "{count} {} within {} of this one.",
                    if count == 1 { "clock is" } else { "clocks are" },
                    format_duration(CLOCK_WARN)
                )])
            }
        };
    }
    // If at least two other clocks deviate in the same direction, the local clock is probably
    // wrong.
    let is_local_clock_wrong =
        response_count > 1 && (ahead == response_count || behind == response_count);
    let title =
        if is_local_clock_wrong { "The clock of this machine is wrong" } else { "Clocks differ" };
    CheckView::new(kind, verdict, title).with_evidence(evidence).with_fix(fix)
}

/// Checks for another machine with this node's identity.
pub(super) fn identity(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Identity;
    let Some(duplicate) = &facts.evidence.duplicate else {
        let multicast_works = facts.evidence.multicast.iter().flatten().any(|check| check.received);
        if !multicast_works {
            let title = "A copy of this computer's identity would not be noticed";
            return CheckView::new(kind, Verdict::Unknown, title).with_evidence([
                "Copies are noticed by multicast, which does not pass.".to_owned(),
            ]);
        }
        return CheckView::new(kind, Verdict::Ok, "No other computer has this computer's identity");
    };
    let uptime = format_duration(Duration::from_millis(duplicate.up_ms));
    CheckView::new(kind, Verdict::Fail, "Another computer has this computer's identity")
        .with_evidence([format!(
            "The machine at {} proved that it holds this computer's key; it had been running for \
             {uptime}.",
            duplicate.address
        )])
        .with_fix(
            "The data folder was copied. Stop Covey there, delete the file `identity` in its data \
             folder, and start it again: it becomes a computer of its own.",
        )
}

fn format_duration(time: Duration) -> String {
    let s = time.as_secs();
    match s {
        0..=119 => format!("{s} s"),
        120..=7_199 => format!("{} min", s / 60),
        _ => format!("{} h", s / 3_600),
    }
}

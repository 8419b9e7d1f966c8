//! Checks of other nodes: clusters, versions, clocks and duplicate identities.
//!
//! These checks of `covey doctor` cover the faults that remain when the network itself works. Each
//! one turns the collected facts into a verdict, with its evidence and a fix.

use std::{collections::BTreeMap, time::Duration};

use covey_net::CheckFailure;
use covey_node_logic::problems::ProblemKind;
use covey_types::{NodeId, hlc::Clock};

use super::{CheckKind, CheckView, DoctorFacts, Verdict};

/// Checks for nearby nodes of other clusters.
pub(super) fn other_clusters(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::OtherCluster;
    let nearby = &facts.views.pairing.nearby;
    if nearby.is_empty() {
        return CheckView::new(kind, Verdict::Ok, "No computer of another cluster is nearby");
    }

    let mut evidence = Vec::new();
    for neighbour in nearby {
        let name = facts.name(neighbour.node);
        let cluster = &neighbour.cluster_name;
        let count = neighbour.members;
        let noun = if count == 1 { "member" } else { "members" };
        evidence.push(format!("{name} belongs to “{cluster}”, which has {count} {noun}."));
    }

    // Other clusters are worth a warning only for a node that has not joined any cluster yet.
    let is_alone = facts.views.nodes.len() < 2;
    if !is_alone {
        let title = "Computers of other clusters are nearby, and are not connected";
        return CheckView::new(kind, Verdict::Ok, title).with_evidence(evidence);
    }

    CheckView::new(kind, Verdict::Warn, "Computers nearby belong to other clusters")
        .with_evidence(evidence)
        .with_fix("To join one of them, open the Computers page, or run `covey join ADDRESS`.")
}

/// Checks for nodes with another version.
pub(super) fn versions(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Version;
    let own_version = &facts.views.status.version;
    let own_line = format!("This computer has version {own_version}.");

    let versions = known_versions(facts);
    let mut differing_lines = Vec::new();
    for (node, version) in &versions {
        if !version.is_empty() && version != own_version {
            differing_lines.push(format!("{} has version {version}.", facts.name(*node)));
        }
    }

    let incompatible = incompatible_nodes(facts);
    let mut incompatible_lines: Vec<String> = incompatible
        .iter()
        .map(|node| format!("{} has an incompatible version.", facts.name(*node)))
        .collect();
    for problem in &facts.views.status.problems {
        if problem.kind == ProblemKind::VersionRefused {
            incompatible_lines.push(format!("{}.", problem.text));
        }
    }
    if !incompatible_lines.is_empty() {
        return CheckView::new(kind, Verdict::Fail, "A computer has an incompatible version")
            .with_evidence(
                incompatible_lines
                    .into_iter()
                    .chain(differing_lines)
                    .chain([own_line]),
            )
            .with_fix("Update Covey on the computer with the older version.");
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

/// Returns the versions of other nodes. We learn them from responses to the doctor's probes, from
/// nearby nodes of other clusters, and from the member list.
fn known_versions(facts: &DoctorFacts<'_>) -> BTreeMap<NodeId, String> {
    let mut versions = BTreeMap::new();
    for peer in &facts.evidence.peers {
        if let Ok(answer) = &peer.result {
            versions.insert(peer.node, answer.version.clone());
        }
    }
    for neighbour in &facts.views.pairing.nearby {
        versions.insert(neighbour.node, neighbour.version.clone());
    }
    for member in facts.views.nodes.iter().filter(|member| !member.this) {
        versions.insert(member.id, member.version.clone());
    }

    versions
}

/// Returns the nodes with which this node cannot talk because of their version.
fn incompatible_nodes(facts: &DoctorFacts<'_>) -> Vec<NodeId> {
    let mut nodes = facts.evidence.other_versions.clone();
    for peer in &facts.evidence.peers {
        if peer.result == Err(CheckFailure::Version) {
            nodes.push(peer.node);
        }
    }

    let nearby = facts.views.pairing.nearby.iter();
    nodes.extend(nearby.filter(|node| node.incompatible).map(|node| node.node));

    nodes.sort_unstable();
    nodes.dedup();
    nodes
}

/// Clock difference above which we warn, because it misleads people who compare timestamps from
/// several machines.
const CLOCK_WARN: Duration = Duration::from_secs(5);

/// Checks the clocks of other nodes against this machine's.
pub(super) fn clocks(facts: &DoctorFacts<'_>) -> CheckView {
    let mut verdict = Verdict::Ok;
    let mut evidence = Vec::new();

    for problem in &facts.views.status.problems {
        if problem.kind == ProblemKind::ClockAhead
            && let Some(node) = problem.subject.node()
        {
            let name = facts.name(node);
            evidence.push(format!("Events of {name} are dated more than a minute ahead."));
            verdict = Verdict::Fail;
        }
    }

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

        let severity = if offset > Clock::MAX_AHEAD {
            Verdict::Fail
        } else {
            Verdict::Warn
        };
        verdict = verdict.max(severity);

        let name = facts.name(peer.node);
        let amount = format_duration(offset);
        if answer.clock_ms > 0 {
            ahead += 1;
            evidence.push(format!("The clock of {name} is {amount} ahead of this one."));
        } else {
            behind += 1;
            evidence.push(format!("The clock of {name} is {amount} behind this one."));
        }
    }

    if evidence.is_empty() {
        return report_agreeing_clocks(response_count);
    }

    // If there are several other clocks and all of them deviate in the same direction, the local
    // clock is probably wrong.
    let is_local_clock_wrong =
        response_count > 1 && (ahead == response_count || behind == response_count);
    let title = if is_local_clock_wrong {
        "This computer's clock is wrong"
    } else {
        "Clocks differ"
    };
    let fix = "Let the system set its clock from the network, on Linux by `sudo timedatectl \
               set-ntp true`.";
    CheckView::new(CheckKind::Clock, verdict, title)
        .with_evidence(evidence)
        .with_fix(fix)
}

/// Reports that none of the `count` compared clocks differs.
fn report_agreeing_clocks(count: usize) -> CheckView {
    let kind = CheckKind::Clock;
    if count == 0 {
        return CheckView::new(kind, Verdict::Unknown, "There is no clock to compare with")
            .with_evidence(["No other computer answers.".to_owned()]);
    }

    let clocks_are = if count == 1 { "clock is" } else { "clocks are" };
    let tolerance = format_duration(CLOCK_WARN);
    CheckView::new(kind, Verdict::Ok, "The clocks agree")
        .with_evidence([format!("{count} {clocks_are} within {tolerance} of this one.")])
}

/// Checks for another machine with this node's identity.
pub(super) fn identity(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Identity;
    let Some(duplicate) = &facts.evidence.duplicate else {
        let multicast_checks = facts.evidence.multicast.as_deref().unwrap_or_default();
        let multicast_works = multicast_checks.iter().any(|check| check.received);
        if !multicast_works {
            let title = "A copy of this computer's identity would not be noticed";
            return CheckView::new(kind, Verdict::Unknown, title).with_evidence([
                "Covey finds copies by multicast, which doesn't work here.".to_owned(),
            ]);
        }

        return CheckView::new(kind, Verdict::Ok, "No other computer has this computer's identity");
    };

    let uptime = format_duration(Duration::from_millis(duplicate.up_ms));
    CheckView::new(kind, Verdict::Fail, "Another computer has this computer's identity")
        .with_evidence([format!(
            "The computer at {} proved that it holds this computer's key; it had been running for \
             {uptime}.",
            duplicate.address
        )])
        .with_fix(
            "The data folder was copied. Stop Covey there, delete the file `identity` in its data \
             folder, and start it again: it becomes a computer of its own.",
        )
}

fn format_duration(time: Duration) -> String {
    let seconds = time.as_secs();
    match seconds {
        0..=119 => format!("{seconds} s"),
        120..=7_199 => format!("{} min", seconds / 60),
        _ => format!("{} h", seconds / 3_600),
    }
}

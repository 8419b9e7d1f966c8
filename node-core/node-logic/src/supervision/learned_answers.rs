//! Kinds of answer that the probes of an agent got when it worked.
//!
//! The host publishes them as a shared value. An instance that is broken from its start, as after
//! an update or a takeover, thus counts as down rather than as not checked.

use std::sync::Arc;

use covey_types::{
    agent::{AgentPhase, probe::LearnedAnswer},
    ids::Name,
};

use crate::{
    gossip::GossipState,
    outbox::Outbox,
    records::{SharedKey, SharedValue},
    supervision::{HostedAgent, desired_state},
};

/// Returns the learned answers of an agent or a replica.
pub(crate) fn learned_answers<'a>(gossip: &'a GossipState, name: &Name) -> &'a [LearnedAnswer] {
    match gossip.shared().get(&SharedKey::LearnedAnswers(name.clone())) {
        Some(SharedValue::LearnedAnswers(answers)) => answers.as_slice(),
        _ => &[],
    }
}

/// Publishes the answers that a running instance has learned, if they have changed.
pub(super) fn record(hosted: &HostedAgent, gossip: &GossipState, out: &mut Outbox) {
    let (name, probes) = (&hosted.spec.name, &hosted.status.probes);
    let known = learned_answers(gossip, name);
    if hosted.status.phase != AgentPhase::Running || (probes.is_empty() && known.is_empty()) {
        return;
    }
    let Some(desired) = desired_state(gossip, name) else {
        return;
    };

    // A stopped service has no probes, and keeps its answers. Switching a probe off forgets them.
    let mut answers = known.to_vec();
    answers.retain(|answer| {
        probes.iter().all(|probe| probe.target.name != answer.target.name)
            && desired
                .spec
                .probe_plans(&desired.spec.probes)
                .contains_key(&answer.target.name)
    });
    answers.extend(probes.iter().filter_map(|probe| {
        Some(LearnedAnswer {
            target: probe.target.clone(),
            path: probe.path.clone(),
            kind: probe.expected?,
        })
    }));
    answers.sort();

    if answers != known {
        out.write_shared(
            SharedKey::LearnedAnswers(name.clone()),
            SharedValue::LearnedAnswers(Arc::new(answers)),
        );
    }
}

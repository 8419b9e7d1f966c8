//! Looks up the domain's wildcard record, so that this node shows only names that resolve.

use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr},
    time::Duration,
};

use covey_acme::WildcardAnswers;
use covey_node::base::{
    Base,
    requests::{AskError, RequestQueue},
};
use covey_node_logic::{Input, Node};
use covey_os::clock;
use covey_types::{
    address::AddressUse,
    domain::{DomainName, DomainSettings, RecordFinding},
};
use serde::{Deserialize, Serialize};
use tokio::{sync::watch, time::sleep};
use ts_rs::TS;

/// Delay after the first failed lookup, which doubles up to [`MAX_RETRY`].
const FIRST_RETRY: Duration = Duration::from_secs(2);
const MAX_RETRY: Duration = Duration::from_mins(5);
/// Interval of the lookups while the record is correct.
const RECHECK_INTERVAL: Duration = Duration::from_hours(1);

/// Domain, and the address to which its names should resolve.
type ExpectedRecord = Option<(DomainSettings, Ipv4Addr)>;

/// State of the domain's wildcard record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum RecordState {
    /// Names resolve to the cluster's address in this network.
    Correct,
    /// The cluster has no address for the record.
    NoAddress,
    /// The record does not exist.
    Missing,
    /// Names resolve to another address.
    Wrong,
    /// The record is correct, but this network's resolver hides it.
    Filtered,
    /// A DNS server did not answer.
    Unknown,
}

/// Result of a lookup of the A record that the user has to create.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DomainCheck {
    /// Name of the record: `*.DOMAIN`.
    pub record: String,
    /// Value that the record should have: the cluster's address.
    pub address: Option<String>,
    pub state: RecordState,
    /// Finding and remedy, as sentences.
    pub text: String,
}

/// Handle of the task that looks up the record; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct RecordMonitor {
    pub(crate) requests: RequestQueue,
    expected: watch::Sender<ExpectedRecord>,
}

pub(crate) fn start(base: &Base) -> RecordMonitor {
    let (expected, records) = watch::channel(None);
    base.supervise_with("domain record", records, run);
    RecordMonitor { requests: base.requests.clone(), expected }
}

impl RecordMonitor {
    /// Wakes the task if the domain or the cluster's address has changed.
    pub(crate) fn update(&self, node: &Node) {
        let expected = node.expected_domain_record();
        let is_known =
            self.expected.borrow().as_ref().map(|(settings, ip)| (settings, *ip)) == expected;
        if !is_known {
            self.expected
                .send_replace(expected.map(|(settings, ip)| (settings.clone(), ip)));
        }
    }

    /// Looks up the record for a person.
    pub(crate) async fn check(&self, settings: &DomainSettings) -> Result<DomainCheck, AskError> {
        let record = format!("*.{}", settings.name);

        let Some(ip) = self
            .requests
            .read(|node| node.virtual_ip(&AddressUse::Cluster))
            .await?
        else {
            let text = format!(
                "The cluster has no address that {record} could point to. Choose one with `covey \
                 address set IP`."
            );
            return Ok(DomainCheck { record, address: None, state: RecordState::NoAddress, text });
        };

        // The task looks again too, so that the names appear as soon as the record is correct.
        self.expected.send_modify(|_| {});
        let (state, text) = look_up_record(settings, ip.into()).await;
        Ok(DomainCheck { record, address: Some(ip.to_string()), state, text })
    }
}

/// Monitors the expected record, and starts afresh at each notification.
async fn run(base: Base, mut records: watch::Receiver<ExpectedRecord>) {
    loop {
        let expected = records.borrow_and_update().clone();
        let change = tokio::select! {
            change = records.changed() => change,
            () = monitor(&base, expected) => records.changed().await,
        };
        if change.is_err() {
            return;
        }
    }
}

async fn monitor(base: &Base, expected: ExpectedRecord) {
    let Some((settings, ip)) = expected else { return };

    let mut retry = FIRST_RETRY;
    loop {
        let (state, text) = look_up_record(&settings, ip.into()).await;
        let is_correct = state == RecordState::Correct;

        // A router that restarts must not take the names away.
        if state != RecordState::Unknown {
            let fault = (!is_correct).then_some(text);
            let finding = RecordFinding { domain: settings.name.clone(), ip, fault };
            // The queue is closed only when the node stops.
            let _ = base.inputs.send(Input::DomainRecord(Box::new(finding))).await;
        }

        sleep(if is_correct { RECHECK_INTERVAL } else { retry }).await;
        retry = if is_correct {
            FIRST_RETRY
        } else {
            MAX_RETRY.min(retry * 2)
        };
    }
}

/// Returns the state of the record, with the finding and its remedy as sentences.
async fn look_up_record(settings: &DomainSettings, ip: IpAddr) -> (RecordState, String) {
    // A new name each time, because the router remembers that an earlier one did not exist.
    let label = format!("covey-check-{}", clock::wall().0);
    let answers = Box::pin(covey_acme::look_up_wildcard(settings, &label)).await;
    judge_record(&settings.name, ip, &answers)
}

fn judge_record(
    domain: &DomainName,
    ip: IpAddr,
    answers: &WildcardAnswers,
) -> (RecordState, String) {
    let expected = BTreeSet::from([ip]);
    let list =
        |found: &BTreeSet<IpAddr>| Vec::from_iter(found.iter().map(IpAddr::to_string)).join(", ");
    // Some filters answer with 0.0.0.0 instead of nothing.
    let is_blank = |found: &BTreeSet<IpAddr>| found.iter().all(IpAddr::is_unspecified);

    match (&answers.authoritative, &answers.local) {
        // The public record may differ on purpose, for services that are open to the internet.
        (_, Some(local)) if *local == expected => {
            (RecordState::Correct, format!("*.{domain} points to {ip} in this network."))
        }
        (Some(public), _) if public.is_empty() => (
            RecordState::Missing,
            format!("At your DNS provider, create an A record *.{domain} that points to {ip}."),
        ),
        (Some(public), _) if *public != expected => (
            RecordState::Wrong,
            format!(
                "*.{domain} points to {}. At your DNS provider, change this A record to {ip}, and \
                 turn off any proxy for it.",
                list(public)
            ),
        ),
        (_, Some(local)) if !is_blank(local) => (
            RecordState::Wrong,
            format!(
                "In this network, *.{domain} points to {} instead of {ip}. Look for an entry for \
                 it in your router or local DNS server.",
                list(local)
            ),
        ),
        (Some(_), Some(_)) => (
            RecordState::Filtered,
            format!(
                "*.{domain} points to {ip}, but your router or local DNS server hides that answer. \
                 In its settings, add {domain} as an exception to the DNS rebind protection."
            ),
        ),
        (None, _) | (_, None) => (
            RecordState::Unknown,
            format!(
                "Covey couldn't check that the A record *.{domain} points to {ip}, because a DNS \
                 server didn't answer. Check the domain's spelling and the internet connection."
            ),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_record_is_told_apart_from_a_filter() {
        let domain = DomainName::new("example.org").unwrap();
        let ip = IpAddr::from([192, 168, 1, 200]);
        let right = Some(BTreeSet::from([ip]));
        let other = Some(BTreeSet::from([IpAddr::from([192, 0, 2, 1])]));
        let empty = Some(BTreeSet::new());

        for (public, local, state) in [
            (&right, &right, RecordState::Correct),
            (&other, &right, RecordState::Correct),
            (&empty, &empty, RecordState::Missing),
            (&other, &empty, RecordState::Wrong),
            (&right, &other, RecordState::Wrong),
            (&right, &empty, RecordState::Filtered),
            (&right, &None, RecordState::Unknown),
            (&None, &empty, RecordState::Unknown),
        ] {
            let answers = WildcardAnswers { authoritative: public.clone(), local: local.clone() };
            assert_eq!(judge_record(&domain, ip, &answers).0, state, "{answers:?}");
        }
    }
}

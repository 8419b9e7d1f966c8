//! API keys for models: their secrets, and the count of their tokens.
//!
//! The keys are replicated by gossip, and looked up anew for every request, so a revocation takes
//! effect as soon as it reaches this node. Usage is first collected in memory by `KeyMeter`, and
//! `follow_keys` writes it to the replicated counters in batches. A *device* is a client on the
//! local network that does not run Covey, and therefore needs a key.

use std::{collections::BTreeMap, mem, sync::Arc, time::Duration};

use chrono::{DateTime, Datelike as _};
use covey_node::{
    base::{Base, requests::AskError, ticks::Ticks},
    gateway::{ModelSlot, model_requests::SECRET_PREFIX},
};
use covey_node_logic::{
    Command, Node,
    node::ModelKeyCommand,
    records::{KeyUsage, UsageDate},
};
use covey_os::{
    clock,
    entropy::{self, EntropyError},
};
use covey_types::{Wall, ids::hex, model_key::ModelKeyId};
use parking_lot::Mutex;
use tokio::{sync::Notify, time::sleep};

/// Shortest time between two writes of the usage, each of which reaches the disks of all members.
const WRITE_INTERVAL: Duration = Duration::from_secs(1);
/// Interval at which the node checks whether any key exists. The port for devices is opened when
/// the first key is created, and closed when the last key is revoked.
const CHECK_INTERVAL: Duration = Duration::from_secs(3);
/// Typical bytes per token in English text. Used for an estimate if a server reports no usage.
const BYTES_PER_TOKEN: usize = 4;
/// Maximum of that estimate. Longer requests consist of images or sound, which take few tokens.
const MAX_ESTIMATED_TOKENS: usize = 32_768;

/// Usage of the keys that this node has not written yet; cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyMeter {
    pending: Arc<Mutex<BTreeMap<ModelKeyId, KeyUsage>>>,
    /// Wakes `follow_keys` after a key was used, added or revoked.
    changed: Arc<Notify>,
}

/// Handle that charges the tokens of one request to an API key.
#[derive(Clone, Debug)]
pub(crate) struct KeyCharge {
    meter: KeyMeter,
    key: ModelKeyId,
    /// Tokens of the request if its server reports none.
    estimated_input: u64,
}

impl KeyMeter {
    /// Returns the charge for a request whose body has `body_len` bytes.
    pub(crate) fn charge(&self, key: ModelKeyId, body_len: usize) -> KeyCharge {
        let estimate = body_len.div_ceil(BYTES_PER_TOKEN).min(MAX_ESTIMATED_TOKENS);
        KeyCharge { meter: self.clone(), key, estimated_input: estimate as u64 }
    }

    /// Reports that a key was added or revoked.
    pub(crate) fn notify(&self) {
        self.changed.notify_one();
    }

    fn add(&self, key: ModelKeyId, usage: KeyUsage) {
        let mut pending = self.pending.lock();
        let sum = pending.entry(key).or_default();
        *sum = sum.plus(usage);
        self.notify();
    }
}

impl KeyCharge {
    /// Counts a response with the tokens that its server reported.
    pub(super) fn settle(&self, input_tokens: u64, output_tokens: u64) {
        let input_tokens = if input_tokens == 0 {
            self.estimated_input
        } else {
            input_tokens
        };
        self.meter
            .add(self.key, KeyUsage::of_request(input_tokens.saturating_add(output_tokens)));
    }
}

/// Writes the collected usage and tells the gateway whether a key exists, until the node stops.
pub(super) async fn follow_keys(base: Base, (meter, slot): (KeyMeter, ModelSlot)) {
    let mut ticks = Ticks::new(CHECK_INTERVAL, &base.inputs);
    loop {
        let is_running = tokio::select! {
            is_running = ticks.next() => is_running,
            () = meter.changed.notified() => true,
        };
        if !is_running {
            return;
        }

        let usage = mem::take(&mut *meter.pending.lock());
        let has_usage = !usage.is_empty();
        if has_usage {
            write_usage(&base, &meter, usage).await;
        }

        let Ok(serves_devices) = base.requests.read(Node::serves_models_to_devices).await else {
            return;
        };
        slot.set_serves_devices(serves_devices);

        if has_usage {
            sleep(WRITE_INTERVAL).await;
        }
    }
}

/// Adds `usage` to the counts that the members share, or returns it to the meter for a later
/// attempt.
async fn write_usage(base: &Base, meter: &KeyMeter, usage: BTreeMap<ModelKeyId, KeyUsage>) {
    let command = ModelKeyCommand::Count { date: today(), usage: usage.clone() };
    let result = base.requests.command(base.id, Command::ModelKey(command)).await;

    // A node with a failed disk refuses the write, and shows that as a problem. Only a refusal is
    // retried: after a timeout the write may have happened, and the tokens would count twice.
    if matches!(result, Err(AskError::Refused(_))) {
        for (key, key_usage) in usage {
            meter.add(key, key_usage);
        }
    }
}

/// Returns a new secret with 256 random bits.
pub(crate) fn new_secret() -> Result<String, EntropyError> {
    Ok(format!("{SECRET_PREFIX}{}", hex(&entropy::bytes::<32>()?)))
}

/// Returns the hash by which the cluster knows a secret.
pub(crate) fn hash_of_secret(secret: &str) -> [u8; 32] {
    *blake3::hash(secret.as_bytes()).as_bytes()
}

/// Returns the current day in UTC.
pub(crate) fn today() -> UsageDate {
    date_of(clock::wall())
}

fn date_of(time: Wall) -> UsageDate {
    let utc = i64::try_from(time.0)
        .ok()
        .and_then(DateTime::from_timestamp_millis)
        .unwrap_or_default();
    UsageDate { month: utc.year().unsigned_abs() * 12 + utc.month0(), day: utc.day() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_without_reported_usage_counts_by_its_length() {
        let meter = KeyMeter::default();
        let key = ModelKeyId([1; 8]);

        meter.charge(key, 400).settle(9, 1);
        meter.charge(key, 400).settle(0, 5);

        let usage = KeyUsage { day_tokens: 115, month_tokens: 115, month_requests: 2 };
        assert_eq!(meter.pending.lock()[&key], usage);
    }

    #[test]
    fn month_ends_at_midnight_utc() {
        const FEBRUARY_1970: u64 = 31 * 86_400_000;

        assert_eq!(date_of(Wall(FEBRUARY_1970 - 1)), UsageDate { month: 1_970 * 12, day: 31 });
        assert_eq!(date_of(Wall(FEBRUARY_1970)), UsageDate { month: 1_970 * 12 + 1, day: 1 });
    }
}

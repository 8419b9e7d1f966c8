//! Records of the devices, such as phones, that open the panel under the cluster's domain.

use std::time::Duration;

use covey_types::{
    ids::{Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Identifies one pairing: the first eight bytes of the hash of its code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct DeviceId(pub [u8; 8]);

/// Rights of a paired device. It never gets more rights than the computer that it is paired with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum DeviceRole {
    /// Reads the state of the cluster, but no logs, commands or variables.
    Observer,
    /// Also answers questions, dismisses problems, and stops and starts agents that exist.
    Responder,
    /// Does all that the computer's user may, as any device could that runs programs.
    // Key files of version 0.1.0 have the alias.
    #[serde(alias = "operator")]
    Admin,
}

/// Pairing of a device. Every member can read it, so it has only the hash of a secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceRecord {
    pub name: Name,
    pub role: DeviceRole,
    /// Domain under which the browser stores its key.
    pub domain: String,
    /// Admin whose user began the pairing.
    pub creator: NodeId,
    /// `true` once the code has been exchanged for a key.
    pub is_paired: bool,
    /// BLAKE3 hash of the code, or of the key once the device is paired.
    pub digest: [u8; 32],
    /// Time at which that code or key was created.
    pub created: Wall,
}

impl DeviceId {
    /// Returns the id of the pairing whose code has this hash.
    #[must_use]
    pub fn of(code: &[u8; 32]) -> Self {
        // The default is never used, because the hash is longer than an id.
        Self(code.first_chunk().copied().unwrap_or_default())
    }
}

impl DeviceRecord {
    /// Lifetime of a pairing code; long enough to install a certificate first.
    pub const PAIRING_TIME: Duration = Duration::from_mins(10);

    /// Returns `true` if the code is unused and has not expired.
    #[must_use]
    pub fn has_open_code(&self, now: Wall) -> bool {
        // The clock of another computer dated the code. If that clock is a year ahead, the code
        // must not be valid for a year.
        let distance = Duration::from_millis(now.0.abs_diff(self.created.0));
        !self.is_paired && distance < Self::PAIRING_TIME
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_tolerates_a_small_clock_offset_but_no_large_one() {
        let record = DeviceRecord {
            name: Name::new("phone").unwrap(),
            role: DeviceRole::Responder,
            domain: "example.org".to_owned(),
            creator: NodeId([1; 32]),
            is_paired: false,
            digest: [2; 32],
            created: Wall(60 * 60_000),
        };

        let verdicts = [0, 59, 69, 70].map(|minute| record.has_open_code(Wall(minute * 60_000)));

        assert_eq!(verdicts, [false, true, true, false]);
    }
}

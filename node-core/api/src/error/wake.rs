//! Errors of the command that wakes a computer.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Reason why no magic packet was sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum WakeError {
    /// The computer needs no packet.
    #[error("the computer is up")]
    Up,
    /// The computer has published no address, as it had no interface with IPv4.
    #[error("the cluster doesn't know that computer's MAC address")]
    UnknownAddress,
    /// This node is in another network than the computer, so the packets would not arrive.
    #[error("this computer and the sleeping one share no network")]
    OtherNetwork,
    /// The last packets are too recent.
    #[error("the computer got a wake-up signal less than a minute ago")]
    TooSoon,
    /// Sending failed; the operating system's error is in the log.
    #[error("the operating system did not send the wake-up signal")]
    Unsent,
}

//! Intervals, timeouts and sizes shared by several services, with their reasons.
//!
//! The first group tunes the failure detector, for which a silent member becomes *overdue*, then
//! *suspect*, and finally *down*. The second group tunes gossip: a node *pushes* its changes as
//! they happen, and *repairs* lost pushes by comparing digests with its peers.

use std::time::Duration;

/// Interval of the heartbeats to every member. Two a second cost some 100 bytes a second per link,
/// and give the detector three chances before [`SUSPECT_AFTER`].
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(500);

/// Silence after which a member is overdue: it has missed a heartbeat by a whole interval. Requests
/// then prefer other instances, which costs little if the member is fine.
pub const OVERDUE_AFTER: Duration = Duration::from_millis(1_000);

/// Silence after which a member is suspect regardless of its history: four heartbeats.
pub const SUSPECT_AFTER: Duration = Duration::from_millis(2_000);

/// Silence after which a member is down, if other members suspect it too.
///
/// A cable that is reconnected within six seconds must cause no fail-over. The last heartbeat may
/// precede the cut by 0.5 s, the next dial follows up to 0.3 s after the repair, and a lost segment
/// costs another 0.2 s.
pub const SILENCE_TIMEOUT: Duration = Duration::from_millis(7_000);

/// [`SILENCE_TIMEOUT`] for a member that only this node suspects. The two extra seconds let the
/// other members report their observations, and let this node detect a local fault.
pub const UNCONFIRMED_SILENCE_TIMEOUT: Duration = Duration::from_millis(9_000);

/// Interval of the failure detector's checks. While nothing happens, it checks only when it sends
/// its heartbeats.
pub const DETECT_INTERVAL: Duration = Duration::from_millis(100);

/// Time by which periodic work may be delayed so that it shares a wake-up with the next check of
/// the failure detector. It covers the drift of one second: ten checks that are each 2 ms late.
pub const TIMER_SLACK: Duration = Duration::from_millis(20);

/// Delay of the local timers beyond which this node counts as stalled. Time spent in a stall does
/// not count as silence of a peer.
pub const STALL_THRESHOLD: Duration = Duration::from_millis(500);

/// Delay before changes are pushed: long enough to batch a burst, too short to be noticed.
pub const PUSH_DELAY: Duration = Duration::from_millis(2);

/// Minimum interval between two pushes of a node. Every member verifies the signature of every
/// push, which took an eighth of the CPU when ten thousand agents started.
pub const PUSH_INTERVAL: Duration = Duration::from_millis(10);

/// Interval of digest comparisons with the next peer in turn.
pub const REPAIR_INTERVAL: Duration = Duration::from_millis(1_000);

/// Maximum bytes of changes per gossip message. The size leaves room for the framing below
/// gossipsub's limit of 64 KiB.
pub const PUSH_SIZE: usize = 48 * 1024;

/// Maximum bytes of changes per repair message. A gigabit link transfers this much in 2 ms.
pub const REPAIR_SIZE: usize = 256 * 1024;

/// Time after its start during which a node with members places no agents, since they may run
/// elsewhere. The wait ends early once digests were compared with every member.
///
/// A node that has just started has not heard from anyone yet. It gives the members as long to show
/// up as a running node gives a silent member: [`SILENCE_TIMEOUT`].
pub const SETTLE_TIMEOUT: Duration = SILENCE_TIMEOUT;

/// Maximum time for which a node delays placements while a reachable member has not yet compared
/// digests with it.
pub const MAX_SETTLE_TIME: Duration = Duration::from_millis(20_000);

/// Time that a node's last records may take to arrive after it has shut down gracefully. The pushes
/// about its agents may get lost, so this allows for several rounds of repair.
pub const SHUTDOWN_GRACE: Duration = Duration::from_millis(5_000);

// The values above depend on each other. A change that breaks a relation fails to compile.
const _: () = {
    assert!(SHUTDOWN_GRACE.as_millis() >= 4 * REPAIR_INTERVAL.as_millis());
    assert!(OVERDUE_AFTER.as_millis() >= 2 * HEARTBEAT_INTERVAL.as_millis());
    assert!(SUSPECT_AFTER.as_millis() > OVERDUE_AFTER.as_millis());
    assert!(SUSPECT_AFTER.as_millis() >= 3 * HEARTBEAT_INTERVAL.as_millis());
    assert!(SILENCE_TIMEOUT.as_millis() >= 3 * SUSPECT_AFTER.as_millis());
    assert!(UNCONFIRMED_SILENCE_TIMEOUT.as_millis() > SILENCE_TIMEOUT.as_millis());
    assert!(STALL_THRESHOLD.as_millis() > DETECT_INTERVAL.as_millis());
    assert!(PUSH_SIZE < 60 * 1024);
};

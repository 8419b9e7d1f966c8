//! Capacities, intervals and timeouts of the networks, with their reasons.
//!
//! The *lobby* is open to anyone on the LAN, so its limits defend the node against abuse. The
//! *fabric* connects only members; its limits bound the memory that a slow member can tie up.

use std::time::Duration;

/// Maximum length of a message between members, in bytes. The largest agent specification with its
/// files takes 1 MiB, so this leaves ample room to send it in one message.
pub const MAX_FRAME: usize = 4 * 1024 * 1024;

/// Maximum length of a failure-detector message, in bytes; real messages are below 100 bytes.
pub(super) const MAX_DETECT_MESSAGE: usize = 4 * 1024;

/// Maximum length of a lobby message, in bytes: a certificate chain of eight links takes about 1.5
/// KiB.
pub(super) const MAX_LOBBY_MESSAGE: usize = 16 * 1024;

/// Maximum length of a gossip message, in bytes: the default of gossipsub.
pub(super) const MAX_PUBLICATION: usize = 64 * 1024;

/// Bytes that a writer gathers into a write: one Noise message.
pub(super) const BATCH_BYTES: usize = 64 * 1024;

/// Queued failure-detector messages per member: five seconds of traffic.
pub(super) const DETECT_QUEUE: usize = 64;
/// Queued anti-entropy messages per member.
pub(super) const REPAIR_QUEUE: usize = 256;
/// Queued migration messages per member. A snapshot takes two messages, and a thousand agents may
/// each send a snapshot at the same time.
pub(super) const MOVE_QUEUE: usize = 4 * 1024;
/// Queued messages of the Raft group per member: enough for the proposals of thousands of
/// concurrent callers and their responses.
pub(super) const GROUP_QUEUE: usize = 8 * 1024;
/// Queued frames per member. At full speed, they are sent within a fifteenth of a second.
pub(super) const FRAME_QUEUE: usize = 16 * 1024;
/// Queued bytes per member and stream: four of the longest frames.
pub(super) const QUEUE_BYTES: usize = 4 * MAX_FRAME;

/// Queued events for the *driver*, the node's event loop.
pub(super) const EVENT_QUEUE: usize = 4096;
/// Queued commands for a network.
pub(super) const COMMAND_QUEUE: usize = 1024;

/// Timeout of a TCP connection attempt: a LAN answers in milliseconds, and the failure detector
/// waits for the result.
pub(super) const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout of a dial including the handshake: four round trips of a second, between slow machines.
pub(super) const DIAL_TIMEOUT: Duration = Duration::from_secs(8);
/// Maximum number of addresses that one dial tries. Half is room for addresses at which the node
/// was reached or from which it multicast. The other half is for addresses that were only reported.
///
/// All are tried in parallel, so that a dial takes at most [`DIAL_TIMEOUT`].
pub(super) const MAX_DIAL_ADDRESSES: usize = 4 * MAX_KNOWN_ADDRESSES;
/// Timeout for opening a stream to a member.
pub(super) const STREAM_TIMEOUT: Duration = DIAL_TIMEOUT;
/// Time for which a redundant connection is kept open after a newer one, so that a batch in flight
/// can still arrive.
pub(super) const REDUNDANT_CONNECTION_GRACE: Duration = Duration::from_secs(2);
/// Interval of periodic work: half of the shortest back-off.
pub(super) const TICK_INTERVAL: Duration = Duration::from_millis(500);
/// Time that the reader of a new stream waits for the end of the old stream, so that frames keep
/// their order when a member moves to a newer connection.
pub(super) const READER_HANDOVER_TIMEOUT: Duration = Duration::from_millis(200);

/// Incoming lobby connections in total.
pub(super) const LOBBY_CONNECTIONS: u32 = 128;
/// Incoming connections in their handshake, per network.
pub(super) const PENDING_CONNECTIONS: u32 = 256;
/// Maximum number of incoming handshakes per address. A machine that opens connections and stays
/// silent thus cannot lock other machines out.
pub(super) const PENDING_PER_ADDRESS: usize = 32;
/// Incoming lobby connections per address. With more instances than this on one machine, discovery
/// among them slows down.
pub(super) const LOBBY_PER_ADDRESS: usize = 32;
/// Lobby connections per peer.
pub(super) const LOBBY_PER_PEER: u32 = 4;
/// Maximum number of fabric connections per member. It covers the current one, a newer one, one
/// that the peer dialled at the same time, and a few dead ones that are not closed yet.
pub(super) const FABRIC_PER_PEER: u32 = 8;
/// Maximum number of older connections per member that stay open for their tunnels. It leaves half
/// of [`FABRIC_PER_PEER`] for new connections.
pub(super) const MAX_DRAINING_CONNECTIONS: usize = 3;
/// Streams per lobby connection, of both sides: at most 2 MiB with yamux's window of 256 KiB.
pub(super) const LOBBY_STREAMS: usize = 8;
/// Lobby requests in flight per connection.
pub(super) const LOBBY_REQUESTS: usize = 4;
/// Idle timeout of a lobby connection. Pairing polls every second, and so keeps its connection
/// open.
pub(super) const LOBBY_IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout of a lobby request.
pub(super) const LOBBY_TIMEOUT: Duration = Duration::from_secs(5);
/// Lobby requests that wait for a response of the driver.
pub(super) const MAX_UNANSWERED_REQUESTS: usize = 64;
/// Lobby requests of this node in flight.
pub(super) const MAX_OUTSTANDING_REQUESTS: usize = 256;

/// Lobby requests per address: burst, and rate per second.
pub(super) const REQUESTS_PER_ADDRESS: (u32, u32) = (40, 20);
/// Lobby requests in total: burst, and rate per second.
pub(super) const REQUESTS_IN_TOTAL: (u32, u32) = (400, 200);
/// Addresses with a remembered request rate.
pub(super) const MAX_RATE_LIMITED_ADDRESSES: usize = 1024;

/// Interval at which a node announces itself by multicast (sends a *beacon*).
pub(super) const BEACON_INTERVAL: Duration = Duration::from_secs(30);
/// Lifetime of an announcement: three intervals.
pub(super) const BEACON_TTL: Duration = Duration::from_secs(90);
/// Interval at which a node that is still around is reported to the driver as found again.
pub(super) const FOUND_INTERVAL: Duration = Duration::from_secs(10);
/// First back-off after a failed dial attempt; doubles with every failure.
pub(super) const DIAL_BACKOFF_MIN: Duration = Duration::from_secs(1);
/// Longest back-off between dial attempts.
pub(super) const DIAL_BACKOFF_MAX: Duration = Duration::from_secs(30);
/// Nodes with remembered addresses.
pub(super) const MAX_KNOWN_NODES: usize = 1024;
/// Remembered addresses per node and network. The limit applies once to addresses at which the node
/// was reached, and once to those from which it multicast.
pub(super) const MAX_KNOWN_ADDRESSES: usize = 8;
/// Remembered addresses per node and network that were only reported, and may not work. Machines
/// with many containers report dozens.
pub(super) const MAX_LISTED_ADDRESSES: usize = 64;
/// Interval for polling the folder through which the nodes on this machine find each other.
pub(super) const SAME_MACHINE_INTERVAL: Duration = Duration::from_secs(1);
/// Instances on this machine that are considered.
pub(super) const MAX_SAME_MACHINE_INSTANCES: usize = 64;
/// Concurrent dial attempts of discovery.
pub(super) const MAX_DIALS: usize = 32;

const _: () = assert!(MAX_DETECT_MESSAGE < MAX_PUBLICATION && MAX_PUBLICATION <= MAX_FRAME);
const _: () = assert!(TICK_INTERVAL.as_millis() * 2 <= DIAL_BACKOFF_MIN.as_millis());
const _: () = assert!(LOBBY_REQUESTS * 2 <= LOBBY_STREAMS);

/// Maximum number of streams on a connection between members; a further stream closes the
/// connection.
///
/// The streams of a yamux connection share one receive window, which by default suffices for 4,096
/// streams. We allow fewer, so that fast streams can grow their share into what is left.
pub(super) const MAX_STREAMS: usize = 4_032;

/// Maximum number of tunnels that a node opens. Together with the peer's tunnels, they leave half
/// of [`MAX_STREAMS`] for lanes and closing tunnels.
pub(super) const MAX_TUNNELS: usize = 1_024;

/// Queued results of a search for the members that have some content. Kademlia stores this many
/// providers for each piece of content.
pub(super) const PROVIDER_QUEUE: usize = 20;

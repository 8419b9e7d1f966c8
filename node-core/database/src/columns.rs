//! Values that several tables store, and their conversion to and from columns.

use covey_types::NodeId;

use super::error::BadRow;

/// A node's id, its last known lobby addresses (for discovery and joining), and its last known
/// fabric addresses (for traffic between members). The addresses are libp2p multiaddresses.
pub type StoredAddresses = (NodeId, Vec<String>, Vec<String>);

/// Converts a column value to a node id; a wrong length is a damaged row of `table`.
pub(super) fn node_of(key: &[u8], table: &'static str) -> Result<NodeId, BadRow> {
    key.try_into().map(NodeId).map_err(|_length| BadRow(table))
}

/// Converts a column value to a number; a negative value is a damaged row of `table`.
pub(super) fn number_of(value: i64, table: &'static str) -> Result<u64, BadRow> {
    u64::try_from(value).map_err(|_negative| BadRow(table))
}

/// Converts a number to a column value; a number beyond the range of SQLite becomes `i64::MAX`.
pub(super) fn column(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

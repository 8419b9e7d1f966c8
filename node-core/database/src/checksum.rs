//! Checksums at the end of stored values. SQLite has no checksums, and a value with a flipped bit
//! may still decode.

/// Length of a checksum in bytes. One in four billion corruptions goes undetected.
const CHECKSUM_LEN: usize = 4;

/// Appends a checksum to `value`. It also covers the columns in `row`, such as the value's key, so
/// that damage to them is detected too.
pub(super) fn seal(row: &[&[u8]], mut value: Vec<u8>) -> Vec<u8> {
    let sum = checksum(row, &value);
    value.extend(sum);
    value
}

/// Verifies and removes the checksum; `None` if the value is damaged.
pub(super) fn unseal<'a>(row: &[&[u8]], sealed: &'a [u8]) -> Option<&'a [u8]> {
    let (value, sum) = sealed.split_last_chunk::<CHECKSUM_LEN>()?;
    if *sum == checksum(row, value) {
        Some(value)
    } else {
        None
    }
}

fn checksum(row: &[&[u8]], value: &[u8]) -> [u8; CHECKSUM_LEN] {
    let mut hasher = blake3::Hasher::new();
    for part in row {
        // Hashing the length keeps `["ab", "c"]` and `["a", "bc"]` apart.
        hasher.update(&(part.len() as u64).to_be_bytes()).update(part);
    }

    let mut sum = [0; CHECKSUM_LEN];
    hasher.update(value).finalize_xof().fill(&mut sum);
    sum
}

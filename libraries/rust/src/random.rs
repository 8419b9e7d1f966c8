//! Random text, for the sessions of locks, the keys of calls and the nonces of sealed bids.

use crate::error::{Error, Result};

/// Returns `BYTES` unpredictable bytes in hexadecimal.
pub(crate) fn random_hex<const BYTES: usize>() -> Result<String> {
    let mut bytes = [0; BYTES];
    getrandom::fill(&mut bytes).map_err(Error::new)?;
    Ok(hex(&bytes))
}

pub(crate) fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

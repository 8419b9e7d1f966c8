//! Randomness from the operating system.
//!
//! The state machines of a node have no source of randomness. Their seeds come from here.

/// Returns `N` unpredictable bytes.
///
/// # Errors
///
/// The operating system has no source of randomness; no node can start without one.
pub fn bytes<const N: usize>() -> Result<[u8; N], EntropyError> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes)?;
    Ok(bytes)
}

/// The operating system provides no randomness.
#[derive(Debug, thiserror::Error)]
#[error("the operating system gives no randomness")]
pub struct EntropyError(#[from] getrandom::Error);

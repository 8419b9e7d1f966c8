//! Settings of pairing.

use super::secret::PairingSecret;

/// Settings of pairing.
#[derive(Clone, Default)]
pub struct PairingSettings {
    /// Shared key that admits unattended nodes without a user, with the default role of the
    /// cluster.
    ///
    /// The key has at least [`PairingSettings::MIN_JOIN_KEY_LEN`] characters. An eavesdropper on
    /// the LAN can test guesses against the messages of the nodes, so the key should be random, not
    /// a phrase.
    pub join_key: Option<String>,
}

/// Error of validating the settings of pairing; the node does not start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PairingSettingsError {
    /// Join key that can be guessed: choose a longer key.
    #[error("the join key has {found} characters, and needs at least {least}")]
    ShortJoinKey {
        /// Number of characters, without surrounding white space.
        found: usize,
        least: usize,
    },
}

impl PairingSettings {
    /// Minimum length of a join key. 16 hexadecimal digits are 64 bits, which cannot be guessed at
    /// one hash per attempt.
    pub const MIN_JOIN_KEY_LEN: usize = 16;

    /// Validates the settings; to be called before [`Pairing::new`](super::Pairing::new).
    ///
    /// # Errors
    ///
    /// Returns the first error found.
    pub fn check(&self) -> Result<(), PairingSettingsError> {
        let length = self.join_key.as_ref().map(|key| key.trim().chars().count());
        match length {
            Some(length) if length < Self::MIN_JOIN_KEY_LEN => {
                Err(PairingSettingsError::ShortJoinKey {
                    found: length,
                    least: Self::MIN_JOIN_KEY_LEN,
                })
            }
            Some(_) | None => Ok(()),
        }
    }

    pub(super) fn secret(&self) -> Option<PairingSecret> {
        self.join_key.as_deref().map(PairingSecret::from_join_key)
    }
}

impl std::fmt::Debug for PairingSettings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PairingSettings")
            .field("join_key", &self.join_key.as_ref().map(|_| "…"))
            .finish()
    }
}

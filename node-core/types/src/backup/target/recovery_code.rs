//! All fields of the recovery sheet as one text to paste.
//!
//! A sheet lies in a drawer for years, so the code does not follow the wire format. It is the
//! prefix, then Base64 of the fields with NUL between them, and of a checksum.

use std::str::FromStr;

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};

use super::{BackupTarget, BackupTargetError};
use crate::secret::SecretValue;

const CHECKSUM_LEN: usize = 4;

/// Everything that opens a backup. The encoded form is as secret as the password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveryCode {
    /// Address and credentials of the storage.
    pub target: BackupTarget,
    /// Password of the repository.
    pub password: SecretValue,
}

impl RecoveryCode {
    /// Start of every code.
    pub const PREFIX: &str = "covey1-";

    /// Returns the code as a single word.
    #[must_use]
    pub fn encode(&self) -> String {
        let repository = self.target.repository.to_string();
        let mut fields = vec![repository.as_str(), self.password.reveal()];
        fields.extend(self.target.credentials().map(|field| field.value.unwrap_or_default()));

        let mut bytes = fields.join("\0").trim_end_matches('\0').as_bytes().to_vec();
        let hash = blake3::hash(&bytes);
        bytes.extend(hash.as_bytes().iter().take(CHECKSUM_LEN));

        format!("{}{}", Self::PREFIX, URL_SAFE_NO_PAD.encode(bytes))
    }

    fn decode(base64: &str) -> Option<Self> {
        let bytes = URL_SAFE_NO_PAD.decode(base64).ok()?;
        let (content, checksum) = bytes.split_last_chunk::<CHECKSUM_LEN>()?;
        if !blake3::hash(content).as_bytes().starts_with(checksum) {
            return None;
        }

        let mut fields = str::from_utf8(content).ok()?.split('\0');
        let repository = fields.next()?.parse().ok()?;
        let password = secret(fields.next())?;
        let target = BackupTarget {
            repository,
            ssh_password: secret(fields.next()),
            ssh_key: secret(fields.next()),
            host_key: plain(fields.next()),
            access_key_id: plain(fields.next()),
            secret_access_key: secret(fields.next()),
            region: plain(fields.next()),
            rclone_config: secret(fields.next()),
        };

        Some(Self { target, password })
    }
}

/// Finds the code in a text, such as a whole saved sheet. The code may be broken into lines.
impl FromStr for RecoveryCode {
    type Err = BackupTargetError;

    fn from_str(text: &str) -> Result<Self, BackupTargetError> {
        // These limits bound the work for a text that is no sheet.
        const MAX_STARTS: usize = 8;
        const MAX_WORDS: usize = 512;

        let mut error = BackupTargetError::NoRecoveryCode;
        for (start, _) in text.match_indices(Self::PREFIX).take(MAX_STARTS) {
            error = BackupTargetError::DamagedRecoveryCode;

            // Only the checksum shows where the code ends.
            let (_, rest) = text.split_at(start + Self::PREFIX.len());
            let mut base64 = String::new();
            for word in rest.split_whitespace().take(MAX_WORDS) {
                base64.push_str(word);
                if let Some(code) = Self::decode(&base64) {
                    return Ok(code);
                }
            }
        }

        Err(error)
    }
}

fn plain(field: Option<&str>) -> Option<String> {
    field.filter(|text| !text.is_empty()).map(str::to_owned)
}

fn secret(field: Option<&str>) -> Option<SecretValue> {
    SecretValue::new(plain(field)?).ok()
}

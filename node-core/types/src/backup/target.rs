//! Place of a backup with its credentials, and their forms on the recovery sheet.

mod address;
mod recovery_code;
mod sheet;
mod ssh_seed;
#[cfg(test)]
mod tests;

use std::fmt;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

pub use self::{
    address::{RcloneAddress, RepositoryAddress, S3Address, SftpAddress},
    recovery_code::RecoveryCode,
    sheet::SheetField,
    ssh_seed::{SshKeyPair, SshSeed},
};
use crate::secret::SecretValue;

/// Address of a restic repository, with the credentials of its storage. Debug output shows only
/// the address.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(optional_fields)]
pub struct BackupTarget {
    /// Address in restic's notation.
    pub repository: RepositoryAddress,
    /// For SFTP: password of the user.
    pub ssh_password: Option<SecretValue>,
    /// For SFTP: text of a private key file, or the short form from the recovery sheet.
    pub ssh_key: Option<SecretValue>,
    /// For SFTP: fingerprint of the server, `SHA256:…`. Set-up pins it if it is not given.
    pub host_key: Option<String>,
    /// For S3: id of the access key.
    pub access_key_id: Option<String>,
    /// For S3: secret of the access key.
    pub secret_access_key: Option<SecretValue>,
    /// For S3: region of the bucket. Set-up finds it if it is not given.
    pub region: Option<String>,
    /// For rclone: the remote's part of `rclone.conf`. Set-up copies it if it is not given.
    pub rclone_config: Option<SecretValue>,
}

/// Invalid address, credentials or recovery code. The text never repeats the input, which may be a
/// secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum BackupTargetError {
    /// Relative path, or unknown kind of storage.
    #[error(
        "enter the full path of a folder, such as /mnt/usb/covey, or an address that starts with \
         sftp:, s3: or rclone:"
    )]
    Address,
    /// Malformed SFTP address.
    #[error(
        "write an SFTP address as sftp:user@host:/folder, or with a port as \
         sftp://user@host:2222//folder. Enter the password separately"
    )]
    SftpAddress,
    /// Malformed S3 address.
    #[error(
        "write an S3 address as s3:https://host/bucket or s3:https://host/bucket/folder. Enter the \
         access key separately"
    )]
    S3Address,
    /// Malformed rclone address.
    #[error(
        "write an rclone address as rclone:remote:folder, without commas. `rclone listremotes` \
         shows your remotes"
    )]
    RcloneAddress,
    /// SFTP target with no way to log in, or with two.
    #[error("enter either the SSH password or an SSH key for the SFTP server")]
    SshLogin,
    /// Bucket without a complete key.
    #[error("enter the access key ID and the secret access key from your storage provider")]
    AccessKey,
    /// Label of a field that belongs to another kind of storage.
    #[error("\"{0}\" isn't used for this kind of storage. Leave it out")]
    UnusedField(String),
    /// Label of a field with characters that it cannot have.
    #[error("\"{0}\" is empty, or contains a space or another invalid character. Enter it again")]
    InvalidField(String),
    /// Text that is no recovery code.
    #[error("this isn't a recovery code. The code starts with {}", RecoveryCode::PREFIX)]
    NoRecoveryCode,
    /// Recovery code with a wrong checksum.
    #[error(
        "the recovery code is incomplete or has a typo. Copy all of it again, or enter the other \
         fields of the recovery sheet instead"
    )]
    DamagedRecoveryCode,
}

/// Optional field of a target.
struct Credential<'a> {
    label: &'static str,
    value: Option<&'a str>,
    /// `true` if the target's kind of storage uses the field.
    is_used: bool,
}

impl BackupTarget {
    /// Creates a target without credentials.
    #[must_use]
    pub fn new(repository: RepositoryAddress) -> Self {
        Self {
            repository,
            ssh_password: None,
            ssh_key: None,
            host_key: None,
            access_key_id: None,
            secret_access_key: None,
            region: None,
            rclone_config: None,
        }
    }

    /// Checks that the credentials fit the address.
    ///
    /// # Errors
    ///
    /// Returns an error for a field that is missing, malformed, or would be ignored.
    pub fn validate(&self) -> Result<(), BackupTargetError> {
        for credential in self.credentials() {
            if credential.value.is_some() && !credential.is_used {
                return Err(BackupTargetError::UnusedField(credential.label.to_owned()));
            }
        }

        check_word("Host key", self.host_key.as_deref(), ":+/")?;
        check_word("Access key ID", self.access_key_id.as_deref(), ":+/=-_.@$")?;
        check_word("Region", self.region.as_deref(), "-_")?;

        let has_one_ssh_login = self.ssh_password.is_some() != self.ssh_key.is_some();
        let has_access_key = self.access_key_id.is_some() && self.secret_access_key.is_some();
        match self.repository {
            RepositoryAddress::Sftp(_) if !has_one_ssh_login => Err(BackupTargetError::SshLogin),
            RepositoryAddress::S3(_) if !has_access_key => Err(BackupTargetError::AccessKey),
            _ => Ok(()),
        }
    }

    /// Returns the SSH key as the text of a key file, even if it was given in its short form.
    #[must_use]
    pub fn ssh_key_file(&self) -> Option<String> {
        let key = self.ssh_key.as_ref()?.reveal().trim();
        Some(SshSeed::parse(key).map_or_else(|| key.to_owned(), |seed| seed.private_key_file()))
    }

    /// Lists the optional fields. Recovery codes depend on their order.
    fn credentials(&self) -> [Credential<'_>; 7] {
        let is_sftp = matches!(self.repository, RepositoryAddress::Sftp(_));
        let is_s3 = matches!(self.repository, RepositoryAddress::S3(_));
        let is_rclone = matches!(self.repository, RepositoryAddress::Rclone(_));

        [
            Credential::secret("SSH password", self.ssh_password.as_ref(), is_sftp),
            Credential::secret("SSH key", self.ssh_key.as_ref(), is_sftp),
            Credential::plain("Host key", self.host_key.as_deref(), is_sftp),
            Credential::plain("Access key ID", self.access_key_id.as_deref(), is_s3),
            Credential::secret("Secret access key", self.secret_access_key.as_ref(), is_s3),
            Credential::plain("Region", self.region.as_deref(), is_s3),
            Credential::secret("rclone configuration", self.rclone_config.as_ref(), is_rclone),
        ]
    }
}

impl<'a> Credential<'a> {
    fn plain(label: &'static str, value: Option<&'a str>, is_used: bool) -> Self {
        Self { label, value, is_used }
    }

    fn secret(label: &'static str, value: Option<&'a SecretValue>, is_used: bool) -> Self {
        Self::plain(label, value.map(SecretValue::reveal), is_used)
    }
}

impl fmt::Debug for BackupTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "BackupTarget({})", self.repository)
    }
}

fn check_word(label: &str, value: Option<&str>, symbols: &str) -> Result<(), BackupTargetError> {
    if value.is_some_and(|value| !is_word(value, symbols)) {
        return Err(BackupTargetError::InvalidField(label.to_owned()));
    }
    Ok(())
}

/// Returns `true` if `text` consists of letters, digits and `symbols`, and no program can mistake
/// it for an option.
fn is_word(text: &str, symbols: &str) -> bool {
    let has_valid_start = !text.is_empty() && !text.starts_with('-');
    has_valid_start && text.chars().all(|c| c.is_ascii_alphanumeric() || symbols.contains(c))
}

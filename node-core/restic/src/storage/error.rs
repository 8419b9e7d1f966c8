//! Failures of a target, each with its remedy.

use covey_types::backup::target::BackupTargetError;
use serde::{Deserialize, Serialize};

/// Failure of an operation on a target. The text contains no credentials.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum StorageError {
    /// No answer, a lost connection, or an overloaded server. Only this error is retried.
    #[error(
        "can't reach the backup's storage ({0}). Check its address, that it is switched on, and \
         this computer's network connection"
    )]
    Unreachable(String),
    /// Wrong credentials, with advice for the kind of target.
    #[error("the backup's storage refused the login. {0}")]
    LoginRefused(String),
    /// SFTP server with another key than the pinned one.
    #[error(
        "the server's host key has changed from {pinned} to {found}, so Covey did not log in. If \
         you reinstalled or replaced the server, enter the new host key in the backup's settings. \
         If you typed the key, check it for typos. Otherwise, another computer may be answering \
         in its place"
    )]
    HostKeyChanged {
        /// Fingerprint from the set-up.
        pinned: String,
        /// Fingerprint that the server has now.
        found: String,
    },
    /// Full disk, or exhausted quota.
    #[error(
        "the backup's storage is full. Free some space there, or raise your storage limit. If it \
         has room, check its disk for errors"
    )]
    Full,
    /// Mount point without its disk.
    #[error("the disk for {0} is not mounted. Connect the disk and mount it")]
    NotMounted(String),
    /// Address at which the repository no longer exists.
    #[error(
        "the backup at {0} is missing. If it is on a disk or a network share, check that it is \
         connected and mounted"
    )]
    Vanished(String),
    /// File system that is mounted read-only.
    #[error(
        "the backup's disk is read-only. Check the disk for errors, and mount it again for writing"
    )]
    ReadOnly,
    /// User or key without the needed permission.
    #[error(
        "the backup's storage denied access. Check that the user or key that Covey uses may list, \
         read, write and delete files there"
    )]
    Denied,
    /// Name of a bucket that does not exist.
    #[error("the bucket {0} does not exist. Check its name, or create it at your storage provider")]
    NoBucket(String),
    /// Request that S3 refused because of its date.
    #[error(
        "the backup's storage refused the request because this computer's clock is wrong. Set the \
         correct date and time"
    )]
    ClockSkew,
    /// Address for a new repository that holds other files.
    #[error("the folder {0} contains other files. Choose an empty or new one for the backup")]
    NotEmpty(String),
    /// Path of a missing file in a repository that exists.
    #[error("the file {0} is missing from the backup")]
    NotFound(String),
    /// Path of a file that ends before the requested range does.
    #[error("the file {0} in the backup is shorter than it should be")]
    Truncated(String),
    /// Cancellation by the caller.
    #[error("the operation was cancelled")]
    Cancelled,
    /// Credentials that do not fit the address.
    #[error(transparent)]
    Target(#[from] BackupTargetError),
    /// Setting that cannot work, with its remedy.
    #[error("{0}")]
    Unusable(String),
    /// Any other failure, in the words of the target.
    #[error("the backup's storage reported an error: {0}")]
    Other(String),
}

//! Addresses of repositories, in the notation of restic's option `--repo`.

use std::{fmt, net::Ipv6Addr, str::FromStr};

use super::{BackupTargetError, is_word};

const SSH_PORT: u16 = 22;
/// Maximum length of an address in bytes. Every member stores the address.
const MAX_LEN: usize = 1024;

/// Address of a repository. It contains no secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RepositoryAddress {
    /// Absolute path, in the notation of the computer that has the folder.
    Folder(String),
    /// `sftp:user@host:path` or `sftp://user@host:port/path`.
    Sftp(SftpAddress),
    /// `s3:https://host/bucket/prefix`.
    S3(S3Address),
    /// `rclone:remote:path`.
    Rclone(RcloneAddress),
}

/// Folder on an SFTP server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SftpAddress {
    pub user: String,
    /// Name or IP address, without brackets.
    pub host: String,
    pub port: u16,
    /// Absolute path, or path below the user's home folder.
    pub path: String,
}

/// Place in a bucket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct S3Address {
    /// URL of the server, without a path.
    pub endpoint: String,
    pub bucket: String,
    /// Folder in the bucket, without slashes at its ends; may be empty.
    pub prefix: String,
}

/// Folder of an rclone remote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RcloneAddress {
    /// Name of a section of `rclone.conf`.
    pub remote: String,
    /// Folder; may be empty.
    pub path: String,
}

impl FromStr for RepositoryAddress {
    type Err = BackupTargetError;

    fn from_str(text: &str) -> Result<Self, BackupTargetError> {
        let text = text.trim();
        if text.contains(char::is_control) {
            return Err(BackupTargetError::Address);
        }

        let address = match text.split_once(':') {
            Some(("sftp", rest)) => {
                Self::Sftp(SftpAddress::parse(rest).ok_or(BackupTargetError::SftpAddress)?)
            }
            Some(("s3", rest)) => {
                Self::S3(S3Address::parse(rest).ok_or(BackupTargetError::S3Address)?)
            }
            Some(("rclone", rest)) => {
                Self::Rclone(RcloneAddress::parse(rest).ok_or(BackupTargetError::RcloneAddress)?)
            }
            Some(("local", path)) if is_absolute(path) => Self::Folder(path.to_owned()),
            _ if is_absolute(text) => Self::Folder(text.to_owned()),
            _ => return Err(BackupTargetError::Address),
        };

        // The printed form is the one that is stored and parsed again.
        let printed = address.to_string();
        if printed.len() > MAX_LEN || printed.ends_with(char::is_whitespace) {
            return Err(BackupTargetError::Address);
        }
        Ok(address)
    }
}

impl fmt::Display for RepositoryAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Folder(path) => f.write_str(path),
            Self::Sftp(SftpAddress { user, host, port, path }) if host.contains(':') => {
                write!(f, "sftp://{user}@[{host}]:{port}/{path}")
            }
            Self::Sftp(SftpAddress { user, host, port: SSH_PORT, path }) => {
                write!(f, "sftp:{user}@{host}:{path}")
            }
            Self::Sftp(SftpAddress { user, host, port, path }) => {
                write!(f, "sftp://{user}@{host}:{port}/{path}")
            }
            Self::S3(S3Address { endpoint, bucket, prefix }) if prefix.is_empty() => {
                write!(f, "s3:{endpoint}/{bucket}")
            }
            Self::S3(S3Address { endpoint, bucket, prefix }) => {
                write!(f, "s3:{endpoint}/{bucket}/{prefix}")
            }
            Self::Rclone(RcloneAddress { remote, path }) => write!(f, "rclone:{remote}:{path}"),
        }
    }
}

crate::serde_text!(RepositoryAddress);

impl SftpAddress {
    fn parse(text: &str) -> Option<Self> {
        let (login, path) = match text.strip_prefix("//") {
            // restic reads this form as a URL, where these characters would give another path.
            Some(url) if url.contains(['%', '?', '#']) => return None,
            Some(url) => url.split_once('/')?,
            None => text.split_once(':')?,
        };
        let (user, server) = login.rsplit_once('@')?;
        let (host, port) = split_port(server)?;

        // SFTP does not expand `~`, but a relative path starts in the home folder anyway.
        let path = path.trim_prefix("~/");
        if !is_word(user, "-_.@+") || path.is_empty() || path.starts_with('~') {
            return None;
        }

        Some(Self {
            user: user.to_owned(),
            host: host.to_owned(),
            port: port.unwrap_or(SSH_PORT),
            path: path.to_owned(),
        })
    }
}

impl S3Address {
    fn parse(text: &str) -> Option<Self> {
        let (scheme, rest) = match text.split_once("://") {
            Some((scheme @ ("http" | "https"), rest)) => (scheme, rest),
            Some(_) => return None,
            None => ("https", text.trim_start_matches("//")),
        };
        let (server, path) = rest.split_once('/')?;
        split_port(server)?;

        // restic reads the address as a URL and cleans its path. Both must name the same objects.
        let path = path.trim_end_matches('/');
        let is_clean = path.split('/').all(|part| !matches!(part, "" | "." | ".."));
        let (bucket, prefix) = path.split_once('/').unwrap_or((path, ""));
        if !is_clean || !is_word(bucket, "-_.") || prefix.contains(['%', '?', '#']) {
            return None;
        }

        Some(Self {
            endpoint: format!("{scheme}://{server}"),
            bucket: bucket.to_owned(),
            prefix: prefix.to_owned(),
        })
    }
}

impl RcloneAddress {
    fn parse(text: &str) -> Option<Self> {
        let (remote, path) = text.split_once(':')?;

        // After a comma, rclone accepts options, and some of those run commands.
        if !is_word(remote, "-_.+@ ") || path.contains(',') {
            return None;
        }
        Some(Self { remote: remote.to_owned(), path: path.to_owned() })
    }
}

/// Splits `host`, `host:port` or `[IPv6 address]:port`.
fn split_port(server: &str) -> Option<(&str, Option<u16>)> {
    let (host, port) = match server.rsplit_once(':') {
        Some((host, port)) if !server.ends_with(']') => (host, Some(port.parse().ok()?)),
        _ => (server, None),
    };

    if let Some(bracketed) = host.strip_prefix('[') {
        let address = bracketed.strip_suffix(']')?;
        return address.parse::<Ipv6Addr>().is_ok().then_some((address, port));
    }
    is_word(host, "-_.").then_some((host, port))
}

/// Returns `true` for an absolute path of any system, because a cluster can mix systems.
fn is_absolute(path: &str) -> bool {
    match path.as_bytes() {
        [b'/', ..] | [b'\\', b'\\', ..] => true,
        [drive, b':', b'\\' | b'/', ..] => drive.is_ascii_alphabetic(),
        _ => false,
    }
}

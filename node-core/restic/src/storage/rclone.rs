//! Repository behind the installed rclone, which reaches Google Drive, Dropbox and many others.
//!
//! Files pass through `rclone serve restic`, as they do for restic itself. That server answers "not
//! found" to many failures, and cannot rename. Single commands of rclone fill these gaps.

mod config;
mod config_file;
mod process;

use std::{ops::Range, sync::Arc, time::Duration};

use bytes::Bytes;
use covey_types::{
    backup::target::{BackupTarget, RcloneAddress},
    secret::SecretValue,
};
use http_body_util::{BodyExt as _, Full};
use hyper::{Method, Request, StatusCode, header};
use serde::Deserialize;
use tokio::sync::{Mutex, watch};

use self::{config::RcloneConfig, config_file::ConfigFile, process::Server};
use super::{
    Result, StorageError, StoredFile,
    adapter::{
        Adapter, CONFIG, KEYS, PACKS, ROOT, parent, temporary_path, unreachable, upload_timeout,
        within,
    },
};

/// Time after which a silent rclone is abandoned. rclone notices a stalled connection itself, and
/// is silent while it waits for a provider's rate limit.
const HANG_TIMEOUT: Duration = Duration::from_mins(20);
/// Exit code of rclone for a folder that does not exist.
const FOLDER_NOT_FOUND: i32 = 3;

/// Adapter for rclone.
pub(super) struct Rclone {
    address: RcloneAddress,
    target: BackupTarget,
    config: RcloneConfig,
    server: Mutex<Option<Arc<Server>>>,
    file: ConfigFile,
    /// Target with its newest credentials, which other adapters may renew too.
    latest: watch::Sender<BackupTarget>,
    /// Last renewal that was sent to `latest`. Sending it again could replace a newer one.
    announced: parking_lot::Mutex<Option<BackupTarget>>,
}

/// Entry in a listing of the server or of `rclone lsjson`.
#[derive(Deserialize)]
struct ListedFile {
    #[serde(alias = "Name")]
    name: String,
    /// Length in bytes; -1 for a folder.
    #[serde(alias = "Size")]
    size: i64,
}

/// Copies the remote's settings from the user's rclone, unless they are given.
pub(super) async fn complete(
    address: &RcloneAddress,
    target: &BackupTarget,
) -> Result<BackupTarget> {
    let config = match &target.rclone_config {
        Some(text) => RcloneConfig::parse(text.reveal())?,
        None => users_config().await?,
    };
    with_config(target, &config.select(&address.remote)?)
}

async fn users_config() -> Result<RcloneConfig> {
    let output = process::command().args(["config", "dump"]).output().await;
    let output = output.map_err(|error| process::not_started(&error))?;

    serde_json::from_slice(&output.stdout).map_err(|_| {
        StorageError::Unusable(
            "Covey can't read rclone's settings, perhaps because they have a password. Enter what \
             `rclone config show` prints as the rclone configuration"
                .to_owned(),
        )
    })
}

fn with_config(target: &BackupTarget, config: &RcloneConfig) -> Result<BackupTarget> {
    let text = SecretValue::new(config.text()).map_err(|error| {
        StorageError::Unusable(format!("invalid rclone configuration: {error}"))
    })?;
    Ok(BackupTarget { rclone_config: Some(text), ..target.clone() })
}

impl Rclone {
    /// Creates the adapter. rclone starts on first use.
    pub(super) fn new(
        address: &RcloneAddress,
        target: &BackupTarget,
        latest: watch::Sender<BackupTarget>,
    ) -> Result<Self> {
        let text = target.rclone_config.as_ref().map_or("", SecretValue::reveal);
        let config = RcloneConfig::parse(text)?.select(&address.remote)?;
        let file = ConfigFile::create(&config.text()).map_err(|error| {
            StorageError::Unusable(format!("can't write a temporary file for rclone: {error}"))
        })?;

        Ok(Self {
            address: address.clone(),
            target: target.clone(),
            config,
            server: Mutex::new(None),
            file,
            latest,
            announced: parking_lot::Mutex::new(None),
        })
    }

    /// Passes on a token that rclone has renewed. A first backup takes days, and a power cut before
    /// its end must not cost the login.
    fn announce_renewal(&self) {
        let mut announced = self.announced.lock();
        if let Some(target) = self.renewed_target()
            && announced.as_ref() != Some(&target)
        {
            self.latest.send_replace(target.clone());
            *announced = Some(target);
        }
    }

    /// Returns `path` in the notation of rclone.
    fn locate(&self, path: &str) -> String {
        let RcloneAddress { remote, path: root } = &self.address;
        let separator = if root.is_empty() || root.ends_with('/') {
            ""
        } else {
            "/"
        };
        format!("{remote}:{root}{separator}{path}")
    }

    async fn server(&self) -> Result<Arc<Server>> {
        let mut current = self.server.lock().await;
        if let Some(server) = current.as_ref().filter(|server| !server.requests.is_closed()) {
            return Ok(Arc::clone(server));
        }

        let server = Server::start(&self.file, &self.locate(ROOT)).await?;
        Ok(Arc::clone(current.insert(Arc::new(server))))
    }

    /// Runs a command of rclone with `path` as its last argument, and returns its output.
    async fn run(&self, arguments: &[&str], path: &str) -> Result<Vec<u8>> {
        let mut command = process::configured(&self.file);
        command.args(arguments).arg(self.locate(path));
        let output = within(HANG_TIMEOUT, command.output()).await?;
        self.announce_renewal();
        let output = output.map_err(|error| process::not_started(&error))?;

        // The same exit code after some entries means that a subfolder has vanished.
        let has_entries = output.stdout.contains(&b'{');
        match output.status.code() {
            Some(0) => Ok(output.stdout),
            Some(FOLDER_NOT_FOUND) if !has_entries => Err(StorageError::NotFound(path.to_owned())),
            _ => Err(self.explain(&String::from_utf8_lossy(&output.stderr))),
        }
    }

    async fn list_with_command(&self, folder: &str) -> Result<Vec<StoredFile>> {
        let depth = if folder == PACKS {
            "--max-depth=2"
        } else {
            "--max-depth=1"
        };
        parse_listing(
            &self
                .run(&["lsjson", "-R", depth, "--no-modtime", "--no-mimetype"], folder)
                .await?,
        )
    }

    /// Sends a request to the server, and returns the body of the response.
    async fn request(
        &self,
        method: Method,
        path: &str,
        range: Option<Range<u64>>,
        body: Bytes,
    ) -> Result<Bytes> {
        let timeout = HANG_TIMEOUT + upload_timeout(&body);
        let mut request = Request::builder()
            .method(method)
            .uri(format!("http://localhost/{path}"))
            .header(header::ACCEPT, "application/vnd.x.restic.rest.v2");
        if let Some(range) = range {
            request =
                request.header(header::RANGE, format!("bytes={}-{}", range.start, range.end - 1));
        }
        let request = request.body(Full::new(body)).map_err(unreachable)?;

        let server = self.server().await?;
        let response = within(timeout, server.requests.clone().send_request(request)).await?;
        self.announce_renewal();

        let mut body = match response {
            Ok(response) if response.status().is_success() => response.into_body(),
            Ok(response)
                if response.status() == StatusCode::NOT_FOUND && self.is_missing(path).await? =>
            {
                return Err(StorageError::NotFound(path.to_owned()));
            }
            _ => return Err(self.explain(&server.take_message().await)),
        };

        let mut content = Vec::new();
        while let Some(frame) = within(HANG_TIMEOUT, body.frame()).await? {
            content.extend_from_slice(&frame.map_err(unreachable)?.into_data().unwrap_or_default());
        }
        Ok(content.into())
    }

    /// Returns `true` if a file is really missing. For a folder, "not found" is always a failure,
    /// because the server lists a missing folder as empty.
    async fn is_missing(&self, path: &str) -> Result<bool> {
        Ok(!path.ends_with('/') && self.size(path).await?.is_none())
    }

    async fn size(&self, path: &str) -> Result<Option<u64>> {
        let files = match self.list_with_command(parent(path)).await {
            Err(StorageError::NotFound(_)) => return Ok(None),
            result => result?,
        };

        let name = path.rsplit('/').next().unwrap_or(path);
        Ok(files.iter().find(|file| file.name == name).map(|file| file.size))
    }

    async fn write_and_rename(&self, temporary: &str, path: &str, content: Bytes) -> Result<()> {
        self.request(Method::POST, temporary, None, content).await?;
        self.run(&["moveto", &self.locate(temporary)], path).await.map(drop)
    }

    /// Interprets rclone's log. Each provider has its own words, and unknown failures are retried.
    fn explain(&self, log: &str) -> StorageError {
        const FULL: &[&str] = &[
            "no space left",
            "remaining disk space",
            "not enough space",
            "disk quota",
            "storagequota",
            "quotalimitreached",
            "insufficient_space",
            "insufficient storage",
        ];
        const REFUSED: &[&str] = &[
            "invalid_grant",
            "config reconnect",
            "unauthorized",
            "unable to authenticate",
            "signaturedoesnotmatch",
            "invalidaccesskeyid",
        ];

        let lowercase = log.to_lowercase();
        if FULL.iter().any(|words| lowercase.contains(words)) {
            return StorageError::Full;
        }
        if REFUSED.iter().any(|words| lowercase.contains(words)) {
            return StorageError::LoginRefused(format!(
                "Sign in to the remote \"{}\" again with `rclone config`, and then enter the \
                 backup's address in Covey again",
                self.address.remote
            ));
        }
        if lowercase.contains("read-only file system") {
            return StorageError::ReadOnly;
        }
        if lowercase.contains("permission denied") {
            return StorageError::Denied;
        }

        let mut message = self.config.redact(log.lines().last().unwrap_or("the request failed"));
        if let Some(current) = self.current_config() {
            message = current.redact(&message);
        }
        StorageError::Unreachable(format!("rclone: {message:.300}"))
    }

    fn current_config(&self) -> Option<RcloneConfig> {
        let text = self.file.read()?;
        RcloneConfig::parse(&text).ok()?.select(&self.address.remote).ok()
    }
}

impl Adapter for Rclone {
    async fn list(&self, folder: &str) -> Result<Vec<StoredFile>> {
        // The server would list everything below the root, and skip unreadable folders of a disk.
        if folder == ROOT || self.config.is_file_system() {
            return self.list_with_command(folder).await;
        }
        parse_listing(
            &self
                .request(Method::GET, &format!("{folder}/"), None, Bytes::new())
                .await?,
        )
    }

    async fn read(&self, path: &str, range: Option<Range<u64>>) -> Result<Bytes> {
        let result = self.request(Method::GET, path, range.clone(), Bytes::new()).await;

        // A range after the end of the file fails like an outage, but is damage.
        if let (Err(StorageError::Unreachable(_)), Some(range)) = (&result, range)
            && self.size(path).await?.is_some_and(|size| size < range.end)
        {
            return Err(StorageError::Truncated(path.to_owned()));
        }
        result
    }

    async fn write(&self, path: &str, content: Bytes) -> Result<()> {
        if !self.config.is_file_system() {
            return self.request(Method::POST, path, None, content).await.map(drop);
        }

        // rclone creates missing folders, even in the mount point of a disk that has gone.
        if path != CONFIG && parent(path) != KEYS {
            self.request(Method::GET, CONFIG, None, Bytes::new()).await?;
        }

        let temporary = temporary_path()?;
        let result = self.write_and_rename(&temporary, path, content).await;
        if result == Err(StorageError::Full) {
            let _ = self.remove(&temporary).await;
        }
        result
    }

    async fn remove(&self, path: &str) -> Result<()> {
        self.request(Method::DELETE, path, None, Bytes::new()).await.map(drop)
    }

    fn renewed_target(&self) -> Option<BackupTarget> {
        let current = self.current_config().filter(|current| *current != self.config)?;
        with_config(&self.target, &current).ok()
    }
}

impl Drop for Rclone {
    fn drop(&mut self) {
        // A cancelled request may have renewed the token.
        self.announce_renewal();
    }
}

fn parse_listing(json: &[u8]) -> Result<Vec<StoredFile>> {
    let files: Vec<ListedFile> = serde_json::from_slice(json).map_err(unreachable)?;
    let files = files
        .into_iter()
        .map(|file| StoredFile { name: file.name, size: file.size.try_into().unwrap_or(0) });
    Ok(files.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn renewed_token_is_handed_back_and_its_file_is_removed() {
        let address = RcloneAddress { remote: "a".to_owned(), path: String::new() };
        let mut target = BackupTarget::new("rclone:a:".parse().unwrap());
        target.rclone_config = SecretValue::new("[a]\ntoken = old".to_owned()).ok();
        let latest = watch::Sender::new(target.clone());
        let rclone = Rclone::new(&address, &target, latest.clone()).unwrap();
        let file = rclone.file.path();
        assert!(!std::fs::read_to_string(&file).unwrap().contains("token = old"));
        assert_eq!(rclone.renewed_target(), None);

        rclone.file.write("[a]\ntoken = new\n\n").unwrap();
        let renewed = rclone.renewed_target().unwrap();
        drop(rclone);

        assert_eq!(*latest.borrow(), renewed);
        assert_eq!(renewed.rclone_config.unwrap().reveal(), "[a]\ntoken = new");
        assert!(!file.exists());
    }

    #[test]
    fn token_of_an_idle_storage_does_not_replace_a_newer_one() {
        let address = RcloneAddress { remote: "a".to_owned(), path: String::new() };
        let mut target = BackupTarget::new("rclone:a:".parse().unwrap());
        target.rclone_config = SecretValue::new("[a]\ntoken = 1".to_owned()).ok();
        let latest = watch::Sender::new(target.clone());
        let browsing = Rclone::new(&address, &target, latest.clone()).unwrap();
        let restoring = Rclone::new(&address, &target, latest.clone()).unwrap();

        browsing.file.write("[a]\ntoken = 2").unwrap();
        browsing.announce_renewal();
        restoring.file.write("[a]\ntoken = 3").unwrap();
        restoring.announce_renewal();
        drop(browsing);

        assert_eq!(*latest.borrow(), restoring.renewed_target().unwrap());
    }
}

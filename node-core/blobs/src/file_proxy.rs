//! Proxy for files that the user of the node may not access, because containers wrote them under
//! other user ids.
//!
//! The proxy is a process with the rights of `root` over one folder and everything below it. It
//! lists folders, passes open files, moves files, and changes owners. It reaches
//! [other files](crate::OutsideFiles) only through an open folder that the node sends. This file
//! has the node's side and the messages; the module `server` has the proxy's side.
//!
//! The proxy shares the user namespace of the containers. The ids of owners therefore mean the same
//! whether or not the container engine runs as `root`.

#[cfg_attr(target_os = "linux", path = "file_proxy/channel.rs")]
#[cfg_attr(not(target_os = "linux"), path = "file_proxy/no_channel.rs")]
mod channel;
pub(crate) mod draft_step;
#[cfg(target_os = "linux")]
pub(crate) mod inspection;
pub(crate) mod outside;
mod server;
#[cfg(test)]
#[cfg(target_os = "linux")]
pub(crate) mod tests;

use std::{
    fs::{self, File},
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    sync::Arc,
};

use covey_types::{ContentId, wire};
use serde::{Deserialize, Serialize};

use self::{channel::Channel, outside::OutsideRequest};
use crate::{
    ContentError, ContentStore, FileSelection, PathProbe,
    disk::{FileId, FolderHandle, Stat, StatKind},
    open_entry::{OpenEntry, Source},
    page::FileOwner,
    path::{Bytes, TreePath},
    tree::OnDamage,
    walk::DiskEntry,
};

/// Client of the proxy of a folder; cheap to clone. The proxy ends when the last clone is dropped.
/// All methods block.
#[derive(Clone, Debug)]
pub struct FileProxy {
    root: PathBuf,
    /// Idle connection; the proxy ends when it closes.
    _lifeline: Arc<Channel>,
}

/// Connection to a proxy, for the files of one folder.
#[derive(Debug)]
pub(crate) struct ProxySession {
    channel: Channel,
    /// Canonical path of the folder. It is sent with every request.
    folder: Bytes,
}

/// Operation that the node asks of the proxy. It applies to the folder of the `ProxySession`.
#[derive(Debug, Serialize, Deserialize)]
enum Request {
    /// Lists all files that match none of the glob patterns.
    Walk { exclude: Vec<String> },
    /// Opens an entry for reading.
    Open { path: TreePath, kind: StatKind },
    /// Changes the owner of each listed file.
    SetOwners(Vec<(TreePath, FileOwner)>),
    /// Makes the node's user the owner of all files.
    Reclaim,
    /// Moves files into the folder with the canonical path `to`.
    Move { to: Bytes, selection: FileSelection },
    /// Works on files elsewhere on the computer. The node attaches its file descriptor for `/`.
    Outside(OutsideRequest),
    /// Keeps the attached inotify instance for the inspections of this connection.
    #[cfg(target_os = "linux")]
    LendQueue,
    /// Inspects a place, or else the folder. The node attaches its file descriptor for `/`.
    #[cfg(target_os = "linux")]
    Inspect(Option<Box<crate::OutsidePlace>>, inspection::Inspection),
}

/// Result of a request.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Response {
    /// Result of a walk.
    Listed {
        /// Device and inode of the folder as the proxy sees it; `None` for outside files.
        folder: Option<FileId>,
        /// The `path`, `stat` and `same_as` fields of each `DiskEntry`.
        files: Vec<(TreePath, Stat, Option<TreePath>)>,
    },
    /// The entry is open. For a regular file, its descriptor is attached to the message.
    Opened {
        /// Names and values of the extended attributes.
        extended: Vec<(Bytes, Bytes)>,
        /// Target, if the entry is a symbolic link.
        target: Option<Bytes>,
    },
    /// The entry to open no longer exists.
    Vanished,
    Done,
    Failed(String),
    Moved {
        /// `false` if any file had to stay behind.
        is_complete: bool,
    },
    Probed(PathProbe),
    /// Metadata of an entry, with the fields of `Opened`.
    Described {
        stat: Stat,
        extended: Vec<(Bytes, Bytes)>,
        target: Option<Bytes>,
    },
    /// Sorted paths of the entries of one folder.
    Paths(Vec<TreePath>),
    #[cfg(target_os = "linux")]
    Inspected(inspection::Findings),
}

impl FileProxy {
    /// Connects to the proxy that [serves](Self::serve) `root`, as its only client.
    ///
    /// # Errors
    ///
    /// The proxy does not listen yet.
    pub fn connect(root: &Path) -> io::Result<Self> {
        Ok(Self { root: root.to_owned(), _lifeline: Arc::new(Channel::connect(root)?) })
    }

    /// Returns `false` if the proxy has ended.
    #[must_use]
    pub fn is_alive(&self) -> bool {
        Channel::connect(&self.root).is_ok()
    }

    /// Makes the node's user the owner of `folder` and of all files in it, so that the node can
    /// change and delete them.
    ///
    /// # Errors
    ///
    /// The proxy has ended, or the disk failed. A part of the files may have changed their owner.
    pub fn reclaim(&self, folder: &Path) -> io::Result<()> {
        self.session(folder)?.call(&Request::Reclaim).map(drop)
    }

    /// Sets the file owners that the tree `id` records, after that tree was restored to `folder`.
    /// The folder and its direct entries keep their owner, so that the node can still manage them.
    ///
    /// # Errors
    ///
    /// See [`ContentError`]. Another call completes the change.
    pub fn restore_owners(
        &self,
        store: &ContentStore,
        id: ContentId,
        folder: &Path,
    ) -> Result<(), ContentError> {
        let _guard = store.guard();

        let mut owners = Vec::new();
        store.visit(id, &TreePath::default(), OnDamage::Fail, |entry| {
            let is_direct_entry = entry.path.parent().is_root();
            if !is_direct_entry && let Some(owner) = entry.attributes.owner {
                owners.push((entry.path, owner));
            }
            Ok(())
        })?;

        self.session(folder)?.call(&Request::SetOwners(owners))?;
        Ok(())
    }

    /// Does the same as [`move_files`](crate::move_files), with the rights of the proxy.
    ///
    /// # Errors
    ///
    /// The proxy has ended, or the disk failed. A part of the files may have moved.
    pub fn move_files(
        &self,
        from: &Path,
        to: &Path,
        selection: &FileSelection,
    ) -> io::Result<bool> {
        let to = Bytes(fs::canonicalize(to)?.into_os_string().into_encoded_bytes());
        let request = Request::Move { to, selection: selection.clone() };
        let (response, _) = self.session(from)?.call(&request)?;
        Ok(matches!(response, Response::Moved { is_complete: true }))
    }

    pub(crate) fn root_session(&self) -> io::Result<ProxySession> {
        self.session(&self.root)
    }

    /// Opens a connection for requests about `folder`.
    pub(crate) fn session(&self, folder: &Path) -> io::Result<ProxySession> {
        let folder = Bytes(fs::canonicalize(folder)?.into_os_string().into_encoded_bytes());
        let channel = Channel::connect(&self.root).map_err(proxy_error)?;
        Ok(ProxySession { channel, folder })
    }
}

impl ProxySession {
    /// Lists the folder, as [`walk`](crate::walk::walk) does. `handle` is the node's own handle to
    /// the folder, against which we check that the proxy has listed the right one.
    pub(crate) fn walk(
        &self,
        handle: &FolderHandle,
        exclude: &[String],
    ) -> io::Result<Vec<DiskEntry>> {
        let (response, _) = self.call(&Request::Walk { exclude: exclude.to_vec() })?;
        let Response::Listed { folder, files } = response else {
            return Err(proxy_error("it sent no list of files"));
        };
        if folder != handle.root().stat()?.id() {
            return Err(proxy_error("it sees a different folder at the same path"));
        }

        Ok(files
            .into_iter()
            .map(|(path, stat, same_as)| DiskEntry::new(path, stat, same_as))
            .collect())
    }

    /// Opens a file, as [`OpenEntry::open`] does.
    pub(crate) fn open(&self, path: &TreePath, kind: StatKind) -> io::Result<OpenEntry> {
        let (response, file) = self.call(&Request::Open { path: path.clone(), kind })?;
        response.into_entry(kind, file)
    }

    /// Performs a request for outside files. `root` is the node's file descriptor for `/`.
    pub(crate) fn call_outside(
        &self,
        root: &File,
        request: OutsideRequest,
    ) -> io::Result<(Response, Option<File>)> {
        self.exchange(&Request::Outside(request), Some(root))
    }

    fn call(&self, request: &Request) -> io::Result<(Response, Option<File>)> {
        self.exchange(request, None)
    }

    /// Sends a request, and returns the response with the open file that came with it, if any.
    fn exchange(
        &self,
        request: &Request,
        root: Option<&File>,
    ) -> io::Result<(Response, Option<File>)> {
        let bytes = wire::to_bytes(&(&self.folder, request)).map_err(proxy_error)?;
        self.channel.send(&bytes, root).map_err(proxy_error)?;

        let (bytes, file) = self.channel.receive().map_err(proxy_error)?;
        let response: Response = wire::from_bytes(&bytes).map_err(proxy_error)?;
        if let Response::Failed(error) = response {
            return Err(io::Error::other(error));
        }

        Ok((response, file))
    }
}

impl Response {
    /// Splits an open entry into a response and the file descriptor to attach to it.
    pub(crate) fn opened(OpenEntry { extended, source }: OpenEntry) -> (Self, Option<File>) {
        let (target, file) = match source {
            Source::Link(target) => (Some(target), None),
            Source::File(file) => (None, Some(file)),
            Source::Folder | Source::Bytes(_) => (None, None),
        };
        (Self::Opened { extended, target }, file)
    }

    /// Reverses [`Self::opened`]; fails with `NotFound` if the entry has vanished.
    pub(crate) fn into_entry(self, kind: StatKind, file: Option<File>) -> io::Result<OpenEntry> {
        let (extended, target) = match self {
            Self::Opened { extended, target } => (extended, target),
            Self::Vanished => return Err(ErrorKind::NotFound.into()),
            _ => return Err(no_file()),
        };

        let source = match kind {
            StatKind::Folder => Source::Folder,
            StatKind::File => Source::File(file.ok_or_else(no_file)?),
            StatKind::Link => Source::Link(target.ok_or_else(no_file)?),
            StatKind::Special => return Err(no_file()),
        };

        Ok(OpenEntry { extended, source })
    }
}

/// Wraps a failure of the proxy itself. The error kind is dropped on purpose: a missing socket
/// gives `NotFound`, from which a scan would conclude that the file it asked for was deleted.
fn proxy_error(error: impl std::fmt::Display) -> io::Error {
    io::Error::other(format!("the proxy for the files of containers failed: {error}"))
}

fn no_file() -> io::Error {
    proxy_error("it sent no file")
}

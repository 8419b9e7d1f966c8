//! Server side of the file proxy, which runs in the privileged process.
//!
//! The first connection is the *lifeline*: it carries no requests, and the proxy ends when it
//! closes. Every later connection is served by its own thread. Each request names a folder, and its
//! paths are resolved so that no link can lead out of that folder (invariant O4 in the crate docs).

use std::{
    fs::File,
    io::{self, ErrorKind},
    path::Path,
    thread,
};

use covey_types::wire;

use super::{
    FileProxy, Request, Response,
    channel::{Channel, ChannelListener},
};
use crate::{
    ContentError,
    disk::{self, EntryLocation, FolderHandle, Stat, StatKind},
    excluded_files::move_files,
    file_proxy::outside,
    open_entry::OpenEntry,
    page::FileOwner,
    path::{Bytes, system_name},
    walk,
};

impl FileProxy {
    /// Runs the proxy for the folders below `root`, until its client is gone. The process must end
    /// afterwards. `root` must be a canonical path that only the user of the node may enter.
    ///
    /// # Errors
    ///
    /// The socket cannot be opened.
    pub fn serve(root: &Path) -> io::Result<()> {
        let owner = Stat::at(root)?.inode.ok_or(ErrorKind::Unsupported)?.owner;
        let listener = ChannelListener::bind(root)?;
        let lifeline = listener.accept()?;
        let root = root.to_owned();

        // The threads are detached, and end with the process.
        drop(thread::spawn(move || {
            while let Ok(channel) = listener.accept() {
                let root = root.clone();
                drop(thread::spawn(move || answer_all(&channel, &root, owner)));
            }
        }));

        // The client never sends on the lifeline, so this returns only when the client is gone.
        let _ = lifeline.receive();
        Ok(())
    }
}

/// Answers the requests of one connection until it closes; `owner` is the user of the node.
fn answer_all(channel: &Channel, root: &Path, owner: FileOwner) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    let mut queue = None;

    loop {
        let (bytes, sent_root) = channel.receive()?;
        let (folder, request): (Bytes, Request) =
            wire::from_bytes(&bytes).map_err(io::Error::other)?;

        let folder = system_name(&folder.0);
        let result = match (request, sent_root) {
            #[cfg(target_os = "linux")]
            (Request::LendQueue, sent_queue) => {
                queue = sent_queue;
                Ok((Response::Done, None))
            }
            #[cfg(target_os = "linux")]
            (Request::Inspect(place, inspection), Some(sent_root)) => open_inside(root, &folder)
                .and_then(|handle| {
                    inspection.perform(&sent_root, &handle, place.as_deref(), queue.as_ref())
                })
                .map(|findings| (Response::Inspected(findings), None)),
            (request @ Request::Outside(_), sent_root) => {
                answer(root, &folder, request, sent_root, owner)
            }
            (request, _) => answer(root, &folder, request, None, owner),
        };
        let (response, file) =
            result.unwrap_or_else(|error| (Response::Failed(error.to_string()), None));

        let reply = wire::to_bytes(&response).map_err(io::Error::other)?;
        channel.send(&reply, file.as_ref())?;
    }
}

/// Performs one request on `folder`, which must lie in `root`. `sent_root` is the node's open `/`,
/// which comes with requests for outside files.
fn answer(
    root: &Path,
    folder: &Path,
    request: Request,
    sent_root: Option<File>,
    node_owner: FileOwner,
) -> Result<(Response, Option<File>), ContentError> {
    let handle = open_inside(root, folder)?;

    match request {
        Request::Outside(request) => {
            let sent_root = sent_root.ok_or_else(|| io::Error::from(ErrorKind::InvalidInput))?;
            Ok(outside::perform(&sent_root, request)?)
        }
        // These belong to a connection, and need an attached file.
        #[cfg(target_os = "linux")]
        Request::LendQueue | Request::Inspect(..) => {
            Err(io::Error::from(ErrorKind::InvalidInput).into())
        }
        Request::Walk { exclude } => {
            let files = walk::walk(&handle, &exclude)?
                .into_iter()
                .map(|entry| (entry.path, entry.stat, entry.same_as))
                .collect();
            Ok((Response::Listed { folder: handle.root().stat()?.id(), files }, None))
        }
        Request::Open { path, kind } => match OpenEntry::open(&handle, &path, kind) {
            Ok(entry) => Ok(Response::opened(entry)),
            Err(error) if walk::has_vanished(&error) => Ok((Response::Vanished, None)),
            Err(error) => Err(error.into()),
        },
        Request::SetOwners(owners) => {
            for (path, owner) in owners {
                let location = handle.location(&path)?;
                set_owner(&location, owner).map_err(|error| error.at(&location.path))?;
            }
            disk::sync_volume(folder)?;
            Ok((Response::Done, None))
        }
        Request::Move { to, selection } => {
            let to = system_name(&to.0);
            check_inside(root, &to)?;
            let is_complete = move_files(folder, &to, &selection)?;
            Ok((Response::Moved { is_complete }, None))
        }
        Request::Reclaim => {
            for entry in walk::walk(&handle, &[])? {
                disk::change_owner(&handle.location(&entry.path)?, node_owner)?;
            }
            disk::change_owner(&handle.root(), node_owner)?;
            Ok((Response::Done, None))
        }
    }
}

fn open_inside(root: &Path, folder: &Path) -> Result<FolderHandle, ContentError> {
    check_inside(root, folder)?;
    Ok(FolderHandle::open(folder)?)
}

fn check_inside(root: &Path, folder: &Path) -> Result<(), ContentError> {
    if folder.canonicalize()?.starts_with(root) {
        return Ok(());
    }
    Err(ContentError::Path { path: folder.display().to_string() })
}

/// Changes the owner of a file. `chown` clears the setuid and setgid bits, so the mode is set again
/// afterwards.
fn set_owner(location: &EntryLocation, owner: FileOwner) -> Result<(), ContentError> {
    let stat = location.stat()?;
    if stat.inode.is_some_and(|inode| inode.owner == owner) {
        return Ok(());
    }

    disk::change_owner(location, owner)?;
    if stat.kind != StatKind::Link {
        disk::set_mode_and_time(location, stat.mode, None)?;
    }

    Ok(())
}

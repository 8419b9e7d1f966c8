//! Access to files of other users, which the containers of a project write.
//!
//! A node without root reads such a folder through the *proxy*, a helper that the container engine
//! runs as `root`.
//!
//! The node itself changes only folders that are not in use: the *staged* files, which are about to
//! become the data folder, and folders that it deletes. If these belong to other users, it first
//! *reclaims* them: the proxy makes the node's user their owner. The owners are restored before the
//! staged files become the data folder, so a folder in use never has wrong owners.

use std::{
    fmt::Debug,
    fs::{self, File},
    io::{self, ErrorKind},
    path::Path,
};

use covey_blobs::FileProxy;
use covey_os::folder;
use covey_types::{ContentId, Name};

use super::{DataFolders, STAGED};

/// Name of an empty marker file in an agent's directory. It says that the data folder may contain
/// files of other users. The agent's specification would tell us that too, but we sometimes have to
/// read the folder without knowing the specification.
const FOREIGN: &str = "foreign";

/// Users who own the files of a data folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FileOwners {
    /// The user of the node, whose id may differ between computers.
    Node,
    /// Users of containers, whose ids are the same on all computers.
    Containers,
}

/// Provider of the proxy for files of other users.
pub(crate) trait ProxySource: Debug + Send + Sync {
    /// Returns the proxy for `root`, and starts it unless it runs. Must be called on a blocking
    /// thread of the runtime.
    fn running(&self, root: &Path) -> io::Result<FileProxy>;

    /// Ends the proxy for `root`, which would keep its disk in use.
    fn stop(&self, root: &Path);
}

impl DataFolders {
    /// Deletes a folder below the root, even if it has files of other users.
    pub(crate) fn remove(&self, path: &Path) -> io::Result<()> {
        self.reclaiming(path, || folder::remove(path))
    }

    /// Runs an operation on the folder `path`. If permission is denied, reclaims the folder and
    /// tries again.
    pub(super) fn reclaiming(
        &self,
        path: &Path,
        operation: impl Fn() -> io::Result<()>,
    ) -> io::Result<()> {
        let denial = match operation() {
            Err(error) if error.kind() == ErrorKind::PermissionDenied => error,
            result => return result,
        };
        let Some(source) = &self.proxy else { return Err(denial) };

        source
            .running(&self.root_above(path))
            .and_then(|proxy| proxy.reclaim(path))
            .map_err(|cause| io::Error::other(format!("{denial}; {cause}")))?;
        operation()
    }

    /// Returns the proxy through which the folder of an agent must be read, if it needs one. Fails
    /// while the disk of the folder is missing, so that no reader sees a bare mount point.
    pub(super) fn proxy_for(&self, name: &Name) -> io::Result<Option<FileProxy>> {
        self.check_disk(name)?;
        if let Some(source) = &self.proxy
            && self.agent_path(name).join(FOREIGN).try_exists()?
        {
            source.running(&self.files_root(name)).map(Some)
        } else {
            Ok(None)
        }
    }

    /// Returns the proxy, if the node needs one for files of other users.
    pub(super) fn running_proxy(&self) -> io::Result<Option<FileProxy>> {
        let Some(source) = &self.proxy else { return Ok(None) };
        source.running(&self.root).map(Some)
    }

    /// Records durably that containers are about to write to the folder. Fails if the node could
    /// not take snapshots of their files.
    pub(super) fn expect_owners(&self, name: &Name, owners: FileOwners) -> io::Result<()> {
        if owners == FileOwners::Node {
            return Ok(());
        }

        let path = self.agent_path(name);
        if !path.join(FOREIGN).try_exists()? {
            folder::create_private(&path)?;
            File::create(path.join(FOREIGN))?;
            folder::sync(&path)?;
        }

        // Starting the proxy now reveals a failure before the containers have written anything.
        self.proxy_for(name)?;
        Ok(())
    }

    /// Gives the staged files the owners that the snapshot `content` records.
    pub(super) fn restore_owners(
        &self,
        name: &Name,
        content: Option<ContentId>,
        owners: FileOwners,
    ) -> io::Result<()> {
        let Some(proxy) = self.proxy_for(name)? else {
            return Ok(());
        };

        let staged = self.files_parent(name).join(STAGED);
        match (owners, content) {
            (FileOwners::Containers, Some(content)) => {
                let _guard = self.guard();
                let content = self.own_part(name, content)?;
                proxy
                    .restore_owners(&self.content, content, &staged)
                    .map_err(io::Error::other)
            }
            (FileOwners::Containers, None) => Ok(()),
            // Files of an earlier project of the same name may be among the staged files.
            (FileOwners::Node, _) => proxy.reclaim(&staged),
        }
    }

    /// Removes the `FOREIGN` marker if the folder was just replaced by files of the node's user.
    pub(super) fn reset_owners(&self, name: &Name, owners: FileOwners) -> io::Result<()> {
        let marker = self.agent_path(name).join(FOREIGN);
        if owners == FileOwners::Node && marker.try_exists()? {
            fs::remove_file(marker)?;
        }
        Ok(())
    }
}

//! Finds the node that the Linux package `covey-headless` runs as the system user `covey`.
//!
//! If a user has no data folder of their own, their commands go to that node. This is what makes
//! `sudo covey status` work.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use crate::error::{CliError, CliResult};

/// Home folder of the user `covey`.
const HOME: &str = "/var/lib/covey";
/// Data folder of the default profile, below a home folder.
const DATA_FOLDER: &str = ".local/share/covey/default";
/// Symbolic link whose target exists while the package is installed and its systemd unit is
/// enabled.
const ENABLED_UNIT: &str = "/etc/systemd/system/multi-user.target.wants/covey.service";

/// Returns `true` if the package runs a node on this computer.
pub(super) fn is_enabled() -> bool {
    Path::new(ENABLED_UNIT).exists() && Path::new(HOME).exists()
}

/// Returns `true` if commands should go to the package's node instead of a node in `own_folder`.
/// An existing folder always takes precedence, because its node may belong to another cluster.
pub(super) fn replaces(own_folder: &Path) -> bool {
    !own_folder.starts_with(HOME) && matches!(own_folder.try_exists(), Ok(false))
}

/// Returns the data folder of the package's node, if this user may read it.
pub(super) fn data_folder() -> CliResult<PathBuf> {
    let folder = Path::new(HOME).join(DATA_FOLDER);
    if fs::read_dir(&folder).is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied) {
        let text = "Covey runs as the user covey on this computer: repeat the command with sudo";
        return Err(CliError::Failed(text.to_owned()));
    }

    Ok(folder)
}

/// Returns `true` if `folder` is the data folder of the package's node.
pub(super) fn owns(folder: &Path) -> bool {
    folder == Path::new(HOME).join(DATA_FOLDER)
}

/// Returns the command that starts the node of the data folder `folder`.
pub(super) fn start_command(folder: &Path) -> &'static str {
    if owns(folder) {
        "sudo systemctl start covey"
    } else {
        "covey node"
    }
}

/// Returns the error for a command that would start a second node beside the package's, or write to
/// the package's data folder as a user other than `covey`.
pub(super) fn refusal() -> CliError {
    CliError::Failed(
        "the package covey-headless runs Covey on this computer: control it with systemctl, as in \
         `sudo systemctl start covey`. For repairs, put `sudo -u covey` before the command"
            .to_owned(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_user_without_a_data_folder_is_redirected() {
        let folder = tempfile::tempdir().unwrap();

        assert!(replaces(&folder.path().join("missing")));
        assert!(!replaces(folder.path()));
        assert!(!replaces(&Path::new(HOME).join(DATA_FOLDER)));
    }
}

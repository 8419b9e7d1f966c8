//! Finds the node that the Linux package `covey-headless` runs as the system user `covey`.
//!
//! Commands of a user without a data folder go to that node, so that `sudo covey status` works.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use crate::error::{CliError, CliResult};

/// Home folder of the user `covey`.
const HOME: &str = "/var/lib/covey";
/// Data folder of the default profile, below a home folder.
const DATA_FOLDER: &str = ".local/share/covey/default";
/// Link that resolves while the package is installed and its unit is enabled.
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

/// Returns the data folder, if this user may read it.
pub(super) fn data_folder() -> CliResult<PathBuf> {
    let folder = Path::new(HOME).join(DATA_FOLDER);
    if fs::read_dir(&folder).is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied) {
        let text = "the node of this computer runs as the user covey: repeat the command with sudo";
        return Err(CliError::Failed(text.to_owned()));
    }

    Ok(folder)
}

/// Returns the command that starts the node of the data folder `folder`.
pub(super) fn start_command(folder: &Path) -> &'static str {
    let is_of_package = folder == Path::new(HOME).join(DATA_FOLDER);
    if is_of_package { "sudo systemctl start covey" } else { "covey node" }
}

/// Returns the error for a command that would start a second node, or write to the data folder as
/// another user.
pub(super) fn refusal() -> CliError {
    CliError::Failed(
        "the package covey-headless runs the node of this computer: control it with systemctl, as \
         in `sudo systemctl start covey`, and repair it as its user, with `sudo -u covey`"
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

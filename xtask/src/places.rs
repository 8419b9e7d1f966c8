//! Paths of the source tree and the target folder.

use std::{env, path::PathBuf};

/// Root of the source tree that cargo was run in. With a shared target folder, this program may
/// have been built in another tree.
pub(crate) fn root() -> PathBuf {
    let xtask_folder = match env::var_os("CARGO_MANIFEST_DIR") {
        Some(folder) => PathBuf::from(folder),
        None => PathBuf::from(env!("CARGO_MANIFEST_DIR")),
    };

    xtask_folder.parent().unwrap_or(&xtask_folder).to_path_buf()
}

/// Target folder of cargo: `CARGO_TARGET_DIR`, else `target` in the tree.
pub(crate) fn target() -> PathBuf {
    match env::var_os("CARGO_TARGET_DIR") {
        Some(folder) => root().join(folder),
        None => root().join("target"),
    }
}

/// Path of a program of the development build.
pub(crate) fn program(name: &str) -> PathBuf {
    target()
        .join("debug")
        .join(name)
        .with_extension(env::consts::EXE_EXTENSION)
}

/// Returns an empty folder for the test `name`, in the target folder.
#[cfg(test)]
pub(crate) fn scratch_folder(name: &str) -> PathBuf {
    let folder = target().join("tmp/xtask").join(name);
    if folder.exists() {
        std::fs::remove_dir_all(&folder).unwrap();
    }

    std::fs::create_dir_all(&folder).unwrap();
    folder
}

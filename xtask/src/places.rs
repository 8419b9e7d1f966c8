//! Paths of the source tree and the target folder.

use std::{env, path::PathBuf};

/// Root of the source tree that cargo was run in. With a shared target folder, this program may
/// have been built in another tree.
pub(crate) fn root() -> PathBuf {
    let compile_time_folder = || env!("CARGO_MANIFEST_DIR").into();
    let manifest =
        env::var_os("CARGO_MANIFEST_DIR").map_or_else(compile_time_folder, PathBuf::from);
    manifest.parent().unwrap_or(&manifest).to_path_buf()
}

/// Target folder of cargo: `CARGO_TARGET_DIR`, else `target` in the tree.
pub(crate) fn target() -> PathBuf {
    env::var_os("CARGO_TARGET_DIR")
        .map(PathBuf::from)
        .map_or_else(|| root().join("target"), |folder| root().join(folder))
}

/// Path of a program of the development build.
pub(crate) fn program(name: &str) -> PathBuf {
    target().join("debug").join(name).with_extension(env::consts::EXE_EXTENSION)
}

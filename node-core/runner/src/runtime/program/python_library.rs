//! Covey's Python library, which every program can import without installing it.
//!
//! The files of `libraries/python/covey` are part of the executable. Before each start of an agent,
//! a job or a command, we compare them with their copy in the node's public folder, which confined
//! programs may read too. That renews the copy after an upgrade, and repairs it after a power loss.

use std::{ffi::OsString, fs, io, path::Path};

use covey_os::{folder, profile, task::spawn_blocking};
use parking_lot::Mutex;
use tokio::process::Command;

/// Pairs each file name with the contents of that file.
macro_rules! embed {
    ($($name:literal,)*) => {
        &[$(($name, include_str!(concat!("../../../../../libraries/python/covey/", $name)))),*]
    };
}

const FILES: &[(&str, &str)] = embed![
    "__init__.py",
    "_agent.py",
    "_arrays.py",
    "_calls.py",
    "_connection.py",
    "_decisions.py",
    "_dispatch.py",
    "_errors.py",
    "_handler.py",
    "_heaps.py",
    "_http.py",
    "_json.py",
    "_lock.py",
    "_nodes.py",
    "_output.py",
    "_patch.py",
    "_pipe.py",
    "_state.py",
    "_storable.py",
    "_threads.py",
    "_tracked.py",
    "_tree.py",
    "_variable.py",
    "py.typed",
    "testing.py",
];

/// Environment variable with the folders in which Python looks for packages.
const VARIABLE: &str = "PYTHONPATH";
const SEPARATOR: &str = if cfg!(windows) { ";" } else { ":" };

/// Held during an installation, because programs start concurrently.
static INSTALLATION: Mutex<()> = Mutex::new(());

/// Lets the program of `command` import the library. Its own variables must be set already.
pub(super) async fn provide(command: &mut Command, home: &Path) -> io::Result<()> {
    let packages = std::path::absolute(profile::public_folder(home).join("python"))?;
    append_to_search_path(command, &packages);

    // Most programs don't need the library, so a full disk must not keep them from starting.
    let installation = spawn_blocking(move || install(&packages));
    if let Err(error) = installation.await.map_err(io::Error::other)? {
        tracing::warn!(%error, "cannot write the Python library");
    }
    Ok(())
}

/// Adds `packages` last, so that a program can bring its own version of the library.
fn append_to_search_path(command: &mut Command, packages: &Path) {
    let mut search_path = OsString::new();
    for (name, value) in command.as_std().get_envs() {
        let is_search_path =
            name == VARIABLE || (cfg!(windows) && name.eq_ignore_ascii_case(VARIABLE));
        if is_search_path
            && let Some(folders) = value
            && !folders.is_empty()
        {
            search_path.push(folders);
            search_path.push(SEPARATOR);
        }
    }

    search_path.push(packages);
    command.env(VARIABLE, search_path);
}

/// Writes the library into `packages`, unless it is there and unchanged.
fn install(packages: &Path) -> io::Result<()> {
    let _installation = INSTALLATION.lock();
    let package = packages.join("covey");
    let is_current = FILES.iter().all(|(name, text)| {
        fs::read(package.join(name)).is_ok_and(|bytes| bytes == text.as_bytes())
    });
    if is_current {
        return Ok(());
    }

    // The folder is replaced as a whole, so that no program imports a mix of two versions.
    let staged = packages.join("covey.new");
    folder::remove(&staged)?;
    folder::create_private(&staged)?;
    for (name, text) in FILES {
        fs::write(staged.join(name), text)?;
    }

    folder::remove(&package)?;
    fs::rename(staged, package)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn installation_replaces_an_older_library_by_all_files_of_the_source() {
        let packages = tempfile::tempdir().unwrap();
        let package = packages.path().join("covey");
        install(packages.path()).unwrap();
        for name in ["__init__.py", "_obsolete.py"] {
            fs::write(package.join(name), "older").unwrap();
        }

        install(packages.path()).unwrap();

        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../libraries/python/covey");
        assert_eq!(file_names(&package), file_names(&source), "`FILES` must list every file");
    }

    #[tokio::test]
    async fn library_that_cannot_be_written_fails_no_start() {
        let home = tempfile::tempdir().unwrap();
        fs::write(profile::public_folder(home.path()), "no folder").unwrap();

        provide(&mut Command::new("sh"), home.path()).await.unwrap();
    }

    fn file_names(package: &Path) -> BTreeSet<OsString> {
        fs::read_dir(package)
            .unwrap()
            .map(|entry| entry.unwrap().file_name())
            .filter(|name| name != "__pycache__")
            .collect()
    }
}

//! Files of the source tree.

use std::{
    fs,
    path::{Path, PathBuf},
    time::SystemTime,
};

use crate::{
    packages, places,
    shell::{Failure, cmd, io_failure},
};

/// Returns the files below `folder` that end with `ending`, sorted, without hidden folders and
/// `node_modules`.
pub(crate) fn below(folder: &Path, ending: &str) -> Result<Vec<PathBuf>, Failure> {
    let mut paths = Vec::new();
    let mut folders = vec![folder.to_path_buf()];

    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).map_err(|source| io_failure(&folder, source))? {
            let path = entry.map_err(|source| io_failure(&folder, source))?.path();
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();

            if path.is_dir() && !name.starts_with('.') && name != "node_modules" {
                folders.push(path);
            } else if name.ends_with(ending) {
                paths.push(path);
            }
        }
    }

    paths.sort();
    Ok(paths)
}

/// Returns the files below `folder` as [`below`] does, but relative to `base`.
pub(crate) fn relative_paths(base: &Path, folder: &Path) -> Result<Vec<PathBuf>, Failure> {
    let paths = below(folder, "")?;
    Ok(paths
        .iter()
        .filter_map(|path| path.strip_prefix(base).ok())
        .map(Path::to_owned)
        .collect())
}

/// Returns the time of the last change of a file; `None` if the file is missing or unreadable.
pub(crate) fn modified_at(path: &Path) -> Option<SystemTime> {
    fs::metadata(path).ok()?.modified().ok()
}

/// Files that git tracks or would track, relative to the root of the tree.
pub(crate) fn tracked() -> Result<Vec<String>, Failure> {
    packages::ensure(packages::GIT)?;

    let root = places::root();
    let mut git = cmd("git");
    // An unpacked archive has no repository; an empty one still applies `.gitignore`.
    if !root.join(".git").exists() {
        let repository = places::target().join("empty.git");
        cmd("git").words("init --quiet --bare").arg(&repository).read()?;
        git = git.words("--work-tree . --git-dir").arg(repository);
    }

    let list = git.words("ls-files --cached --others --exclude-standard").read()?;
    Ok(list
        .lines()
        .filter(|line| root.join(line).is_file())
        .map(str::to_owned)
        .collect())
}

/// Creates `folder`, without any earlier content, and returns it.
pub(crate) fn empty_folder(folder: PathBuf) -> Result<PathBuf, Failure> {
    remove_folder(&folder)?;
    fs::create_dir_all(&folder).map_err(|source| io_failure(&folder, source))?;
    Ok(folder)
}

/// Deletes `folder` with its content, if it exists.
pub(crate) fn remove_folder(folder: &Path) -> Result<(), Failure> {
    if !folder.exists() {
        return Ok(());
    }

    fs::remove_dir_all(folder).map_err(|source| io_failure(folder, source))
}

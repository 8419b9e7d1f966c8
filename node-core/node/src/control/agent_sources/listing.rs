//! Lists the files that count as the sources of an agent.
//!
//! The node and `covey start --watch` both use this list, so they agree on what an edit is.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, Metadata},
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Folders that tools fill by themselves.
const GENERATED_FOLDERS: [&str; 2] = ["__pycache__", "node_modules"];
/// Files that mark a folder as a virtual environment or a build cache, whatever its name is.
const GENERATED_MARKERS: [&str; 2] = ["pyvenv.cfg", "CACHEDIR.TAG"];
/// Endings of the temporary files of editors, and of logs. The output of `--watch` may itself go to
/// a log in the folder.
const SCRATCH_ENDINGS: [&str; 9] =
    ["~", "#", "___", ".swp", ".tmp", ".bak", ".pyc", ".log", "nohup.out"];
/// Endings of the files that an interpreter runs.
const SCRIPT_ENDINGS: [&str; 10] =
    [".py", ".js", ".mjs", ".cjs", ".ts", ".rb", ".php", ".pl", ".lua", ".sh"];

/// Files and folders of this computer from which an agent is made. They need not exist.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct Sources {
    /// Absolute paths of files, and of folders that count with all their files.
    pub paths: BTreeSet<PathBuf>,
    /// Absolute paths of folders in which only scripts count, because they may also hold data.
    pub script_folders: BTreeSet<PathBuf>,
}

impl Sources {
    /// Adds a file or folder, whose path may be relative to the current folder.
    pub fn add(&mut self, path: &Path) {
        self.paths.extend(std::path::absolute(path).ok());
    }

    /// Returns `true` if the name of a file is that of a script.
    #[must_use]
    fn is_script(name: &str) -> bool {
        SCRIPT_ENDINGS.iter().any(|ending| name.ends_with(ending))
    }

    /// Returns the files that exist now. Blocks the thread.
    ///
    /// Errors are skipped, because files come and go while an editor saves.
    #[must_use]
    pub fn list(&self) -> BTreeMap<PathBuf, Metadata> {
        let mut files = BTreeMap::new();

        for path in &self.paths {
            match fs::metadata(path) {
                Ok(metadata) if metadata.is_file() => drop(files.insert(path.clone(), metadata)),
                _ => list_folder(path, |_| true, &mut files),
            }
        }
        for folder in &self.script_folders {
            list_folder(folder, Self::is_script, &mut files);
        }

        files
    }
}

/// Returns the files that are new, changed or deleted, relative to `base` if they are in it.
#[must_use]
pub fn changed_paths<T: PartialEq>(
    before: &BTreeMap<PathBuf, T>,
    after: &BTreeMap<PathBuf, T>,
    base: &Path,
) -> Vec<String> {
    let paths: BTreeSet<&PathBuf> = before.keys().chain(after.keys()).collect();
    paths
        .into_iter()
        .filter(|path| before.get(*path) != after.get(*path))
        .map(|path| path.trim_prefix(base).display().to_string())
        .collect()
}

/// Adds the files below `folder` whose names are wanted. Links are not followed, because they may
/// form a cycle.
fn list_folder(
    folder: &Path,
    is_wanted: fn(&str) -> bool,
    files: &mut BTreeMap<PathBuf, Metadata>,
) {
    let Ok(entries) = fs::read_dir(folder) else { return };

    for entry in entries.flatten() {
        let Ok(name) = entry.file_name().into_string() else {
            continue;
        };
        let Ok(metadata) = entry.metadata() else { continue };
        if is_ignored(&name) {
            continue;
        }

        let path = entry.path();
        if metadata.is_dir() && !GENERATED_MARKERS.iter().any(|marker| path.join(marker).exists()) {
            list_folder(&path, is_wanted, files);
        } else if metadata.is_file() && is_wanted(&name) {
            files.insert(path, metadata);
        }
    }
}

fn is_ignored(name: &str) -> bool {
    let is_hidden = name.starts_with('.') && name != ".env";
    is_hidden
        || GENERATED_FOLDERS.contains(&name)
        || SCRATCH_ENDINGS.iter().any(|ending| name.ends_with(ending))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_of_editors_and_tools_are_no_sources() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path();
        let names = "a.py notes.db .a.py.swp a.py~ #a.py# out.log __pycache__/a.pyc .git/index \
                     env/pyvenv.cfg env/b.py";
        for name in names.split(' ') {
            let path = root.join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "").unwrap();
        }

        let all = Sources { paths: [root.to_owned()].into(), ..Sources::default() };
        let scripts = Sources { script_folders: [root.to_owned()].into(), ..Sources::default() };

        assert_eq!(
            Vec::from_iter(all.list().into_keys()),
            ["a.py", "notes.db"].map(|name| root.join(name))
        );
        assert_eq!(Vec::from_iter(scripts.list().into_keys()), [root.join("a.py")]);
    }
}

//! Finds out whether this machine has a program or a library, without asking a package manager.
//!
//! Distributions name their packages differently, and people install programs by hand. A `Need`
//! therefore describes the thing itself, and names a package only as the way to get it with apt.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use crate::shell::cmd;

/// Names of Chromium. The headless shells come first, because they open a page with far less work.
const BROWSER_NAMES: [&str; 5] = [
    "chromium-headless-shell",
    "chrome-headless-shell",
    "chromium",
    "chromium-browser",
    "google-chrome",
];

/// Size above which a file is a real program, and not a script that starts a snap.
const MAX_SCRIPT_BYTES: u64 = 64 * 1024;

/// Something that a task needs of the system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Need {
    /// Name of the program, library or module.
    pub(crate) name: &'static str,
    /// Package of Debian or Ubuntu. Of `a|b`, the first that the distribution has is installed.
    pub(super) package: &'static str,
    probe: Probe,
}

/// Way to find a `Need`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Probe {
    Program,
    Library,
    PythonModule,
    Script(&'static str),
    Browser,
}

/// Any Chromium that [`find_browser`] accepts.
pub(super) const CHROMIUM: Need =
    Need { name: "Chromium", package: "chromium-headless-shell", probe: Probe::Browser };

/// Returns the need of a program on `PATH`, or in the folders of the administrator.
pub(super) const fn program(name: &'static str, package: &'static str) -> Need {
    Need { name, package, probe: Probe::Program }
}

/// Returns the need of a library with its headers, by its name in pkg-config. Only Linux has it.
pub(super) const fn library(name: &'static str, package: &'static str) -> Need {
    Need { name, package, probe: Probe::Library }
}

/// Returns the need of a module in the system's own Python.
pub(super) const fn python_module(name: &'static str, package: &'static str) -> Need {
    Need { name, package, probe: Probe::PythonModule }
}

/// Returns a need that is met if the shell script `test` succeeds. Only Linux has it.
pub(super) const fn script(name: &'static str, package: &'static str, test: &'static str) -> Need {
    Need { name, package, probe: Probe::Script(test) }
}

impl Need {
    /// Returns `true` if this machine has the thing, or does not need it.
    pub(super) fn is_met(&self) -> bool {
        match self.probe {
            // The web view is part of macOS and Windows, and their linker comes with a C compiler.
            Probe::Library | Probe::Script(_) if !cfg!(target_os = "linux") => true,
            Probe::Library => cmd("pkg-config").args(&["--exists", self.name]).succeeds(),
            Probe::Script(test) => cmd("sh").args(&["-c", test]).succeeds(),
            Probe::Program => find_program(self.name, &program_folders()).is_some(),
            Probe::PythonModule => cmd("/usr/bin/python3")
                .arg("-c")
                .arg(format!("import {}", self.name))
                .succeeds(),
            Probe::Browser => find_browser().is_some(),
        }
    }
}

/// Returns the browser for the tests: the one in `CHROMIUM`, or else one on `PATH`.
pub(crate) fn find_browser() -> Option<PathBuf> {
    match env::var_os("CHROMIUM") {
        Some(path) if !path.is_empty() => Some(path.into()),
        _ => find_browser_in(&program_folders()),
    }
}

fn find_browser_in(folders: &[PathBuf]) -> Option<PathBuf> {
    // Ubuntu's `chromium-browser` exists even without its snap. An installed snap is no better,
    // because it cannot read the profiles and certificates that the tests keep in `/tmp`.
    BROWSER_NAMES
        .iter()
        .filter_map(|name| find_program(name, folders))
        .find(|path| !is_snap(path))
}

/// Returns `true` for a link to `snap`, and for a script that starts a snap.
fn is_snap(program: &Path) -> bool {
    if program.canonicalize().is_ok_and(|target| target.ends_with("snap")) {
        return true;
    }

    let is_small = program.metadata().is_ok_and(|file| file.len() <= MAX_SCRIPT_BYTES);
    is_small && fs::read_to_string(program).is_ok_and(|text| text.contains("/snap/bin/"))
}

fn find_program(name: &str, folders: &[PathBuf]) -> Option<PathBuf> {
    let endings: &[&str] = if cfg!(windows) { &[".exe", ".cmd"] } else { &[""] };

    for folder in folders {
        for ending in endings {
            let path = folder.join(format!("{name}{ending}"));
            if path.is_file() {
                return Some(path);
            }
        }
    }

    None
}

fn program_folders() -> Vec<PathBuf> {
    let mut folders = Vec::from_iter(env::split_paths(&env::var_os("PATH").unwrap_or_default()));
    // Debian leaves these out for ordinary users; the cluster tests add them.
    folders.extend(["/usr/sbin".into(), "/sbin".into()]);
    folders
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;
    use crate::places;

    #[test]
    fn need_is_met_by_the_thing_whatever_its_package_is_called() {
        assert!(program("sh", "no-such-package").is_met());
        assert!(script("root folder", "no-such-package", "test -d /").is_met());

        assert!(!program("no-such-program", "coreutils").is_met());
        assert!(!library("no-such-library", "coreutils").is_met());
        assert!(!python_module("no_such_module", "coreutils").is_met());
        assert!(!script("nothing", "coreutils", "false").is_met());
    }

    #[test]
    fn snap_is_no_browser() {
        let folders = [places::scratch_folder("snap")];
        let [folder] = &folders;
        fs::write(folder.join("chromium-browser"), "exec /snap/bin/chromium \"$@\"").unwrap();
        fs::write(folder.join("snap"), "").unwrap();
        std::os::unix::fs::symlink("snap", folder.join("chromium")).unwrap();
        assert_eq!(find_browser_in(&folders), None);

        fs::write(folder.join("google-chrome"), "").unwrap();
        assert_eq!(find_browser_in(&folders), Some(folder.join("google-chrome")));
    }
}

//! Confinement of programs, and the isolation that nodes may demand.
//!
//! A [`Confinement`] lists the paths that a program may use; the kernel denies it all others.
//! [`Isolation`] puts programs and containers on one scale. With it, a node can refuse to run other
//! users' agents if they could access its files.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::agent::{Runtime, SpecError};

/// Sandbox for a program. By default, the program can read only the installed software, and write
/// only to its own folders. The two lists grant access to more, as absolute paths.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, default)]
pub struct Confinement {
    /// Paths that the program may read and execute.
    pub read: Vec<String>,
    /// Paths that the program may also change.
    pub write: Vec<String>,
}

/// How well an agent or job is isolated from its computer's files, from weakest to strongest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Isolation {
    /// Has the rights of the node's user.
    #[default]
    Unconfined,
    /// Confined or in a container, but with access to host paths that the program's owner chose.
    SharedPaths,
    /// Confined or in a container, without such paths.
    Full,
}

impl Confinement {
    /// Maximum number of paths, each of which is opened at every start.
    const MAX_PATHS: u64 = 32;

    /// Iterates over the paths of both lists.
    pub fn paths(&self) -> impl Iterator<Item = &String> {
        self.read.iter().chain(&self.write)
    }

    /// Validates the rules that do not depend on a node.
    ///
    /// # Errors
    ///
    /// A relative path, or too many paths.
    pub fn check(&self) -> Result<(), SpecError> {
        if self.paths().any(|path| !path.starts_with('/')) {
            return Err(SpecError::Needs { field: "confinement", needs: "absolute paths" });
        }

        let value = self.paths().count() as u64;
        if value > Self::MAX_PATHS {
            let field = "the number of paths in confinement";
            return Err(SpecError::OutOfBounds { field, value, min: 0, max: Self::MAX_PATHS });
        }

        Ok(())
    }

    /// Returns a path to which this confinement grants more access than `outer` does, if any.
    ///
    /// Paths are compared exactly. If `outer` allows `/data`, then `/data/x` still counts as more
    /// access, because it could be a symbolic link to anywhere.
    #[must_use]
    pub fn path_beyond(&self, outer: &Self) -> Option<&String> {
        let new_read = self
            .read
            .iter()
            .find(|path| !outer.paths().any(|known| known == *path));
        new_read.or_else(|| self.write.iter().find(|path| !outer.write.contains(path)))
    }
}

impl Isolation {
    /// Returns the isolation that a confinement gives, assuming that the node chooses the program's
    /// working folder.
    #[must_use]
    pub fn from_confinement(confinement: Option<&Confinement>) -> Self {
        match confinement {
            None => Self::Unconfined,
            Some(confinement) if confinement.paths().next().is_some() => Self::SharedPaths,
            Some(_) => Self::Full,
        }
    }
}

impl Runtime {
    /// Returns the confinement of a program; `None` for all other runtimes.
    #[must_use]
    pub fn confinement(&self) -> Option<&Confinement> {
        if let Self::Program(program) = self {
            program.confinement.as_ref()
        } else {
            None
        }
    }

    /// Returns the isolation of an agent. An endpoint counts as unconfined, because it can expose
    /// any server on the computer to the cluster.
    #[must_use]
    pub fn isolation(&self) -> Isolation {
        match self {
            Self::Program(program) => {
                // A working folder that the owner chose is a shared path too.
                let limit = if program.folder.is_some() {
                    Isolation::SharedPaths
                } else {
                    Isolation::Full
                };
                Isolation::from_confinement(self.confinement()).min(limit)
            }
            Self::Builtin { .. } => Isolation::Full,
            Self::Project(project) => project.isolation(),
            Self::Endpoint { .. } => Isolation::Unconfined,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn inner_confinement_opens_no_further_path() {
        let outer = confinement(&["/srv/in"], &["/srv/out"]);
        let beyond = |read: &[&str], write: &[&str]| {
            confinement(read, write)
                .path_beyond(&outer)
                .cloned()
                .unwrap_or_default()
        };

        assert_eq!(beyond(&["/srv/in", "/srv/out"], &["/srv/out"]), "");
        assert_eq!(beyond(&[], &["/srv/in"]), "/srv/in");
        assert_eq!(beyond(&["/srv/out/link"], &[]), "/srv/out/link");
    }

    #[test]
    fn paths_are_absolute() {
        assert_eq!(confinement(&["/srv"], &[]).check(), Ok(()));
        assert!(confinement(&[], &["srv"]).check().is_err());
    }

    fn confinement(read: &[&str], write: &[&str]) -> Confinement {
        let list = |paths: &[&str]| paths.iter().map(|path| (*path).to_owned()).collect();
        Confinement { read: list(read), write: list(write) }
    }
}

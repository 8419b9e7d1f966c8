//! Places to which an agent writes, and of which Covey takes no snapshots.

use std::{collections::BTreeSet, fmt};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::agent::{
    AgentSpec, DataSnapshot, Mount, PlacementStrategy, Project, Runtime, runtime::is_absolute_path,
};

/// Place to which an agent may write, and that no snapshot, export, rollback or move includes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind", content = "name")]
pub enum UnprotectedPlace {
    /// Folder or file of the computer, as an absolute path.
    Path(String),
    /// External volume of the container engine.
    Volume(String),
    /// Files of the data folder that match this pattern of `data.exclude`.
    Excluded(String),
    /// Target of this symbolic link in the data folder, which leads out of that folder.
    Link(String),
}

impl UnprotectedPlace {
    /// Lists places for a sentence, as in `/srv/db, the volume media`; `None` if there are none.
    #[must_use]
    pub fn list(places: &[Self]) -> Option<String> {
        let phrases: Vec<String> = places.iter().map(Self::to_string).collect();
        (!phrases.is_empty()).then(|| phrases.join(", "))
    }
}

impl fmt::Display for UnprotectedPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Path(path) => write!(f, "{path}"),
            Self::Volume(name) => write!(f, "the volume {name}"),
            Self::Excluded(pattern) => write!(f, "the excluded files {pattern}"),
            Self::Link(path) => write!(f, "the files behind the link {path}"),
        }
    }
}

impl AgentSpec {
    /// Returns the unprotected places that the specification shows, sorted. Paths that an unconfined
    /// program opens by itself are not among them.
    #[must_use]
    pub fn unprotected_places(&self) -> Vec<UnprotectedPlace> {
        let patterns = self.data.iter().flat_map(|data| &data.exclude);
        let mut places = self.local_places();
        places.extend(patterns.cloned().map(UnprotectedPlace::Excluded));
        places.sort();
        places
    }

    /// Returns the unprotected places of the specification, and those that `snapshot` has links to.
    #[must_use]
    pub fn places_outside(&self, snapshot: Option<&DataSnapshot>) -> Vec<UnprotectedPlace> {
        let mut places = self.unprotected_places();
        // A link in a container reaches the computer only through a mount, which is listed already.
        if let (Runtime::Program(_), Some(snapshot)) = (&self.runtime, snapshot) {
            places.extend(snapshot.outward_links.iter().cloned().map(UnprotectedPlace::Link));
        }
        places
    }

    /// Returns the unprotected places that belong to the computer: its paths and external volumes.
    #[must_use]
    pub fn local_places(&self) -> Vec<UnprotectedPlace> {
        let places: BTreeSet<UnprotectedPlace> = match &self.runtime {
            Runtime::Builtin { .. } | Runtime::Endpoint { .. } => BTreeSet::new(),
            Runtime::Program(program) => {
                let granted = program.confinement.iter().flat_map(|confinement| &confinement.write);
                let paths = program.folder.iter().chain(granted).filter(|path| may_hold_data(path));
                paths.cloned().map(UnprotectedPlace::Path).collect()
            }
            Runtime::Project(project) => {
                let volumes = project.services.values().flat_map(|service| &service.volumes);
                volumes.filter_map(|text| project.local_place(Mount::parse(text))).collect()
            }
        };
        places.into_iter().collect()
    }

    /// Returns the local places that keep the agent on its computer, because the same path or name
    /// has other files on another one.
    #[must_use]
    pub fn pinning_places(&self) -> Vec<UnprotectedPlace> {
        if self.placement.shared_folders { Vec::new() } else { self.local_places() }
    }

    /// Returns `true` if the agent runs only on its chosen computer.
    #[must_use]
    pub fn is_pinned(&self) -> bool {
        self.placement.strategy == PlacementStrategy::Pinned || !self.pinning_places().is_empty()
    }
}

impl Project {
    /// Returns the place of the computer to which a service may write data through `mount`.
    #[must_use]
    pub fn local_place(&self, mount: Mount<'_>) -> Option<UnprotectedPlace> {
        if mount.is_read_only {
            return None;
        }
        if self.external_volumes.contains(mount.source) {
            return Some(UnprotectedPlace::Volume(mount.source.to_owned()));
        }
        may_hold_data(mount.source).then(|| UnprotectedPlace::Path(mount.source.to_owned()))
    }
}

/// Returns `true` for an absolute path, unless it is a socket or belongs to the running system.
#[must_use]
pub fn may_hold_data(path: &str) -> bool {
    const SYSTEM_PATHS: [&str; 9] = [
        "/dev",
        "/etc/localtime",
        "/etc/machine-id",
        "/etc/timezone",
        "/lib/modules",
        "/proc",
        "/run",
        "/sys",
        "/var/run",
    ];
    /// Folders within those that hold ordinary files. Desktops mount USB disks in `/run/media`.
    const EXCEPTIONS: [&str; 2] = ["/dev/shm", "/run/media"];

    let is_within = |parent: &&str| {
        path.strip_prefix(*parent).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    let is_system = SYSTEM_PATHS.iter().any(is_within) && !EXCEPTIONS.iter().any(is_within);
    is_absolute_path(path) && !is_system && !path.ends_with(".sock")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn only_writable_mounts_outside_the_data_folder_are_listed() {
        let volumes = [
            "cache:/cache",
            "media:/media",
            "/srv/db:/db:z",
            "/srv/db:/again",
            "/srv/conf:/conf:z,ro",
            "/run/media/usb:/usb",
            "/etc/localtime:/etc/localtime",
            "/var/run/docker.sock:/docker.sock",
        ];
        let services = json!({ "db": { "image": "db", "volumes": volumes } });
        let runtime =
            json!({ "kind": "project", "services": services, "external_volumes": ["media"] });

        let places = listed(json!({ "name": "a", "runtime": runtime, "data": {} }));

        assert_eq!(places, "/run/media/usb, /srv/db, the volume media");
    }

    #[test]
    fn folders_and_excluded_files_of_a_program_are_listed() {
        let runtime = json!({
            "kind": "program",
            "command": ["run"],
            "folder": "/srv/a",
            "confinement": { "read": ["/in"], "write": ["/out"] },
        });

        let places =
            listed(json!({ "name": "a", "runtime": runtime, "data": { "exclude": ["*.log"] } }));

        assert_eq!(places, "/out, /srv/a, the excluded files *.log");
    }

    fn listed(spec: Value) -> String {
        let spec: AgentSpec = serde_json::from_value(spec).unwrap();
        UnprotectedPlace::list(&spec.unprotected_places()).unwrap()
    }
}

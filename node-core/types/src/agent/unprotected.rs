//! Locations that an agent writes to, but that are not part of its snapshots.
//!
//! A *place* here is a storage location: a path, a volume, or a set of files. Covey warns the user
//! about unprotected places, because a restore cannot bring their files back. Some places also
//! *pin* the agent to its computer: on another computer, the same path would hold different files.

use std::{collections::BTreeSet, fmt};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::agent::{
    AgentSpec, DataSnapshot, Mount, MountClass, PlacementStrategy, Project, Runtime, SystemPath,
    runtime::is_absolute_path,
};

/// Location to which an agent may write, and that no snapshot, rollback or move includes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind", content = "name")]
pub enum UnprotectedLocation {
    /// Folder or file of the computer, as an absolute path.
    Path(String),
    /// External volume of the container engine.
    Volume(String),
    /// Files of the data folder that match this pattern of `data.exclude`.
    Excluded(String),
    /// Target of this symbolic link in the data folder, which leads out of that folder.
    Link(String),
    /// Data of this other stack, which the agent uses as its database. Only updates list it.
    Stack(String),
}

impl UnprotectedLocation {
    /// Lists places for a sentence, as in `/srv/db, the volume media`; `None` if there are none.
    #[must_use]
    pub fn list(places: &[Self]) -> Option<String> {
        if places.is_empty() {
            return None;
        }

        let phrases: Vec<String> = places.iter().map(Self::to_string).collect();
        Some(phrases.join(", "))
    }
}

impl fmt::Display for UnprotectedLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Path(path) => write!(f, "{path}"),
            Self::Volume(name) => write!(f, "the volume {name}"),
            Self::Excluded(pattern) => write!(f, "the excluded files {pattern}"),
            Self::Link(path) => write!(f, "the files behind the link {path}"),
            Self::Stack(name) => write!(f, "the data in the stack {name}"),
        }
    }
}

impl AgentSpec {
    /// Returns the unprotected places that the specification shows, sorted. Paths that an
    /// unconfined program opens by itself are not among them.
    #[must_use]
    pub fn unprotected_places(&self) -> Vec<UnprotectedLocation> {
        let mut places = if let Runtime::Project(project) = &self.runtime {
            project.places_without_snapshots(|mount| !mount.is_read_only)
        } else {
            self.host_locations()
        };
        if let Some(data) = &self.data {
            places.extend(data.exclude.iter().cloned().map(UnprotectedLocation::Excluded));
        }

        places.sort();
        places
    }

    /// Returns [`Self::unprotected_places`], plus what `snapshot` had to leave out: the targets of
    /// links that lead out of the data folder, and other disks that are mounted inside it.
    #[must_use]
    pub fn places_outside(&self, snapshot: Option<&DataSnapshot>) -> Vec<UnprotectedLocation> {
        let mut places = self.unprotected_places();
        let Some(snapshot) = snapshot else { return places };

        for path in &snapshot.outward_links {
            // Only the links of a program count. A link in a container reaches the computer only
            // through a mount, which is listed already.
            if matches!(self.runtime, Runtime::Program(_)) {
                places.push(UnprotectedLocation::Link(path.clone()));
            } else if path.starts_with('/') {
                // An absolute path in this list is not a link, but the mount point of another disk.
                let disk = UnprotectedLocation::Path(path.clone());
                if !places.contains(&disk) {
                    places.push(disk);
                }
            }
        }

        places
    }

    /// Returns the computer's paths and engine volumes that the agent writes to. Despite the return
    /// type, this includes places that snapshots do cover.
    #[must_use]
    pub fn host_locations(&self) -> Vec<UnprotectedLocation> {
        let places: BTreeSet<UnprotectedLocation> = match &self.runtime {
            Runtime::Builtin { .. } | Runtime::Endpoint { .. } => BTreeSet::new(),
            Runtime::Program(program) => {
                let granted = program.confinement.iter().flat_map(|confinement| &confinement.write);
                let paths = program
                    .folder
                    .iter()
                    .chain(granted)
                    .filter(|path| may_hold_data(path));
                paths.cloned().map(UnprotectedLocation::Path).collect()
            }
            Runtime::Project(project) => project
                .service_mounts()
                .filter_map(|mount| project.host_location(mount))
                .collect(),
        };

        places.into_iter().collect()
    }

    /// Returns the local places that keep the agent on its computer, because the same path or name
    /// has other files on another one.
    #[must_use]
    pub fn pinning_places(&self) -> Vec<UnprotectedLocation> {
        if self.placement.shared_folders {
            return Vec::new();
        }
        let Runtime::Project(project) = &self.runtime else {
            return self.host_locations();
        };

        let is_split = self.fails_over_in_part();
        project.places_without_snapshots(|mount| {
            project.is_pinning_mount(*mount)
                && (!is_split || project.portable_mounts().any(|it| it.source == mount.source))
        })
    }

    /// Returns `true` if the agent runs only on its chosen computer.
    #[must_use]
    pub fn is_pinned(&self) -> bool {
        let is_pinned_stack = self.compose_project().is_some_and(|project| {
            // A proxy may share the socket with a tool that is a home service.
            let is_needed = |socket| {
                project.home_services.is_empty() || !project.portable_suit_any_engine(socket)
            };
            let cannot_split = !project.home_services.is_empty() && !self.fails_over_in_part();
            cannot_split || project.own_engine_socket().is_some_and(is_needed)
        });

        self.placement.strategy == PlacementStrategy::Pinned
            || is_pinned_stack
            || !self.pinning_places().is_empty()
    }

    /// Lists what keeps the home services of a stack on their computer, like
    /// [`Self::pinning_causes`].
    #[must_use]
    pub fn home_causes(&self) -> Option<String> {
        let mut whole = self.clone();
        whole.placement.strategy = PlacementStrategy::Pinned;
        whole.pinning_causes()
    }

    /// Lists what keeps a stack on its computer, as in `/dev/ttyUSB0, the volume films`. Returns
    /// `None` for other agents, and for a stack that only a person's choice keeps there.
    #[must_use]
    pub fn pinning_causes(&self) -> Option<String> {
        let project = self.compose_project()?;

        let mut causes = Vec::new();
        if self.placement.strategy == PlacementStrategy::Pinned || !project.home_services.is_empty()
        {
            causes = project.computer_ties();
        }
        causes.extend(project.own_engine_socket().map(str::to_owned));
        causes.extend(self.pinning_places().iter().map(|place| project.cause_at(place)));
        causes.dedup();

        if causes.is_empty() {
            None
        } else {
            Some(causes.join(", "))
        }
    }
}

impl Project {
    /// Returns `true` if a mount leads to files that only the home computer has.
    #[must_use]
    pub fn is_pinning_mount(&self, mount: Mount<'_>) -> bool {
        // A path without a stored class is `StaysHere` merely by default. It pins the agent only if
        // the agent can write to it.
        let is_classified = self.mounts.contains_key(mount.source);
        self.mount_class(mount.source) == MountClass::StaysHere
            && (is_classified || !mount.is_read_only)
    }

    /// Describes a place that pins the project. Any computer may have a network share, so there the
    /// cause is that nobody has allowed a second computer to write to it.
    fn cause_at(&self, place: &UnprotectedLocation) -> String {
        let share = self.mounts.iter().find_map(|(source, record)| {
            let is_written = self.path_or_volume(source) == *place && self.writes_to(source);
            record.share.as_ref().filter(|_| is_written)
        });

        match share {
            Some(share) => format!("your consent to write to the network share {share}"),
            None => place.to_string(),
        }
    }

    /// Returns the path or engine volume that a service can write to through `mount`. Returns
    /// `None` for a read-only mount, a system path, or one of the project's own data volumes.
    #[must_use]
    pub fn host_location(&self, mount: Mount<'_>) -> Option<UnprotectedLocation> {
        let belongs_to_computer = match self.mount_class(mount.source) {
            MountClass::Data => {
                mount.source.starts_with('/') || self.external_volumes.contains(mount.source)
            }
            MountClass::NetworkShare | MountClass::StaysHere => true,
            MountClass::System | MountClass::Shared => false,
        };

        if belongs_to_computer && !mount.is_read_only {
            Some(self.path_or_volume(mount.source))
        } else {
            None
        }
    }

    /// Returns the sorted places of all mounts without snapshots, that is, of the classes
    /// `NetworkShare` and `StaysHere`. Only mounts that `select` accepts are considered.
    pub fn places_without_snapshots(
        &self,
        select: impl Fn(&Mount<'_>) -> bool,
    ) -> Vec<UnprotectedLocation> {
        let mut places = BTreeSet::new();
        for mount in self.service_mounts().filter(select) {
            let class = self.mount_class(mount.source);
            if matches!(class, MountClass::NetworkShare | MountClass::StaysHere) {
                places.insert(self.path_or_volume(mount.source));
            }
        }

        places.into_iter().collect()
    }

    /// Returns the place of the mount with this `source`.
    #[must_use]
    pub fn path_or_volume(&self, source: &str) -> UnprotectedLocation {
        if source.starts_with('/') {
            UnprotectedLocation::Path(source.to_owned())
        } else {
            UnprotectedLocation::Volume(self.engine_source(source).to_owned())
        }
    }
}

/// Returns `true` for an absolute path, unless it is a socket or belongs to the running system.
#[must_use]
pub fn may_hold_data(path: &str) -> bool {
    // A program may well keep its files in a temporary folder.
    is_absolute_path(path)
        && (SystemPath::of(path).is_none() || matches!(path, "/dev/shm" | "/tmp"))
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
    fn writable_share_pins_for_lack_of_consent() {
        let runtime = json!({
            "kind": "project",
            "compose_name": "books",
            "services": { "app": { "image": "app", "volumes": ["/books:/books", "/own:/own"] } },
            "mounts": {
                "/books": { "class": "stays_here", "share": "nas:/books" },
                "/own": { "class": "stays_here" },
            },
        });
        let spec: AgentSpec =
            serde_json::from_value(json!({ "name": "books", "runtime": runtime })).unwrap();

        let causes = spec.pinning_causes().unwrap();

        assert_eq!(causes, "your consent to write to the network share nas:/books, /own");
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
        UnprotectedLocation::list(&spec.unprotected_places()).unwrap()
    }
}

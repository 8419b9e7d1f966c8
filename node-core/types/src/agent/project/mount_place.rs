//! How a stack's mounts restrict where it can run, and how that is explained to the user.
//!
//! The paths and volumes in a compose file (the *sources* of its mounts) refer to one computer, the
//! stack's *home*. Covey examines them there when it makes a *plan* for the stack, and gives each a
//! [`MountClass`]. This module tells when a stack has to run at home, and which disks and network
//! shares a computer needs to run it.

use std::{collections::BTreeMap, fmt};

use super::{MountClass, MountReason, MountRecord, Project, SharedFolder, SystemPath};
use crate::{
    agent::{AgentSpec, Requirement, Runtime},
    ids::NodeId,
};

impl AgentSpec {
    /// Makes `node` the stack's home, both for its mounts and for the path of its compose file.
    pub fn set_home(&mut self, node: NodeId) {
        let Runtime::Project(project) = &mut self.runtime else {
            return;
        };
        project.home = Some(node);
        if let Some(document) = &mut project.document {
            document.node = Some(node);
        }
    }

    /// Returns the home computer if the agent's next start must happen there, along with the source
    /// that makes this necessary. `previous` is the specification before an edit, or `None` for a
    /// new agent. See [`Project::source_needing_home`].
    #[must_use]
    pub fn needed_home(&self, previous: Option<&Self>) -> Option<(NodeId, String)> {
        let Runtime::Project(new) = &self.runtime else {
            return None;
        };

        // A new stack is compared with an empty one, so that all its mounts count as added.
        let empty = Project::default();
        let old = match previous.map(|spec| &spec.runtime) {
            Some(Runtime::Project(old)) => old,
            _ => &empty,
        };

        let home = old.home_of_mounts().or(new.home_of_mounts())?;
        let source = new.source_needing_home(old)?;
        Some((home, source.to_owned()))
    }
}

impl Project {
    /// Returns the home computer, if a mount has its files on a disk there. Without such a mount,
    /// the home may change freely.
    #[must_use]
    pub fn home_of_mounts(&self) -> Option<NodeId> {
        let uses_home_disk = self.mounts.keys().any(|source| self.is_on_home_disk(source));
        if uses_home_disk { self.home } else { None }
    }

    /// Copies the home, the mount classes and the settings of external networks from `previous`,
    /// except where a plan has already set them for this version.
    pub fn inherit_mounts(&mut self, previous: &Self) {
        self.home = self.home.or(previous.home);
        self.inherit_external_networks(previous);

        for (source, old_record) in &previous.mounts {
            let is_mounted = self.service_mounts().any(|mount| mount.source == source);
            let new_record = self.mounts.get(source);
            let is_undecided =
                new_record.is_none_or(|record| record.reason == MountReason::Unexamined);

            if is_mounted && is_undecided {
                let record = old_record.with_share_of(new_record);
                self.mounts.insert(source.clone(), record);
            }
        }
    }

    fn inherit_external_networks(&mut self, previous: &Self) {
        let names = self.external_network_names();
        for (name, network) in &previous.external_networks {
            self.external_networks
                .entry(name.clone())
                .or_insert_with(|| network.clone());
        }
        self.external_networks.retain(|name, _| names.contains(name));
    }

    /// Returns a source that requires the edit from `previous` to be made on the home computer.
    ///
    /// An added mount brings in files from the home's disk, and a removed one leaves its files
    /// behind there. A mount that moves into, out of or within the data folder does likewise. Such
    /// an edit is safe only while the home has the newest data.
    #[must_use]
    pub fn source_needing_home<'a>(&'a self, previous: &'a Self) -> Option<&'a str> {
        let old_sources = previous.mount_sources();
        let new_sources = self.mount_sources();

        for &source in old_sources.union(&new_sources) {
            let is_added = !old_sources.contains(source);
            let is_removed = !new_sources.contains(source);

            let needs_home = if is_added {
                self.is_on_home_disk(source)
            } else if is_removed {
                previous.is_on_home_disk(source) && previous.writes_to(source)
            } else {
                previous.data_path(source) != self.data_path(source)
            };
            if needs_home {
                return Some(source);
            }
        }

        // A former home service would otherwise start wherever the stack is, without its library.
        let released = previous.home_services.difference(&self.home_services);
        released
            .filter_map(|name| self.services.get(name))
            .flat_map(|service| service.volume_sources())
            .find(|source| self.mount_class(source) == MountClass::StaysHere)
    }

    /// Returns `true` if a plan has found the files of a source on a local disk.
    fn is_on_home_disk(&self, source: &str) -> bool {
        self.mounts.get(source).is_some_and(|record| {
            matches!(record.class, MountClass::Data | MountClass::StaysHere)
                && record.reason != MountReason::Unexamined
                && record.share.is_none()
        })
    }

    /// Returns the disks and network shares that a computer must have mounted to run the stack.
    #[must_use]
    pub fn mount_requirements(&self) -> Vec<Requirement> {
        self.mount_sources()
            .into_iter()
            .filter_map(|source| self.mount_requirement(source))
            .collect()
    }

    fn mount_requirement(&self, source: &str) -> Option<Requirement> {
        // Data mounts are copied to wherever the stack runs, and every computer has its own system
        // paths, so neither requires anything.
        let record = self.mounts.get(source)?;
        if matches!(record.class, MountClass::Data | MountClass::System) {
            return None;
        }

        let Some(address) = record.share.clone() else {
            let point = record.disk.clone()?;
            let only_on = if matches!(record.class, MountClass::StaysHere | MountClass::Shared) {
                self.home
            } else {
                None
            };
            return Some(Requirement::Disk { point, only_on });
        };

        let engine_source = self.engine_source(source).to_owned();
        if engine_source.starts_with('/') {
            Some(Requirement::Share { path: engine_source, address })
        } else {
            let is_created = record.driver_options.is_some();
            Some(Requirement::ShareVolume { name: engine_source, address, is_created })
        }
    }

    /// Returns `true` if a service mounts a source where Compose puts its `secrets`.
    #[must_use]
    pub fn is_secret_file(&self, source: &str) -> bool {
        self.service_mounts()
            .any(|mount| mount.source == source && mount.target.starts_with("/run/secrets/"))
    }

    /// Returns the class under which people see a source. A socket that keeps the stack on its
    /// computer is listed with the other mounts that do.
    #[must_use]
    pub fn shown_class(&self, source: &str) -> MountClass {
        if self
            .mounts
            .get(source)
            .is_some_and(|record| record.reason == MountReason::OwnEngine)
        {
            MountClass::StaysHere
        } else {
            self.mount_class(source)
        }
    }

    /// Returns the reason for the class of a source, as a phrase for people.
    #[must_use]
    pub fn mount_reason(&self, source: &str) -> String {
        let record = self.mounts.get(source).cloned().unwrap_or_default();
        let class = self.mount_class(source);
        if class == MountClass::System {
            return system_reason(source, &record.reason).to_owned();
        }
        if let Some(SharedFolder { stack, .. }) = &record.owner {
            return format!("data of {stack}; both stacks run on the same computer");
        }

        if let Some(share) = &record.share {
            let consequence = match (class, self.writes_to(source)) {
                (MountClass::NetworkShare, false) => "the stack runs on any computer that has it",
                (MountClass::NetworkShare, true) => {
                    "you allowed failover, so two computers may write there if the network splits"
                }
                (_, true) => {
                    "failover is off, because two computers could write there if the network splits"
                }
                (_, false) => "failover is off",
            };
            return format!("on the network share {share}; {consequence}");
        }

        let (root, _) = self.data_root_of(source);
        if class == MountClass::Data && self.is_secret_file(source) {
            "a secret file; snapshots hold it unencrypted".to_owned()
        } else if root != source {
            format!("part of {root}")
        } else if record.reason == MountReason::Unexamined && class == MountClass::Data {
            "a volume of this stack".to_owned()
        } else if record.reason == MountReason::Own && !self.writes_to(source) {
            "read-only, so Covey never changes it".to_owned()
        } else {
            record.reason.to_string()
        }
    }
}

impl MountRecord {
    /// Returns the classes that a person can ask for. A plan checks whether the files permit them.
    #[must_use]
    pub fn class_choices(&self, source: &str) -> Vec<MountClass> {
        if SystemPath::is_engine_socket(source) {
            return vec![MountClass::StaysHere, MountClass::System];
        }

        let is_remote = self.share.is_some() || matches!(self.reason, MountReason::Driver(_));
        match self.class {
            MountClass::System => vec![MountClass::System],
            MountClass::Shared => vec![MountClass::Shared, MountClass::StaysHere],
            MountClass::StaysHere if matches!(self.reason, MountReason::UsedBy(_)) => {
                vec![MountClass::Data, MountClass::Shared, MountClass::StaysHere]
            }
            MountClass::Data | MountClass::StaysHere if !is_remote => {
                vec![MountClass::Data, MountClass::StaysHere]
            }
            MountClass::Data | MountClass::NetworkShare | MountClass::StaysHere => {
                vec![MountClass::NetworkShare, MountClass::StaysHere]
            }
        }
    }

    /// Returns a copy of this record with the share's address and `driver_opts` taken from
    /// `from_compose`, the record that the compose file yields. Nothing changes unless both records
    /// describe a network share.
    #[must_use]
    pub fn with_share_of(&self, from_compose: Option<&Self>) -> Self {
        let mut record = self.clone();
        if let Some(from_compose) = from_compose
            && from_compose.share.is_some()
            && self.share.is_some()
        {
            record.share.clone_from(&from_compose.share);
            record.driver_options.clone_from(&from_compose.driver_options);
        }
        record
    }

    /// Returns the address of the NFS or SMB share in the `driver_opts` of a volume.
    #[must_use]
    pub fn share_in(options: &BTreeMap<String, String>) -> Option<String> {
        let kind = options.get("type")?.as_str();
        if !matches!(kind, "nfs" | "nfs4" | "cifs" | "smb3") {
            return None;
        }

        // With `o: bind`, the type is ignored and the volume is just a local folder.
        let settings = options.get("o").map_or("", String::as_str);
        if settings.split(',').any(|setting| setting.ends_with("bind")) {
            return None;
        }

        // A device such as `:/export` leaves the name of the server to the setting `addr`.
        let device = options.get("device")?.trim_end_matches('/');
        let server = settings
            .split(',')
            .find_map(|setting| setting.trim().strip_prefix("addr="));
        match server {
            Some(server) if device.starts_with(':') => Some(format!("{server}{device}")),
            _ => Some(device.to_owned()),
        }
    }
}

impl fmt::Display for MountReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unexamined => f.write_str("not checked on the computer that has the files"),
            Self::Chosen => f.write_str("your choice"),
            Self::Own => f.write_str("this stack's own files"),
            Self::Share => f.write_str("on a network share"),
            Self::TooLarge => f.write_str("too large for the space that snapshots have here"),
            Self::TooManyFiles => f.write_str("too many files to count"),
            Self::UsedBy(names) => write!(f, "also used by {}", names.join(", ")),
            Self::HomeFolder => f.write_str("a home folder"),
            Self::WholeDisk => f.write_str("a whole disk"),
            Self::OtherDisk(point) => write!(f, "another disk is mounted inside it, at {point}"),
            Self::CoveyFolder => f.write_str("overlaps Covey's own folder"),
            Self::Driver(name) => write!(f, "stored by {name}, not in an ordinary folder"),
            Self::System | Self::OwnEngine => f.write_str("part of the system"),
        }
    }
}

fn system_reason(source: &str, reason: &MountReason) -> &'static str {
    if SystemPath::is_engine_socket(source) {
        return if *reason == MountReason::OwnEngine {
            "controls Docker on this computer: root access, even with :ro"
        } else {
            "controls Docker wherever the stack runs: root access, even with :ro"
        };
    }

    match SystemPath::of(source) {
        Some(SystemPath::Common) => "each computer has its own",
        Some(SystemPath::Engine) => "controls Docker: root access to this computer, even with :ro",
        Some(SystemPath::Computer) | None => "the stack watches or controls this computer",
    }
}

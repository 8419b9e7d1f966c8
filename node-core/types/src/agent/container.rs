//! Containers as agents, and their validation.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::agent::{PartitionClass, SpecError, Stdio, image::is_digest};

/// Container, run by the engine of the node: Docker or Podman.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Container {
    /// Name of the image, such as `postgres:16`; an engine without the image pulls it.
    pub image: String,
    /// Arguments that replace the default arguments of the image. `${PORT}` stands for the number
    /// of the agent's first port in the container, `${PORT_WEB}` for that of its port `web`.
    #[serde(default)]
    pub command: Vec<String>,
    /// Environment variables in addition to those of the image; their values may contain `${PORT}`,
    /// too.
    #[serde(default)]
    pub env: BTreeMap<String, String>,
    /// Volumes of the engine (`NAME:/PATH`) and folders of the node (`/FOLDER:/PATH`), with `:ro` if
    /// they are read-only.
    #[serde(default)]
    pub volumes: Vec<String>,
    /// Always `log`: containers accept no messages.
    #[serde(default)]
    pub stdio: Stdio,
    /// Program and first arguments that replace the entry point of the image; the default arguments
    /// of the image are then dropped, too. If empty, the image's entry point is used.
    #[serde(default)]
    pub entrypoint: Vec<String>,
    /// Host names under which the container reaches the TCP ports of all agents, such as `db` for
    /// `db:5432`. The names of the agents in `depends_on` work in the same way.
    #[serde(default)]
    #[ts(as = "Option<Vec<String>>", optional)]
    pub hosts: Vec<String>,
    /// User that runs the program, as in `1000:1000`; `None`: the one of the image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub user: Option<String>,
    /// Absolute path of the working folder in the container; `None`: the one of the image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub folder: Option<String>,
    /// Digest that fixes the image on all computers, as `sha256:` and 64 hexadecimal digits. The
    /// node of the agent's owner adds it after the first start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub digest: Option<String>,
}

/// Options of a volume: its access, and its label on systems that label files (`z` for a shared
/// volume, `Z` for a private one).
const VOLUME_OPTIONS: [&str; 4] = ["ro", "rw", "z", "Z"];

impl Container {
    /// Validates the container of an agent of this class.
    pub(super) fn check(&self, class: PartitionClass) -> Result<(), SpecError> {
        if class == PartitionClass::Exclusive {
            let needs = "a program: a container engine may end a container later than its lease";
            return Err(SpecError::Needs { field: "class exclusive", needs });
        }
        if !is_image(&self.image) {
            let needs = "the name of an image, such as postgres:16";
            return Err(SpecError::Needs { field: "runtime.image", needs });
        }
        if self.digest.as_deref().is_some_and(|digest| !is_digest(digest)) {
            let needs = "sha256: and 64 hexadecimal digits";
            return Err(SpecError::Needs { field: "runtime.digest", needs });
        }
        if self.stdio != Stdio::Log {
            let needs = "the value log: containers accept no messages";
            return Err(SpecError::Needs { field: "runtime.stdio", needs });
        }
        let is_host_char = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
        if self.hosts.iter().any(|host| host.is_empty() || !host.chars().all(is_host_char)) {
            let needs = "host names of letters, digits, `.`, `_` and `-`";
            return Err(SpecError::Needs { field: "runtime.hosts", needs });
        }
        if self.folder.as_ref().is_some_and(|folder| !folder.starts_with('/')) {
            return Err(SpecError::Needs { field: "runtime.folder", needs: "an absolute path" });
        }
        match self.volumes.iter().find(|volume| !is_volume(volume)) {
            Some(volume) => Err(SpecError::Volume { volume: volume.clone() }),
            None => Ok(()),
        }
    }

    /// Returns the folders and files of the node that the container uses.
    pub fn node_paths(&self) -> impl Iterator<Item = &str> {
        let sources = self.volumes.iter().filter_map(|volume| volume.split(':').next());
        sources.filter(|source| source.starts_with('/'))
    }
}

pub(super) fn is_image(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "._-/:@".contains(c))
}

pub(super) fn is_volume(text: &str) -> bool {
    let parts: Vec<&str> = text.split(':').collect();
    let (source, target, options) = match *parts {
        [source, target] => (source, target, "rw"),
        [source, target, options] => (source, target, options),
        _ => return false,
    };
    let is_name = source.starts_with(|c: char| c.is_ascii_alphanumeric())
        && source.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c));
    (is_name || source.starts_with('/'))
        && target.starts_with('/')
        && options.split(',').all(|option| VOLUME_OPTIONS.contains(&option))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn volumes_are_those_of_the_engine_and_absolute_folders() {
        let check = |volume: &str| {
            let volumes = vec![volume.to_owned()];
            let image = "postgres:16".to_owned();
            let container = Container { image, volumes, ..Container::default() };
            container.check(PartitionClass::AnyPartition)
        };

        for volume in ["data:/data", "/srv/site:/www:ro", "/srv:/srv:rw,Z"] {
            assert_eq!(check(volume), Ok(()), "{volume}");
        }
        for volume in ["data", "./data:/data", "~/data:/data", "data:data", "a:/b:nocopy", ""] {
            assert_eq!(check(volume), Err(SpecError::Volume { volume: volume.to_owned() }));
        }
    }

    #[test]
    fn container_needs_an_image_and_accepts_no_messages() {
        let invalid_field =
            |container: Container| match container.check(PartitionClass::AnyPartition) {
                Err(SpecError::Needs { field: invalid_field, .. }) => Some(invalid_field),
                _ => None,
            };
        let image = "ghcr.io/owner/name@sha256:12ab".to_owned();

        assert_eq!(invalid_field(Container { image: image.clone(), ..Container::default() }), None);
        assert_eq!(invalid_field(Container::default()), Some("runtime.image"));
        let hosts = vec!["db:10.0.0.1".to_owned()];
        let address = Container { image: image.clone(), hosts, ..Container::default() };
        assert_eq!(invalid_field(address), Some("runtime.hosts"));
        let folder = Some("app".to_owned());
        let relative = Container { image: image.clone(), folder, ..Container::default() };
        assert_eq!(invalid_field(relative), Some("runtime.folder"));
        let messages = Container { image, stdio: Stdio::JsonRpc, ..Container::default() };
        assert_eq!(invalid_field(messages), Some("runtime.stdio"));
    }
}

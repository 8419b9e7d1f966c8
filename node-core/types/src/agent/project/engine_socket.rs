//! Decides whether a stack that mounts the socket of the container engine may fail over.
//!
//! After a failover, the socket is that of another computer. A reverse proxy or a dashboard then
//! finds the stacks that have come along, as it should. A tool that manages containers would act on
//! those of the wrong computer, so it stays.

use super::{Mount, MountReason, Project, ProjectService};
use crate::agent::image::ImageName;

/// Parts of the names of images that manage or monitor one computer.
const COMPUTER_TOOLS: [&str; 16] = [
    "all-in-one",
    "arcane",
    "autoheal",
    "beszel",
    "cadvisor",
    "diun",
    "dockge",
    "dozzle",
    "glances",
    "komodo",
    "netdata",
    "portainer",
    "watchtower",
    "whats-up-docker",
    "wud",
    "yacht",
];

/// Parts of the names of images that use the socket to find the containers beside them.
const CONTAINER_READERS: [&str; 14] = [
    "acme-companion",
    "authentik",
    "caddy",
    "crowdsec",
    "docker-gen",
    "flame",
    "glance",
    "homarr",
    "homepage",
    "nginx-proxy",
    "socket-proxy",
    "swag",
    "traefik",
    "uptime-kuma",
];

impl Project {
    /// Returns `true` if the project may use the socket at `source` of whichever computer runs it,
    /// unless a person chooses otherwise.
    #[must_use]
    pub fn suits_any_engine(&self, source: &str) -> bool {
        self.services.values().all(|service| service.suits_any_engine(source))
    }

    /// Like [`Self::suits_any_engine`], without the home services.
    pub(in crate::agent) fn portable_suit_any_engine(&self, source: &str) -> bool {
        self.portable_services()
            .all(|(_, service)| service.suits_any_engine(source))
    }

    /// Returns the socket for whose sake the project stays on its computer.
    #[must_use]
    pub fn own_engine_socket(&self) -> Option<&str> {
        let mut mounts = self.mounts.iter();
        let (source, _) = mounts.find(|(_, record)| record.reason == MountReason::OwnEngine)?;
        Some(source)
    }
}

impl ProjectService {
    /// Returns `true` if the name of the image, without registry and tag, contains one of `parts`.
    #[must_use]
    pub fn has_image_like(&self, parts: &[&str]) -> bool {
        let name = ImageName::parse(&self.image).path;
        parts.iter().any(|part| name.contains(part))
    }

    /// Returns `true` unless the service needs the socket at `source` to be that of one computer.
    #[must_use]
    pub fn suits_any_engine(&self, source: &str) -> bool {
        let mut mounts = self.volumes.iter().map(|text| Mount::parse(text));
        let Some(socket) = mounts.find(|mount| mount.source == source) else {
            return true;
        };

        // A service that opens the socket through its group would be locked out elsewhere, because
        // each computer gives that group another number.
        if self.has_image_like(&COMPUTER_TOOLS) || !self.privileges.group_add.is_empty() {
            return false;
        }

        // `:ro` restricts nothing on a socket, but shows what the author of the file expects.
        self.has_image_like(&CONTAINER_READERS) || socket.is_read_only
    }
}

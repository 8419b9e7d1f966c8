//! Roles of services in a household, as far as the names of their images tell.
//!
//! A wrong guess costs little: the roles only order stacks, or make Covey more careful.

use super::{MountClass, Project, ProjectService};

/// Parts of the names of images that are reverse proxies, or tunnels that serve as one.
const PROXY_IMAGES: [&str; 7] =
    ["caddy", "cloudflared", "haproxy", "nginx-proxy", "npmplus", "swag", "traefik"];
/// Parts of the names of images that are DNS servers.
const DNS_IMAGES: [&str; 6] = ["adguard", "blocky", "dns-server", "dnsmasq", "pihole", "unbound"];
/// Parts of the names of images that are databases.
const DATABASE_IMAGES: [&str; 6] = ["mariadb", "mongo", "mysql", "postgres", "redis", "valkey"];
/// Parts of the names of images that log in to a tunnel or a VPN with a fixed identity.
const TUNNEL_IMAGES: [&str; 9] = [
    "cloudflared",
    "fosrl/newt",
    "gluetun",
    "netbird",
    "openvpn",
    "tailscale",
    "wg-easy",
    "wireguard",
    "zerotier",
];

impl ProjectService {
    /// Returns `true` for a known reverse proxy.
    #[must_use]
    pub fn is_proxy(&self) -> bool {
        self.has_image_like(&PROXY_IMAGES)
    }

    /// Returns `true` for a known DNS server.
    #[must_use]
    pub fn is_dns_server(&self) -> bool {
        self.has_image_like(&DNS_IMAGES)
    }

    /// Returns `true` for a known database.
    #[must_use]
    pub fn is_database(&self) -> bool {
        self.has_image_like(&DATABASE_IMAGES)
    }
}

impl Project {
    /// Names something that two running copies of the project must not use at the same time: the
    /// identity of a tunnel, or a network share that it writes to.
    #[must_use]
    pub fn single_use_resource(&self) -> Option<String> {
        let mut services = self.portable_services();
        if let Some((name, _)) = services.find(|(_, it)| it.has_image_like(&TUNNEL_IMAGES)) {
            return Some(format!("the tunnel of the service {name}"));
        }

        let share = self.portable_mounts().find(|mount| {
            !mount.is_read_only && self.mount_class(mount.source) == MountClass::NetworkShare
        })?;
        Some(format!("the network share at {}", self.path_or_volume(share.source)))
    }
}

//! Ports of services.

use std::ops::RangeInclusive;

use super::values::{parse_value, text};
use crate::yaml::Yaml;

/// Port of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ServicePort {
    /// Number in the container.
    pub(super) number: u16,
    /// Number on the computer that runs Compose.
    pub(super) published: Option<u16>,
    pub(super) speaks_http: bool,
    /// `true` if other services connect to the port.
    pub(super) is_shared: bool,
}

/// Ports that speak HTTP unless the file states otherwise: those of common web servers.
const HTTP_PORTS: [RangeInclusive<u16>; 7] =
    [80..=80, 3000..=3001, 4000..=4000, 5000..=5001, 8000..=8099, 8888..=8888, 9090..=9093];

/// Default ports of well-known images, for services that declare no port. The key is a prefix of
/// the image name after its last `/`.
const IMAGE_PORTS: [(&str, u16); 10] = [
    ("postg", 5432),
    ("pgvector", 5432),
    ("mysql", 3306),
    ("mariadb", 3306),
    ("redis", 6379),
    ("valkey", 6379),
    ("mongo", 27017),
    ("rabbitmq", 5672),
    ("memcached", 11211),
    ("elasticsearch", 9200),
];

impl ServicePort {
    fn new(number: u16, published: Option<u16>) -> Self {
        let speaks_http = HTTP_PORTS.iter().any(|range| range.contains(&number));
        Self { number, published, speaks_http, is_shared: false }
    }

    /// Returns a port that only other services use.
    pub(super) fn shared(number: u16) -> Self {
        Self { is_shared: true, ..Self::new(number, None) }
    }
}

/// Returns the port at which the programs of an image usually listen.
pub(super) fn default_port(image: &str) -> Option<u16> {
    let name = image.rsplit('/').next()?;
    IMAGE_PORTS.iter().find(|(prefix, _)| name.starts_with(*prefix)).map(|(_, port)| *port)
}

/// Reads an entry of `ports` or `expose`; a range has several ports. `None` for UDP.
pub(super) fn read(value: &Yaml) -> Result<Option<Vec<ServicePort>>, String> {
    let protocol = value.get("protocol").and_then(Yaml::text);
    if let Some(target) = value.get("target") {
        let published = value.get("published").and_then(Yaml::text).filter(|text| !text.is_empty());
        // Given a range, Compose publishes any free port of it; assume the first.
        let first_port = |text| {
            parse_range(text).map(|ports| *ports.start()).ok_or_else(|| invalid_port_error(text))
        };
        let mut port =
            ServicePort::new(parse_value(target)?, published.map(first_port).transpose()?);
        if let Some(app_protocol) = value.get("app_protocol").and_then(Yaml::text) {
            port.speaks_http = app_protocol == "http";
        }
        return Ok((protocol != Some("udp")).then(|| vec![port]));
    }
    let text = text(value)?;
    let (address, protocol) = text.split_once('/').unwrap_or((text, "tcp"));
    let (host, number) = address.rsplit_once(':').unwrap_or(("", address));
    // The short syntax is `[address:]published:number`; skip the address.
    let published = host.rsplit_once(':').map_or(host, |(_, port)| port);
    let published: Vec<u16> = parse_range(published).into_iter().flatten().collect();
    let numbers = parse_range(number).ok_or_else(|| invalid_port_error(text))?;
    let ports = numbers
        .zip(0..)
        .map(|(number, index)| ServicePort::new(number, published.get(index).copied()));
    Ok((protocol != "udp").then(|| ports.collect()))
}

/// Returns the address at which Compose publishes a port, if the file states one.
pub(super) fn address(value: &Yaml) -> Option<&str> {
    let from_short_syntax =
        || value.text()?.rsplit_once(':')?.0.rsplit_once(':').map(|(address, _)| address);
    value.get("host_ip").and_then(Yaml::text).or_else(from_short_syntax)
}

fn invalid_port_error(text: &str) -> String {
    format!("{text:?} is no port such as 8080:80")
}

fn parse_range(text: &str) -> Option<RangeInclusive<u16>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    Some(first.parse().ok()?..=last.parse().ok()?)
}

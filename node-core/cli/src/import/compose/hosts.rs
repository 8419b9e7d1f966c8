//! Names of services, and their use in addresses.

use crate::import::yaml::Yaml;

/// Parts of variables whose value is the name of a host.
const HOST_VARIABLES: [&str; 3] = ["HOST", "SERVER", "ADDR"];

/// Returns the names under which other services know a service: its own, that of its container, and
/// its aliases in networks and links. Containers of agents accept no other characters in them.
pub(super) fn names_of(root: &Yaml, name: &str, service: &Yaml) -> Vec<String> {
    let networks = service.get("networks").into_iter().flat_map(Yaml::pairs);
    let aliases = networks.filter_map(|(_, network)| network.get("aliases")).flat_map(Yaml::items);
    let stated = service.get("container_name").into_iter().chain(aliases).filter_map(Yaml::text);
    let services = root.get("services").into_iter().flat_map(Yaml::pairs);
    let linked = services.flat_map(|(_, client)| links(client));
    let linked = linked.filter(|(on, _)| *on == name).map(|(_, alias)| alias);
    let is_part = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let names = [name].into_iter().chain(stated).chain(linked);
    names.filter(|name| !name.is_empty() && name.chars().all(is_part)).map(str::to_owned).collect()
}

/// Iterates over the `links` of a service: the other services, and their names there.
pub(super) fn links(service: &Yaml) -> impl Iterator<Item = (&str, &str)> {
    let entries = service.get("links").into_iter().flat_map(Yaml::items).filter_map(Yaml::text);
    entries.map(|entry| entry.split_once(':').unwrap_or((entry, entry)))
}

/// Finds the addresses in `text` whose host is `host`: in URLs, before a port number, and as the
/// whole value of a variable for a host. Returns the port of each, if stated.
pub(super) fn ports_of(host: &str, (variable, text): (&str, &str)) -> Vec<Option<u16>> {
    let variable = variable.to_ascii_uppercase();
    let found = text.match_indices(host).filter_map(|(start, _)| {
        let before = text.get(..start)?;
        let after = text.get(start + host.len()..)?;
        let port = after.strip_prefix(':').and_then(leading_port);
        let is_url = before.ends_with("//") || before.ends_with('@') && before.contains("://");
        let ends = after.is_empty() || after.starts_with([':', '/', '?', ',']);
        let begins = before.is_empty() || before.ends_with([',', '=', ' ', '(']);
        let is_value = text == host && HOST_VARIABLES.iter().any(|part| variable.contains(part));
        let is_host = is_url && ends || begins && port.is_some() || is_value;
        is_host.then(|| port.or_else(|| before.ends_with("http://").then_some(80)))
    });
    found.collect()
}

/// Returns the port at the beginning of a text. Smaller numbers follow a colon as versions.
fn leading_port(text: &str) -> Option<u16> {
    let end = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    let is_over =
        !text.get(end..)?.starts_with(|c: char| c.is_alphanumeric() || c == '.' || c == '-');
    text.get(..end)?.parse().ok().filter(|port| is_over && *port >= 80)
}

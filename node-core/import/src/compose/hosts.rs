//! Host names of services, and the search for addresses that use them.

use crate::yaml::Yaml;

/// Substrings that mark an environment variable as holding a host name.
const HOST_VARIABLES: [&str; 3] = ["HOST", "SERVER", "ADDR"];

/// Returns the host names of a service: its name, its container name, and its aliases in networks
/// and links. Omits names with characters that the containers of agents do not accept.
pub(super) fn names_of(root: &Yaml, name: &str, service: &Yaml) -> Vec<String> {
    let networks = service.get("networks").into_iter().flat_map(Yaml::pairs);
    let aliases = networks.filter_map(|(_, network)| network.get("aliases")).flat_map(Yaml::items);
    let declared_names =
        service.get("container_name").into_iter().chain(aliases).filter_map(Yaml::text);
    let services = root.get("services").into_iter().flat_map(Yaml::pairs);
    let link_aliases = services.flat_map(|(_, client)| links(client));
    let link_aliases = link_aliases.filter(|(target, _)| *target == name).map(|(_, alias)| alias);
    let is_valid_char = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let names = [name].into_iter().chain(declared_names).chain(link_aliases);
    names
        .filter(|name| !name.is_empty() && name.chars().all(is_valid_char))
        .map(str::to_owned)
        .collect()
}

/// Iterates over the `links` of a service, as `(linked service, alias)`.
pub(super) fn links(service: &Yaml) -> impl Iterator<Item = (&str, &str)> {
    let entries = service.get("links").into_iter().flat_map(Yaml::items).filter_map(Yaml::text);
    entries.map(|entry| entry.split_once(':').unwrap_or((entry, entry)))
}

/// Finds the addresses in `text` whose host is `host`, and returns the port of each, if it has one.
///
/// `host` counts as an address in a URL, before a port number, and as the whole value of a
/// `variable` whose name matches `HOST_VARIABLES`.
pub(super) fn ports_of(host: &str, (variable, text): (&str, &str)) -> Vec<Option<u16>> {
    let variable = variable.to_ascii_uppercase();
    let ports = text.match_indices(host).filter_map(|(start, _)| {
        let before = text.get(..start)?;
        let after = text.get(start + host.len()..)?;
        let port = after.strip_prefix(':').and_then(leading_port);
        let is_url = before.ends_with("//") || before.ends_with('@') && before.contains("://");
        let ends_word = after.is_empty() || after.starts_with([':', '/', '?', ',']);
        let begins_word = before.is_empty() || before.ends_with([',', '=', ' ', '(']);
        let is_whole_value =
            text == host && HOST_VARIABLES.iter().any(|part| variable.contains(part));
        let is_host = is_url && ends_word || begins_word && port.is_some() || is_whole_value;
        is_host.then(|| port.or_else(|| before.ends_with("http://").then_some(80)))
    });
    ports.collect()
}

/// Returns the port number at the beginning of `text`. A number below 80 is taken for a version, as
/// in `postgres:16`.
fn leading_port(text: &str) -> Option<u16> {
    let end = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    let ends_word =
        !text.get(end..)?.starts_with(|c: char| c.is_alphanumeric() || c == '.' || c == '-');
    text.get(..end)?.parse().ok().filter(|port| ends_word && *port >= 80)
}

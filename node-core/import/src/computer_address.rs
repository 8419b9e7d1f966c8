//! Search of a stack's settings for the address of the computer that it runs on.
//!
//! A proxy that forwards to `192.168.1.20:8081` fails over like any stack, and then forwards to a
//! computer that is off. The plan therefore names each variable, command, label and small mounted
//! configuration file that has such an address. The node calls this when it completes a plan.

use std::{
    collections::VecDeque,
    fs,
    net::IpAddr,
    path::{Path, PathBuf},
};

use covey_types::agent::{ProjectService, SystemPath};

use crate::plan::{ImportNoteKind, ImportNotes, ImportedAgent, ImportedSecret};

/// Extensions of configuration files. Logs and databases mention the address without using it.
const EXTENSIONS: [&str; 12] =
    ["caddy", "cfg", "conf", "config", "env", "ini", "json", "php", "toml", "xml", "yaml", "yml"];
/// Maximum size of a searched file in bytes. Files that people write are much smaller.
const MAX_FILE_LEN: u64 = 256 << 10;
/// Number of entries of a mount that are examined, those nearest to its top first. A mount may be a
/// library on a slow disk, and the plan must not wait for it.
const MAX_ENTRIES: usize = 500;
/// Number of places that a note lists.
const MAX_LISTED: usize = 5;

impl ImportedAgent {
    /// Returns notes on the places where the services of a stack use one of `addresses`. This reads
    /// the mounted files, so it blocks, and is right only on the computer that has those files.
    #[must_use]
    pub fn address_notes(&self, addresses: &[IpAddr]) -> ImportNotes {
        let mut notes = ImportNotes::default();
        let Some(project) = self.spec.compose_project() else {
            return notes;
        };

        for (name, service) in &project.services {
            let mut texts = settings(service, &self.secrets);
            texts.extend(configuration_files(service));

            for address in addresses.iter().map(IpAddr::to_string) {
                let places: Vec<&str> = texts
                    .iter()
                    .filter(|text| has_address(&text.contents, &address))
                    .map(|text| text.place.as_str())
                    .collect();
                if !places.is_empty() {
                    notes.add(ImportNoteKind::ToDo, Some(name), warning(&address, &places));
                }
            }
        }

        notes
    }
}

/// Setting or file of a service.
struct SearchedText {
    /// Description for people, such as `the variable DB_HOST`.
    place: String,
    contents: String,
}

fn warning(address: &str, places: &[&str]) -> String {
    let mut list = places.iter().take(MAX_LISTED).copied().collect::<Vec<_>>().join(", ");
    if places.len() > MAX_LISTED {
        list = format!("{list} and {} more", places.len() - MAX_LISTED);
    }

    format!(
        "this computer's address {address} is in {list}, and won't answer after a failover; use a \
         service name, host.docker.internal or a floating IP instead"
    )
}

/// Returns the settings of a service that can hold the address of a server. `ports` is left out,
/// because an address there keeps the stack on its computer, which the plan says already.
fn settings(service: &ProjectService, secrets: &[ImportedSecret]) -> Vec<SearchedText> {
    let mut texts = Vec::new();
    let mut add = |place: String, contents: String| texts.push(SearchedText { place, contents });

    for (name, value) in &service.env {
        add(format!("the variable {name}"), value.clone());
    }
    for secret in secrets.iter().filter(|secret| service.secrets.contains(&secret.name)) {
        let file = service
            .files
            .iter()
            .find(|file| file.secret.as_ref() == Some(&secret.name));
        let place = match file {
            Some(file) => format!("the file {}", file.path),
            None => format!("the variable {}", secret.name.variable()),
        };
        add(place, secret.value.reveal().to_owned());
    }

    for (name, value) in &service.labels {
        add(format!("the label {name}"), value.clone());
    }
    add("the command".to_owned(), [&*service.entrypoint, &*service.command].concat().join(" "));
    add("extra_hosts".to_owned(), service.extra_hosts.join(" "));
    add("dns".to_owned(), service.dns.join(" "));

    texts
}

/// Reads the small files that a service mounts, and the configuration files in its mounted folders.
fn configuration_files(service: &ProjectService) -> Vec<SearchedText> {
    let mut paths = Vec::new();
    for source in service.volume_sources() {
        if source.starts_with('/') && SystemPath::of(source).is_none() {
            paths.push(PathBuf::from(source));
            paths.extend(configuration_files_in(Path::new(source)));
        }
    }

    let mut texts = Vec::new();
    for path in paths {
        // Reading a pipe or a device might never end. A file that cannot be read is skipped,
        // because the search only adds advice.
        let is_small = fs::metadata(&path).is_ok_and(|it| it.is_file() && it.len() <= MAX_FILE_LEN);
        if is_small && let Ok(contents) = fs::read_to_string(&path) {
            texts.push(SearchedText { place: path.display().to_string(), contents });
        }
    }
    texts
}

/// Lists the configuration files near the top of `folder`, sorted. Links are not followed, because
/// a container could point them at any file of the computer.
fn configuration_files_in(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    let mut folders = VecDeque::from([folder.to_owned()]);
    let mut entries_left = MAX_ENTRIES;

    while entries_left > 0
        && let Some(folder) = folders.pop_front()
    {
        let Ok(entries) = fs::read_dir(folder) else { continue };
        for entry in entries.flatten().take(entries_left) {
            entries_left -= 1;

            let Ok(kind) = entry.file_type() else { continue };
            if kind.is_dir() {
                folders.push_back(entry.path());
            } else if kind.is_file() && is_configuration(&entry.path()) {
                files.push(entry.path());
            }
        }
    }

    files.sort();
    files
}

fn is_configuration(path: &Path) -> bool {
    match path.extension() {
        Some(extension) => EXTENSIONS.iter().any(|known| extension == *known),
        None => path.ends_with("Caddyfile") || path.ends_with(".env"),
    }
}

/// Returns `true` if a line of `text` that is no comment has `address`, and not just a longer
/// address that contains it.
fn has_address(text: &str, address: &str) -> bool {
    text.lines()
        .filter(|line| !line.trim_start().starts_with('#'))
        .flat_map(|line| line.split(|c: char| !c.is_ascii_digit() && c != '.'))
        .any(|number| number.trim_matches('.') == address)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ImportOptions, plan_file};

    #[test]
    fn plan_names_each_place_with_the_address_of_the_computer() {
        let compose = "name: edge
services:
  proxy: { image: a, volumes: ['./conf:/conf', './upstream:/upstream:ro'] }
  app: { image: b, env_file: app.env, environment: { PRINTER: 10.0.0.50 } }
  other: { image: c, environment: { PEER: '110.0.0.5' } }";
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap();
        fs::create_dir_all(root.join("conf/sites")).unwrap();
        for (path, text) in [
            ("compose.yaml", compose),
            ("app.env", "DB_URL=pg://ann:hunter2@10.0.0.5/app"),
            ("upstream", "10.0.0.5:8081"),
            ("conf/sites/wiki.conf", "proxy_pass http://10.0.0.5:8081;"),
            ("conf/old.conf", "# proxy_pass http://10.0.0.5:8081;"),
            ("conf/access.log", "10.0.0.5 GET /"),
        ] {
            fs::write(root.join(path), text).unwrap();
        }
        let plan = plan_file(&root.join("compose.yaml"), &ImportOptions::default()).unwrap();

        let notes = plan.agents[0].address_notes(&[[10, 0, 0, 5].into()]);

        let files =
            ["conf/sites/wiki.conf", "upstream"].map(|path| root.join(path).display().to_string());
        let texts: Vec<_> = notes.0.iter().map(|note| note.text.clone()).collect();
        let expected = [
            warning("10.0.0.5", &["the variable DB_URL"]),
            warning("10.0.0.5", &[&files[0], &files[1]]),
        ];
        assert_eq!(texts, expected);
    }
}

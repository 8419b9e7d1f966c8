//! Volumes of services.

use std::path::{Component, Path, PathBuf};

use super::{service::ServiceReader, values::text};
use crate::{
    plan::{ImportNeed, ImportNoteKind},
    yaml::Yaml,
};

/// Options that agents support.
const OPTIONS: [&str; 4] = ["ro", "rw", "z", "Z"];

impl ServiceReader<'_> {
    /// Reads an entry of `volumes`; `None` for a volume that an agent cannot have.
    pub(super) fn volume(&mut self, service: &str, value: &Yaml) -> Result<Option<String>, String> {
        let (source, target, options) = split_volume(value)?;
        if source.is_empty() {
            let note = format!("the volume {target} has no name, and would end with the container");
            self.notes.add(ImportNoteKind::NotTakenOver, Some(service), note);
            return Ok(None);
        }
        let (supported_options, mut unsupported_options): (Vec<&str>, Vec<&str>) = options
            .split(',')
            .filter(|option| !option.is_empty())
            .partition(|option| OPTIONS.contains(option));
        let details = ["bind", "volume"].into_iter().filter_map(|part| value.get(part));
        let details = details.flat_map(Yaml::pairs).map(|(key, _)| key.as_str());
        unsupported_options.extend(details.filter(|key| *key != "create_host_path"));
        if !unsupported_options.is_empty() {
            let note = format!("option {} of the volume {target}", unsupported_options.join(", "));
            self.notes.add(ImportNoteKind::NotTakenOver, Some(service), note);
        }
        let is_bind_mount = value.get("type").and_then(Yaml::text) == Some("bind");
        let is_path = is_bind_mount || source.starts_with(['.', '/', '~']);
        let (source, is_shared) = if is_path {
            (self.absolute(source)?, !supported_options.contains(&"ro"))
        } else {
            self.named_volume(service, source)
        };
        if is_path && !Path::new(&source).exists() {
            let note = format!("create {source}: Compose would make an empty folder there");
            let need = ImportNeed::Folder { path: source.clone() };
            self.notes.add_need(ImportNoteKind::ToDo, Some(service), note, need);
        } else if is_shared {
            // If the containers of Compose still run, two databases may write the same files and
            // corrupt them.
            let note = "`docker compose down`: the agent uses the same files as Compose";
            let need = ImportNeed::ComposeDown;
            self.notes.add_need(ImportNoteKind::ToDo, Some(service), note.to_owned(), need);
        }
        let options = if supported_options.is_empty() {
            String::new()
        } else {
            format!(":{}", supported_options.join(","))
        };
        Ok(Some(format!("{source}:{target}{options}")))
    }

    /// Returns the absolute path of a folder that is stated relative to the file.
    fn absolute(&self, source: &str) -> Result<String, String> {
        let path = match source.strip_prefix('~') {
            Some(rest) => {
                let home = self.variables.get("HOME").ok_or("HOME is not set")?;
                PathBuf::from(format!("{home}{rest}"))
            }
            None => self.resolve(source)?,
        };
        Ok(normalize_path(&path).display().to_string())
    }

    /// Maps the volume name `source` of the compose file to a volume of the engine. Returns its
    /// name, and `true` if Compose uses the same volume.
    fn named_volume(&mut self, service: &str, source: &str) -> (String, bool) {
        let project = self.project;
        let compose_name = format!("{project}_{source}");
        let definition = self.root.get("volumes").and_then(|volumes| volumes.get(source));
        let external = definition.and_then(|volume| volume.get("external"));
        let declared_name = definition.and_then(|volume| volume.get("name")).and_then(Yaml::text);
        if let Some(external) = external.filter(|external| external.text() != Some("false")) {
            // Older versions of the file format put the name under `external`.
            let name = declared_name.or_else(|| external.get("name").and_then(Yaml::text));
            return (name.unwrap_or(source).to_owned(), true);
        }
        // `docker compose config` also writes out the default names, which do not count as
        // declared.
        if let Some(name) = declared_name.filter(|name| *name != compose_name) {
            return (name.to_owned(), true);
        }
        // A second import of a file under a prefix must not write to the volumes of the first.
        let prefix = self.prefix.map(|prefix| format!("{prefix}-")).unwrap_or_default();
        let volume = format!("{prefix}{project}-{source}");
        let note =
            format!("{volume} is a new volume; no data is copied from {compose_name} of Compose");
        self.notes.add(ImportNoteKind::Changed, Some(service), note);
        (volume, false)
    }
}

/// Returns source, target and options; an unnamed volume has an empty source.
fn split_volume(value: &Yaml) -> Result<(&str, &str, &str), String> {
    if let Some(target) = value.get("target") {
        let source = value.get("source").and_then(Yaml::text).unwrap_or_default();
        let is_read_only = value.get("read_only").and_then(Yaml::text) == Some("true");
        return Ok((source, text(target)?, if is_read_only { "ro" } else { "" }));
    }
    let text = text(value)?;
    let Some((source, rest)) = text.split_once(':') else { return Ok(("", text, "")) };
    let (target, options) = rest.split_once(':').unwrap_or((rest, ""));
    Ok((source, target, options))
}

/// Removes `.` and `..` from a path without reading the file system.
fn normalize_path(path: &Path) -> PathBuf {
    let mut normalized = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir => {
                normalized.pop();
            }
            Component::Prefix(_) | Component::RootDir | Component::Normal(_) => {
                normalized.push(part);
            }
        }
    }
    normalized
}

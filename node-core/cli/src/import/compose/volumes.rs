//! Volumes of services.

use std::path::{Component, Path, PathBuf};

use super::{service::ServiceReader, values::text};
use crate::import::{plan::ImportNoteKind, yaml::Yaml};

/// Options that agents support.
const OPTIONS: [&str; 4] = ["ro", "rw", "z", "Z"];

impl ServiceReader<'_> {
    /// Reads an entry of `volumes`; `None` for a volume that an agent cannot have.
    pub(super) fn volume(&mut self, service: &str, value: &Yaml) -> Result<Option<String>, String> {
        let (source, target, options) = parts(value)?;
        if source.is_empty() {
            let note = format!("the volume {target} has no name, and would end with the container");
            self.notes.add(ImportNoteKind::NotTakenOver, Some(service), note);
            return Ok(None);
        }
        let (known, mut unknown): (Vec<&str>, Vec<&str>) = options
            .split(',')
            .filter(|option| !option.is_empty())
            .partition(|option| OPTIONS.contains(option));
        let details = ["bind", "volume"].into_iter().filter_map(|part| value.get(part));
        let details = details.flat_map(Yaml::pairs).map(|(key, _)| key.as_str());
        unknown.extend(details.filter(|key| *key != "create_host_path"));
        if !unknown.is_empty() {
            let note = format!("option {} of the volume {target}", unknown.join(", "));
            self.notes.add(ImportNoteKind::NotTakenOver, Some(service), note);
        }
        let is_bound = value.get("type").and_then(Yaml::text) == Some("bind");
        let is_path = is_bound || source.starts_with(['.', '/', '~']);
        let (source, is_shared) = if is_path {
            (self.absolute(source)?, !known.contains(&"ro"))
        } else {
            self.named_volume(service, source)
        };
        if is_path && !Path::new(&source).exists() {
            let note = format!("create {source}: Compose would make an empty folder there");
            self.notes.add(ImportNoteKind::ToDo, Some(service), note);
        } else if is_shared {
            // Two databases on the same files damage them.
            let note = "`docker compose down`: the agent uses the same files as Compose";
            self.notes.add(ImportNoteKind::ToDo, Some(service), note.to_owned());
        }
        let options =
            if known.is_empty() { String::new() } else { format!(":{}", known.join(",")) };
        Ok(Some(format!("{source}:{target}{options}")))
    }

    /// Returns the absolute path of a folder that is stated relative to the file.
    fn absolute(&self, source: &str) -> Result<String, String> {
        let path = match source.strip_prefix('~') {
            Some(rest) => {
                let home = self.variables.get("HOME").ok_or("HOME is not set")?;
                PathBuf::from(format!("{home}{rest}"))
            }
            None => self.folder.join(source),
        };
        Ok(without_dots(&path).display().to_string())
    }

    /// Returns the volume for a name of the file, and `true` if Compose uses the same volume.
    fn named_volume(&mut self, service: &str, source: &str) -> (String, bool) {
        let project = self.project;
        let own = format!("{project}_{source}");
        let defined = self.root.get("volumes").and_then(|volumes| volumes.get(source));
        let external = defined.and_then(|volume| volume.get("external"));
        let stated = defined.and_then(|volume| volume.get("name")).and_then(Yaml::text);
        if let Some(external) = external.filter(|external| external.text() != Some("false")) {
            // Files for earlier versions of Compose state the name here.
            let name = stated.or_else(|| external.get("name").and_then(Yaml::text));
            return (name.unwrap_or(source).to_owned(), true);
        }
        // `docker compose config` also states the names that Compose chooses.
        if let Some(name) = stated.filter(|name| *name != own) {
            return (name.to_owned(), true);
        }
        let volume = format!("{project}-{source}");
        let note = format!("{volume} is a new volume; {own} of Compose keeps its data");
        self.notes.add(ImportNoteKind::Changed, Some(service), note);
        (volume, false)
    }
}

/// Returns source, target and options; an unnamed volume has an empty source.
fn parts(value: &Yaml) -> Result<(&str, &str, &str), String> {
    if let Some(target) = value.get("target") {
        let source = value.get("source").and_then(Yaml::text).unwrap_or_default();
        let is_fixed = value.get("read_only").and_then(Yaml::text) == Some("true");
        return Ok((source, text(target)?, if is_fixed { "ro" } else { "" }));
    }
    let text = text(value)?;
    let Some((source, rest)) = text.split_once(':') else { return Ok(("", text, "")) };
    let (target, options) = rest.split_once(':').unwrap_or((rest, ""));
    Ok((source, target, options))
}

fn without_dots(path: &Path) -> PathBuf {
    let mut out = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir => {
                out.pop();
            }
            Component::Prefix(_) | Component::RootDir | Component::Normal(_) => out.push(part),
        }
    }
    out
}

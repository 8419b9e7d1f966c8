//! Volumes of services.

use covey_types::agent::{Mount, ProjectService};

use super::{
    service::ServiceReader,
    values::{is_true, mebibytes, text},
};
use crate::{
    plan::{ImportNeed, ImportNoteKind},
    yaml::Yaml,
};

/// Options that projects support.
const OPTIONS: [&str; 4] = ["ro", "rw", "z", "Z"];

impl ServiceReader<'_> {
    /// Reads an entry of `volumes` into `service`.
    pub(super) fn volume(
        &mut self,
        name: &str,
        service: &mut ProjectService,
        entry: &Yaml,
    ) -> Result<(), String> {
        let (source, target, options) = split_volume(entry)?;
        // With the whole volume, the service could delete the files of other services.
        if options.contains(&"subpath") {
            return Err(format!("`subpath` is not supported: give {target} a volume of its own"));
        }

        let source = match entry.text_of("type") {
            Some("tmpfs") => {
                let size = entry.get("tmpfs").and_then(|tmpfs| tmpfs.get("size"));
                let size = size.map(mebibytes).transpose()?.map(|mib| format!(":size={mib}m"));
                service.tmpfs.push(format!("{target}{}", size.unwrap_or_default()));
                None
            }
            Some("bind") => Some(self.folder(name, source, &options)?),
            None if source.starts_with(['.', '/', '~']) => {
                Some(self.folder(name, source, &options)?)
            }
            None | Some("volume") if source.is_empty() => {
                let volume = Mount::anonymous_name(name, target);
                self.note_changed(name, &format!("the volume at {target} gets the name {volume}"));
                Some(volume)
            }
            None | Some("volume") => Some(self.named_volume(name, source, &options)?),
            Some(kind) => {
                self.note_unsupported(name, &format!("volumes of type {kind}"), "mount a folder");
                None
            }
        };
        let (supported, others): (Vec<&str>, Vec<&str>) =
            options.into_iter().partition(|option| OPTIONS.contains(option));
        if !others.is_empty() {
            let note = format!("option {} of the volume {target}", others.join(", "));
            self.notes.add(ImportNoteKind::NotTakenOver, Some(name), note);
        }
        let separator = if supported.is_empty() { "" } else { ":" };
        let options = supported.join(",");
        service
            .volumes
            .extend(source.map(|source| format!("{source}:{target}{separator}{options}")));
        Ok(())
    }

    /// Returns the absolute path of a folder or file of the computer.
    fn folder(&mut self, name: &str, source: &str, options: &[&str]) -> Result<String, String> {
        let path = self.resolve(source)?;
        let text = path.display().to_string();
        if !path.exists() {
            let note = format!("{text} does not exist, and is created as an empty folder");
            let need = ImportNeed::Folder { path: text.clone() };
            self.notes.add_need(ImportNoteKind::Changed, Some(name), note, need);
        } else if path.is_dir() && !options.contains(&"ro") {
            self.note_shared_files(name);
        }
        Ok(text)
    }

    /// Notes that Compose must end first: two databases would damage the files that both write.
    fn note_shared_files(&mut self, name: &str) {
        let note = "`docker compose down`: the project uses the same files as Compose";
        self.notes.add_need(
            ImportNoteKind::ToDo,
            Some(name),
            note.to_owned(),
            ImportNeed::ComposeDown,
        );
    }

    /// Returns the source for the volume `key` of the file: a volume in the data folder, one of the
    /// engine, or the folder that the volume stands for.
    fn named_volume(&mut self, name: &str, key: &str, options: &[&str]) -> Result<String, String> {
        let definition = self.root.get("volumes").and_then(|volumes| volumes.get(key));
        // A misspelled name would give the service an empty volume in place of its data.
        if definition.is_none() && !self.root.pairs_of("volumes").is_empty() {
            return Err(format!("{key} is not among the `volumes` at the top of the file"));
        }
        let definition = definition.unwrap_or(&Yaml::Null);
        // Older versions of the file format put the name under `external`.
        let external = definition.get("external").filter(|value| value.text() != Some("false"));
        let stated_name = definition.text_of("name").or_else(|| external?.text_of("name"));
        let settings = definition.get("driver_opts").filter(|value| !value.pairs().is_empty());
        let is_bind = |settings: &&Yaml| settings.text_of("o") == Some("bind");
        if let Some(folder) = settings.filter(is_bind).and_then(|value| value.text_of("device")) {
            return self.folder(name, folder, options);
        }
        let default_name = if external.is_some() {
            key.to_owned()
        } else {
            format!("{}_{key}", self.compose_name)
        };
        let engine_name = stated_name.map_or(default_name, str::to_owned);
        let has_driver = definition.text_of("driver").is_some_and(|driver| driver != "local");
        if external.is_none() && settings.is_none() && !has_driver {
            let note = format!(
                "the volume {key} follows the project; no data is copied from {engine_name} of Compose"
            );
            self.note_changed(name, &note);
            return Ok(key.to_owned());
        }
        if external.is_none() {
            let note = format!("create the volume {engine_name} in the engine, with its driver");
            self.notes.add(ImportNoteKind::ToDo, Some(name), note);
        }
        self.note_shared_files(name);
        self.parts.project.external_volumes.insert(engine_name.clone());
        Ok(engine_name)
    }
}

/// Returns source, target and options; an unnamed volume has an empty source.
fn split_volume(entry: &Yaml) -> Result<(&str, &str, Vec<&str>), String> {
    if let Some(target) = entry.text_of("target") {
        let details = ["bind", "volume", "tmpfs"].into_iter().flat_map(|part| entry.pairs_of(part));
        let details = details.filter_map(|(key, value)| match key.as_str() {
            "create_host_path" | "size" => None,
            "selinux" => value.text(),
            key => Some(key),
        });
        let access = entry.get("read_only").is_some_and(is_true).then_some("ro");
        let source = entry.text_of("source").unwrap_or_default();
        return Ok((source, target, access.into_iter().chain(details).collect()));
    }
    let text = text(entry)?;
    let Some((source, rest)) = text.split_once(':') else { return Ok(("", text, Vec::new())) };
    if source.is_empty() {
        return Err(format!("{text:?} has no source"));
    }
    let (target, options) = rest.split_once(':').unwrap_or((rest, ""));
    Ok((source, target, options.split(',').filter(|option| !option.is_empty()).collect()))
}

//! Volumes of services.

use std::collections::BTreeMap;

use covey_types::agent::{Mount, MountClass, MountRecord, ProjectService, SystemPath};

use super::{
    service::ServiceReader,
    values::{is_true, mebibytes, parse_value, text},
};
use crate::{
    plan::{ImportNeed, ImportNoteKind},
    yaml::Yaml,
};

/// Options that have no effect in current engines.
const OBSOLETE_OPTIONS: [&str; 3] = ["cached", "consistent", "delegated"];

impl ServiceReader<'_> {
    /// Reads an entry of `volumes` into `service`.
    pub(super) fn volume(
        &mut self,
        name: &str,
        service: &mut ProjectService,
        entry: &Yaml,
    ) -> Result<(), String> {
        let (source, target, mut options) = split_volume(entry)?;
        options.retain(|option| !OBSOLETE_OPTIONS.contains(option));
        // With the whole volume, the service could delete the files of other services.
        if options.contains(&"subpath") {
            return Err(format!("`subpath` is not supported: give {target} a volume of its own"));
        }

        if let Some(option) = options.iter().find(|option| !Mount::OPTIONS.contains(option)) {
            return Err(format!("Covey does not support the option `{option}` of {target}"));
        }

        let source = match entry.text_of("type") {
            Some("tmpfs") => {
                service.tmpfs.push(tmpfs(target, entry)?);
                None
            }
            Some("bind") => Some(self.folder(name, source)?),
            None if source.starts_with(['.', '/', '~']) => Some(self.folder(name, source)?),
            None | Some("volume") if source.is_empty() => {
                let volume = Mount::anonymous_name(name, target);
                self.note_changed(name, &format!("the volume at {target} gets the name {volume}"));
                Some(volume)
            }
            None | Some("volume") => Some(self.named_volume(name, source)?),
            Some(kind) => return Err(format!("Covey does not support volumes of type {kind}")),
        };
        let creates_path = entry.get("bind").and_then(|bind| bind.get("create_host_path"));
        if let Some(path) = source.as_ref().filter(|_| !creates_path.is_none_or(is_true))
            && self.source.files.is_missing(path.as_ref())
        {
            return Err(format!("{path} does not exist, and `create_host_path` is off"));
        }

        let separator = if options.is_empty() { "" } else { ":" };
        let options = options.join(",");
        service
            .volumes
            .extend(source.map(|source| format!("{source}:{target}{separator}{options}")));
        Ok(())
    }

    /// Returns the absolute path of a folder or file of the computer.
    fn folder(&mut self, name: &str, source: &str) -> Result<String, String> {
        let path = self.resolve(source)?;
        let text = path.display().to_string();
        if SystemPath::of(&text).is_none() && self.source.files.is_missing(&path) {
            let note = format!("{text} does not exist, and is created as an empty folder");
            let need = ImportNeed::Folder { path: text.clone() };
            self.notes.add_need(ImportNoteKind::Changed, Some(name), note, need);
        }
        Ok(text)
    }

    /// Reads the classes of `x-covey`, and returns them by the sources that the project has.
    pub(super) fn mount_choices(
        &self,
        stated: &BTreeMap<String, String>,
    ) -> Result<BTreeMap<String, MountClass>, String> {
        let read = |(key, class): (&String, &String)| {
            let source = if key.starts_with(['.', '/', '~']) {
                self.resolve(key)?.display().to_string()
            } else {
                self.parts.volume_sources.get(key).unwrap_or(key).clone()
            };
            let class =
                class.parse().map_err(|error| format!("x-covey: mounts: {key}: {error}"))?;
            Ok((source, class))
        };
        stated.iter().map(read).collect()
    }

    /// Returns the source for the volume `key` of the file: a volume of the project, one of the
    /// engine, or the folder that the volume stands for.
    fn named_volume(&mut self, name: &str, key: &str) -> Result<String, String> {
        let definition = self.root.get("volumes").and_then(|volumes| volumes.get(key));
        // A misspelled name would give the service an empty volume in place of its data.
        if definition.is_none() && !self.root.pairs_of("volumes").is_empty() {
            return Err(format!("{key} is not among the `volumes` at the top of the file"));
        }
        let definition = definition.unwrap_or(&Yaml::Null);

        // Older versions of the file format put the name under `external`.
        let external = definition.get("external").filter(|value| value.text() != Some("false"));
        let stated_name = definition.text_of("name").or_else(|| external?.text_of("name"));
        let engine_name = stated_name.or(external.map(|_| key));
        let engine_name =
            engine_name.map_or_else(|| format!("{}_{key}", self.compose_name), str::to_owned);

        let options: BTreeMap<String, String> = (definition.pairs_of("driver_opts").iter())
            .filter_map(|(option, value)| Some((option.clone(), value.text()?.to_owned())))
            .collect();
        let is_bind = options.get("o").is_some_and(|text| matches!(&**text, "bind" | "bind,rw"));
        let has_driver = definition.text_of("driver").is_some_and(|driver| driver != "local");

        let source = if let Some(folder) = options.get("device").filter(|_| is_bind) {
            self.folder(name, folder)?
        } else if external.is_none() && options.is_empty() && !has_driver {
            // A second stack from the same file has volumes of its own.
            let volume = self.source.options.engine_prefix().is_none().then_some(engine_name);
            let record = MountRecord { volume, ..MountRecord::default() };
            self.parts.project.mounts.insert(key.to_owned(), record);
            key.to_owned()
        } else {
            if external.is_none() {
                self.driver_volume(name, &engine_name, (!has_driver).then_some(options));
            }
            self.parts.project.external_volumes.insert(engine_name.clone());
            engine_name
        };
        self.parts.volume_sources.insert(key.to_owned(), source.clone());
        Ok(source)
    }

    /// Records a volume with a driver, or with `options` for the local driver.
    fn driver_volume(
        &mut self,
        name: &str,
        volume: &str,
        options: Option<BTreeMap<String, String>>,
    ) {
        let share = options.as_ref().and_then(MountRecord::share_in);
        // Every member can read a specification, so it gets no password.
        let driver_options = options.filter(|options| {
            share.is_some() && options.get("o").is_none_or(|text| !text.contains("pass"))
        });
        if driver_options.is_none() {
            let note = format!(
                "create the volume {volume} with its driver and options, where Docker lacks it"
            );
            self.notes.add(ImportNoteKind::ToDo, Some(name), note);
        }

        let class = MountClass::StaysHere;
        let record = MountRecord { class, driver_options, share, ..MountRecord::default() };
        self.parts.project.mounts.insert(volume.to_owned(), record);
    }
}

/// Returns the entry of `tmpfs` for a volume of that type.
fn tmpfs(target: &str, entry: &Yaml) -> Result<String, String> {
    let setting = |key: &str| entry.get("tmpfs")?.get(key);
    let size = setting("size").map(mebibytes).transpose()?.map(|mib| format!("size={mib}m"));
    let mode =
        setting("mode").map(parse_value::<u32>).transpose()?.map(|it| format!("mode={it:o}"));
    let access = entry.get("read_only").is_some_and(is_true).then(|| "ro".to_owned());

    let options: Vec<String> = [size, mode, access].into_iter().flatten().collect();
    Ok(if options.is_empty() {
        target.to_owned()
    } else {
        format!("{target}:{}", options.join(","))
    })
}

/// Returns source, target and options; an unnamed volume has an empty source.
fn split_volume(entry: &Yaml) -> Result<(&str, &str, Vec<&str>), String> {
    if let Some(target) = entry.text_of("target") {
        let known =
            ["bind", "consistency", "read_only", "source", "target", "tmpfs", "type", "volume"];
        let unknown = entry.pairs().iter().map(|(key, _)| key.as_str());
        let unknown = unknown.filter(|key| !known.contains(key) && !key.starts_with("x-"));
        let details = ["bind", "volume", "tmpfs"].into_iter().flat_map(|part| entry.pairs_of(part));
        let details = details.filter_map(|(key, value)| match key.as_str() {
            "create_host_path" | "mode" | "size" => None,
            "nocopy" if !is_true(value) => None,
            "propagation" | "selinux" => value.text(),
            key => Some(key),
        });
        let access = entry.get("read_only").is_some_and(is_true).then_some("ro");
        let source = entry.text_of("source").unwrap_or_default();
        return Ok((source, target, access.into_iter().chain(details).chain(unknown).collect()));
    }
    let text = text(entry)?;
    let Some((source, rest)) = text.split_once(':') else { return Ok(("", text, Vec::new())) };
    if source.is_empty() {
        return Err(format!("{text:?} has no source"));
    }
    let (target, options) = rest.split_once(':').unwrap_or((rest, ""));
    Ok((source, target, options.split(',').filter(|option| !option.is_empty()).collect()))
}

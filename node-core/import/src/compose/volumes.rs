//! Volumes of services.
//!
//! Each entry of `volumes` is brought into the form `SOURCE:TARGET[:OPTIONS]`, where the source is
//! an absolute path or the name of a volume. A volume either belongs to the project, or is
//! *external*: it lives in the container engine, independently of the stack. Which mounts get
//! snapshots is decided later, by the module `mounts`.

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
        let VolumeEntry { source, target, mut options } = VolumeEntry::read(entry)?;
        options.retain(|option| !OBSOLETE_OPTIONS.contains(option));

        // We can't mount part of a volume. Mounting all of it instead would be dangerous, because
        // the service could then delete other services' files.
        if options.contains(&"subpath") {
            return Err(format!("`subpath` is not supported: give {target} a volume of its own"));
        }

        if let Some(option) = options.iter().find(|option| !Mount::OPTIONS.contains(option)) {
            return Err(format!("Covey does not support the option `{option}` of {target}"));
        }

        let source = match entry.text_of("type") {
            Some("tmpfs") => {
                service.tmpfs.push(tmpfs(target, entry)?);
                return Ok(());
            }
            Some("bind") => self.bind_source(name, source)?,
            None if source.starts_with(['.', '/', '~']) => self.bind_source(name, source)?,
            None | Some("volume") if source.is_empty() => {
                let volume = Mount::anonymous_name(name, target);
                self.note_changed(name, &format!("the volume at {target} gets the name {volume}"));
                volume
            }
            None | Some("volume") => self.named_volume(name, source)?,
            Some(kind) => return Err(format!("Covey does not support volumes of type {kind}")),
        };

        let may_create = entry
            .get("bind")
            .and_then(|bind| bind.get("create_host_path"))
            .is_none_or(is_true);
        if !may_create && self.source.files.is_missing(source.as_ref()) {
            return Err(format!("{source} does not exist, and `create_host_path` is off"));
        }

        if options.is_empty() {
            service.volumes.push(format!("{source}:{target}"));
        } else {
            service
                .volumes
                .push(format!("{source}:{target}:{}", options.join(",")));
        }
        Ok(())
    }

    /// Returns the absolute path for a bind mount, and adds a note if that path doesn't exist.
    fn bind_source(&mut self, name: &str, source: &str) -> Result<String, String> {
        let path = self.resolve(source)?;
        let text = path.display().to_string();

        if SystemPath::of(&text).is_none() && self.source.files.is_missing(&path) {
            let note = format!("{text} does not exist, and is created as an empty folder");
            let need = ImportNeed::Folder { path: text.clone() };
            self.notes.add_need(ImportNoteKind::Changed, Some(name), note, need);
        }

        Ok(text)
    }

    /// Reads `x-covey.mounts`, where the user chooses a class for each mount. Its keys are spelled
    /// as in the file, such as `./data`, and are resolved like the sources of `volumes`.
    pub(super) fn mount_choices(
        &self,
        configured: &BTreeMap<String, String>,
    ) -> Result<BTreeMap<String, MountClass>, String> {
        let mut choices = BTreeMap::new();
        for (key, class) in configured {
            let source = if key.starts_with(['.', '/', '~']) {
                self.resolve(key)?.display().to_string()
            } else {
                self.parts.volume_sources.get(key).unwrap_or(key).clone()
            };
            let class: MountClass = class
                .parse()
                .map_err(|error| format!("x-covey: mounts: {key}: {error}"))?;
            choices.insert(source, class);
        }

        Ok(choices)
    }

    /// Looks up the volume `key` in the top-level `volumes`, and returns the source to mount.
    fn named_volume(&mut self, name: &str, key: &str) -> Result<String, String> {
        let definition = self.root.get("volumes").and_then(|volumes| volumes.get(key));
        // A misspelled name would give the service an empty volume in place of its data.
        if definition.is_none() && !self.root.pairs_of("volumes").is_empty() {
            return Err(format!("{key} is not among the `volumes` at the top of the file"));
        }
        let definition = definition.unwrap_or(&Yaml::Null);

        // Older versions of the file format put the name under `external`.
        let external = definition
            .get("external")
            .filter(|value| value.text() != Some("false"));
        let configured_name = definition.text_of("name").or_else(|| external?.text_of("name"));
        let engine_name = match configured_name {
            Some(configured) => configured.to_owned(),
            None if external.is_some() => key.to_owned(),
            None => format!("{}_{key}", self.compose_name),
        };

        let options: BTreeMap<String, String> = definition
            .pairs_of("driver_opts")
            .iter()
            .filter_map(|(option, value)| Some((option.clone(), value.text()?.to_owned())))
            .collect();
        let is_bind = options
            .get("o")
            .is_some_and(|text| matches!(&**text, "bind" | "bind,rw"));
        let has_driver = definition.text_of("driver").is_some_and(|driver| driver != "local");

        let source = if is_bind && let Some(folder) = options.get("device") {
            // The volume is only another name for a folder.
            self.bind_source(name, folder)?
        } else if external.is_none() && options.is_empty() && !has_driver {
            // An ordinary volume, which the project owns. A stack imported with a prefix is a
            // second copy, and must not use the original's volume in the engine.
            let is_copy = self.source.options.engine_prefix().is_some();
            let volume = if is_copy { None } else { Some(engine_name) };
            let record = MountRecord { volume, ..MountRecord::default() };
            self.parts.project.mounts.insert(key.to_owned(), record);
            key.to_owned()
        } else {
            // The volume is external or needs a driver, so it is left to the engine.
            if external.is_none() {
                let local_options = if has_driver { None } else { Some(options) };
                self.add_driver_volume(name, &engine_name, local_options);
            }
            self.parts.project.external_volumes.insert(engine_name.clone());
            engine_name
        };

        self.parts.volume_sources.insert(key.to_owned(), source.clone());
        Ok(source)
    }

    /// Records a volume that needs a driver. `options` are the `driver_opts` for the engine's
    /// `local` driver, or `None` if the volume uses another driver.
    fn add_driver_volume(
        &mut self,
        name: &str,
        volume: &str,
        options: Option<BTreeMap<String, String>>,
    ) {
        let share = options.as_ref().and_then(MountRecord::share_in);

        // Covey can create the volume for an NFS or SMB share from its options. But every member
        // can read a specification, so we don't store options that include a password.
        let driver_options = options.filter(|options| {
            let has_password = options.get("o").is_some_and(|text| text.contains("pass"));
            share.is_some() && !has_password
        });
        if driver_options.is_none() {
            let note = format!(
                "create the volume {volume} with its driver and options, on each computer that \
                 doesn't have it"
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
    let settings = entry.get("tmpfs").unwrap_or(&Yaml::Null);

    let mut options = Vec::new();
    if let Some(size) = settings.get("size") {
        options.push(format!("size={}m", mebibytes(size)?));
    }
    if let Some(mode) = settings.get("mode") {
        options.push(format!("mode={:o}", parse_value::<u32>(mode)?));
    }
    if entry.get("read_only").is_some_and(is_true) {
        options.push("ro".to_owned());
    }

    if options.is_empty() {
        return Ok(target.to_owned());
    }
    Ok(format!("{target}:{}", options.join(",")))
}

/// The parts of an entry of `volumes`.
struct VolumeEntry<'a> {
    /// Path or name as the file states it; empty for an unnamed volume.
    source: &'a str,
    /// Path in the container.
    target: &'a str,
    options: Vec<&'a str>,
}

impl<'a> VolumeEntry<'a> {
    /// Reads the long form, which is a mapping, or the short form `[SOURCE:]TARGET[:OPTIONS]`.
    fn read(entry: &'a Yaml) -> Result<Self, String> {
        if let Some(target) = entry.text_of("target") {
            let source = entry.text_of("source").unwrap_or_default();
            return Ok(Self { source, target, options: long_form_options(entry) });
        }

        let text = text(entry)?;
        let Some((source, rest)) = text.split_once(':') else {
            return Ok(Self { source: "", target: text, options: Vec::new() });
        };
        if source.is_empty() {
            return Err(format!("{text:?} has no source"));
        }

        let (target, options) = rest.split_once(':').unwrap_or((rest, ""));
        let options = options.split(',').filter(|option| !option.is_empty()).collect();
        Ok(Self { source, target, options })
    }
}

/// Translates the settings of an entry in the long form to the options of the short form.
fn long_form_options(entry: &Yaml) -> Vec<&str> {
    const KNOWN_KEYS: [&str; 8] =
        ["bind", "consistency", "read_only", "source", "target", "tmpfs", "type", "volume"];

    let mut options: Vec<&str> = Vec::new();
    if entry.get("read_only").is_some_and(is_true) {
        options.push("ro");
    }

    for section in ["bind", "volume", "tmpfs"] {
        for (key, value) in entry.pairs_of(section) {
            match key.as_str() {
                // These settings are read where they are needed.
                "create_host_path" | "mode" | "size" => {}
                "nocopy" if !is_true(value) => {}
                "propagation" | "selinux" => options.extend(value.text()),
                other => options.push(other),
            }
        }
    }

    // Unknown keys count as options too, so that the check of the options reports them.
    for (key, _) in entry.pairs() {
        if !KNOWN_KEYS.contains(&key.as_str()) && !key.starts_with("x-") {
            options.push(key);
        }
    }

    options
}

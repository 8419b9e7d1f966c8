//! Loads a compose file with its override files, `include` and `extends` into one document.
//!
//! Each file is a *layer* that is merged over the earlier ones. A file in another folder has paths
//! that are relative to that folder, so they are *rebased*, that is, made absolute, before the
//! merge. The readers of services then need not know which file a value came from.

use std::path::{Path, PathBuf};

use super::merge::{merge, without_tags};
use crate::{
    files::{FileReader, FileRole},
    source::{ImportSource, needs_folder},
    variables::Variables,
    yaml::{Dialect, Yaml},
};

/// Names under which Compose finds a file by itself, in the order of its search.
pub const DEFAULT_FILES: [&str; 4] =
    ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
/// Names of the override file that Compose merges into such a file.
const OVERRIDE_FILES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];
/// Maximum length of a chain of `include` and `extends`; a longer chain is taken for a cycle.
const MAX_DEPTH: usize = 16;
/// Maximum number of files read. The depth limit is not enough, as each file can include many.
const MAX_FILES: usize = 256;

/// The merged YAML, and the paths of the override files that were merged into it.
#[derive(Debug)]
pub(crate) struct Document {
    pub(crate) root: Yaml,
    pub(super) overrides: Vec<PathBuf>,
}

/// Loads the compose file `source`, and merges all the files that belong to it.
pub(crate) fn load(
    source: &ImportSource<'_>,
    variables: &mut Variables,
) -> Result<Document, String> {
    let folder = source.folder.as_deref();
    let overrides = override_files(source, variables)?;
    let mut files_read = 0;
    let mut loader = Loader { variables, reader: source.files, files_read: &mut files_read };

    let depth = 0;
    let mut root = loader.load_layer(&source.text, folder, depth)?;
    for path in &overrides {
        root = merge(&without_tags(&root), &loader.load_layer_file(path, folder, depth)?);
    }

    Ok(Document { root: without_tags(&root), overrides })
}

/// Returns the override files of `source`. Unless the user has named some, these are the files that
/// `docker compose up` would use in its folder.
fn override_files(
    source: &ImportSource<'_>,
    variables: &Variables,
) -> Result<Vec<PathBuf>, String> {
    if !source.options.overrides.is_empty() {
        return Ok(source.options.overrides.clone());
    }
    let Some(folder) = &source.folder else {
        return Ok(Vec::new());
    };

    // `COMPOSE_FILE` applies only if its list begins with the file that is being imported.
    if let Some(list) = variables.get("COMPOSE_FILE") {
        let mut paths = list.split(':').map(|name| folder.join(name));
        if paths.next() == Some(folder.join(&source.name)) {
            return Ok(paths.collect());
        }
    }

    if DEFAULT_FILES.contains(&source.name.as_str()) {
        for name in OVERRIDE_FILES {
            let path = folder.join(name);
            if source.files.read_if_present(&path, FileRole::Compose)?.is_some() {
                return Ok(vec![path]);
            }
        }
    }

    Ok(Vec::new())
}

/// Reads compose files recursively, within the limits `MAX_DEPTH` and `MAX_FILES`.
struct Loader<'l> {
    variables: &'l mut Variables,
    reader: &'l FileReader<'l>,
    /// Number of files read so far; shared with the loaders of included files.
    files_read: &'l mut usize,
}

impl Loader<'_> {
    fn parse(&mut self, text: &str) -> Result<Yaml, String> {
        Yaml::read_as(Dialect::Compose, text, |text| self.variables.expand(text))
    }

    fn read(&mut self, path: &Path) -> Result<String, String> {
        *self.files_read += 1;
        if *self.files_read > MAX_FILES {
            return Err(format!("more than {MAX_FILES} files are included or extended"));
        }

        self.reader.read(path, FileRole::Compose)
    }

    fn load_layer_file(
        &mut self,
        path: &Path,
        folder: Option<&Path>,
        depth: usize,
    ) -> Result<Yaml, String> {
        let text = self.read(path)?;
        self.load_layer(&text, folder, depth)
            .map_err(|error| format!("{}: {error}", path.display()))
    }

    /// Reads one file with everything that it includes and extends. The tags `!override` and
    /// `!reset` remain, because the merge with earlier layers needs them.
    fn load_layer(
        &mut self,
        text: &str,
        folder: Option<&Path>,
        depth: usize,
    ) -> Result<Yaml, String> {
        let root = self.parse(text)?;

        let mut pairs = Vec::new();
        for (key, value) in root.pairs() {
            match key.as_str() {
                // Handled after this loop.
                "include" => {}
                "services" if !value.pairs().is_empty() => {
                    let mut services = Vec::new();
                    for (name, _) in value.pairs() {
                        services.push((
                            name.clone(),
                            self.resolve_extends(&root, name, folder, depth)?,
                        ));
                    }
                    pairs.push((key.clone(), Yaml::map(services)));
                }
                _ => pairs.push((key.clone(), value.clone())),
            }
        }

        // The file's own values take precedence over the included ones.
        let mut included = Yaml::Null;
        for entry in root.items_of("include") {
            included = merge(&included, &self.include(entry, folder, depth + 1)?);
        }
        Ok(merge(&included, &Yaml::map(pairs)))
    }

    /// Returns the service `name` of `root`, merged into the service that it extends.
    fn resolve_extends(
        &mut self,
        root: &Yaml,
        name: &str,
        folder: Option<&Path>,
        depth: usize,
    ) -> Result<Yaml, String> {
        let Some(service) = root.get("services").and_then(|services| services.get(name)) else {
            return Err(format!("extends: there is no service {name}"));
        };
        let Some(extends) = service.get("extends") else {
            return Ok(service.clone());
        };
        if depth > MAX_DEPTH {
            return Err(format!("{name}: extends: the services extend each other"));
        }

        let base_name = extends.text().or(extends.text_of("service")).unwrap_or_default();
        let base = match extends.text_of("file") {
            None => without_tags(&self.resolve_extends(root, base_name, folder, depth + 1)?),
            Some(file) => {
                let path = folder.ok_or_else(|| needs_folder(file))?.join(file);
                let text = self.read(&path)?;
                let base = self
                    .parse(&text)
                    .and_then(|other| {
                        self.resolve_extends(&other, base_name, path.parent(), depth + 1)
                    })
                    .map_err(|error| format!("{}: {error}", path.display()))?;
                rebase_service(&without_tags(&base), path.parent().unwrap_or(&path))
            }
        };

        let own = service.pairs().iter().filter(|(key, _)| key != "extends");
        Ok(merge(&base, &Yaml::map(own.cloned())))
    }

    /// Returns the services and their resources from an entry of `include`. An included file has
    /// its own folder and its own `.env`.
    fn include(
        &mut self,
        entry: &Yaml,
        folder: Option<&Path>,
        depth: usize,
    ) -> Result<Yaml, String> {
        if depth > MAX_DEPTH {
            return Err("include: the files include each other".to_owned());
        }
        let folder = folder.ok_or_else(|| needs_folder("the files of `include`"))?;

        let paths = paths_in(folder, entry.get("path").unwrap_or(entry).items());
        let own_folder = match entry.text_of("project_directory") {
            Some(name) => folder.join(name),
            None => paths
                .first()
                .and_then(|path| path.parent())
                .ok_or("include: expected the path of a file")?
                .to_owned(),
        };
        let env_files = paths_in(folder, entry.items_of("env_file"));
        let dot_env = self.reader.read_env_files(&env_files, &own_folder)?;

        let reader = self.reader;
        let files_read = &mut *self.files_read;
        let root = self.variables.with_file(&dot_env, |variables| {
            let mut loader = Loader { variables, reader, files_read };
            let mut root = Yaml::Null;
            for path in &paths {
                let layer = loader.load_layer_file(path, Some(&own_folder), depth)?;
                root = without_tags(&merge(&root, &layer));
            }
            Ok(root)
        })?;

        Ok(included_sections(&root, &own_folder))
    }
}

/// Resolves a list of file names in `folder`.
fn paths_in(folder: &Path, names: &[Yaml]) -> Vec<PathBuf> {
    names
        .iter()
        .filter_map(Yaml::text)
        .map(|name| folder.join(name))
        .collect()
}

/// Returns the sections that an included file contributes, with their paths resolved in `folder`.
fn included_sections(root: &Yaml, folder: &Path) -> Yaml {
    let mut sections = Vec::new();
    for (key, value) in root.pairs() {
        let section = match key.as_str() {
            "services" => map_values(value, |_, service| rebase_service(service, folder)),
            "secrets" | "configs" => {
                map_values(value, |_, entry| rebase_field(entry, "file", folder))
            }
            "volumes" | "networks" | "x-covey" => value.clone(),
            _ => continue,
        };
        sections.push((key.clone(), section));
    }

    Yaml::map(sections)
}

/// Returns a service whose relative paths are resolved in `folder`.
fn rebase_service(service: &Yaml, folder: &Path) -> Yaml {
    map_values(service, |key, value| {
        let entries = value.items().iter();
        match key {
            "volumes" => Yaml::List(entries.map(|entry| rebase_volume(entry, folder)).collect()),
            "env_file" => Yaml::List(entries.map(|entry| rebase_env_file(entry, folder)).collect()),
            _ => value.clone(),
        }
    })
}

/// Rebases an entry of `volumes` if its source is a path, rather than the name of a volume.
fn rebase_volume(entry: &Yaml, folder: &Path) -> Yaml {
    match entry.text() {
        Some(text) if text.starts_with('.') => rebase(entry, folder),
        None if entry.text_of("type") == Some("bind") => rebase_field(entry, "source", folder),
        _ => entry.clone(),
    }
}

/// Rebases an entry of `env_file`, which is a path or a mapping with a `path`.
fn rebase_env_file(entry: &Yaml, folder: &Path) -> Yaml {
    match entry {
        Yaml::Map(_) => rebase_field(entry, "path", folder),
        _ => rebase(entry, folder),
    }
}

fn rebase_field(entry: &Yaml, field: &str, folder: &Path) -> Yaml {
    map_values(entry, |key, value| {
        if key == field {
            rebase(value, folder)
        } else {
            value.clone()
        }
    })
}

/// Resolves a path in `folder`, unless it is relative to the home folder.
fn rebase(path: &Yaml, folder: &Path) -> Yaml {
    match path.text() {
        Some(text) if !text.starts_with('~') => {
            Yaml::Quoted(folder.join(text).display().to_string())
        }
        _ => path.clone(),
    }
}

/// Applies `replace` to each value of a mapping. Anything but a mapping is returned unchanged.
fn map_values(value: &Yaml, replace: impl Fn(&str, &Yaml) -> Yaml) -> Yaml {
    let Yaml::Map(pairs) = value else { return value.clone() };
    Yaml::map(pairs.iter().map(|(key, value)| (key.clone(), replace(key, value))))
}

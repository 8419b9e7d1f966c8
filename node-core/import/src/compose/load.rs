//! Loads a compose file with its override files, `include` and `extends` into one document.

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
/// Maximum length of a chain of `include` and `extends`; a longer one is a circle.
const MAX_DEPTH: usize = 16;
/// Maximum number of files that are read: includes of includes multiply.
const MAX_FILES: usize = 256;

/// Merged document, and the files that it contains besides the given one.
#[derive(Debug)]
pub(super) struct Document {
    pub(super) root: Yaml,
    pub(super) overrides: Vec<PathBuf>,
}

/// Loads the document of `source`. The relative paths of other folders become absolute.
pub(super) fn load(
    source: &ImportSource<'_>,
    variables: &mut Variables,
) -> Result<Document, String> {
    let folder = source.folder.as_deref();
    let overrides = override_files(source, variables)?;
    let mut files = 0;
    let mut loader = Loader { variables, reader: source.files, files: &mut files };
    let mut root = loader.layer(&source.text, folder, 0)?;
    for path in &overrides {
        root = merge(&without_tags(&root), &loader.layer_file(path, folder, 0)?);
    }
    Ok(Document { root: without_tags(&root), overrides })
}

/// Returns the files that are merged into that of `source`: those that the user names, or else those
/// that `docker compose up` would use in its folder.
fn override_files(
    source: &ImportSource<'_>,
    variables: &Variables,
) -> Result<Vec<PathBuf>, String> {
    let named = &source.options.overrides;
    let Some(folder) = source.folder.as_ref().filter(|_| named.is_empty()) else {
        return Ok(named.clone());
    };
    if let Some(list) = variables.get("COMPOSE_FILE") {
        let mut paths = list.split(':').map(|name| folder.join(name));
        if paths.next() == Some(folder.join(&source.name)) {
            return Ok(paths.collect());
        }
    }
    let is_default = DEFAULT_FILES.contains(&source.name.as_str());
    for path in OVERRIDE_FILES.iter().filter(|_| is_default).map(|name| folder.join(name)) {
        if source.files.read_if_present(&path, FileRole::Compose)?.is_some() {
            return Ok(vec![path]);
        }
    }
    Ok(Vec::new())
}

struct Loader<'l> {
    variables: &'l mut Variables,
    reader: &'l FileReader<'l>,
    /// Number of files read so far.
    files: &'l mut usize,
}

impl Loader<'_> {
    fn parse(&mut self, text: &str) -> Result<Yaml, String> {
        Yaml::read_as(Dialect::Compose, text, |text| self.variables.expand(text))
    }

    fn read(&mut self, path: &Path) -> Result<String, String> {
        *self.files += 1;
        if *self.files > MAX_FILES {
            return Err(format!("more than {MAX_FILES} files are included or extended"));
        }
        self.reader.read(path, FileRole::Compose)
    }

    fn layer_file(
        &mut self,
        path: &Path,
        folder: Option<&Path>,
        depth: usize,
    ) -> Result<Yaml, String> {
        let text = self.read(path)?;
        self.layer(&text, folder, depth).map_err(|error| format!("{}: {error}", path.display()))
    }

    /// Reads one file with all that it includes and extends. Its tags remain.
    fn layer(&mut self, text: &str, folder: Option<&Path>, depth: usize) -> Result<Yaml, String> {
        let root = self.parse(text)?;
        let mut pairs = Vec::new();
        for (key, value) in root.pairs().iter().filter(|(key, _)| key != "include") {
            let mut services = Vec::new();
            for (name, _) in value.pairs().iter().filter(|_| key == "services") {
                services.push((name.clone(), self.service(&root, name, folder, depth)?));
            }
            let value = if services.is_empty() { value.clone() } else { Yaml::map(services) };
            pairs.push((key.clone(), value));
        }
        let mut included = Yaml::Null;
        for entry in root.items_of("include") {
            included = merge(&included, &self.include(entry, folder, depth + 1)?);
        }
        Ok(merge(&included, &Yaml::map(pairs)))
    }

    /// Returns the service `name` of `root`, merged into the service that it extends.
    fn service(
        &mut self,
        root: &Yaml,
        name: &str,
        folder: Option<&Path>,
        depth: usize,
    ) -> Result<Yaml, String> {
        let service = root.get("services").and_then(|services| services.get(name));
        let service = service.ok_or_else(|| format!("extends: there is no service {name}"))?;
        let Some(extends) = service.get("extends") else { return Ok(service.clone()) };
        if depth > MAX_DEPTH {
            return Err(format!("{name}: extends: the services extend each other"));
        }
        let base_name = extends.text().or(extends.text_of("service")).unwrap_or_default();
        let base = match extends.text_of("file") {
            None => without_tags(&self.service(root, base_name, folder, depth + 1)?),
            Some(file) => {
                let path = folder.ok_or_else(|| needs_folder(file))?.join(file);
                let text = self.read(&path)?;
                let base = self
                    .parse(&text)
                    .and_then(|other| self.service(&other, base_name, path.parent(), depth + 1))
                    .map_err(|error| format!("{}: {error}", path.display()))?;
                rebase_service(&without_tags(&base), path.parent().unwrap_or(&path))
            }
        };
        let own = service.pairs().iter().filter(|(key, _)| key != "extends");
        Ok(merge(&base, &Yaml::map(own.cloned())))
    }

    /// Returns the services and their resources from an entry of `include`. An included file has its
    /// own folder and its own `.env`.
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
        let paths_in = |list: &[Yaml]| -> Vec<PathBuf> {
            list.iter().filter_map(Yaml::text).map(|name| folder.join(name)).collect()
        };
        let paths = paths_in(entry.get("path").unwrap_or(entry).items());
        let own_folder = entry.text_of("project_directory").map(|name| folder.join(name));
        let own_folder = own_folder.or_else(|| paths.first()?.parent().map(Path::to_owned));
        let own_folder = own_folder.ok_or("include: expected the path of a file")?;
        let env_files = paths_in(entry.items_of("env_file"));
        let (reader, kind) = (self.reader, FileRole::Variables);
        let dot_env = if env_files.is_empty() {
            reader.read_if_present(&own_folder.join(".env"), kind)?.unwrap_or_default()
        } else {
            let texts = env_files.iter().map(|path| reader.read(path, kind));
            texts.collect::<Result<Vec<_>, _>>()?.join("\n")
        };
        let files = &mut *self.files;
        let root = self.variables.with_file(&dot_env, |variables| {
            let mut loader = Loader { variables, reader, files };
            let mut root = Yaml::Null;
            for path in &paths {
                let layer = loader.layer_file(path, Some(&own_folder), depth)?;
                root = without_tags(&merge(&root, &layer));
            }
            Ok(root)
        })?;
        let section = |(key, value): &(String, Yaml)| {
            let value = match key.as_str() {
                "services" => map_values(value, |_, service| rebase_service(service, &own_folder)),
                "secrets" | "configs" => {
                    map_values(value, |_, entry| rebase_field(entry, "file", &own_folder))
                }
                "volumes" | "networks" | "x-covey" => value.clone(),
                _ => return None,
            };
            Some((key.clone(), value))
        };
        Ok(Yaml::map(root.pairs().iter().filter_map(section)))
    }
}

/// Returns a service whose relative paths are resolved in `folder`.
fn rebase_service(service: &Yaml, folder: &Path) -> Yaml {
    let volume = |entry: &Yaml| match entry.text() {
        Some(text) if text.starts_with('.') => rebase(entry, folder),
        None if entry.text_of("type") == Some("bind") => rebase_field(entry, "source", folder),
        Some(_) | None => entry.clone(),
    };
    let env_file = |entry: &Yaml| rebase_field(&rebase(entry, folder), "path", folder);
    map_values(service, |key, value| match key {
        "volumes" => Yaml::List(value.items().iter().map(volume).collect()),
        "env_file" => Yaml::List(value.items().iter().map(env_file).collect()),
        _ => value.clone(),
    })
}

fn rebase_field(entry: &Yaml, field: &str, folder: &Path) -> Yaml {
    map_values(entry, |key, value| if key == field { rebase(value, folder) } else { value.clone() })
}

fn rebase(path: &Yaml, folder: &Path) -> Yaml {
    match path.text().filter(|text| !text.starts_with('~')) {
        Some(text) => Yaml::Quoted(folder.join(text).display().to_string()),
        None => path.clone(),
    }
}

/// Returns a mapping with each value replaced; any other value stays.
fn map_values(value: &Yaml, replace: impl Fn(&str, &Yaml) -> Yaml) -> Yaml {
    let Yaml::Map(pairs) = value else { return value.clone() };
    Yaml::map(pairs.iter().map(|(key, value)| (key.clone(), replace(key, value))))
}

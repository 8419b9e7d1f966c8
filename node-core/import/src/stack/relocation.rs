//! Adapts the sources of a stack to files that a restore has put at other paths.
//!
//! The text has to yield the mounts of the restored stack. Otherwise the next edit would point the
//! stack back to the former paths, where its data is not.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use covey_types::agent::{Mount, Project};
use serde_json::json;

use super::StackSources;
use crate::files::{FileRole, SourceFile};

/// Bind mount whose source in the text is out of date.
struct MovedMount {
    service: String,
    former_source: String,
    /// The correct entry of `volumes`.
    entry: String,
}

impl StackSources {
    /// Override file for renamed volumes, and for paths that the text computes, as from a variable.
    pub const RESTORE_OVERRIDE: &str = "compose.restored.yaml";

    /// Returns these sources with each file at `new_path`, and with the mounts of `project`.
    #[must_use]
    pub fn relocated(&self, project: &Project, new_path: impl Fn(&Path) -> PathBuf) -> Self {
        let mut sources = self.clone();
        sources.file = new_path(&self.file);
        sources.folder = new_path(&self.folder);
        sources.files = self
            .files
            .iter()
            .map(|(path, file)| (new_path(path), file.clone()))
            .collect();
        for path in sources.overrides.iter_mut().chain(&mut sources.env_files) {
            *path = new_path(path);
        }
        if sources.folder != self.folder {
            sources.environment.remove("PWD");
        }

        // The text may name an environment file by its absolute path.
        for path in self.files.keys() {
            sources.replace_path(&path.to_string_lossy(), &new_path(path).to_string_lossy(), "");
        }
        // The colon tells a source from the same path in a container.
        for mount in sources.moved_mounts(project) {
            sources.replace_path(&mount.former_source, Mount::parse(&mount.entry).source, ":/");
        }

        sources.override_mounts(project);
        sources
    }

    /// Replaces a path in the compose files wherever it begins a value, and `suffix` follows.
    fn replace_path(&mut self, from: &str, to: &str, suffix: &str) {
        let files = self.files.values_mut().filter(|file| file.kind == FileRole::Compose);
        for text in files.filter_map(|file| file.text.as_mut()) {
            for start in [' ', '"', '\'', '['] {
                *text = text
                    .replace(&format!("{start}{from}{suffix}"), &format!("{start}{to}{suffix}"));
            }
        }
    }

    /// Adds an override file for the mounts that still differ from those of `project`.
    fn override_mounts(&mut self, project: &Project) {
        // The file of an earlier restore is replaced as a whole.
        let path = self.folder.join(Self::RESTORE_OVERRIDE);
        self.overrides.retain(|known| *known != path);
        self.files.remove(&path);

        let mut volumes = BTreeMap::<String, Vec<String>>::new();
        for MovedMount { service, entry, .. } in self.moved_mounts(project) {
            volumes.entry(service).or_default().push(entry.replace('$', "$$"));
        }
        let renamed = self.renamed_volumes(project).unwrap_or_default();
        if volumes.is_empty() && renamed.is_empty() {
            return;
        }

        let mut lines = vec!["# Mounts after the restore from a backup.\n".to_owned()];
        if !renamed.is_empty() {
            lines.push("volumes:\n".to_owned());
        }
        for (key, name) in renamed {
            lines.push(format!("  {}:\n    name: {}\n", json!(key), json!(name)));
        }
        if !volumes.is_empty() {
            lines.push("services:\n".to_owned());
        }
        for (service, entries) in volumes {
            lines.push(format!("  {service}:\n    volumes: {}\n", json!(entries)));
        }

        // Compose looks for its usual override files only while none is named.
        if self.overrides.is_empty() {
            self.overrides = self.implied_overrides();
        }
        self.overrides.push(path.clone());
        self.files
            .insert(path, SourceFile { kind: FileRole::Compose, text: Some(lines.concat()) });
    }

    /// Returns the override files that the plan has found without being told.
    fn implied_overrides(&self) -> Vec<PathBuf> {
        if let Some(list) = self.values().get("COMPOSE_FILE") {
            return list.split(':').skip(1).map(|name| self.folder.join(name)).collect();
        }

        let names = self.compose_files().into_iter().skip(1).map(|file| file.name);
        names
            .filter(|name| name.contains("compose.override."))
            .map(|name| self.folder.join(name))
            .collect()
    }

    /// Returns the engine's name for each key of `volumes` that has another one in `project`;
    /// `None` if the text is invalid.
    fn renamed_volumes(&self, project: &Project) -> Option<BTreeMap<String, String>> {
        let stack = self.stack()?;
        let planned = stack.spec.compose_project()?;
        let root = self.merged_text()?;

        let mut renamed = BTreeMap::new();
        for (key, definition) in root.pairs_of("volumes") {
            // The source of a mount is the key if the stack owns the volume, and otherwise its name.
            let external = definition.get("external");
            let name = definition.text_of("name").or_else(|| external?.text_of("name"));
            let default = format!("{}_{key}", planned.compose_name.as_deref().unwrap_or_default());
            let name = name.unwrap_or(if external.is_some() { key } else { &default });
            let source = if planned.external_volumes.contains(name) {
                name
            } else {
                key.as_str()
            };

            if let Some(volume) = volume_in_place_of(source, planned, project)
                && volume != planned.engine_source(source)
            {
                renamed.insert(key.clone(), volume.to_owned());
            }
        }
        Some(renamed)
    }

    /// Returns the bind mounts of the text that have another source in `project`.
    fn moved_mounts(&self, project: &Project) -> Vec<MovedMount> {
        let stack = self.stack();
        let Some(planned) = stack.as_ref().and_then(|stack| stack.spec.compose_project()) else {
            return Vec::new();
        };

        let mut moved = Vec::new();
        for (name, service) in &project.services {
            let Some(in_text) = planned.services.get(name) else {
                continue;
            };

            for entry in service.volumes.iter().filter(|entry| entry.starts_with('/')) {
                let mount = Mount::parse(entry);
                let mut former = in_text.volumes.iter().map(|text| Mount::parse(text));
                if let Some(former) = former.find(|former| former.target == mount.target)
                    && former.source != mount.source
                {
                    moved.push(MovedMount {
                        service: name.clone(),
                        former_source: former.source.to_owned(),
                        entry: entry.clone(),
                    });
                }
            }
        }
        moved
    }
}

/// Returns the engine's volume that `project` mounts where `planned` mounts `source`.
fn volume_in_place_of<'a>(
    source: &str,
    planned: &Project,
    project: &'a Project,
) -> Option<&'a str> {
    planned.services.iter().find_map(|(name, service)| {
        let mut in_text = service.volumes.iter().map(|entry| Mount::parse(entry));
        let target = in_text.find(|mount| mount.source == source)?.target;
        let mut actual = project
            .services
            .get(name)?
            .volumes
            .iter()
            .map(|entry| Mount::parse(entry));
        let mount = actual.find(|mount| mount.target == target)?;

        if project.external_volumes.contains(mount.source) {
            return Some(project.engine_source(mount.source));
        }
        project.mounts.get(mount.source)?.volume.as_deref()
    })
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    const TEXT: &str = "
services:
  web:
    image: web
    env_file: /srv/web.env
    volumes: [./db:/db, /photos:/photos, '${FILMS}/new:/films:ro']
";

    #[test]
    fn relocated_text_yields_the_renamed_volumes() {
        let text = "
services:
  web: {image: web, volumes: ['films:/films', 'db:/db', 'shared:/music']}
volumes:
  films:
  db:
  shared: {external: true, name: music}
";
        let mut sources = StackSources {
            file: "/srv/wiki/compose.yaml".into(),
            folder: "/srv/wiki".into(),
            ..StackSources::default()
        };
        let expected = text
            .replace("  films:", "  films: {name: wiki_films-restored}")
            .replace("name: music", "name: music-restored");
        sources.set_file(Path::new("compose.yaml"), expected);
        let restored = sources.stack().unwrap();
        let project = restored.spec.compose_project().unwrap();
        sources.set_file(Path::new("compose.yaml"), text.to_owned());

        let moved = sources.relocated(project, Path::to_path_buf).stack().unwrap();

        let planned = moved.spec.compose_project().unwrap();
        assert_eq!(planned.engine_source("films"), "wiki_films-restored");
        assert_eq!(planned.mounts, project.mounts);
        assert_eq!(planned.services, project.services);
    }

    #[test]
    fn relocated_text_yields_the_new_mounts() {
        let mut sources = StackSources {
            file: "/srv/wiki/compose.yaml".into(),
            folder: "/srv/wiki".into(),
            ..StackSources::default()
        };
        for (path, text) in [
            ("compose.yaml", TEXT),
            ("compose.override.yaml", "services: {web: {hostname: wiki}}"),
            (".env", "FILMS=/films"),
            ("/srv/web.env", "TZ=UTC"),
        ] {
            sources.set_file(Path::new(path), text.to_owned());
        }
        let stack = sources.stack().unwrap();
        let mut project = stack.spec.compose_project().unwrap().clone();
        for entry in &mut project.services.get_mut("web").unwrap().volumes {
            entry.insert_str(0, "/new");
        }

        let moved = stack
            .sources
            .unwrap()
            .relocated(&project, |path| format!("/new{}", path.display()).into());

        assert_eq!(
            moved.stack().unwrap().spec.compose_project().unwrap().services,
            project.services
        );
        assert!(
            moved.compose_files()[0]
                .text
                .contains("[./db:/db, /new/photos:/photos,")
        );
    }
}

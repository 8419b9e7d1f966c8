//! Edits of a specification after which an agent would not find its data.
//!
//! Renaming a volume or adding replicas looks harmless, but would start the agent with an empty
//! folder. [`AgentSpec::check_continuity`] refuses such an edit, with a message that tells the user
//! how to make the change safely.
//!
//! Several rules concern the *home* of a stack: the computer to which the paths in its compose file
//! refer.

use crate::{
    agent::{AgentSpec, Project, Runtime},
    ids::Name,
};

/// Reason why an edit would separate an agent from its data. The agent is unchanged.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ContinuityError {
    /// The edit removes the data folder: keep it, or remove the agent.
    #[error(
        "{name} would start without its data: keep `--keep-data` and its volumes, or first run \
         `covey rm {name}`, which keeps its snapshots"
    )]
    NoFolder { name: Name },
    /// The edit changes between one replica and several: start a new agent from a copy.
    #[error(
        "{name} would start empty, because each replica has its own data: save the files with \
         `covey data get`, and start a new agent with `--replicas` and `--data-from`"
    )]
    Replicas { name: Name },
    /// The edit changes between a program and containers: start a new agent from a copy.
    #[error(
        "{name} would not find its data, because programs and containers keep it in different \
         places: save the files with `covey data get`, and start a new agent with `--data-from`"
    )]
    Runtime { name: Name },
    /// The edit gives a program its first data folder, but would start it away from the files that
    /// it has written so far: add the folder in a separate edit.
    #[error(
        "{name} would start without the files that it wrote on {computer}: turn on `--keep-data` \
         while {computer} is on, and change the computer or the replicas afterwards"
    )]
    FirstFolder { name: Name, computer: String },
    /// The edit switches the working folder between the data folder and one given with `--folder`:
    /// start a new agent from a copy.
    #[error(
        "{name} would work in another folder, without the files that it wrote: leave `--folder` as \
         it is, or start a new agent and bring the files along with `covey data get` or `--data-from`"
    )]
    WorkingFolder { name: Name },
    /// The edit replaces or drops a volume: keep it mounted, at least read-only.
    #[error(
        "{service} would no longer find the files of {volume} at {path}: keep that volume. To give \
         it up on purpose, first mount it as `{volume}:/old:ro`; a later update may remove that"
    )]
    Volume { service: String, volume: String, path: String },
    /// The edit moves a mount without telling the service: keep both paths for one update.
    #[error(
        "{service} would no longer find the files of {volume} at {path}: check the new path. To move \
         the mount on purpose, keep `{volume}:{path}` beside it; a later update may remove that"
    )]
    Path { service: String, volume: String, path: String },
    /// The edit adds or drops a mount, or changes its class, while the newest data is not on the
    /// home computer: move the stack home.
    #[error(
        "{mount} belongs to {computer}, but the newest data of {name} is on another computer: first \
         run `covey move {name} {computer}`, and then repeat this change"
    )]
    Away { name: Name, mount: String, computer: String },
    /// The edit concerns files on a home computer that is not in the cluster: choose a new home.
    #[error(
        "{mount} belongs to a computer that is not in this cluster: keep the paths as they were, \
         and first run `covey stack home {name}` on the computer that replaces it"
    )]
    HomeGone { name: Name, mount: String },
    /// The edit changes the home computer, or changes a mount's class in a stack that has no home:
    /// use `covey data mounts`.
    #[error(
        "{name} would not find the files of its mounts: leave `home` and `mounts` as they are, and \
         change a class with `covey data mounts`"
    )]
    Home { name: Name },
}

/// One mount of a volume or folder in a service's container.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct VolumeUse<'a> {
    service: &'a str,
    /// Name of the volume, or absolute path on the computer.
    source: &'a str,
    /// Mount point in the container.
    path: &'a str,
    /// Whether the source is a named volume that belongs to the project.
    is_own_volume: bool,
    is_writable: bool,
}

impl AgentSpec {
    /// Returns `true` for a program that gets a fresh working folder at each start.
    #[must_use]
    pub fn has_temporary_folder(&self) -> bool {
        self.data.is_none()
            && matches!(&self.runtime, Runtime::Program(program) if program.folder.is_none())
    }

    /// Checks that an agent of this specification continues with the data that it had under
    /// `previous`.
    ///
    /// # Errors
    ///
    /// Returns the first difference that separates the agent from its data.
    pub fn check_continuity(&self, previous: &Self) -> Result<(), ContinuityError> {
        if let (Runtime::Project(old), Runtime::Project(new)) = (&previous.runtime, &self.runtime) {
            check_volumes(old, new)?;
            if !keeps_home(old, new) {
                return Err(ContinuityError::Home { name: self.name.clone() });
            }
        }

        // A program works in its data folder unless the specification names another folder. After a
        // switch between the two, it would no longer see its files.
        let name = self.name.clone();
        if let (Runtime::Program(old), Runtime::Program(new)) = (&previous.runtime, &self.runtime)
            && old.folder.is_some() != new.folder.is_some()
            && self.data.is_some()
            && !previous.has_temporary_folder()
        {
            return Err(ContinuityError::WorkingFolder { name });
        }

        // The remaining rules protect an existing data folder.
        if previous.data.is_none() {
            return Ok(());
        }

        if self.data.is_none() {
            return Err(ContinuityError::NoFolder { name });
        }
        if (self.replica_count() == 1) != (previous.replica_count() == 1) {
            return Err(ContinuityError::Replicas { name });
        }
        if self.runtime.kind() != previous.runtime.kind() {
            return Err(ContinuityError::Runtime { name });
        }

        Ok(())
    }
}

/// Returns `true` if the edit does not point the mounts at another computer's files.
///
/// If neither version has a home, the edit must not be one that needs a home.
fn keeps_home(old: &Project, new: &Project) -> bool {
    match (old.home_of_mounts(), new.home_of_mounts()) {
        (Some(old), Some(new)) => old == new,
        (None, None) => new.source_needing_home(old).is_none(),
        (Some(_), None) | (None, Some(_)) => true,
    }
}

/// Checks that each service keeps its writable volumes, even if the service was renamed.
///
/// Removing a whole service is allowed, because its volumes stay in the data folder.
fn check_volumes(old: &Project, new: &Project) -> Result<(), ContinuityError> {
    let new_uses = volume_uses(new);
    let old_uses = volume_uses(old);

    for before in old_uses.iter().filter(|before| before.is_writable) {
        // Split the new mounts of this service by whether they still have the same source. If the
        // service is gone, any added service may be the same one under a new name.
        let has_service = new.services.contains_key(before.service);
        let mut kept = Vec::new();
        let mut others = Vec::new();
        for &after in &new_uses {
            let may_be_renamed = !has_service && !old.services.contains_key(after.service);
            if after.service != before.service && !may_be_renamed {
                continue;
            }

            if after.source == before.source && after.is_own_volume == before.is_own_volume {
                kept.push(after);
            } else {
                others.push(after);
            }
        }

        // All is well if the volume is still mounted at the same path. A read-only mount at another
        // path passes too, because that is how a user gives up a volume on purpose.
        if kept
            .iter()
            .any(|after| after.path == before.path || !after.is_writable)
        {
            continue;
        }

        // Another source at the same path hides the old files. We allow that only if neither source
        // is one of the project's volumes, because people move their own folders by hand and then
        // update the path.
        let is_replaced = others.iter().any(|after| {
            after.path == before.path && (before.is_own_volume || after.is_own_volume)
        });
        let is_dropped = has_service && before.is_own_volume && kept.is_empty();
        // The volume is still mounted, but only at new paths.
        let is_moved = !kept.is_empty() && kept.iter().all(|after| !old_uses.contains(after));

        let service = before.service.to_owned();
        let volume = before.source.to_owned();
        let path = before.path.to_owned();
        if is_replaced || is_dropped {
            return Err(ContinuityError::Volume { service, volume, path });
        }
        if is_moved && expects_same_paths(old, new, before.service) {
            return Err(ContinuityError::Path { service, volume, path });
        }
    }

    Ok(())
}

/// Returns `true` if a service will look for its files where it did before, because the edit
/// changes none of the settings that could point it elsewhere.
fn expects_same_paths(old: &Project, new: &Project, service: &str) -> bool {
    let (Some(before), Some(after)) = (old.services.get(service), new.services.get(service)) else {
        return false;
    };

    before.image == after.image
        && before.entrypoint == after.entrypoint
        && before.command == after.command
        && before.env == after.env
        && before.folder == after.folder
}

/// Parses the mounts of all services, which have the form `SOURCE:PATH[:OPTIONS]`.
fn volume_uses(project: &Project) -> Vec<VolumeUse<'_>> {
    let mut uses = Vec::new();
    for (name, service) in &project.services {
        for volume in &service.volumes {
            let Some((source, rest)) = volume.split_once(':') else {
                continue;
            };
            let (path, options) = rest.split_once(':').unwrap_or((rest, ""));

            uses.push(VolumeUse {
                service: name,
                source,
                path: path.trim_end_matches('/'),
                is_own_volume: !source.starts_with('/')
                    && !project.external_volumes.contains(source),
                is_writable: options.split(',').all(|option| option != "ro"),
            });
        }
    }

    uses
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::agent::{DataFolder, Program, ProjectService};

    #[test]
    fn service_keeps_the_volumes_to_which_it_wrote() {
        for (old, new, is_accepted) in [
            ("db a:/db", "db a:/db b:/logs", true),
            ("db a:/db", "db a:/db a:/var/db", true),
            ("db a:/db a:/var/db", "db a:/var/db", true),
            ("db a:/db", "sql a:/db", true),
            ("db a:/db", "web", true),
            ("db a:/db", "db a:/old:ro b:/db", true),
            ("db a:/old:ro b:/db", "db b:/db", true),
            ("db /srv:/db", "db /mnt:/db", true),
            ("db a:/db", "db", false),
            ("db a:/db", "db a:/bd", false),
            ("db /srv:/db", "db /srv:/bd", false),
            ("db a:/db", "db b:/db", false),
            ("db a:/db", "sql b:/db/", false),
            ("db a:/db", "db /srv:/db", false),
            ("db /srv:/db", "db a:/db", false),
            ("db a:/db b:/logs", "db b:/db a:/logs", false),
        ] {
            let result = check_volumes(&project(old), &project(new));

            assert_eq!(result.is_ok(), is_accepted, "{old} to {new}");
        }
    }

    #[test]
    fn mount_may_move_with_a_new_image() {
        let mut new = project("db a:/var/db");
        new.services.get_mut("db").unwrap().image.push_str("db:2");

        assert_eq!(check_volumes(&project("db a:/db"), &new), Ok(()));
    }

    #[test]
    fn program_with_data_neither_gains_nor_loses_a_stated_folder() {
        let spec = |folder: Option<&str>| {
            let program = Program { folder: folder.map(str::to_owned), ..Program::default() };
            let spec = AgentSpec::new(Name::new("notes").unwrap(), Runtime::Program(program));
            AgentSpec { data: Some(DataFolder::default()), ..spec }
        };

        assert!(spec(Some("/srv")).check_continuity(&spec(None)).is_err());
        assert!(spec(None).check_continuity(&spec(Some("/srv"))).is_err());
        assert!(spec(Some("/mnt")).check_continuity(&spec(Some("/srv"))).is_ok());
    }

    /// Returns a project of one service, from its name and its volumes.
    fn project(text: &str) -> Project {
        let mut words = text.split(' ').map(str::to_owned);
        let name = words.next().unwrap();
        let service = ProjectService { volumes: words.collect(), ..ProjectService::default() };
        Project { services: [(name, service)].into(), ..Project::default() }
    }
}

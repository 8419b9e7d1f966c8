//! Checks whether this computer could run an agent, without starting the agent.
//!
//! A *requirement* is something that an agent needs on its computer, such as a program, a folder or
//! an image. The node publishes the requirements that are unmet, each with its cause. A result also
//! states how long it stays valid, so that costly checks are repeated rarely.

use std::{ffi::OsString, io::ErrorKind, net::Ipv4Addr, path::Path, time::Duration};

use covey_os::{task::spawn_blocking, volume};
use covey_types::agent::{AgentSpec, Requirement, Runtime, image::PinnedImage};
use futures::future::BoxFuture;
use tokio::{fs, net::TcpSocket};

use super::{
    container::{self, ImageSource, project::obstacles},
    lifecycle::ProgramStartError,
    program::{files, run::search_path},
    resources::{RunContext, RuntimeResources},
};
use crate::{
    cpu_limit,
    requirement_check::{RequirementCheck, StartOccasion},
};

/// How long we trust that the engine has an image. With a longer time we would be slow to notice a
/// pruned image. With a shorter one, an engine that systemd starts on demand would never go idle.
const LOCAL_IMAGE_TTL: Duration = Duration::from_hours(1);
/// Validity of a check that found the image in its registry. Registries limit the requests of
/// anonymous users to some dozens an hour.
const REGISTRY_IMAGE_TTL: Duration = Duration::from_hours(24);
/// Validity of a check that did not find the image, or got no clear response. It is short, because
/// the user may be building or pulling the image right now.
const MISSING_IMAGE_TTL: Duration = Duration::from_mins(5);
/// Validity of a check that reached the engine. A dead engine goes unnoticed for this long.
const ENGINE_TTL: Duration = Duration::from_secs(15);
/// Validity of a check of the engine's disk. Just asking Podman for its folder takes almost 1 s.
const ENGINE_SPACE_TTL: Duration = Duration::from_mins(1);
/// Validity of a check that found the ports free. Each such check has to list all containers.
const FREE_PORTS_TTL: Duration = Duration::from_mins(1);
/// Cause of all requirements that are unmet for lack of an engine.
const NO_ENGINE: &str = "neither Podman nor Docker can be reached";

/// Checks a requirement. Starts no program, and pulls no image.
pub(crate) async fn check(requirement: &Requirement) -> RequirementCheck {
    let unmet = match requirement {
        Requirement::Program { command, search_path: configured_path } => {
            let folders = configured_path.clone().map(OsString::from).or_else(search_path);
            check_program(command.clone(), folders).await
        }
        Requirement::Folder(folder) => match fs::metadata(folder).await {
            Ok(metadata) if metadata.is_dir() => None,
            _ => Some(format!("there is no folder {folder}")),
        },
        Requirement::Path(path) => match fs::metadata(path).await {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                Some(format!("there is no {path}"))
            }
            // An engine that runs as root may reach a path that this user cannot.
            _ => None,
        },
        Requirement::Image(image) => return check_image(image).await,
        Requirement::Engine if container::has_engine().await => {
            return RequirementCheck { unmet: None, valid_for: ENGINE_TTL };
        }
        Requirement::Engine => Some(NO_ENGINE.to_owned()),
        Requirement::Space(path) => check_space(path.clone()).await,
        Requirement::EngineSpace => {
            let unmet = match container::storage_folder().await {
                Some(folder) => check_space(folder).await,
                None => None,
            };
            return RequirementCheck { unmet, valid_for: ENGINE_SPACE_TTL };
        }
        Requirement::Ports { project, numbers } => {
            let unmet = container::published_ports::describe_conflict(project, numbers).await;
            let valid_for = if unmet.is_some() {
                Duration::ZERO
            } else {
                FREE_PORTS_TTL
            };
            return RequirementCheck { unmet, valid_for };
        }
        Requirement::Disk { .. } | Requirement::Share { .. } => {
            container::mount_survey::check(requirement).await
        }
        Requirement::ShareVolume { .. } => {
            let unmet = container::mount_survey::check(requirement).await;
            return RequirementCheck { unmet, valid_for: ENGINE_TTL };
        }
        Requirement::PrivilegedPort(number) => check_port_right(*number),
        // The node checks these itself.
        Requirement::Address(_) | Requirement::NoClash(_) => None,
        Requirement::CpuLimit => match spawn_blocking(cpu_limit::check_support).await {
            Ok(Err(_)) => Some("the CPU time of programs cannot be limited".to_owned()),
            _ => None,
        },
    };

    // The remaining results are not cached.
    RequirementCheck { unmet, valid_for: Duration::ZERO }
}

/// Returns why the containers of `spec` could not start here; `None` if no cause is known.
pub(crate) fn find_obstacle<'a>(
    programs: &'a RuntimeResources,
    spec: &'a AgentSpec,
    occasion: StartOccasion,
) -> BoxFuture<'a, Option<String>> {
    Box::pin(async move {
        let Runtime::Project(project) = &spec.runtime else {
            return None;
        };
        certain_cause(obstacles::check(programs, spec, project, occasion).await)
    })
}

/// Returns why an agent that still runs on another node could not start here. Pulls its images.
pub(crate) async fn check_arrival(
    programs: &RuntimeResources,
    context: RunContext<'_>,
) -> Option<String> {
    let spec = context.spec;
    if let Some(cause) = certain_cause(programs.secrets(&spec.secrets).await) {
        return Some(cause);
    }
    if let Some(cause) = find_obstacle(programs, spec, StartOccasion::Move).await {
        return Some(cause);
    }

    let Runtime::Project(project) = &spec.runtime else {
        return None;
    };
    certain_cause(obstacles::fetch_images(programs, project, context.log).await)
}

/// Returns the cause of a failed check, unless the failure may be temporary.
fn certain_cause<T>(result: Result<T, ProgramStartError>) -> Option<String> {
    match result.err()? {
        ProgramStartError::CannotRun(cause) => Some(cause),
        error => {
            tracing::debug!(?error, "check before a start has no result");
            None
        }
    }
}

/// Returns the cause if the node lacks the right to listen at the port `number`.
fn check_port_right(number: u16) -> Option<String> {
    // A socket that permits reuse and never listens takes the port from nobody.
    let socket = TcpSocket::new_v4().ok()?;
    socket.set_reuseaddr(cfg!(unix)).ok()?;
    let error = socket.bind((Ipv4Addr::UNSPECIFIED, number).into()).err()?;

    (error.kind() == ErrorKind::PermissionDenied).then(|| {
        format!(
            "synchronous replication needs the right to open port {number}, or a port above 1023"
        )
    })
}

/// Returns why `command` cannot be run from the search path `folders`; `None` if it can.
async fn check_program(command: String, folders: Option<OsString>) -> Option<String> {
    // The agent has no working folder and no files here yet, so only installed programs count.
    let (working_folder, agent_file) = (Path::new("/"), None);
    let lookup = spawn_blocking(move || {
        files::find(working_folder, &command, agent_file, folders.as_deref())
    });

    match lookup.await.ok()? {
        Err(ProgramStartError::Missing(program)) => {
            Some(format!("the program {} is not installed", program.command))
        }
        Err(ProgramStartError::CannotRun(cause)) => Some(cause),
        // An I/O error may be temporary, and says nothing about the program.
        Ok(_) | Err(ProgramStartError::Io(_)) => None,
    }
}

/// Returns `path` as the cause if its disk is almost full. We leave out how much space is free:
/// that number changes all the time, and every change of a cause is sent to all nodes.
async fn check_space(path: String) -> Option<String> {
    let check = spawn_blocking(move || {
        // The node may be unable to enter another user's folder. The parent of such a folder is
        // usually on the same disk.
        let nearest = Path::new(&path)
            .ancestors()
            .find(|folder| folder.try_exists().is_ok())?;
        let (free, capacity) = volume::usable_room(nearest)?;

        if free < volume::reserve(capacity) {
            Some(path)
        } else {
            None
        }
    });
    check.await.ok()?
}

/// Checks that the engine has the image, or could pull it.
async fn check_image(image: &PinnedImage) -> RequirementCheck {
    let name = &image.name;
    let (unmet, valid_for) = match container::locate_image(image).await {
        ImageSource::NoEngine => (Some(NO_ENGINE.to_owned()), Duration::ZERO),
        ImageSource::Engine => (None, LOCAL_IMAGE_TTL),
        ImageSource::Registry => (None, REGISTRY_IMAGE_TTL),
        ImageSource::Nowhere => {
            (Some(format!("the image {name} is missing, and cannot be pulled")), MISSING_IMAGE_TTL)
        }
        ImageSource::Unknown => (None, MISSING_IMAGE_TTL),
    };

    RequirementCheck { unmet, valid_for }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn program_is_looked_up_as_at_a_start() {
        let program = |command: &str, search_path: &str| Requirement::Program {
            command: command.to_owned(),
            search_path: Some(search_path.to_owned()),
        };

        assert_eq!(check(&program("sh", "/bin")).await.unmet, None);
        assert_eq!(check(&program("/bin/sh", "/no/such")).await.unmet, None);
        let cause = check(&program("sh", "/no/such")).await.unmet;
        assert_eq!(cause.as_deref(), Some("the program sh is not installed"));
        let cause = check(&program("/no/such/sh", "/bin")).await.unmet;
        assert_eq!(cause.as_deref(), Some("/no/such/sh: there is no such file"));
    }

    #[tokio::test]
    async fn file_serves_as_a_volume_but_not_as_a_working_folder() {
        let file = || "/bin/sh".to_owned();

        assert!(check(&Requirement::Path(file())).await.unmet.is_none());
        assert!(check(&Requirement::Folder(file())).await.unmet.is_some());
        assert!(check(&Requirement::Path("/no/such".to_owned())).await.unmet.is_some());
    }
}

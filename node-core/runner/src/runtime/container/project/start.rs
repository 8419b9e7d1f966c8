//! Start of an instance of a project.
//!
//! The instance keeps the containers that fit its specification, and creates the others, in three
//! steps. `prepare` pulls images and makes checks while an earlier version still runs. `clear`
//! stops the outdated containers. `create` creates the new containers, or finds retained ones that
//! fit, and their supervisors then start them.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
};

use covey_node_logic::supervision::needs_restart;
use covey_os::task::{Task, spawn_blocking};
use covey_types::agent::{LogStream, Mount, Project, ProjectService};
use futures::future::BoxFuture;

use super::{
    ProjectContainers, changes, image_volumes, inline_files, network, obstacles, relays,
    request::ProjectPlan, reuse, service, volume_record::VolumeRecord, volumes,
};
use crate::{
    node_api::AgentSecrets,
    runtime::{
        container::{cleanup, cpu_limit, detached, engine::Engine, image::ImageStore},
        lifecycle::ProgramStartError,
        ports::AssignedPort,
        resources::{RunContext, RuntimeResources},
        stack_table::{Halt, ServiceRecord, StackRecord},
    },
};

/// Result of the steps that change no container and no data.
#[derive(Debug)]
pub(super) struct Preparation {
    /// The part of the project that runs here, with its images resolved, and with the volumes that these images declare.
    pub(super) project: Project,
    pub(super) secrets: AgentSecrets,
    /// Services whose containers stay.
    pub(super) kept: BTreeSet<String>,
    /// Volumes of the images; `None` if all containers stay.
    pub(super) volumes: Option<VolumeRecord>,
}

/// Finds the containers that stay, and gets the images and secrets for the others. The services of
/// an earlier version keep running meanwhile. Cancel safe.
pub(super) async fn prepare(
    programs: &RuntimeResources,
    context: RunContext<'_>,
    project: &Project,
    containers: &ProjectContainers,
) -> Result<Preparation, ProgramStartError> {
    let engine = &containers.engine;
    let record = containers.record();
    let spec = context.spec;
    let local_part = project.part_on(programs.node);
    let is_update = |kept: &BTreeSet<String>| {
        kept.len() < local_part.services.len() || needs_restart(&record.spec, spec)
    };

    // If all containers stay, as after a restart of the node, the checks below are skipped and
    // missing secrets are tolerated. A failure would only end a stack that works.
    let kept = changes::unchanged_services(engine, &record, spec, &local_part).await?;
    if !is_update(&kept) {
        let secrets = programs.secrets(&spec.secrets).await.unwrap_or_default();
        let project = Project::clone(&local_part);
        return Ok(Preparation { project, secrets, kept, volumes: None });
    }

    cleanup::sweep(&programs.ended, programs.node).await?;
    cleanup::make_way(engine, &programs.ended, &spec.name).await?;
    volumes::check_computer(engine, &local_part, programs.node).await?;

    let secrets = programs.secrets(&spec.secrets).await?;
    let project = &ImageStore::new(engine.clone(), programs)
        .resolve(project, context.log)
        .await?;
    // The record of the volumes goes home with the data, so it covers the home services too.
    let (project, volumes) = image_volumes::add(engine, context, project).await?;
    let project = project.part_on(programs.node).into_owned();
    volumes::check_writers(engine, spec, programs.node).await?;

    // `create` would find these obstacles only after the old containers have stopped.
    if !record.services.is_empty() {
        obstacles::check_clashes(programs, engine, spec, &project).await?;
        obstacles::check_volumes(programs, engine, spec, &project).await?;
    }

    // The engine can publish a port only at an address that the computer has. Most stacks publish
    // at all addresses, so a missing one does not prevent the start.
    if !programs.agent_api.await_address(spec.name.clone()).await {
        let line = "starting without its own address; `covey address` says why";
        context.log.write(LogStream::Host, line.to_owned());
    }

    // The comparison is repeated now that the images are resolved.
    let mut kept = changes::unchanged_services(engine, &record, spec, &project).await?;
    if is_update(&kept) {
        changes::narrow_for_update(&mut kept, &record, &project, &secrets);
    }

    Ok(Preparation { project, secrets, kept, volumes: Some(volumes) })
}

/// Stops the containers that are not `kept`, and drops them from the record. Then awaits
/// `begin_trial`, which takes the snapshot to which a failed update returns.
pub(super) async fn clear(
    programs: &RuntimeResources,
    context: RunContext<'_>,
    containers: &ProjectContainers,
    kept: &BTreeSet<String>,
    begin_trial: BoxFuture<'_, io::Result<()>>,
) -> Result<(), ProgramStartError> {
    let mut outdated = StackRecord::clone(&containers.record());
    outdated.services.retain(|name, _| !kept.contains(name));

    if !outdated.services.is_empty() {
        let _not_paused = containers.gate.read().await;
        // Record the reason before stopping. If the node crashed in between, it would otherwise
        // assume that a person had stopped the containers, and leave them off.
        containers
            .set_halt(|name| !kept.contains(name), Some(Halt::Outdated))
            .await;
        detached::stop_services(&containers.engine, &programs.stacks, &outdated, context.log)
            .await?;
        containers
            .change(|record| record.services.retain(|name, _| kept.contains(name)))
            .await;
    }

    begin_trial
        .await
        .map_err(|error| io::Error::other(format!("no snapshot before the update: {error}")))?;
    Ok(())
}

/// Creates the volumes, the networks and the missing containers. Returns the published ports, and
/// the node's listeners at the relayed ones.
///
/// No container is started, so a project that this computer cannot run changes no data.
pub(super) async fn create(
    programs: &RuntimeResources,
    context: RunContext<'_>,
    project: &Project,
    containers: &ProjectContainers,
    volumes: Option<VolumeRecord>,
) -> Result<(Vec<AssignedPort>, Vec<Task>), ProgramStartError> {
    let engine = &containers.engine;
    let spec = context.spec;
    let mut record = StackRecord { spec: spec.clone(), ..StackRecord::clone(&containers.record()) };
    // The agent has all its ports, even if some lead to services that have stayed at home.
    let whole = spec.compose_project().unwrap_or(project);
    let mut numbers = reuse::port_numbers(engine, project, &record).await?;
    numbers.extend(relays::kept_numbers(&record));
    let (ports, relays) = relays::assign(spec, whole, &numbers).await?;
    let networks = network::ensure(programs, engine, spec, project, &record.prefix).await;
    let listeners = relays::open(programs, context, engine, &record, &relays).await?;

    // `volumes` is `None` if all containers stay, so nothing has to be created. A failure of
    // `ensure` is then ignored, because it is no reason to end running containers.
    let Some(volume_record) = volumes else {
        containers.change(|stored| *stored = record).await;
        return Ok((ports, listeners));
    };

    let networks = networks?;

    // Refuse the start if a service would lose the files in a volume that its image declares.
    if spec.data.is_some() {
        let folder = programs.folders.path(&spec.name);
        let project = project.clone();
        let granted = programs.folders.granted_paths(&spec.name)?;
        let update = spawn_blocking(move || volume_record.update(&folder, &granted, &project));
        update.await.map_err(io::Error::other)??;
    }

    let volumes = volumes::prepare(programs, engine, &spec.name, project).await?;
    let plan = ProjectPlan {
        context,
        project,
        node: programs.node,
        prefix: &record.prefix,
        volumes: &volumes,
        ports: &ports,
        relays: &relays,
        networks: &networks,
        is_podman: engine.podman_version().await?.is_some(),
    };

    for name in project.stages().concat() {
        let Some(service) = project.services.get(name) else {
            continue;
        };
        if record.services.contains_key(name) {
            continue;
        }

        let entry = create_container(programs, engine, &plan, name, service)
            .await
            .map_err(|error| service::start_error(name, error))?;
        record.services.insert(name.to_owned(), entry);
        // With a new container, the project has to become ready again.
        record.has_started = false;
    }

    containers.change(|stored| *stored = record).await;
    Ok((ports, listeners))
}

/// Keeps the services off that a person has stopped, except those that a starting service needs.
pub(super) async fn keep_stopped(
    programs: &RuntimeResources,
    project: &Project,
    containers: &ProjectContainers,
) {
    let stack = containers.record().spec.name.clone();
    let mut stopped = programs.agent_api.stopped_services(stack).await;

    // Dependents come first, so that indirect prerequisites are found as well.
    for name in project.stages().concat().into_iter().rev() {
        let Some(service) = project.services.get(name) else {
            continue;
        };
        if stopped.iter().any(|other| other == name) {
            continue;
        }

        for (needed, _) in service.prerequisites() {
            stopped.retain(|other| other != needed);
        }
    }

    containers
        .set_halt(|name| stopped.iter().any(|it| it == name), Some(Halt::Stopped))
        .await;
}

/// Creates the container of one service, unless a retained one fits. Returns its entry for the
/// record of the stack.
async fn create_container(
    programs: &RuntimeResources,
    engine: &Engine,
    plan: &ProjectPlan<'_>,
    name: &str,
    service: &ProjectService,
) -> Result<ServiceRecord, ProgramStartError> {
    let RunContext { spec, secrets, log, .. } = plan.context;
    let container = plan.project.container_name(plan.prefix, name);

    let ports = port_numbers(plan, name, service);
    let mut request = plan.creation_body(name, service);
    reuse::add_labels(engine, spec, &ports, &mut request).await?;

    let retained = reuse::find(programs, engine, &container, service, &request).await?;
    let warnings = if let Some(retained) = &retained {
        reuse::warnings(retained, &container, &request)
    } else {
        cleanup::free_name(engine, programs, &container).await?;
        engine.create_service(&container, &request).await?
    };
    inline_files::copy(engine, &container, service, secrets).await?;
    if cpu_limit::quota(service, &spec.limits) > 0 {
        engine.check_cpu_limit(&container).await?;
    }
    let verb = if retained.is_some() { "kept" } else { "created" };
    log.write(LogStream::Host, format!("{verb} the container {container}"));
    for warning in &warnings {
        log.write(LogStream::Host, format!("warning for the container {container}: {warning}"));
    }

    let Some(created) = engine.find_container(&container).await? else {
        return Err(io::Error::other("its container was removed at once").into());
    };
    if spec.outlives_node() {
        // The output cursor of an earlier container, if there is one, no longer applies.
        let _ = tokio::fs::remove_file(programs.stacks.cursor_file(&spec.name, name)).await;
    } else {
        // The guard process kills this container if the node dies.
        programs
            .spawner()?
            .guard_container(created.id.clone(), Some(engine.socket.clone()))
            .await;
    }

    Ok(ServiceRecord {
        former_start_ns: created.started_ns(),
        id: created.id,
        image: created.image,
        secrets: changes::hash_secrets(service, secrets),
        ports,
        data_paths: data_paths(plan.project, service),
        halt: None,
        warnings,
    })
}

/// Returns the numbers on this computer of the named and the relayed ports of a service.
fn port_numbers(
    plan: &ProjectPlan<'_>,
    name: &str,
    service: &ProjectService,
) -> BTreeMap<String, u16> {
    let mut ports = BTreeMap::new();
    for (port, assigned) in plan.context.spec.ports.iter().zip(plan.ports) {
        if service.ports.iter().any(|link| link.name == port.name) {
            ports.insert(port.name.clone(), assigned.local.number);
        }
    }
    for relay in plan.relays_of(name) {
        ports.insert(relays::record_key(relay.port), relay.private);
    }
    ports
}

/// Returns the paths in the data folder to which a service can write.
fn data_paths(project: &Project, service: &ProjectService) -> BTreeSet<String> {
    if project.standalone {
        // A single container mounts the whole data folder, for which the empty path stands.
        return [String::new()].into();
    }

    service
        .volumes
        .iter()
        .map(|text| Mount::parse(text))
        .filter(|mount| !mount.is_read_only)
        .filter_map(|mount| project.data_path(mount.source))
        .collect()
}

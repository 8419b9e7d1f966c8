//! Implements the hidden `covey package`, which the scripts in `packaging` call as root.

use std::{
    fs,
    path::{Path, PathBuf},
};

use covey_node::driver::Holder;
use covey_os::profile::{self, DEFAULT_PROFILE};

use super::{
    account::{Account, TIME_LIMIT, detached},
    install::{kept_variables, read_user_unit, this_program},
    service::{Service, is_profile_name},
    undo, upgrade,
};
use crate::{CliError, CliResult, args::PackageVerb, autostart::SYSTEMD, out::Out, tool::run_tool};

pub(crate) async fn run(out: &Out, verb: PackageVerb) -> CliResult<()> {
    let program = this_program()?;
    let mut services = if Path::new(SYSTEMD).is_dir() {
        Service::all()
    } else {
        Vec::new()
    };
    services
        .retain(|service| service.is_of_package() || service.program() == Some(program.clone()));

    match verb {
        PackageVerb::Upgrade => switch(&services, out).await,
        PackageVerb::Resume => {
            for service in &services {
                let own_program = service.program().unwrap_or_else(|| program.clone());
                report(out, upgrade::resume(service, &own_program, out));
            }
            Ok(())
        }
        PackageVerb::Uninstall => {
            let installed: Vec<_> = Service::all().iter().map(Service::data_folder).collect();

            // One failure must not keep the other stacks from their way out. The package's own
            // unit comes last: it stays installed, so the others would leave the firewall to it.
            for service in services.iter().rev() {
                report(out, remove(service, out).await);
            }
            // Any user can make up such nodes and stall them, so they must not delay the services.
            for account in Account::all() {
                for node in nodes_without_service(&account, &installed, &program) {
                    report(out, remove(&node, out).await);
                }
            }
            Ok(())
        }
    }
}

fn report(out: &Out, outcome: CliResult<()>) {
    if let Err(error) = outcome {
        out.error(&error);
    }
}

/// Checks all data folders before it restarts any service.
async fn switch(services: &[Service], out: &Out) -> CliResult<()> {
    if services.is_empty() {
        return Ok(());
    }

    run_tool("systemctl", &["daemon-reload"])?;
    for service in services {
        // A data folder must not be able to block every later version.
        if !service.is_enabled() && !service.state()?.is_wanted() {
            continue;
        }

        let program = service.program().map_or_else(this_program, Ok)?;
        upgrade::check(service, &program, &service.variables()).map_err(|error| {
            CliError::Failed(format!(
                "{error}\nNothing was changed. To install this version anyway, first switch Covey \
                 off: sudo systemctl disable --now '{}'",
                service.unit
            ))
        })?;
    }

    for service in services {
        if service.state()?.is_wanted() {
            out.note(&format!("restarting {}; your stacks keep running", service.unit));
            upgrade::restart(service).await?;
            out.note(&format!("Covey {} is running", env!("CARGO_PKG_VERSION")));
        }
    }
    Ok(())
}

async fn remove(service: &Service, out: &Out) -> CliResult<()> {
    if !service.is_of_package() {
        // What follows is in that user's hands.
        let Service { account, profile, .. } = service;
        out.note(&format!("Covey of the user {}, profile {profile}:", account.name));
    }
    report(out, give_back(service, out).map(drop));
    if !Path::new(SYSTEMD).is_dir() {
        return Ok(());
    }

    // A plain stop hands the stacks of other computers over.
    if !service.state()?.has_ended() {
        service.stop()?;
    }
    for part in undo::parts_in_place(service).await {
        report(out, undo::take_back(service, part));
    }
    Ok(())
}

/// Gives the stacks of `service` back to Compose, and names those that stay. Returns `true` if none
/// needs attention.
pub(super) fn give_back(service: &Service, out: &Out) -> CliResult<bool> {
    // A service in its restart loop would compete for the lock of the data folder.
    let state = service.state().unwrap_or_default();
    if state.is_wanted() && !state.is_ready() {
        service.stop()?;
    }

    let is_done = release(service, out)?;
    if is_done || !state.is_ready() || service.client().is_err() || answers(service)? {
        return Ok(is_done);
    }

    // The node holds its data folder, but hangs.
    service.kill();
    service.stop()?;
    release(service, out)
}

fn answers(service: &Service) -> CliResult<bool> {
    let report = service.run(&this_program()?, &service.variables(), &["nodes"])?;
    Ok(report.has_succeeded)
}

fn release(service: &Service, out: &Out) -> CliResult<bool> {
    let program = this_program()?;
    let variables = [kept_variables(service)?, service.variables()].concat();
    let arguments = ["release", "--all", "--yes", "--leaving"];

    if !service.is_of_package() {
        let report = service.run(&program, &variables, &arguments)?;
        out.note(&format!("  {}", report.text.replace('\n', "\n  ")));
        return Ok(report.has_succeeded);
    }

    // A temporary node has to find the engine in which the service has run the stacks.
    let engine = variables.iter().filter_map(|it| it.strip_prefix("DOCKER_HOST="));

    // The user covey cannot read the compose files in a private home folder, but root can.
    let status = detached(TIME_LIMIT)
        .envs(engine.map(|host| ("DOCKER_HOST", host)))
        .arg(program)
        .args(arguments)
        .arg("--data")
        .arg(service.data_folder_with(&variables))
        .status()
        .map_err(|source| CliError::Io { what: "release the stacks", source })?;
    Ok(status.success())
}

/// Lists the profiles that `account` runs with `program`: in the app, by `covey autostart`, or by
/// hand. Those that use another installation of Covey are none of the package's business.
fn nodes_without_service(account: &Account, installed: &[PathBuf], program: &Path) -> Vec<Service> {
    let default_folder = Service::of(account.clone(), DEFAULT_PROFILE).data_folder_with(&[]);
    let entries = default_folder.parent().and_then(|folder| fs::read_dir(folder).ok());

    let mut nodes = Vec::new();
    for entry in entries.into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let service = Service::of(account.clone(), &name);
        if is_profile_name(&name)
            && entry.path().join(profile::IDENTITY).is_file()
            && !installed.contains(&entry.path())
            && uses(&service, &entry.path(), program)
        {
            nodes.push(service);
        }
    }
    nodes
}

fn uses(service: &Service, folder: &Path, program: &Path) -> bool {
    let path = program.to_string_lossy();
    if let Some(pid) = Holder::find(folder).and_then(|holder| holder.pid) {
        // After an upgrade, the link ends with " (deleted)".
        let running = fs::read_link(format!("/proc/{pid}/exe")).unwrap_or_default();
        return running.to_string_lossy().trim_end_matches(" (deleted)") == path;
    }

    match read_user_unit(service).unwrap_or_default().as_str() {
        "" => program.with_file_name("covey-desktop").exists(),
        unit => unit.contains(&format!("ExecStart=\"{path}\"")),
    }
}

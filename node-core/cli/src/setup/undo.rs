//! Takes the steps of `covey setup` back.

use std::{fs, io, path::Path};

use covey_node::control::AllowManagement;

use super::{
    DOCKER_GROUP, ask,
    firewall::Changes,
    hooks,
    install::{COPY_FOLDER, HELPER, this_program},
    record::Record,
    service::Service,
};
use crate::{
    CliError, CliResult,
    args::{SetupArgs, SetupPart},
    management,
    out::Out,
    tool::run_tool,
};

/// Implements `covey setup --undo`.
pub(super) async fn run(service: &Service, out: &Out, args: &SetupArgs) -> CliResult<()> {
    // The variables that locate the folder go with the unit.
    let folder = service.data_folder();
    if service.client().is_err()
        && folder.exists()
        && !args.without.contains(&SetupPart::Management)
    {
        out.note(&format!(
            "Covey isn't running. If admins may manage this computer, that stays so until you start \
             it and run `{} node manage off`",
            service.command_prefix()
        ));
    }

    let mut parts = parts_in_place(service).await;
    parts.retain(|part| !args.without.contains(part));
    if parts.is_empty() {
        out.done("there is nothing to undo");
        return Ok(());
    }

    // Without its service or Docker, Covey could not start the stacks at the next boot.
    let strands = |part: &SetupPart| matches!(part, SetupPart::Service | SetupPart::Docker);
    let texts: Vec<String> = parts
        .iter()
        .map(|part| {
            let consequence = match (strands(part), args.keep_stacks) {
                (false, _) => "",
                (true, false) => "\nThis computer's stacks go back to Docker Compose first.",
                (true, true) => "\nYour stacks then depend on a Covey that you start yourself.",
            };
            describe(service, *part) + consequence
        })
        .collect();
    let mut answers = ask(out, args.yes, &texts)?.into_iter();
    parts.retain(|_| answers.next() == Some(true));
    if parts.is_empty() {
        out.done("nothing was changed");
        return Ok(());
    }

    if parts.contains(&SetupPart::Management) {
        service.client()?.request(&AllowManagement { on: false }).await?;
    }
    if parts.iter().any(strands) && !args.keep_stacks && !hooks::give_back(service, out)? {
        return Err(CliError::Failed(
            "some stacks are still with Covey, so it keeps its service and its access to Docker. \
             Follow the advice above, or add `--keep-stacks`"
                .to_owned(),
        ));
    }
    for part in &parts {
        take_back(service, *part)?;
    }

    out.done(&format!("undone; Covey's data stays in {}", folder.display()));
    Ok(())
}

/// Returns the steps that are in effect, in the order in which they can be taken back.
pub(super) async fn parts_in_place(service: &Service) -> Vec<SetupPart> {
    let uid = service.account.uid;
    let is_managed = match service.client() {
        Ok(client) => management::is_managed(&client).await.unwrap_or(false),
        Err(_) => false,
    };

    // Another node may need what the nodes of this computer, or of this user, have in common.
    let mut others = Service::all();
    others.retain(|other| other != service && other.is_enabled());
    let is_users_last = others.iter().all(|other| other.account.uid != uid);
    let has_helper = covey_vip::permission().is_some_and(|permission| permission.uid == uid);

    [
        (SetupPart::Management, is_managed),
        (SetupPart::Service, !service.is_of_package() && service.unit_file().exists()),
        (SetupPart::Address, is_users_last && has_helper),
        (SetupPart::Firewall, others.is_empty() && !Changes::to_close().is_empty()),
        (SetupPart::Docker, is_users_last && Record::read().docker_members.contains(&uid)),
    ]
    .into_iter()
    .filter_map(|(part, is_in_place)| is_in_place.then_some(part))
    .collect()
}

fn describe(service: &Service, part: SetupPart) -> String {
    match part {
        SetupPart::Management => "Stop admins from managing this computer.".to_owned(),
        SetupPart::Service => format!("Stop Covey, and remove {}.", service.unit),
        SetupPart::Address => {
            "Remove the helper for floating IPs. This computer can't hold one any more.".to_owned()
        }
        SetupPart::Firewall => {
            format!("Delete Covey's firewall rules:\n{}", Changes::to_close().describe())
        }
        SetupPart::Docker => {
            format!("Take the user {} out of the group docker.", service.account.name)
        }
    }
}

/// Takes one step back. The consent to management is in the data folder, and is not touched.
pub(super) fn take_back(service: &Service, part: SetupPart) -> CliResult<()> {
    let account = &service.account;
    match part {
        SetupPart::Management => Ok(()),
        SetupPart::Service => remove_service(service),
        SetupPart::Address => {
            let helper = this_program()?.with_file_name(HELPER);
            run_tool(&helper.to_string_lossy(), &["uninstall"]).map(drop)
        }
        SetupPart::Firewall => Changes::to_close().apply(),
        SetupPart::Docker => {
            if account.is_member(DOCKER_GROUP) {
                run_tool("gpasswd", &["--delete", &account.name, DOCKER_GROUP])?;
            }
            Record::change(|record| record.docker_members.remove(&account.uid))?;
            // A process keeps its groups until it ends.
            service.systemctl(&["try-restart"]).or_else(|error| {
                if service.state()?.has_ended() {
                    Ok(())
                } else {
                    Err(error)
                }
            })
        }
    }
}

fn remove_service(service: &Service) -> CliResult<()> {
    let removal = |source| CliError::Io { what: "remove the service", source };
    service.stop()?;
    service.systemctl(&["disable"])?;
    fs::remove_file(service.unit_file()).map_err(removal)?;
    run_tool("systemctl", &["daemon-reload"])?;

    let others = Service::all();
    let account = &service.account;
    if others.iter().all(|other| other.account != *account)
        && Record::read().lingering.contains(&account.uid)
    {
        run_tool("loginctl", &["disable-linger", &account.name])?;
        Record::change(|record| record.lingering.remove(&account.uid))?;
    }

    let runs_copy = |other: &Service| other.program().is_some_and(|it| it.starts_with(COPY_FOLDER));
    if others.iter().any(runs_copy) {
        return Ok(());
    }
    match fs::remove_dir_all(Path::new(COPY_FOLDER)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(removal(error)),
        _ => Ok(()),
    }
}

//! Finds the steps that a computer lacks, and explains them.

use std::{fs, path::Path};

use covey_os::profile::DEFAULT_PROFILE;

use super::{
    DOCKER_GROUP,
    firewall::{self, Changes},
    install::{COPY_FOLDER, HELPER, Installation},
    service::Service,
};
use crate::{CliResult, args::SetupPart, management, tool::run_tool};

/// Change that the user can agree to.
#[derive(Debug)]
pub(super) enum Step {
    Docker,
    Service,
    Firewall(Changes),
    Address,
    Management,
}

#[derive(Debug, Default)]
pub(super) struct Plan {
    /// Steps in the order in which they must be carried out.
    pub(super) steps: Vec<Step>,
    /// Sentences about what the command cannot do here.
    pub(super) notes: Vec<String>,
}

pub(super) async fn of(installation: &Installation<'_>) -> CliResult<Plan> {
    let service = installation.service;
    let client = service.client_in(&installation.data_folder()).ok();
    let mut plan = Plan::default();

    match docker_group() {
        Some(gid) if !has_docker_access(service, &gid)? => plan.steps.push(Step::Docker),
        Some(_) => {}
        None => plan.notes.push(
            "Docker isn't installed. To run stacks with it, install it, and run this command again"
                .to_owned(),
        ),
    }
    if !installation.is_complete()? {
        plan.steps.push(Step::Service);
    }

    if firewall::is_active() && service.profile == DEFAULT_PROFILE {
        let changes = Changes::to_open(client.as_ref()).await?;
        if !changes.is_empty() {
            plan.steps.push(Step::Firewall(changes));
        }
    } else if firewall::is_active() || Path::new("/run/firewalld").exists() {
        plan.notes.push(format!(
            "this command leaves your firewall as it is; `{} doctor` lists the ports to open",
            service.command_prefix()
        ));
    }

    match covey_vip::permission() {
        Some(permission) if permission.uid != service.account.uid => plan.notes.push(
            "the helper for floating IPs serves another user's Covey, and stays as it is".into(),
        ),
        // After an update from an archive, the helper's service needs the new program too.
        Some(permission) if permission.is_for_any_address && !installation.is_update() => {}
        _ if installation.source(HELPER).exists() => plan.steps.push(Step::Address),
        _ => {}
    }

    let is_managed = match &client {
        Some(client) => management::is_managed(client).await?,
        None => false,
    };
    if !is_managed {
        plan.steps.push(Step::Management);
    }
    Ok(plan)
}

/// Returns the id of Docker's group; `None` if Docker is not installed.
fn docker_group() -> Option<String> {
    let entry = run_tool("getent", &["group", DOCKER_GROUP]).ok()?;
    entry.split(':').nth(2).map(str::to_owned)
}

/// Returns `true` if the user is in the group `gid`, and was so when the service started.
fn has_docker_access(service: &Service, gid: &str) -> CliResult<bool> {
    let status = fs::read_to_string(format!("/proc/{}/status", service.state()?.pid));
    let has_group = |status: String| {
        let groups = status.lines().find_map(|line| line.strip_prefix("Groups:"));
        groups
            .unwrap_or_default()
            .split_whitespace()
            .any(|group| group == gid)
    };
    Ok(service.account.is_member(DOCKER_GROUP) && status.map_or(true, has_group))
}

impl Step {
    pub(super) fn part(&self) -> SetupPart {
        match self {
            Self::Docker => SetupPart::Docker,
            Self::Service => SetupPart::Service,
            Self::Firewall(_) => SetupPart::Firewall,
            Self::Address => SetupPart::Address,
            Self::Management => SetupPart::Management,
        }
    }

    /// Returns a title, followed by what the step changes and what it costs.
    pub(super) fn describe(&self, installation: &Installation<'_>) -> String {
        let user = &installation.service.account.name;
        match self {
            Self::Docker => format!(
                "Let Covey use Docker, which it needs for your stacks.\n\
                 This adds the user {user} to the group docker. Access to Docker is as\n\
                 powerful as root, also for those who may start programs through Covey."
            ),
            Self::Service => describe_service(installation),
            Self::Firewall(changes) => format!(
                "Let your other computers and devices through the firewall:\n{}",
                changes.describe()
            ),
            Self::Address => "Let this computer hold a floating IP, an address that fails over.\n\
                 This starts a small helper as root, covey-address.service. It lets Covey\n\
                 use any private address of your network that an admin chooses, except\n\
                 those of your router and of this computer."
                .to_owned(),
            Self::Management => "Let admins manage this computer from their own windows.\n\
                 Once you have paired, they can adopt its stacks, browse its folders and\n\
                 set up a backup. That equals root access here."
                .to_owned(),
        }
    }
}

fn describe_service(installation: &Installation<'_>) -> String {
    let service = installation.service;
    if service.is_of_package() {
        return "Start Covey now, and whenever the computer starts.".to_owned();
    }
    if installation.is_update() && service.unit_file().exists() {
        return format!(
            "Update the service to this version, {}, in {COPY_FOLDER}.\n\
             Your stacks keep running. If this version doesn't start, the previous\n\
             one comes back.",
            env!("CARGO_PKG_VERSION")
        );
    }

    let mut text = format!(
        "Run Covey in the background whenever this computer is on.\n\
         It then stops before Docker does, so your stacks can move at a shutdown.\n\
         This installs {}, which runs as {} with the data in\n{}.",
        service.unit,
        service.account.name,
        installation.data_folder().display()
    );
    if !service.account.lingers() {
        text.push_str("\nThat user's own background services then also run without a login.");
    }
    if installation.source("covey-desktop").exists() {
        text.push_str(
            "\nCovey then opens in your browser instead of its own window. Say no if this\n\
             computer only watches and manages your other computers.",
        );
    }
    if installation.other_node().is_some() {
        text.push_str("\nThe Covey that is running now stops, and the service continues its work.");
    }
    text
}

//! Implements `covey setup`, which prepares a Linux computer for Covey, as root.
//!
//! The command compares the computer with what Covey needs, and offers a *step* for each
//! difference. It asks all its questions before it changes anything. A second run therefore finds
//! only what is new or was declined, and an interrupted run is finished by the next.
//!
//! The node itself never runs as root, and root doesn't trust the node's user: whatever reads or
//! writes a data folder runs as that user, and the node's answers are only used as typed values.

mod account;
mod firewall;
pub(crate) mod hooks;
mod install;
mod plan;
mod record;
mod service;
mod undo;
mod upgrade;

use std::{io, path::Path};

use covey_node::{
    base::invite::InviteLink,
    control::{AllowManagement, GetStatus},
};
use covey_types::certificate::Role;
use serde_json::json;

use self::{account::Account, install::Installation, plan::Step, record::Record, service::Service};
use crate::{
    CliError, CliResult,
    args::{NodeSelector, SetupArgs, SetupPairing, SetupPart},
    autostart::SYSTEMD,
    out::Out,
    pairing,
    tool::run_tool,
};

/// Group whose members may use the system's Docker.
const DOCKER_GROUP: &str = "docker";

pub(super) async fn run(selector: &NodeSelector, out: &Out, mut args: SetupArgs) -> CliResult<()> {
    check_system()?;
    selector.check_may_act_as_user()?;
    let profile = selector.profile_name().ok_or_else(|| {
        let text = "setup doesn't work with --data or COVEY_HOME; leave them out, or use --profile";
        CliError::Usage(text.to_owned())
    })?;
    let service = Service::choose(args.user.as_deref(), &profile)?;
    if args.undo {
        return undo::run(&service, out, &args).await;
    }

    if let Some(link) = &mut args.pairing.join {
        if link.is_empty() {
            *link = read_link(out)?;
        }
        link.parse::<InviteLink>()
            .map_err(|error| CliError::Usage(error.to_string()))?;
    }

    let installation = Installation::of(&service, &args.variable)?;
    let mut plan = plan::of(&installation).await?;
    plan.steps.retain(|step| !args.without.contains(&step.part()));
    if plan.steps.iter().any(|step| args.lacks_consent_to(step.part())) {
        plan.steps.retain(|step| !args.lacks_consent_to(step.part()));
        out.note("admins can't manage this computer; to let them, add `--with management`");
    }
    for note in &plan.notes {
        out.note(note);
    }

    let texts: Vec<String> = plan.steps.iter().map(|step| step.describe(&installation)).collect();
    let answers = ask(out, args.yes, &texts)?;
    let steps: Vec<Step> = plan
        .steps
        .into_iter()
        .zip(answers)
        .filter_map(|(step, is_agreed)| is_agreed.then_some(step))
        .collect();
    if texts.is_empty() {
        out.note("this computer is set up; there is nothing to do");
    }

    let done = apply(&installation, out, &steps).await?;
    finish(&service, out, &done, args.pairing).await
}

/// Refuses unless root runs this on a computer that systemd manages.
fn check_system() -> CliResult<()> {
    if !Path::new(SYSTEMD).is_dir() {
        return Err(CliError::Failed(
            "setup needs Linux with systemd. On Windows and macOS, run `covey autostart install`; \
             with another init system, let it run `covey node` as an ordinary user"
                .to_owned(),
        ));
    }
    if run_tool("id", &["-u"])? != "0" {
        let text = "only root can set this computer up: repeat the command with sudo";
        return Err(CliError::Failed(text.to_owned()));
    }
    Ok(())
}

/// Reads an invite from standard input. As an argument, every user of this computer could read it,
/// and use it first while the questions wait for their answers.
fn read_link(out: &Out) -> CliResult<String> {
    if out.can_ask() {
        out.note("Paste the link that `sudo covey setup --invite` has printed, and press Enter:");
    }

    let mut line = String::new();
    io::stdin()
        .read_line(&mut line)
        .map_err(|source| CliError::Io { what: "read the link", source })?;
    Ok(line.trim().to_owned())
}

/// Shows each of `texts`, and returns for each whether the user has agreed.
fn ask(out: &Out, yes: bool, texts: &[String]) -> CliResult<Vec<bool>> {
    let can_ask = !yes && out.can_ask();

    let mut answers = Vec::new();
    for (number, text) in (1..).zip(texts) {
        out.note(&format!("\n{number}. {}", text.replace('\n', "\n   ")));
        answers.push(!can_ask || out.confirm("   Do this?"));
    }

    if !texts.is_empty() {
        out.note("");
        out.require_consent(yes || can_ask, "Take these steps?")?;
    }
    Ok(answers)
}

/// Carries out `steps`, and returns those that are done.
async fn apply(
    installation: &Installation<'_>,
    out: &Out,
    steps: &[Step],
) -> CliResult<Vec<SetupPart>> {
    let service = installation.service;
    // The package's service is only started, which leaves a running node as it is.
    let restarts_later =
        !service.is_of_package() && steps.iter().any(|step| matches!(step, Step::Service));

    let mut done = Vec::new();
    for step in steps {
        let result = match step {
            Step::Docker => {
                grant_docker(&service.account)?;
                // A process gets its groups when it starts.
                if !restarts_later && service.state()?.is_wanted() {
                    upgrade::restart(service).await?;
                    "Covey may use Docker"
                } else if restarts_later || service.is_of_package() {
                    "Covey may use Docker"
                } else {
                    "Covey may use Docker once you have logged out and in, and started it again"
                }
            }
            Step::Service => {
                installation.apply(out).await?;
                "Covey runs, and starts with the computer"
            }
            Step::Firewall(changes) => {
                changes.apply()?;
                "the firewall lets Covey's ports in"
            }
            Step::Address => {
                let helper = installation.source(install::HELPER);
                let user = service.account.uid.to_string();
                run_tool(&helper.to_string_lossy(), &["allow", "any", "--user", &user])?;
                "this computer can hold a floating IP"
            }
            Step::Management => {
                let Ok(client) = service.client() else {
                    out.note("Covey isn't running; it asks about management when you pair it");
                    continue;
                };
                client.request(&AllowManagement { on: true }).await?;
                "admins can manage this computer"
            }
        };
        out.note(&format!("done: {result}"));
        done.push(step.part());
    }

    // People try the failover next, by pulling the plug.
    if !done.is_empty() {
        run_tool("sync", &["--file-system", "/etc", "/var/lib", "/usr/local"])?;
    }
    Ok(done)
}

fn grant_docker(account: &Account) -> CliResult<()> {
    if account.is_member(DOCKER_GROUP) {
        return Ok(());
    }

    // The record comes first, so that an interrupted step can be undone too.
    Record::change(|record| record.docker_members.insert(account.uid))?;
    run_tool("gpasswd", &["--add", &account.name, DOCKER_GROUP]).map(drop)
}

/// Pairs the computer as asked, or says how to.
async fn finish(
    service: &Service,
    out: &Out,
    done: &[SetupPart],
    wanted: SetupPairing,
) -> CliResult<()> {
    if wanted.invite {
        pairing::invite(&service.client()?, out, Some(Role::Admin), None, false).await?;
        out.note(
            "if Covey isn't set up there yet, run `sudo covey setup --join`, and paste the link",
        );
        return Ok(());
    }
    if let Some(link) = wanted.join {
        return pairing::join_by_link(&service.client()?, out, link).await.map(drop);
    }

    let status = match service.client() {
        Ok(client) => client.request(&GetStatus {}).await.ok(),
        Err(_) => None,
    };
    let covey = service.command_prefix();
    let next_steps = match status {
        Some(status) if status.nodes_known > 1 => {
            format!("This computer is in {}. To see it, run `{covey} status`.", status.cluster_name)
        }
        Some(_) => format!(
            "To pair another computer, run `sudo covey setup --invite` here, and then\n\
             `sudo covey setup --join` there. In Covey's window on another computer,\n\
             you can also paste the link under Computers.\n\
             To see your compose stacks, run `{covey} adopt`."
        ),
        None => "Open Covey, and pair your computers under Computers.".to_owned(),
    };

    out.result(&json!({ "done": done }), || next_steps);
    Ok(())
}

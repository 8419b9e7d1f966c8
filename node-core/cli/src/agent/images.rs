//! Implements `covey agent images`.
//!
//! The command shows whether the registries have newer images for the containers of an agent, and
//! sets whether Covey looks for such updates and installs them.

use std::time::Duration;

use covey_node::control::{CheckAgentImages, GetAgentImages, PullAgentImages, SetAgentUpdates};
use covey_node_logic::node::{ImageState, ImagesView, ServiceImageView};
use covey_os::clock;
use covey_types::{
    Name,
    agent::{
        UnprotectedLocation,
        image::{UpdateMode, UpdatePolicy},
    },
};

use crate::{
    CliResult,
    args::ImagesArgs,
    client::Client,
    node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

/// Time between polls for the result of `--check`, which reaches our node by gossip.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Number of polls before we give up on that result.
const MAX_POLLS: usize = 50;

/// Applies the options, and prints the state of the images.
pub(super) async fn run(client: &Client, out: &Out, args: ImagesArgs) -> CliResult<()> {
    let ImagesArgs { name, check, updates, without_rollback } = args;
    if let Some(mode) = updates {
        let policy = UpdatePolicy { mode, without_rollback };
        client
            .request(&SetAgentUpdates { name: name.clone(), policy })
            .await?;
    }

    let request = GetAgentImages { name: name.clone() };
    let mut view = client.request(&request).await?;
    if check {
        let checked_before = view.checked;
        client
            .request_within(&CheckAgentImages { name: name.clone() }, PullAgentImages::TIMEOUT)
            .await?;

        // If the result does not arrive in time, the earlier state is printed.
        for _ in 0..MAX_POLLS {
            view = client.request(&request).await?;
            if view.checked != checked_before {
                break;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    let names = node::names_for(client, out).await?;
    out.result(&view, || describe(&name, &view, &names));
    Ok(())
}

/// Formats the table of the images, followed by the update policy and the commands that apply now.
fn describe(name: &Name, view: &ImagesView, names: &NodeNameTable) -> String {
    let rows: Vec<_> = view.services.iter().map(image_row).collect();
    let mut lines = vec![table(&["SERVICE", "IMAGE", "STATE"], &rows), String::new()];

    if let Some(checked) = view.checked {
        lines.push(format!("Checked {} ago.", text::ago(clock::wall(), checked)));
    }
    if let Some(error) = &view.error {
        lines.push(format!("Could not check {error}"));
    }

    lines.push(match (view.mode, UnprotectedLocation::list(&view.obstacles)) {
        (UpdateMode::Off, _) => "Covey doesn't look for updates.".to_owned(),
        (UpdateMode::Notify, _) => "Covey looks for updates daily, and tells you.".to_owned(),
        (UpdateMode::Automatic, None) => {
            let computer = view.updater.map(|node| names.of(node)).unwrap_or_default();
            format!("{computer} installs updates between 3 and 5 at night.")
        }
        (UpdateMode::Automatic, Some(places)) => format!(
            "Automatic updates are paused, because Covey can't restore {places}. To accept that, \
             add `--updates automatic`, and `--without-rollback` for each."
        ),
    });

    if view.services.iter().any(|row| row.state == ImageState::Available) {
        lines.push(format!("Update now: covey pull {name}"));
    }
    if let Some(undo) = &view.undo {
        let age = text::ago(clock::wall(), undo.at);
        let version = undo.version;
        let option = if undo.with_data { " --with-data" } else { "" };
        lines.push(format!(
            "Undo the update from {age} ago: covey rollback {name} {version}{option}"
        ));
        if undo.undoes_edits {
            lines.push("That also undoes your other changes since then.".to_owned());
        }
    }

    lines.join("\n")
}

fn image_row(view: &ServiceImageView) -> Vec<String> {
    vec![view.service.clone(), view.image.clone(), state_label(view.state).to_owned()]
}

fn state_label(state: ImageState) -> &'static str {
    match state {
        ImageState::Unchecked => "not checked",
        ImageState::Fixed => "fixed by its digest",
        ImageState::Newest => "up to date",
        ImageState::Available => "update available",
        ImageState::Skipped => "update skipped: it failed or was undone",
        ImageState::Updating => "updating",
    }
}

//! Implements `covey node manage`, and the offer of that consent when a computer is paired.

use std::io::{self, IsTerminal as _};

use covey_node::control::{AllowManagement, ListNodes};
use serde_json::json;

use crate::{CliResult, args::ManagementChoice, client::Client, out::Out};

const QUESTION: &str = "\
Admins can manage this computer from their own windows: adopt its stacks, browse its folders and
set up a backup. That equals root access here. You can undo it with `covey node manage off`.
Let admins manage this computer?";

pub(super) async fn run(
    client: &Client,
    out: &Out,
    choice: Option<ManagementChoice>,
) -> CliResult<()> {
    let is_managed = match choice {
        Some(choice) => {
            let on = choice == ManagementChoice::On;
            client.request(&AllowManagement { on }).await?;
            on
        }
        None => is_managed(client).await?,
    };

    out.result(&json!({ "managed": is_managed }), || describe(is_managed).to_owned());
    Ok(())
}

/// Asks for the consent, or reminds of it. Without a terminal, only names the command.
pub(super) async fn offer(client: &Client, out: &Out) -> CliResult<()> {
    if out.json {
        return Ok(());
    }
    if is_managed(client).await? {
        // The consent may be from an earlier cluster, whose other computers were removed.
        out.note(describe(true));
        return Ok(());
    }

    let on = io::stdin().is_terminal() && out.confirm(QUESTION);
    if on {
        client.request(&AllowManagement { on }).await?;
    }
    out.note(describe(on));
    Ok(())
}

/// Returns `true` if this computer has given the consent.
pub(super) async fn is_managed(client: &Client) -> CliResult<bool> {
    let nodes = client.request(&ListNodes {}).await?;
    Ok(nodes.iter().any(|node| node.this && node.managed))
}

fn describe(is_managed: bool) -> &'static str {
    if is_managed {
        "admins can manage this computer from their own computers; to stop that: covey node manage off"
    } else {
        "admins can't manage this computer from their own computers; to allow that: covey node manage on"
    }
}

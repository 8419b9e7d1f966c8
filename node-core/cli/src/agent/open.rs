//! Implements `covey open`.

use std::io::{self, IsTerminal as _};

use covey_os::desktop;
use covey_types::Name;

use super::web_address;
use crate::{CliResult, client::Client, out::Out};

/// Opens the address of an agent in the browser; without a name, the panel. Prints the address too,
/// for machines without a browser.
pub(super) async fn run(client: &Client, out: &Out, name: Option<&Name>) -> CliResult<()> {
    let (url, browser_url) = match name {
        Some(name) => {
            let url = web_address(client, name).await?;
            (url.clone(), url)
        }
        // The panel's address contains the access token. Other users can read the browser's command
        // line, so the browser gets a one-time login address instead.
        None => (client.panel_url().await?, client.login_url().await?),
    };

    // Print the token only to a terminal. If a desktop launcher runs this command, the output ends
    // up in the system journal.
    let shown_url = match url.split_once("/#") {
        Some((address, _token)) if !io::stdout().is_terminal() => address,
        _ => url.as_str(),
    };
    out.result(&serde_json::json!({ "url": shown_url }), || shown_url.to_owned());

    let advice = if shown_url == url {
        "open the address on this computer"
    } else {
        "run `covey open` in a terminal for an address that signs you in"
    };

    // Under `sudo`, the browser would run as root, and open an address that the node's unprivileged
    // user controls.
    if std::env::var_os("SUDO_USER").is_some() {
        out.note(&format!("no browser is opened under `sudo`; {advice}"));
    } else if let Err(error) = desktop::open(&browser_url) {
        out.note(&format!("no browser was opened: {error}; {advice}"));
    }

    Ok(())
}

//! Implements `covey open`.

use std::io::{self, IsTerminal as _};

use covey_node::base::desktop;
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
        // The browser gets the login address of the panel, which is not printed.
        None => (client.panel_url().await?, client.login_url().await?),
    };

    // A desktop launcher sends the output to the system journal, which must not get the token.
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

    // The browser would run as root, on an address that the user of the node has chosen.
    if std::env::var_os("SUDO_USER").is_some() {
        out.note(&format!("no browser is opened under `sudo`; {advice}"));
    } else if let Err(error) = desktop::open(&browser_url) {
        out.note(&format!("no browser was opened: {error}; {advice}"));
    }

    Ok(())
}

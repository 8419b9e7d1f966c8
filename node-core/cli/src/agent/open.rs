//! Implements `covey open`.

use covey_node::base::desktop;
use covey_types::Name;

use super::web_address;
use crate::{CliResult, client::Client, out::Out};

/// Opens the address of an agent in the browser; without a name, the panel. Prints the address too,
/// for machines without a browser.
pub(super) async fn run(client: &Client, out: &Out, name: Option<&Name>) -> CliResult<()> {
    let (url, opened) = match name {
        Some(name) => {
            let url = web_address(client, name).await?;
            (url.clone(), url)
        }
        None => (client.panel().await?, client.login().await?),
    };
    out.result(&serde_json::json!({ "url": url }), || url.clone());
    if let Err(error) = desktop::open(&opened) {
        out.note(&format!("no browser was opened: {error}; open the address on this computer"));
    }
    Ok(())
}

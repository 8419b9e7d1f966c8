//! Warns about an agent's files that no snapshot includes.
//!
//! Such files are in an *unprotected place*: a folder of the computer, an external volume, an
//! excluded part of the data folder, or the target of a link that leads out of it. Commands that
//! deal with an agent's data list these places, so that nobody relies on a copy that does not
//! exist.

use covey_node::control::ListAgents;
use covey_node_logic::node::AgentView;
use covey_types::{Name, agent::UnprotectedLocation};

use crate::{CliResult, client::Client, out::Out};

/// Returns the warning about the unprotected places of the agent `name`; `None` if it has none.
pub(crate) fn sentence(name: &Name, places: &[UnprotectedLocation]) -> Option<String> {
    let places = UnprotectedLocation::list(places)?;
    Some(format!(
        "{name} has no snapshots of {places}: Covey doesn't copy or roll back these files."
    ))
}

/// Tells people about the unprotected places of the agent `name`, or of all agents.
pub(crate) async fn print(client: &Client, out: &Out, name: Option<&Name>) -> CliResult<()> {
    print_each(client, out, name, sentence).await
}

/// Tells people which parts of a folder were left out when it was copied to the agent `name`.
pub(crate) async fn print_uncopied(client: &Client, out: &Out, name: &Name) -> CliResult<()> {
    print_each(client, out, Some(name), uncopied_sentence).await
}

fn uncopied_sentence(name: &Name, places: &[UnprotectedLocation]) -> Option<String> {
    let uncopied: Vec<_> = places
        .iter()
        .filter(|place| {
            matches!(place, UnprotectedLocation::Excluded(_) | UnprotectedLocation::Link(_))
        })
        .cloned()
        .collect();

    let places = UnprotectedLocation::list(&uncopied)?;
    Some(format!("The copy for {name} leaves out {places}: keep your originals."))
}

/// Prints the `sentence` about the agent `name`, or about every agent if `name` is `None`.
async fn print_each(
    client: &Client,
    out: &Out,
    name: Option<&Name>,
    sentence: fn(&Name, &[UnprotectedLocation]) -> Option<String>,
) -> CliResult<()> {
    if out.json {
        return Ok(());
    }

    let mut lines = Vec::new();
    for AgentView { id, replica_of, unprotected, .. } in client.request(&ListAgents {}).await? {
        // A replica is reported under the name that all replicas share.
        let shared_name = replica_of.as_ref().unwrap_or(&id);
        if name.is_none_or(|name| name == shared_name || *name == id) {
            lines.extend(sentence(shared_name, &unprotected));
        }
    }

    // The replicas of an agent yield the same sentence.
    lines.dedup();
    for line in &lines {
        out.line(line);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copy_of_a_folder_names_only_what_it_leaves_out() {
        let places = [
            UnprotectedLocation::Path("/srv".to_owned()),
            UnprotectedLocation::Excluded("films/**".to_owned()),
        ];

        let text = uncopied_sentence(&Name::new("tv").unwrap(), &places).unwrap();

        assert!(text.contains("leaves out the excluded files films/**:"), "{text}");
    }
}

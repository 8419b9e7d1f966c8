//! Sentences about the places of agents that no snapshot includes.

use covey_node::control::ListAgents;
use covey_node_logic::node::AgentView;
use covey_types::{Name, agent::UnprotectedPlace};

use crate::{CliResult, client::Client, out::Out};

/// Names the unprotected places of the agent `name`; `None` if it has none.
pub(crate) fn sentence(name: &Name, places: &[UnprotectedPlace]) -> Option<String> {
    let places = UnprotectedPlace::list(places)?;
    Some(format!(
        "{name} has no snapshots of {places}: Covey doesn't copy, export or roll back these files."
    ))
}

/// Tells people about the unprotected places of the agent `name`, or of all agents.
pub(crate) async fn print(client: &Client, out: &Out, name: Option<&Name>) -> CliResult<()> {
    print_each(client, out, name, sentence).await
}

/// Tells people what the agent `name` did not get of a folder that was copied into it.
pub(crate) async fn print_uncopied(client: &Client, out: &Out, name: &Name) -> CliResult<()> {
    print_each(client, out, Some(name), uncopied_sentence).await
}

fn uncopied_sentence(name: &Name, places: &[UnprotectedPlace]) -> Option<String> {
    let mut places = places.to_vec();
    places
        .retain(|place| matches!(place, UnprotectedPlace::Excluded(_) | UnprotectedPlace::Link(_)));
    let places = UnprotectedPlace::list(&places)?;
    Some(format!("The copy for {name} leaves out {places}: keep your originals."))
}

async fn print_each(
    client: &Client,
    out: &Out,
    name: Option<&Name>,
    sentence: fn(&Name, &[UnprotectedPlace]) -> Option<String>,
) -> CliResult<()> {
    if out.json {
        return Ok(());
    }

    let mut lines = Vec::new();
    for AgentView { id, replica_of, unprotected, .. } in client.request(&ListAgents {}).await? {
        let base = replica_of.as_ref().unwrap_or(&id);
        if name.is_none_or(|name| name == base || *name == id) {
            lines.extend(sentence(base, &unprotected));
        }
    }
    lines.dedup();
    lines.iter().for_each(|line| out.line(line));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copy_of_a_folder_names_only_what_it_leaves_out() {
        let places = [
            UnprotectedPlace::Path("/srv".to_owned()),
            UnprotectedPlace::Excluded("films/**".to_owned()),
        ];

        let text = uncopied_sentence(&Name::new("tv").unwrap(), &places).unwrap();

        assert!(text.contains("leaves out the excluded files films/**:"), "{text}");
    }
}

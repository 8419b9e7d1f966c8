//! Participants as people write them: `NAME`, `model:NAME` and `person:COMPUTER`.

use covey_cluster_logic::sessions::ParticipantKind;
use covey_types::{Name, NodeId};

/// Prefix of a model.
pub(super) const MODEL: &str = "model:";
/// Prefix of a person.
pub(super) const PERSON: &str = "person:";
/// Stands for any operator, in place of a computer.
const ANYONE: &str = "anyone";
/// Maximum length of the part of a name that comes from a model or a computer. The rest of a name
/// is left for the namespace and a number.
const MAX_STEM_LEN: usize = 48;

/// Name of a participant in the session, and its kind unless it is an agent.
pub(super) type NamedParticipant = (Name, Option<ParticipantKind>);

/// Resolves participants; `members` lists the ids and names of the nodes that may answer. A model
/// may be listed several times, and then gets the names `model/NAME`, `model/NAME.2`, and so on.
pub(super) fn resolve(
    texts: &[String],
    members: &[(NodeId, String)],
) -> Result<Vec<NamedParticipant>, String> {
    let mut participants: Vec<NamedParticipant> = Vec::new();
    for text in texts {
        let (namespace, label, kind) = if let Some(model) = text.strip_prefix(MODEL) {
            if model.is_empty() {
                return Err(format!("`{MODEL}` needs the name of a model"));
            }
            let label = model.strip_suffix(":latest").unwrap_or(model);
            ("model", label, ParticipantKind::Model { model: model.to_owned() })
        } else if let Some(computer) = text.strip_prefix(PERSON) {
            let (node, label) = find_person(computer, members)?;
            let overlaps = |(_, kind): &NamedParticipant| {
                matches!(kind, Some(ParticipantKind::Person { node: other })
                    if *other == node || other.is_none() || node.is_none())
            };
            if participants.iter().any(overlaps) {
                return Err(format!("with {text}, one person could answer twice"));
            }
            ("person", label, ParticipantKind::Person { node })
        } else {
            let name = Name::new(text).map_err(|error| format!("participant {text:?}: {error}"))?;
            participants.push((name, None));
            continue;
        };
        let stem = format!("{namespace}/{}", slug(label));
        let numbered = (2..=texts.len()).map(|number| format!("{stem}.{number}"));
        let name = [stem.clone()]
            .into_iter()
            .chain(numbered)
            .filter_map(|name| Name::new(&name).ok())
            .find(|name| participants.iter().all(|(taken, _)| taken != name));
        participants.push((name.ok_or_else(|| format!("{text} has no free name"))?, Some(kind)));
    }
    Ok(participants)
}

/// Returns the node and the name of a computer that is given by name or id.
fn find_person<'a>(
    computer: &str,
    members: &'a [(NodeId, String)],
) -> Result<(Option<NodeId>, &'a str), String> {
    if computer == ANYONE {
        return Ok((None, ANYONE));
    }
    let is_meant = |(id, name): &&(NodeId, String)| {
        name.eq_ignore_ascii_case(computer) || Name::from_node_id(*id).as_str() == computer
    };
    let mut matches = members.iter().filter(is_meant);
    match (matches.next(), matches.next()) {
        (Some((id, name)), None) => Ok((Some(*id), name.as_str())),
        (Some(_), Some(_)) => Err(format!("several computers are called {computer}: state the id")),
        (None, _) => Err(format!("no computer called {computer} may answer in sessions")),
    }
}

/// Converts the name of a model or a computer to the part of a name after the namespace.
fn slug(label: &str) -> String {
    let last_part = label.rsplit('/').next().unwrap_or_default();
    let convert = |character: char| match character.to_ascii_lowercase() {
        kept @ ('a'..='z' | '0'..='9' | '.' | '_') => kept,
        _ => '-',
    };
    let characters = last_part.chars().skip_while(|character| !character.is_ascii_alphanumeric());
    let slug: String = characters.map(convert).take(MAX_STEM_LEN).collect();
    if slug.is_empty() { "unnamed".to_owned() } else { slug }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn models_and_people_get_distinct_names() {
        let texts =
            ["ada", "model:qwen3:8b", "model:qwen3:8b", "model:hf.co/X/Gem:latest", "person:attic"];

        let names = names_of(&texts).unwrap();

        assert_eq!(names, "ada model/qwen3-8b model/qwen3-8b.2 model/gem person/attic");
    }

    #[test]
    fn no_person_gets_two_ballots() {
        assert!(names_of(&["person:attic", "person:Attic"]).is_err());
        assert!(names_of(&["person:attic", "person:anyone"]).is_err());
        assert!(names_of(&["person:cellar"]).is_err());
    }

    fn names_of(texts: &[&str]) -> Result<String, String> {
        let texts: Vec<String> = texts.iter().map(|text| (*text).to_owned()).collect();
        let participants = resolve(&texts, &[(NodeId([1; 32]), "Attic".to_owned())])?;
        Ok(participants.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(" "))
    }
}

//! Parses participants as people write them: `NAME`, `model:NAME` and `person:NAME`.
//!
//! Within a session, every participant needs a distinct `Name`. An agent has one already. Models
//! and people get a derived name, such as `model/qwen3-8b` or `person/attic`.

use covey_cluster_logic::sessions::ParticipantKind;
use covey_node_logic::node::People;
use covey_types::{Name, NodeId};

/// Prefix of a model.
pub(super) const MODEL: &str = "model:";
/// Prefix of a person.
pub(super) const PERSON: &str = "person:";
/// `person:anyone` lets any admin answer, instead of the user of one computer.
const ANYONE: &str = "anyone";
/// Maximum length of a slug. It leaves room in a `Name` for a prefix such as `model/` and a suffix
/// such as `.2`.
const MAX_SLUG_LEN: usize = 48;

/// Computer whose person may answer.
pub(super) struct Member {
    pub(super) id: NodeId,
    pub(super) name: String,
    pub(super) person: Option<String>,
}

/// Participant with the name that it has in the session.
pub(super) struct NamedParticipant {
    pub(super) name: Name,
    /// Model or person behind the name; `None` for an agent.
    pub(super) kind: Option<ParticipantKind>,
}

impl NamedParticipant {
    /// Returns `true` if the person at `node` could also answer as this participant. `None` stands
    /// for anyone.
    fn overlaps_person(&self, node: Option<NodeId>) -> bool {
        let Some(ParticipantKind::Person { node: own_node, .. }) = &self.kind else {
            return false;
        };
        own_node.is_none() || node.is_none() || *own_node == node
    }
}

/// Resolves participants. A model may be listed several times, and then gets the names
/// `model/NAME`, `model/NAME.2`, and so on.
pub(super) fn resolve(
    texts: &[String],
    members: &[Member],
) -> Result<Vec<NamedParticipant>, String> {
    let mut participants: Vec<NamedParticipant> = Vec::new();
    for text in texts {
        let (stem, kind) = if let Some(model) = text.strip_prefix(MODEL) {
            if model.is_empty() {
                return Err(format!("`{MODEL}` needs the name of a model"));
            }

            let label = model.trim_suffix(":latest");
            (format!("model/{}", slug(label)), ParticipantKind::Model { model: model.to_owned() })
        } else if let Some(person) = text.strip_prefix(PERSON) {
            let member = find_person(person, members)?;
            let node = member.map(|member| member.id);
            if participants.iter().any(|other| other.overlaps_person(node)) {
                return Err(format!("with {text}, one person could answer twice"));
            }

            let label = member.map_or(ANYONE, |member| member.name.as_str());
            let name = member.and_then(|member| member.person.clone());
            (format!("person/{}", slug(label)), ParticipantKind::Person { node, name })
        } else {
            let name = Name::new(text).map_err(|error| format!("participant {text:?}: {error}"))?;
            participants.push(NamedParticipant { name, kind: None });
            continue;
        };

        let Some(name) = free_name(&stem, texts.len(), &participants) else {
            return Err(format!("{text} has no free name"));
        };
        participants.push(NamedParticipant { name, kind: Some(kind) });
    }

    Ok(participants)
}

/// Returns the first of the names `stem`, `stem.2`, `stem.3` and so on that is not yet taken.
fn free_name(stem: &str, max_number: usize, taken: &[NamedParticipant]) -> Option<Name> {
    for number in 1..=max_number {
        let candidate = if number == 1 {
            stem.to_owned()
        } else {
            format!("{stem}.{number}")
        };
        if let Ok(name) = Name::new(&candidate)
            && taken.iter().all(|participant| participant.name != name)
        {
            return Some(name);
        }
    }
    None
}

/// Returns the computer that is given by its name, its id or its person; `None` for `anyone`.
fn find_person<'a>(text: &str, members: &'a [Member]) -> Result<Option<&'a Member>, String> {
    if text == ANYONE {
        return Ok(None);
    }

    // Computers come first, so that no name of a person diverts a question from its computer.
    let mut matches = members.iter().filter(|member| {
        member.name.eq_ignore_ascii_case(text) || Name::from_node_id(member.id).as_str() == text
    });
    match (matches.next(), matches.next()) {
        (Some(member), None) => return Ok(Some(member)),
        (Some(_), Some(_)) => {
            return Err(format!("several computers are called {text}: use the id"));
        }
        (None, _) => {}
    }

    let computers: Vec<&Member> = members
        .iter()
        .filter(|member| {
            member
                .person
                .as_ref()
                .is_some_and(|name| People::is_same_name(name, text))
        })
        .collect();
    match computers.as_slice() {
        [] => Err(format!("no person and no computer called {text} may answer in sessions")),
        [member] => Ok(Some(*member)),
        several => {
            let names: Vec<&str> = several.iter().map(|member| member.name.as_str()).collect();
            Err(format!("{text} uses several computers: choose one of {}", names.join(", ")))
        }
    }
}

/// Simplifies the name of a model or a computer so that it is valid in a `Name`. For example,
/// `library/Qwen3:8b` becomes `qwen3-8b`.
fn slug(label: &str) -> String {
    let last_part = label.rsplit('/').next().unwrap_or_default();
    let slug: String = last_part
        .chars()
        .skip_while(|character| !character.is_ascii_alphanumeric())
        .map(|character| match character.to_ascii_lowercase() {
            kept @ ('a'..='z' | '0'..='9' | '.' | '_') => kept,
            _ => '-',
        })
        .take(MAX_SLUG_LEN)
        .collect();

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

    #[test]
    fn name_of_a_person_selects_a_computer_only_if_it_is_unique() {
        assert_eq!(names_of(&["person:ann"]).unwrap(), "person/attic");
        assert!(names_of(&["person:Ann", "person:attic"]).is_err());
        assert!(names_of(&["person:Ben"]).unwrap_err().contains("desk, laptop"));
    }

    fn names_of(texts: &[&str]) -> Result<String, String> {
        let texts: Vec<String> = texts.iter().map(|text| (*text).to_owned()).collect();
        let members =
            [(1, "Attic", "Ann"), (2, "desk", "Ben"), (3, "laptop", "Ben"), (4, "shed", "attic")]
                .map(|(byte, name, person)| Member {
                    id: NodeId([byte; 32]),
                    name: name.to_owned(),
                    person: Some(person.to_owned()),
                });
        let participants = resolve(&texts, &members)?;
        Ok(participants
            .iter()
            .map(|named| named.name.as_str())
            .collect::<Vec<_>>()
            .join(" "))
    }
}

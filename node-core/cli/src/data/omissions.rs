//! Files that an export leaves out.
//!
//! People rely on `covey data export` as their backup, but it contains only the newest snapshots of
//! data folders. An export of all agents therefore prints notes about the rest, and fails if an
//! agent may write to an *unprotected place*: a folder or volume outside its data folder.

use covey_node::control::{DataHistory, ListAgents, SnapshotStanding};
use covey_types::{
    Name,
    agent::{RuntimeKind, UnprotectedLocation},
};

use crate::{CliError, CliResult, client::Client};

/// Files that an export of all agents leaves out.
#[derive(Debug, Default)]
pub(super) struct Omissions {
    /// Lines about agents and snapshots that are not exported at all.
    pub(super) notes: Vec<String>,
    /// Unprotected places, each formatted with its agent, as in "/srv/db of wiki".
    places: Vec<String>,
    /// Agents without a data folder.
    without_data: Vec<String>,
}

impl Omissions {
    /// Collects the omissions of all agents. `histories` lists the snapshots in the cluster.
    pub(super) async fn collect(client: &Client, histories: &[DataHistory]) -> CliResult<Self> {
        let mut omissions = Self::default();
        for agent in client.request(&ListAgents {}).await? {
            // Covey runs no program or container for these agents, so they have no files to miss.
            if matches!(agent.runtime.kind(), RuntimeKind::Builtin | RuntimeKind::Endpoint) {
                continue;
            }

            let data = histories.iter().find(|data| data.name == agent.id && data.has_agent);
            omissions.add(&agent.id, data, &agent.unprotected);
        }

        if let Some(note) = omissions.without_data_note() {
            omissions.notes.push(note);
        }

        for DataHistory { name, .. } in histories.iter().filter(|data| !data.has_agent) {
            let note = format!("not exported: the data of {name}, a removed agent or replica");
            omissions.notes.push(note);
        }

        Ok(omissions)
    }

    /// Records the omissions of one agent. `data` is `None` if the agent has no data folder.
    fn add(&mut self, name: &Name, data: Option<&DataHistory>, places: &[UnprotectedLocation]) {
        if let Some(data) = data {
            let has_conflict = data
                .snapshots
                .iter()
                .any(|snapshot| snapshot.standing == SnapshotStanding::Conflict);
            if has_conflict {
                self.notes
                    .push(format!("not exported: the other side of the conflict of {name}"));
            }
        } else {
            self.without_data.push(name.to_string());
        }

        for place in places {
            // The user has excluded these files on purpose, so they don't fail the export.
            if !matches!(place, UnprotectedLocation::Excluded(_)) {
                self.places.push(format!("{place} of {name}"));
            }
        }
    }

    fn without_data_note(&self) -> Option<String> {
        if self.without_data.is_empty() {
            return None;
        }
        Some(format!(
            "not exported, because Covey keeps no data for them: {}",
            self.without_data.join(", ")
        ))
    }

    /// Fails if any agent has an unprotected place, because the export is then not a full backup.
    pub(super) fn check(&self) -> CliResult<()> {
        if self.places.is_empty() {
            return Ok(());
        }

        Err(CliError::Failed(format!(
            "the export does not include {}; back these up another way, and list the agents to \
             export only their data folders: `covey data export FOLDER AGENT…`",
            self.places.join(", ")
        )))
    }
}

/// Returns the suffix ", without …" that lists `places`; an empty string if there are none.
pub(super) fn omitted_suffix(places: &[UnprotectedLocation]) -> String {
    UnprotectedLocation::list(places)
        .map(|list| format!(", without {list}"))
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agents_without_data_share_one_line() {
        let mut omissions = Omissions::default();
        assert_eq!(omissions.without_data_note(), None);

        for name in ["bot", "wiki"] {
            omissions.add(&Name::new(name).unwrap(), None, &[]);
        }

        assert!(omissions.without_data_note().unwrap().ends_with(": bot, wiki"));
    }

    #[test]
    fn bind_mount_makes_an_export_incomplete_and_excluded_files_do_not() {
        let name = Name::new("wiki").unwrap();
        let mut omissions = Omissions::default();

        omissions.add(&name, None, &[UnprotectedLocation::Excluded("cache/**".to_owned())]);
        assert!(omissions.check().is_ok());
        omissions.add(&name, None, &[UnprotectedLocation::Path("/srv/db".to_owned())]);

        let Err(CliError::Failed(text)) = omissions.check() else {
            panic!()
        };
        assert!(text.contains("/srv/db of wiki"), "{text}");
    }
}

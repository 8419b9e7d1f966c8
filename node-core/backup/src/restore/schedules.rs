//! Lets the commands of restored schedules follow the files that a restore has moved.

use covey_node_logic::node::NodeView;
use covey_types::agent::path_within;

use super::{
    destinations::{DestinationKind, Destinations, PathMove, is_volume},
    journal::RestoreJournal,
};
use crate::manifest::ClusterManifest;

/// Moves that apply to one schedule.
struct MovedPaths<'a> {
    moves: Vec<&'a PathMove>,
    /// New paths of the files of this plan, and of earlier attempts.
    restored: &'a [&'a str],
}

/// Changes the paths in the commands, variables and confinements of the schedules.
pub(super) fn follow_moves(
    manifest: &mut ClusterManifest,
    destinations: &Destinations,
    journal: &RestoreJournal,
    members: &[NodeView],
) {
    let with_files = destinations
        .all
        .iter()
        .filter(|it| !matches!(it.kind, DestinationKind::Folder));
    let mut restored: Vec<&str> = with_files.map(|it| it.to.as_str()).collect();
    let earlier = journal.pending.iter().flat_map(|pending| &pending.agents);
    restored.extend(earlier.flat_map(|agent| &agent.paths).map(String::as_str));

    for schedule in &mut manifest.schedules {
        let Some(job) = &mut schedule.job else { continue };
        let on = schedule.on.as_ref();
        // A schedule that returns to another member does not see the files of this computer.
        if members.iter().any(|member| !member.this && Some(&member.name) == on) {
            continue;
        }

        let moves = destinations.moves.iter().filter(|it| {
            let computer = it.home.and_then(|home| manifest.computers.get(&home));
            !is_volume(&it.from) && (on.is_none() || on == computer)
        });
        let paths = MovedPaths { moves: moves.collect(), restored: &restored };

        let allowed = job
            .confinement
            .iter_mut()
            .flat_map(|it| it.read.iter_mut().chain(&mut it.write));
        for text in job.command.iter_mut().chain(job.env.values_mut()).chain(allowed) {
            *text = paths.adapt(text);
        }
    }
}

impl MovedPaths<'_> {
    fn adapt(&self, text: &str) -> String {
        text.split_inclusive(char::is_whitespace)
            .map(|word| self.adapt_word(word).unwrap_or_else(|| word.to_owned()))
            .collect()
    }

    /// Returns `None` unless the word clearly has a path of moved files, unlike `nas:/photos`.
    fn adapt_word(&self, word: &str) -> Option<String> {
        let (before, rest) = word.split_at_checked(word.find('/')?)?;
        let lead = before.trim_end_matches(['"', '\'']);
        if !lead.is_empty() && !lead.ends_with(['=', '<', '>']) {
            return None;
        }

        let path = rest
            .split(|c: char| c.is_whitespace() || "\"':;|&)".contains(c))
            .next()?;
        let mut moves = self.moves.iter().filter(|it| path_within(path, &it.from).is_some());
        let found = moves.next()?;
        // A shell would split a new path with a space, and the command would act on other files.
        let is_plain = found.to.chars().all(|c| c.is_alphanumeric() || "/._-".contains(c));
        if !is_plain || moves.next().is_some() {
            return None;
        }

        // A folder above restored files may lack others, which a mirroring command would delete.
        let moved = format!("{}{}", found.to, path_within(path, &found.from)?);
        let has_files = self.restored.iter().any(|it| path_within(&moved, it).is_some());
        has_files.then(|| word.replacen(path, &moved, 1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_local_paths_of_restored_files_follow() {
        let moves = [("/wiki", "/new/wiki"), ("/films", "/my disk/films")]
            .map(|(from, to)| PathMove { home: None, from: from.to_owned(), to: to.to_owned() });
        let restored = ["/new/wiki/db", "/my disk/films"];
        let paths = MovedPaths { moves: moves.iter().collect(), restored: &restored };

        assert_eq!(
            paths.adapt("cd /wiki/db; x --in='/wiki/db/' -v /wiki/db:/wiki/db >/wiki/db/log"),
            "cd /new/wiki/db; x --in='/new/wiki/db/' -v /new/wiki/db:/wiki/db >/new/wiki/db/log"
        );
        let others = "/wiki /wiki/run.sh /wiki2 nas:/wiki \"$HOME\"/wiki /films";
        assert_eq!(paths.adapt(others), others);
    }
}

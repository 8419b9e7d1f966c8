//! Order in which the stacks of one computer are adopted, released or started.
//!
//! Compose files don't declare dependencies between stacks, so the order follows from their *ties*:
//! a network, a container or files that one stack provides and another one uses.

use std::collections::BTreeSet;

use covey_types::agent::{Project, ProjectService, SystemPath, path_within};

use super::batch::has_container;

/// Purpose for which stacks are sorted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StackOrder {
    /// Each stack follows the stacks that it uses. A release takes the reverse order.
    Start,
    /// As `Start`, but a stack that joins another stack's container precedes that stack. An
    /// adoption replaces the container, and only Covey reconnects its users afterwards.
    Adoption,
}

/// Reason why one stack precedes another, weakest first. A cycle is broken at its weakest tie.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Tie {
    /// The later stack has a variable with the host name of a service, such as a database.
    HostName,
    /// The later stack joins a network that the earlier one creates.
    Network,
    /// The later stack reads files that the earlier one writes, or borrows its volume.
    Files,
    /// The later stack mounts a folder around the earlier one's files, as a file manager does.
    EnclosingFolder,
    /// One stack joins the namespaces of the other one's container.
    Container,
}

impl StackOrder {
    /// Sorts `stacks`, and keeps the given order where no tie decides. A stack without a project
    /// has no ties.
    pub fn sort<T>(self, stacks: Vec<T>, project_of: impl Fn(&T) -> Option<&Project>) -> Vec<T> {
        let projects: Vec<_> = stacks.iter().map(project_of).collect();
        let positions = self.positions(&projects);

        let mut numbered: Vec<_> = stacks.into_iter().enumerate().collect();
        numbered.sort_by_key(|(index, _)| positions.iter().position(|sorted| sorted == index));
        numbered.into_iter().map(|(_, stack)| stack).collect()
    }

    /// Returns the indices of `projects` in sorted order.
    fn positions(self, projects: &[Option<&Project>]) -> Vec<usize> {
        let mut ties = Vec::new();
        for (earlier, first) in projects.iter().enumerate() {
            for (later, second) in projects.iter().enumerate() {
                if let (Some(first), Some(second)) = (first, second)
                    && earlier != later
                    && let Some(tie) = self.tie(first, second)
                {
                    ties.push((earlier, later, tie));
                }
            }
        }

        let mut sorted = Vec::new();
        loop {
            // `None` is the least value, so a stack that waits for nothing goes first.
            let next = (0..projects.len())
                .filter(|index| !sorted.contains(index))
                .min_by_key(|index| {
                    let open = ties.iter().filter(|(_, later, _)| later == index);
                    open.map(|(_, _, tie)| *tie).max()
                });
            let Some(next) = next else { return sorted };

            ties.retain(|(earlier, _, _)| *earlier != next);
            sorted.push(next);
        }
    }

    /// Returns the strongest reason why `first` should precede `second`.
    fn tie(self, first: &Project, second: &Project) -> Option<Tie> {
        let has_container_tie = match self {
            Self::Start => joins_container(second, first),
            Self::Adoption => joins_container(first, second),
        };
        if has_container_tie {
            return Some(Tie::Container);
        }

        // A file manager could write whatever other stacks read, but it provides none of that.
        let is_manager = file_tie(second, first) == Some(Tie::EnclosingFolder);
        match file_tie(first, second) {
            Some(Tie::Files) if is_manager => {}
            Some(tie) => return Some(tie),
            None => {}
        }

        let created = network_names(first, |is_external| !is_external);
        let joined = network_names(second, |is_external| is_external);
        if !created.is_disjoint(&joined) {
            return Some(Tie::Network);
        }

        mentions_host(second, first).then_some(Tie::HostName)
    }
}

fn joins_container(user: &Project, provider: &Project) -> bool {
    user.services
        .values()
        .flat_map(ProjectService::joined_containers)
        .any(|name| has_container(provider, name))
}

/// Returns the tie that the files which `writer` writes create with the mounts of `other`.
fn file_tie(writer: &Project, other: &Project) -> Option<Tie> {
    let mut strongest = None;
    for own in writer.mount_sources() {
        if !writer.writes_to(own) || SystemPath::of(own).is_some() {
            continue;
        }

        let written = writer.engine_source(own);
        for source in other.mount_sources() {
            let mounted = other.engine_source(source);
            let is_borrowed =
                other.external_volumes.contains(source) && !writer.external_volumes.contains(own);

            if path_within(written, mounted).is_some_and(|rest| !rest.is_empty()) {
                return Some(Tie::EnclosingFolder);
            }
            if path_within(mounted, written).is_some() && (is_borrowed || !other.writes_to(source))
            {
                strongest = Some(Tie::Files);
            }
        }
    }

    strongest
}

/// Returns the engine's names of the networks that `is_wanted` selects by their flag `external`.
fn network_names(project: &Project, is_wanted: fn(bool) -> bool) -> BTreeSet<String> {
    project
        .used_networks()
        .into_iter()
        .filter(|(_, network)| is_wanted(network.external))
        .map(|(key, _)| project.network_name("", key))
        .collect()
}

/// Returns `true` if a variable of `user` names a service of `provider` that it can reach.
fn mentions_host(user: &Project, provider: &Project) -> bool {
    if network_names(user, |_| true).is_disjoint(&network_names(provider, |_| true)) {
        return false;
    }

    user.services
        .values()
        .flat_map(|service| service.env.values())
        .flat_map(|value| value.split(|c: char| !c.is_ascii_alphanumeric() && !"-_.".contains(c)))
        .filter(|word| !user.services.contains_key(*word))
        .any(|word| provider.services.contains_key(word) || has_container(provider, word))
}

//! A client that replays all name changes since the start of a node arrives at the state of that
//! node, and a search returns the same names on every node.

use std::collections::BTreeMap;

use covey_node_logic::{
    Node,
    name_registry::{ChangeKind, ChangeView, MemberView, NameQuery},
};
use covey_types::{Epoch, Name, NodeId, agent::AgentPhase};

use crate::{invariant::Violation, world::World};

const NAME: &str = "watched";

/// Owners and group members, as a watcher derives them from the changes.
#[derive(Debug, Default)]
struct Watcher {
    owners: BTreeMap<Name, (NodeId, Epoch)>,
    members: BTreeMap<Name, Vec<MemberView>>,
}

/// Checks the invariant.
///
/// # Errors
///
/// The first change that contradicts the previous ones, or the first difference between the watcher
/// and the node, or between the search results of two nodes.
pub fn check(world: &World) -> Result<(), Violation> {
    let mut first = None;
    for (index, process) in world.live() {
        check_replay(&process.node)
            .map_err(|message| Violation::new(NAME, format!("on n{index}: {message}")))?;
        let query = NameQuery { limit: Some(NameQuery::MAX_LIMIT), ..NameQuery::default() };
        let page = process.node.registry().index().search(&query);
        let (first_index, expected) = first.get_or_insert_with(|| (index, page.clone()));
        if page != *expected {
            let message = format!("n{first_index} finds {expected:?} and n{index} {page:?}");
            return Err(Violation::new(NAME, message));
        }
    }
    Ok(())
}

/// Replays all name changes of a node, and compares the result with the node's registry. Skips the
/// comparison if the oldest changes are no longer available.
fn check_replay(node: &Node) -> Result<(), String> {
    let mut watcher = Watcher::default();
    let mut cursor = 0;
    loop {
        let (changes, next) = node.registry().changes().after(cursor, "");
        if next == cursor {
            break;
        }
        for change in changes {
            if matches!(change.change, ChangeKind::Gap { .. }) {
                return Ok(());
            }
            watcher.apply(&change)?;
        }
        cursor = next;
    }
    let owners: BTreeMap<Name, (NodeId, Epoch)> = node
        .registry()
        .owners()
        .map(|(name, owner)| (name.clone(), (owner.node, owner.epoch)))
        .collect();
    if watcher.owners != owners {
        return Err(format!("watched {:?}, actual {owners:?}", watcher.owners));
    }
    let running_agents = node
        .agents()
        .into_iter()
        .filter(|agent| agent.phase == Some(AgentPhase::Running));
    for agent in running_agents {
        if !owners.contains_key(&agent.id) {
            return Err(format!("{} runs and has no name", agent.id));
        }
    }
    for (group, members) in watcher.members {
        let mut actual_members = node.registry().members(&group);
        actual_members.sort_by_key(|member| (member.node, member.agent.clone()));
        if members != actual_members {
            return Err(format!("{group}: watched {members:?}, actual {actual_members:?}"));
        }
    }
    Ok(())
}

impl Watcher {
    fn apply(&mut self, change: &ChangeView) -> Result<(), String> {
        let contradiction = || Err(format!("{change:?} after {self:?}"));
        let Some(name) = &change.name else {
            return contradiction();
        };
        match &change.change {
            ChangeKind::Registered { owner } => {
                if self.owners.contains_key(name) {
                    return contradiction();
                }
                self.owners.insert(name.clone(), (owner.node, owner.epoch));
            }
            ChangeKind::Updated { owner } => {
                if self.owners.get(name) != Some(&(owner.node, owner.epoch)) {
                    return contradiction();
                }
            }
            ChangeKind::Removed { owner } => {
                if self.owners.get(name) != Some(&(owner.node, owner.epoch)) {
                    return contradiction();
                }
                self.owners.remove(name);
            }
            ChangeKind::Joined { member } => {
                let mut current_members = self.members.get(name).into_iter().flatten();
                if current_members.any(|other| member_key(other) == member_key(member)) {
                    return contradiction();
                }
                let members = self.members.entry(name.clone()).or_default();
                members.push(member.clone());
                members.sort_by_key(|member| (member.node, member.agent.clone()));
            }
            ChangeKind::Left { member } => {
                let members = self.members.entry(name.clone()).or_default();
                let before = members.len();
                members.retain(|other| member_key(other) != member_key(member));
                if members.len() == before {
                    return Err(format!("{change:?} of an unknown member"));
                }
            }
            ChangeKind::Conflict { .. } | ChangeKind::Gap { .. } => {}
        }
        Ok(())
    }
}

fn member_key(member: &MemberView) -> (NodeId, Option<&Name>) {
    (member.node, member.agent.as_ref())
}

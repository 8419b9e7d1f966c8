//! Stacks that need a container or a folder of another stack (invariant S20 in `supervision`).
//!
//! Such a *dependent* has no hand-off, because it could not start before its *provider* has arrived.
//! It stops when the provider leaves, and placement then starts it beside the provider.

use covey_types::{
    agent::AgentPhase,
    ids::{Epoch, Name, NodeId},
};

use super::index::TieKind;
use crate::supervision::{
    DecisionInputs, DesiredState, HoldReason, Lineage, TargetChoice, placement::Exclusion,
};

impl DecisionInputs<'_> {
    /// Returns the node of the providers of a stack; `None` if the stack needs no other stack.
    pub(super) fn target_by_providers(
        &self,
        desired: &DesiredState<'_>,
        home: NodeId,
    ) -> Option<TargetChoice> {
        let groups = self.groups();
        let name = &desired.name;
        let first_provider = groups.providers_of(name).next();
        if first_provider.is_none() && groups.lost_owner(name).is_none() {
            return None;
        }

        // Only a movable stack may ask where its providers go: they could need each other in a circle.
        let mut target = None;
        if groups.is_movable(name) {
            for (provider, _) in groups.providers_of(name) {
                let node = self.provider_node(provider, home);
                if node.is_none() || target.is_some_and(|target| Some(target) != node) {
                    return Some(TargetChoice::Nowhere(HoldReason::Provider(provider.clone())));
                }
                target = node;
            }
        }

        let target = target.unwrap_or(home);
        if self.can_run_on(desired, target) {
            return Some(TargetChoice::Node(target));
        }

        let is_home_lost = target == home && !self.keeps_agents(home);
        let hold = match (groups.lost_owner(name), first_provider) {
            (Some(folder), _) if is_home_lost => HoldReason::OnlyOn {
                node: home,
                causes: format!(
                    "no stack has {folder} as data any more; apply its compose file again"
                ),
            },
            (None, Some((provider, _))) if is_home_lost => HoldReason::Provider(provider.clone()),
            _ => HoldReason::Nowhere,
        };
        Some(TargetChoice::Nowhere(hold))
    }

    /// Returns the node on which a provider runs, or is going to. The folders of a stopped one are
    /// in use only at home.
    fn provider_node(&self, provider: &Name, home: NodeId) -> Option<NodeId> {
        if let Some((host, _)) = self.host_of(provider)
            && self.keeps_agents(host)
        {
            return Some(host);
        }

        let desired = self.desired_state(provider)?;
        if !desired.intent.run {
            return Some(home);
        }

        let as_steward = true;
        match self.choose_capable(&desired, as_steward) {
            TargetChoice::Node(node) => Some(node),
            TargetChoice::Assign(_) | TargetChoice::Nowhere(_) => None,
        }
    }

    /// Returns the stack for which `desired` has to wait before it starts on its target.
    pub(in crate::supervision) fn awaited_provider(
        &self,
        desired: &DesiredState<'_>,
    ) -> Option<Name> {
        let groups = self.groups();
        let member = groups.member(&desired.name)?;
        let encloses_data = |other: &Name| {
            groups
                .member(other)
                .is_some_and(|other| member.enclosed_data(other).is_some())
        };
        let mut enclosed = groups
            .ties_of(&desired.name)
            .map(|(other, _)| other)
            .filter(|it| encloses_data(it));

        // A stack that starts on outdated files would take them for the present ones.
        if member.is_pinned
            && let Some(owner) = enclosed.find(|owner| self.is_returning(owner, member.home))
        {
            return Some(owner.clone());
        }

        groups.providers_of(&desired.name).next()?;
        let as_steward = true;
        let TargetChoice::Node(node) = self.choose(desired, as_steward) else {
            return None;
        };

        groups.providers_of(&desired.name).find_map(|(provider, tie)| {
            let is_running = self.running(provider).any(|(host, _)| host == node);
            let needs_instance = tie.kind == TieKind::JoinsContainer || node != member.home;
            let is_ready =
                self.provides_on(provider, tie.kind, node) && (is_running || !needs_instance);
            (!is_ready).then(|| provider.clone())
        })
    }

    /// Returns the provider that no longer has its container or its current data on this node.
    pub(in crate::supervision) fn lost_provider(&self, name: &Name) -> Option<Name> {
        let mut providers = self.groups().providers_of(name);
        let (provider, _) = providers.find(|(it, tie)| !self.provides_on(it, tie.kind, self.me))?;
        Some(provider.clone())
    }

    /// Returns an owner that has started since the instance of `name` with this `epoch` did. Away
    /// from home, a start may replace the owner's folder, and a mount would keep showing the old one.
    pub(in crate::supervision) fn restarted_owner(
        &self,
        name: &Name,
        epoch: Epoch,
    ) -> Option<Name> {
        if self.groups().home_of(name)? == self.me {
            return None;
        }

        let mut owners = self.groups().providers_of(name);
        let (owner, _) = owners.find(|(owner, tie)| {
            tie.kind == TieKind::UsesFolder && self.running(owner).any(|(_, start)| start > epoch)
        })?;
        Some(owner.clone())
    }

    fn provides_on(&self, provider: &Name, kind: TieKind, node: NodeId) -> bool {
        let is_hosted = self
            .host_of(provider)
            .is_some_and(|(host, status)| host == node && status.phase != AgentPhase::Arriving);
        if kind == TieKind::JoinsContainer {
            return is_hosted;
        }

        let lineage = Lineage::of(provider, self.view);
        if lineage.is_being_replaced() {
            return false;
        }
        if self.groups().home_of(provider) == Some(node) {
            return !lineage.are_originals_outdated();
        }

        let is_open = lineage
            .record(node)
            .and_then(|record| record.folder.as_ref())
            .is_some_and(|folder| folder.is_open());
        is_hosted && is_open && lineage.home() == Some(node)
    }

    /// Returns `true` if a stack has continued without its folders at `home`, and nothing keeps it
    /// from returning. If something does, a person may need the file manager to mend it.
    fn is_returning(&self, name: &Name, home: NodeId) -> bool {
        let Some(desired) = self.desired_state(name).filter(|it| it.intent.run) else {
            return false;
        };
        let lineage = Lineage::of(name, self.view);
        let belongs_at_home = desired.intent.pin == Some(home) && self.keeps_agents(home);
        if !lineage.are_originals_outdated() || !belongs_at_home {
            return false;
        }

        let as_steward = true;
        lineage.originals_exclusion(home) == Some(Exclusion::OriginalsUnchecked)
            || self.choose_capable(&desired, as_steward) == TargetChoice::Node(home)
    }
}

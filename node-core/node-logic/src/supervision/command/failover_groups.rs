//! Moves of stacks that are tied to each other.
//!
//! A stack that shares a network, a container or a folder would lose it on another computer. A move
//! of that stack alone is therefore refused, and its whole failover group moves by one command.

use covey_types::{
    agent::AgentSpec,
    ids::{Name, NodeId},
};

use super::{NamedTarget, write_intent, write_move};
use crate::{
    gossip::GossipState,
    outbox::{CommandError, Outbox},
    supervision::{
        FailoverGroups, LocalView, Supervision, desired_state, intent_of, placement::Exclusion,
    },
};

impl Supervision {
    /// Requests that all stacks with the home computer of `name` run on `to`, except those that have
    /// to stay on their computer. With `None`, they prefer their home again.
    ///
    /// # Errors
    ///
    /// Same as [`Self::move_agent`], for any of the stacks. None of them moves then.
    pub fn move_group(
        &self,
        actor: NodeId,
        name: &Name,
        to: Option<NodeId>,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        let groups = self.failover_groups();
        let Some(home) = groups.home_of(name) else {
            return self.move_agent(actor, name.clone(), to, view, out);
        };
        let node = to.unwrap_or(home);

        let (stacks, _) = groups.split_for_move(name, view.gossip);
        if !stacks.contains(name) && node != home {
            let reason = "it stays on its computer; name a stack that can move".to_owned();
            return Err(CommandError::CannotPlace {
                name: name.clone(),
                node,
                reasons: vec![reason],
            });
        }

        self.move_stacks(actor, stacks, node, view, out)
    }

    /// Pins all `stacks` to `node`, or none of them, regardless of their ties.
    pub(crate) fn move_stacks(
        &self,
        actor: NodeId,
        stacks: Vec<Name>,
        node: NodeId,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        let mut moves = Vec::new();
        for stack in stacks {
            let moved = self.pin_stack(&stack, node, view)?;
            moves.push((stack, moved));
        }

        for (stack, moved) in moves {
            write_move(actor, stack, &moved, out);
        }
        Ok(())
    }

    /// Pins a stack to its `home` for good. Unlike a move, this has no trial that could undo it.
    pub(crate) fn send_home(
        &self,
        name: &Name,
        home: NodeId,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        let mut moved = self.pin_stack(name, home, view)?;
        moved.intent.moved_from = None;

        write_intent(name.clone(), moved.intent, out);
        Ok(())
    }

    /// Like [`Self::pin`], but never restarts a stack that is on `node` already.
    fn pin_stack(
        &self,
        name: &Name,
        node: NodeId,
        view: LocalView<'_>,
    ) -> Result<NamedTarget, CommandError> {
        let mut moved = self.pin(name, Some(node), view)?;
        if let Some(intent) = intent_of(view.gossip, name)
            && self.host_of(name, view).is_some_and(|(host, _)| host == node)
        {
            moved.intent.serial = intent.serial;
            moved.intent.moves = intent.moves;
        }

        Ok(moved)
    }

    /// Refuses a new pin in a start or an edit, if the ties of the stack would overrule it. Its home
    /// is always accepted, because a stack has to start there to take its files along.
    pub(super) fn check_ties_of_order(
        &self,
        spec: &AgentSpec,
        pin: Option<NodeId>,
        previous: Option<&NamedTarget>,
        gossip: &GossipState,
    ) -> Result<(), CommandError> {
        let (Some(node), Some(project)) = (pin, spec.compose_project()) else {
            return Ok(());
        };
        if project.home == pin || previous.is_some_and(|previous| previous.intent.pin == pin) {
            return Ok(());
        }

        let mut groups = self.failover_groups().clone();
        groups.record_spec(&spec.name, Some(spec));
        refuse_parting(&groups, &spec.name, node, gossip)
    }

    /// Refuses the move of a stack to `to`, unless the stacks that it is tied to belong there.
    pub(super) fn check_ties(
        &self,
        name: &Name,
        to: NodeId,
        view: LocalView<'_>,
    ) -> Result<(), CommandError> {
        let groups = self.failover_groups();
        let Some(desired) = desired_state(view.gossip, name) else {
            return Ok(());
        };

        // A stopped stack with any other pin would draw its neighbours away when it starts.
        if !desired.intent.run && groups.home_of(name) == Some(to) {
            return Ok(());
        }
        refuse_parting(groups, name, to, view.gossip)?;

        // The others may belong there, but be held back. They would then fetch this stack again.
        let candidates = self.candidates(view);
        match self.decision_inputs(view, &candidates).tie_exclusion(&desired) {
            Some((Exclusion::Tied(other, part), [site, _])) if site != to => {
                Err(CommandError::Tied { name: name.clone(), node: to, other, part })
            }
            _ => Ok(()),
        }
    }
}

fn refuse_parting(
    groups: &FailoverGroups,
    name: &Name,
    to: NodeId,
    gossip: &GossipState,
) -> Result<(), CommandError> {
    for (other, part) in groups.neighbours_of(name, gossip) {
        let belongs_on = intent_of(gossip, other)
            .and_then(|it| it.pin)
            .or(groups.home_of(other));
        if belongs_on != Some(to) {
            let (name, other, part) = (name.clone(), other.clone(), part.to_owned());
            return Err(CommandError::Tied { name, node: to, other, part });
        }
    }

    Ok(())
}

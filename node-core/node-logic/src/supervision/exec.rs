//! Right to run commands in an agent, and to change its files.
//!
//! A command in an agent can do whatever the agent can, and sees its secrets. The user therefore
//! needs the same rights as for starting that agent on its computer.

use covey_types::{
    agent::{AgentSpec, Intent},
    certificate::Role,
    ids::NodeId,
};

use crate::supervision::{LocalView, desired_state, placement::is_permitted, summary_of};

/// Checks that the user of `member` may start the instance `spec` on `host`. The error names the
/// missing right, as part of a sentence for that user.
pub(crate) fn check_exec(
    spec: &AgentSpec,
    host: NodeId,
    member: NodeId,
    view: LocalView<'_>,
) -> Result<(), String> {
    if view.roster.role(member) < Some(Role::Admin) {
        return Err("only admins may run commands".to_owned());
    }
    let Some(desired) = desired_state(view.gossip, &spec.name) else {
        return Err("the agent was removed".to_owned());
    };

    // Ask whether the host would accept this agent if `member` had started it.
    let intent = Intent { owner: member, ..desired.intent };
    let summary = summary_of(view.gossip, host);
    if !summary.is_some_and(|summary| is_permitted(spec, &intent, host, summary)) {
        return Err(
            "the computer of the agent accepts no such programs from other computers".to_owned()
        );
    }

    Ok(())
}

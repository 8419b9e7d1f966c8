//! Finds the computer that should run a command about a stack.
//!
//! Only the *home* of a stack can read its files, examine its mounts and grant it folders. So a
//! command of an admin goes there, if the home is online and has agreed to be managed. Otherwise it
//! runs here, and does what is possible without those files.
//!
//! Any admin can name any computer as the home. That must gain it nothing: an admin's edit would
//! make the home the owner of the whole specification, and would show it the stack's passwords.

use covey_node::control::{ApiResult, Control, ErrorCode};
use covey_node_logic::Node;
use covey_types::{Name, NodeId, agent::ProgramPolicy};

/// Returns the home of the stack `name`, if that is another computer that the caller may manage.
pub(super) async fn managed_home(control: &Control, name: &Name) -> ApiResult<Option<NodeId>> {
    let managed = control.managed_nodes().await?;
    if managed.is_empty() {
        return Ok(None);
    }

    let name = name.clone();
    let home = control.node().read(move |node| {
        let spec = node.spec(&name)?;
        let home = spec.compose_project()?.home.or_else(|| spec.document()?.node)?;
        (accepts_stack(node, &name, home) && may_read_text(node, &name, home)).then_some(home)
    });
    Ok(home.await?.filter(|home| managed.contains(home)))
}

/// Refuses to change the stack `name` for an admin at another computer, if this computer would
/// thereby take over a specification that it does not run for its author.
pub(super) async fn check_accepted(control: &Control, name: &Name) -> ApiResult<()> {
    if !control.caller().is_remote_admin() {
        return Ok(());
    }

    let stack = name.clone();
    if control
        .node()
        .read(move |node| accepts_stack(node, &stack, node.id()))
        .await?
    {
        return Ok(());
    }

    let reason = format!(
        "{name} was last changed on another computer, whose agents this computer doesn't accept"
    );
    Err(ErrorCode::BadArguments { reason }.into())
}

/// Returns `true` if `computer` runs the programs of every admin, or has itself written both the
/// specification and the text of the stack.
fn accepts_stack(node: &Node, name: &Name, computer: NodeId) -> bool {
    let runs_any_program = node
        .nodes()
        .iter()
        .any(|member| member.id == computer && member.programs == ProgramPolicy::Cluster);
    let Some(spec) = node.spec(name) else { return true };

    let stored = node.text_parts();
    let is_own_text = spec
        .document()
        .into_iter()
        .flat_map(|text| &text.parts)
        .all(|name| stored.iter().any(|part| part.name == *name && part.owner == computer));
    runs_any_program || (node.agent_owner(name) == Some(computer) && is_own_text)
}

/// Returns `true` if `computer` may read the text and the secrets of the stack.
fn may_read_text(node: &Node, name: &Name, computer: NodeId) -> bool {
    let Some(spec) = node.spec(name) else { return false };
    let parts = spec.document().map(|text| text.parts.as_slice()).unwrap_or_default();

    let role = node.role_of(computer);
    [node.text_parts(), node.secrets()]
        .iter()
        .flatten()
        .filter(|secret| parts.contains(&secret.name) || spec.secrets.contains(&secret.name))
        .all(|secret| secret.audience.includes(secret.owner, computer, role))
}

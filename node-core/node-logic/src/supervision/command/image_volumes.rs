//! Data folders for volumes that only an image declares.
//!
//! A container image can declare a volume that the compose file does not mention. The node that
//! runs the agent only finds out after pulling the image. It cannot add a data folder itself,
//! because whoever writes the specification becomes the agent's owner. It therefore reports that it
//! is waiting, and the owner's node adds the folder.

use covey_types::{
    agent::{AgentPhase, AgentSpec, DataFolder, Intent, RuntimeKind},
    certificate::Role,
    ids::{Name, NodeId},
};

use super::{delete_replica_intents, resolve_target, write_intent};
use crate::{
    outbox::Outbox,
    supervision::{LocalView, Supervision, Update, desired_state, status_of, versions},
};

impl Supervision {
    /// Restarts a project that `me` owns with a data folder, if its instance `name` on `host` waits
    /// for such a folder.
    pub(crate) fn provide_data_folder(
        &self,
        me: NodeId,
        host: NodeId,
        name: &Name,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let gossip = view.gossip;
        let is_waiting = status_of(gossip, host, name)
            .is_some_and(|status| status.needs_data_folder && status.phase == AgentPhase::Starting);
        let may_write = self.is_settled() && view.roster.role(me) == Some(Role::Admin);
        if !is_waiting || !may_write {
            return;
        }

        let Some(desired) = desired_state(gossip, name) else {
            return;
        };
        let Ok(target) = resolve_target(&desired.spec.name, gossip) else {
            return;
        };
        let is_own_project =
            desired.intent.owner == me && target.spec.runtime.kind() == RuntimeKind::Project;
        if !is_own_project || target.spec.data.is_some() {
            return;
        }

        let agent = target.spec.name.clone();
        let spec =
            AgentSpec { data: Some(DataFolder::default()), ..AgentSpec::clone(&target.spec) };
        if let Some(update) = Update::of(gossip, &agent)
            && !update.is_complete()
        {
            // Write a new version, so that an update in progress can still be rolled back. If the
            // update has already failed, there is nothing left to roll back.
            let is_guarded = update.failure().is_none();
            versions::write_next(spec, me, is_guarded, gossip, out);
        } else {
            // No new version is created, because the version without a folder could never run.
            versions::rewrite_latest(spec, gossip, out);
        }

        // A higher serial number restarts all instances.
        let intent = Intent { serial: target.intent.serial + 1, ..target.intent };
        delete_replica_intents(&target.replicas_with_intent, out);
        write_intent(agent, intent, out);
    }
}

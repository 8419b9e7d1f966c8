//! Data folder of an instance that takes over running containers, or leaves them running.
//!
//! The containers of a stack keep running through a restart of the node, and some of them through
//! an update. Their folder is in use all that time, so the old instance *detaches* from it instead
//! of closing it, and the new instance *attaches* to it instead of preparing it.

use std::io;

use covey_types::agent::{DataOutcome, DataStart, ExitReason};
use tokio::sync::mpsc;

use super::{
    InstanceFolder,
    capture::{Attempt, Occasion},
};
use crate::runtime::{
    host_state::HostInner,
    instance::Instance,
    lifecycle::{TerminateOrder, ended_by},
    resources::RunContext,
};

impl InstanceFolder {
    /// Takes over the folder that the running containers are using, and returns the `DataStart`
    /// that the node chose. On failure, returns the reason with which the instance ends.
    pub(crate) async fn attach(
        &self,
        host: &HostInner,
        context: RunContext<'_>,
        orders: &mut mpsc::Receiver<TerminateOrder>,
    ) -> Result<DataStart, ExitReason> {
        let receive = async {
            let handoff = context.instance.handoff.as_ref()?;
            let state = handoff.wait_for_state().await?;
            DataStart::from_state(&state)
        };
        let received = tokio::select! {
            biased;
            order = orders.recv() => return Err(ended_by(order)),
            received = receive => received,
        };
        let Some(start) = received else {
            return Err(ExitReason::NotStarted { error: "it got no data".to_owned() });
        };

        let name = context.spec.name.clone();
        let own_start = start.clone();
        host.on_disk(move |folders| folders.attach(&name, &own_start))
            .await
            .map_err(|error| ExitReason::NotStarted { error: error.to_string() })?;
        host.report_data(&context.spec.name, DataOutcome::Done).await;

        self.log.get_or_init(|| context.log.clone());
        // The containers were already running, so clients may have reached them through their
        // published ports without us noticing.
        self.mark_served();
        self.opened.notify_one();
        Ok(start)
    }

    /// Begins the *trial* of an update: the first run of the new version, which is rolled back if
    /// it fails. Takes the snapshot to roll back to, and marks later snapshots as part of the
    /// trial. Does nothing if `start` has no trial, or if that trial has already begun.
    pub(crate) async fn begin_trial(
        &self,
        host: &HostInner,
        instance: &Instance,
        start: DataStart,
    ) -> io::Result<()> {
        let name = &instance.name;
        let running_trial = host.programs.folders.catalog(name).trial.map(|trial| trial.update);
        if start.trial.is_none() || start.trial == running_trial {
            return Ok(());
        }

        let _no_other_snapshot = self.has_ended.lock().await;
        let attempt = self.snapshot(host, instance, Occasion::Requested).await?;
        if !matches!(attempt, Attempt::Done(())) {
            return Err(io::Error::other("the stack is stopping"));
        }

        let node = host.node;
        host.update_catalog(name.clone(), move |catalog| catalog.open(node, &start))
            .await?;
        host.report_data(name, DataOutcome::Verified).await;
        Ok(())
    }

    /// Stops taking snapshots. The catalog still shows the folder as in use, because the containers
    /// keep running.
    pub(crate) async fn detach(&self, host: &HostInner, instance: &Instance) {
        *self.has_ended.lock().await = true;

        let name = instance.name.clone();
        let detachment = host.on_disk(move |folders| {
            folders.detach(&name);
            Ok(())
        });
        // This fails only while the runtime shuts down.
        let _ = detachment.await;
    }
}

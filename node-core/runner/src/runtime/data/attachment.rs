//! Data folder of an instance that takes over running containers, or leaves them running.

use std::io;

use covey_types::agent::{DataOutcome, DataStart, ExitReason};
use tokio::sync::mpsc;

use super::InstanceFolder;
use crate::runtime::{
    folders::DataFolders,
    host_state::HostInner,
    instance::Instance,
    lifecycle::{TerminateOrder, ended_by},
    resources::RunContext,
};

impl InstanceFolder {
    /// Takes over the open folder of running containers. The error is the exit reason.
    pub(crate) async fn attach(
        &self,
        host: &HostInner,
        context: RunContext<'_>,
        orders: &mut mpsc::Receiver<TerminateOrder>,
    ) -> Result<DataStart, ExitReason> {
        let not_started = |error: String| ExitReason::NotStarted { error };
        let receive = async {
            DataStart::from_state(&context.instance.handoff.as_ref()?.wait_for_state().await?)
        };
        let start = tokio::select! {
            biased;
            order = orders.recv() => return Err(ended_by(order)),
            start = receive => start.ok_or_else(|| not_started("it got no data".to_owned()))?,
        };

        let (name, own_start) = (context.spec.name.clone(), start.clone());
        let result = host.on_disk(move |folders| folders.attach(&name, &own_start)).await;
        result.map_err(|error| not_started(error.to_string()))?;
        host.report_data(&context.spec.name, DataOutcome::Done).await;

        self.log.get_or_init(|| context.log.clone());
        // Clients of published ports have reached the containers without this instance.
        self.mark_served();
        self.opened.notify_one();
        Ok(start)
    }

    /// Takes the snapshot to which a failed update returns, and marks the later ones. Does nothing
    /// if `start` has no trial, or that trial has begun.
    pub(crate) async fn begin_trial(
        &self,
        host: &HostInner,
        instance: &Instance,
        start: DataStart,
    ) -> io::Result<()> {
        let name = &instance.name;
        let begun = host.programs.folders.catalog(name).trial.map(|trial| trial.update);
        if start.trial.is_none() || start.trial == begun {
            return Ok(());
        }

        let _no_other_snapshot = self.has_ended.lock().await;
        if !self.snapshot(host, instance).await? {
            return Err(io::Error::other("the stack is stopping"));
        }
        let node = host.node;
        host.update_catalog(name.clone(), move |catalog| catalog.open(node, &start)).await?;
        host.report_data(name, DataOutcome::Verified).await;
        Ok(())
    }

    /// Ends the snapshots, and leaves the folder open.
    pub(crate) async fn detach(&self, host: &HostInner, instance: &Instance) {
        *self.has_ended.lock().await = true;

        let name = instance.name.clone();
        let detach = move |folders: &DataFolders| {
            folders.detach(&name);
            Ok(())
        };
        let _runtime_gone = host.on_disk(detach).await;
    }
}

//! Pause of the services of a project for a snapshot.
//!
//! A snapshot is consistent only if nothing writes to the data folder meanwhile. The services that
//! can write there are therefore frozen, and `resume` reports whether they have stayed frozen.

use std::{collections::BTreeSet, sync::Arc};

use covey_os::clock;
use covey_types::Wall;
use futures::future::join_all;
use tokio::sync::OwnedRwLockWriteGuard;

use super::ProjectContainers;
use crate::runtime::container::{InstanceContainer, project::proxies};

/// Pause in progress.
#[derive(Debug)]
pub(super) struct Pause {
    /// Services that are paused.
    paused: Vec<String>,
    /// Services that needed no pause because they were not running. They must stay off meanwhile.
    ended: Vec<String>,
    since: Wall,
    /// Keeps services and commands from starting during the pause.
    _gate: OwnedRwLockWriteGuard<()>,
    /// Keeps `proxies` from making reverse proxies reload their routes during the pause.
    _no_repair: Option<proxies::PausePermit>,
}

impl ProjectContainers {
    /// Pauses the services that can write to the data folder, and keeps all services from starting.
    /// After an error, no service is paused.
    ///
    /// `idle` lists the data paths that have not changed. A service that can write only to these
    /// keeps running.
    pub(crate) async fn pause(&self, idle: &BTreeSet<String>) -> Result<(), String> {
        // If Compose runs a second copy of a service, that copy would write during the snapshot.
        if let Some(writer) = self.other_writer.lock().as_ref()
            && !writer.duplicates.is_empty()
        {
            return Err(writer.text.clone());
        }

        let is_routed = self.record().project().is_some_and(proxies::has_routes);
        let no_repair = if is_routed { proxies::permit_pause().await } else { None };
        let gate = Arc::clone(&self.gate).write_owned().await;
        let mut pause = Pause {
            paused: Vec::new(),
            ended: Vec::new(),
            since: clock::wall(),
            _gate: gate,
            _no_repair: no_repair,
        };

        let mut services = self.record().services.clone();
        services.retain(|_, service| !service.data_paths.is_subset(idle));
        let attempts: Vec<_> = services.keys().map(|name| self.pause_service(name)).collect();
        let results = join_all(attempts).await;

        let mut failure = None;
        for (name, result) in services.into_keys().zip(results) {
            match result {
                Ok(true) => pause.paused.push(name),
                Ok(false) => pause.ended.push(name),
                Err(error) => failure = Some(error),
            }
        }

        // The pause is stored even after a failure, so that `resume` finds the paused services.
        *self.pause.lock() = Some(pause);
        if let Some(error) = failure {
            self.resume().await?;
            return Err(error);
        }
        Ok(())
    }

    /// Ends the pause. Fails if the watchdog or a person has let a service run during it.
    pub(crate) async fn resume(&self) -> Result<(), String> {
        let Some(pause) = self.pause.lock().take() else {
            return Ok(());
        };

        // The snapshot is only consistent if each paused service is still paused, and each ended
        // service is still off.
        let containers: Vec<_> = pause.paused.iter().map(|name| self.container(name)).collect();
        let requests: Vec<_> = containers.iter().map(InstanceContainer::resume).collect();
        let mut has_stayed_frozen =
            join_all(requests).await.into_iter().all(|was_paused| was_paused);
        for name in &pause.ended {
            has_stayed_frozen &= self.engine.has_ended(&self.container(name).name).await;
        }

        // A reverse proxy may have dropped its routes to the paused services.
        let record = self.record();
        let is_routed = pause
            .paused
            .iter()
            .filter_map(|name| record.project()?.services.get(name))
            .any(proxies::is_routed);
        if is_routed {
            let refresh = proxies::refresh(self.engine.clone(), self.node, pause.since);
            self.engine.connections.spawn(refresh);
        }

        if has_stayed_frozen {
            Ok(())
        } else {
            Err("a service has run during the pause".to_owned())
        }
    }

    /// Pauses a service; returns `false` if it does not run.
    async fn pause_service(&self, name: &str) -> Result<bool, String> {
        let container = self.container(name);
        let mut settled = self.settled_commands.lock().remove(name).unwrap_or_default();
        let result = match self.engine.await_launches(&container.name, &mut settled).await {
            Ok(()) => container.pause().await,
            Err(error) => Err(error.to_string()),
        };
        self.settled_commands.lock().insert(name.to_owned(), settled);

        match result {
            Ok(()) => Ok(true),
            Err(_) if self.engine.has_ended(&container.name).await => Ok(false),
            Err(error) => Err(format!("the service {name} cannot be paused: {error}")),
        }
    }
}

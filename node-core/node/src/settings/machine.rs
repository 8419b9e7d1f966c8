//! Settings state of a node.
//!
//! The value of a setting is resolved from layers: the default, the configuration of this node, the
//! replicated settings of the cluster, and runtime overrides that last until the node stops.
//! Commands read and change this state. The task in `apply` feeds it with the replicated settings,
//! and passes the resolved values on to the components.

use std::{collections::BTreeMap, io, sync::Arc};

use covey_cluster_logic::{
    request_key::IdempotencyKey,
    settings::{
        ChangeOrigin, SettingEdit, SettingScope, SettingSources, SettingTarget, SettingView,
        Settings, SettingsCommand, SettingsError, SettingsVersionView, StoredSetting,
        UnknownSettingView, Values, public_value, setting,
    },
};
use covey_os::{clock, entropy::EntropyError};
use covey_types::{
    Name, NodeId,
    event::{EventKind, SettingLayer},
};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use super::{
    PendingView, SettingsView,
    file::{SettingsFile, StoredSettings},
    pending::{self, PendingChange},
};

/// Settings of a node; cheap to clone.
#[derive(Clone, Debug)]
pub struct NodeSettings(Arc<NodeSettingsInner>);

#[derive(Debug)]
struct NodeSettingsInner {
    me: NodeId,
    /// Values from the configuration file and the command line.
    configured: BTreeMap<Name, String>,
    /// Cache on disk for the replicated settings and the pending changes.
    file: SettingsFile,
    /// Serializes writes, so an older state never overwrites a newer one on disk.
    saving: tokio::sync::Mutex<()>,
    state: Mutex<NodeSettingsState>,
    /// Current result of resolving all layers.
    values: watch::Sender<Arc<Values>>,
    /// Applied version of the replicated settings.
    version: watch::Sender<u64>,
    /// Signals new events or pending changes.
    changed: Notify,
}

#[derive(Debug)]
struct NodeSettingsState {
    /// Part of the state that is saved to disk.
    stored: StoredSettings,
    /// Overrides that last until this node stops.
    runtime: BTreeMap<Name, StoredSetting>,
    /// Changes on this node that are not yet recorded as events.
    unrecorded: Vec<EventKind>,
    /// `true` if `stored` differs from the state on disk.
    dirty: bool,
}

/// Error of a local change or of queueing a change; nothing changed.
#[derive(Debug, thiserror::Error)]
pub enum LocalSettingsError {
    /// The change was rejected.
    #[error(transparent)]
    Refused(#[from] SettingsError),
    /// The settings file could not be written.
    #[error("the file of settings cannot be written")]
    Disk(#[from] io::Error),
    /// No random numbers are available.
    #[error(transparent)]
    Entropy(#[from] EntropyError),
    /// Another change is queued under this key: choose a new key for each request.
    #[error("the idempotency key {key} belongs to another request")]
    KeyReused { key: IdempotencyKey },
}

impl NodeSettings {
    /// Creates the settings of the node `me` from its settings file. `configured` holds the values
    /// from the configuration file and the command line.
    pub(crate) fn new(
        me: NodeId,
        configured: BTreeMap<Name, String>,
        file: SettingsFile,
        stored: StoredSettings,
    ) -> Self {
        let version = watch::Sender::new(stored.replicated.version());
        let unrecorded = own_change_events(&stored.replicated, stored.published, me);
        let state =
            NodeSettingsState { stored, runtime: BTreeMap::new(), unrecorded, dirty: false };

        let settings = Self(Arc::new(NodeSettingsInner {
            me,
            configured,
            file,
            saving: tokio::sync::Mutex::default(),
            state: Mutex::new(state),
            values: watch::Sender::default(),
            version,
            changed: Notify::new(),
        }));

        settings.resolve();
        settings
    }

    /// Returns the current values.
    #[must_use]
    pub fn values(&self) -> Arc<Values> {
        Arc::clone(&self.0.values.borrow())
    }

    /// Subscribes to changed values.
    pub(crate) fn changes(&self) -> watch::Receiver<Arc<Values>> {
        self.0.values.subscribe()
    }

    /// Subscribes to the applied version of the replicated settings.
    #[must_use]
    pub fn version(&self) -> watch::Receiver<u64> {
        self.0.version.subscribe()
    }

    /// Returns the settings for display.
    #[must_use]
    pub fn view(&self) -> SettingsView {
        self.with_sources(|sources, pending| SettingsView {
            version: sources.cluster.version(),
            settings: SettingView::all(sources),
            unknown: UnknownSettingView::all(sources.cluster),
            pending: pending.iter().map(PendingView::from).collect(),
        })
    }

    /// Returns the retained versions after the version `after`, oldest first.
    #[must_use]
    pub fn versions(&self, after: u64) -> Vec<SettingsVersionView> {
        self.with_sources(|sources, _| {
            sources
                .cluster
                .versions()
                .filter(|entry| entry.origin.version > after)
                .map(SettingsVersionView::from)
                .collect()
        })
    }

    /// Returns the differences between two versions.
    ///
    /// # Errors
    ///
    /// [`SettingsError::UnknownVersion`].
    pub fn diff(&self, from: u64, to: u64) -> Result<Vec<SettingEdit>, SettingsError> {
        self.with_sources(|sources, _| sources.cluster.diff(from, to))
    }

    /// Returns `true` if any layer sets the log level.
    pub(super) fn sets_log_level(&self) -> bool {
        let Some(level) = setting("log.level") else {
            return false;
        };
        self.with_sources(|sources, _| sources.resolve(level).layer != SettingLayer::Default)
    }

    /// Overrides settings on this node until it stops. A value of `None` removes an override. If
    /// any change is invalid, none is applied.
    ///
    /// # Errors
    ///
    /// See [`SettingsError`].
    pub fn set_local_settings(
        &self,
        changes: Vec<(Name, Option<String>)>,
    ) -> Result<(), SettingsError> {
        let valid_changes = changes
            .into_iter()
            .map(|(key, value)| validate_local_change(key, value))
            .collect::<Result<Vec<_>, _>>()?;

        let me = self.0.me;
        let mut state = self.0.state.lock();
        for (key, new) in valid_changes {
            // Overrides are not replicated, so they have no real version.
            let origin = ChangeOrigin { version: 0, by: me, at: clock::wall() };
            let replaced = match new.clone() {
                Some(value) => state.runtime.insert(key.clone(), StoredSetting { value, origin }),
                None => state.runtime.remove(&key),
            };

            let old = replaced.map(|setting| setting.value);
            if old != new {
                state.unrecorded.push(EventKind::SettingChanged {
                    key,
                    layer: SettingLayer::Runtime,
                    node: Some(me),
                    old,
                    new,
                    version: None,
                });
            }
        }
        drop(state);

        self.resolve();
        self.0.changed.notify_one();
        Ok(())
    }

    /// Queues a change until a majority is available, and returns once the change is on disk. A
    /// request that is repeated with the same idempotency key is queued only once.
    ///
    /// # Errors
    ///
    /// See [`LocalSettingsError`].
    pub async fn queue(
        &self,
        command: SettingsCommand,
        key: Option<IdempotencyKey>,
    ) -> Result<PendingView, LocalSettingsError> {
        let change = PendingChange::new(command, key, clock::wall())?;
        let id = change.id.clone();

        let result = self
            .change_and_save(|state| pending::enqueue(&mut state.stored.pending, change))
            .await;
        let view = match result {
            Ok(view) => view?,
            Err(error) => {
                // The caller is told that nothing changed, so the change must not stay queued.
                self.0.state.lock().stored.pending.retain(|entry| entry.id != id);
                return Err(error.into());
            }
        };

        // For a repeated request, `view` is the earlier change, whose event was already queued.
        if view.id == id {
            let change = view.change.clone();
            self.0
                .state
                .lock()
                .unrecorded
                .push(EventKind::SettingsQueued { change });
        }
        self.0.changed.notify_one();

        Ok(view)
    }

    /// Cancels a pending change; returns `false` for an unknown id.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub async fn withdraw(&self, id: &str) -> io::Result<bool> {
        let result = self.drop_pending(id, "it was withdrawn").await;
        self.0.changed.notify_one();
        result
    }

    /// Returns the oldest pending change.
    pub(super) fn next_pending(&self) -> Option<PendingChange> {
        self.0.state.lock().stored.pending.first().cloned()
    }

    /// Removes a committed change from the queue.
    pub(super) async fn confirm_pending(&self, id: &str) -> io::Result<()> {
        self.change_and_save(|state| state.stored.pending.retain(|entry| entry.id != id))
            .await
    }

    /// Notes that a pending change was proposed without a response, so it may have been committed.
    pub(super) async fn mark_forwarded(&self, id: &str) -> io::Result<()> {
        self.change_and_save(|state| {
            if let Some(entry) = state.stored.pending.iter_mut().find(|entry| entry.id == id) {
                entry.is_forwarded = true;
            }
        })
        .await
    }

    /// Drops a pending change with a reason; returns `false` for an unknown id.
    pub(super) async fn drop_pending(&self, id: &str, reason: &str) -> io::Result<bool> {
        self.change_and_save(|state| {
            let previous_len = state.stored.pending.len();
            for entry in state.stored.pending.extract_if(.., |entry| entry.id == id) {
                let change = pending::describe(&entry.command);
                let reason = reason.to_owned();
                state.unrecorded.push(EventKind::SettingsDropped { change, reason });
            }
            state.stored.pending.len() < previous_len
        })
        .await
    }

    /// Adopts replicated settings, and queues events for the changes made on this node. An older
    /// version is ignored: it appears while the log is being replayed after a restart.
    pub(super) fn adopt(&self, cluster: covey_types::ClusterId, settings: Settings) {
        let mut state = self.0.state.lock();
        let NodeSettingsState { stored, unrecorded, dirty, .. } = &mut *state;

        let is_other_cluster = stored.cluster != Some(cluster);
        if is_other_cluster {
            let mut pending = std::mem::take(&mut stored.pending);
            // Changes that were meant for the former cluster must not reach the new one.
            if stored.cluster.is_some() {
                for entry in pending.drain(..) {
                    unrecorded.push(EventKind::SettingsDropped {
                        change: pending::describe(&entry.command),
                        reason: "this computer is in another cluster".to_owned(),
                    });
                }
            }

            *stored =
                StoredSettings { cluster: Some(cluster), pending, ..StoredSettings::default() };
            *dirty = true;
        }

        if settings.version() > stored.replicated.version() {
            unrecorded.extend(own_change_events(&settings, stored.replicated.version(), self.0.me));
            stored.replicated = settings;
            *dirty = true;
        } else if !is_other_cluster {
            return;
        }

        // `resolve` takes the lock again.
        drop(state);
        self.resolve();
    }

    /// Publishes the applied version. Call it after the values were applied to all components.
    pub(super) fn mark_current(&self) {
        let version = self.0.state.lock().stored.replicated.version();
        self.0.version.send_replace(version);
    }

    /// Returns the changes to record as events.
    pub(super) fn pending_events(&self) -> Vec<EventKind> {
        self.0.state.lock().unrecorded.clone()
    }

    /// Removes the first `count` changes from the queue, once they are recorded as events.
    pub(super) fn discard_recorded(&self, count: usize) {
        let mut state = self.0.state.lock();
        state.unrecorded.drain(..count);

        // After a restart, the events for all versions after `published` are created again. If it
        // advanced while events are still waiting, a crash would lose them.
        if state.unrecorded.is_empty() {
            state.stored.published = state.stored.replicated.version();
            state.dirty = true;
        }
    }

    /// Waits for a new event or pending change.
    pub(super) async fn changed(&self) {
        self.0.changed.notified().await;
    }

    /// Saves the state if it has changed.
    pub(super) async fn save(&self) -> io::Result<()> {
        let is_dirty = self.0.state.lock().dirty;
        if !is_dirty {
            return Ok(());
        }

        self.change_and_save(|_| ()).await
    }

    /// Changes the persistent state, and returns once it is on disk.
    async fn change_and_save<T>(
        &self,
        change: impl FnOnce(&mut NodeSettingsState) -> T + Send,
    ) -> io::Result<T>
    where
        T: Send,
    {
        let _saving = self.0.saving.lock().await;

        let (result, stored) = {
            let mut state = self.0.state.lock();
            let result = change(&mut state);
            state.dirty = false;
            (result, state.stored.clone())
        };

        if let Err(error) = self.0.file.save(&stored).await {
            // The change stays in memory, and the next call of `save` tries again.
            self.0.state.lock().dirty = true;
            return Err(error);
        }

        Ok(result)
    }

    /// Resolves the layers of settings, and publishes the values if they have changed.
    fn resolve(&self) {
        // Publishing under the lock keeps older values from overtaking newer ones.
        self.with_sources(|sources, _| {
            let values = sources.values();
            self.0.values.send_if_modified(|current| {
                let differs = **current != values;
                if differs {
                    *current = Arc::new(values);
                }
                differs
            });
        });
    }

    /// Calls `read` with the layers of settings and the pending changes, while the state is locked.
    fn with_sources<T>(&self, read: impl FnOnce(SettingSources<'_>, &[PendingChange]) -> T) -> T {
        let state = self.0.state.lock();
        let sources = SettingSources {
            me: self.0.me,
            file: &self.0.configured,
            cluster: &state.stored.replicated,
            runtime: &state.runtime,
        };
        read(sources, &state.stored.pending)
    }
}

/// Returns the events for the changes made on the node `me` after `version`.
fn own_change_events(replicated: &Settings, version: u64, me: NodeId) -> Vec<EventKind> {
    let mut events = Vec::new();
    for entry in replicated.versions() {
        if entry.origin.version > version && entry.origin.by == me {
            events.extend(entry.edits.iter().map(|edit| edit_event(edit, entry.origin.version)));
        }
    }

    events
}

/// Returns the event for an edit, with credentials removed from the values.
fn edit_event(edit: &SettingEdit, version: u64) -> EventKind {
    let SettingEdit { target, key, old, new } = edit.clone();
    let old = old.map(|value| public_value(&key, value));
    let new = new.map(|value| public_value(&key, value));
    let (layer, node) = match target {
        SettingTarget::Cluster => (SettingLayer::Cluster, None),
        SettingTarget::Node(node) => (SettingLayer::Node, Some(node)),
    };

    EventKind::SettingChanged { key, layer, node, old, new, version: Some(version) }
}

/// Checks that a setting may be changed on a single node, and normalizes its value.
fn validate_local_change(
    key: Name,
    value: Option<String>,
) -> Result<(Name, Option<String>), SettingsError> {
    let Some(setting) = setting(key.as_str()) else {
        return Err(SettingsError::Unknown { key });
    };
    if setting.scope == SettingScope::Cluster {
        return Err(SettingsError::ClusterOnly { key });
    }

    let Some(value) = value else { return Ok((key, None)) };
    match setting.kind.parse(&value) {
        Ok(value) => Ok((key, Some(value.to_string()))),
        Err(problem) => Err(SettingsError::invalid(&key, &value, problem)),
    }
}

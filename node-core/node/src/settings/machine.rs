//! Settings state of a node.

use std::{collections::BTreeMap, io, sync::Arc};

use covey_os::{clock, entropy::EntropyError};
use covey_state::{
    request_key::IdempotencyKey,
    settings::{
        ChangeOrigin, HeldSetting, SettingEdit, SettingScope, SettingSources, SettingTarget,
        SettingView, Settings, SettingsCommand, SettingsError, SettingsVersionView,
        UnknownSettingView, Values, public_value, setting,
    },
};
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
    /// Values from the settings file and the command line.
    configured: BTreeMap<Name, String>,
    file: SettingsFile,
    /// Serializes writes, so an older state never overwrites a newer one on disk.
    saving: tokio::sync::Mutex<()>,
    state: Mutex<NodeSettingsState>,
    values: watch::Sender<Arc<Values>>,
    /// Applied version of the replicated settings.
    version: watch::Sender<u64>,
    /// Signals new events or pending changes.
    changed: Notify,
}

#[derive(Debug)]
struct NodeSettingsState {
    stored: StoredSettings,
    runtime: BTreeMap<Name, HeldSetting>,
    /// Changes on this node that are not yet recorded as events.
    unrecorded: Vec<EventKind>,
    /// `true` if `kept` differs from the state on disk.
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
    #[error("the key {key} was given to another request")]
    KeyReused { key: IdempotencyKey },
}

impl NodeSettings {
    /// Creates the settings of the node `me`; `stated` holds the values from the settings file and
    /// the command line.
    pub(crate) fn new(
        me: NodeId,
        stated: BTreeMap<Name, String>,
        (file, kept): (SettingsFile, StoredSettings),
    ) -> Self {
        let version = watch::Sender::new(kept.replicated.version());
        let unreported = facts(&kept.replicated, kept.published, me);
        let state = NodeSettingsState {
            stored: kept,
            runtime: BTreeMap::new(),
            unrecorded: unreported,
            dirty: false,
        };
        let settings = Self(Arc::new(NodeSettingsInner {
            me,
            configured: stated,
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
        self.with(|sources, pending| SettingsView {
            version: sources.cluster.version(),
            settings: SettingView::all(sources),
            unknown: UnknownSettingView::all(sources.cluster),
            pending: pending.iter().map(PendingView::from).collect(),
        })
    }

    /// Returns the kept versions after `version`, oldest first.
    #[must_use]
    pub fn versions(&self, after: u64) -> Vec<SettingsVersionView> {
        self.with(|sources, _| {
            let later = sources.cluster.versions().filter(|there| there.mark.version > after);
            later.map(SettingsVersionView::from).collect()
        })
    }

    /// Returns the differences between two versions.
    ///
    /// # Errors
    ///
    /// [`SettingsError::UnknownVersion`].
    pub fn diff(&self, from: u64, to: u64) -> Result<Vec<SettingEdit>, SettingsError> {
        self.with(|sources, _| sources.cluster.diff(from, to))
    }

    /// Returns `true` if any layer sets the log level.
    pub(super) fn sets_log_level(&self) -> bool {
        let level = setting("log.level");
        self.with(|sources, _| {
            level.is_some_and(|level| sources.resolve(level).layer != SettingLayer::Default)
        })
    }

    /// Sets or unsets settings of the running node, all or none, until it stops.
    ///
    /// # Errors
    ///
    /// See [`SettingsError`].
    pub fn set_local_settings(
        &self,
        changes: Vec<(Name, Option<String>)>,
    ) -> Result<(), SettingsError> {
        let checked: Result<Vec<_>, SettingsError> =
            changes.into_iter().map(|(key, value)| checked_here(key, value)).collect();
        let me = self.0.me;
        let mut state = self.0.state.lock();
        for (key, value) in checked? {
            let origin = ChangeOrigin { version: 0, by: me, at: clock::wall() };
            let held = value.clone().map(|value| HeldSetting { value, mark: origin });
            let old = match held {
                Some(held) => state.runtime.insert(key.clone(), held),
                None => state.runtime.remove(&key),
            };
            let layer = SettingLayer::Runtime;
            let node = Some(me);
            let version = None;
            let old = old.map(|old| old.value);
            let new = value;
            if old != new {
                state.unrecorded.push(EventKind::SettingChanged {
                    key,
                    layer,
                    node,
                    old,
                    new,
                    version,
                });
            }
        }
        drop(state);
        self.resolve();
        self.0.changed.notify_one();
        Ok(())
    }

    /// Queues a change until a majority is available, and returns once the change is on disk. A
    /// request that is repeated under its key is queued once.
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
        let saved = self.change(|state| pending::enqueue(&mut state.stored.pending, change)).await;
        let queued = match saved {
            Ok(queued) => queued?,
            Err(error) => {
                self.0.state.lock().stored.pending.retain(|waiting| waiting.id != id);
                return Err(error.into());
            }
        };
        if queued.id == id {
            let change = queued.change.clone();
            self.0.state.lock().unrecorded.push(EventKind::SettingsQueued { change });
        }
        self.0.changed.notify_one();
        Ok(queued)
    }

    /// Cancels a pending change; returns `false` for an unknown id.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub async fn withdraw(&self, id: &str) -> io::Result<bool> {
        let waited = self.drop_pending(id, "it was withdrawn").await;
        self.0.changed.notify_one();
        waited
    }

    /// Returns the oldest pending change.
    pub(super) fn next_pending(&self) -> Option<PendingChange> {
        self.0.state.lock().stored.pending.first().cloned()
    }

    /// Removes a committed change from the queue.
    pub(super) async fn confirm_pending(&self, id: &str) -> io::Result<()> {
        self.change(|state| state.stored.pending.retain(|waiting| waiting.id != id)).await
    }

    /// Marks a pending change as forwarded without a response.
    pub(super) async fn mark_forwarded(&self, id: &str) -> io::Result<()> {
        self.change(|state| {
            if let Some(waiting) = state.stored.pending.iter_mut().find(|waiting| waiting.id == id)
            {
                waiting.handed_on = true;
            }
        })
        .await
    }

    /// Drops a pending change with a reason; returns `false` for an unknown id.
    pub(super) async fn drop_pending(&self, id: &str, reason: &str) -> io::Result<bool> {
        self.change(|state| {
            let before = state.stored.pending.len();
            for waiting in state.stored.pending.extract_if(.., |waiting| waiting.id == id) {
                let change = pending::describe(&waiting.command);
                let reason = reason.to_owned();
                state.unrecorded.push(EventKind::SettingsDropped { change, reason });
            }
            state.stored.pending.len() < before
        })
        .await
    }

    /// Adopts replicated settings, and queues events for the changes made on this node. An older
    /// version is ignored, since the log is still being replayed.
    pub(super) fn adopt(&self, cluster: covey_types::ClusterId, settings: Settings) {
        let mut state = self.0.state.lock();
        let NodeSettingsState { stored: kept, unrecorded: unreported, dirty, .. } = &mut *state;
        let another = kept.cluster != Some(cluster);
        if another {
            let mut pending = std::mem::take(&mut kept.pending);
            if kept.cluster.is_some() {
                unreported.extend(pending.drain(..).map(|waiting| EventKind::SettingsDropped {
                    change: pending::describe(&waiting.command),
                    reason: "this node is in another cluster".to_owned(),
                }));
            }
            *kept = StoredSettings { cluster: Some(cluster), pending, ..StoredSettings::default() };
            *dirty = true;
        }
        if settings.version() > kept.replicated.version() {
            unreported.extend(facts(&settings, kept.replicated.version(), self.0.me));
            kept.replicated = settings;
            *dirty = true;
        } else if !another {
            return;
        }
        drop(state);
        self.resolve();
    }

    /// Publishes the applied version, after its values were distributed.
    pub(super) fn mark_current(&self) {
        let version = self.0.state.lock().stored.replicated.version();
        self.0.version.send_replace(version);
    }

    /// Returns the changes to record as events.
    pub(super) fn pending_events(&self) -> Vec<EventKind> {
        self.0.state.lock().unrecorded.clone()
    }

    /// Removes the first `count` changes, which are recorded.
    pub(super) fn discard_recorded(&self, count: usize) {
        let mut state = self.0.state.lock();
        state.unrecorded.drain(..count);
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
        if self.0.state.lock().dirty { self.change(|_| ()).await } else { Ok(()) }
    }

    /// Changes the persistent state, and returns once it is on disk.
    async fn change<T>(
        &self,
        change: impl FnOnce(&mut NodeSettingsState) -> T + Send,
    ) -> io::Result<T>
    where
        T: Send,
    {
        let _saving = self.0.saving.lock().await;
        let (result, kept) = {
            let mut state = self.0.state.lock();
            let result = change(&mut state);
            state.dirty = false;
            (result, state.stored.clone())
        };
        let saved = self.0.file.save(&kept).await;
        if saved.is_err() {
            self.0.state.lock().dirty = true;
        }
        saved.map(|()| result)
    }

    fn resolve(&self) {
        let values = self.with(|sources, _| sources.values());
        self.0.values.send_if_modified(|current| {
            let differs = **current != values;
            if differs {
                *current = Arc::new(values);
            }
            differs
        });
    }

    fn with<T>(&self, look: impl FnOnce(SettingSources<'_>, &[PendingChange]) -> T) -> T {
        let state = self.0.state.lock();
        let sources = SettingSources {
            me: self.0.me,
            file: &self.0.configured,
            cluster: &state.stored.replicated,
            runtime: &state.runtime,
        };
        look(sources, &state.stored.pending)
    }
}

/// Returns the changes made on `me` after `version`.
fn facts(replicated: &Settings, version: u64, me: NodeId) -> Vec<EventKind> {
    let fresh = replicated.versions().filter(|there| there.mark.version > version);
    let own = fresh.filter(|there| there.mark.by == me);
    own.flat_map(|there| there.edits.iter().map(|edit| fact(edit, there.mark.version))).collect()
}

fn fact(edit: &SettingEdit, version: u64) -> EventKind {
    let SettingEdit { target, key, old, new } = edit.clone();
    let [old, new] = [old, new].map(|value| value.map(|value| public_value(&key, value)));
    let (layer, node) = match target {
        SettingTarget::Cluster => (SettingLayer::Cluster, None),
        SettingTarget::Node(node) => (SettingLayer::Node, Some(node)),
    };
    EventKind::SettingChanged { key, layer, node, old, new, version: Some(version) }
}

fn checked_here(key: Name, value: Option<String>) -> Result<(Name, Option<String>), SettingsError> {
    let Some(setting) = setting(key.as_str()) else { return Err(SettingsError::Unknown { key }) };
    if setting.scope == SettingScope::Cluster {
        return Err(SettingsError::ClusterOnly { key });
    }
    let Some(value) = value else { return Ok((key, None)) };
    match setting.kind.parse(&value) {
        Ok(value) => Ok((key, Some(value.to_string()))),
        Err(problem) => Err(SettingsError::Invalid { key, value, problem }),
    }
}

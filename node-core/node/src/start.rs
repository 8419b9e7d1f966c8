//! Start of a node: the only file that knows all layers.
//!
//! [`prepare`] opens the data folder and the two networks: the lobby for joining nodes, and the
//! fabric for members. It then builds the `Base`, which holds the handles that all features share,
//! and starts the features. [`PreparedNode::start`] hands the node to the event loop.

use std::{fmt, sync::Arc};

use covey_blobs::ContentStore;
use covey_database::Store;
use covey_net::{Net, NetConfig};
use covey_node_logic::node::{Machine, StoredState};
use covey_os::{
    clock, descriptors, folder,
    profile::IDENTITY,
    task::{TaskSet, spawn_blocking},
};
use covey_raft::ConsensusHandle;
use covey_runner::{GuardProgram, Host, HostConfig, Sampler};
use covey_types::NodeId;
use futures::future::BoxFuture;
use tokio::sync::{mpsc, watch};

use crate::{
    NodeHandle, StartOptions, address,
    auctions::{self, SealedBidStore},
    base::{
        Base, options::join_key, requests::RequestQueue, supervisor::Supervisor, tunnel::Tunnels,
    },
    blob_transfer::{self, Content},
    call_limits::{self, Guard, Rules},
    clock_sync,
    control::{AgentApi, Control, Extension, management},
    data_folders::{commits, leftovers, mounts, offers, snapshot_catalogs, snapshots},
    driver::{
        self, DATABASE, Driver, DriverInputs, NameLeaseClock, NodeParts, StartError, ViewPublisher,
        adapters::{self, FabricSink, FabricTransport},
        identity,
    },
    exec,
    former_cluster::Archives,
    gateway, https, images, jobs, maps,
    messages::Messages,
    notifications,
    observe::{
        autostart, availability, calls, change_events, doctor::DoctorConfig, inspect, log_copies,
        metrics, traces,
    },
    paths, power, preflight, questions, retirement,
    rpc::{HostedAgents, NodeRpc, Routes, Rpc, handoff},
    schedules, scrape, sessions,
    settings::{self, NodeSettings, SettingsFile},
    stack_services, tasks, unused_secrets,
    wake_on_lan::WakeOnLan,
};

/// Capacity of each input queue of the event loop: a burst of one second.
const QUEUE_CAPACITY: usize = 1_024;

/// Parts that exist before the features start.
struct Foundation {
    base: Base,
    store: Store,
    rpc: NodeRpc,
    content: Content,
    settings: NodeSettings,
    sampler: Sampler,
    cpus: u16,
    /// Changes when an agent starts or ends.
    names: watch::Receiver<u64>,
}

/// Node whose event loop does not run yet, and which serves no member.
///
/// It has acknowledged nothing: it has cast no vote, and published no event, snapshot or
/// incarnation. If its process ends now, the next start can therefore undo a migration of the data
/// folder without breaking a promise. Containers of an earlier run keep running, as after a crash.
pub struct PreparedNode {
    control: Control,
    run: Box<dyn FnOnce() + Send>,
}

impl PreparedNode {
    /// Control interface of the node. Commands for the event loop wait until [`Self::start`].
    #[must_use]
    pub fn control(&self) -> &Control {
        &self.control
    }

    /// Commits a migration of the data folder, and lets the node run. Earlier versions may refuse
    /// the folder from then on, so this must follow every step of a start that can fail.
    ///
    /// # Errors
    ///
    /// [`StartError::Folder`] if the disk rejects the commit; the node does not run.
    pub fn start(self) -> Result<Control, StartError> {
        let path = &self.control.node().parts.data_dir;
        covey_database::commit_upgrade(path)
            .map_err(|source| StartError::Folder { path: path.clone(), source })?;

        (self.run)();
        Ok(self.control)
    }
}

impl fmt::Debug for PreparedNode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PreparedNode").finish_non_exhaustive()
    }
}

/// Starts a node without extensions on the current runtime.
///
/// # Errors
///
/// See [`StartError`].
pub async fn start(options: StartOptions) -> Result<NodeHandle, StartError> {
    Ok(start_with(options, &[]).await?.node)
}

/// Starts a node with `extensions` on the current runtime, and returns its control interface.
///
/// # Errors
///
/// See [`StartError`].
pub async fn start_with(
    options: StartOptions,
    extensions: &'static [Extension],
) -> Result<Control, StartError> {
    prepare(options, extensions).await?.start()
}

/// Prepares a node with `extensions` on the current runtime.
///
/// # Errors
///
/// See [`StartError`].
pub fn prepare(
    options: StartOptions,
    extensions: &'static [Extension],
) -> BoxFuture<'static, Result<PreparedNode, StartError>> {
    // Each crate that awaits a future without a box compiles it again, with all that it awaits.
    Box::pin(prepare_node(options, extensions))
}

async fn prepare_node(
    mut options: StartOptions,
    extensions: &'static [Extension],
) -> Result<PreparedNode, StartError> {
    // Raise the limit on open files.
    descriptors::raise();

    // The data folder holds the identity of the node and the state of its last run.
    let folder_lock = driver::open_folder(&options)?;
    join_key::apply(&mut options);
    let key = identity::load_or_create(&options.path(IDENTITY))?;
    let id = NodeId(key.verifying_key().to_bytes());
    let (store_events, from_store) = mpsc::channel(QUEUE_CAPACITY);
    let (store, stored) = Store::open(&options.path(DATABASE), id, store_events).await?;

    let guard_program = find_guard_program(&options)?;
    let covey_net::StartedNet { net, events: from_net, fabric } =
        covey_net::start(net_config(&options, key.to_bytes(), &stored))?;
    // The incarnation numbers the starts of this node, so that peers can tell its runs apart.
    let incarnation = store.next_incarnation(clock::wall()).await?;

    // The components hold only a weak sender, so the queue closes with the last `NodeHandle`.
    let (request_sender, from_handles) = mpsc::channel(QUEUE_CAPACITY);
    let requests = RequestQueue::new(request_sender.downgrade());
    let routes = Arc::new(Routes::default());
    let transport = FabricTransport {
        net: net.clone(),
        routes: Arc::clone(&routes),
        requests: requests.clone(),
        identity: key.clone(),
    };
    let consensus = start_consensus(&options, id, transport)?;

    let settings = load_settings(&options, id)?;
    let call_limiter =
        Guard::new(id, Rules::from(&*settings.values()), Arc::new(consensus.clone()));
    let content = open_content(&options, &settings, &net)?;

    // The host runs the agents of this node, and `rpc` carries calls to agents on any node.
    let tunnels = commits::CommitTunnels(net.clone());
    let agent_api = Arc::new(AgentApi::new(call_limiter.clone(), content.clone(), tunnels));
    let (host, from_host) =
        Host::start(host_config(&options, id, &content, guard_program, Arc::clone(&agent_api)));

    let (route_sender, route_requests) = mpsc::channel(QUEUE_CAPACITY);
    let agents = HostedAgents { host: host.clone(), requests: requests.clone() };
    let rpc = Rpc::new(id, key.clone(), agents, net.clone(), routes, route_sender, call_limiter);

    // The state machine is restored from the database and from what the host finds on this machine.
    let (sampler, machine) = Sampler::new()?;
    let machine = Machine { battery: !options.is_local() && power::has_battery(), ..machine };
    let cpus = machine.cpus;
    let startup_commands = driver::profile_commands(&options, stored.profile.as_ref());
    let events = stored.events.clone();
    let running_stacks = host.running_stacks().await;
    let stored = StoredState { catalogs: host.catalogs(), running_stacks, ..stored };
    let (clock, node) =
        driver::restore_node(&options, stored, key, incarnation, machine, &settings.values())?;
    let views = ViewPublisher::new(&node, &events, consensus.clone());

    // Features report to the event loop through `inputs`; the loop reads them from `results`.
    let (inputs, results) = mpsc::channel(QUEUE_CAPACITY);
    let base = Base {
        id,
        net,
        host,
        consensus,
        requests,
        inputs,
        tunnels: Tunnels::default(),
        supervisor: Supervisor::default(),
        tasks: TaskSet::default(),
    };
    let foundation = Foundation {
        base: base.clone(),
        store,
        rpc,
        content,
        settings: settings.clone(),
        sampler,
        cpus,
        names: views.names(),
    };
    let parts = start_features(&options, foundation)?;

    // Everything outside the node, including its agents, reaches it through this handle.
    let (stopped_sender, stopped_receiver) = watch::channel(None);
    let (lobby, lobby_addresses) = watch::channel(Vec::new());
    let handle = NodeHandle {
        id,
        requests: request_sender,
        parts: parts.clone(),
        views: views.views().clone(),
        names: views.names(),
        lobby: lobby_addresses,
        settings,
        messages: parts.messages.clone(),
        doctor_config: Arc::new(doctor_config(&options)),
        stopped: stopped_receiver,
    };
    agent_api.open(&handle);
    discard_join_key_after_use(&base, &options, &handle);

    let states = extensions
        .iter()
        .map(|extension| (extension.start)(&base, &handle))
        .collect();
    let control = Control::with_extensions(handle, extensions, states);
    management::start(&base, &control);

    let driver_inputs = DriverInputs {
        net: from_net,
        store: from_store,
        host: from_host,
        requests: Some(from_handles),
        route_requests,
        results,
    };
    let run = Box::new(move || {
        // Members are served only once every feature has registered its queries and tunnels.
        fabric.start(Arc::new(FabricSink::new(&base, parts.rpc.clone())));
        let driver = Driver::new(&base, node, clock, parts, views, lobby);
        driver.spawn(driver_inputs, startup_commands, folder_lock, stopped_sender);
        tracing::info!(node = ?id, ?incarnation, "node started");
    });
    Ok(PreparedNode { control, run })
}

/// Starts the features in the order of their dependencies.
fn start_features(options: &StartOptions, foundation: Foundation) -> Result<NodeParts, StartError> {
    let Foundation { base, store, rpc, content, settings, sampler, cpus, names } = foundation;

    // The steps that can fail come first, so that a failed start leaves no task behind.
    let sealed_bids = open_sealed_bid_store(options)?;
    let path = options.path("jobs");
    let jobs = jobs::start(&base, content.clone(), path.clone(), cpus)
        .map_err(|source| StartError::Folder { path, source })?;

    call_limits::start(&base, rpc.guard().clone());
    handoff::start(&base, &rpc);
    blob_transfer::start(&base, &content);
    settings::start(&base, settings.clone(), rpc.guard().clone(), content.clone());

    // Features that observe the cluster.
    change_events::start(&base);
    inspect::start(&base, &rpc);
    calls::start(&base, &rpc);
    log_copies::start(&base, rpc.clone());
    let monitor = metrics::start(&base, &rpc, &settings, options.data_dir.clone(), sampler, cpus);
    let availability = availability::start(&base, &rpc, options.path("uptime"), names);
    let traces = traces::start(&base, &rpc, settings.clone());

    // Features that serve people and their programs.
    let wake = WakeOnLan::new(base.requests.clone());
    let addresses = address::start(&base, &options.data_dir);
    let gateway = gateway::start(
        &base,
        rpc.clone(),
        traces.clone(),
        wake.clone(),
        settings.clone(),
        monitor.traffic().clone(),
        &addresses,
    );
    scrape::start(&base, &rpc, monitor.clone(), gateway.models().clone());
    let https =
        https::start(&base, rpc.clone(), options.path("https"), options.path("devices.json"));
    // A local node listens only on loopback, so it does not serve other devices.
    if !options.is_local() {
        https.listen(&base, gateway.with_own_connections(), &addresses);
        paths::start(&base, &rpc, gateway.clone());
    }
    notifications::start(&base, &rpc, &settings, https.devices().clone());
    unused_secrets::start(&base, settings.clone());

    // Features that distribute work and data.
    let messages = Messages::new(&base, rpc.clone(), traces);
    tasks::start(&base, messages.clone(), settings);
    let maps = maps::start(&base, jobs.clone(), options.path("maps"));
    snapshot_catalogs::start(&base);
    base.supervise("snapshot disk", |base| async move { base.host.tend_snapshot_disk().await });
    commits::start(&base);
    snapshots::start(&base, &rpc);
    stack_services::start(&base, &rpc);
    mounts::start(&base, &rpc);
    leftovers::start(&base, &rpc);
    let execs = exec::start(&base);
    images::start(&base, &rpc);
    let offers = offers::start(&base);
    preflight::start(&base, &rpc);
    retirement::start(&base);
    schedules::start(&base, monitor.clone(), rpc.clone());
    let workload = power::Workload::new(jobs.clone());
    if !options.is_local() {
        power::start(&base, workload.clone());
    }

    // Features through which members reach decisions.
    auctions::start(&base, sealed_bids.clone());
    auctions::reservations::start(&base, gateway.clone());
    questions::start(&base);
    clock_sync::start(&base);
    sessions::start(&base, rpc.clone(), gateway.clone(), content.clone());

    let Base { net, host, consensus, supervisor, tasks, .. } = base;
    Ok(NodeParts {
        net,
        store,
        host,
        autostart: autostart::start(&rpc),
        rpc,
        consensus,
        supervisor,
        tasks,
        archives: Archives::new(options.path("archive")),
        data_dir: options.data_dir.clone(),
        is_restore_pending: Arc::default(),
        problem_sources: Arc::default(),
        name_lease: NameLeaseClock::default(),
        sealed_bids,
        monitor,
        availability,
        content,
        jobs,
        maps,
        workload,
        execs,
        offers,
        addresses,
        gateway,
        https,
        domain: Arc::default(),
        messages,
        listen: options.listen.as_slice().into(),
        is_isolated: options.is_isolated,
        wake,
    })
}

/// Discards the configured join key (an invite to a cluster) once this node has joined.
fn discard_join_key_after_use(base: &Base, options: &StartOptions, node: &NodeHandle) {
    let Some(key) = options.join_key.as_ref().map(|link| link.key) else {
        return;
    };

    let data_dir = options.data_dir.clone();
    let mut views = node.views();

    base.tasks.spawn(async move {
        if views
            .wait_for(|views| views.status.cluster == key.cluster)
            .await
            .is_err()
        {
            return;
        }

        let discard = spawn_blocking(move || join_key::discard(&data_dir, key));
        if let Ok(Err(error)) = discard.await {
            tracing::warn!(%error, "used join key could not be discarded");
        }
    });
}

/// Starts consensus for the cluster of this node, with a separate store for each cluster.
fn start_consensus(
    options: &StartOptions,
    id: NodeId,
    transport: FabricTransport,
) -> Result<ConsensusHandle, StartError> {
    let path = options.path("group");
    folder::create_private(&path)
        .map_err(|source| StartError::Folder { path: path.clone(), source })?;
    Ok(ConsensusHandle::start(path, id, Arc::new(transport)))
}

fn host_config(
    options: &StartOptions,
    node: NodeId,
    content: &Content,
    guard: GuardProgram,
    agent_api: Arc<AgentApi>,
) -> HostConfig {
    HostConfig {
        home: options.data_dir.clone(),
        work_dir: options.path("agents"),
        log_dir: options.path("logs"),
        data_dir: options.path("data"),
        content: content.store().clone(),
        guard,
        node,
        agent_api,
        wall: clock::wall,
    }
}

fn doctor_config(options: &StartOptions) -> DoctorConfig {
    DoctorConfig {
        join_key: options.join_key.as_ref().map(|link| link.key.cluster),
        unusable: options.unusable.clone(),
        listen: options.listen.clone(),
    }
}

/// Loads the settings as of the node's last run.
fn load_settings(options: &StartOptions, id: NodeId) -> Result<NodeSettings, StartError> {
    let path = options.path("settings");
    let (file, stored) =
        SettingsFile::open(path.clone()).map_err(|source| StartError::Folder { path, source })?;
    Ok(NodeSettings::new(id, options.cluster_defaults(), file, stored))
}

/// Opens the store for the sealed auction bids that this node's user has not revealed yet.
fn open_sealed_bid_store(options: &StartOptions) -> Result<SealedBidStore, StartError> {
    let path = options.path("market");
    SealedBidStore::open(path.clone()).map_err(|source| StartError::Folder { path, source })
}

/// Opens the content store with the quota of the node's last run.
fn open_content(
    options: &StartOptions,
    settings: &NodeSettings,
    net: &Net,
) -> Result<Content, StartError> {
    let path = options.path("content");
    let quota = u64::from(settings.values().content_mib) << 20;
    let store = ContentStore::open(path.clone(), quota)
        .map_err(|source| StartError::Folder { path, source })?;

    // This holds the recent snapshots of a few busy databases.
    store.buffer_writes(32 << 20);
    Ok(Content::new(store, net.clone()))
}

/// Finds the helper executable through which the host starts the programs of agents.
fn find_guard_program(options: &StartOptions) -> Result<GuardProgram, StartError> {
    match &options.guard {
        Some(path) => Ok(GuardProgram::at(path.clone())),
        None => GuardProgram::installed().map_err(StartError::Guard),
    }
}

fn net_config(options: &StartOptions, key: [u8; 32], stored: &StoredState) -> NetConfig {
    NetConfig {
        key,
        lobby_port: options.lobby_port,
        fabric_port: options.fabric_port,
        listen: options.listen.clone(),
        lobby_sources: options.lobby_sources,
        mdns: options.mdns,
        same_machine: options.same_machine.clone(),
        static_addresses: options.peers.clone(),
        dns_names: options.dns.clone(),
        dns_servers: options.dns_servers.clone(),
        address_book: adapters::from_store(&stored.addresses),
    }
}

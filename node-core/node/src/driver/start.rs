//! Start of a node from its options.

use std::{
    io,
    path::{Path, PathBuf},
    sync::{Arc, OnceLock, Weak},
};

use bytes::Bytes;
use covey_content::ContentStore;
use covey_core::{
    Command, Input, Node, Restore,
    node::{Machine, StoredState},
    pairing::PairingSettings,
    records::Profile,
};
use covey_host::{GuardProgram, Host, HostConfig, NodeApi, SampleError, Sampler};
use covey_net::{FrameSink, Net, NetConfig, NetError, TrafficClass, Tunnel};
use covey_os::{
    clock::{self, Clock},
    descriptors,
    entropy::{self, EntropyError},
    folder,
};
use covey_raft::{ConsensusHandle, Primitives, RaftTransport};
use covey_state::{
    cluster_state::{Assertion, StatePart},
    settings::Values,
};
use covey_store::{Store, StoreError};
use covey_types::{Epoch, Incarnation, Name, NodeId};
use ed25519_dalek::SigningKey;
use futures::future::BoxFuture;
use tokio::{
    sync::{mpsc, watch},
    task::JoinHandle,
};

use super::{
    NameLeaseClock, NodeParts, adapters, default_name,
    event_loop::Driver,
    identity::{self, IdentityError},
    inputs::DriverInputs,
    lock::{Holder, Lock, LockFailure},
    quarantine,
    supervise::{NodeResources, supervise},
    views::ViewPublisher,
};
use crate::{
    NodeHandle, StartOptions,
    archive::Archives,
    base::{
        requests::{DriverRequest, RequestQueue},
        stewardship::Stewardship,
        tunnel,
    },
    content::{self, Content},
    control::AgentApi,
    decide::{
        market::{self, Market, SealedBidStore},
        questions, sessions,
    },
    guard::{self, Guard, Rules},
    observe::{
        change_events,
        doctor::DoctorConfig,
        log_copies::{self, LogCopier},
        monitor::{self, Monitor},
        traces,
    },
    rpc::{NodeRpc, Rpc},
    serve::{gateway::Gateway, mcp::McpServers, models, wake::WakeOnLan},
    settings::{NodeSettings, SettingsFile, SettingsFollower, SettingsTargets},
    work::{
        balancer,
        jobs::{JobExecution, JobRunner, Jobs, keep_inputs},
        messages::Messages,
        power::{self, PowerTargets},
        schedules,
    },
};

/// Reason why a node did not start. Nothing runs and nothing listens; the data folder is unchanged,
/// except for a possible new identity and an empty store.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// Stop the other instance, or use another profile.
    #[error("the data folder {} is used by another instance ({holder})", path.display())]
    Locked { path: PathBuf, holder: Holder },
    /// Repair the folder's permissions, or choose another folder.
    #[error("the folder {} cannot be used", path.display())]
    Folder { path: PathBuf, source: io::Error },
    /// The identity is unusable.
    #[error("there is no identity to start with")]
    Identity(#[from] IdentityError),
    /// The store is unusable.
    #[error("the store cannot be used")]
    Store(#[from] StoreError),
    /// The networks did not start.
    #[error("the networks did not start")]
    Net(#[from] NetError),
    /// The operating system is not supported.
    #[error(transparent)]
    Sample(#[from] SampleError),
    /// The system does not report the location of this executable.
    #[error("this program cannot find its own file")]
    Guard(#[source] io::Error),
    /// No random bytes are available.
    #[error(transparent)]
    Entropy(#[from] EntropyError),
}

/// Name of the database file in the data folder.
pub(super) const DATABASE: &str = "covey.db";
/// Name of the identity file in the data folder.
pub(super) const IDENTITY: &str = "identity";
/// Capacity of each input queue of the event loop: a burst of one second.
const QUEUE: usize = 1_024;

/// Starts a node on the current runtime.
///
/// # Errors
///
/// See [`StartError`].
#[expect(clippy::too_many_lines, reason = "puts the parts together, one after the other")]
pub async fn start(options: StartOptions) -> Result<NodeHandle, StartError> {
    descriptors::raise();
    let lock = open_folder(&options)?;
    let key = identity::load_or_create(&options.path(IDENTITY))?;
    let id = NodeId(key.verifying_key().to_bytes());
    let (store_events, from_store) = mpsc::channel(QUEUE);
    let (store, loaded) = Store::open(&options.path(DATABASE), id, store_events).await?;
    let program = guard_of(&options)?;
    let pipe = Arc::new(LateFrames::default());
    let config = net_config(&options, key.to_bytes(), &loaded);
    let (net, from_net) = covey_net::start(config, Arc::clone(&pipe) as Arc<dyn FrameSink>).await?;
    let incarnation = store.next_incarnation().await?;

    let consensus = start_consensus(&options, id, (&net, &pipe))?;
    let settings = load_settings(&options, id)?;
    let calls = create_guard(id, &settings, &consensus);
    let (requests, from_handles) = mpsc::channel(QUEUE);
    let market = open_market(&options, id, &consensus)?;
    let desk = Arc::new(AgentApi::new(calls.clone()));
    let content = open_content(&options, &settings, &net)?;
    let (host, from_host) = Host::start(host_config(&options, (id, &content), program, &desk));
    let (seek, route_requests) = mpsc::channel(QUEUE);
    let rpc = Rpc::new((id, key.clone()), (host.clone(), net.clone()), (seek, calls));
    let jobs = Jobs::new(net.clone(), consensus.clone(), content.clone());
    let asking = RequestQueue::new(requests.downgrade());
    // Cannot fail: only this line sets the pipe.
    drop(pipe.0.set((rpc.clone(), consensus.clone(), jobs.clone(), asking)));
    let monitor = Monitor::new(id, options.path("measures"));
    let traced = (rpc.clone(), monitor.traces().clone());
    let messages = Messages::new(id, traced, requests.downgrade());
    let archives = Archives::new(options.path("archive"));
    monitor.set_requests(RequestQueue::new(requests.downgrade()));
    rpc.set_questions(Arc::new(monitor.clone()));
    let (name_lease, sealed_bids) = (NameLeaseClock::default(), market.sealed_bids().clone());
    let parts = NodeParts {
        net,
        store,
        host,
        rpc,
        consensus,
        archives,
        name_lease,
        sealed_bids,
        monitor,
        content,
        jobs,
        listen: options.listen.as_slice().into(),
        wake: WakeOnLan::new(RequestQueue::new(requests.downgrade())),
    };
    let (found, from_tasks) = mpsc::channel(QUEUE);
    let follower = follow((id, &settings), &parts, (&found, &requests));
    start_stewardships((id, &settings), &parts, (&found, &messages, market));
    let inlets = DriverInputs {
        net: from_net,
        store: from_store,
        host: from_host,
        requests: Some(from_handles),
        route_requests,
        results: from_tasks,
    };
    let wishes = profile_commands(&options, loaded.profile.as_ref());
    let (sampler, machine) = Sampler::new()?;
    let machine = Machine { battery: !options.is_local() && power::has_battery(), ..machine };
    let power = follow_power(&options, &parts, &found, &requests);
    let running = run_jobs(&options, &parts, (&found, &requests), machine.cpus)?;
    let measuring = measure(&options, &parts, (sampler, settings.changes()));
    let events = loaded.events.clone();
    let loaded = StoredState { catalogs: parts.host.catalogs(), ..loaded };
    let (clock, node) = node_of(&options, loaded, (key, incarnation, machine), &settings.values())?;
    let views = ViewPublisher::new(&node, &events, parts.consensus.clone());
    let (stopped, has_stopped) = watch::channel(None);
    let (lobby, lobby_addresses) = watch::channel(Vec::new());
    let mcp = McpServers::new(Gateway::new(&parts));
    let queue = RequestQueue::new(requests.downgrade());
    drop(tokio::spawn(mcp.clone().follow(queue, views.names())));
    let handle = NodeHandle {
        id,
        requests,
        parts: parts.clone(),
        mcp,
        views: views.views().clone(),
        names: views.names(),
        lobby: lobby_addresses,
        settings,
        messages,
        doctor_config: Arc::new(doctor_config(&options)),
        stopped: has_stopped,
    };
    desk.open(&handle);
    let driver = Driver::new(node, clock, parts.clone(), (views, lobby), found);
    let remains =
        NodeResources { parts, tasks: [running, follower, measuring, power], lock, stopped };
    drop(tokio::spawn(supervise(driver, (inlets, wishes), remains)));
    tracing::info!(node = ?id, ?incarnation, "node started");
    Ok(handle)
}

fn doctor_config(options: &StartOptions) -> DoctorConfig {
    DoctorConfig {
        join_key: options.join_key.is_some(),
        unusable: options.unusable.clone(),
        listen: options.listen.clone(),
    }
}

/// Loads the settings as of the node's last run.
fn load_settings(options: &StartOptions, id: NodeId) -> Result<NodeSettings, StartError> {
    let path = options.path("settings");
    let opened = SettingsFile::open(path.clone());
    let opened = opened.map_err(|source| StartError::Folder { path, source })?;
    Ok(NodeSettings::new(id, options.cluster_defaults(), opened))
}

/// Starts consensus for the cluster of this node, with a separate store for each cluster.
fn start_consensus(
    options: &StartOptions,
    id: NodeId,
    (net, pipe): (&Net, &Arc<LateFrames>),
) -> Result<ConsensusHandle, StartError> {
    let folder = options.path("group");
    folder::create_private(&folder)
        .map_err(|source| StartError::Folder { path: folder.clone(), source })?;
    let line = FabricTransport { net: net.clone(), node_parts: Arc::downgrade(pipe) };
    Ok(ConsensusHandle::start(folder, id, Arc::new(line)))
}

fn open_market(
    options: &StartOptions,
    id: NodeId,
    consensus: &ConsensusHandle,
) -> Result<Market, StartError> {
    let primitives = Primitives::new(id, consensus.clone());
    Ok(Market::new(primitives, open_sealed_bid_store(options)?))
}

fn host_config(
    options: &StartOptions,
    (node, content): (NodeId, &Content),
    guard: GuardProgram,
    desk: &Arc<AgentApi>,
) -> HostConfig {
    let desk: Arc<dyn NodeApi> = Arc::clone(desk) as _;
    HostConfig {
        home: options.data_dir.clone(),
        work_dir: options.path("agents"),
        log_dir: options.path("logs"),
        data_dir: options.path("data"),
        content: content.store().clone(),
        guard,
        node,
        agent_api: desk,
        wall: clock::wall,
    }
}

/// Creates the guard that limits outgoing calls and commands.
fn create_guard(id: NodeId, settings: &NodeSettings, consensus: &ConsensusHandle) -> Guard {
    Guard::new(id, Rules::from(&*settings.values()), Arc::new(consensus.clone()))
}

/// Opens the store for unopened sealed bids of this node's user.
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
    let opened = ContentStore::open(path.clone(), quota);
    let store = opened.map_err(|source| StartError::Folder { path, source })?;
    Ok(Content::new(store, net.clone()))
}

fn guard_of(options: &StartOptions) -> Result<GuardProgram, StartError> {
    let stated = options.guard.clone().map(GuardProgram::at);
    stated.map_or_else(|| GuardProgram::installed().map_err(StartError::Guard), Ok)
}

/// Adds the configured weight and limits to the description of the machine.
fn with_share(machine: Machine, values: &Values) -> Machine {
    let weight = u8::try_from(values.weight).unwrap_or(u8::MAX);
    Machine { weight, max_agents: values.max_agents, ask: values.market_ask, ..machine }
}

/// Starts the sampling of metrics, until the task is aborted.
fn measure(
    options: &StartOptions,
    parts: &NodeParts,
    (sampler, values): (Sampler, watch::Receiver<Arc<Values>>),
) -> JoinHandle<()> {
    let folder = options.data_dir.clone();
    let of = (parts.host.clone(), parts.rpc.clone(), folder);
    tokio::spawn(monitor::run(parts.monitor.clone(), sampler, of, values))
}

/// Follows the announcements of sleep and shutdown, until the task is aborted.
fn follow_power(
    options: &StartOptions,
    parts: &NodeParts,
    inputs: &mpsc::Sender<Input>,
    requests: &mpsc::Sender<DriverRequest>,
) -> JoinHandle<()> {
    let targets = (!options.is_local()).then(|| PowerTargets {
        me: parts.net.node(),
        requests: RequestQueue::new(requests.downgrade()),
        inputs: inputs.clone(),
        consensus: parts.consensus.clone(),
        jobs: parts.jobs.clone(),
    });
    tokio::spawn(async move {
        if let Some(targets) = targets {
            power::follow(targets).await;
        }
    })
}

/// Starts the tasks that apply changed settings, record events of the Raft log and the guard, copy
/// logs, look for models, and export traces.
fn follow(
    (me, settings): (NodeId, &NodeSettings),
    parts: &NodeParts,
    (inputs, requests): (&mpsc::Sender<Input>, &mpsc::Sender<DriverRequest>),
) -> JoinHandle<()> {
    let reach = SettingsTargets {
        me,
        consensus: parts.consensus.clone(),
        host: parts.host.clone(),
        guard: parts.rpc.guard().clone(),
        content: parts.content.clone(),
        inputs: inputs.clone(),
        requests: requests.downgrade(),
    };
    drop(tokio::spawn(change_events::follow(parts.consensus.clone(), inputs.clone())));
    drop(tokio::spawn(guard::publish_changes(parts.rpc.guard().clone(), me, requests.downgrade())));
    let queue = RequestQueue::new(requests.downgrade());
    drop(tokio::spawn(log_copies::run(LogCopier::new(parts), queue.clone(), inputs.clone())));
    drop(tokio::spawn(content::keep_up(parts.clone(), queue.clone(), inputs.clone())));
    drop(tokio::spawn(models::follow(parts.clone(), queue.clone(), inputs.clone())));
    let traces = parts.monitor.traces().clone();
    drop(tokio::spawn(traces::export(traces, settings.changes(), (queue, inputs.clone()))));
    tokio::spawn(SettingsFollower::new(settings.clone(), reach).run())
}

/// Starts the tasks of this node's stewardships: work that one member does for all.
fn start_stewardships(
    (me, settings): (NodeId, &NodeSettings),
    parts: &NodeParts,
    (inputs, messages, market): (&mpsc::Sender<Input>, &Messages, Market),
) {
    let stewardship = |part| Stewardship::new((me, part), parts.consensus.clone(), inputs.clone());
    drop(tokio::spawn(market::run(stewardship(StatePart::Economics), market, parts.host.clone())));
    drop(tokio::spawn(sessions::follow(stewardship(StatePart::Sessions), parts.rpc.clone())));
    drop(tokio::spawn(schedules::follow(
        stewardship(StatePart::Schedules),
        parts.monitor.clone(),
        parts.rpc.clone(),
    )));
    drop(tokio::spawn(questions::follow(stewardship(StatePart::Questions))));
    let tasks = balancer::StewardHandles {
        stewardship: stewardship(StatePart::Tasks),
        consensus: parts.consensus.clone(),
        messages: messages.clone(),
        settings: settings.clone(),
    };
    drop(tokio::spawn(balancer::follow(tasks)));
    let notices =
        monitor::notify(messages.request_queue().clone(), inputs.clone(), settings.changes());
    drop(tokio::spawn(notices));
}

/// Keeps the files of open jobs, and starts the task that runs the jobs of this node until it is
/// aborted.
fn run_jobs(
    options: &StartOptions,
    parts: &NodeParts,
    (inputs, requests): (&mpsc::Sender<Input>, &mpsc::Sender<DriverRequest>),
    cpus: u16,
) -> Result<JoinHandle<()>, StartError> {
    let (path, queue) = (options.path("jobs"), RequestQueue::new(requests.downgrade()));
    let reach = (parts.jobs.clone(), parts.host.clone());
    let opened = JobExecution::open(path.clone(), reach, (queue, cpus));
    let jobs = opened.map_err(|source| StartError::Folder { path, source })?;
    let (me, consensus) = (parts.net.node(), parts.consensus.clone());
    drop(tokio::spawn(keep_inputs(parts.jobs.clone(), consensus.clone(), inputs.clone())));
    let cluster = Stewardship::new((me, StatePart::Tasks), consensus.clone(), inputs.clone());
    let runner = JobRunner::new(Name::of_node(me), jobs, (cluster, consensus));
    Ok(tokio::spawn(runner.run()))
}

/// Restores the node from its last state, and starts its clock.
fn node_of(
    options: &StartOptions,
    loaded: StoredState,
    (key, incarnation, machine): (SigningKey, Incarnation, Machine),
    values: &Values,
) -> Result<(Clock, Node), StartError> {
    let id = NodeId(key.verifying_key().to_bytes());
    let restore = Restore {
        key,
        seed: entropy::bytes()?,
        default_name: options.name.clone().unwrap_or_else(|| default_name::name_of(id)),
        stored: StoredState { incarnation, ..loaded },
        retention: options.retention(),
        machine: with_share(machine, values),
        pairing: PairingSettings { join_key: options.join_key.as_ref().map(|key| key.0.clone()) },
    };
    let clock = Clock::start();
    let node = Node::new(clock.now(), restore);
    Ok((clock, node))
}

/// Creates missing folders and locks the data folder.
pub(super) fn open_folder(options: &StartOptions) -> Result<Lock, StartError> {
    let at = |path: &Path| {
        let path = path.to_owned();
        move |source| StartError::Folder { path, source }
    };
    let path = &options.data_dir;
    folder::create_private(path).map_err(at(path))?;
    let lock = Lock::take(path).map_err(|failure| match failure {
        LockFailure::Held(holder) => StartError::Locked { path: path.clone(), holder },
        LockFailure::Io(source) => at(path)(source),
    })?;
    quarantine::archive_lost_identity(options).map_err(at(path))?;
    Ok(lock)
}

fn net_config(options: &StartOptions, key: [u8; 32], loaded: &StoredState) -> NetConfig {
    NetConfig {
        key,
        lobby_port: options.lobby_port,
        fabric_port: options.fabric_port,
        listen: options.listen.clone(),
        mdns: options.mdns,
        same_machine: options.same_machine.clone(),
        static_addresses: options.peers.clone(),
        dns_names: options.dns.clone(),
        dns_servers: options.dns_servers.clone(),
        address_book: adapters::from_store(&loaded.addresses),
    }
}

/// Returns the settings that differ from the node's stored profile, as commands of the owner, so
/// that they are persisted and published like any other change.
fn profile_commands(options: &StartOptions, last: Option<&Profile>) -> Vec<Command> {
    let name = options.name.clone().filter(|name| last.is_some_and(|last| last.name != *name));
    let labels = options
        .labels
        .clone()
        .filter(|labels| last.map_or(!labels.is_empty(), |last| last.labels != *labels));
    let programs =
        options.programs.filter(|programs| last.and_then(|last| last.programs) != Some(*programs));
    let chosen = last.and_then(|last| last.whereabouts.portable);
    let portable = options.portable.filter(|portable| chosen != Some(*portable));
    [
        name.map(|name| Command::Rename { name }),
        labels.map(|labels| Command::SetLabels { labels }),
        programs.map(|programs| Command::SetPrograms { programs }),
        portable.map(|portable| Command::SetPortable { portable: Some(portable) }),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// Delivers frames of members to components that are created after the networks. No member is
/// admitted to the fabric before.
#[derive(Debug, Default)]
struct LateFrames(OnceLock<(NodeRpc, ConsensusHandle, Jobs, RequestQueue)>);

impl FrameSink for LateFrames {
    fn deliver(&self, flow: TrafficClass, from: NodeId, frames: Vec<Bytes>) {
        let Some((rpc, consensus, ..)) = self.0.get() else { return };
        match flow {
            TrafficClass::Agents => rpc.deliver(from, frames),
            TrafficClass::Group => consensus.on_messages(from, &frames),
        }
    }

    fn accept(&self, from: NodeId, tunnel: Tunnel) {
        let Some((rpc, _, jobs, requests)) = self.0.get() else { return };
        if rpc.peer_may_call(from) {
            let parts = (rpc.agents().clone(), jobs.clone(), requests.clone());
            drop(tokio::spawn(tunnel::accept(parts, from, tunnel)));
        }
    }
}

/// Raft transport over the fabric, with access to the routes of agents.
#[derive(Debug)]
struct FabricTransport {
    net: Net,
    node_parts: Weak<LateFrames>,
}

impl RaftTransport for FabricTransport {
    fn send(&self, to: NodeId, message: Bytes) -> bool {
        self.net.send_to_group(to, message).is_ok()
    }

    fn host_of(&self, agent: &Name) -> Option<(NodeId, Epoch)> {
        let pipe = self.node_parts.upgrade()?;
        let (rpc, ..) = pipe.0.get()?;
        rpc.routes().get(agent).map(|route| (route.node, route.epoch))
    }

    fn confirms(&self, assertion: Assertion) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let pipe = self.node_parts.upgrade();
            let parts = pipe.as_deref().and_then(|pipe| pipe.0.get());
            let Some(asking) = parts.map(|(.., asking)| asking.clone()) else { return false };
            drop(pipe);
            asking.read(move |node| node.confirms(&assertion)).await.unwrap_or(false)
        })
    }
}

//! The event loop, which owns the node's state machine.
//!
//! Each turn of the loop waits for an input or a timer, passes the queued inputs to the node, and
//! executes the effects after each of them. It then does the periodic work: sampling the machine,
//! checking the callers that wait for a route, and refreshing the views.
//!
//! A *route* says on which node an agent runs. The *views* are the read-only copy of the node's
//! state that clients see. A *ticket* is the number that matches a reply to its command.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::Arc,
    time::Duration,
};

use covey_cluster_logic::cluster_state::LeaseUpdate;
use covey_database::StoreEvent;
use covey_net::{DuplicateIdentity, PeerAddresses};
use covey_node_logic::{
    Command, CommandError, CommandOutcome, Input, Node, membership::Loss, message::Message,
    migration::Migration, records::PeerState,
};
use covey_os::{clock::Clock, entropy, timer};
use covey_raft::{MembershipSnapshot, PeerLoss, PeerProgress};
use covey_runner::{HealthReport, HostEvent, StoppedServicesReport};
use covey_types::{
    Name, NodeId, Ticket, lease::LockKey, limits::TIMER_SLACK, node_summary::MachineLoad,
};
use tokio::{
    sync::{mpsc, oneshot, watch},
    time::Instant,
};

use super::{
    NodeParts, StopCause, adapters,
    inputs::{DriverInput, DriverInputs, InputSource},
    lease_tasks::{LeaseTasks, watch_voters},
    log::DecisionLog,
    names::NameLeaseFollower,
    problems::ShellProblems,
    route_requests::{RouteRequests, is_useful, may_run},
    uplink::UplinkProbes,
    views::{ViewChange, ViewPublisher},
};
use crate::{
    Views,
    base::{Base, requests::DriverRequest},
    gateway::{LanServices, PortClients, TcpListeners},
    rpc::{RouteError, RouteRequest},
    wake_on_lan,
};

/// State of the event loop.
#[derive(Debug)]
pub(crate) struct Driver {
    pub(super) node: Node,
    pub(super) clock: Clock,
    pub(super) parts: NodeParts,
    pub(super) views: ViewPublisher,
    problems: ShellProblems,
    pub(super) log: DecisionLog,
    /// Queue through which short background tasks send their results back to the loop.
    pub(super) results: mpsc::Sender<Input>,
    /// Requesters that wait for the result of a command.
    pub(super) replies: HashMap<Ticket, oneshot::Sender<Result<CommandOutcome, CommandError>>>,
    /// Number of the last issued ticket.
    pub(super) last_ticket: u64,
    /// Pending commands that originate from the settings file.
    pub(super) profile_commands: BTreeSet<Ticket>,
    /// Callers that wait until an agent has a route.
    pub(super) route_requests: RouteRequests,
    pub(super) lease_tasks: LeaseTasks,
    /// Members to which this node has a connection.
    pub(super) connected: BTreeSet<NodeId>,
    /// Nodes admitted to the fabric, the network of the members.
    pub(super) allowed: BTreeSet<NodeId>,
    /// Addresses of peers, as last saved to the database.
    saved_addresses: Vec<PeerAddresses>,
    /// Time at which the address book was last compared with `saved_addresses`.
    addresses_checked_at: Instant,
    /// Addresses at which the lobby, the network for joining nodes, listens.
    pub(super) lobby: watch::Sender<Vec<String>>,
    pub(super) leaving: Option<LeaveProgress>,
    /// Ports at which programs on this machine reach agents.
    pub(super) listeners: TcpListeners,
    /// Running operations on the agents' data; they are aborted when the event loop ends.
    pub(super) data_tasks: tokio::task::JoinSet<()>,
    /// Ports at which containers reach agents.
    pub(super) container_listeners: TcpListeners,
    pub(super) lan_services: LanServices,
    pub(super) uplink_probes: UplinkProbes,
}

/// Graceful shutdown in progress, called a *leave*. The node remains a member of its cluster.
#[derive(Debug)]
pub(super) struct LeaveProgress {
    pub(super) reason: String,
    /// Ticket of the command that started the leave.
    pub(super) ticket: Ticket,
    /// Deadline, after which the event loop ends regardless of pending work.
    pub(super) until: Instant,
}

impl Driver {
    /// Creates the event loop, and starts the tasks that report to it.
    pub(crate) fn new(
        base: &Base,
        node: Node,
        clock: Clock,
        parts: NodeParts,
        views: ViewPublisher,
        lobby: watch::Sender<Vec<String>>,
    ) -> Self {
        let lease_tasks = LeaseTasks::new(&parts);
        base.supervise("voters", watch_voters);
        base.supervise_with("name leases", lease_tasks.clone(), |base, lease_tasks| {
            NameLeaseFollower { me: base.id, lease_tasks, tasks: base.tasks }
                .follow(base.consensus, base.inputs)
        });

        let gateway = parts.gateway.clone();
        let driver = Self {
            node,
            clock,
            parts,
            views,
            problems: ShellProblems::default(),
            log: DecisionLog::default(),
            results: base.inputs.clone(),
            replies: HashMap::new(),
            last_ticket: 0,
            profile_commands: BTreeSet::new(),
            route_requests: RouteRequests::default(),
            lease_tasks,
            connected: BTreeSet::new(),
            allowed: BTreeSet::new(),
            saved_addresses: Vec::new(),
            addresses_checked_at: Instant::now(),
            lobby,
            leaving: None,
            listeners: TcpListeners::new(gateway.clone(), PortClients::Programs),
            container_listeners: TcpListeners::new(gateway.clone(), PortClients::Containers),
            lan_services: LanServices::new(gateway),
            data_tasks: tokio::task::JoinSet::new(),
            uplink_probes: UplinkProbes::default(),
        };

        driver.set_roles();
        driver
    }

    /// Maximum number of rounds before the loop turns to its periodic work, which a flood of inputs
    /// would otherwise starve. A round takes one input from each queue.
    const MAX_ROUNDS: usize = 64;
    /// Interval for sampling the machine.
    const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
    /// Interval for saving a changed address book. The book is only a hint, so a lost change does
    /// no harm.
    const ADDRESSES_INTERVAL: Duration = Duration::from_secs(10);
    /// Interval for checking pending route requests.
    const ROUTE_CHECK_INTERVAL: Duration = Duration::from_millis(50);
    /// Time allowed for a graceful leave: for handing off the agents, copying their data, and a
    /// last exchange with the members. `leave` adds the time that the slowest agent may take to
    /// stop.
    const LEAVE_TIMEOUT: Duration = Migration::LEAVE_TIMEOUT
        .saturating_add(Node::COPY_TIMEOUT)
        .saturating_add(Duration::from_secs(6));
    /// Time for the last messages to reach the network.
    pub(super) const SHUTDOWN_GRACE: Duration = Duration::from_millis(100);

    /// Executes the commands from the settings, runs until the node must stop, and returns the
    /// cause.
    pub(super) async fn run(
        &mut self,
        mut inputs: DriverInputs,
        commands: Vec<Command>,
    ) -> StopCause {
        let mut alarm = timer::Alarm::default();
        let mut sample_at = Instant::now();
        let mut route_check_at = Instant::now();

        self.execute_effects().await;
        self.report_networks().await;
        for command in commands {
            let ticket = self.next_ticket();
            let actor = self.node.id();
            self.profile_commands.insert(ticket);
            self.handle(Input::Command { ticket, actor, command }).await;
        }

        loop {
            let deadline = self.next_deadline(sample_at, route_check_at);
            let first = inputs.next(alarm.sleep_until(deadline)).await;
            if let Some(cause) = self.handle_burst(first, &mut inputs).await {
                return cause;
            }

            let now = Instant::now();
            if sample_at <= now {
                if let Some(panic) = self.parts.fatal_panic() {
                    return StopCause::Broken { message: panic.to_string() };
                }
                self.sample().await;
                self.log.renew_limit(now);
                sample_at = now + Self::SAMPLE_INTERVAL;
            }

            if route_check_at <= now && !self.route_requests.is_empty() {
                self.fail_unroutable_requests();
                route_check_at = now + Self::ROUTE_CHECK_INTERVAL;
            }

            if self.views.due().is_some_and(|at| at <= now) {
                // This rebuilds and publishes the views; we don't need the returned copy.
                self.views.current_views(&self.node);
            }

            if let Some(leave) = self.leaving.take_if(|leaving| leaving.until <= now) {
                return StopCause::Asked { reason: leave.reason };
            }
        }
    }

    /// Handles `first` and the inputs that are queued behind it, for at most `MAX_ROUNDS` rounds.
    /// Returns the cause if the node has to stop.
    async fn handle_burst(
        &mut self,
        first: DriverInput,
        inputs: &mut DriverInputs,
    ) -> Option<StopCause> {
        let mut batch = vec![first];
        let mut rounds = 0;

        while !batch.is_empty() {
            for input in batch {
                if let Some(cause) = self.on_input(input).await {
                    return Some(cause);
                }
            }
            self.on_timeout().await;

            rounds += 1;
            if rounds >= Self::MAX_ROUNDS {
                break;
            }
            batch = inputs.poll_queues();
        }

        None
    }

    /// Returns the time of the next timer.
    fn next_deadline(&self, sample_at: Instant, route_check_at: Instant) -> Instant {
        // Sampling may be a little late, so that it can share the wake-up of another timer.
        let mut deadline = sample_at + TIMER_SLACK;

        if let Some(at) = self.node.poll_timeout() {
            deadline = deadline.min(self.clock.deadline(at));
        }
        if let Some(at) = self.views.due() {
            deadline = deadline.min(at);
        }
        if let Some(leaving) = &self.leaving {
            deadline = deadline.min(leaving.until);
        }
        if !self.route_requests.is_empty() {
            deadline = deadline.min(route_check_at);
        }

        deadline
    }

    /// Handles the node's timeout if due.
    async fn on_timeout(&mut self) {
        let now = self.clock.now();
        let is_due = self.node.poll_timeout().is_some_and(|at| at <= now.at);
        if !is_due {
            return;
        }

        self.views.changed(ViewChange::Metrics);
        self.renew_entropy();
        self.node.handle_timeout(now);
        self.execute_effects().await;

        self.update_membership();
        self.set_roles();

        // The process is awake anyway, so fire other timers that are due, and save them a wake-up.
        timer::share_wakeup();
    }

    /// Passes the current members and their liveness to consensus.
    fn update_membership(&self) {
        let me = self.node.id();

        let mut members = BTreeMap::new();
        let mut alive = BTreeSet::new();
        let mut suspect = BTreeSet::new();
        let mut unchecked = BTreeSet::new();
        let mut refused = BTreeSet::new();
        for (node, role, state) in self.node.members() {
            members.insert(node, role);
            if self.node.refuses_version_of(node) {
                refused.insert(node);
                continue;
            }

            if node != me && !self.node.shares_log_with(node) {
                unchecked.insert(node);
            }
            if node != me && state.is_present() {
                alive.insert(node);
            }
            if state == PeerState::Suspect {
                suspect.insert(node);
            }
        }

        // Tell consensus whether we have caught up with the other members' gossip since starting or
        // waking up. Until then, our picture of the membership may be outdated.
        let progress = if self.node.is_resuming() {
            PeerProgress::Resuming
        } else if self.node.is_settled() {
            PeerProgress::Compared
        } else {
            PeerProgress::Starting
        };
        let mut membership = MembershipSnapshot {
            members,
            alive,
            suspect,
            unchecked,
            refused,
            portable: self.node.portable_members().collect(),
            founder: self.node.is_founder(),
            progress,
            generation: self.node.generation(),
            peer_loss: PeerLoss::Unconfirmed,
        };

        // In a cluster with a single voter, two partners take over each other's jobs and schedules,
        // so consensus needs to know how sure we are that our partner is gone. A laptop that is
        // away from home reports no loss: its partner is probably fine, and the schedules would run
        // twice.
        if let Some(peer) = membership.partner(me)
            && !self.node.is_away()
        {
            membership.peer_loss = match self.node.loss(peer) {
                Some(Loss::Announced | Loss::Seen { .. }) => PeerLoss::Seen,
                Some(Loss::Unseen) if self.node.has_stayed_away(peer) => PeerLoss::Lasting,
                Some(Loss::Unseen) if self.node.is_refusing(peer) => PeerLoss::Presumed,
                Some(Loss::Unseen) | None => PeerLoss::Unconfirmed,
            };
        }

        self.parts
            .consensus
            .update_membership(self.node.cluster(), membership);
    }

    /// Handles one input from any queue. Returns the cause if the node has to stop.
    async fn on_input(&mut self, arrival: DriverInput) -> Option<StopCause> {
        self.release_expired_names().await;

        match arrival {
            // Another machine was already running with our identity, from a copy of the same data
            // folder. Stop at once, without a graceful leave, because members would mistake our
            // messages for its.
            DriverInput::Net(Err(DuplicateIdentity { address, later: true, .. })) => {
                return Some(StopCause::DuplicateIdentity { address });
            }
            // We were there first, so the other machine has to stop. Just tell the user.
            DriverInput::Net(Err(duplicate)) => {
                self.problems.set_duplicate_identity(duplicate.address);
            }
            DriverInput::Net(Ok(input)) => {
                self.track_connections(&input);
                self.handle(input).await;
            }

            DriverInput::Store(StoreEvent::Appended { ticket }) => {
                self.handle(Input::Appended { ticket }).await;
            }
            DriverInput::Store(StoreEvent::Failed { ticket, reason }) => {
                self.handle(Input::AppendFailed { ticket, reason }).await;
            }
            DriverInput::Store(StoreEvent::Recovered) => self.handle(Input::StoreRecovered).await,
            DriverInput::Store(StoreEvent::Overrun) => return Some(StopCause::Disk),
            DriverInput::Store(StoreEvent::Dropped { firsts, more }) => {
                self.handle(Input::EventsDropped { firsts, more }).await;
            }
            DriverInput::Store(StoreEvent::Grown) => self.handle(Input::EventsGrown).await,

            DriverInput::Host(event) => {
                tracing::debug!(?event, "host event");
                self.log.on_host_event(&event, &self.node);
                if let HostEvent::Started { name, .. } = &event
                    && let Some(orders) = self.node.probe_orders(name)
                {
                    self.parts.host.start_probes(name, &orders);
                }
                self.handle(adapters::to_input(event)).await;
            }
            DriverInput::Request(request) => return self.on_request(request).await,
            DriverInput::Route(request) => self.on_route_request(request),
            DriverInput::TaskResult(input) => self.handle(input).await,
            DriverInput::Timer => {}

            DriverInput::Ended(InputSource::Handles) => {
                self.leave("all handles of the node were dropped".to_owned(), Command::Leave)
                    .await;
            }
            DriverInput::Ended(part) => return Some(StopCause::Ended { part }),
        }

        None
    }

    /// Passes an input to the node, and executes the effects.
    pub(super) async fn handle(&mut self, input: Input) {
        // Classify the input by its effect on the views. Routine inputs such as heartbeats arrive
        // all the time, and would otherwise cause the views to be rebuilt constantly.
        let change = match &input {
            Input::Message { message: Message::Detector(_), .. }
            | Input::Sampled(_)
            | Input::Sensors(_)
            | Input::AgentMemory(_)
            | Input::Data { .. }
            | Input::Uplink(_)
            | Input::Networks(_)
            | Input::Measured(_) => ViewChange::Metrics,
            Input::Appended { .. }
            | Input::EventsLoaded { .. }
            | Input::EventsDropped { .. }
            | Input::EventsGrown
            | Input::AgentWarm { .. }
            | Input::LanAddresses(_)
            | Input::Lease { lease_update: LeaseUpdate::Granted { .. }, .. } => ViewChange::Nothing,
            _ => ViewChange::State,
        };

        self.views.changed(change);
        self.renew_entropy();
        self.node.handle(self.clock.now(), input);
        self.execute_effects().await;
    }

    /// Gives the state machine fresh random bytes. It can't ask the operating system itself, and
    /// any input may make it generate a key.
    fn renew_entropy(&mut self) {
        // A failure is harmless. Keys then derive from the random seed that the node got at its
        // start and from the previous bytes, so they are still unpredictable.
        if let Ok(bytes) = entropy::bytes() {
            self.node.set_entropy(bytes);
        }
    }

    /// Tells the state machine if the lease on this node's names has expired.
    ///
    /// The state machine can miss that, because its monotonic clock may pause while the machine
    /// sleeps. `name_lease` also checks the uptime, which keeps counting.
    async fn release_expired_names(&mut self) {
        if let Some(claim) = self.parts.name_lease.take_expired() {
            self.lease_tasks.release(claim);
            let lock = LockKey::names(self.node.id());
            let lease_update = LeaseUpdate::Lost { holder: None };
            self.handle(Input::Lease { lock, claim, lease_update }).await;
        }
    }

    /// Tracks the connected members and the addresses of the lobby, and reports the LAN addresses
    /// after the listening interfaces have changed.
    fn track_connections(&mut self, input: &Input) {
        match input {
            Input::Connected { peer } => {
                self.connected.insert(*peer);
                self.route_requests.on_connected(*peer);
            }
            Input::Disconnected { peer } => {
                self.connected.remove(peer);
                self.parts.rpc.disconnected(*peer);
            }
            Input::LobbyListening { addresses } => {
                self.lobby.send_replace(addresses.clone());
            }
            Input::Listening { .. } => {
                self.parts
                    .tasks
                    .spawn(wake_on_lan::report_addresses(self.results.clone()));
            }
            _ => {}
        }
    }

    /// Handles a request of a handle or a task. Returns the cause if the node has to stop.
    async fn on_request(&mut self, request: DriverRequest) -> Option<StopCause> {
        match request {
            DriverRequest::Command { actor, command, reply } => {
                let ticket = self.next_ticket();
                self.replies.insert(ticket, reply);
                self.handle(Input::Command { ticket, actor, command }).await;
            }
            DriverRequest::Settings(values) => self.handle(Input::Settings(values)).await,
            DriverRequest::Read(read) => {
                // If the machine has just woken up, timers may be overdue, such as the expiry of
                // the name lease. Handle them first, so that the read doesn't see names that we no
                // longer own.
                self.on_timeout().await;
                (read.0)(&self.node);
            }
            DriverRequest::View { reply } => {
                // The requester may have given up.
                let _ = reply.send(self.view());
            }
            // This request only wakes the loop, which then finds that the views have a subscriber.
            DriverRequest::Watched => {}
            DriverRequest::Stop { reason } => self.leave(reason, Command::Leave).await,
            DriverRequest::Detach { reason, kind } => {
                self.leave(reason, Command::Detach(kind)).await;
            }
            DriverRequest::Kill => return Some(StopCause::Killed),
            #[cfg(test)]
            DriverRequest::Break => panic!("an invariant is violated"),
        }

        None
    }

    fn view(&mut self) -> Arc<Views> {
        self.views.current_views(&self.node)
    }

    /// Starts a graceful leave, unless already in progress.
    async fn leave(&mut self, reason: String, command: Command) {
        if self.leaving.is_some() {
            return;
        }

        tracing::info!(reason, "node is leaving");
        let ticket = self.next_ticket();
        let until = Instant::now() + Self::LEAVE_TIMEOUT + self.node.longest_stop_grace();
        self.leaving = Some(LeaveProgress { reason, ticket, until });

        let actor = self.node.id();
        self.handle(Input::Command { ticket, actor, command }).await;

        // The leave may have changed which stacks should keep running, so update their watchdog
        // now.
        self.parts.host.renew_stack_leases(&self.node.stack_leases());
    }

    pub(super) fn next_ticket(&mut self) -> Ticket {
        self.last_ticket += 1;
        Ticket(self.last_ticket)
    }

    /// Does the work that is due once a second, mostly reporting the state of the machine and of
    /// the components to the state machine.
    async fn sample(&mut self) {
        // A watchdog process stops this node's container stacks if their leases are not renewed.
        let leases = self.node.stack_leases();
        self.parts.host.renew_stack_leases(&leases);
        if leases.is_decided {
            self.parts.addresses.settle();
        }
        self.parts.addresses.renew(self.node.address_plan());
        self.set_roles();

        let messages_per_s = self
            .views
            .update_counts(self.parts.host.handled(), self.parts.rpc.counts());
        let loads = self.parts.monitor.traffic().loads(std::time::Instant::now());
        let tool_counts = self.parts.gateway.models().read(|hook| hook.tool_counts());
        self.views.set_traffic(loads, tool_counts);

        if let Some(domain) = self.parts.domain.get() {
            domain.update(&self.node);
        }
        self.save_addresses().await;
        self.report_problems().await;

        let reports = self.parts.host.poll_probes(|name| {
            Some((
                self.node.probe_orders(name)?,
                self.parts.monitor.traffic().latest_responses(name),
            ))
        });
        for (name, epoch, probes) in reports {
            self.handle(Input::Probes { name, epoch, probes }).await;
        }
        for HealthReport { name, epoch, health } in self.parts.host.project_health() {
            self.handle(Input::ProjectHealth { name, epoch, health }).await;
        }
        let memory = self.parts.host.stack_memory();
        if !memory.is_empty() {
            self.handle(Input::AgentMemory(memory)).await;
        }
        for (name, epoch, progress) in self.parts.host.start_progress() {
            self.parts.host.hold_start(&name, epoch, self.node.holds_start(&name));
            self.handle(Input::StartProgress { name, epoch, progress }).await;
        }
        for StoppedServicesReport { name, epoch, services } in self.parts.host.stopped_services() {
            self.handle(Input::StoppedServices { name, epoch, services }).await;
        }

        self.report_networks().await;
        if let Some((load, sensors)) = self.parts.monitor.load() {
            self.handle(Input::Sensors(sensors)).await;
            self.handle(Input::Sampled(MachineLoad { messages_per_s, ..load }))
                .await;
        }
        self.handle(Input::Measured(self.parts.monitor.breaches())).await;
    }

    /// Reports the local networks. They are polled, because the system does not announce a change
    /// of the router.
    async fn report_networks(&mut self) {
        if self.parts.is_isolated {
            return;
        }
        self.handle(Input::Networks(covey_net::local_networks())).await;
    }

    /// Reports problems that the state machine can't see itself. A change in the disk's health is
    /// reported separately, because the other members are told about it.
    async fn report_problems(&mut self) {
        let damaged = self.parts.content.damaged().iter().map(|tree| tree.content).collect();
        self.handle(Input::DamagedContent(damaged)).await;

        let faults = self.parts.host.disk_faults();
        if !faults.is_empty() || self.node.has_disk_faults() {
            self.handle(Input::DiskFaults(faults)).await;
        }

        let old_disk = self.problems.disk_state();
        let Some(problems) = self.problems.poll(&self.node, &self.parts) else {
            return;
        };
        self.handle(Input::Problems(problems)).await;

        let disk = self.problems.disk_state();
        if disk != old_disk {
            self.handle(Input::Disk(disk)).await;
        }
    }

    /// Saves a changed address book at limited intervals.
    async fn save_addresses(&mut self) {
        if self.addresses_checked_at.elapsed() < Self::ADDRESSES_INTERVAL {
            return;
        }
        self.addresses_checked_at = Instant::now();

        let book = self.parts.net.address_book();
        if book != self.saved_addresses {
            self.saved_addresses.clone_from(&book);
            self.parts.store.save_addresses(adapters::to_store(book)).await;
        }
    }

    /// Gives the RPC layer each member's current role, against which it checks incoming requests.
    pub(super) fn set_roles(&self) {
        let members = self.allowed.iter().copied().chain([self.node.id()]);
        let roles = members.filter_map(|node| Some((node, self.node.role_of(node)?)));
        self.parts.rpc.set_roles(roles.collect());
    }

    pub(super) fn is_reachable(&self, node: NodeId) -> bool {
        node == self.node.id()
            || (self.connected.contains(&node) && !self.parts.rpc.routes().is_down(node))
    }

    /// Answers a caller that needs the route to an agent, or lets it wait until a route appears.
    fn on_route_request(&mut self, request: RouteRequest) {
        if let Some(route) = self.parts.rpc.routes().get(&request.name)
            && is_useful(route, request.after, self.is_reachable(route.node))
        {
            request.answer(Ok(route));
        } else if let Some(reason) = self.unroutable_reason(&request.name) {
            request.answer(Err(reason));
        } else {
            self.route_requests.push(request);
        }
    }

    /// Rejects requests for agents that were removed or stopped meanwhile.
    fn fail_unroutable_requests(&mut self) {
        self.route_requests.prune();
        for name in self.route_requests.names() {
            if let Some(reason) = self.unroutable_reason(&name) {
                self.route_requests.fail(&name, reason);
            }
        }
    }

    /// Returns why `name` will have no route; `None` if one may appear.
    fn unroutable_reason(&self, name: &Name) -> Option<RouteError> {
        match self.node.agent(name) {
            None => Some(RouteError::Unknown),
            Some(agent) if may_run(&agent) => None,
            Some(_) => Some(RouteError::Stopped),
        }
    }
}

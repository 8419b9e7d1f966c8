//! Commands of the node itself: the source of routes, IPC, permissions, the command palette and
//! types. The macro [`commands!`](crate::commands) explains the form of a row.

#![expect(unused_qualifications, reason = "a row names the module of its handler")]

use covey_cluster_logic::{
    call_limits::GuardView,
    coordination::LockView,
    market::{
        allowance::AllowanceView,
        auction::{AuctionKindView, AuctionView},
        ledger::{AccountView, CostView, CreditHoldView, LedgerAudit, PostingView, Statement},
        reservation::ReservationView,
    },
    questions::QuestionView,
    sessions::{ParticipantRecordView, ProtocolView, SessionRow, SessionView},
    settings::{SettingEdit, SettingsVersionView},
    tasks::{BalancerView, JobView, PreviewView, TaskPage, TaskView, TasksWaited},
    workflows::{WorkflowRow, WorkflowView},
};
use covey_node_logic::{
    migration::{PlanView, RebalancePreview},
    name_registry::{MemberView, NameCount, NamePage, NamespaceView},
    node::{
        AgentView, FailoverTargetView, ImagesView, NodeView, PlacementView, ServiceAddressView,
        SpecVersionView, StatusView, SuccessionView,
    },
    pairing::PairingView,
    secrets::SecretView,
};
use covey_raft::{AgentLeaseView, CoordinationView, RecoveryPreview};
use covey_types::{
    agent::{AgentSpec, difference::FieldChange},
    exec::ExecOutput,
};

use super::*;
use crate::{
    former_cluster::{Archive, ArchiveRow, JoinPlan},
    handle::{Replayed, SettingsChanged},
    maps::{MapItemView, MapView},
    observe::{
        calls::CallGraph,
        doctor::DoctorReport,
        inspect::{MethodProfile, ServiceView},
    },
    settings::SettingsView,
};

crate::commands! {
    "agent.start" agent::start: StartAgent => (),
        Admin T0 "Start an agent" "Run a program, or one of the agents that come with Covey."
        ["run", "create", "new", "deploy"];
    "agent.preview" agent::preview: PreviewAgent => PlacementView,
        Observer Read "Preview the start of an agent" "Compare all computers as hosts of an agent \
        that is not started yet." ["plan", "dry run", "candidates", "placement"];
    "agent.pack" agent_files::pack: PackAgentFiles => PackedFiles,
        Admin T0 "Pack the files of an agent" "Combine files and folders of this computer for \
        the specification of a program." ["upload", "folder", "files"];
    "agent.record_sources" agent_sources::record: RecordAgentSources => (),
        Admin T0 "Record the sources of an agent" "Remember from which files of this computer \
        an agent was made." ["files", "origin"];
    "agent.unsent_edits" agent_sources::unsent_edits: GetUnsentEdits => Option<UnsentEdits>,
        Admin Read "List an agent's unsent edits" "List the files that have changed since this \
        computer sent them." ["files", "changed", "outdated"];
    "agent.update" update::update: UpdateAgent => Vec<FieldChange>,
        Admin T1 "Update an agent" "Change the specification of an agent; the previous version \
        returns if the new one fails." ["set", "change", "upgrade", "scale"];
    "agent.history" update::history: GetAgentHistory => Vec<SpecVersionView>,
        Observer Read "List the versions of an agent" "List the last ten specifications of an \
        agent, with their differences." ["revisions", "changes", "diff"];
    "agent.rollback" update::roll_back: RollBackAgent => Vec<FieldChange>,
        Admin T1 "Roll an agent back" "Return to an earlier version of an agent, with its \
        present data or that from before the update." ["undo", "revert", "previous"];
    "agent.decide" update::decide: DecideUpdate => (),
        Admin T1 "Decide about an update" "Go back, keep waiting, or keep a new version that \
        does not answer." ["cancel", "stuck", "wait"];
    "agent.pull" image::pull: PullAgentImages => Vec<FieldChange>,
        Admin T1 "Update the images of an agent" "Pull the newest images under the tags of an \
        agent, and update it to them." ["upgrade", "docker", "latest", "digest"];
    "agent.images" image::list: GetAgentImages => ImagesView,
        Observer Read "List the images of an agent" "List the images of an agent, and their \
        updates." ["docker", "outdated", "tags"];
    "agent.check_images" image::check: CheckAgentImages => (),
        Admin T0 "Look for newer images" "Ask the registries for newer images of an agent, \
        without downloading them." ["docker", "outdated", "upgrade"];
    "agent.set_updates" image::set_updates: SetAgentUpdates => (),
        Admin T0 "Choose how images are updated" "Ignore the newer images of an agent, show \
        them, or install them at night." ["automatic", "watchtower", "upgrade"];
    "registry.login" image::log_in: LogInToRegistry => LoginStored,
        Admin T0 "Add a registry login" "Store a login with which your computers pull private \
        images." ["docker", "private", "ghcr"];
    "agent.stop" agent::stop: StopAgent => (),
        Admin T1 "Stop an agent" "Stop an agent and keep its specification."
        ["halt", "end", "pause", "suspend"];
    "agent.resume" agent::resume: ResumeAgent => (),
        Admin T0 "Resume an agent" "Start a stopped agent again, with the state that it exported."
        ["continue", "start", "wake"];
    "agent.restart" agent::restart: RestartAgent => (),
        Admin T1 "Restart an agent" "Restart an agent, or start one that stopped or failed."
        ["again", "reset", "resume"];
    "agent.move" agent::relocate: MoveAgent => (),
        Admin T1 "Move an agent" "Pin an agent to a computer, or place it automatically."
        ["migrate", "place", "pin", "relocate"];
    "agent.remove" removal::remove: RemoveAgent => (),
        Admin T1 "Remove an agent" "Stop an agent and delete its specification."
        ["delete", "retire", "rm"];
    "agent.undo_remove" removal::undo: UndoRemoval => (),
        Admin T0 "Undo the removal of an agent" "Bring back an agent that was removed on this \
        computer, with its state or files." ["undelete", "restore", "rm"];
    "agent.call" message::call: CallAgent => CallAnswer,
        Worker T0 "Call an agent" "Send an agent a message and wait for its answer."
        ["message", "send", "request", "test"] Caller => Programs;
    "agent.notify" message::notify: NotifyAgent => Notified,
        Worker T0 "Notify an agent" "Send an agent a message without an answer."
        ["message", "send", "cast", "fire and forget"] Caller => Programs;
    "agent.broadcast" message::broadcast: Broadcast => Vec<TargetOutcome>,
        Worker T0 "Call many agents" "Send one message to many agents, selected by name or by what \
        they offer, and list each outcome."
        ["broadcast", "multicast", "fan out"] Caller => Programs;
    "agent.submit" message::submit: SubmitCall => CallHandle,
        Worker T0 "Call an agent asynchronously" "Send an agent a message and fetch its answer \
        later." ["async", "background", "future"] Caller => Programs;
    "agent.result" message::result: GetResult => CallState,
        Worker Read "Get the answer of a call" "Fetch the answer to an asynchronous call."
        ["async", "await", "future", "handle"] Caller => Programs;
    "agent.logs" agent::logs: AgentLogs => LogPage,
        Worker Read "Read an agent's log" "Read or search the log of an agent, wherever it ran."
        ["output", "stderr", "search"];
    "agent.availability" availability::report: GetAvailability => AvailabilityReport,
        Observer Read "Show uptime and outages" "Report how long agents were up in the last 30 \
        days, and the cause of each outage." ["uptime", "availability", "downtime", "outage"];
    "agent.explain" agent::explain: ExplainAgent => PlacementView,
        Observer Read "Explain a placement" "Compare all computers as hosts of an agent, with \
        scores and exclusions." ["why", "candidates", "score", "waiting", "unplaced"];
    "agent.spec" agent::spec: GetAgentSpec => AgentSpec,
        Observer Read "Show an agent's specification" "Return the specification of an agent, \
        with its files." ["definition", "configuration", "export"];
    "agent.lease" agent::lease: GetAgentLease => Option<AgentLeaseView>,
        Observer Read "Show an agent's lease" "Show the fencing token and the lease of an exclusive \
        agent." ["exclusive", "token", "lease", "fencing"];
    "agent.methods" agent::methods: GetAgentMethods => Vec<MethodProfile>,
        Observer Read "Show an agent's methods" "List the methods of an agent with their \
        parameters, calls, errors and response times." ["profile", "latency", "messages", "slow"];
    "agent.calls" calls::graph: GetCalls => CallGraph,
        Observer Read "Show calls between agents" "Show who calls which agent, with rates, errors \
        and response times." ["map", "graph", "callers", "latency", "slow"];
    "agent.locks" calls::locks: GetAgentLocks => Vec<LockView>,
        Observer Read "Show an agent's locks" "List the locks that an agent holds or awaits, with \
        their holders." ["lease", "blocked", "deadlock", "waiting"];
    "agent.services" agent::services: GetAgentServices => Vec<ServiceView>,
        Observer Read "Show a stack's services" "Show the state, restarts and memory of each \
        service of a stack." ["compose", "containers", "stack", "health"];
    "agent.icon" agent::icon: GetAgentIcon => Option<String>,
        Observer Read "Show an app's icon" "Return the icon that the web page of an agent names."
        ["favicon", "logo"];
    "stack.service" stack_service::act: ActOnService => (),
        Admin T1 "Restart one service" "Start, stop or restart one service of a stack, while the \
        others keep running." ["compose", "container"];
    "agent.state" data::state: GetAgentState => AgentStateText,
        Admin Read "Show an agent's state" "Show the current state of an agent, or the state in \
        one of its snapshots." ["inspect", "memory", "snapshot", "export"];
    "agent.list" views::agents: ListAgents => Vec<AgentView>,
        Observer Read "List agents" "List all agents of the cluster."
        ["ls", "show"] Caller => Programs;

    "exec.open" exec::open: OpenExec => ExecOpened,
        Admin T0 "Run a command in an agent" "Open a terminal, or run a command, with the folder \
        and the variables of a running agent." ["shell", "console", "ssh", "terminal"];
    "exec.write" exec::write: WriteExec => InputOutcome,
        Admin T0 "Send input to a command" "Send input to a command in an agent, or resize its \
        terminal." ["stdin", "type"];
    "exec.read" exec::read: ReadExec => Vec<ExecOutput>,
        Admin Read "Read the output of a command" "Take the next output of a command in an agent."
        ["stdout", "exit code"];
    "exec.close" exec::close: CloseExec => (),
        Admin T0 "End a command" "End a command in an agent." ["hang up", "kill"];

    "data.list" data::list: ListData => Vec<DataHistory>,
        Observer Read "List the data of agents" "List the newest snapshot and the conflicts of each \
        agent, also of removed ones." ["backup", "folder", "removed"];
    "data.history" data::history: GetDataHistory => DataHistory,
        Observer Read "List snapshots" "List the snapshots of an agent's data on all computers."
        ["backup", "history", "conflict"];
    "data.files" data::files: ListDataFiles => FileListing,
        Admin Read "List the files of a snapshot" "List one folder of a snapshot."
        ["backup", "browse", "ls"];
    "data.diff" data::diff: DiffData => FileChanges,
        Admin Read "Compare snapshots" "List the files that differ between two snapshots."
        ["backup", "changes", "conflict"];
    "folder.list" data::list_folder: ListFolder => FolderListing,
        Admin Read "List a folder" "List the files and folders in a folder of this computer."
        ["browse", "choose", "ls"], Remote;
    "data.get" data::download: DownloadData => WrittenSnapshot,
        Admin T0 "Download a snapshot" "Write the intact files of a snapshot to a folder of this \
        computer." ["backup", "data", "save", "copy"];
    "data.put" data::put: PutData => SnapshotView,
        Admin T1 "Put a folder into an agent" "Replace the files of an agent by a copy of a \
        folder; the present files stay in the history." ["upload", "data", "replace"];
    "data.restore" data::restore: RestoreData => SnapshotView,
        Admin T1 "Restore a snapshot" "Put back one path of a snapshot, or all its files; the \
        present files stay in the history." ["backup", "data", "undelete", "undo", "file"];
    "data.edits" data::edits: ListEdits => Option<EditedFiles>,
        Admin Read "List edited files" "List the edits in the original folders of a stack that it \
        does not use yet." ["stack", "config", "changes"];
    "data.send" data::send: SendEdits => EditedFiles,
        Admin T1 "Send edited files" "Restart a stack with the files that were edited in its \
        original folders." ["stack", "config", "conflict"];
    "data.discard" data::discard: DiscardData => (),
        Admin T1 "Discard a snapshot" "Delete the other side of a conflict, or the data of a \
        removed agent." ["data", "conflict", "space"];
    "data.accept_loss" data::accept_loss: AcceptDataLoss => DataWaitView,
        Admin T1 "Start an agent without its newest data" "Start a waiting agent from the best \
        reachable snapshot, without later changes." ["lost", "waiting", "takeover"];
    "data.continue" data::continue_anyway: ContinueAnyway => Vec<covey_types::Name>,
        Admin T1 "Continue anyway" "Start several waiting agents from their best reachable \
        snapshots, without later changes." ["lost", "waiting", "takeover"];
    "data.set_unattended" data::set_unattended: SetUnattended => (),
        Admin T1 "Continue without asking" "Let an agent, or the agents of a computer, continue \
        even if the last changes may be missing." ["unattended", "waiting", "failover"];
    "data.start" data::start: StartWithData => (),
        Admin T0 "Begin with existing files" "Start a new agent whose data is a copy of a folder."
        ["data", "folder", "migrate"];
    "data.mounts" mount::list: ListMounts => Vec<MountView>,
        Admin Read "Show a stack's mounts" "Show which folders and volumes have history, a second \
        computer and a backup." ["bind", "volume", "protection"];
    "data.disk" data::disk: GetSnapshotDisk => SnapshotDiskView,
        Admin Read "Show the disk for snapshots" "Show where this computer keeps its snapshots, \
        and how much space is free there." ["space", "storage", "folder"], Remote;
    "data.set_disk" data::set_disk: SetSnapshotDisk => (),
        Admin T1 "Choose the disk for snapshots" "Move the snapshots of this computer to another \
        disk, or give up a disk that is lost." ["space", "storage", "full", "folder"], Remote;
    "leftover.list" leftover::list: ListLeftovers => Vec<LeftoverView>,
        Admin Read "List leftover files" "List the files that agents and jobs wrote, and that no \
        snapshot has." ["lost", "excluded", "results"];
    "leftover.get" leftover::download: DownloadLeftover => (),
        Admin T0 "Download leftover files" "Write the files that an agent or a job left to a \
        folder of this computer." ["recover", "lost", "results"];
    "leftover.remove" leftover::remove: RemoveLeftover => (),
        Admin T1 "Delete leftover files" "Delete the files that an agent or a job left."
        ["space", "excluded"];

    "task.submit" task::submit: SubmitTasks => TasksSubmitted,
        Worker T0 "Submit tasks" "Submit tasks to any agents that offer this kind of work."
        ["work", "job", "queue", "run"] Caller => Programs;
    "task.get" task::get: GetTask => TaskView,
        Observer Read "Show a task" "Show the state and the result of a task."
        ["work", "job", "result"] Caller => Programs;
    "task.list" task::list: ListTasks => TaskPage,
        Observer Read "List tasks" "List open and recent tasks, newest first."
        ["work", "jobs", "queue"];
    "task.wait" task::wait: WaitForTasks => TasksWaited,
        Observer Read "Wait for tasks" "Wait until tasks end, and return their results."
        ["work", "job", "result"] Caller => Programs;
    "task.cancel" task::cancel: CancelTasks => TasksCancelled,
        Worker T0 "Cancel tasks" "Cancel open tasks." ["abort", "stop", "job"] Caller => Programs;
    "job.run" job::run: RunJobs => TasksSubmitted,
        Admin T0 "Run a job" "Run commands, each once on the least busy computer."
        ["job", "execute", "batch", "remote", "ssh"] => Jobs;
    "job.get" job::get: GetJob => JobView,
        Observer Read "Show a job" "Show a command that a computer runs, and its result."
        ["run", "exit code", "result"] => Jobs;
    "job.list" job::list: ListJobs => Vec<JobView>,
        Observer Read "List jobs" "List the commands that computers run or have run, newest first."
        ["run", "batch"];
    "job.output" job::output: GetJobOutput => JobOutputView,
        Worker Read "Show the output of a job" "Show the end of the output of a job, also while the \
        job runs." ["run", "log", "stdout"] => Jobs;
    "map.start" map::start: StartMap => MapStarted,
        Admin T0 "Run a job with files" "Run a command once, or once for each file, and write \
        the results to a folder of this computer." ["map", "convert", "many files", "parallel"];
    "map.preview" map::preview: PreviewMap => MapPreviewView,
        Admin Read "Preview a job for many files" "Count the files, and list the first commands."
        ["map", "dry run"];
    "map.list" map::list: ListMaps => Vec<MapView>,
        Observer Read "List maps and jobs" "List maps and single jobs with their progress."
        ["batch", "progress"];
    "map.items" map::items: ListMapItems => Vec<MapItemView>,
        Observer Read "List the jobs of a map" "List the jobs of a map, failed ones first."
        ["batch", "failed"];
    "map.cancel" map::cancel: CancelMap => (),
        Admin T0 "Cancel a job" "End a job, or all open jobs of a map; results so far are kept."
        ["batch", "map", "abort", "stop"];
    "map.resume" map::resume: ResumeMap => (),
        Admin T0 "Resume a job" "Run the failed and cancelled jobs of a map again."
        ["batch", "map", "continue", "retry"];
    "map.repeat" map::repeat: RepeatMap => MapStarted,
        Admin T0 "Run a job again" "Run an ended job again, with the same command and files."
        ["map", "rerun", "repeat"];
    "balancer.get" task::balancer: GetBalancer => BalancerView,
        Observer Read "Show the task balancer" "Show the task queues, their strategies, and the load \
        of each agent." ["load", "distribution", "agents", "in flight"];
    "balancer.preview" task::preview: PreviewBalancer => Vec<PreviewView>,
        Observer Read "Preview a strategy" "Simulate a burst of tasks under the current loads, with \
        the current and another strategy." ["what if", "simulate", "compare"];
    "balancer.set" task::set: SetBalancer => (),
        Admin T1 "Choose a strategy" "Choose how agents are selected for the tasks of one \
        queue, or of all." ["round robin", "least loaded", "power of two"];

    "node.list" views::nodes: ListNodes => Vec<NodeView>,
        Observer Read "List computers" "List all members of the cluster."
        ["ls", "show", "members"] => Programs;
    "status.get" views::status: GetStatus => StatusView,
        Observer Read "Show the status" "Summarize this computer and its cluster."
        ["overview", "health", "problems"] => Programs;
    "doctor.run" doctor::run: RunDoctor => DoctorReport,
        Observer Read "Run the doctor" "Explain why computers are not found or not reachable, and \
        how to fix it." ["diagnose", "problems", "firewall", "multicast", "discovery", "network"];

    "pairing.get" views::pairing: GetPairing => PairingView,
        Observer Read "Show pairing" "List nearby computers, join requests and invites."
        ["nearby", "requests", "invites"];
    "pairing.request" pairing::request: RequestJoin => (),
        Observer T0 "Request to join" "Request to join the cluster of a nearby computer, or offer \
        a lone computer the membership."
        ["join", "pair", "connect"];
    "pairing.withdraw" pairing::withdraw: Withdraw => (),
        Observer T0 "Cancel the join request" "Cancel the join request of this computer."
        ["cancel"];
    "pairing.confirm" pairing::confirm: ConfirmCode => (),
        Observer T0 "Confirm the code" "Confirm that the computer that this one asked to join shows \
        the same code." ["compare", "pair", "digits", "match"];
    "pairing.accept" pairing::accept: Accept => (),
        Admin T0 "Accept a computer" "Accept a join request; by default the computer \
        becomes an admin." ["admit", "pair", "allow"];
    "pairing.refuse" pairing::refuse: Refuse => (),
        Admin T0 "Decline a computer" "Decline a join request." ["deny", "ignore", "reject"];
    "lobby.dial" pairing::dial: Dial => Dialled,
        Observer T0 "Find a computer by its address" "Contact the computer at an address."
        ["connect", "ip", "address"];
    "invite.create" pairing::invite: Invite => InviteCreated,
        Admin T0 "Create an invite" "Create a link that admits one computer, or a join key that \
        admits any number, for a limited time."
        ["link", "share", "join key", "unattended"];
    "invite.revoke" pairing::revoke_invite: RevokeInvite => (),
        Admin T0 "Revoke an invite" "Revoke an invite or a join key, or all of them."
        ["cancel", "link", "join key"];
    "cluster.join" pairing::join: Join => Dialled,
        Observer T1 "Join with an invite" "Join the cluster of an invite link."
        ["link", "paste", "pair"];
    "cluster.leave" pairing::leave: LeaveCluster => (),
        Observer T2 "Leave the cluster" "Leave the cluster and start a new one with the agents of \
        this computer's user." ["quit", "exit", "alone", "split"];
    "cluster.plan" archive::plan: GetJoinPlan => JoinPlan,
        Observer Read "Preview a join" "List what moves with this computer to another cluster, and \
        what is archived." ["join", "merge", "leave", "conflict"];
    "archive.list" archive::list: ListArchives => Vec<ArchiveRow>,
        Observer Read "List archives" "List the archives of clusters that this computer left."
        ["old cluster", "left", "history"];
    "archive.get" archive::get: GetArchive => Archive,
        Observer Read "Show an archive" "Show the settings, locks, counters, variables and more of a \
        former cluster." ["old cluster", "export"];
    "archive.replay" archive::replay: ReplayArchive => Replayed,
        Admin T1 "Restore an archive" "Restore the contents of an archive that this cluster \
        lacks, and list conflicts." ["restore", "import", "merge", "conflict"];

    "member.revoke" node::revoke: RevokeMember => (),
        Admin T2 "Remove a member" "Remove a computer from the cluster for good."
        ["evict", "ban", "kick", "remove", "lost", "stolen", "theft"];
    "member.exposure" exposure::get: GetExposure => ExposureView,
        Admin Read "Show what a lost computer held" "List the secrets, data, logs and admitted \
        members of a computer, also after its removal." ["lost", "stolen", "theft"];
    "node.retirement" retirement::get: GetRetirement => RetirementView,
        Admin Read "Preview a retirement" "List the agents, snapshots and duties that still depend \
        on a computer." ["remove", "plan", "decommission"];
    "node.retire" retirement::retire: RetireNode => (),
        Admin T2 "Retire a computer" "Move all agents and snapshots off a computer, and then \
        remove it from the cluster." ["remove", "sell", "replace", "decommission"];
    "member.role" node::set_role: SetRole => (),
        Admin T1 "Change the role of a member" "Change the permissions of a member."
        ["admin", "worker", "observer", "promote", "demote", "permission"];
    "succession.get" node::succession: GetSuccession => SuccessionView,
        Observer Read "Show the succession of admins" "List the computers that made themselves \
        admins, and those that have not confirmed it." ["lost", "last admin"];
    "succession.accept" node::accept_successor: AcceptSuccessor => (),
        Observer T2 "Replace a lost admin" "Make this computer an admin after all admins are lost, \
        or confirm another one." ["last admin", "take over", "recover", "successor", "stolen"];
    "node.links" metrics::links: ListLinks => Vec<NodeLinks>,
        Observer Read "List links" "List the links between all members, as each of them measures its \
        own." ["latency", "round trip", "network", "wifi"];
    "node.autostart" autostart::list: ListAutostart => Vec<AutostartView>,
        Observer Read "Show how Covey starts" "List the computers on which Covey starts by itself \
        after a reboot." ["boot", "login", "service"];
    "node.enable_autostart" autostart::enable: EnableAutostart => (),
        Observer T0 "Start Covey at boot" "Install the service that starts Covey with this computer."
        ["autostart", "reboot", "systemd"], Remote;
    "node.what_if" node::what_if: WhatIfLost => Vec<FailoverTargetView>,
        Observer Read "Preview the loss of a computer" "List the new computer of each agent if this \
        computer were lost, or the reason for none." ["what if", "failover", "plan", "refuge"];
    "node.drill" scheduling::drill: StartDrill => (),
        Admin T1 "Test the failover of a computer" "Move its stacks to another computer, check \
        them there, and move them back." ["drill", "failover", "test", "rehearse"];
    "node.log" node::log: ReadNodeLog => Vec<String>,
        Admin Read "Read a computer's log" "Read or search the newest log lines of a computer."
        ["output", "stderr", "search", "debug"];
    "node.rename" node::rename: RenameNode => (),
        Observer T0 "Rename this computer" "Change the name of this computer." ["name"], Remote;
    "node.label" node::label: LabelNode => (),
        Observer T0 "Label this computer" "Replace the labels of this computer, which agents can \
        require."
        ["tag", "constraint"], Remote;
    "node.programs" node::programs: SetPrograms => (),
        Observer T1 "Allow agents from other computers" "Choose between agents of this computer's \
        user and agents of all admins." ["allow", "trust", "permission"], Remote;
    "node.allow_management" management::allow: AllowManagement => (),
        Observer T1 "Let admins manage this computer" "Let admins adopt stacks, choose folders and \
        change this computer from their own computers." ["remote", "server", "headless", "consent"];
    "node.manage" management::manage: ManageNode => CommandReply,
        Admin T0 "Run a command on another computer" "Run a command on a computer that lets admins \
        manage it." ["remote", "server", "headless"];
    "node.portable" node::portable: SetPortable => (),
        Observer T0 "Mark this computer as portable" "Declare this computer portable or fixed."
        ["laptop", "battery", "travel", "fixed"], Remote;
    "node.home" node::home: SetHome => (),
        Observer T1 "Mark this network as home" "Name the current network as a home of this \
        computer, or forget it." ["away", "trust", "router", "wifi"];
    "demo.start" demo::start: StartDemo => DemoStarted,
        Observer T0 "Try the demo" "Run a throwaway cluster of three computers on this one."
        ["sample", "example", "tour", "tutorial"];
    "demo.end" demo::end: EndDemo => (),
        Observer T0 "End the demo" "Stop the computers of the demo, and delete their files."
        ["quit", "close"];
    "token.replace" access::replace: ReplaceToken => TokenReplaced,
        Observer T1 "Replace the access token" "Sign out all other browsers and programs that \
        control this computer." ["rotate", "new", "password", "leak", "sign out"];
    "node.stop" node::stop: StopNode => (),
        Observer T1 "Stop Covey here" "Stop Covey on this computer gracefully; its agents move."
        ["quit", "shutdown", "exit"];

    "node.cordon" scheduling::cordon: CordonNode => (),
        Admin T1 "Close a computer to new agents" "Exclude a computer from new placements, or \
        include it again."
        ["schedule", "maintenance", "cordon", "uncordon"];
    "node.drain" scheduling::drain: DrainNode => (),
        Admin T1 "Move all agents off a computer" "Move all agents off a computer before a \
        deadline."
        ["drain", "evacuate", "maintenance", "empty"];
    "node.wake" node::wake: WakeNode => (),
        Admin T0 "Wake a computer" "Send a wake-up signal to a computer that sleeps or is off."
        ["lan", "magic packet", "sleep", "start", "boot", "power"];
    "placement.freeze" scheduling::freeze: FreezePlacement => (),
        Admin T0 "Freeze placement" "Keep running agents on their computers, or resume \
        placement."
        ["emergency", "stop", "halt", "hold", "moves", "unfreeze", "resume"];
    "rebalance.preview" scheduling::preview: PreviewRebalance => RebalancePreview,
        Observer Read "Preview a rebalance" "List the moves that would balance the cluster."
        ["plan", "even", "spread"];
    "rebalance.start" scheduling::start: StartRebalance => (),
        Admin T1 "Start rebalancing" "Move agents as previewed, one per interval."
        ["even", "balance"];
    "rebalance.steer" scheduling::steer: SteerRebalance => (),
        Admin T0 "Control rebalancing" "Pause, resume or stop the current rebalance."
        ["pause", "resume", "abort"];
    "rebalance.get" scheduling::status: GetRebalance => Option<PlanView>,
        Observer Read "Show rebalancing" "Show the moves of the current rebalance and their progress."
        ["progress", "plan"];

    "topic.publish" message::publish: Publish => Published,
        Worker T0 "Publish on a topic" "Send a message to every subscriber of a topic."
        ["message", "event", "broadcast", "pubsub"] Caller => Programs;
    "topic.subscribe" message::subscribe: Subscribe => (),
        Worker T0 "Subscribe to a topic" "Subscribe an agent of this computer to a topic."
        ["listen", "pubsub"] Caller => Agents;
    "topic.unsubscribe" message::unsubscribe: Unsubscribe => (),
        Worker T0 "Unsubscribe from a topic" "Unsubscribe an agent of this computer from a topic."
        ["leave", "pubsub"] Caller => Agents;

    "name.register" name::register: Register => NameOutcomes,
        Worker T0 "Register names" "Register names for this computer." ["claim"];
    "name.deregister" name::deregister: Deregister => (),
        Worker T0 "Release names" "Release names that this computer holds."
        ["release", "unregister"];
    "name.lookup" name::lookup: Lookup => Option<NameHolder>,
        Observer Read "Look up a name" "Show the computer that holds a name."
        ["find", "resolve", "whereis"] => Programs;

    "name.search" name::search: SearchNames => NamePage,
        Observer Read "Search names" "Search names by metadata, offer, type, state, computer or \
        namespace." ["find", "query", "filter", "select"] Caller => Programs;
    "name.count" name::count: CountNames => NameCount,
        Observer Read "Count names" "Count the names that match a search." ["how many", "total"]
        Caller => Programs;
    "name.wait" name::wait: WaitForName => NameHolder,
        Observer Read "Wait for a name" "Wait until any computer registers a name."
        ["await", "until", "ready"] => Programs;
    "name.set" name::set: SetName => Revision,
        Worker T0 "Set the metadata of a name" "Replace the metadata of a name of this computer, \
        if it is at the expected revision." ["update", "metadata", "compare"];
    "name.deregister_matching" name::deregister_matching: DeregisterMatching => NamesReleased,
        Worker T1 "Release matching names" "Release all names of this computer that match a search."
        ["release", "unregister", "bulk"];

    "group.join" group::join: JoinGroup => (),
        Worker T0 "Join a group" "Join a group: a name with several owners." ["enter"];
    "group.leave" group::leave: LeaveGroup => (),
        Worker T0 "Leave a group" "Leave a group." ["exit"];
    "group.members" group::members: ListMembers => Vec<MemberView>,
        Observer Read "List the members of a group" "List the computers and agents of a group."
        ["owners", "who"] Caller => Programs;
    "group.list" group::groups: ListGroups => Vec<GroupSize>,
        Observer Read "List groups" "List all groups with members."
        ["ls", "show"] Caller => Programs;
    "namespace.list" group::namespaces: ListNamespaces => Vec<NamespaceView>,
        Observer Read "List namespaces" "List namespaces with their names and agents on each \
        computer."
        ["ls", "show", "statistics"];
    "namespace.set" group::set: SetNamespace => (),
        Admin T1 "Choose the backend of a namespace" "Keep the names of a namespace local to \
        each computer, replicated, or unique by consensus."
        ["backend", "local", "replicated", "consensus", "exclusive"];
    "namespace.clean" group::clean: CleanNamespace => (),
        Admin T2 "Clean up a namespace" "Remove every name and agent of a namespace, on every \
        computer." ["delete", "remove", "purge", "clear"];

    "coordination.get" coordination::coordination: GetCoordination => CoordinationView,
        Observer Read "Show coordination" "Show the Raft group with its locks, elections, barriers, \
        counters and variables." ["consensus", "raft", "leader", "quorum", "voters"];
    "coordination.recovery" coordination::recovery: GetRecovery => RecoveryPreview,
        Observer Read "Preview a forced recovery" "Show what a forced recovery on this computer \
        would keep, and what it may lose." ["quorum", "majority", "disaster"];
    "coordination.recover" coordination::recover: RecoverGroup => Recovered,
        Admin T2 "Force a recovery" "Recover the Raft group from this computer's data, without \
        computers that are lost for good." ["quorum", "majority", "disaster", "unsafe"];
    "coordination.quarantine" coordination::quarantine: QuarantineGroup => GroupQuarantined,
        Admin T2 "Quarantine the damaged Raft store" "Continue without this computer's damaged \
        Raft store, if no other computer can refill it." ["damaged", "disk", "disaster", "unsafe"];
    "lease.acquire" coordination::acquire: AcquireLease => LeaseHeld,
        Worker T0 "Acquire a lock" "Acquire a lock or a permit, or stand for election; optionally \
        wait in the queue."
        ["mutex", "lease", "election", "campaign", "semaphore"] Caller => Programs;
    "lease.renew" coordination::renew: RenewLease => (),
        Worker T0 "Renew a lock" "Renew the lease of a lock, an election or a permit."
        ["keep", "extend", "lease"] Caller => Programs;
    "lease.release" coordination::release: ReleaseLease => (),
        Worker T1 "Release a lock" "Release a lock, an election or a permit to the next in the \
        queue." ["unlock", "free", "resign"] Caller => Programs;
    "lease.revoke" coordination::revoke: RevokeLease => (),
        Admin T1 "Revoke a lock" "Revoke the lease of a holder: its token is fenced, and the \
        next in the queue follows." ["force", "unlock", "depose", "break", "evict"];
    "lease.watch" coordination::watch_lease: WatchLease => LockRead,
        Observer Read "Watch a lock" "Wait until a lock or an election has another holder."
        ["observe", "leader"] Caller => Programs;
    "barrier.wait" coordination::wait_at_barrier: WaitAtBarrier => BarrierPassed,
        Worker T0 "Wait at a barrier" "Wait until all parties have arrived."
        ["rendezvous", "sync"] Caller => Programs;
    "barrier.break" coordination::break_barrier: BreakBarrier => (),
        Admin T1 "Break a barrier" "Break a barrier, and notify all waiting parties."
        ["cancel", "abort", "release"];
    "counter.add" coordination::add: AddToCounter => Counted,
        Worker T0 "Change a counter" "Add to a counter that loses no update."
        ["increment", "count"] Caller => Programs;
    "counter.get" coordination::counter: ReadCounter => CounterRead,
        Observer Read "Read a counter" "Read the current value of a counter."
        ["value"] Caller => Programs;
    "counter.remove" coordination::discard: RemoveCounter => (),
        Worker T1 "Remove a counter" "Remove a counter of scope cluster." ["delete", "reset"];
    "variable.register" coordination::register: RegisterVariable => VariableSet,
        Worker T0 "Create a variable" "Create a variable with a rule for its values and a list of \
        writers." ["constraint", "permission", "schema"] Caller => Programs;
    "variable.set" coordination::set: SetVariable => VariableSet,
        Worker T0 "Write a variable" "Write a variable, if it is at the expected version."
        ["compare", "swap", "put"] Caller => Programs;
    "variable.get" coordination::variable: ReadVariable => VariableRead,
        Observer Read "Read a variable" "Read the current value of a variable."
        ["value"] Caller => Programs;
    "variable.watch" coordination::watch_variable: WatchVariable => VariableChanges,
        Observer Read "Watch a variable" "Wait for writes of a variable; missed writes are reported."
        ["subscribe", "changes"] Caller => Programs;
    "variable.remove" coordination::remove: RemoveVariable => (),
        Worker T1 "Remove a variable" "Remove a variable and its history."
        ["delete", "unset"] Caller => Programs;
    "decision.propose" coordination::decide: ProposeDecision => Settled,
        Worker T0 "Propose a decision" "Propose an answer; the first committed one is final."
        ["consensus", "decide", "once"] Caller => Programs;
    "decision.get" coordination::decision: ReadDecision => DecisionRead,
        Observer Read "Read a decision" "Read the answer to a question."
        ["consensus", "decided"] Caller => Programs;
    "decision.reopen" coordination::reopen: ReopenDecision => (),
        Admin T1 "Reopen a question" "Delete the answer, so that the question can be decided \
        again." ["delete", "forget"];

    "session.start" session::start: StartSession => SessionStarted,
        Worker T0 "Start a session" "Let agents, models and people vote, review or negotiate."
        ["vote", "consensus", "negotiate", "allocate", "coordinate", "ballot"] Caller => Programs;
    "session.get" session::get: GetSession => SessionView,
        Observer Read "Show a session" "Show the participants, messages and result of a session."
        ["vote", "tally", "journal", "evidence"] Caller => Programs;
    "session.ask" session::ask_models: AskModels => SessionStarted,
        Worker T0 "Ask the models" "Ask the models of several computers the same question, and take \
        the answer of the majority." ["second opinion", "ai", "llm", "majority"] Caller => Programs;
    "session.subject" session::whole_subject: GetSessionSubject => String,
        Worker Read "Read the subject of a session" "Return the whole text of a long subject."
        ["document", "patch", "file"];
    "session.list" session::list: ListSessions => Vec<SessionRow>,
        Observer Read "List sessions" "List running and recent sessions." ["ls", "votes"];
    "session.wait" session::wait_for: WaitForSession => SessionView,
        Observer Read "Wait for a session" "Wait until a session ends."
        ["result", "await"] Caller => Programs;
    "session.answer" session::answer: AnswerInSession => (),
        Worker T0 "Answer in a session" "Send a message to a session as an agent of this computer."
        ["vote", "ballot", "bid", "answer"] Caller => Agents;
    "session.cancel" session::cancel: CancelSession => (),
        Admin T1 "Cancel a session" "Cancel a session without a result, and notify waiting \
        callers." ["abort", "stop", "end"];
    "session.assess" session::assess: AssessParticipant => (),
        Admin T0 "Rate a participant" "Rate an agent after a session; the rating determines \
        its later weights." ["feedback", "rate", "weight", "expertise"];
    "session.records" session::records: ListParticipantRecords => Vec<ParticipantRecordView>,
        Observer Read "List participants" "List how often each agent answered in time, agreed with \
        the results, and how it was rated." ["reputation", "rank", "track record", "expertise"];
    "protocol.list" session::protocols: ListProtocols => Vec<ProtocolView>,
        Observer Read "List protocols" "List the session protocols and their options."
        ["vote", "kinds", "options"] => Programs;

    "setting.list" setting::list: ListSettings => SettingsView,
        Observer Read "Show the settings" "List all settings with their values on this computer \
        and their authors." ["configuration", "options", "preferences"];
    "setting.change" setting::change: ChangeSettings => SettingsChanged,
        Admin T1 "Change settings" "Set or unset settings for all computers or for one, without \
        a restart." ["configure", "set", "unset", "tune"];
    "setting.override" setting::override_settings: OverrideSettings => (),
        Observer T0 "Change settings of this computer" "Change settings of this computer until \
        Covey stops."
        ["runtime", "try", "temporary"];
    "setting.history" setting::versions: ListSettingVersions => Vec<SettingsVersionView>,
        Observer Read "Show the history of the settings" "List changes with author and time."
        ["history", "audit", "versions"];
    "setting.diff" setting::diff: DiffSettings => Vec<SettingEdit>,
        Observer Read "Compare versions of the settings" "List the differences between two versions."
        ["difference", "compare"];
    "setting.roll_back" setting::roll_back: RollBackSettings => SettingsChanged,
        Admin T1 "Roll back the settings" "Restore all settings of an earlier version, in one \
        step." ["undo", "restore", "revert"];
    "setting.reset" setting::reset: ResetSettings => SettingsChanged,
        Admin T1 "Reset all settings" "Unset all settings of the cluster, in one step."
        ["defaults", "clear"];
    "setting.withdraw" setting::withdraw: WithdrawSetting => (),
        Admin T0 "Withdraw a change of settings" "Withdraw a change that is queued until enough \
        computers are reachable."
        ["cancel", "pending"];

    "guard.get" call_limits::get: GetGuard => GuardView,
        Observer Read "Show the guards" "Show circuit breakers, bulkheads and rate limits for \
        calls from this computer."
        ["circuit", "breaker", "bulkhead", "rate", "limit", "throttle", "quota"];
    "guard.reset" call_limits::reset: ResetGuard => GuardReset,
        Admin T1 "Reset a circuit breaker" "Close the circuit breaker of one agent, or of all, \
        on every computer." ["circuit", "breaker", "close"];
    "rate.reset" call_limits::reset_rate: ResetRate => (),
        Admin T1 "Reset a rate limit" "Reset a rate limit on every computer, for one caller or \
        for all." ["limit", "throttle", "quota", "refill"];

    "event.append" event::append: AppendEvents => EventsAppended,
        Worker T0 "Append events" "Store application events, all or none, on this disk or also on \
        another." ["publish", "write", "record", "log"] Caller => Programs;
    "event.subscribe" event::subscribe: SubscribeEvents => EventsSubscribed,
        Worker T0 "Subscribe to events" "Send an agent of this computer each later event of some \
        kinds."
        ["listen", "follow", "notify"] Caller => Agents;
    "event.unsubscribe" event::unsubscribe: UnsubscribeEvents => (),
        Worker T0 "Unsubscribe from events" "Send an agent of this computer no more events."
        ["stop", "follow"] Caller => Agents;
    "event.query" event::query: EventQuery => EventPage,
        Observer Read "Search events" "Search the events of the cluster, newest or oldest first."
        ["history", "audit", "log"];
    "event.get" event::get: GetEvent => Option<EventView>,
        Observer Read "Show an event" "Show one event by its id." ["show", "read"];
    "event.trace" event::trace: TraceEvents => EventTrace,
        Observer Read "Trace a correlation" "List the events of one correlation id, each after its \
        parent." ["chain", "cause", "correlation"];
    "event.follow" event::follow: FollowEvents => EventsFollowed,
        Observer Read "Follow events" "Read each event after a position once, and wait for new ones."
        ["tail", "replay", "resume", "stream"];
    "event.statistics" event::statistics: GetEventStatistics => EventStatistics,
        Observer Read "Show event statistics" "Show the number and size of stored events, and the \
        lag of each member." ["size", "retention", "lag", "disk"];
    "event.check" event::check: CheckEvents => EventCheck,
        Observer Read "Check events" "Verify every stored event, and list faults."
        ["integrity", "verify", "corruption"];

    "auction.create" market::create: CreateAuction => AuctionOpened,
        Worker T0 "Start an auction" "Sell a lot by auction."
        ["sell", "new", "english", "dutch", "vickrey", "sealed", "market"] Caller => Agents;
    "auction.bid" market::bid: BidInAuction => BidTaken,
        Worker T0 "Bid" "Place an open bid; the credits of the leading bid are held."
        ["offer", "english", "market"] Caller => Agents;
    "auction.accept" market::accept: AcceptPrice => BidTaken,
        Worker T0 "Accept the price" "Buy the lot of an auction with a falling price."
        ["buy", "dutch", "market"] Caller => Agents;
    "auction.commit" market::commit: CommitBid => BidTaken,
        Worker T0 "Place a sealed bid" "Place a bid that stays secret until the reveal phase."
        ["seal", "vickrey", "first price", "market"] Caller => Agents;
    "auction.reveal" market::reveal: RevealBid => BidTaken,
        Worker T0 "Reveal a sealed bid" "Reveal a sealed bid in the reveal phase."
        ["unseal", "vickrey", "first price", "market"] Caller => Agents;
    "auction.close" market::close: CloseAuction => AuctionPhaseNow,
        Worker T1 "Close an auction" "Close an auction of this computer's user before its end."
        ["end", "settle", "market"] Caller => Agents;
    "auction.cancel" market::cancel: CancelAuction => AuctionPhaseNow,
        Worker T1 "Cancel an auction" "Cancel an auction, and release all held credits."
        ["withdraw", "refund", "market"] Caller => Agents;
    "auction.list" market::list: ListAuctions => Vec<AuctionView>,
        Observer Read "List auctions" "List open and recent auctions."
        ["market", "ls", "show"] Caller => Agents;
    "auction.get" market::get: GetAuction => AuctionView,
        Observer Read "Show an auction" "Show an auction with its bids and outcome."
        ["market", "show", "bids", "outcome"] Caller => Agents;
    "auction.kinds" market::kinds: ListAuctionKinds => Vec<AuctionKindView>,
        Observer Read "List kinds of auctions" "List the kinds of auctions with their rules and \
        options." ["market", "rules", "options"] Caller => Agents;
    "reservation.create" market::reserve: Reserve => Reserved,
        Admin T0 "Reserve a computer" "Keep a computer or a model to yourself for a time."
        ["book", "gpu", "calendar", "share"];
    "reservation.release" market::release_reservation: ReleaseReservation => (),
        Worker T1 "Give up a reservation" "End a reservation of this computer's user."
        ["free", "return", "calendar"];
    "reservation.list" market::reservations: ListReservations => Vec<ReservationView>,
        Observer Read "List reservations" "List present, future and recently ended reservations."
        ["calendar", "booked", "gpu"];
    "allowance.set" market::set_allowance: SetAllowance => (),
        Admin T1 "Set an allowance" "Issue credits to an account at regular intervals."
        ["income", "weekly", "credits"];
    "allowance.list" market::allowances: ListAllowances => Vec<AllowanceView>,
        Observer Read "List allowances" "List the credits that accounts get at regular intervals."
        ["income", "credits"];
    "ledger.accounts" market::accounts: ListAccounts => Vec<AccountView>,
        Observer Read "List accounts" "List all accounts and balances."
        ["balance", "money", "credits"];
    "ledger.statement" market::statement: GetStatement => Statement,
        Observer Read "Show a statement" "Show the opening balance and the postings of an account."
        ["account", "credits", "history"] Caller => Agents;
    "ledger.issue" market::issue: IssueCredits => PostingMade,
        Admin T1 "Issue credits" "Issue new credits to an account." ["mint", "fund", "grant"];
    "ledger.transfer" market::transfer: TransferCredits => PostingMade,
        Worker T1 "Transfer credits" "Transfer credits of this computer's user to another account."
        ["pay", "send", "fund"] Caller => Agents;
    "ledger.hold" market::hold: HoldCredits => CreditsHeld,
        Worker T0 "Hold credits" "Hold credits of this computer's user for another account."
        ["escrow", "reserve", "authorise"] Caller => Agents;
    "ledger.capture" market::capture: CaptureHold => PostingMade,
        Worker T0 "Capture a hold" "Collect held credits; the remainder is returned."
        ["escrow", "take", "charge"] Caller => Agents;
    "ledger.release" market::release: ReleaseHold => PostingMade,
        Worker T0 "Release a hold" "Return held credits to the payer."
        ["escrow", "refund", "void"] Caller => Agents;
    "ledger.holds" market::holds: ListHolds => Vec<CreditHoldView>,
        Observer Read "List holds" "List held credits and their expiry." ["escrow"];
    "ledger.audit" market::audit: AuditLedger => LedgerAudit,
        Observer Read "Audit the ledger" "Recompute every balance, and list faults."
        ["check", "verify", "conservation"];
    "ledger.export" market::export: ExportLedger => Vec<PostingView>,
        Observer Read "Export the ledger" "Export all postings with their causes."
        ["csv", "json", "entries"];
    "ledger.costs" market::costs: GetCosts => Vec<CostView>,
        Observer Read "Show costs" "Sum the payments of each account by purpose."
        ["budget", "spending", "price", "money"];
    "metrics.list" metrics::list: ListMetrics => Vec<MetricRow>,
        Observer Read "List metrics" "List the metrics of computers and agents with their units."
        ["measure", "monitor", "names"];
    "metrics.report" metrics::report: ReportMetric => (),
        Worker T0 "Report a metric" "Report a number that an agent of this computer counts or \
        measures."
        ["measure", "gauge", "queue", "custom"] Caller => Agents;
    "metrics.get" metrics::get: GetMetrics => MetricsRead,
        Observer Read "Read metrics" "Read time series of a computer or an agent: 15 minutes by \
        the second, and a month in longer steps." ["chart", "history", "latency", "cpu", "memory"];
    "metrics.heat" metrics::heat: GetHeat => HeatView,
        Observer Read "Show the load" "Show one metric of every computer over time."
        ["heat", "map", "busy"];
    "metrics.load" metrics::compare: GetLoad => LoadView,
        Observer Read "Compare the load" "Show the load of every computer in a time range, with its \
        busiest agents and jobs." ["busy", "night", "history", "gpu", "temperature"];
    "metrics.containers" metrics::list_containers: ListContainers => Vec<ComputerContainers>,
        Observer Read "List containers" "Show the containers that Covey does not run, with their \
        load." ["docker", "podman", "compose", "stats"];
    "metrics.now" metrics::read_latest: GetMetricsNow => Vec<MetricsNow>,
        Observer Read "Show current metrics" "Show the latest value of every metric."
        ["top", "busy", "ps"];
    "metrics.export" metrics::export: ExportMetrics => MetricsExport,
        Observer Read "Export metrics" "Export the metrics of every computer as CSV or JSON."
        ["csv", "json", "download"];
    "metrics.token" access::metrics_token: GetMetricsToken => MetricsToken,
        Observer Read "Show the token for Prometheus" "Show a token that reads only the metrics of \
        the cluster." ["prometheus", "grafana", "scrape"];
    "problem.dismiss" problem::dismiss: DismissProblem => (),
        Admin T0 "Dismiss a problem" "Stop counting and notifying an open problem."
        ["acknowledge", "alert", "mute", "silence"];
    "problem.restore" problem::restore: RestoreProblem => (),
        Admin T0 "Restore a problem" "Take back the dismissal of a problem." ["unmute"];
    "problem.rules" problem::rules: ListAlertRules => Vec<AlertRuleRow>,
        Observer Read "Show the limits for problems" "List the rules with their thresholds."
        ["alert", "threshold", "watch"];
    "problem.test" problem::test: TestAlertTargets => Vec<AlertTargetOutcome>,
        Admin T0 "Test the notifications" "Send a test to every address of the setting \
        alerts.notify, and list each outcome." ["webhook", "ntfy", "mail", "notify", "alarm",
        "discord", "gotify"];
    "secret.set" secret::set: SetSecret => (),
        Admin T0 "Set a secret" "Set or change a value that agents get as an environment \
        variable." ["token", "password", "key", "credentials"];
    "secret.share" secret::share: ShareSecret => (),
        Admin T0 "Choose who reads a secret" "Choose the computers that can read a secret, and \
        run the agents that use it." ["readers", "token", "password", "access"];
    "secret.list" secret::list: ListSecrets => Vec<SecretView>,
        Observer Read "List secrets" "List all secrets without their values."
        ["token", "password", "key", "credentials"];
    "secret.revert" secret::revert: RevertSecret => (),
        Admin T1 "Revert a secret" "Give a secret the value from before its last change."
        ["undo", "previous", "token", "password"];
    "secret.remove" secret::remove: RemoveSecret => (),
        Admin T1 "Remove a secret" "Remove a secret; running agents keep their variable."
        ["delete", "token", "password", "key"];
    "trace.list" trace::list: ListTraces => TraceList,
        Observer Read "List traces" "List the newest traced requests, with their duration and errors."
        ["request", "latency", "span", "slow"];
    "trace.get" trace::get: GetTrace => TraceView,
        Observer Read "Show a trace" "Show each step of a request, on all computers, with its time."
        ["request", "latency", "span", "slow"];
    "schedule.add" schedule::add: AddSchedule => ScheduleAdded,
        Admin T0 "Add a schedule" "Run a command or a task at planned times, on one computer \
        each time." ["cron", "timer", "nightly", "periodic", "job"];
    "schedule.preview" schedule::preview: PreviewSchedule => SchedulePreview,
        Observer Read "Preview a schedule" "List the next planned times of a cron line."
        ["cron", "timer", "next"];
    "schedule.list" schedule::list: ListSchedules => Vec<ScheduleView>,
        Observer Read "List schedules" "List schedules with their next and latest runs."
        ["cron", "timer", "nightly", "periodic", "job"];
    "schedule.run" schedule::run: RunSchedule => ScheduleStarted,
        Admin T0 "Run a schedule now" "Start the work of a schedule besides its planned times."
        ["cron", "timer", "start", "trigger"];
    "schedule.remove" schedule::remove: RemoveSchedule => (),
        Admin T1 "Remove a schedule" "Remove a schedule; its current run continues."
        ["cron", "timer", "delete"];
    "person.ask" person::ask: AskPerson => QuestionView,
        Worker T0 "Ask people" "Ask people to approve, to choose or to fill in a form, and wait for \
        the answer." ["approval", "confirm", "human", "form"] Caller => Programs;
    "person.answer" person::answer: AnswerQuestion => (),
        Worker T0 "Answer a question" "Answer a question of an agent or a program; the first answer \
        counts." ["approve", "reject", "choose", "form"];
    "person.name" person::name: NamePerson => (),
        Observer T0 "Name a person" "Set or remove the name of the person who uses a computer or a \
        paired device." ["user", "owner", "people", "who"];
    "person.questions" person::questions: ListQuestions => Vec<QuestionView>,
        Observer Read "List questions to people" "List open and recent questions with their answers."
        ["approval", "waiting", "human"];
    "address.status" address::status: GetAddressStatus => AddressStatus,
        Observer Read "Show the addresses" "Show which computer holds each virtual IP address, \
        and the address of each service." ["vip", "floating", "ip", "domain"];
    "address.set" address::set: SetAddress => AddressStatus,
        Admin T1 "Set an address" "Give the cluster or a stack an IP address that moves to \
        another computer after a failure." ["vip", "virtual", "floating", "keepalived"];
    "address.remove" address::remove: RemoveAddress => AddressStatus,
        Admin T1 "Remove an address" "Stop answering at the virtual IP address of the cluster or \
        of a stack." ["vip", "floating", "delete"];
    "https.get" https::get: GetHttps => HttpsView,
        Observer Read "Show the certificates" "Show the certificates for HTTPS, and the addresses \
        that they cover." ["https", "tls", "ssl", "authority"];
    "https.create" https::create: CreateAuthority => HttpsView,
        Admin T1 "Turn on HTTPS" "Create or replace the certificate of the cluster, which devices \
        install once." ["tls", "ssl", "authority", "ca", "phone"];
    "https.remove" https::remove: RemoveAuthority => (),
        Admin T1 "Remove the certificate of the cluster" "End HTTPS with the certificate of the \
        cluster, also for paired devices." ["tls", "ssl", "authority", "off"];
    "https.add" https::add: AddCertificate => OwnCertificateView,
        Admin T0 "Add your own certificate" "Serve HTTPS with a certificate that you have for a \
        host name." ["tls", "ssl", "pem", "renew"];
    "domain.service" domain_service::set: SetServiceAddress => ServiceAddressView,
        Admin T1 "Choose who reaches a service" "Open the name of a service under your domain to \
        the internet, close it, or choose its port." ["public", "expose", "port forwarding"];
    "device.list" device::list: ListDevices => Vec<DeviceView>,
        Observer Read "List paired devices" "List the devices that may open the panel of this \
        computer." ["phone", "tablet", "browser"];
    "device.pair" device::pair: PairDevice => DeviceLink,
        Observer T0 "Pair a device" "Create a QR code with which a phone or tablet opens the \
        panel." ["phone", "tablet", "remote", "mobile"];
    "device.revoke" device::revoke: RevokeDevice => DeviceRevocation,
        Observer T1 "Revoke a device" "End the access of a device to the panel."
        ["phone", "lost", "sign out", "unpair"];
    "workflow.start" workflow::start: StartWorkflow => (),
        Worker T0 "Start a workflow" "Run commands and tasks that depend on each other, and undo \
        them after a failure." ["job", "steps", "pipeline", "saga", "graph"] Caller => Programs;
    "workflow.start_file" workflow::start_file: StartWorkflowFile => WorkflowStarted,
        Admin T0 "Start a workflow from a file" "Start the workflow of a YAML or JSON file on \
        this computer." ["job", "steps", "pipeline", "yaml"];
    "workflow.get" workflow::get: GetWorkflow => WorkflowView,
        Observer Read "Show a workflow" "Show the steps of a workflow and their progress."
        ["job", "steps", "pipeline", "saga", "graph"] Caller => Programs;
    "workflow.list" workflow::list: ListWorkflows => Vec<WorkflowRow>,
        Observer Read "List workflows" "List running workflows and the latest ended ones."
        ["job", "steps", "pipeline", "saga"];
    "workflow.cancel" workflow::cancel: CancelWorkflow => (),
        Worker T1 "Cancel a workflow" "Stop the running steps of a workflow, and undo its effects."
        ["abort", "stop", "undo", "pipeline"];
}

// Generated from the tables of commands. Do not edit; run `cargo xtask bindings`.

/**
 * Accepts a join request.
 */
export type Accept = { node: string, 
/**
 * Role of the new member; default admin.
 */
role?: Role, };

/**
 * Starts an agent that is waiting for unreachable data, or takes it off a computer whose disk or
 * snapshots fail. It uses the best snapshot elsewhere, and so lacks any later changes.
 */
export type AcceptDataLoss = { 
/**
 * Name of the agent.
 */
name: string, };

/**
 * Buys the lot at the current price.
 */
export type AcceptPrice = { auction: number, 
/**
 * Maximum price: the price may change before the command is committed.
 */
max_price: Credits, 
/**
 * Agent to buy for, which this node must have started and must be running; default: the
 * caller.
 */
agent?: string, 
/**
 * Idempotency key: a repeated request returns the first response.
 */
key?: string, };

/**
 * Accepts a member as the new admin after all admins were lost. This affects only this node; each
 * member has to accept the successor itself.
 */
export type AcceptSuccessor = { 
/**
 * This node, or a member that has made itself an admin.
 */
node: string, };

/**
 * Account of the ledger, written as `issue`, `fees`, `escrow`, `owner/NODE` or `agent/NAME`.
 */
export type Account = string;

/**
 * Account in a list.
 */
export type AccountView = { account: Account, 
/**
 * Balance in credits; negative only for `issue`.
 */
balance: number, 
/**
 * Credits of the account on hold, excluded from the balance.
 */
held: Credits, 
/**
 * Node that acts for the account: the owner's node, or that of the agent's latest instance.
 */
node: string | null, };

/**
 * Acquires a lock, an election or a permit of a semaphore.
 */
export type AcquireLease = { 
/**
 * Lock, election or semaphore.
 */
lock: LockKey, 
/**
 * Maximum number of concurrent holders; default 1. Only a semaphore may have more, and all of
 * its clients must pass the same number.
 */
permits?: number, 
/**
 * Session that identifies the holder on this node, or within the calling agent. A repeated
 * request of one session is granted once. Default: a new session, or on an agent's standard
 * output the agent as a whole.
 */
session?: string, 
/**
 * Duration of the lease without renewal, in milliseconds, from 1,000 to 43,200,000; default
 * `locks.lease`.
 */
lease_ms?: number, 
/**
 * Maximum time in the queue, in milliseconds: default 0, at most 3,600,000.
 */
wait_ms?: number, 
/**
 * Idempotency key: a repeated request returns the first response. Requires `session`.
 */
key?: string, };

/**
 * Starts, stops or restarts one service of a running stack.
 */
export type ActOnService = { 
/**
 * Name of the stack.
 */
name: string, service: string, action: ServiceAction, };

/**
 * Creates a key for `/mcp`.
 */
export type AddAssistantKey = { 
/**
 * Name of the assistant, unique on this node.
 */
name: string, 
/**
 * Servers and tools that the key gives access to.
 */
scope: McpScope, };

/**
 * Stores a certificate that the user supplies, as a secret. If a stored certificate has the same
 * first host name, it is replaced.
 */
export type AddCertificate = { 
/**
 * Certificate, intermediate certificates and unencrypted private key, in PEM; at most 32 KiB.
 */
pem: string, };

/**
 * Creates a key for the models.
 */
export type AddModelKey = { 
/**
 * Name of the person or program, unique in the cluster.
 */
name: string, 
/**
 * Account whose reservations the key uses; default: the account of this node's owner. Only an
 * admin may choose the account of another owner.
 */
account: Account | null, 
/**
 * Limit of the key; `None` for no limit.
 */
budget: TokenBudget | null, };

/**
 * Adds a schedule, whose work starts at each planned time.
 */
export type AddSchedule = { name: string, 
/**
 * Cron line: minute, hour, day of the month, month, day of the week; optionally seconds first.
 */
cron: string, 
/**
 * Name of the time zone, such as `Europe/Berlin`; default: the zone of this computer.
 */
zone?: string, 
/**
 * What to do about runs that no node could start on time.
 */
missed?: MissedRule, 
/**
 * What to do if a run is due while the previous run has not ended.
 */
overlap?: OverlapRule, 
/**
 * What to do if one of two computers is lost, so that the other has no majority.
 */
alone?: AloneRule, work: ScheduledWork, 
/**
 * `true` changes the existing schedule of this name, which keeps its runs.
 */
replace?: boolean, };

/**
 * Adds to a counter.
 */
export type AddToCounter = { counter: string, 
/**
 * Amount to add; may be negative.
 */
by: number, 
/**
 * Scope of a new counter; default `cluster`, which commits every change by consensus. `global`
 * needs no quorum, and merges the changes of all sides after a partition.
 */
scope?: ReplicationScope, 
/**
 * Lease that must still be held for the change to apply; requires scope `cluster`.
 */
fence?: Fence, 
/**
 * Idempotency key: a repeated request returns the first response. Requires scope `cluster`.
 */
key?: string, };

/**
 * Ability of a member to hold a virtual address.
 */
export type AddressComputerView = { node: string, name: string, 
/**
 * Reason why the computer cannot hold the address, as a phrase that follows its name, such as
 * "is offline"; `None` if it can.
 */
obstacle: string | null, 
/**
 * Command that removes the obstacle, to be run on that computer.
 */
command: string | null, 
/**
 * Limit of a computer that can hold the address, as a clause that follows "but".
 */
caveat: string | null, };

/**
 * Local network of this computer.
 */
export type AddressNetwork = { 
/**
 * Range of addresses, such as `192.168.1.0/24`.
 */
subnet: string, 
/**
 * Address of the router, whose settings show the DHCP range; known only on Linux.
 */
router: string | null, };

/**
 * State of a virtual address.
 */
export type AddressState = "held" | "pending" | "stopped" | "conflict" | "down";

/**
 * Addresses and names under which devices reach the cluster.
 */
export type AddressStatus = { addresses: Array<AddressView>, domain: DomainView | null, services: Array<ServiceAddressView>, 
/**
 * Networks in which an address can be chosen; none while this computer is away from home.
 */
networks: Array<AddressNetwork>, };

/**
 * Virtual address, with its holder and the computers that could stand in.
 */
export type AddressView = { ip: string, 
/**
 * Stack that has the address; `None` for the cluster's address.
 */
stack: string | null, state: AddressState, holder: string | null, 
/**
 * State as a phrase, such as "held by pi", or the cause of a fault.
 */
text: string, 
/**
 * Sentence that warns if no other computer can take over.
 */
note: string | null, 
/**
 * All members, sorted by name.
 */
computers: Array<AddressComputerView>, };

/**
 * Adopts stacks one after another. A stack that fails, or that no longer matches its plan, stays
 * under Compose and does not stop the rest. Continues even if the client disconnects.
 */
export type AdoptStacks = { 
/**
 * Plans from the preview, in its order.
 */
plans: Array<ImportPlan>, };

/**
 * Name and labels of the container that ran a service before Covey adopted it from Compose.
 */
export type AdoptedContainer = { 
/**
 * Name in the engine. It may differ from the name that we would choose, because Compose 1 and
 * podman-compose join the parts with `_` instead of `-`.
 */
name: string, 
/**
 * Labels by which Compose recognizes the container as up to date.
 */
labels: { [key in string]: string }, };

/**
 * Project of the container engine that a planned stack takes over.
 */
export type Adoption = { 
/**
 * Ids of the project's containers; empty if only its volumes exist.
 */
containers: Array<string>, 
/**
 * `true` if a container runs.
 */
is_running: boolean, 
/**
 * Sentences on what the adoption changes. They contain no values of variables.
 */
differences: Array<string>, 
/**
 * Files outside of all mounts, by service. They stay in the old containers.
 */
written_files: { [key in string]: WrittenFiles }, 
/**
 * Reasons why the adoption is not possible, as sentences that each name a remedy.
 */
obstacles: Array<string>, 
/**
 * Sentences on the ports that open in addition to those of the engine.
 */
new_ports?: Array<string>, };

/**
 * Part of an `AdoptionsPreview` for one stack.
 */
export type AdoptionPreview = { 
/**
 * Name of the project in Compose.
 */
stack: string, 
/**
 * `None` if its compose file could not be read.
 */
plan: ImportPlan | null, 
/**
 * Reasons why the stack cannot be adopted now; empty if it can.
 */
obstacles: Array<string>, 
/**
 * Variables for which the stack has no value.
 */
variables: Array<string>, 
/**
 * File that is missing or unreadable, and whose text can be supplied.
 */
unreadable: string | null, };

/**
 * Plan for the adoption of several stacks.
 */
export type AdoptionsPreview = { 
/**
 * Stacks in the order of their adoption.
 */
stacks: Array<AdoptionPreview>, 
/**
 * Notes of all stacks that can be adopted, each once.
 */
notes: ImportNotes, 
/**
 * How many of the computer's stacks could then fail over, as a sentence; `None` without stacks.
 */
outlook: string | null, 
/**
 * Stacks that could not, each with the reason as a phrase.
 */
without_failover: { [key in string]: string }, };

/**
 * Availability of an agent. A service with replicas is up while any replica is.
 */
export type AgentAvailability = { name: string, 
/**
 * Time of the oldest record, where all totals begin at the earliest. `None` without records.
 */
since: number | null, 
/**
 * Last 24 hours.
 */
day: AvailabilityTotals, 
/**
 * Last 7 days.
 */
week: AvailabilityTotals, 
/**
 * Last 30 days.
 */
month: AvailabilityTotals, 
/**
 * Range of the report in equal parts, oldest first.
 */
strip: Array<AvailabilityTotals>, 
/**
 * Number of outages that reach into the range.
 */
outage_count: number, 
/**
 * Latest 200 of them, newest first; in a report on all agents, only the latest.
 */
outages: Array<Outage>, };

/**
 * State of the backup of one agent or replica.
 */
export type AgentBackupView = { name: string, 
/**
 * Time of the data in its latest complete, verified backup; `None` without one.
 */
taken: number | null, 
/**
 * Size of its files in that backup, in bytes.
 */
bytes: number | null, 
/**
 * Reason why the latest backup of the agent failed or is partial.
 */
error: string | null, 
/**
 * Folders, volumes and files of the agent that backups leave out, as phrases.
 */
left_out: Array<string>, };

/**
 * Exit of an agent instance.
 */
export type AgentExit = { reason: ExitReason, 
/**
 * Last lines of output, oldest first. Empty in a status, because every member gets that. A
 * client that may read the agent's log fills them in from there.
 */
tail: Array<string>, 
/**
 * `true` if the instance ended while it handled a message.
 */
handling: boolean, };

/**
 * Health of an agent.
 */
export type AgentHealth = "healthy" | "starting" | "unhealthy" | "waiting" | "stopped";

/**
 * Kind of an agent: the service that it offers, or else its runtime.
 */
export type AgentKind = "web" | "tcp" | "model" | "mcp" | "container" | "program" | "builtin";

/**
 * Lease of an exclusive agent, as applied by this node.
 */
export type AgentLeaseView = { 
/**
 * Node that holds the lease.
 */
node: string, 
/**
 * Fencing token of the lease.
 */
token: number, 
/**
 * Duration of the lease without renewal, in milliseconds.
 */
lease_ms: number, 
/**
 * Remaining time in milliseconds, counted from when this node applied the last renewal; `None`
 * without a known renewal.
 */
remaining_ms: number | null, };

/**
 * Resource limits of an agent; the host ends an agent that exceeds them.
 */
export type AgentLimits = { 
/**
 * Resident memory of the process group, in MiB.
 */
memory_mib: number, 
/**
 * Maximum time per message, in milliseconds.
 */
handle_ms: number, 
/**
 * Maximum time from the start of a program to its response to `initialize`, in milliseconds.
 * The clock runs slower while the node is starting more programs than it has CPUs.
 */
start_ms: number, 
/**
 * Maximum number of queued messages; further messages are rejected as busy.
 */
mailbox: number, 
/**
 * Messages that a program handles concurrently; further messages wait in the mailbox.
 * `None`: the number that the program announces when it starts, or else one.
 */
concurrency: number | null, 
/**
 * Maximum number of tokens that the models of a server process in a day (UTC), prompts
 * included; `None`: no limit.
 */
tokens_per_day?: number | null, 
/**
 * Maximum time from the request to stop until the end of the program, in milliseconds; `None`:
 * 30 seconds, or five for the classes `exclusive` and `majority_only`.
 */
stop_ms?: number | null, 
/**
 * CPU time in percent of one CPU, to which the agent is throttled; `None`: no limit.
 */
cpu_percent?: number | null, };

/**
 * Load and statistics of an agent that has had tasks, or could take some.
 */
export type AgentLoadView = { agent: string, 
/**
 * Node of the agent; absent if the agent can do no task of an open queue.
 */
node?: string, in_flight: number, 
/**
 * Recent latency per task in microseconds; absent before the first completed task.
 */
latency_us?: number, assigned: number, 
/**
 * Number of completed tasks.
 */
done: number, 
/**
 * Number of failed attempts.
 */
failed: number, 
/**
 * `true` if the agent gets no more tasks for now.
 */
overloaded: boolean, 
/**
 * Mean busy time per task in microseconds; absent until an attempt has ended.
 */
pace_us?: number, 
/**
 * Price that the agent asks for its next task, in thousandths of a credit, rounded up. Absent
 * before the first task, or if the node accepts no work by auction.
 */
ask_thousandths?: number, };

/**
 * Reads the newest log lines of an agent, from every node that ran the agent.
 */
export type AgentLogs = { name: string, 
/**
 * Maximum number of lines: default 200, at most [`MAX_LOG_LINES`].
 */
lines?: number, 
/**
 * Text that the lines contain, regardless of case; default: all lines.
 */
search?: string, 
/**
 * Only lines before this position are returned; default: the end of the log.
 */
before?: LogPosition, 
/**
 * `true` picks from those lines what the program wrote last before its latest failure; default
 * `false`.
 */
last_failure?: boolean, };

/**
 * Phase of an agent instance on its node.
 */
export type AgentPhase = "starting" | "running" | "migrating" | "arriving" | "backing_off" | "stopping" | "finished" | "failed";

/**
 * Specification of an agent; identical on every node.
 */
export type AgentSpec = { 
/**
 * Name of the agent; unique in the cluster.
 */
name: string, runtime: Runtime, capabilities: Array<string>, restart: RestartRule, 
/**
 * Placement constraints and strategy.
 */
placement: Placement, limits: AgentLimits, 
/**
 * Searchable metadata in addition to the capabilities.
 */
metadata: { [key in string]: string | string[] }, 
/**
 * Number of replicas; more than one are named `NAME.1`, `NAME.2` and so on, and placed
 * independently.
 */
replicas: number, 
/**
 * Behaviour during a network partition.
 */
class: PartitionClass, 
/**
 * State that the agent keeps, also on other nodes.
 */
handoff: Handoff, group: SupervisionGroup | null, depends_on: Array<Dependency>, 
/**
 * Ports of the agent's program.
 */
ports: Array<Port>, 
/**
 * Secrets that the program gets as environment variables of the same names.
 */
secrets: Array<string>, 
/**
 * Folder that the program keeps, also on other nodes.
 */
data: DataFolder | null, 
/**
 * Options of an MCP server.
 */
mcp?: McpOptions | null, 
/**
 * Exceptions from the default probes, each as `[SERVICE=]off` or `[SERVICE=][PORT]/PATH`. A
 * change needs no restart.
 */
probes?: Array<string>, 
/**
 * `true` if the command, the variables and the other private parts are left out, because the
 * reader may neither run nor edit the agent.
 */
redacted?: boolean, };

/**
 * State of an agent as JSON text, in which numbers keep their digits.
 */
export type AgentStateText = { 
/**
 * Snapshot that has this state.
 */
snapshot: SnapshotView, 
/**
 * Size of the state in bytes.
 */
size: number, text: string, 
/**
 * `true` if `text` is only the beginning.
 */
is_cut: boolean, 
/**
 * Sentence that says why the current state may be later than this one.
 */
warning: string | null, };

/**
 * Recent traffic of a service. Figures that do not apply to its kind are absent.
 */
export type AgentTraffic = { 
/**
 * Requests in the last minute.
 */
requests_per_min?: number, 
/**
 * Responses with a status of 500 or above in the last minute.
 */
errors_per_min?: number, 
/**
 * Open connections through gateways, including requests in flight.
 */
connections?: number, 
/**
 * Speed at which a model server wrote in the last minute; `None` without output.
 */
tokens_per_s?: number, 
/**
 * Tools of an MCP server; `None` until the server has listed them.
 */
tools?: number, 
/**
 * `true` if clients also reach the service without a gateway, and are not counted then.
 */
is_partial?: boolean, };

/**
 * Specification and current state of an agent, or of one of its replicas.
 */
export type AgentView = { id: string, kind: AgentKind, 
/**
 * Recent traffic over all gateways; `None` for an agent that is not a service.
 */
traffic?: AgentTraffic, 
/**
 * Runtime, without the contents of its files.
 */
runtime: Runtime, 
/**
 * `true` if the command, the variables and the other private parts are left out.
 */
redacted?: boolean, 
/**
 * Ports of the agent. The first HTTP port is reached at `http://NAME.localhost`, with the port
 * number of the panel. A TCP port is reached at `localhost:NUMBER`.
 */
ports: Array<Port>, 
/**
 * Ports of a stack on another node that this node does not forward from `localhost`, such as
 * those below 1024, which need root rights.
 */
remote_ports?: Array<number>, 
/**
 * Best address under the domain or at a virtual IP address: a URL, or `HOST:PORT` for other
 * protocols. If present, it is the one address to show.
 */
address?: string, capabilities: Array<string>, restart: RestartRule, 
/**
 * Stop timeout in effect, in milliseconds.
 */
stop_ms?: number, 
/**
 * `true` if the agent should run.
 */
should_run: boolean, 
/**
 * Health, which also takes recent exits into account, unlike the phase.
 */
health: AgentHealth, 
/**
 * Reason for the health in a few words, such as `crashed 14 times`.
 */
health_note?: string, 
/**
 * Verdict and latest answer of each probed port, as sentences.
 */
probes?: Array<string>, 
/**
 * Node that would take over after the loss of the hosting node; `None` without a definite
 * one. `covey-node` fills this in from [`Node::forecast`](super::Node::forecast).
 */
takeover?: TakeoverView, 
/**
 * Running stacks with which this one shares a network, a container or a folder. It then moves
 * only with its whole group.
 */
tied_to?: Array<string>, 
/**
 * Phase on the hosting node; `None` if no live node hosts the agent.
 */
phase: AgentPhase | null, 
/**
 * Start of the phase.
 */
since: number | null, node: string | null, 
/**
 * Target node that prepares to take over a moving agent.
 */
moving_to?: string, 
/**
 * Preferred node, chosen by a user; used while that node is up.
 */
pin: string | null, 
/**
 * Node whose user started the agent.
 */
owner: string, 
/**
 * Restarts since the last start by a user.
 */
restarts: number, last_exit: AgentExit | null, 
/**
 * Time of the last exit.
 */
last_exit_at?: number, replica_of: string | null, 
/**
 * Reasons why the agent does not run although it should, as sentences.
 */
waiting: Array<string>, 
/**
 * Newest snapshot of the data folder; `None` without such a folder, and before the first
 * snapshot.
 */
data?: DataView, 
/**
 * State of synchronous replication; `None` if it is switched off.
 */
replication?: SyncReplicationView, 
/**
 * `true` if it continues without asking, whatever was chosen for its computer.
 */
unattended?: boolean, 
/**
 * Folders and volumes that the agent may write to, but that no snapshot includes.
 */
unprotected?: Array<UnprotectedLocation>, 
/**
 * State of the agent's backup; `None` while backups are off, and for an agent without files.
 */
backup?: AgentBackupView, 
/**
 * Supervision group of the agent.
 */
group?: SupervisionGroup, 
/**
 * Agents that must run first.
 */
depends_on?: Array<string>, 
/**
 * Time at which the version in effect was written; `None` if it came without an update.
 */
updated?: number, 
/**
 * Wait for a start or an update that does not answer yet.
 */
wait?: AgentWaitView, };

/**
 * Wait for an instance that does not answer yet.
 */
export type AgentWaitView = { 
/**
 * Whole sentence, such as "Nothing listens at port 8000 of web."
 */
reason: string, next: NextStep, 
/**
 * Choices of a person; empty outside of an update.
 */
remedies: Array<Remedy>, };

/**
 * Alert rule; its thresholds are settings.
 */
export type AlertRule = "node_lost" | "no_quorum" | "cpu" | "memory" | "disk" | "errors" | "restarts" | "mailbox" | "clock_skew" | { "own": string } | { "problem": ProblemKind };

/**
 * Alert rule.
 */
export type AlertRuleRow = { rule: AlertRule, subject_kind: MetricSubject, severity: AlertSeverity, 
/**
 * Threshold at which an alert is raised. Depending on the rule, the unit is percent, exits
 * within five minutes, milliseconds, or the unit of the metric that a user's rule watches.
 * `None` if the rule is off, and for the rules about lost nodes and lost quorum.
 */
raise: number | null, 
/**
 * Threshold to clear an alert, in the same unit.
 */
clear: number | null, 
/**
 * Time for which the condition must last to raise an alert, in milliseconds.
 */
raise_after_ms: number, 
/**
 * Time below the threshold that clears an alert, in milliseconds.
 */
clear_after_ms: number, 
/**
 * `true` if the rule is on.
 */
enabled: boolean, 
/**
 * Setting that defines the threshold; `None` if the rule has no threshold.
 */
setting: string | null, 
/**
 * Text of a user's rule in the setting `alerts.rules`; `None` for built-in rules.
 */
definition: string | null, };

/**
 * Severity of an alert.
 */
export type AlertSeverity = "warning" | "critical";

/**
 * Outcome of the test notification for one destination.
 */
export type AlertTargetOutcome = { target: string, 
/**
 * Reason for the failure; `None` if the destination confirmed the test.
 */
error: string | null, };

/**
 * Lets the admins of the cluster manage this computer, or withdraws that consent. Leaving the
 * cluster withdraws it too.
 */
export type AllowManagement = { on: boolean, };

/**
 * Allowance, for display.
 */
export type AllowanceView = { account: Account, amount: Credits, 
/**
 * Interval between two payments, in milliseconds.
 */
interval_ms: number, 
/**
 * Milliseconds until the next payment; `None` if the allowance starts with the user's first
 * bid.
 */
next_in_ms: number | null, 
/**
 * The allowance tops the account up to this many credits at most, counting those on hold.
 */
limit: Credits, };

/**
 * What a schedule does when one of two computers is lost, which leaves the other computer alone
 * and without a majority.
 */
export type AloneRule = "run" | "wait";

/**
 * Form of an answer.
 */
export type AnswerForm = "approval" | { "choice": { options: Array<string>, } } | { "fields": { 
/**
 * JSON Schema as JSON.
 */
schema: string, } };

/**
 * Submits a response of an agent of this node to a session.
 */
export type AnswerInSession = { session: number, 
/**
 * Round of the response; default: the current round.
 */
round?: number, 
/**
 * Name of the agent; agents that answer for themselves may omit the name.
 */
agent?: string, 
/**
 * Response in the format of the protocol.
 */
answer: unknown, };

/**
 * Answers a question as the user of this node; the first answer counts.
 */
export type AnswerQuestion = { question: number, 
/**
 * Answer in the requested form: `true` or `false`, an option, or an object.
 */
answer: unknown, };

/**
 * Error of a command, the same at every endpoint. It has a cause for programs, and three sentences
 * for people.
 */
export type ApiError = { 
/**
 * What happened, as a sentence.
 */
what: string, 
/**
 * Why it happened, as a sentence.
 */
why: string, 
/**
 * What to do next, as a sentence.
 */
next: string, } & ({ "code": "unauthorized" } | { "code": "foreign_origin" } | { "code": "unknown_command", command: string, } | { "code": "unknown_topic", topic: string, } | { "code": "bad_arguments", reason: string, } | { "code": "request_too_large", 
/**
 * Maximum size in bytes.
 */
max: number, } | { "code": "forbidden", 
/**
 * Least role that may execute the command.
 */
required_role: Role, } | { "code": "forbidden_to_program", 
/**
 * Missing right, as a sentence without a full stop.
 */
reason: string, } | { "code": "forbidden_to_device", 
/**
 * Title of the command.
 */
title: string, } | { "code": "agent_exists", name: string, } | { "code": "unknown_agent", name: string, } | { "code": "cannot_place", name: string, node: string, 
/**
 * Violated constraints, as sentences.
 */
reasons: Array<string>, } | { "code": "not_running", name: string, } | { "code": "busy", name: string, } | { "code": "agent_error", remote: RemoteError, } | { "code": "interrupted", name: string | null, 
/**
 * Node that received the call.
 */
node: string, 
/**
 * `true` if the call saved a change but no answer, so that its key never runs again.
 */
unfinished?: boolean, } | { "code": "message_too_large" } | { "code": "answer_too_large" } | { "code": "output_masked" } | { "code": "name_taken", name: string, owner: string, } | { "code": "not_registered", name: string, } | { "code": "revision_conflict", name: string, 
/**
 * Current revision.
 */
revision: number, } | { "code": "not_owner", name: string, owner: string, } | { "code": "not_holder", name: string, 
/**
 * Agent that owns the name; `None` for the node itself.
 */
holder: string | null, } | { "code": "not_running_here", name: string, } | { "code": "not_joined", group: string, 
/**
 * Name of the agent; `None` for the node itself.
 */
agent: string | null, } | { "code": "timed_out", name: string, } | { "code": "too_many_waiters", 
/**
 * Maximum number of waiting requests.
 */
max: number, } | { "code": "draining" } | { "code": "no_quorum", have: number, need: number, } | { "code": "no_leader" } | { "code": "recovery_impossible", reason: string, } | { "code": "succession_rejected", reason: string, } | { "code": "address_rejected", reason: string, } | { "code": "coordination_rejected", reason: CoordinationError, } | { "code": "guard_rejected", reason: GuardError, } | { "code": "settings_rejected", reason: SettingsError, } | { "code": "market_rejected", reason: MarketError, } | { "code": "reserved", reason: string, } | { "code": "task_rejected", reason: TaskError, } | { "code": "session_rejected", reason: SessionError, } | { "code": "bad_query", reason: string, } | { "code": "bad_metadata", reason: string, } | { "code": "too_many_names", 
/**
 * Maximum number of names.
 */
max: number, } | { "code": "unknown_node", node: string, } | { "code": "unreachable", 
/**
 * Node, or part of this node.
 */
target: string, } | { "code": "dial_failed", reason: string, } | { "code": "bad_spec", reason: string, } | { "code": "bad_value", field: string, 
/**
 * Rejected value, or its beginning.
 */
value: string, 
/**
 * Valid values, such as `from 1 to 100`.
 */
limit?: string, } | { "code": "bad_link", reason: string, } | { "code": "pairing_rejected", reason: Refusal, } | { "code": "own_node" } | { "code": "no_active_rebalance" } | { "code": "placement_frozen" } | { "code": "no_network" } | { "code": "shared_network" } | { "code": "hand_over_incomplete", agents: Array<string>, } | { "code": "no_open_problem" } | { "code": "too_many_points", points: number, 
/**
 * Maximum number of values.
 */
max: number, } | { "code": "bad_event", reason: string, } | { "code": "unknown_parent", parent: string, } | { "code": "unconfirmed", 
/**
 * Sequence number of the first event.
 */
first: number, count: number, } | { "code": "unreadable", reason: string, } | { "code": "archive_unreadable", reason: string, } | { "code": "read_only", reason: string, } | { "code": "unavailable", reason: string, } | { "code": "key_reused", 
/**
 * Idempotency key; `None` for calls of agents.
 */
key: string | null, 
/**
 * Called agent; `None` for commands of the cluster.
 */
name: string | null, } | { "code": "unknown_call", handle: string, } | { "code": "too_many_requests", reason: string, } | { "code": "unknown_secret", name: string, } | { "code": "too_many_secrets", 
/**
 * Maximum number of secrets.
 */
max: number, } | { "code": "no_answer" } | { "code": "stopping" } | { "code": "schedule_rejected", reason: ScheduleError, } | { "code": "question_rejected", reason: QuestionError, } | { "code": "workflow_rejected", reason: WorkflowError, } | { "code": "data_at_risk", 
/**
 * Endangered data, as sentences.
 */
risks: Array<string>, } | { "code": "exec_rejected", reason: string, } | { "code": "wake_rejected", reason: WakeError, } | { "code": "data_rejected", reason: SnapshotError, } | { "code": "backup_rejected", reason: string, } | { "code": "management_rejected", reason: ManagementError, });

/**
 * Application event.
 */
export type AppEvent = { type: string, body: Record<string, unknown>, 
/**
 * Id of the related order, request or run.
 */
correlation?: string, 
/**
 * Id of the causing event.
 */
parent?: string, 
/**
 * Durability required before the acknowledgement.
 */
class?: EventClass, 
/**
 * Position in the batch, if published with others.
 */
batch?: BatchPosition, 
/**
 * Agent that published the event, or a job as `job/NUMBER`; `None` for people.
 */
source?: string, };

/**
 * Appends application events, all or none.
 */
export type AppendEvents = { 
/**
 * Events: at most 1,000, with bodies of at most 1 MiB in total.
 */
events: Array<NewEvent>, 
/**
 * Durability required before the acknowledgement; default `local`, this node's disk.
 */
class?: EventClass, };

/**
 * Starts or updates a stack from a draft. Continues even if the client disconnects.
 */
export type ApplyStack = { name: string, draft: StackDraft, 
/**
 * Lets a pasted text replace an agent of the same name; default `false`.
 */
replace?: boolean, 
/**
 * Agents and schedules to remove, among those that the text no longer has; default: none.
 */
remove?: Array<string>, };

/**
 * State of a node before it joined another cluster.
 */
export type Archive = { 
/**
 * Time at which the node left the cluster, by its own clock. Also the id of the archive.
 */
left: number, 
/**
 * State that is not replicated through Raft, such as agents and CRDT counters.
 */
state: ExportedState, 
/**
 * State of the Raft group; `None` if the store was unreadable.
 */
group: ArchivedGroup | null, };

/**
 * Summary of an archive.
 */
export type ArchiveRow = { 
/**
 * Id of the archive: the time at which the node left the cluster, in milliseconds since 1970.
 */
id: number, cluster_name: string, 
/**
 * Number of other members of the cluster that the node left.
 */
others: number, path: string, };

/**
 * State of a Raft group.
 */
export type ArchivedGroup = { 
/**
 * Number of applied changes.
 */
revision: number, 
/**
 * Settings of the cluster and of single nodes.
 */
settings: Array<SettingChange>, 
/**
 * Held locks, elections, semaphores and exclusive agents.
 */
locks: Array<LockView>, 
/**
 * Barriers in recent use.
 */
barriers: Array<BarrierView>, counters: Array<CounterView>, 
/**
 * Variables with their retained previous values.
 */
variables: Array<VariableView>, decisions: Array<DecisionView>, };

/**
 * Kind of item that can be replayed. Locks, elections, semaphores and barriers cannot: their
 * holders are gone.
 */
export type ArchivedKind = "setting" | "counter" | "variable" | "decision";

/**
 * Asks models the same question independently, on distinct computers where possible. An answer
 * wins if more than half of the models give it.
 */
export type AskModels = { 
/**
 * Question with its material, like the subject of `session.start`.
 */
question?: string, 
/**
 * Id of an uploaded question, instead of `question`; see `session.start`.
 */
stored_question?: string, 
/**
 * Models to ask in turn; default: one chat model of each computer, and no hosted API.
 */
models?: Array<string>, 
/**
 * Number of answers, at most 8. Default: one per model if several `models` are given,
 * otherwise 5.
 */
answers?: number, 
/**
 * `true` waits for all answers, also once the majority is certain; default `false`.
 */
all?: boolean, 
/**
 * Timeout for the answers in milliseconds; default 300,000.
 */
timeout_ms?: number, 
/**
 * Time to wait for the result, in milliseconds: default 0, at most 3,600,000.
 */
wait_ms?: number, };

/**
 * Asks people, and waits for an answer or the deadline. Without `options` and `schema` the answer
 * is `true` to approve, or `false` to reject.
 */
export type AskPerson = { 
/**
 * Text of the question, at most 1,024 bytes.
 */
question: string, 
/**
 * Options to choose from, 2 to 10.
 */
options?: Array<string>, 
/**
 * JSON Schema of a form: an object whose properties are texts, numbers or booleans, at most
 * 4 KiB.
 */
schema?: unknown, 
/**
 * Answer that counts after the deadline; default: none.
 */
default?: unknown, 
/**
 * Time for an answer in milliseconds: default 3,600,000, at most 2,592,000,000.
 */
timeout_ms?: number, 
/**
 * Only node whose user may answer; default: any.
 */
node?: string, 
/**
 * Minimum role that a node needs for its user to answer; default `admin`, or `worker` if
 * `node` is given.
 */
role?: Role, 
/**
 * Idempotency key: a repeated request returns the answer to the first one.
 */
key?: string, };

/**
 * Rates a participant of a past session. Ratings affect the weight of its votes in later sessions.
 */
export type AssessParticipant = { session: number, agent: string, 
/**
 * Accuracy in percent.
 */
accuracy: number, 
/**
 * Efficiency in percent: higher for less effort.
 */
efficiency: number, };

/**
 * Key of an assistant, without its secret.
 */
export type AssistantKeyView = { name: string, scope: McpScope, 
/**
 * Time of the creation or the latest replacement, in milliseconds since the Unix epoch.
 */
created: number, };

/**
 * Outcome of a call of an assistant.
 */
export type AssistantOutcome = "succeeded" | "failed" | "refused" | "cancelled";

/**
 * Bids of an auction, for display.
 */
export type AuctionBidsView = { "kind": "ascending", 
/**
 * Minimum price of the lot.
 */
reserve: Credits, 
/**
 * Minimum increase over the last bid.
 */
increment: Credits, 
/**
 * Price for an immediate purchase.
 */
buy_now: Credits | null, 
/**
 * Number of times that a late bid has extended the deadline.
 */
extended: number, 
/**
 * Most recent bids, newest first.
 */
rows: Array<BidRow>, } | { "kind": "descending", start: Credits, 
/**
 * Minimum price.
 */
floor: Credits, 
/**
 * Price decrease per interval.
 */
step: Credits, 
/**
 * Interval in milliseconds.
 */
interval_ms: number, 
/**
 * Duration of the auction, in milliseconds.
 */
duration_ms: number, 
/**
 * Current price, or the price at the sale.
 */
price: Credits, 
/**
 * Time until the next decrease, in milliseconds; `None` at the minimum price.
 */
next_step_ms: number | null, winning_bid: BidRow | null, } | { "kind": "sealed", 
/**
 * Minimum price of the lot.
 */
reserve: Credits, 
/**
 * Duration of the reveal phase, in milliseconds.
 */
reveal_ms: number, 
/**
 * Bids in the order of commitments.
 */
rows: Array<BidRow>, };

/**
 * Error of an auction command. Every node computes the same error, and the state is unchanged.
 */
export type AuctionError = { "ledger": LedgerError } | { "unknown_auction": { auction: number, } } | { "unknown_kind": { kind: string, } } | { "unknown_option": { kind: string, option: string, } } | { "option_out_of_range": { option: string, 
/**
 * Requested value; zero for a missing option.
 */
value: number, 
/**
 * Minimum.
 */
min: number, 
/**
 * Maximum.
 */
max: number, } } | { "duration": { 
/**
 * Minimum duration in milliseconds.
 */
min_ms: number, 
/**
 * Maximum duration in milliseconds.
 */
max_ms: number, } } | { "too_long": { what: string, 
/**
 * Maximum length.
 */
max: number, } } | { "wrong_phase": { auction: number, phase: AuctionPhase, } } | { "phase_ended": { auction: number, } } | { "too_early": { auction: number, 
/**
 * Remaining time in milliseconds.
 */
retry_ms: number, } } | { "wrong_offer": { kind: string, offer: string, } } | { "not_seller": { auction: number, account: Account, } } | { "own_auction": { auction: number, account: Account, } } | { "not_qualified": { auction: number, account: Account, } } | { "not_capable": { account: Account, capability: string, } } | { "too_low": { 
/**
 * Minimum bid.
 */
min: Credits, } } | { "already_leading": { account: Account, } } | { "price_above": { 
/**
 * Current price.
 */
price: Credits, } } | { "already_committed": { account: Account, } } | { "deposit_too_low": { 
/**
 * Credits on hold.
 */
deposit: Credits, amount: Credits, } } | { "not_committed": { account: Account, } } | { "reveal_not_started": { auction: number, } } | { "reveal_ended": { auction: number, } } | { "reveal_mismatch": { account: Account, } } | { "already_revealed": { account: Account, } } | { "revealing": { auction: number, } } | { "full": { 
/**
 * Maximum number.
 */
capacity: number, } };

/**
 * Auction kind, for a form.
 */
export type AuctionKindView = { name: string, description: string, 
/**
 * Sentence that states who wins, and at which price.
 */
rule: string, options: Array<AuctionOptionView>, 
/**
 * Names of the supported offer types.
 */
offers: Array<string>, };

/**
 * Opened auction.
 */
export type AuctionOpened = { auction: number, };

/**
 * Option of an auction kind, for a form.
 */
export type AuctionOptionView = { name: string, unit: AuctionUnit, 
/**
 * Default value; `None` if the option is required.
 */
default: number | null, 
/**
 * Minimum.
 */
min: number, 
/**
 * Maximum.
 */
max: number, description: string, };

/**
 * Outcome of an auction.
 */
export type AuctionOutcome = { 
/**
 * Sale of the lot; `None` without a winner.
 */
sale: Sale | null, 
/**
 * Payments and refunds at the end, in order.
 */
payments: Array<AuctionPayment>, };

/**
 * Payment or refund at the end of an auction.
 */
export type AuctionPayment = { from: Account, to: Account, amount: Credits, reason: PaymentReason, };

/**
 * Phase of an auction.
 */
export type AuctionPhase = "open" | "revealing" | "sold" | "unsold" | "cancelled";

/**
 * Phase of an auction.
 */
export type AuctionPhaseNow = { phase: AuctionPhase, };

/**
 * Eligible bidders of an auction.
 */
export type AuctionQualification = { 
/**
 * Capability required of bidding agents, as known to their nodes; `None` admits all accounts.
 */
capability: string | null, 
/**
 * Accounts that may bid; empty for no restriction.
 */
bidders: Array<Account>, };

/**
 * One node's report on asking its agents for bids.
 */
export type AuctionTally = { 
/**
 * Soliciting node.
 */
node: string, 
/**
 * Number of agents that were asked.
 */
solicited: number, 
/**
 * Agents that timed out.
 */
silent: Array<string>, };

/**
 * Unit of an option.
 */
export type AuctionUnit = "credits" | "ms";

/**
 * Auction, for display.
 */
export type AuctionView = { auction: number, kind: string, lot: string, seller: Account, 
/**
 * Node that proposed the auction.
 */
by: string, phase: AuctionPhase, 
/**
 * Wall-clock time of the proposing node at the opening, in milliseconds since 1970.
 */
at: number, 
/**
 * Time since the opening, or the total duration of a closed auction, in milliseconds.
 */
elapsed_ms: number, 
/**
 * Time until the deadline of the phase, in milliseconds; `None` for a closed auction.
 */
remaining_ms: number | null, 
/**
 * Minimum bid or price; `None` for sealed bids and closed auctions.
 */
min_bid: Credits | null, 
/**
 * Leading bidder, if this kind of auction discloses one.
 */
leader: Account | null, bids: number, 
/**
 * Eligible bidders.
 */
qualification: AuctionQualification, 
/**
 * `true` if nodes ask their eligible agents for bids.
 */
solicits: boolean, 
/**
 * Each node's report on the agents that it has asked for bids.
 */
solicitations: Array<AuctionTally>, 
/**
 * Sentence that states who wins, and at which price.
 */
rule: string, 
/**
 * The individual bids; omitted when auctions are listed.
 */
bidding: AuctionBidsView | null, 
/**
 * Outcome of a closed auction. Its `payments` are omitted when auctions are listed.
 */
outcome: AuctionOutcome | null, 
/**
 * Reason of the cancellation.
 */
reason: string | null, 
/**
 * The reserved time that is on sale, if this auction is for a reservation.
 */
reservation?: ReservationTerms, };

/**
 * Members that the owner of a secret or an agent trusts. This depends only on the owner's choice
 * and on the roles that admins grant, so a member cannot add itself.
 */
export type Audience = "admins" | { "only": Array<string> };

/**
 * Audits the ledger: recomputes every balance and reports discrepancies.
 */
export type AuditLedger = Record<symbol, never>;

/**
 * Certificate authority of the cluster.
 */
export type AuthorityView = { 
/**
 * Name that devices show.
 */
name: string, 
/**
 * Domains for which the authority may issue certificates.
 */
domains: Array<string>, 
/**
 * Time of the creation, in milliseconds since the Unix epoch.
 */
created: number, 
/**
 * SHA-256 hash of the certificate: 32 pairs of hexadecimal digits, separated by spaces.
 */
fingerprint: string, 
/**
 * Certificate in PEM.
 */
pem: string, 
/**
 * Page of this node from which a device installs the certificate.
 */
link: string, };

/**
 * Way in which Covey starts on a computer.
 */
export type AutostartState = "boot" | "login" | "needs_linger" | "off" | "off_in_app" | "off_in_package" | "unknown" | "needs_setup";

/**
 * Way in which Covey starts on one computer.
 */
export type AutostartView = { node: string, state: AutostartState, };

/**
 * Availability of agents between two times.
 */
export type AvailabilityReport = { from: number, to: number, agents: Array<AgentAvailability>, };

/**
 * Time that an agent spent in each state.
 */
export type AvailabilityTotals = { up_ms: number, down_ms: number, 
/**
 * Time for which the agent was stopped on purpose, including the time it took to start again.
 */
stopped_ms: number, 
/**
 * Observed by no computer.
 */
unknown_ms: number, };

/**
 * Mount of an agent that no snapshot includes.
 */
export type BackupMount = { 
/**
 * Name of the agent's specification.
 */
agent: string, 
/**
 * Absolute path, or name of a volume.
 */
source: string, };

/**
 * Changes of [`BackupOptions`]. Omitted fields keep their values.
 */
export type BackupOptionChanges = { 
/**
 * Time of day, as `HH:MM`.
 */
time?: string, 
/**
 * Name of the time zone in the IANA database; at first, the zone of this computer.
 */
zone?: string, retention?: BackupRetention, 
/**
 * All chosen mounts, out of [`BackupView::mount_choices`].
 */
mounts?: Array<BackupMount>, };

/**
 * Choices of the user about the nightly backup.
 */
export type BackupOptions = { 
/**
 * Time of day, as `HH:MM`.
 */
time: string, 
/**
 * Name of the time zone in the IANA database.
 */
zone: string, retention: BackupRetention, 
/**
 * Mounts without snapshots that are backed up too. They are read while their agent runs.
 */
mounts: Array<BackupMount>, };

/**
 * Outcome of a backup or a check.
 */
export type BackupOutcome = "complete" | "partial" | "failed" | "interrupted" | "cancelled" | "damaged";

/**
 * Progress of a backup or a check.
 */
export type BackupProgress = { 
/**
 * Admin that does the work.
 */
node: string, started: number, step: BackupStep, 
/**
 * Agent that is being backed up.
 */
agent: string | null, agents_done: number, agents_total: number, 
/**
 * Files handled so far, including unchanged ones.
 */
files: number, 
/**
 * Bytes handled so far, including those of unchanged files.
 */
bytes: number, 
/**
 * Bytes written to the target so far.
 */
uploaded_bytes: number, 
/**
 * Lock of another program that holds up the step, as a phrase with the longest wait.
 */
awaited_lock: string | null, };

/**
 * Backup or check that has ended.
 */
export type BackupResult = { 
/**
 * Admin that did the work.
 */
node: string, started: number, ended: number, outcome: BackupOutcome, 
/**
 * Cause and remedy; `None` if the work is complete or was cancelled.
 */
error: string | null, };

/**
 * Numbers of days, weeks and months of which the last backup is kept.
 */
export type BackupRetention = { daily: number, weekly: number, monthly: number, };

/**
 * Step of a backup or a check.
 */
export type BackupStep = "connecting" | "agents" | "cluster" | "pruning" | "checking";

/**
 * Address of a restic repository, with the credentials of its storage. Debug output shows only
 * the address.
 */
export type BackupTarget = { 
/**
 * Address in restic's notation.
 */
repository: string, 
/**
 * For SFTP: password of the user.
 */
ssh_password?: string, 
/**
 * For SFTP: text of a private key file, or the short form from the recovery sheet.
 */
ssh_key?: string, 
/**
 * For SFTP: fingerprint of the server, `SHA256:…`. Set-up pins it if it is not given.
 */
host_key?: string, 
/**
 * For S3: id of the access key.
 */
access_key_id?: string, 
/**
 * For S3: secret of the access key.
 */
secret_access_key?: string, 
/**
 * For S3: region of the bucket. Set-up finds it if it is not given.
 */
region?: string, 
/**
 * For rclone: the remote's part of `rclone.conf`. Set-up copies it if it is not given.
 */
rclone_config?: string, };

/**
 * State of the cluster's backup.
 */
export type BackupView = { 
/**
 * Address of the repository, without credentials; `None` while backups are off.
 */
repository: string | null, 
/**
 * Address that was used until backups were turned off. Covey can still open it.
 */
former_repository: string | null, 
/**
 * Name of the computer on which the repository was found last, if it is a folder.
 */
computer: string | null, 
/**
 * Options in effect; the defaults before the first set-up.
 */
options: BackupOptions, 
/**
 * Sentences that state what is backed up and what is left out.
 */
summary: string, 
/**
 * `true` if every agent has a recent, complete backup, and no damage is known. Mounts that
 * were not chosen do not count.
 */
is_healthy: boolean, 
/**
 * Backup or check that is running.
 */
progress: BackupProgress | null, 
/**
 * Latest backup that has ended.
 */
last_run: BackupResult | null, 
/**
 * Latest check that has ended.
 */
last_check: BackupResult | null, 
/**
 * Start of the latest complete backup.
 */
last_complete: number | null, 
/**
 * Time of the next backup or retry.
 */
next_run: number | null, 
/**
 * Size of the repository, in bytes.
 */
stored_bytes: number | null, 
/**
 * Agents with files. The others need only their specification, which every backup includes.
 */
agents: Array<AgentBackupView>, 
/**
 * Mounts that can be chosen in [`BackupOptions::mounts`], including the chosen ones.
 */
mount_choices: Array<BackupMount>, 
/**
 * Weaknesses of the set-up, as sentences.
 */
warnings: Array<string>, };

/**
 * Overview of how tasks are distributed over queues and agents.
 */
export type BalancerView = { 
/**
 * Default selection strategy.
 */
strategy: StrategyKind, 
/**
 * Maximum number of tasks in flight at one agent, by the settings of this node.
 */
max_in_flight: number, 
/**
 * Queues with open tasks or their own strategy.
 */
queues: Array<QueueView>, agents: Array<AgentLoadView>, strategies: Array<StrategyView>, };

/**
 * Reason why a round was broken.
 */
export type BarrierBreak = "timed_out" | "left" | "node_lost" | "interrupted";

/**
 * Outcome of one *round* of a barrier, in which its parties wait for each other.
 */
export type BarrierOutcome = "opened" | { "broken": { 
/**
 * Party or admin that broke the barrier.
 */
by: LeaseHolder, cause: BarrierBreak, } };

/**
 * Outcome of a wait at a barrier.
 */
export type BarrierPassed = { 
/**
 * Round of the barrier; rounds increase.
 */
round: number, 
/**
 * `opened`, or the reason of the break.
 */
outcome: BarrierOutcome, };

/**
 * State of a barrier.
 */
export type BarrierView = { name: string, 
/**
 * Number of parties required to open.
 */
parties: number, 
/**
 * Current round; 0 while no party waits.
 */
round: number, 
/**
 * Waiting parties.
 */
arrived: Array<LeaseHolder>, 
/**
 * Outcome of the last round, if it is kept.
 */
last: BarrierOutcome | null, };

/**
 * Position of an event in a batch.
 */
export type BatchPosition = { 
/**
 * Number of preceding events.
 */
index: number, 
/**
 * Size of the batch.
 */
size: number, };

/**
 * Places a bid that everyone can see.
 */
export type BidInAuction = { auction: number, amount: Credits, 
/**
 * Agent to bid for, which this node must have started and must be running; default: the
 * caller.
 */
agent?: string, 
/**
 * Idempotency key: a repeated request returns the first response.
 */
key?: string, };

/**
 * Amount and nonce from which the commitment of a sealed bid was computed.
 */
export type BidOpening = { amount: Credits, 
/**
 * Nonce of the commitment, 64 hexadecimal digits.
 */
nonce: string, };

/**
 * Bid, for display.
 */
export type BidRow = { 
/**
 * Position in the order of bids, from 1.
 */
position: number, bidder: Account, 
/**
 * Amount; `None` until the end of the reveal phase.
 */
amount: Credits | null, 
/**
 * Time between the opening and the bid, in milliseconds.
 */
after_ms: number, state: BidState, };

/**
 * State of a bid.
 */
export type BidState = "leads" | "outbid" | "won" | "sealed" | "revealed" | "below_reserve" | "forfeited" | "returned";

/**
 * Accepted bid.
 */
export type BidTaken = { outcome: OfferTaken, };

/**
 * Transport protocol of a published port.
 */
export type BindingProtocol = "tcp" | "udp" | "sctp";

/**
 * Breaks a round of a barrier for all waiting parties.
 */
export type BreakBarrier = { barrier: string, 
/**
 * Round to break; later rounds are unaffected.
 */
round: number, };

/**
 * State of a circuit breaker.
 */
export type BreakerPhase = { "phase": "closed" } | { "phase": "open", 
/**
 * Node whose failed calls opened the breaker.
 */
by: string, 
/**
 * Time since the opening, in milliseconds.
 */
elapsed_ms: number, 
/**
 * Time until the first probe, in milliseconds.
 */
retry_ms: number, } | { "phase": "half_open", 
/**
 * Node whose failed calls opened the breaker.
 */
by: string, 
/**
 * Time since the opening, in milliseconds.
 */
elapsed_ms: number, };

/**
 * New state of a circuit breaker.
 */
export type BreakerTransition = "opened" | "half_open" | "closed" | "reset";

/**
 * Sends a message to many agents at once: either to `names` or by `capabilities`.
 */
export type Broadcast = { 
/**
 * Names of the agents, at most 10,000.
 */
names?: Array<string>, 
/**
 * Capabilities: selects the agents that have all of them.
 */
capabilities?: Array<string>, method: string, 
/**
 * Parameters of the method.
 */
params: unknown, 
/**
 * Timeout for all replies, in milliseconds: default `calls.timeout`, at most 600,000.
 */
timeout_ms?: number, 
/**
 * Name under which the calls are counted for rate limits; default `operator`.
 */
session?: string, 
/**
 * Sends notifications, which have no reply; default `false`.
 */
notice?: boolean, 
/**
 * Idempotency key of the message to each agent, as in `agent.call`.
 */
key?: string, };

/**
 * Calendar period in UTC after which a budget is full again.
 */
export type BudgetPeriod = "day" | "month";

/**
 * Built-in agents.
 */
export type Builtin = "echo" | "counter" | "ticker" | "bidder" | "delegate";

/**
 * Calls an agent and waits for the reply.
 */
export type CallAgent = { name: string, method: string, 
/**
 * Parameters of the method.
 */
params: unknown, 
/**
 * Timeout in milliseconds: default `calls.timeout`, at most 600,000.
 */
timeout_ms?: number, 
/**
 * Name under which the call is counted for rate limits; default `operator`.
 */
session?: string, 
/**
 * Idempotency key, at most 64 bytes: the node of the agent remembers the reply for ten
 * minutes, so that a retry does not repeat the call.
 */
key?: string, 
/**
 * Repeats the call under the same key, until its timeout, if the agent exits or its computer
 * is lost. Without `key`, the node makes one.
 */
retry?: boolean, 
/**
 * W3C trace context. By default, an agent continues the trace of the call that it is handling.
 */
traceparent?: string, };

/**
 * Reply of an agent.
 */
export type CallAnswer = { 
/**
 * Result of the method.
 */
value: unknown, node: string, 
/**
 * Round-trip time in microseconds.
 */
duration_us: number, };

/**
 * Calls of one caller to one agent.
 */
export type CallEdge = { from: CallSource, to: string, stats: CallStats, 
/**
 * Beginning of the latest error's text.
 */
last_error: string | null, };

/**
 * Calls to agents, over all computers.
 */
export type CallGraph = { 
/**
 * One edge for each caller and called agent, sorted by both.
 */
edges: Array<CallEdge>, 
/**
 * Agents and replicas at the ends of the edges, sorted by name.
 */
agents: Array<CallGraphAgent>, 
/**
 * All members.
 */
computers: Array<CountingComputer>, 
/**
 * Calls that are missing from the totals, because a computer had too many edges.
 */
unlisted_calls: number, };

/**
 * Agent that calls or is called.
 */
export type CallGraphAgent = { name: string, 
/**
 * `false` for a called name that no agent has.
 */
exists: boolean, 
/**
 * Current node.
 */
node: string | null, replica_of: string | null, 
/**
 * Calls from all callers.
 */
received: CallStats, 
/**
 * Estimated part of the mean response time in which the agent did not wait for other agents or
 * for locks; `None` until its current instance was called.
 */
own_us: number | null, };

/**
 * Handle of a submitted call.
 */
export type CallHandle = { 
/**
 * Handle for `agent.result`: valid on this node only, until ten minutes after the call ended.
 */
handle: string, };

/**
 * Caller in the graph.
 */
export type CallSource = { "kind": "agent", name: string, } | { "kind": "jobs", node: string, } | { "kind": "client", node: string, };

/**
 * State of a submitted call: `answer` or `error` is set once the call has ended.
 */
export type CallState = { 
/**
 * `true` until the call has ended.
 */
pending: boolean, 
/**
 * Reply of the agent.
 */
answer?: CallAnswer, 
/**
 * Reason for the missing reply.
 */
error?: ApiError, };

/**
 * Calls as their callers saw them. Notifications, topic messages and tasks count as calls.
 */
export type CallStats = { 
/**
 * Ended calls, errors included.
 */
calls: number, 
/**
 * Failed calls, timeouts included.
 */
errors: number, 
/**
 * Calls whose agent did not answer, or did not become reachable, in time.
 */
timeouts: number, 
/**
 * Rate over the last ten seconds.
 */
calls_per_s: number, 
/**
 * Rate over the last ten seconds.
 */
errors_per_s: number, 
/**
 * Mean response time in the last minute that had calls; `None` if no call that expects a
 * response has reached the agent and ended.
 */
mean_us: number | null, 
/**
 * Longest response time in the same period.
 */
max_us: number | null, 
/**
 * Calls in progress.
 */
pending: number, 
/**
 * Age of the oldest call in progress.
 */
oldest_pending_ms: number | null, 
/**
 * Time since the last call ended.
 */
idle_ms: number | null, };

/**
 * Cancels an auction without a sale, before sealed bids are revealed. Only the seller may do this.
 */
export type CancelAuction = { auction: number, 
/**
 * Reason for display, at most 256 bytes.
 */
reason?: string, };

/**
 * Cancels the running backup or check.
 */
export type CancelBackup = Record<symbol, never>;

/**
 * Cancels the queued and running jobs of a map, and starts no further jobs.
 */
export type CancelMap = { 
/**
 * Id of the map.
 */
map: number, };

/**
 * Cancels the running transfer from a backup.
 */
export type CancelRestore = Record<symbol, never>;

/**
 * Cancels a session, which then has no result.
 */
export type CancelSession = { session: number, 
/**
 * Reason for waiting clients, at most 256 bytes.
 */
reason?: string, };

/**
 * Cancels the initial copy of a stack's data, and the adoption or update that it is part of.
 */
export type CancelStackCopy = { name: string, };

/**
 * Cancels tasks of this node; with the role `admin`, also tasks of other nodes.
 */
export type CancelTasks = { 
/**
 * Task numbers, at most 1,000.
 */
tasks: Array<number>, };

/**
 * Stops the running steps of a workflow, then undoes all effects.
 */
export type CancelWorkflow = { name: string, };

/**
 * Node as a candidate for an agent.
 */
export type CandidateView = { node: string, name: string, 
/**
 * Score of the node, where the highest wins; `None` for an excluded node. Depending on the
 * agent's strategy, it is a hash, the idle percent of a CPU, or the agent's share of the node.
 */
score: number | null, 
/**
 * Price of the node if the agent is placed by auction; the lowest wins. It includes a
 * surcharge for the agents that were placed there since the node published its price.
 */
ask: NodeAsk | null, 
/**
 * Number of other replicas of the agent in the same location. A node with fewer of them wins
 * regardless of the score.
 */
colocated_replicas: number, 
/**
 * Violated constraints, as sentences.
 */
excluded: Array<string>, 
/**
 * `true` if the node hosts the agent.
 */
hosts: boolean, 
/**
 * Terms of the score, as phrases.
 */
terms: Array<string>, };

/**
 * Collects credits that were set aside for the caller; the rest goes back to the payer.
 */
export type CaptureHold = { hold: number, 
/**
 * Number of credits; default: the whole hold.
 */
amount?: Credits, 
/**
 * Idempotency key: a repeated request returns the first response.
 */
key?: string, };

/**
 * Kind of a change.
 */
export type ChangeKind = { "kind": "registered", owner: ClaimView, } | { "kind": "updated", owner: ClaimView, } | { "kind": "removed", owner: ClaimView, } | { "kind": "conflict", winner: ClaimView, loser: ClaimView, reason: Precedence, } | { "kind": "joined", member: MemberView, } | { "kind": "left", member: MemberView, } | { "kind": "gap", missed: number, };

/**
 * Changes settings for all nodes or for one node, all or none.
 */
export type ChangeSettings = { 
/**
 * Changes: at most 100, and one for each setting and target.
 */
changes: Array<SettingChange>, 
/**
 * Expected version of the settings for compare-and-set; default: any version.
 */
expected?: number, 
/**
 * Queues the change at this node for up to ten minutes if there is no quorum; default `false`.
 */
queue?: boolean, 
/**
 * Idempotency key: a repeated request returns the first response.
 */
key?: string, };

/**
 * Change of a name or of the members of a group.
 */
export type ChangeView = { 
/**
 * Sequence number, from 1 and without gaps; it restarts with the node.
 */
seq: number, 
/**
 * Name or group that changed; `None` for a gap.
 */
name: string | null, change: ChangeKind, };

/**
 * Message of a chat.
 */
export type ChatMessage = { 
/**
 * `system`, `user` or `assistant`.
 */
role: string, content: string, };

/**
 * Sends a chat to a model, and waits for the whole response.
 */
export type ChatWithModel = { model: string, 
/**
 * Messages of the chat, the oldest first.
 */
messages: Array<ChatMessage>, };

/**
 * Looks for newer images of an agent now, without a pull.
 */
export type CheckAgentImages = { 
/**
 * Name of the agent, or of one of its replicas.
 */
name: string, };

/**
 * Starts a check of the repository.
 */
export type CheckBackup = { 
/**
 * `true` to read all data, instead of the part whose turn it is.
 */
all?: boolean, };

/**
 * Looks up the wildcard record of the domain; takes up to eight seconds.
 */
export type CheckDomain = Record<symbol, never>;

/**
 * Verifies every stored event and reports corrupt ones.
 */
export type CheckEvents = Record<symbol, never>;

/**
 * Kind of a check.
 */
export type CheckKind = "interface" | "multicast" | "port" | "firewall" | "one_way" | "members" | "other_cluster" | "version" | "clock" | "identity" | "settings" | "source" | "backup" | "address_helper" | "address_holder" | "address_stand_in" | "certificate" | "web_port" | "dns_record" | "services" | "engine";

/**
 * Result of a check.
 */
export type CheckView = { kind: CheckKind, verdict: Verdict, 
/**
 * Summary in a few words.
 */
title: string, 
/**
 * Observations, one sentence each.
 */
evidence: Array<string>, 
/**
 * Suggested action, if any.
 */
fix: string | null, };

/**
 * Claim in a change.
 */
export type ClaimView = { 
/**
 * Node that made the claim.
 */
node: string, 
/**
 * Epoch of the agent of this name; "0" for a name without an agent.
 */
epoch: string, 
/**
 * Revision of the metadata.
 */
revision: number, metadata: { [key in string]: string | string[] }, };

/**
 * Returns an import plan with a class assigned to each mount. Changes nothing in the cluster.
 */
export type ClassifyImport = { plan: ImportPlan, };

/**
 * Removes every name and agent of a namespace, on every node.
 */
export type CleanNamespace = { namespace: string, };

/**
 * Ends the bidding before the deadline; sealed bids are then revealed. Only the seller may do
 * this.
 */
export type CloseAuction = { auction: number, };

/**
 * Ends a command, if it still runs.
 */
export type CloseExec = { id: string, };

/**
 * File that describes a cluster.
 */
export type ClusterFile = { 
/**
 * Compose file in YAML.
 */
text: string, 
/**
 * Sentences that say what the file lacks, such as data. They are also comments in `text`.
 */
omissions: Array<string>, 
/**
 * Warnings that the file may contain passwords. They are comments in `text` too.
 */
warnings: Array<string>, };

/**
 * Entry of the command table, which the command palette, permissions and documentation read.
 */
export type CommandEntry = { 
/**
 * Wire name.
 */
name: string, 
/**
 * Least role that may execute the command.
 */
role: Role, 
/**
 * Confirmation that a person must give.
 */
tier: ConfirmationLevel, 
/**
 * Title of a few words.
 */
title: string, 
/**
 * Description of one sentence.
 */
description: string, 
/**
 * Search terms besides the title.
 */
keywords: Array<string>, };

/**
 * Reply of the command that another computer has run.
 */
export type CommandReply = { reply: unknown, };

/**
 * Places a sealed bid. Other nodes learn only the commitment until the bid is revealed.
 */
export type CommitBid = { auction: number, 
/**
 * Commitment, 64 hexadecimal digits.
 */
commitment: string, 
/**
 * Amount and nonce of the bid. If given, this node keeps them secret and reveals them when
 * due.
 */
opening?: BidOpening, 
/**
 * Idempotency key: a repeated request returns the first response.
 */
key?: string, };

/**
 * Compares a plan with the cluster, and changes nothing.
 */
export type CompareImport = { plan: ImportPlan, };

/**
 * Compares a stack's original files with its compose text. They must be on this computer, or on one
 * that the caller manages.
 */
export type CompareStackFile = { name: string, };

/**
 * Compares the compose texts of two kept versions of a stack.
 */
export type CompareStackVersions = { name: string, from: number, 
/**
 * Version to compare with; default: the version in effect.
 */
to?: number, };

/**
 * Circumstances in which `docker compose up` starts a released stack as Covey has run it.
 */
export type ComposeLaunch = { 
/**
 * Working folder.
 */
folder: string, 
/**
 * Arguments before `up`.
 */
options: Array<string>, 
/**
 * Value of `HOME`, to which `~` in the compose file refers.
 */
home: string | null, 
/**
 * Socket of the container engine.
 */
engine: string, };

/**
 * Containers of a member that has replied. A member without a container engine has none.
 */
export type ComputerContainers = { node: string, 
/**
 * Groups that run, by falling memory, followed by the stopped ones.
 */
groups: Array<ContainerGroup>, 
/**
 * Number of further groups.
 */
omitted: number, };

/**
 * Load of one member.
 */
export type ComputerLoad = { node: string, name: string, 
/**
 * `true` if the member itself replied.
 */
answered: boolean, 
/**
 * If the values come from another member's copy of the history, the time at which it ends.
 */
copy_until: number | null, 
/**
 * Series of CPU, GPU, memory, disk, network and temperature; only those with a measurement.
 */
series: Array<SeriesView>, 
/**
 * Disks that agents use, other than the one that holds Covey's data folder.
 */
disks: Array<DiskLoad>, 
/**
 * Workloads with the most CPU time or memory, ordered by CPU time.
 */
workloads: Array<Workload>, };

/**
 * Sandbox for a program. By default, the program can read only the installed software, and write
 * only to its own folders. The two lists grant access to more, as absolute paths.
 */
export type Confinement = { 
/**
 * Paths that the program may read and execute.
 */
read: Array<string>, 
/**
 * Paths that the program may also change.
 */
write: Array<string>, };

/**
 * Accepts an offer to join a cluster, by confirming that both nodes show the same code.
 */
export type ConfirmCode = Record<symbol, never>;

/**
 * Starts the restored agents that ran before, and turns on everything else.
 */
export type ConfirmRestore = Record<symbol, never>;

/**
 * Confirmation that a command requires of a person.
 */
export type ConfirmationLevel = "read" | "t0" | "t1" | "t2" | "t3";

/**
 * Release of one stack, as a person has confirmed it.
 */
export type ConfirmedRelease = { name: string, 
/**
 * The `diffs` of its preview. The stack is not released if they have changed since.
 */
diffs: Array<FileDiff>, };

/**
 * One of several concurrent writes.
 */
export type ConflictView = { value: string, 
/**
 * Node whose user wrote the value.
 */
by: string, 
/**
 * Time of the write, by the hybrid clock of that node.
 */
at: number, };

/**
 * Compose project or single container that Covey does not run.
 */
export type ContainerGroup = { name: string, 
/**
 * `true` for a Compose project.
 */
is_stack: boolean, 
/**
 * Number of containers, stopped ones included.
 */
containers: number, 
/**
 * Number of containers that run.
 */
running: number, 
/**
 * Percent of all CPUs; `None` if stopped or not measured.
 */
cpu_percent: number | null, 
/**
 * Memory in bytes; `None` if stopped or not measured.
 */
memory_bytes: number | null, };

/**
 * Starts several agents that are waiting for unreachable data, each from its best snapshot.
 */
export type ContinueAnyway = { 
/**
 * Names of the agents. Those that no longer wait are skipped.
 */
names: Array<string>, };

/**
 * Error of a coordination command; nothing changed. For replicated state, every node returns the
 * same error.
 */
export type CoordinationError = { "held": { lock: LockKey, 
/**
 * Current holder, or one of several.
 */
holder: LeaseHolder, } } | { "fenced": { lock: LockKey, token: number, } } | { "not_holder": { lock: LockKey, holder: LeaseHolder, } } | { "queue_full": { lock: LockKey, 
/**
 * Maximum length of the queue.
 */
capacity: number, } } | { "lease_duration": { 
/**
 * Minimum duration.
 */
min_ms: number, 
/**
 * Maximum duration.
 */
max_ms: number, } } | { "permits": { lock: LockKey, 
/**
 * Number of permits of the semaphore, or the maximum.
 */
permits: number, } } | { "parties": { barrier: string, 
/**
 * Number of parties of the barrier, or the maximum.
 */
parties: number, } } | { "round_ended": { barrier: string, round: number, } } | { "overflow": { counter: string, } } | { "version_conflict": { variable: string, 
/**
 * Current version; 0: the variable does not exist.
 */
version: number, } } | { "invalid_value": { variable: string, } } | "invalid_terms" | { "not_writer": { variable: string, } } | "nested_fence" | { "too_large": { bytes: number, 
/**
 * Maximum size of a value.
 */
capacity: number, } } | { "out_of_space": { 
/**
 * Maximum total size in bytes.
 */
capacity: number, } } | { "full": { 
/**
 * Maximum number of entries.
 */
capacity: number, } } | { "other_scope": { name: string, 
/**
 * Scope in which the name is in use.
 */
scope: ReplicationScope, } } | { "ambiguous": { name: string, } } | { "requires_consensus": { 
/**
 * Requested operation.
 */
what: string, scope: ReplicationScope, } } | { "node_only": { lock: LockKey, } };

/**
 * Coordination state as applied by this node; may be stale.
 */
export type CoordinationView = { 
/**
 * Raft group; `None` while this node opens its store, or if the store is unusable.
 */
group: GroupView | null, 
/**
 * Revision of the cluster state that the lists below were read from.
 */
index: number, 
/**
 * Held locks, elections, semaphores and leases of nodes, at most [`Primitives::MAX_LISTED`].
 */
locks: Array<LockView>, 
/**
 * Barriers, same limit.
 */
barriers: Array<BarrierView>, 
/**
 * Counters, same limit.
 */
counters: Array<CounterView>, 
/**
 * Variables without their values, same limit.
 */
variables: Array<VariableRow>, 
/**
 * Decisions, same limit.
 */
decisions: Array<DecisionView>, 
/**
 * Leased names in the namespaces that use Raft, same limit.
 */
names: Array<NameLeaseView>, };

/**
 * Cordons or uncordons a node.
 */
export type CordonNode = { node: string, 
/**
 * `true` stops placement of agents on the node; `false` permits placement again and ends a
 * drain.
 */
on: boolean, };

/**
 * Purpose of a payment.
 */
export type CostPurpose = { "kind": "task" } | { "kind": "auction" } | { "kind": "transfer" };

/**
 * Credits that an account paid and received for one purpose.
 */
export type CostView = { account: Account, purpose: CostPurpose, paid: Credits, received: Credits, };

/**
 * Counts the names that match a filter.
 */
export type CountNames = { 
/**
 * Terms that a name must match; default: all names.
 */
terms?: Array<NameTerm>, };

/**
 * New value of a counter.
 */
export type Counted = { 
/**
 * Value in decimal digits, because JavaScript numbers cannot represent every value.
 */
value: string, };

/**
 * Result of reading a counter.
 */
export type CounterRead = { found: CounterView, 
/**
 * Log index of the read; `null` for scope `global`, where the value comes from this node's
 * replica.
 */
index: number | null, };

/**
 * State of a counter.
 */
export type CounterView = { name: string, scope: ReplicationScope, 
/**
 * Current value in decimal, since it may exceed the range of a JavaScript number.
 */
value: string, 
/**
 * Revision of the last change; in scope `global`, the number of known changes.
 */
version: number, };

/**
 * Member, which counts the calls that are made on it.
 */
export type CountingComputer = { node: string, 
/**
 * Start of its totals; `None` if it did not answer, so that its calls are missing.
 */
since: number | null, };

/**
 * Opens an auction; the seller is this node's user or the requesting agent.
 */
export type CreateAuction = { 
/**
 * Name of the kind, as listed by `auction.kinds`.
 */
kind: string, 
/**
 * Description of what is being sold, at most 256 bytes.
 */
lot: string, 
/**
 * Duration of the bidding, in milliseconds.
 */
duration_ms: number, 
/**
 * Options of the kind by name; missing options have their defaults.
 */
options?: { [key in string]: number }, 
/**
 * Capability that bidding agents must have.
 */
capability?: string, 
/**
 * Eligible bidders; default: all accounts.
 */
bidders?: Array<Account>, 
/**
 * Makes every node ask its eligible agents for bids; default `false`.
 */
solicit?: boolean, 
/**
 * Idempotency key: a repeated request returns the first response.
 */
key?: string, };

/**
 * Creates the certificate authority of the cluster.
 */
export type CreateAuthority = { 
/**
 * Domains that the authority covers besides `local`, `home.arpa` and `internal`; at most 16.
 */
domains: Array<string>, 
/**
 * `true` to replace the existing authority; all devices then have to install the new one.
 */
replace: boolean, };

/**
 * Hold, for display.
 */
export type CreditHoldView = { hold: number, from: Account, 
/**
 * Beneficiary; `None` for holds of auctions and tasks.
 */
to: Account | null, amount: Credits, 
/**
 * Remaining time in milliseconds; `None` for holds of auctions and tasks.
 */
remaining_ms: number | null, auction: number | null, task: number | null, };

/**
 * Amount in whole credits, from zero to [`Credits::MAX`].
 */
export type Credits = number;

/**
 * New hold.
 */
export type CreditsHeld = { hold: number, };

/**
 * Folder that an agent keeps: it stays on its node when the agent restarts, and is on the next
 * node when the agent moves or its node is lost.
 */
export type DataFolder = { 
/**
 * Seconds between snapshots while the folder is changing. The interval is stretched if taking
 * a snapshot needs more than a tenth of it.
 */
copy_every_s: number, 
/**
 * Patterns of files that are not copied, relative to the folder, such as `cache/**`.
 */
exclude: Array<string>, 
/**
 * Delay from the last message of the agent's node until another node takes over, in seconds.
 * For a stack, it is raised to 15 if lower: its containers have to stop first.
 */
takeover_after_s: number, 
/**
 * Maximum age of the changes that a takeover may lose, in seconds; raised to three snapshot
 * intervals if lower. Older changes that exist on only one computer are reported as a problem.
 */
max_loss_s: number, 
/**
 * `true` if the agent continues from any snapshot a minute after its node goes missing,
 * without waiting for a person's decision.
 */
unattended: boolean, 
/**
 * `true` for synchronous replication: the response to an HTTP request that may write is held
 * until the changed files are on a second computer.
 */
synchronous: boolean, };

/**
 * Snapshots of the data folder of an agent.
 */
export type DataHistory = { name: string, 
/**
 * `true` if an agent of this name exists, and has a data folder or a state.
 */
has_agent: boolean, 
/**
 * `true` if the data is a state. For a removed agent, only its full history tells.
 */
holds_state?: boolean, 
/**
 * Snapshots: first the newest, then the others by descending time.
 */
snapshots: Array<SnapshotView>, 
/**
 * Live members that did not reply: their snapshots may be missing.
 */
silent: Array<string>, 
/**
 * Set while the agent waits for an absent computer or for a person's decision.
 */
wait: DataWaitView | null, 
/**
 * Danger to the data, as a sentence.
 */
risk: string | null, 
/**
 * `true` while the current files cannot be saved, so that a restore has to discard changes.
 */
snapshots_fail?: boolean, };

/**
 * Changes that an agent lacks because it continued without the computer that had its data.
 *
 * The first three variants are estimates. They end at the moment at which the computer fell
 * silent, because no other member can tell whether it kept running. The other variants are
 * verdicts, which that computer gives when it is back.
 */
export type DataLoss = "unknown" | { "at_most": { seconds: number, } } | "replicated" | "conflict" | "successor_conflict" | "last_seconds" | "unacknowledged" | "nothing";

/**
 * Newest snapshot of an agent's data folder.
 */
export type DataView = { 
/**
 * Files in the content store.
 */
content: string, 
/**
 * Nodes with the snapshot, in addition to the folder on the agent's node.
 */
nodes: Array<string>, taken: number, 
/**
 * Size of the folder, in bytes.
 */
size: number, 
/**
 * Time for which the program was paused, in microseconds; `None` if it had ended.
 */
pause_us: number | null, slowdown?: SlowdownView, };

/**
 * State of an agent that does not start, because only an absent node may have its newest data.
 */
export type DataWaitView = { 
/**
 * Node for which the agent waits.
 */
primary: string, 
/**
 * Snapshot from which the agent can start without that node; `None` for an empty folder.
 */
offer: SnapshotOffer | null, 
/**
 * `true` if the agent cannot start without that node, not even with an empty folder.
 */
needs_primary: boolean, };

/**
 * Decides about an update whose new version does not answer yet.
 */
export type DecideUpdate = { name: string, decision: UpdateDecision, };

/**
 * Result of reading the answer to a question.
 */
export type DecisionRead = { 
/**
 * Final answer; `None` if the question is open.
 */
found: DecisionView | null, 
/**
 * Log index of the read.
 */
index: number, };

/**
 * Write-once decision: a question, with the first answer that was proposed for it.
 */
export type DecisionView = { question: string, 
/**
 * Settled answer.
 */
value: string, 
/**
 * Revision of the decision.
 */
version: number, 
/**
 * Node whose user proposed the answer.
 */
by: string, };

/**
 * Running demo.
 */
export type DemoStarted = { 
/**
 * Address of the demo's panel, with its access token.
 */
url: string, };

/**
 * Dependency on an agent.
 */
export type Dependency = { 
/**
 * Required agent; the dependent agent starts once the required agent runs.
 */
on: string, loss: OnLoss, };

/**
 * Releases names of this node; an error states how many of them were released.
 */
export type Deregister = { 
/**
 * Names to release, at most 1,000.
 */
names: Array<string>, };

/**
 * Releases every name of this node that matches a filter.
 */
export type DeregisterMatching = { 
/**
 * Terms that a name must match; at least one.
 */
terms: Array<NameTerm>, };

/**
 * A link that pairs a device. It is shown only this once.
 */
export type DeviceLink = { 
/**
 * Address of the panel, with the code in the fragment: `https://HOST/#pair=CODE`.
 */
link: string, 
/**
 * `true` if the device has to install the cluster's certificate first.
 */
needs_certificate: boolean, 
/**
 * End of the validity, in milliseconds since the Unix epoch.
 */
expires: number, };

/**
 * Result of a revocation.
 */
export type DeviceRevocation = { 
/**
 * Names of the admins that have not confirmed it. They may admit the device until they reach
 * a computer that knows of the revocation.
 */
unconfirmed: Array<string>, };

/**
 * Rights of a paired device. It never gets more rights than the computer that it is paired with.
 */
export type DeviceRole = "observer" | "responder" | "admin";

/**
 * Paired device, without its key.
 */
export type DeviceView = { name: string, role: DeviceRole, 
/**
 * Time of the pairing, in milliseconds since the Unix epoch.
 */
paired: number, 
/**
 * Address at which the device opens the panel.
 */
url: string, 
/**
 * Reason why the device has to be paired again; `None` if its key is valid.
 */
fault: string | null, 
/**
 * Name of the person who uses the device.
 */
person?: string, };

/**
 * Dials an address to find the node there.
 */
export type Dial = { 
/**
 * Address with port, such as `192.168.1.7:4700`, or a multiaddress.
 */
address: string, };

/**
 * Node found at an address.
 */
export type Dialled = { node: string, };

/**
 * Lists the differences between two snapshots.
 */
export type DiffData = { name: string, 
/**
 * First snapshot: `newest`, the first digits of an id, a time or an age.
 */
from: string, 
/**
 * Second snapshot; default `newest`.
 */
to?: string, 
/**
 * Maximum number of paths: default 1,000, at most [`MAX_LISTED_FILES`].
 */
limit?: number, };

/**
 * One line of a diff.
 */
export type DiffLine = { kind: DiffLineKind, text: string, };

/**
 * Whether a line is in both versions, only in the old one, or only in the new one.
 */
export type DiffLineKind = "same" | "removed" | "added";

/**
 * Compares two versions of the settings.
 */
export type DiffSettings = { 
/**
 * Base version; 0 is the state before the first version.
 */
from: number, 
/**
 * Version to compare with.
 */
to: number, };

/**
 * Deletes a conflicting snapshot, the data of a removed agent, or a snapshot that Covey keeps even
 * without room. The last kind takes all earlier snapshots along.
 */
export type DiscardData = { name: string, 
/**
 * Id of the snapshot, or its first digits.
 */
id: string, };

/**
 * Removes the agents and secrets of an unconfirmed restore.
 */
export type DiscardRestore = Record<symbol, never>;

/**
 * Methods of discovery.
 */
export type DiscoveryMethod = "mdns" | "address" | "address_book" | "same_machine" | "inbound" | "dns" | "referred";

/**
 * Space on a disk.
 */
export type DiskLoad = { mount_point: string, 
/**
 * Space in use, in percent.
 */
used: SeriesView, };

/**
 * State of a node's disk; the worst applicable one.
 */
export type DiskState = "healthy" | "filling" | "full" | "read_only" | "failing" | "damaged";

/**
 * Dismisses an open problem on all nodes: it is neither counted nor notified until it has ended.
 */
export type DismissProblem = { rule: AlertRule, subject: Subject, 
/**
 * Also dismisses the problem whenever it recurs; default `false`.
 */
always?: boolean, };

/**
 * Setting that a DNS provider needs.
 */
export type DnsFieldView = { key: string, label: string, is_secret: boolean, 
/**
 * Default value; `None` if the field is required.
 */
default: string | null, };

/**
 * Supported DNS provider.
 */
export type DnsProviderView = { id: string, name: string, 
/**
 * `true` if Covey was tried with a real server of this kind.
 */
is_tested: boolean, fields: Array<DnsFieldView>, };

/**
 * Result of all checks.
 */
export type DoctorReport = { 
/**
 * Worst verdict of all conclusive checks.
 */
verdict: Verdict, 
/**
 * Checks in the order in which a person would work through them.
 */
checks: Array<CheckView>, 
/**
 * State of each way in which this node looks for other nodes.
 */
sources: Array<SourceReport>, };

/**
 * Validity of the wildcard certificate.
 */
export type DomainCertificateView = { domain: string, issued: number, expires: number, 
/**
 * Time of the regular renewal.
 */
renews: number, };

/**
 * Result of a lookup of the A record that the user has to create.
 */
export type DomainCheck = { 
/**
 * Name of the record: `*.DOMAIN`.
 */
record: string, 
/**
 * Value that the record should have: the cluster's address.
 */
address: string | null, state: RecordState, 
/**
 * Finding and remedy, as sentences.
 */
text: string, };

/**
 * State of the latest request for a certificate.
 */
export type DomainState = "requesting" | "ready" | "failed";

/**
 * Settings of the domain and state of its certificate, without secrets.
 */
export type DomainView = { name: string, 
/**
 * Id of the DNS provider.
 */
provider: string, options: { [key in string]: string }, acme_url: string, state: DomainState, 
/**
 * Certificate in use, which may still be that of the previous domain.
 */
certificate: DomainCertificateView | null, 
/**
 * Cause of the latest failure, until an attempt succeeds.
 */
error: string | null, 
/**
 * Time at which a failed attempt is repeated.
 */
next_attempt: number | null, 
/**
 * Admins that are online and can renew the certificate.
 */
issuers: Array<string>, };

/**
 * Reason to consider a node down.
 */
export type DownCause = "refused" | "silent" | "left";

/**
 * Writes the intact files of a snapshot to a folder of this computer.
 */
export type DownloadData = { name: string, 
/**
 * `newest`, the first digits of an id, a time or an age; default `newest`.
 */
snapshot?: string, 
/**
 * File or folder in the snapshot; default: all.
 */
path?: string, 
/**
 * New or empty folder: an absolute path, or a path that begins with `~`.
 */
folder: string, };

/**
 * Writes the files of a leftover to a folder of this computer.
 */
export type DownloadLeftover = { id: string, 
/**
 * New or empty folder: an absolute path, or a path that begins with `~`.
 */
folder: string, };

/**
 * Text with which a draft begins.
 */
export type DraftBase = { "kind": "empty" } | { "kind": "stored", revision: string, } | { "kind": "file" } | { "kind": "new_home", revision: string, };

/**
 * Drains a node: hands its agents over to other nodes.
 */
export type DrainNode = { node: string, 
/**
 * Timeout of the hand-over in milliseconds; default `drains.deadline`. The remaining agents
 * are then stopped, and started elsewhere.
 */
deadline_ms?: number, 
/**
 * `true` proceeds even if data would be lost or stranded; default `false`.
 */
force?: boolean, };

/**
 * Progress of a drain.
 */
export type DrainView = { 
/**
 * Deadline; the remaining agents are then stopped and started elsewhere.
 */
deadline: number, 
/**
 * Number of agents still on the node.
 */
remaining: number, 
/**
 * Number of agents that have left the node.
 */
moved: number, 
/**
 * Agents whose last hand-off failed, with the reason; at most twenty.
 */
failed: Array<MigrationFailure>, };

/**
 * Overall state of a drill.
 */
export type DrillState = "running" | "passed" | "failed";

/**
 * Latest drill of a computer's stacks.
 */
export type DrillView = { started: number, state: DrillState, 
/**
 * Progress or outcome, as a sentence.
 */
text: string, 
/**
 * Each stack with its result so far, as a phrase. Those that have failed come first.
 */
stacks: Array<[string, string]>, };

/**
 * Changes the backup. Omitted fields keep their values.
 */
export type EditBackup = { 
/**
 * Another target, or the same address with other credentials. A former repository is left as
 * it is.
 */
target?: BackupTarget, 
/**
 * Password from now on. It replaces the current password in the repository.
 */
password?: string, options?: BackupOptionChanges, };

/**
 * Files that were edited in the original folders of a stack, and that the stack does not use yet.
 */
export type EditedFiles = { 
/**
 * First paths, as on the computer with the folders.
 */
paths: Array<string>, 
/**
 * Number of all paths.
 */
total: number, step: EditsStep, };

/**
 * Action that is needed for a stack to use its [`EditedFiles`].
 */
export type EditsStep = { "kind": "restart" } | { "kind": "send" } | { "kind": "choose", reason: string, };

/**
 * Installs the service that starts Covey on this computer. The running node is not affected.
 */
export type EnableAutostart = Record<symbol, never>;

/**
 * Ends the demo if it is running, and deletes its files.
 */
export type EndDemo = Record<symbol, never>;

/**
 * Result of checking the stored events for damage.
 */
export type EventCheck = { 
/**
 * Number of events checked.
 */
events: number, 
/**
 * Descriptions of corrupt events, at most 100; empty if all events are intact.
 */
faults: Array<string>, };

/**
 * Durability required before an event is acknowledged.
 */
export type EventClass = "local" | "replicated";

/**
 * Range of deleted events.
 */
export type EventGap = { origin: string, 
/**
 * Sequence number of the first deleted event.
 */
from: number, 
/**
 * Sequence number of the last deleted event.
 */
to: number, };

/**
 * Content of an event.
 */
export type EventKind = { "kind": "node_started", version: string, } | { "kind": "node_renamed", old: string, new: string, } | { "kind": "programs_allowed", cluster: boolean, 
/**
 * `true` if programs of other nodes must be confined, or containers.
 */
confined?: boolean, } | { "kind": "labels_set", labels: Array<string>, } | { "kind": "member_admitted", node: string, name: string, role: Role, } | { "kind": "member_revoked", node: string, } | { "kind": "role_changed", node: string, role: Role, } | { "kind": "member_up", node: string, } | { "kind": "member_suspected", node: string, } | { "kind": "member_down", node: string, cause: DownCause, } | { "kind": "member_left", node: string, } | { "kind": "member_sleeping", node: string, } | { "kind": "join_requested", node: string, name: string, code: string, } | { "kind": "join_refused", node: string, } | { "kind": "invite_created", role: Role, } | { "kind": "agent_start_requested", name: string, } | { "kind": "agent_stop_requested", name: string, } | { "kind": "agent_restart_requested", name: string, } | { "kind": "agent_move_requested", name: string, to: string, } | { "kind": "agent_removed", name: string, } | { "kind": "agent_placed", name: string, reason: PlacementReason, } | { "kind": "agent_started", name: string, } | { "kind": "agent_exited", name: string, reason: ExitReason, next: AgentPhase, } | { "kind": "agent_handed_over", name: string, to: string, } | { "kind": "hand_over_failed", name: string, to: string, reason: string, } | { "kind": "state_restored", name: string, snapshot_node: string, } | { "kind": "state_lost", name: string, snapshot_node: string, } | { "kind": "node_cordoned", node: string, cordoned: boolean, } | { "kind": "drain_requested", node: string, until: number, } | { "kind": "drained", moved: number, } | { "kind": "rebalance_set", phase: PlanPhase, moves: number, } | { "kind": "claim_lost", name: string, winner: string, reason: Precedence, lost: { [key in string]: string | string[] }, won: { [key in string]: string | string[] }, } | { "kind": "namespace_set", namespace: string, backend: NameBackend, } | { "kind": "namespace_cleaned", namespace: string, } | { "kind": "clock_ahead", node: string, } | { "kind": "reported" } & AppEvent | { "kind": "setting_changed", key: string, layer: SettingLayer, node: string | null, old: string | null, new: string | null, version: number | null, } | { "kind": "settings_queued", change: string, } | { "kind": "settings_dropped", change: string, reason: string, } | { "kind": "store_quarantined", path: string, } | { "kind": "group_recovered", revision: number, } | { "kind": "lease_granted", lock: LockKey, holder: LeaseHolder, token: number, } | { "kind": "lease_ended", lock: LockKey, holder: LeaseHolder, token: number, reason: ReleaseReason, } | { "kind": "barrier_ended", barrier: string, round: number, parties: number, outcome: BarrierOutcome, } | { "kind": "counter_created", counter: string, } | { "kind": "counter_removed", counter: string, value: string, } | { "kind": "variable_changed", variable: string, old: Excerpt | null, new: Excerpt | null, old_version: number, version: number, } | { "kind": "question_settled", question: string, answer: Excerpt, } | { "kind": "question_reopened", question: string, answer: Excerpt, } | { "kind": "changes_omitted", name: string | null, count: number | null, } | { "kind": "events_lost", from: number, to: number, } | { "kind": "cluster_entered", from: string, agents: number, } | { "kind": "breaker_changed", name: string, to: BreakerTransition, } | { "kind": "rate_reset", operation: string, actor: string | null, } | { "kind": "counter_changed", counter: string, by: number, value: string, } | { "kind": "variable_written", variable: string, scope: ReplicationScope, old: Excerpt | null, new: Excerpt | null, removed: boolean, } | { "kind": "events_omitted", name: string | null, count: number | null, } | { "kind": "agent_conflicted", name: string, } | { "kind": "credits_issued", to: Account, amount: Credits, } | { "kind": "auction_opened", auction: number, auction_kind: string, lot: Excerpt, seller: Account, } | { "kind": "auction_closed", auction: number, auction_kind: string, lot: Excerpt, seller: Account, winner: Account | null, price: Credits | null, } | { "kind": "auction_cancelled", auction: number, auction_kind: string, lot: Excerpt, reason: Excerpt, } | { "kind": "session_started", session: number, protocol: string, participants: number, subject: Excerpt, } | { "kind": "session_ended", session: number, protocol: string, outcome: SessionOutcome, summary: Excerpt, } | { "kind": "problem_opened", rule: AlertRule, subject: Subject, severity: AlertSeverity, text: Excerpt, episode: number, } | { "kind": "problem_ended", rule: AlertRule, subject: Subject, text: Excerpt, episode: number, } | { "kind": "problem_dismissed", subject: Subject, text: Excerpt, } | { "kind": "problem_restored", subject: Subject, text: Excerpt, } | { "kind": "secret_set", name: string, } | { "kind": "secret_removed", name: string, } | { "kind": "secret_shared", name: string, } | { "kind": "backup_configured", repository: string, } | { "kind": "backup_turned_off" } | { "kind": "backup_ended", outcome: BackupOutcome, } | { "kind": "backup_checked", outcome: BackupOutcome, } | { "kind": "backups_forgotten", name: string, } | { "kind": "schedule_failed", schedule: string, planned: number, task: number | null, reason: Excerpt, } | { "kind": "schedule_missed", schedule: string, planned: number, count: number, } | { "kind": "data_restored", name: string, node: string, current_at: number, loss: DataLoss, } | { "kind": "data_conflicted", name: string, snapshot: string, } | { "kind": "placement_frozen", frozen: boolean, } | { "kind": "person_asked", question: number, text: Excerpt, agent: string | null, } | { "kind": "person_answered", question: number, answer: Excerpt | null, in_time: boolean, 
/**
 * Node of the person who answered.
 */
by?: string, 
/**
 * Paired device on which that person answered.
 */
device?: string, } | { "kind": "workflow_done", workflow: string, } | { "kind": "workflow_failed", workflow: string, reason: Excerpt, } | { "kind": "data_history_shed", name: string, count: number, } | { "kind": "data_discarded", name: string, snapshot: string, } | { "kind": "data_loss_accepted", name: string, node: string, } | { "kind": "agent_moved", name: string, from: string, to: string, cause: MoveCause, downtime_ms: number | null, } | { "kind": "assistant_called", client: string, agent: string | null, tool: Excerpt, outcome: AssistantOutcome, } | { "kind": "agent_update_requested", name: string, } | { "kind": "agent_updated", name: string, } | { "kind": "agent_update_failed", name: string, reason: Excerpt, } | { "kind": "data_replaced", name: string, by: string, restored: boolean, } | { "kind": "data_operation_failed", name: string, reason: Excerpt, } | { "kind": "leftovers_evicted", count: number, } | { "kind": "device_paired", device: string, role: string, } | { "kind": "device_revoked", device: string, } | { "kind": "device_requested", device: string, action: string, target: Excerpt | null, } | { "kind": "domain_set", domain: string, } | { "kind": "domain_removed", domain: string, } | { "kind": "domain_certified", domain: string, } | { "kind": "address_set", ip: string, stack: string | null, } | { "kind": "address_removed", ip: string, stack: string | null, } | { "kind": "address_raised", ip: string, stack: string | null, } | { "kind": "internet_opened", name: string, } | { "kind": "internet_closed", name: string, } | { "kind": "data_compared", name: string, loss: DataLoss, } | { "kind": "management_allowed", on: boolean, } | { "kind": "admin_requested", node: string, action: string, target: Excerpt | null, };

/**
 * Replication lag of a member.
 */
export type EventLag = { node: string, 
/**
 * Number of this node's events not yet acknowledged as stored.
 */
events: number, };

/**
 * Order of events.
 */
export type EventOrder = "newest" | "oldest";

/**
 * Statistics of the events of a node.
 */
export type EventOrigin = { node: string, 
/**
 * Sequence number of the first stored event; `last + 1` if there are none.
 */
first: number, 
/**
 * Sequence number of the last event.
 */
last: number, 
/**
 * Time of the first stored event, in milliseconds since the Unix epoch.
 */
oldest: number | null, 
/**
 * Time of the last stored event, in milliseconds since the Unix epoch.
 */
newest: number | null, };

/**
 * Page of stored events.
 */
export type EventPage = { 
/**
 * Events in the requested order.
 */
events: Array<EventView>, 
/**
 * Cursor of the last event, for `before` or `after` of the next page; `None` on the last page.
 */
next: string | null, };

/**
 * Searches stored events. All filters must match.
 */
export type EventQuery = { 
/**
 * Event kinds, as tagged in [`EventKind`], or prefixes of event types, such as `shop.order` or
 * `shop.`.
 */
kinds?: Array<string>, 
/**
 * Node that recorded the event.
 */
origin?: string, 
/**
 * Agent or name that the event concerns.
 */
name?: string, correlation?: string, parent?: string, 
/**
 * Text within the JSON of the event; ASCII letters match in either case.
 */
text?: string, 
/**
 * Start of the time range, inclusive, in milliseconds since the Unix epoch.
 */
since?: number, 
/**
 * End of the time range, exclusive, in milliseconds since the Unix epoch.
 */
until?: number, 
/**
 * Order of the events; default `newest`.
 */
order?: EventOrder, 
/**
 * Cursor from [`EventPage::next`]: returns only older events, for the next page of `newest`.
 */
before?: string, 
/**
 * Cursor from [`EventPage::next`]: returns only newer events, for the next page of `oldest`.
 */
after?: string, 
/**
 * Maximum number of events: default 100, at most 1,000.
 */
limit?: number, };

/**
 * Event in the store: origin, order and content.
 */
export type EventRecord = { 
/**
 * Node that recorded the event.
 */
origin: string, 
/**
 * Number among the events of that node, from 1, without gaps.
 */
seq: number, 
/**
 * Time of the event, in an order that follows causality across nodes.
 */
stamp: { wall: number; counter: number; node: string }, 
/**
 * Node of the user who caused the event, if a user did.
 */
actor: string | null, payload: EventKind & Partial<Repeats>, };

/**
 * Statistics of the events stored on this node.
 */
export type EventStatistics = { events: number, 
/**
 * Size of the events in bytes.
 */
bytes: number, 
/**
 * Size of the database in bytes.
 */
file_bytes: number, 
/**
 * Retention limit of the size in bytes.
 */
max_bytes: number, 
/**
 * Retention limit of the age in milliseconds.
 */
max_age_ms: number, 
/**
 * Statistics for each node with stored events.
 */
origins: Array<EventOrigin>, 
/**
 * Replication lag of other members for this node's events.
 */
lags: Array<EventLag>, };

/**
 * Events with the same correlation id.
 */
export type EventTrace = { 
/**
 * Events, at most 1,000: parents before children, otherwise ordered by timestamp.
 */
events: Array<EventView>, 
/**
 * `true` if more events exist.
 */
more: boolean, };

/**
 * Stored event, with its description for people.
 */
export type EventView = { 
/**
 * Description of one occurrence, without the body of an application event.
 */
sentence: Sentence, 
/**
 * Remark for an event that stands for several occurrences, such as `12 times in 5 min`.
 */
repeats?: string, 
/**
 * Node that recorded the event.
 */
origin: string, 
/**
 * Number among the events of that node, from 1, without gaps.
 */
seq: number, 
/**
 * Time of the event, in an order that follows causality across nodes.
 */
stamp: { wall: number; counter: number; node: string }, 
/**
 * Node of the user who caused the event, if a user did.
 */
actor: string | null, payload: EventKind & Partial<Repeats>, };

/**
 * Acknowledgement of appended events.
 */
export type EventsAppended = { 
/**
 * Id of the first event; the other events have the sequence numbers that follow.
 */
first: string, count: number, 
/**
 * Number of disks known to hold the events.
 */
copies: number, };

/**
 * Events after a position.
 */
export type EventsFollowed = { 
/**
 * Events, each exactly once, in order for each node.
 */
events: Array<EventView>, 
/**
 * Ranges of events that were deleted by retention.
 */
gaps: Array<EventGap>, 
/**
 * Position to continue from, valid on every node.
 */
position: string, 
/**
 * `true` if more events are available now.
 */
more: boolean, };

/**
 * Start of a subscription.
 */
export type EventsSubscribed = { 
/**
 * Position before the first notification, valid on every node.
 */
position: string, };

/**
 * Value, or the beginning of a long value.
 */
export type Excerpt = string;

/**
 * Input of a command.
 */
export type ExecInput = { "stdin": { base64: string, } } | { "resize": TerminalSize } | "end";

/**
 * Started command.
 */
export type ExecOpened = { 
/**
 * Id for the further requests, which is valid on this computer alone.
 */
id: string, };

/**
 * Output of a command. The last one is `Exit` or `Aborted`.
 */
export type ExecOutput = { "stdout": { base64: string, } } | { "stderr": { base64: string, } } | { "exit": { 
/**
 * Exit status as a shell reports it: the exit code, or 128 plus the number of a signal.
 */
status: number, } } | { "aborted": { 
/**
 * Cause, as a fragment such as `the agent has ended`.
 */
reason: string, } };

/**
 * Reason for the exit of an agent instance.
 */
export type ExitReason = { "kind": "stopped" } | { "kind": "exited", code: number, } | { "kind": "killed", signal: number, } | { "kind": "cannot_run", 
/**
 * Cause and remedy.
 */
error: string, } | { "kind": "not_started", error: string, } | { "kind": "unhealthy", port: string, error: string, } | { "kind": "over_memory", used_mib: number, limit_mib: number, } | { "kind": "over_time", 
/**
 * Limit, in milliseconds.
 */
limit_ms: number, } | { "kind": "stop_timeout", 
/**
 * Time that the program had, in milliseconds.
 */
after_ms: number, };

/**
 * Explains the placement of an agent.
 */
export type ExplainAgent = { 
/**
 * Name of the agent.
 */
name: string, };

/**
 * Describes all agents and schedules as a compose file.
 */
export type ExportCluster = Record<symbol, never>;

/**
 * Format of exported metrics.
 */
export type ExportFormat = "csv" | "json";

/**
 * Lists postings, oldest first.
 */
export type ExportLedger = { 
/**
 * Posting number to start after; default 0. The cluster retains the newest 20,000 postings.
 */
after?: number, 
/**
 * Maximum number of postings: default 1,000, at most 5,000.
 */
limit?: number, };

/**
 * Exports the metrics of every member.
 */
export type ExportMetrics = { format: ExportFormat, 
/**
 * Kind of subject: nodes or agents; default: nodes.
 */
subject_kind?: MetricSubject, 
/**
 * Metrics to export; default: all metrics of the subjects.
 */
metrics?: Array<Metric>, 
/**
 * Time span in seconds, up to now: default 900, at most 31 days.
 */
span_s?: number, 
/**
 * Length of a step in seconds: by default, a span has up to 180 steps. Spans above 20 minutes
 * require whole minutes, and spans above two days whole quarters of an hour.
 */
step_s?: number, };

/**
 * State of a node in its cluster, apart from the replicated state of the Raft group.
 */
export type ExportedState = { cluster: string, cluster_name: string, 
/**
 * Time of the cluster's foundation.
 */
founded: number, 
/**
 * Number of other members.
 */
others: number, 
/**
 * Agents started by this node's user, which are transferred.
 */
agents: Array<AgentSpec>, 
/**
 * Agents started by remote users, which stay.
 */
foreign_agents: Array<string>, 
/**
 * CRDT counters as known to this node, which stay.
 */
counters: Array<CounterView>, 
/**
 * CRDT variables as known to this node, which stay.
 */
variables: Array<VariableView>, 
/**
 * Variables local to this node, which are transferred.
 */
locals: Array<string>, 
/**
 * Number of stored events of this node, which are transferred.
 */
events: number, 
/**
 * Secrets of this node's user, which are transferred.
 */
secrets: Array<string>, };

/**
 * What a member may have on its disk and what it has set up, as far as this node can tell.
 */
export type Exposure = { 
/**
 * Name of the member.
 */
name: string, 
/**
 * `true` if the member has been removed.
 */
is_removed: boolean, 
/**
 * Secrets whose current value the member could read.
 */
secrets: Array<string>, 
/**
 * Data folders that the member may have a copy of, including those of removed agents.
 */
data: Array<HeldCopy>, 
/**
 * Agent logs that the member may have a copy of.
 */
logs: Array<HeldCopy>, 
/**
 * Agents whose specifications contain environment variables, in any version.
 */
variables: Array<string>, 
/**
 * Agents whose specifications the member wrote. They stay after its removal.
 */
agents: Array<string>, 
/**
 * Other members whose role the member granted, itself or through admins that it made.
 */
admitted: Array<string>, };

/**
 * Consequences of the loss of a member's disk.
 */
export type ExposureView = { 
/**
 * What the member had access to, such as secrets.
 */
held: Exposure, 
/**
 * Schedules that the member added. They stay after its removal.
 */
schedules: Array<string>, 
/**
 * Members that have not confirmed that they know of the removal, and may still accept
 * the member. Empty before the removal.
 */
uninformed: Array<string>, };

/**
 * Fail-over target of an agent.
 */
export type FailoverTargetView = { agent: string, 
/**
 * Target node; `None` if no node qualifies, or if the choice is random.
 */
to: string | null, 
/**
 * Reasons why no node qualifies, as sentences.
 */
waiting: Array<string>, 
/**
 * `true` if the agent continues on a node that is drawn at random.
 */
is_random?: boolean, 
/**
 * Floating IP at which clients would reach the agent on the target; `None` without one.
 */
address?: string, 
/**
 * Maximum age of the changes that the takeover may lose, in seconds; `None` without data, and 0
 * with synchronous replication.
 */
max_loss_s?: number, 
/**
 * Services of a stack that would wait for its home computer, while the others continue.
 */
without_services?: Array<string>, };

/**
 * Reaction to a participant that is lost, silent, or gives an invalid response.
 */
export type FailurePolicy = "continue" | "replace" | "abort";

/**
 * Lease that must still be held for a change to apply.
 */
export type Fence = { 
/**
 * Lock, semaphore or election of the lease.
 */
lock: LockKey, 
/**
 * Fencing token with which the lease was granted.
 */
token: number, };

/**
 * Field that differs between two specifications.
 */
export type FieldChange = { 
/**
 * Path of the field, such as `runtime.env.MODE`. An entry of a list appears under its name or
 * path, as in `ports.web.number`.
 */
field: string, 
/**
 * Earlier value as text; `None` if the field was absent or empty.
 */
before: string | null, 
/**
 * New value as text; `None` if the field is absent or empty.
 */
after: string | null, };

/**
 * Differences between two snapshots.
 */
export type FileChanges = { 
/**
 * First changes, in the order of their paths.
 */
changes: Array<PathChange>, 
/**
 * Number of all changes.
 */
total: number, };

/**
 * Changed lines of a file.
 */
export type FileDiff = { 
/**
 * Path, relative to the folder of the stack if it is inside.
 */
name: string, 
/**
 * Groups of neighbouring changes, each with the lines around it.
 */
hunks: Array<Array<DiffLine>>, };

/**
 * Format of a file that describes agents or work.
 */
export type FileFormat = "compose" | "procfile" | "assistant" | "workflow";

/**
 * Kind of a file or folder.
 */
export type FileIdentity = { 
/**
 * `None` for a folder, and for any file that describes no agents and no workflow.
 */
format: FileFormat | null, 
/**
 * Sorted names of a folder's entries; `None` for a file.
 */
names: Array<string> | null, 
/**
 * `true` if the file mentions the variable `PORT`, which suggests the source of a web service.
 */
uses_port: boolean, };

/**
 * Files of one folder of a snapshot.
 */
export type FileListing = { 
/**
 * First entries, in the order of their names.
 */
entries: Array<ListedFile>, 
/**
 * Number of all entries.
 */
total: number, };

/**
 * Purpose of a file, which decides how much of it people see.
 */
export type FileRole = "compose" | "variables" | "secret";

/**
 * File or folder in a [`FolderListing`].
 */
export type FolderEntry = { name: string, 
/**
 * Absolute path.
 */
path: string, 
/**
 * `true` for a folder, and for a link to a folder.
 */
is_folder: boolean, };

/**
 * Entries of a folder of this computer.
 */
export type FolderListing = { 
/**
 * Absolute path of the folder.
 */
folder: string, 
/**
 * Folder above; `None` for the root.
 */
parent: string | null, 
/**
 * First entries: folders, then files, each in the order of their names.
 */
entries: Array<FolderEntry>, 
/**
 * `true` if the folder has too many entries, or entries with names that are not UTF-8.
 */
incomplete: boolean, };

/**
 * Reads the events after a position, and waits if there are none.
 */
export type FollowEvents = { 
/**
 * Position from an earlier reply, `oldest` or `newest`.
 */
position: string, 
/**
 * Maximum number of events: default 100, at most 1,000.
 */
limit?: number, 
/**
 * Longest wait for an event, in milliseconds: default 0, at most 30,000. With `newest`, the
 * reply is immediate.
 */
wait_ms?: number, };

/**
 * Deletes the backups of a removed agent.
 */
export type ForgetBackups = { name: string, };

/**
 * Compose project that has containers or volumes on a computer, and that Covey does not run.
 */
export type FoundStack = { 
/**
 * Name of the project in Compose.
 */
name: string, node: string, 
/**
 * Path of the compose file; `None` if no container names it.
 */
file: string | null, 
/**
 * Number of containers; 0 if only volumes are left.
 */
containers: number, 
/**
 * Number of containers that run.
 */
running: number, };

/**
 * Compose projects that Covey does not run.
 */
export type FoundStacks = { 
/**
 * Projects by computer and name, those of this computer first.
 */
stacks: Array<FoundStack>, 
/**
 * Reason why the container engine of this computer could not be read.
 */
error: string | null, 
/**
 * Computers whose container engine has answered, this computer first.
 */
engines: Array<string>, };

/**
 * Message of a subscription.
 */
export type Frame = { "kind": "snapshot" } & FrameRows | { "kind": "patch" } & FrameRows | { "kind": "error", 
/**
 * Id of the subscription.
 */
id: number, error: ApiError, };

/**
 * Rows of a topic.
 */
export type FrameRows = { 
/**
 * Id of the subscription.
 */
id: number, topic: string, 
/**
 * Sequence number of the frame within the subscription: from 1, without gaps.
 */
seq: number, 
/**
 * Time of the frame by this node's clock, in milliseconds since the Unix epoch.
 */
at: number, 
/**
 * Rows, each with an `id`.
 */
rows: unknown[], 
/**
 * Ids of deleted rows.
 */
removed: Array<string>, };

/**
 * Freezes the placement of agents, or resumes it.
 */
export type FreezePlacement = { 
/**
 * `true` keeps running agents on their nodes; `false` resumes placement.
 */
on: boolean, };

/**
 * Author and time of a freeze of placement.
 */
export type FreezeView = { 
/**
 * Node of the user.
 */
by: string, since: number, };

/**
 * Breaker and bulkhead of an agent.
 */
export type GateView = { name: string, breaker: BreakerPhase, 
/**
 * Successful calls in the window.
 */
succeeded: number, 
/**
 * Failed calls in the window.
 */
failed: number, 
/**
 * Running calls from this node.
 */
running: number, queued: number, 
/**
 * Calls refused by the breaker since this node first tracked the agent.
 */
rejected_by_breaker: number, 
/**
 * Calls refused by the bulkhead since then.
 */
rejected_by_bulkhead: number, };

/**
 * Generates a key pair for an SFTP target, without storing it.
 */
export type GenerateBackupSshKey = Record<symbol, never>;

/**
 * Shows the virtual addresses, the domain, and the address of each service.
 */
export type GetAddressStatus = Record<symbol, never>;

/**
 * Lists the retained versions of an agent's specification, the latest first.
 */
export type GetAgentHistory = { 
/**
 * Name of the agent, or of one of its replicas.
 */
name: string, };

/**
 * Reads the icon of an app as a `data:` URL of a PNG or ICO image; `null` if it has none.
 */
export type GetAgentIcon = { 
/**
 * Name of the agent.
 */
name: string, };

/**
 * Lists the images of an agent, with their updates.
 */
export type GetAgentImages = { 
/**
 * Name of the agent, or of one of its replicas.
 */
name: string, };

/**
 * Reads the fencing token and the remaining lease of an exclusive agent.
 */
export type GetAgentLease = { 
/**
 * Name of the agent.
 */
name: string, };

/**
 * Lists the locks, elections and semaphores that an agent holds or awaits. Needs no majority, and
 * may therefore be stale.
 */
export type GetAgentLocks = { 
/**
 * Name of the agent, or of one replica.
 */
name: string, };

/**
 * Lists the methods that an agent describes or has handled, with their calls.
 */
export type GetAgentMethods = { 
/**
 * Name of the agent.
 */
name: string, };

/**
 * Reads the status of each service of a project.
 */
export type GetAgentServices = { 
/**
 * Name of the agent.
 */
name: string, };

/**
 * Reads the specification of an agent; replicas share one.
 */
export type GetAgentSpec = { 
/**
 * Name of the agent.
 */
name: string, };

/**
 * Reads the state of an agent, also of a removed one.
 */
export type GetAgentState = { name: string, 
/**
 * The first digits of an id, a time or an age; default: the current state.
 */
snapshot?: string, 
/**
 * `true` returns the whole text as it was saved. By default, the text is a preview: indented,
 * without the values that may be secrets, and at most 64 KiB.
 */
whole?: boolean, };

/**
 * Reads an archive.
 */
export type GetArchive = { 
/**
 * Id of the archive, as listed by `archive.list`.
 */
id: number, };

/**
 * Reads an auction with its bids and payments.
 */
export type GetAuction = { auction: number, 
/**
 * Allows a stale read from the local replica, without a quorum; default `false`.
 */
stale?: boolean, };

/**
 * Reports when agents were up, and their outages.
 */
export type GetAvailability = { 
/**
 * Agent to report in detail. Naming a replica reports the whole replicated agent. By default,
 * all agents are reported in brief.
 */
name?: string, 
/**
 * Time span that the report covers, in seconds before now; at most and by default 30 days.
 */
span_s?: number, };

/**
 * Reads the state of the backup, with the progress of running work.
 */
export type GetBackup = Record<symbol, never>;

/**
 * Writes files of a backup to a folder of this computer.
 */
export type GetBackupFiles = { 
/**
 * Result of `backup.open`.
 */
backup: string, 
/**
 * Snapshot of an agent, from `backup.agents`.
 */
snapshot: string, 
/**
 * File or folder in the snapshot; empty for everything.
 */
path: string, 
/**
 * New or empty folder: an absolute path, or a path that begins with `~`.
 */
folder: string, };

/**
 * Reads the task queues, their strategies and the load of the agents.
 */
export type GetBalancer = Record<symbol, never>;

/**
 * Reads the graph of the calls to agents from all computers.
 */
export type GetCalls = { 
/**
 * Selects the calls from and to this agent, or its replicas; default: all calls.
 */
name?: string, };

/**
 * Reads the consensus state, as applied by this node.
 */
export type GetCoordination = Record<symbol, never>;

/**
 * Sums the payments of each account by purpose.
 */
export type GetCosts = { 
/**
 * Time back from now in seconds: default 86,400. The cluster retains the newest 20,000
 * postings.
 */
span_s?: number, 
/**
 * Allows a stale read from the local replica, without a quorum; default `false`.
 */
stale?: boolean, };

/**
 * Lists the snapshots of an agent on all reachable members.
 */
export type GetDataHistory = { 
/**
 * Name of the agent.
 */
name: string, };

/**
 * Reads an event.
 */
export type GetEvent = { 
/**
 * Id of the event: `origin/seq`.
 */
event: string, };

/**
 * Reads statistics of the stored events.
 */
export type GetEventStatistics = Record<symbol, never>;

/**
 * Lists what a current or former member had access to, and which members don't know yet that it
 * was removed.
 */
export type GetExposure = { node: string, };

/**
 * Reads the circuit breakers, bulkheads and rate limits of this node.
 */
export type GetGuard = Record<symbol, never>;

/**
 * Reads one metric of every node, for a heat map.
 */
export type GetHeat = { 
/**
 * Metric of nodes.
 */
metric: Metric, 
/**
 * See [`GetMetrics::span_s`].
 */
span_s?: number, 
/**
 * See [`GetMetrics::step_s`].
 */
step_s?: number, };

/**
 * Reads the certificates of this node, after an attempt to obtain missing ones.
 */
export type GetHttps = Record<symbol, never>;

/**
 * Reads a job.
 */
export type GetJob = { job: number, };

/**
 * Reads the end of the output that a job has written so far.
 */
export type GetJobOutput = { job: number, };

/**
 * Previews which data this node would keep or archive when joining another cluster.
 */
export type GetJoinPlan = Record<symbol, never>;

/**
 * Reads the load of computers in a time range, with their busiest agents and jobs.
 */
export type GetLoad = { 
/**
 * Member to read; default: all members.
 */
node?: string, 
/**
 * Length of the range in seconds: default 900, at most 31 days.
 */
span_s?: number, 
/**
 * End of the range; default: now.
 */
until?: number, };

/**
 * Reads time series of a node or an agent. An agent's series combine the measurements of all nodes
 * that ran it. If the agent has replicas, their values are added up.
 */
export type GetMetrics = { 
/**
 * Node or agent.
 */
subject: Subject, 
/**
 * Metrics to read; default: all metrics of the subject's kind, and those that the agent
 * reports itself.
 */
metrics?: Array<Metric>, 
/**
 * Time span in seconds, up to now: default 900, at most 31 days.
 */
span_s?: number, 
/**
 * Length of a step in seconds: by default, a span has up to 180 steps. Spans above 20 minutes
 * require whole minutes, and spans above two days whole quarters of an hour.
 */
step_s?: number, };

/**
 * Reads the latest value of every metric of every node and agent.
 */
export type GetMetricsNow = { 
/**
 * Node whose values are read; default: all members that are up.
 */
node?: string, 
/**
 * Reads averages over this many seconds instead, with their change since the preceding time
 * span of equal length; at most 450.
 */
average_s?: number, };

/**
 * Reads the token with which Prometheus reads the metrics of the cluster from this node.
 */
export type GetMetricsToken = Record<symbol, never>;

/**
 * Reads the topic `pairing` once.
 */
export type GetPairing = Record<symbol, never>;

/**
 * Reads the rebalance plan and its progress.
 */
export type GetRebalance = Record<symbol, never>;

/**
 * Reads what a forced recovery on this node would keep and may lose.
 */
export type GetRecovery = Record<symbol, never>;

/**
 * Reads the recovery sheet, which includes the password and the credentials.
 */
export type GetRecoverySheet = Record<symbol, never>;

/**
 * Reads the progress of a restore, and the restore that waits for its confirmation.
 */
export type GetRestoreStatus = Record<symbol, never>;

/**
 * Reads the result of a submitted call.
 */
export type GetResult = { handle: string, 
/**
 * Time to wait for the reply, in milliseconds: default 0, at most 600,000.
 */
wait_ms?: number, };

/**
 * Lists the agents, snapshots and duties that still depend on a member.
 */
export type GetRetirement = { node: string, };

/**
 * Reads a session.
 */
export type GetSession = { session: number, };

/**
 * Reads the whole subject of a session.
 */
export type GetSessionSubject = { session: number, };

/**
 * Returns the place of this computer's snapshots.
 */
export type GetSnapshotDisk = Record<symbol, never>;

/**
 * Reads the progress of the adoptions and releases on this computer, and on those that the
 * caller manages.
 */
export type GetStackProgress = Record<symbol, never>;

/**
 * Reads the compose text of a stack.
 */
export type GetStackText = { name: string, 
/**
 * Number of a version in the stack's history; default: the version in effect.
 */
version?: number, };

/**
 * Reads the balance of an account and the postings that explain it.
 */
export type GetStatement = { account: Account, 
/**
 * Number of the newest postings: default 100; the cluster retains 20,000.
 */
limit?: number, 
/**
 * Allows a stale read from the local replica, without a quorum; default `false`.
 */
stale?: boolean, };

/**
 * Reads the topic `status` once.
 */
export type GetStatus = Record<symbol, never>;

/**
 * Reads whether a successor of lost admins can be accepted, and who awaits a confirmation.
 */
export type GetSuccession = Record<symbol, never>;

/**
 * Reads a task.
 */
export type GetTask = { task: number, };

/**
 * Reads a trace.
 */
export type GetTrace = { trace: string, };

/**
 * Compares the sources of an agent with the version that is in effect. The reply is `None` if they
 * are the same, or if this computer has not recorded the sources of that version.
 */
export type GetUnsentEdits = { 
/**
 * Name of the agent, or of one of its replicas.
 */
name: string, };

/**
 * Reads a workflow.
 */
export type GetWorkflow = { name: string, 
/**
 * Time to wait for the end, in milliseconds: default 0, at most 600,000.
 */
wait_ms?: number, };

/**
 * GPU of a member. Values that are not measured are absent, as while the GPU is suspended.
 */
export type GpuView = { 
/**
 * Product name.
 */
name: string, 
/**
 * Load in percent.
 */
percent?: number, 
/**
 * Video memory in MiB.
 */
memory_mib?: number, 
/**
 * Video memory in use in MiB.
 */
used_mib?: number, 
/**
 * Temperature in degrees Celsius.
 */
temperature_c?: number, };

/**
 * Quarantined store.
 */
export type GroupQuarantined = { 
/**
 * Folder of the quarantined store.
 */
path: string, };

/**
 * Group with at least one member.
 */
export type GroupSize = { 
/**
 * Name of the group.
 */
id: string, 
/**
 * Number of members.
 */
members: number, };

/**
 * Selects which *siblings*, the other agents in the group, restart this agent when they crash.
 */
export type GroupStrategy = "one_for_one" | "one_for_all" | "rest_for_one";

/**
 * Raft group as this node sees it.
 */
export type GroupView = { cluster: string, role: RaftRole, leader: string | null, 
/**
 * Latest term known to this node.
 */
term: number, 
/**
 * Index of the last applied entry.
 */
applied: number, 
/**
 * Index of the last entry on this node.
 */
last: number, 
/**
 * Reachable voters, including this node.
 */
voters_reachable: number, 
/**
 * Voters required for a majority.
 */
voters_needed: number, 
/**
 * Members, in order of their ids.
 */
members: Array<RaftMemberView>, 
/**
 * Reason, if the Raft group has stopped on this node.
 */
stopped: string | null, };

/**
 * Error of a guard; the call was not made.
 */
export type GuardError = { "guard": "rate", actor: string, 
/**
 * Operations that the rule covers.
 */
operation: string, 
/**
 * Time until the next attempt, in milliseconds.
 */
retry_ms: number, shortage: RateShortage, } | { "guard": "breaker", name: string, 
/**
 * Node whose failed calls opened the breaker.
 */
by: string, 
/**
 * Time since the opening, in milliseconds.
 */
elapsed_ms: number, 
/**
 * Time until the first probe, in milliseconds.
 */
retry_ms: number, } | { "guard": "bulkhead", name: string, 
/**
 * Running calls from this node.
 */
running: number, queued: number, 
/**
 * Maximum number of running calls.
 */
concurrency: number, 
/**
 * Maximum number of queued calls.
 */
queue: number, 
/**
 * Time in the queue, in milliseconds.
 */
waited_ms: number, };

/**
 * Circuit breakers that were closed on this node.
 */
export type GuardReset = { 
/**
 * Names of the agents.
 */
closed: Array<string>, };

/**
 * Guards for calls from one node.
 */
export type GuardView = { 
/**
 * Maximum number of concurrent calls of an agent from this node.
 */
concurrency: number, 
/**
 * Maximum number of queued calls of an agent.
 */
queue: number, 
/**
 * Agents with running, queued, failed or refused calls, sorted by name; at most 1,000.
 */
gates: Array<GateView>, 
/**
 * Rate limits for each recent caller; at most 1,000.
 */
rates: Array<RateView>, };

/**
 * State that an agent passes on to its next instance.
 */
export type Handoff = { 
/**
 * `true` if Covey saves the agent's state before its answers leave, and restores it at each
 * start. Otherwise only a user or a leaving node moves the agent, which then starts afresh.
 */
state: boolean, };

/**
 * Health check of a port: a connection, or a request to a path.
 *
 * An agent is restarted after [`failures`](Self::failures) failed checks in a row. An agent counts
 * as running once each of its ports has passed its check. An agent that accepts messages counts as
 * running once it has answered `initialize`.
 */
export type HealthCheck = { 
/**
 * Path of a GET request, which must be answered with a status below 400; `None`: the port has
 * to accept connections.
 */
path: string | null, 
/**
 * Interval of the checks, in milliseconds.
 */
every_ms: number, 
/**
 * Failed checks in a row until the agent is restarted.
 */
failures: number, 
/**
 * Timeout for the response to the request, in milliseconds; `None`: the interval.
 */
timeout_ms?: number | null, };

/**
 * Values of a member.
 */
export type HeatRow = { node: string, name: string, 
/**
 * `true` if the member itself replied; otherwise any values come from another member's copy.
 */
answered: boolean, 
/**
 * Mean of each step, `null` without a measurement.
 */
values: Array<number | null>, };

/**
 * One metric of every member.
 */
export type HeatView = { metric: Metric, 
/**
 * Start of the first step, in milliseconds since the Unix epoch.
 */
from: number, 
/**
 * Length of a step in seconds.
 */
step_s: number, steps: number, 
/**
 * Members, ordered by name.
 */
rows: Array<HeatRow>, };

/**
 * Copy of an agent's data or log that a member may have.
 */
export type HeldCopy = { agent: string, 
/**
 * `true` if the member is known to have the copy.
 */
is_certain: boolean, };

/**
 * Sets some of the caller's credits aside for another account, which may capture them until the
 * hold expires.
 */
export type HoldCredits = { 
/**
 * Account that may capture the credits.
 */
to: Account, 
/**
 * Number of credits.
 */
amount: Credits, 
/**
 * Duration of the hold in milliseconds, at most 30 days; the remaining credits are then
 * returned.
 */
duration_ms: number, 
/**
 * Idempotency key: a repeated request returns the first response.
 */
key?: string, };

/**
 * State of HTTPS on this node.
 */
export type HttpsView = { authority: AuthorityView | null, 
/**
 * User-supplied certificates that this node can read.
 */
certificates: Array<OwnCertificateView>, 
/**
 * Addresses of the agents for which this node has a certificate; a host may begin with `*.`.
 */
addresses: Array<string>, 
/**
 * Host names of agents that are open to the local network, and have no certificate here.
 */
uncovered: Array<string>, };

/**
 * Finds out what kind of file or folder a path refers to.
 */
export type IdentifyFile = { 
/**
 * Path on this computer; with `text`, the name of the file.
 */
path: string, 
/**
 * Contents of the file, if the client sends them instead of a path to read.
 */
text?: string, };

/**
 * Relation of an image to the newest one under its tag.
 */
export type ImageState = "unchecked" | "fixed" | "newest" | "available" | "skipped" | "updating";

/**
 * Images of an agent, and their updates.
 */
export type ImagesView = { services: Array<ServiceImageView>, mode: UpdateMode, 
/**
 * Time of the latest check for newer images; `None` if the current images were never checked.
 */
checked: number | null, 
/**
 * Reason why that check failed for a service.
 */
error: string | null, 
/**
 * Computer that would install an automatic update now.
 */
updater: string | null, 
/**
 * Storage that snapshots do not cover, so that a rollback cannot restore it.
 */
unprotected: Array<UnprotectedLocation>, 
/**
 * The part of `unprotected` that blocks automatic updates until a person accepts the risk.
 */
obstacles: Array<UnprotectedLocation>, 
/**
 * Rollback that undoes the latest change of images; available for a week.
 */
undo: UndoView | null, };

/**
 * Agents of one node that a rebalance cannot move, for one reason.
 */
export type ImmovableAgents = { node: string, agents: number, reason: string, };

/**
 * Access of an imported agent to something outside its image and its file.
 */
export type ImportAccess = { "kind": "user_files" } | { "kind": "path", path: string, is_writable: boolean, } | { "kind": "volume", name: string, is_writable: boolean, } | { "kind": "command", line: string, } | { "kind": "port", address: string, is_on_lan: boolean, } | { "kind": "privilege", name: string, } | { "kind": "secret", name: string, } | { "kind": "variable", name: string, };

/**
 * Action of a step.
 */
export type ImportAction = "add" | "change" | "replace" | "keep" | "remove";

/**
 * The steps that make a cluster match a plan, and anything that prevents them.
 */
export type ImportComparison = { 
/**
 * Steps in order: the agents, the schedules, and then the removals.
 */
steps: Array<ImportStep>, 
/**
 * Sentences that explain why the steps cannot be applied. Missing secrets have their own list.
 */
obstacles: Array<string>, 
/**
 * Secrets that the plan needs, and that neither the cluster nor the file has.
 */
missing_secrets: Array<string>, };

/**
 * Reason why a file has no plan. The remedy is to correct the file, or to set `variables`.
 */
export type ImportError = { message: string, 
/**
 * Variables that the file references without a value, which may be the cause.
 */
variables: Array<string>, 
/**
 * File that is missing or unreadable, and whose text can be supplied.
 */
unreadable: string | null, };

/**
 * The missing thing that a note is about, so that the panel can offer a control to supply it.
 */
export type ImportNeed = { "kind": "variable", name: string, } | { "kind": "secret", name: string, } | { "kind": "folder", path: string, } | { "kind": "profile", name: string, } | { "kind": "image", name: string, };

/**
 * Difference between a file and its agents.
 */
export type ImportNote = { kind: ImportNoteKind, 
/**
 * Services that the note is about; empty for a note about the whole file.
 */
services: Array<string>, 
/**
 * Sentence for the command line.
 */
text: string, need?: ImportNeed, };

/**
 * Kind of a difference, in the order in which a plan shows them.
 */
export type ImportNoteKind = "left_out" | "to_do" | "changed" | "not_taken_over";

/**
 * Differences between a file and the agents; equal notes about several services are joined.
 */
export type ImportNotes = Array<ImportNote>;

/**
 * Outcome of one step that changes something. The steps after a failure have no outcome.
 */
export type ImportOutcome = { name: string, subject: ImportSubject, action: ImportAction, 
/**
 * Cause of the failure; `None` if the step has succeeded.
 */
error: string | null, };

/**
 * Agents that an import starts, and their differences from the file.
 */
export type ImportPlan = { 
/**
 * Agents in start order: each comes after the agents that it waits for.
 */
agents: Array<ImportedAgent>, schedules: Array<ImportedSchedule>, scope: ImportScope, notes: ImportNotes, };

/**
 * Plan of a file, or the reason why the file has no plan.
 */
export type ImportPreview = { plan: ImportPlan | null, 
/**
 * Comparison of the plan with the cluster.
 */
comparison: ImportComparison | null, error: ImportError | null, };

/**
 * The agents and schedules that belong to a file. Applying the file may change or remove them.
 */
export type ImportScope = { "kind": "listed" } | { "kind": "file", origin: string, namespace: string | null, } | { "kind": "cluster" };

/**
 * Step for one agent or schedule.
 */
export type ImportStep = { name: string, subject: ImportSubject, action: ImportAction, 
/**
 * Fields that differ, except those that `diffs` explains. A secret appears without its values.
 */
changes: Array<FieldChange>, 
/**
 * `true` if the existing agent has a data folder or a state.
 */
has_data: boolean, 
/**
 * Line-by-line changes to a stack's compose and environment files.
 */
diffs: Array<FileDiff>, 
/**
 * Why the user must confirm before the stack's stored files are replaced, if that is so.
 */
question: string | null, };

/**
 * Subject of a step.
 */
export type ImportSubject = "agent" | "schedule";

/**
 * Agent that a file describes.
 */
export type ImportedAgent = { 
/**
 * Name in the file.
 */
service: string, spec: AgentSpec, 
/**
 * Name of the preferred computer; `None` keeps the current preference.
 */
on: string | null, 
/**
 * `true` if the agent must not run.
 */
is_stopped: boolean, 
/**
 * Agents that start earlier, in addition to the dependencies.
 */
after: Array<string>, 
/**
 * `true` if the following agents start only after this agent has exited successfully.
 */
ends_first: boolean, 
/**
 * Keys in the file that were carried over into the specification.
 */
taken_over: Array<string>, 
/**
 * Access that the agent gets with the user's consent to the plan.
 */
access: Array<ImportAccess>, 
/**
 * Secrets that the import sets before the first agent starts.
 */
secrets: Array<ImportedSecret>, 
/**
 * Classes that a person has chosen for mounts, by source.
 */
mount_choices: { [key in string]: MountClass }, 
/**
 * Mounts of a stack; empty until a node has classified them.
 */
mounts: Array<PlannedMount>, 
/**
 * A stack's compose and environment files, which the import stores in the cluster.
 */
sources?: StackSources, 
/**
 * The existing Compose project that the stack takes over, if any.
 */
adoption?: Adoption, 
/**
 * The address in the stack's `ports`, if it is the only reason why the stack is pinned.
 */
pinning_address?: string, 
/**
 * `true` if the stack is pinned only because a service needs something from its computer.
 */
is_pinned_by_default?: boolean, 
/**
 * What a stack's file says about synchronous replication; `None` if it says nothing.
 */
sync_replication?: boolean, };

/**
 * Schedule of a file. Its work is either a job or a task.
 */
export type ImportedSchedule = { name: string, 
/**
 * Cron line: minute, hour, day of the month, month, day of the week; optionally seconds first.
 */
cron: string, 
/**
 * Name of the time zone. With `None`, an existing schedule keeps its zone, and a new schedule
 * gets the zone of the computer that applies the file.
 */
zone: string | null, missed: MissedRule, overlap: OverlapRule, alone: AloneRule, 
/**
 * Name of the computer that runs the job; `None`: the least busy one.
 */
on: string | null, 
/**
 * The command to run. Its `node` must be unset, because a file names the computer with `on`.
 */
job: JobSpec | null, task: ImportedTask | null, };

/**
 * A value from the imported file that will be stored as a secret.
 */
export type ImportedSecret = { 
/**
 * Name, with the agent's name as its scope.
 */
name: string, value: string, };

/**
 * Task that a schedule submits to an agent.
 */
export type ImportedTask = { 
/**
 * Capabilities that the agent must have, sorted.
 */
capabilities: Array<string>, method: string, params: unknown, priority: TaskPriority, 
/**
 * Time until an unfinished task expires, in milliseconds; `None`: never.
 */
ttl_ms: number | null, 
/**
 * Timeout of one attempt, in milliseconds.
 */
timeout_ms: number, attempts: number, };

/**
 * File whose contents are written in the compose text. It is copied into a service's container.
 */
export type InlineFile = { 
/**
 * Absolute path in the container.
 */
path: string, 
/**
 * Secret that holds the contents; `None` for an empty file. Unlike the service's other
 * secrets, it is not passed as an environment variable.
 */
secret: string | null, 
/**
 * Permission bits.
 */
mode: number, uid: number, gid: number, };

/**
 * Outcome of writing to a command.
 */
export type InputOutcome = "accepted" | "full" | "closed";

/**
 * Reason why an option or a response is invalid.
 */
export type InvalidOption = "unknown" | { "invalid_choice": { choices: Array<string>, } } | "not_integer" | { "out_of_range": { 
/**
 * Minimum.
 */
min: number, 
/**
 * Maximum.
 */
max: number, } } | { "item_count": { 
/**
 * Minimum number.
 */
min: number, 
/**
 * Maximum number.
 */
max: number, } } | "not_amount" | "duplicate" | "no_effect" | "missing" | { "too_long": { 
/**
 * Maximum length in bytes.
 */
max: number, } } | { "invalid_json": { reason: string, } };

/**
 * Creates an invite.
 */
export type Invite = { 
/**
 * Role of the new member; default admin, or worker for a join key.
 */
role?: Role, 
/**
 * Lifetime in milliseconds: default ten minutes, or a day for a join key; at most
 * `invites.max_age`.
 */
ttl_ms?: number, 
/**
 * `true` creates a join key, which admits any number of nodes; default `false`.
 */
reusable?: boolean, };

/**
 * New invite; no other reply contains the link.
 */
export type InviteCreated = { 
/**
 * Role of the node that the invite admits.
 */
role: Role, 
/**
 * Link to send to the other machine.
 */
link: string, 
/**
 * Id of the invite in lists.
 */
id: string, 
/**
 * Expiry time, in milliseconds since the Unix epoch.
 */
expires: number, };

/**
 * Valid invite.
 */
export type InviteView = { 
/**
 * Identifier of the invite, which does not reveal the secret.
 */
id: string, role: Role, expires: number, 
/**
 * `true` for a join key, which admits any number of nodes.
 */
reusable: boolean, };

/**
 * Issues new credits.
 */
export type IssueCredits = { 
/**
 * Account that receives the credits.
 */
to: Account, 
/**
 * Number of credits.
 */
amount: Credits, 
/**
 * Idempotency key: a repeated request returns the first response.
 */
key?: string, };

/**
 * Way in which the program of a job ended.
 */
export type JobExit = { "code": number } | { "signal": number } | { "timeout": number } | { "over_memory": number };

/**
 * Output of a program: text, or base64 if a terminal would not show the bytes as they are.
 */
export type JobOutput = string | { base64: string, };

/**
 * End of the output of a job.
 */
export type JobOutputView = { 
/**
 * Standard output and standard error in the order of the writes, at most 64 KiB.
 */
text: string, 
/**
 * `true` if earlier output is left out.
 */
is_cut: boolean, };

/**
 * Result of a job.
 */
export type JobResult = { exit: JobExit, 
/**
 * Computer that ran the job.
 */
node: string, 
/**
 * Duration of the program in milliseconds.
 */
took_ms: number, 
/**
 * Standard output; empty if `out` contains the output.
 */
stdout?: JobOutput, 
/**
 * Standard error; empty if `out` contains the output.
 */
stderr?: JobOutput, 
/**
 * Stored files `stdout` and `stderr`, if the output exceeds [`JobResult::MAX_INLINE`] bytes.
 */
out?: string, 
/**
 * Files that match the patterns of [`JobSpec::fetch`]; `None` if there are none.
 */
fetched?: string, };

/**
 * Command to run once, on a computer that allows the submitter's programs.
 */
export type JobSpec = { 
/**
 * Program and arguments. A relative program is looked up among the sent files, any other in
 * the search path of the computer.
 */
command: Array<string>, 
/**
 * Environment variables in addition to the few set by the node.
 */
env: { [key in string]: string }, 
/**
 * Secrets that the program gets as environment variables of the same names.
 */
secrets: Array<string>, 
/**
 * Files for the working folder, which is otherwise empty.
 */
send: string | null, 
/**
 * Patterns of the files in the working folder that belong to the result.
 */
fetch: Array<string>, 
/**
 * Entry in the content store with a file named `stdin`, which becomes the standard input;
 * `None` for empty input.
 */
stdin: string | null, 
/**
 * Computer of the job; `None`: the least busy one.
 */
node: string | null, 
/**
 * Labels that the computer must have.
 */
needs: { [key in string]: string }, 
/**
 * Files of earlier jobs, which are also written to the working folder.
 */
inputs: Array<string>, 
/**
 * Further arguments after `command` that are too long for a task or not UTF-8. They are stored
 * in a file named `arguments`, each terminated by a null byte.
 */
arguments?: string | null, 
/**
 * Time after which the program is ended, in milliseconds; `None`: 30 days.
 */
timeout_ms?: number, 
/**
 * Confinement; `None`: the program has the rights of the node's user.
 */
confinement?: Confinement | null, 
/**
 * Resident memory of the process group in MiB, above which the job is killed; `None`: no
 * limit.
 */
memory_mib?: number | null, 
/**
 * CPU time in percent of one CPU, to which the job is throttled; `None`: no limit.
 */
cpu_percent?: number | null, };

/**
 * Job as the panel and the command line show it.
 */
export type JobView = { 
/**
 * Id of the job, which is also its task id.
 */
job: number, spec: JobSpec, state: TaskPhase, 
/**
 * Computer that runs or ran the job.
 */
node?: string, 
/**
 * Name under which the job was submitted, if any.
 */
name?: string, 
/**
 * Submitting node.
 */
by: string, 
/**
 * Time of the submission, by the clock of that node.
 */
at: number, 
/**
 * Time from the submission to the end, or until now, in milliseconds.
 */
elapsed_ms: number, 
/**
 * Result; absent before the job has completed, and after it was dropped to save space.
 */
result?: JobResult, 
/**
 * Reason why the job waits, or has no result.
 */
reason?: string, };

/**
 * Joins a cluster with an invite.
 */
export type Join = { 
/**
 * Invite link; see [`InviteCreated::link`].
 */
link: string, };

/**
 * Joins a group: a name that may have several owners.
 */
export type JoinGroup = { group: string, 
/**
 * Agent of this node that joins; default: the node itself.
 */
agent?: string, metadata?: Record<string, string | string[]>, };

/**
 * What happens to this node's state if it joins another cluster. We cannot know in advance which
 * names the new cluster uses already. Where names clash, the new cluster's value wins, and the
 * conflict is recorded as an event.
 */
export type JoinPlan = { 
/**
 * Name of the cluster to leave.
 */
cluster_name: string, 
/**
 * Number of its other members, which continue without this node.
 */
others: number, 
/**
 * Agents that this node's user started; kept if the node joins as an admin,
 * otherwise archived.
 */
agents: Listed, 
/**
 * Variables with scope `local`; kept.
 */
locals: Listed, 
/**
 * Number of this node's events; kept.
 */
events: number, 
/**
 * Agents of other users; left behind.
 */
foreign_agents: Listed, 
/**
 * Settings; archived.
 */
settings: Listed, 
/**
 * Held locks, elections, semaphores and exclusive agents; archived.
 */
locks: Listed, 
/**
 * Barriers; archived.
 */
barriers: Listed, 
/**
 * Counters; archived.
 */
counters: Listed, 
/**
 * Variables; archived.
 */
variables: Listed, 
/**
 * Decisions; archived.
 */
decisions: Listed, 
/**
 * Secrets of this node's user; kept or archived like the agents. In the new cluster, any
 * member that accepts agents from other nodes can read them.
 */
secrets: Listed, 
/**
 * Virtual addresses and the domain of a single computer; kept only if it joins as an admin,
 * and the new cluster has none for the same purpose.
 */
addresses: Listed, };

/**
 * Replaces the labels of this node.
 */
export type LabelNode = { 
/**
 * New labels: at most 32, with keys and values of at most 40 characters.
 */
labels: { [key in string]: string }, };

/**
 * Acquired lease.
 */
export type LeaseHeld = { 
/**
 * Fencing token, which increases with every grant. For an election, this is the term.
 */
token: number, };

/**
 * Identifies who holds a lease, waits for one, or waits at a barrier.
 *
 * This is either an agent or a *session*, which is a name under which a person or an ordinary
 * program on the node takes leases.
 */
export type LeaseHolder = { 
/**
 * Node of the session or agent.
 */
node: string, 
/**
 * Session of a person or program on the node, or name of an agent.
 */
session: string, 
/**
 * `true` if the holder is an agent. An agent and a session of the same name are different
 * holders.
 */
agent: boolean, 
/**
 * Session within the agent. Each is a holder of its own, so that the concurrent calls of one
 * agent exclude each other. Absent if the agent as a whole is the holder.
 */
agent_session?: string, };

/**
 * Lease of one holder.
 */
export type LeaseView = { holder: LeaseHolder, 
/**
 * Fencing token; for an election, the term.
 */
token: number, 
/**
 * Duration of the lease without renewal.
 */
lease_ms: number, };

/**
 * Leaves the cluster permanently: this node then forms a new cluster alone.
 */
export type LeaveCluster = { 
/**
 * `true` proceeds even if data would be lost or stranded; default `false`.
 */
force?: boolean, };

/**
 * Leaves a group.
 */
export type LeaveGroup = { group: string, 
/**
 * Agent of this node that leaves; default: the node itself.
 */
agent?: string, };

/**
 * Result of an audit.
 */
export type LedgerAudit = { accounts: number, 
/**
 * Number of kept postings.
 */
postings: number, 
/**
 * Number of the last posting.
 */
posted: number, holds: number, 
/**
 * Total credits issued.
 */
issued: Credits, 
/**
 * Total credits on hold.
 */
held: Credits, 
/**
 * Inconsistencies; empty for a correct ledger.
 */
faults: Array<LedgerFault>, };

/**
 * Error of a ledger command. Every node computes the same error, and the state is unchanged.
 */
export type LedgerError = "zero_amount" | { "insufficient": { account: Account, balance: Credits, amount: Credits, } } | { "issue_full": { 
/**
 * Credits issued so far.
 */
issued: Credits, 
/**
 * Maximum total.
 */
max: Credits, } } | { "not_payable": { account: Account, } } | { "same_account": { account: Account, } } | { "stale_instance": { agent: string, } } | { "wrong_node": { agent: string, node: string, } } | { "unknown_hold": { hold: number, } } | { "not_beneficiary": { hold: number, account: Account, } } | { "auction_hold": { hold: number, auction: number, } } | { "task_hold": { hold: number, task: number, } } | { "exceeds_hold": { hold: number, 
/**
 * Credits on hold.
 */
held: Credits, amount: Credits, } } | { "hold_expired": { hold: number, } } | { "too_early": { hold: number, 
/**
 * Remaining time in milliseconds.
 */
retry_ms: number, } } | { "duration": { 
/**
 * Minimum duration in milliseconds.
 */
min_ms: number, 
/**
 * Maximum duration in milliseconds.
 */
max_ms: number, } } | { "full": { 
/**
 * Maximum number.
 */
capacity: number, } } | "interval";

/**
 * Inconsistency in the ledger.
 */
export type LedgerFault = { "sum": { sum: number, } } | { "escrow": { escrow: number, held: number, } } | { "balance": { account: Account, 
/**
 * Recorded balance.
 */
balance: number, 
/**
 * Sum of the postings.
 */
computed: number, } } | { "overdrawn": { account: Account, balance: number, } } | { "task": { task: number, 
/**
 * Credits on hold.
 */
held: Credits, 
/**
 * Price of the task; zero without an open task.
 */
pays: Credits, } } | { "gap": { 
/**
 * Last number before the gap.
 */
number: number, } };

/**
 * Paths that a download lacks.
 */
export type LeftOutPaths = { 
/**
 * First paths. A range of paths whose names are lost counts as one path.
 */
paths: Array<string>, 
/**
 * Number of all paths.
 */
total: number, };

/**
 * Files that an agent or a job left on a computer, and that no snapshot has.
 */
export type LeftoverView = { 
/**
 * Id in hexadecimal digits.
 */
id: string, agent: string | null, job: number | null, 
/**
 * Node that has the files.
 */
node: string, 
/**
 * Folder with the files on that node.
 */
folder: string, 
/**
 * Time at which the files were set aside.
 */
at: number, 
/**
 * Time of their deletion. `None` for held files, and for files that a data folder excludes
 * from its snapshots, which are not deleted automatically.
 */
expires: number | null, 
/**
 * Size of all files, in bytes.
 */
size: number, 
/**
 * Number of files.
 */
files: number, 
/**
 * Names of some of the files.
 */
names: Array<string>, 
/**
 * `true` for files of replaced containers, until a person has dismissed their problem.
 */
is_held: boolean, };

/**
 * Quality of the connection to a member, as measured by this node.
 */
export type LinkView = { 
/**
 * Median round trip of a heartbeat over a minute, in microseconds.
 */
rtt_us: number, 
/**
 * Time since the latest heartbeat, in milliseconds.
 */
silence_ms: number, 
/**
 * `true` if the member's replicated state matched this node's at the last comparison.
 */
converged: boolean, 
/**
 * 95th percentile of the round trips of a minute, in microseconds.
 */
rtt_p95_us: number, 
/**
 * Heartbeats of a minute without a timely reply, in percent.
 */
late_percent: number, };

/**
 * Lists the accounts with their balances.
 */
export type ListAccounts = { 
/**
 * Allows a stale read from the local replica, without a quorum; default `false`.
 */
stale?: boolean, };

/**
 * Reads the topic `agents` once.
 */
export type ListAgents = Record<symbol, never>;

/**
 * Lists the alert rules with the thresholds of this node.
 */
export type ListAlertRules = Record<symbol, never>;

/**
 * Lists the allowances.
 */
export type ListAllowances = { 
/**
 * Allows a stale read from the local replica, without a quorum; default `false`.
 */
stale?: boolean, };

/**
 * Lists the archives of this node, one for each cluster that the node left.
 */
export type ListArchives = Record<symbol, never>;

/**
 * Lists the keys of the assistants of this node, without their secrets.
 */
export type ListAssistantKeys = Record<symbol, never>;

/**
 * Lists the kinds of auctions with their options.
 */
export type ListAuctionKinds = Record<symbol, never>;

/**
 * Lists open auctions and the latest closed auctions, newest first.
 */
export type ListAuctions = { 
/**
 * Maximum number of closed auctions: default 50; the cluster retains 1,000.
 */
limit?: number, 
/**
 * Allows a stale read from the local replica, without a quorum; default `false`.
 */
stale?: boolean, };

/**
 * Lists how Covey starts on each computer that answers.
 */
export type ListAutostart = Record<symbol, never>;

/**
 * Lists the agents in a backup, including removed ones.
 */
export type ListBackupAgents = { 
/**
 * Result of `backup.open`.
 */
backup: string, 
/**
 * Id of a run, or its first digits; default: the newest.
 */
run?: string, };

/**
 * Lists one folder of an agent's backup.
 */
export type ListBackupFiles = { 
/**
 * Result of `backup.open`.
 */
backup: string, 
/**
 * Snapshot of an agent, from `backup.agents`.
 */
snapshot: string, 
/**
 * File or folder in the snapshot; empty for everything.
 */
path: string, };

/**
 * Reads the Compose projects and single containers that Covey does not run.
 */
export type ListContainers = { 
/**
 * Member to read; default: all members that are up.
 */
node?: string, };

/**
 * Lists the agents that have data, even removed ones, with the newest snapshot and conflicts.
 */
export type ListData = Record<symbol, never>;

/**
 * Lists one folder of a snapshot.
 */
export type ListDataFiles = { name: string, 
/**
 * `newest`, the first digits of an id, a time or an age; default `newest`.
 */
snapshot?: string, 
/**
 * Folder in the snapshot; default: its root.
 */
path?: string, 
/**
 * Maximum number of files: default 1,000, at most [`MAX_LISTED_FILES`].
 */
limit?: number, };

/**
 * Lists the devices that are paired with this node.
 */
export type ListDevices = Record<symbol, never>;

/**
 * Lists the supported DNS providers.
 */
export type ListDnsProviders = Record<symbol, never>;

/**
 * Lists the edits in the original folders of a stack that have not reached the stack yet.
 */
export type ListEdits = { 
/**
 * Name of the agent.
 */
name: string, };

/**
 * Lists a folder of this computer.
 */
export type ListFolder = { 
/**
 * Whole path; `~` is the home folder.
 */
folder: string, };

/**
 * Lists the Compose projects on the reachable computers.
 */
export type ListFoundStacks = Record<symbol, never>;

/**
 * Lists the groups that have members.
 */
export type ListGroups = Record<symbol, never>;

/**
 * Lists the open holds, including those of auctions.
 */
export type ListHolds = Record<symbol, never>;

/**
 * Lists jobs, newest first, without their output.
 */
export type ListJobs = { 
/**
 * Upper bound of the job numbers, exclusive: for the next page.
 */
before?: number, 
/**
 * Maximum number of jobs: default 100, at most 1,000.
 */
limit?: number, };

/**
 * Lists the leftovers on the reachable computers, newest first, and at most 500 of each computer.
 */
export type ListLeftovers = { 
/**
 * Lists only the leftovers of this agent and of its replicas.
 */
agent?: string, 
/**
 * Lists only the leftovers of this job.
 */
job?: number, 
/**
 * Lists only the leftovers on this node.
 */
node?: string, };

/**
 * Reads the links between all members that are up.
 */
export type ListLinks = Record<symbol, never>;

/**
 * Lists at most 200 jobs of a map, the failed ones first.
 */
export type ListMapItems = { 
/**
 * Id of the map.
 */
map: number, };

/**
 * Lists at most 200 maps and single jobs of the cluster: unfinished ones first, then the
 * newest. They are followed by this node's older detached maps, which run without a client.
 */
export type ListMaps = Record<symbol, never>;

/**
 * Lists the members of a group.
 */
export type ListMembers = { group: string, };

/**
 * Lists the available metrics.
 */
export type ListMetrics = Record<symbol, never>;

/**
 * Lists the keys for the models, without their secrets.
 */
export type ListModelKeys = Record<symbol, never>;

/**
 * Lists the models of the cluster, and the model servers that this computer could share.
 */
export type ListModels = Record<symbol, never>;

/**
 * Lists the mounts of a stack with their protection; none for other agents.
 */
export type ListMounts = { name: string, };

/**
 * Lists all namespaces.
 */
export type ListNamespaces = Record<symbol, never>;

/**
 * Reads the topic `nodes` once.
 */
export type ListNodes = Record<symbol, never>;

/**
 * Lists how agents performed in past sessions, which can determine the weight of their votes.
 */
export type ListParticipantRecords = Record<symbol, never>;

/**
 * Lists the available protocols with their options.
 */
export type ListProtocols = Record<symbol, never>;

/**
 * Lists the questions to people: open ones, then recent ones, latest first.
 */
export type ListQuestions = { 
/**
 * Only question to list; default: all.
 */
question?: number, };

/**
 * Lists the current, future and recently ended reservations, ordered by their start.
 */
export type ListReservations = { 
/**
 * Allows a stale read from the local replica, without a quorum; default `false`.
 */
stale?: boolean, };

/**
 * Lists schedules with their latest runs.
 */
export type ListSchedules = Record<symbol, never>;

/**
 * Lists all secrets without their values.
 */
export type ListSecrets = Record<symbol, never>;

/**
 * Lists running sessions and retained past sessions, latest first.
 */
export type ListSessions = Record<symbol, never>;

/**
 * Lists the retained versions of the settings, oldest first.
 */
export type ListSettingVersions = { 
/**
 * Version to start after; default 0.
 */
after?: number, };

/**
 * Reads every setting with its value on this node and the source of the value.
 */
export type ListSettings = Record<symbol, never>;

/**
 * Lists tasks, newest first.
 */
export type ListTasks = { 
/**
 * Queue: capabilities joined by `+`.
 */
queue?: string, state?: TaskPhase, 
/**
 * Upper bound of the task numbers, exclusive: for the next page.
 */
before?: number, 
/**
 * Maximum number of tasks: default 100, at most 1,000.
 */
limit?: number, };

/**
 * Lists the tools of MCP servers.
 */
export type ListTools = { 
/**
 * Agent with the server; default: all.
 */
name?: string, 
/**
 * Words of the name or the description; the best match is first.
 */
search?: string, };

/**
 * Lists the newest traces.
 */
export type ListTraces = Record<symbol, never>;

/**
 * Lists running workflows, and the latest ended ones.
 */
export type ListWorkflows = Record<symbol, never>;

/**
 * Count of items, with the names of the first few.
 */
export type Listed = { count: number, 
/**
 * At most [`Listed::MAX_NAMES`] names.
 */
names: Array<string>, };

/**
 * File, folder or link in a snapshot.
 */
export type ListedFile = { 
/**
 * Name, with `\xNN` for each byte that is not UTF-8.
 */
name: string, kind: ListedKind, 
/**
 * Size in bytes; for a folder, of all files below.
 */
size: number, modified: number | null, };

/**
 * Kind of a [`ListedFile`].
 */
export type ListedKind = "folder" | "file" | "link";

/**
 * Load of computers in a time range, which is widened to whole steps.
 */
export type LoadView = { 
/**
 * Start of the first step.
 */
from: number, 
/**
 * Length of a step in seconds.
 */
step_s: number, steps: number, 
/**
 * Members, ordered by name.
 */
computers: Array<ComputerLoad>, };

/**
 * Lock key: kind and name. Each kind has a separate namespace.
 */
export type LockKey = { kind: LockKind, 
/**
 * Name within the kind.
 */
name: string, };

/**
 * Kind of resource that a lease grants.
 */
export type LockKind = "lock" | "election" | "semaphore" | "agent" | "names";

/**
 * State of a lock, an election or a semaphore.
 */
export type LockRead = { 
/**
 * Holders and queue; `None` if there is no holder.
 */
found: LockView | null, 
/**
 * Log index of the read.
 */
index: number, };

/**
 * Held lock, election or semaphore.
 */
export type LockView = { lock: LockKey, 
/**
 * Maximum number of holders.
 */
permits: number, 
/**
 * Active leases, in the order of their grants.
 */
leases: Array<LeaseView>, 
/**
 * Queued waiters, first come, first served.
 */
queue: Array<LeaseHolder>, };

/**
 * Stores the login for a registry as a secret, unless the registry refuses it.
 */
export type LogInToRegistry = { 
/**
 * Host of the registry, such as `ghcr.io`.
 */
registry: string, user: string, 
/**
 * Password or access token.
 */
password: string, };

/**
 * Log line of an agent, written by the agent or by its host.
 */
export type LogLine = { 
/**
 * Sequence number among the agent's log lines on its node; increases across instances.
 */
seq: number, 
/**
 * Time of writing, by the clock of the agent's node.
 */
at: number, stream: LogStream, 
/**
 * Text without the line end.
 */
text: string, 
/**
 * Number of times that the line was repeated in a row, counting the first.
 */
times: number, 
/**
 * Node that ran the agent; `None` if the source of the line implies the node.
 */
node: string | null, };

/**
 * Log lines of an agent, oldest first.
 */
export type LogPage = { lines: Array<LogLine>, 
/**
 * Live nodes that did not reply: their lines may be missing.
 */
silent: Array<string>, };

/**
 * Position of a line among all log lines of an agent.
 */
export type LogPosition = { at: number, node: string | null, seq: number, };

/**
 * Source of a log line.
 */
export type LogStream = "stderr" | "log" | "host" | "stdout";

/**
 * Outcome of [`LogInToRegistry`].
 */
export type LoginStored = { 
/**
 * Reason why the login could not be tried; `None` if the registry has accepted it.
 */
untested: string | null, };

/**
 * Looks up the owner of a name.
 */
export type Lookup = { 
/**
 * Name to look up.
 */
name: string, 
/**
 * Requires a linearizable read: needs a quorum and a namespace with the backend `consensus`.
 * Default `false`.
 */
linearizable: boolean, };

/**
 * Runs a command on another computer, which has agreed to be managed.
 */
export type ManageNode = { node: string, 
/**
 * Name of a command that acts on the files or the profile of one computer, such as
 * `folder.list`, `stack.adopt`, `backup.setup` or `node.rename`.
 */
command: string, 
/**
 * Arguments of that command.
 */
arguments: unknown, };

/**
 * Reason why a command did not run on another computer.
 */
export type ManagementError = { "kind": "no_consent", node: string, } | { "kind": "role", node: string, required_role: Role, } | { "kind": "local_command", command: string, } | { "kind": "catching_up", node: string, };

/**
 * Job of a map.
 */
export type MapItemView = { 
/**
 * Name of the input, or the command line.
 */
label: string, 
/**
 * State of the job; `failed` also after an exit code other than 0.
 */
state: TaskPhase, 
/**
 * Number of the job, once submitted.
 */
job: number | null, 
/**
 * Computer that runs or ran the job.
 */
node: string | null, 
/**
 * Reason for a failure, or a message about the result files that were renamed.
 */
note: string | null, };

/**
 * Origin of a map.
 */
export type MapKind = "job" | "map" | "schedule" | "workflow";

/**
 * First commands of a map.
 */
export type MapPreviewView = { 
/**
 * Number of inputs; 0 if they cannot be listed.
 */
total: number, commands: Array<string>, 
/**
 * Reason why the map cannot start.
 */
problem: string | null, };

/**
 * Started map.
 */
export type MapStarted = { map: number, };

/**
 * Map or single job, with its progress.
 */
export type MapView = { id: number, kind: MapKind, 
/**
 * Given name, or else the name of the program.
 */
name: string, 
/**
 * Command line of the map if this node's panel started it, or else of its first job.
 */
command: string, 
/**
 * Number of jobs, each of which is counted in one of the following fields.
 */
total: number, succeeded: number, failed: number, cancelled: number, 
/**
 * Number of jobs that wait for a computer.
 */
queued: number, 
/**
 * Number of running jobs on each computer.
 */
running: Record<string, number>, 
/**
 * Time of the start, by the clock of the starting node.
 */
at: number, 
/**
 * Estimated time until the end, in milliseconds; absent until a job has succeeded.
 */
remaining_ms?: number, 
/**
 * Folder of this computer that gets the results.
 */
results?: string, 
/**
 * Number of jobs whose result files were renamed, so as not to overwrite existing files.
 */
renamed: number, 
/**
 * `true` if this node can run the failed and cancelled jobs again.
 */
can_resume: boolean, 
/**
 * `true` if this node can run all jobs again, as a new map.
 */
can_repeat: boolean, };

/**
 * Error of a command. Every node computes the same error, and the state is unchanged.
 */
export type MarketError = { "ledger": LedgerError } | { "auction": AuctionError } | { "reservation": ReservationError };

/**
 * Rights of an assistant to use Covey itself. Each includes the earlier rights.
 */
export type McpAccess = "none" | "read" | "change";

/**
 * Someone whom an assistant can ask for advice, through a tool that Covey provides.
 */
export type McpAdviser = "person" | "models";

/**
 * Server or tool in a scope; as text, `AGENT` or `AGENT:TOOL`.
 */
export type McpGrant = { 
/**
 * Agent with the server.
 */
agent: string, 
/**
 * Tool, by the name that the server uses; `None` for all tools, prompts and resources.
 */
tool: string | null, };

/**
 * Options of an MCP server.
 */
export type McpOptions = { 
/**
 * Tools whose calls wait for the approval of a person. A `*` at the end stands for any text.
 */
approve: Array<string>, };

/**
 * Servers and tools that an assistant may use. The default permits nothing.
 */
export type McpScope = { 
/**
 * Servers, and single tools of servers.
 */
grants: Array<McpGrant>, 
/**
 * `true` to permit every server of the cluster, including future ones, instead of `grants`.
 */
all_servers: boolean, 
/**
 * Tools of Covey itself.
 */
covey: McpAccess, 
/**
 * `true` to offer just two tools instead of the whole list: one searches the permitted tools,
 * and the other calls them.
 */
search: boolean, 
/**
 * Advisers that the assistant may ask.
 */
ask: Array<McpAdviser>, };

/**
 * Link to a member, as the reporting node measures it.
 */
export type MemberLink = { node: string, 
/**
 * Liveness, as judged by the reporting node.
 */
state: NodeState, 
/**
 * Quality of the connection; `None` while disconnected.
 */
link: LinkView | null, 
/**
 * Agent messages sent per second.
 */
sent_per_s: number, 
/**
 * Agent messages received per second.
 */
received_per_s: number, };

/**
 * Member of a group.
 */
export type MemberView = { node: string, 
/**
 * Agent that is the member; `None` is the node itself.
 */
agent: string | null, 
/**
 * Epoch of the agent; "0" for a node.
 */
epoch: string, metadata: { [key in string]: string | string[] }, 
/**
 * Time of joining.
 */
since: number, };

/**
 * Resolution of concurrent writes: deterministic, and independent of the order in which a node
 * receives the writes.
 */
export type MergeStrategy = "last_write_wins" | "max" | "min" | "union" | "keep_all" | "consensus";

/**
 * Method of an agent, with its calls since the start of the agent's instance.
 */
export type MethodProfile = { method: string, 
/**
 * Calls, failures included.
 */
calls: number, 
/**
 * Failed calls: answered with an error, timed out, or unanswered.
 */
failed: number, 
/**
 * Median response time in microseconds; `None` without responses.
 */
p50_us: number | null, 
/**
 * 95th percentile of the response time in microseconds; `None` without responses.
 */
p95_us: number | null, 
/**
 * Description by the agent; may be empty.
 */
description: string, 
/**
 * JSON Schema of the parameters, as text; empty unless the agent has announced it.
 */
params: string, };

/**
 * Metric. The position in the list is the number on disk and on the wire.
 */
export type Metric = { "own": string } | "cpu" | "memory" | "memory_share" | "disk_free" | "disk_share" | "disk_read" | "disk_write" | "network_in" | "network_out" | "process_cpu" | "process_memory" | "agents" | "messages" | "errors" | "clock_offset" | "latency_p50" | "latency_p95" | "latency_p99" | "agent_cpu" | "agent_memory" | "agent_mailbox" | "agent_messages" | "agent_errors" | "agent_restarts" | "agent_latency_p50" | "agent_latency_p95" | "agent_latency_p99" | "agent_requests" | "agent_successes" | "agent_redirects" | "agent_client_errors" | "agent_server_errors" | "agent_connections" | "agent_tokens" | "cpu_temperature" | "gpu_load" | "gpu_memory_share" | "gpu_temperature";

/**
 * Description of a metric.
 */
export type MetricRow = { metric: Metric, subject_kind: MetricSubject, unit: MetricUnit, 
/**
 * Description of one sentence.
 */
description: string, };

/**
 * Subject of a metric.
 */
export type MetricSubject = "node" | "agent";

/**
 * Unit of a metric.
 */
export type MetricUnit = "percent" | "bytes" | "bytes_per_second" | "per_second" | "count" | "milliseconds" | "celsius";

/**
 * Value of a metric.
 */
export type MetricValue = { metric: Metric, 
/**
 * Value in the unit of the metric.
 */
value: number, 
/**
 * Change of an average since the preceding time span of equal length; `None` for latest values
 * and without an earlier measurement.
 */
change: number | null, };

/**
 * Exported metrics.
 */
export type MetricsExport = { 
/**
 * Version of the columns.
 */
version: number, text: string, 
/**
 * Members that are missing in the text: they did not reply, and no member has a copy.
 */
silent: Array<string>, };

/**
 * Latest values of a subject, as measured by a node.
 */
export type MetricsNow = { 
/**
 * Node that measured the values.
 */
node: string, 
/**
 * Node or agent that the values describe.
 */
subject: Subject, 
/**
 * Measured values; metrics without a measurement are absent.
 */
values: Array<MetricValue>, };

/**
 * Time series of the requested metrics.
 */
export type MetricsRead = { 
/**
 * Start of the first step, in milliseconds since the Unix epoch.
 */
from: number, 
/**
 * Length of a step in seconds.
 */
step_s: number, 
/**
 * One series for each requested metric.
 */
series: Array<SeriesView>, 
/**
 * Members whose history is missing: they did not reply, and no member has a copy.
 */
silent: Array<string>, };

/**
 * Address of the metrics for Prometheus, with a token that reads only those.
 */
export type MetricsToken = { url: string, 
/**
 * 64 hexadecimal digits; valid until the access token is replaced.
 */
token: string, };

/**
 * Failed migration.
 */
export type MigrationFailure = { name: string, reason: string, };

/**
 * Rule for planned times that passed without a run, since no node could start one.
 */
export type MissedRule = "run" | "skip";

/**
 * Further name for one or more models, from the setting `models.aliases`.
 */
export type ModelAlias = { name: string, models: Array<string>, };

/**
 * Answer of a model.
 */
export type ModelAnswer = { text: string, 
/**
 * Agent, or replica, of the server that answered.
 */
agent: string, 
/**
 * Node of that agent.
 */
node: string, };

/**
 * Models of the cluster, as this node knows them.
 */
export type ModelCatalog = { 
/**
 * Models, with one row for each server that has the model.
 */
models: Array<ModelRow>, 
/**
 * Usage of the models, counted since the start of each node.
 */
uses: Array<ModelUse>, 
/**
 * Servers on this computer that no agent shares.
 */
offers: Array<ModelOffer>, aliases: Array<ModelAlias>, };

/**
 * Usability of a key.
 */
export type ModelKeyStatus = "active" | "used_up" | "void";

/**
 * Key for the models, without its secret. Days and months are counted in UTC.
 */
export type ModelKeyView = { name: string, account: Account, budget: TokenBudget | null, 
/**
 * Time of the creation, in milliseconds since the Unix epoch.
 */
created: number, status: ModelKeyStatus, 
/**
 * Tokens used today.
 */
day_tokens: number, 
/**
 * Tokens used in this month.
 */
month_tokens: number, 
/**
 * Requests made in this month.
 */
month_requests: number, };

/**
 * Unshared model server on this computer. Passing `spec` to `agent.start` shares it.
 */
export type ModelOffer = { 
/**
 * Program that usually listens at the port.
 */
software: string, port: number, models: Array<string>, spec: AgentSpec, };

/**
 * Model of a server.
 */
export type ModelRow = { model: string, 
/**
 * Agent, or replica, that shares the server.
 */
agent: string, 
/**
 * Node of the server; `None` while the server is unreachable.
 */
node: string | null, 
/**
 * Requests in flight.
 */
in_flight: number, 
/**
 * Recent speed, without the time to load the model; `None` without a measurement.
 */
tokens_per_s: number | null, 
/**
 * `true` if the server has used up its token budget for today.
 */
is_used_up: boolean, priority: ServerPriority, 
/**
 * `true` for a hosted API, where prompts leave the cluster.
 */
is_hosted: boolean, 
/**
 * `false` if the name suggests a model for embeddings, ranking, speech or images.
 */
can_chat: boolean, 
/**
 * `true` if the model is in memory; `None` if the server does not state that.
 */
is_loaded: boolean | null, 
/**
 * Length of the context; `None` if the server does not state it.
 */
context_tokens: number | null, conflict: NameConflict | null, };

/**
 * Requests since the start of the node, and their tokens.
 */
export type ModelUsage = { in_flight: number, 
/**
 * Answered requests.
 */
requests: number, input_tokens: number, output_tokens: number, 
/**
 * Time in which the servers wrote their output, in milliseconds.
 */
output_ms: number, };

/**
 * Requests of a program to a model.
 */
export type ModelUse = { 
/**
 * Node of the program.
 */
node: string, user: ModelUser, usage: ModelUsage, };

/**
 * Program that uses a model of a server.
 */
export type ModelUser = { 
/**
 * Agent or replica that runs the server.
 */
agent: string, model: string, 
/**
 * Product name in the header `User-Agent`; empty if the program is not known.
 */
program: string, };

/**
 * Treatment of the source of a mount.
 */
export type MountClass = "data" | "network_share" | "stays_here" | "system" | "shared";

/**
 * Why a mount got its class. The reason held at that time, and may no longer be true.
 */
export type MountReason = "unexamined" | "chosen" | "own" | "share" | "too_large" | "too_many_files" | { "used_by": Array<string> } | "home_folder" | "whole_disk" | { "other_disk": string } | "covey_folder" | { "driver": string } | "system" | "own_engine";

/**
 * Stored class of a mount, with the location of its files on the home computer.
 */
export type MountRecord = { class: MountClass, reason: MountReason, 
/**
 * Name that Compose gives a volume in the engine, if that differs from the source.
 */
volume?: string, 
/**
 * `driver_opts` with which a computer creates the volume of a network share.
 */
driver_options?: { [key in string]: string }, 
/**
 * Path without symbolic links, if that differs from the source.
 */
real_path?: string, 
/**
 * Mount point of the file system with the files, unless that is `/`.
 */
disk?: string, 
/**
 * Address of the files on a network share, such as `nas:/export/films`.
 */
share?: string, 
/**
 * Location of the files in the data of their owner, for the class `Shared`.
 */
owner?: SharedFolder, };

/**
 * Mount of a stack, with its protection.
 */
export type MountView = { 
/**
 * Name of a volume, or absolute path on the home computer.
 */
source: string, class: MountClass, 
/**
 * Reason for the class, as a phrase.
 */
reason: string, 
/**
 * Classes that the user can choose, including the current one.
 */
choices: Array<MountClass>, 
/**
 * Path in snapshots; `None` unless the class is data.
 */
data_path: string | null, 
/**
 * Size in the newest snapshot, in bytes; `None` without a snapshot, and for a mount that lies
 * within another mount.
 */
bytes: number | null, 
/**
 * Time of the newest snapshot, if that contains the mount.
 */
snapshot: number | null, 
/**
 * `true` if two reachable computers have that snapshot, or a snapshot from shortly before.
 */
has_second_copy: boolean, 
/**
 * Time of the data in the latest verified backup, if that includes the mount.
 */
backup: number | null, };

/**
 * Moves an agent to another node.
 */
export type MoveAgent = { name: string, 
/**
 * Preferred node while the node is up; `None` lets the cluster choose.
 */
to: string | null, 
/**
 * `true` moves all stacks that have the same home computer as this one, except those that must
 * stay there; default `false`. Without `to`, they move home.
 */
group?: boolean, 
/**
 * `true` proceeds even if data would be lost or stranded; default `false`.
 */
force?: boolean, };

/**
 * Reason why an agent left its node, as far as the next node knows it.
 *
 * New causes go to the end, because messages identify a cause by its position.
 */
export type MoveCause = "lost" | "unreachable" | "sleep" | "shutdown" | "left_home" | "left_cluster" | "drain" | "requested" | "rebalance" | "return" | "placement";

/**
 * State of a planned move.
 */
export type MoveState = "waiting" | "moving" | "done" | "failed" | "superseded";

/**
 * How the claims in a namespace are stored and shared.
 */
export type NameBackend = "local" | "replicated" | "consensus";

/**
 * Problem that arises when two servers have a model of the same name.
 */
export type NameConflict = "shadowed" | "differs";

/**
 * Number of names that match a query.
 */
export type NameCount = { count: number, 
/**
 * `false` if the scan stopped at its limit of 200,000 names.
 */
exact: boolean, };

/**
 * Owner of a name.
 */
export type NameHolder = { node: string, 
/**
 * Epoch of the agent instance that owns the name; `"0"` for names without an agent.
 */
epoch: string, 
/**
 * Fencing token; `null` unless the namespace has the backend `consensus`.
 */
token: number | null, 
/**
 * Log index of a linearizable read; otherwise `null`.
 */
index: number | null, };

/**
 * Name that a node holds exclusively.
 */
export type NameLeaseView = { name: string, node: string, 
/**
 * Agent on the node that uses the name; `None`: the node itself.
 */
holder: string | null, 
/**
 * Fencing token, which is greater for each later grant of the name.
 */
token: number, };

/**
 * Outcomes of a registration, in the order of the request.
 */
export type NameOutcomes = { 
/**
 * Error for each name; `null` if the name was registered.
 */
outcomes: Array<ApiError | null>, 
/**
 * Fencing token for each name; `null` unless this node owns the name and its namespace has the
 * backend `consensus`.
 */
tokens: Array<number | null>, };

/**
 * Page of search results, in order of names.
 */
export type NamePage = { names: Array<NameView>, 
/**
 * Cursor for the next page: pass it as `after`. A page may be short, even empty, and still
 * have a next one.
 */
next: string | null, 
/**
 * Names scanned for this page; at most 10,000.
 */
scanned: number, 
/**
 * `true` if an index selected the names, `false` after a full scan.
 */
indexed: boolean, };

/**
 * Names the person who uses a computer or a paired device. A name grants no rights.
 */
export type NamePerson = { 
/**
 * Name of 1 to 40 characters; without it, the name is removed.
 */
name?: string, 
/**
 * Computer of the person; default: this one. Another computer needs the role `admin`.
 */
node?: string, 
/**
 * Device of the person, among those that this node lists; excludes `node`.
 */
device?: string, };

/**
 * Filter and page of a search. Names of agents that do not run are left out unless a term filters
 * by state.
 */
export type NameQuery = { 
/**
 * Terms that must all match; at most 16.
 */
terms?: Array<NameTerm>, 
/**
 * Cursor: return only names that sort after this one.
 */
after?: string, 
/**
 * Page size; 20 by default, at most 1,000.
 */
limit?: number, };

/**
 * State of a name.
 */
export type NameState = "registered" | "running" | "starting" | "backing_off" | "stopping" | "finished" | "failed";

/**
 * Condition on a name.
 */
export type NameTerm = { "term": "namespace", namespace: string, } | { "term": "prefix", prefix: string, } | { "term": "node", node: string, } | { "term": "holder", agent: string, } | { "term": "kind", kind: RuntimeKind, } | { "term": "state", state: NameState, } | { "term": "capabilities", all: Array<string>, } | { "term": "equals", field: string, value: string, } | { "term": "begins_with", field: string, prefix: string, } | { "term": "exists", field: string, } | { "term": "between", field: string, min?: number, max?: number, } | { "term": "not", not: NameTerm, };

/**
 * Name to register.
 */
export type NameToRegister = { 
/**
 * Name, including its namespace.
 */
name: string, metadata?: Record<string, string | string[]>, };

/**
 * Name with its owner and metadata.
 */
export type NameView = { 
/**
 * Full name.
 */
id: string, node: string, state: NameState, 
/**
 * Epoch of the agent of this name; "0" for a name without an agent.
 */
epoch: string, 
/**
 * Agent that the name is held for, unless it is the agent's own name.
 */
holder: string | null, 
/**
 * Runtime of the agent of this name.
 */
kind: RuntimeKind | null, capabilities: Array<string>, 
/**
 * Metadata set by the owner.
 */
metadata: { [key in string]: string | string[] }, 
/**
 * Revision of the metadata; 0 while the name has no owner.
 */
revision: number, 
/**
 * Time of the claim.
 */
since: number, 
/**
 * Fencing token, which grows with every grant. `None` unless the namespace has the backend
 * `consensus` and the name has been granted.
 */
token: number | null, };

/**
 * Outcome of a release by filter.
 */
export type NamesReleased = { count: number, };

/**
 * Statistics of a namespace; each name counts once, for its owner.
 */
export type NamespaceView = { id: string, backend: NameBackend, 
/**
 * Names held by nodes.
 */
names: number, 
/**
 * Running agents.
 */
agents: number, 
/**
 * Statistics per node, sorted by node id.
 */
nodes: Array<NodeNames>, };

/**
 * Nearby node that is not a member.
 */
export type NearbyView = { node: string, name: string, cluster: string, cluster_name: string, 
/**
 * Number of members in the node's cluster.
 */
members: number, 
/**
 * `true` if the node may admit members.
 */
admits: boolean, version: string, 
/**
 * Operating system.
 */
os: string, discovered_by: DiscoveryMethod, 
/**
 * Time of the latest hello.
 */
seen: number, 
/**
 * Whether a user of the nearby node has asked this node to join its cluster.
 */
offers: boolean, 
/**
 * `true` if the versions of Covey are too far apart for pairing.
 */
incompatible?: boolean, };

/**
 * Interface of a service in one network.
 */
export type NetworkEndpoint = { 
/**
 * Names in addition to those of the service and of its container.
 */
aliases: Array<string>, ipv4_address: string | null, ipv6_address: string | null, link_local_ips: Array<string>, mac_address: string | null, driver_opts: { [key in string]: string }, 
/**
 * Rank in the order in which the service joins its networks; the highest comes first.
 */
priority: number, 
/**
 * Rank in the choice of the default route; the highest wins.
 */
gw_priority: number, };

/**
 * Address range of a network, as under `ipam.config` in a compose file.
 */
export type NetworkSubnet = { 
/**
 * Range such as `172.28.0.0/16`.
 */
subnet: string, 
/**
 * Part of the range from which containers get their addresses.
 */
ip_range: string | null, gateway: string | null, 
/**
 * Reserved addresses, which no container gets. The keys are arbitrary names.
 */
aux_addresses: { [key in string]: string }, };

/**
 * Local network of a computer.
 */
export type NetworkView = { 
/**
 * Subnet, and the hardware address of the router.
 */
name: string, 
/**
 * `true` for a home network, the only kind that agents are served to.
 */
home: boolean, };

/**
 * A new key. It is shown only this once.
 */
export type NewAssistantKey = { 
/**
 * Bearer token of 64 hexadecimal digits.
 */
key: string, };

/**
 * Event to append.
 */
export type NewEvent = { 
/**
 * Type of the event: words separated by dots, such as `shop.order.paid`.
 */
type: string, 
/**
 * Body, at most 64 KiB.
 */
body: Record<string, unknown>, 
/**
 * Correlation id, shared by related events.
 */
correlation?: string, 
/**
 * Event that caused this event.
 */
parent?: string, };

/**
 * Newly created key. This is the only reply that contains its secret.
 */
export type NewModelKey = { 
/**
 * `sk-covey-` and 64 hexadecimal digits.
 */
key: string, 
/**
 * Base URLs at which other devices reach the models; empty unless this node is in a home
 * network.
 */
addresses: Array<string>, };

/**
 * Task to submit.
 */
export type NewTaskRequest = { 
/**
 * Capabilities that the agent must have, at most eight.
 */
capabilities: Array<string>, method: string, 
/**
 * Parameters of the method, at most 32 KiB.
 */
params: unknown, 
/**
 * Priority of the task; default `normal`.
 */
priority?: TaskPriority, 
/**
 * Time until an unfinished task expires, in milliseconds; default: never.
 */
ttl_ms?: number, 
/**
 * Timeout for an attempt, from its start by the agent, in milliseconds: default 120,000, at
 * most 2,592,000,000.
 */
timeout_ms?: number, 
/**
 * Maximum number of attempts, in case the agent is lost or does not respond: default 5, at
 * most 100.
 */
attempts?: number, 
/**
 * Idempotency key, at most 64 bytes: within ten minutes, or while the task is open, a repeated
 * submission by the same caller returns the same task.
 */
key?: string, 
/**
 * Maximum price in credits; default: none. The amount is set aside when the task is submitted.
 * An auction sets the actual price, so the queue must use the strategy `auction`. The price
 * goes to the owner of the node whose agent completes the task.
 */
pay?: Credits, };

/**
 * Announcement of an action that Covey takes by itself.
 */
export type NextStep = { 
/**
 * Sentence without a full stop, to which clients append the time that is left.
 */
text: string, 
/**
 * Time of the action; `None` if it depends on a condition that `text` names.
 */
at: number | null, };

/**
 * Behaviour of a cluster rate without a majority.
 */
export type NoMajorityPolicy = "open" | "closed";

/**
 * Price of one second of an agent's work, in thousandths of a credit; never zero.
 */
export type NodeAsk = number;

/**
 * Links of a member, as the member measures them.
 */
export type NodeLinks = { node: string, 
/**
 * Links to all other members.
 */
links: Array<MemberLink>, };

/**
 * Statistics of one node in a namespace.
 */
export type NodeNames = { node: string, names: number, agents: number, };

/**
 * Liveness of a member, as judged by this node.
 */
export type NodeState = "alive" | "suspect" | "down" | "left" | "sleeping" | "resuming" | "unseen";

/**
 * Member as seen by this node.
 */
export type NodeView = { id: string, name: string, 
/**
 * `true` for the reporting node.
 */
this: boolean, role: Role, 
/**
 * Liveness, as judged by this node.
 */
state: NodeState, 
/**
 * Time since which the node has been in this state.
 */
since: number, version: string, 
/**
 * Operating system.
 */
os: string, 
/**
 * CPU architecture.
 */
arch: string, 
/**
 * Logical CPUs.
 */
cpus: number, 
/**
 * Memory in MiB.
 */
memory_mib: number, 
/**
 * CPU usage, in percent of one CPU.
 */
cpu_percent: number, 
/**
 * Memory in use, in MiB.
 */
used_mib: number, 
/**
 * Agent messages handled in the last second.
 */
messages_per_s: number, agents: number, 
/**
 * Price for a second of an agent's work, in thousandths of a credit; `None` if the node takes
 * no auctioned work.
 */
ask?: NodeAsk, disk: DiskState, labels: { [key in string]: string }, 
/**
 * Whether the node runs programs that the users of other nodes have started.
 */
programs: ProgramPolicy, 
/**
 * Cordon or drain with its reason; `None` for a node that accepts agents.
 */
scheduling?: SchedulingView, 
/**
 * Addresses at which the node listens for other members.
 */
addresses: Array<string>, 
/**
 * Start of the process.
 */
started: number | null, 
/**
 * Link from this node; `None` to itself and while disconnected.
 */
link: LinkView | null, 
/**
 * Members that disagree with this node about `state`.
 */
seen_by: Array<PeerOpinionView>, 
/**
 * Admin that admitted the node, or changed its role last; `None` for the founder.
 */
certified_by: string | null, 
/**
 * Time of the admission, or of the latest change of the role.
 */
certified: number | null, 
/**
 * `true` for a computer that is carried around.
 */
portable?: boolean, 
/**
 * `true` if the computer is portable and reported that it has left its home networks.
 */
away?: boolean, 
/**
 * `true` if the computer lets admins manage it from their own computers.
 */
managed?: boolean, 
/**
 * `true` if its agents continue without asking, even if the last changes may be missing.
 */
unattended?: boolean, 
/**
 * CPU temperature in degrees Celsius; `None` if not measured.
 */
temperature_c?: number, 
/**
 * Size of the volume that holds Covey's data folder, in MiB; `None` if not measured.
 */
disk_mib?: number, 
/**
 * Space in use on that volume in MiB; `None` if not measured.
 */
disk_used_mib?: number, 
/**
 * Free space of the disk that was chosen for snapshots, in MiB; `None` without such a disk.
 */
snapshot_free_mib?: number, 
/**
 * Received plus sent bytes per second; `None` if not measured.
 */
network_bytes_per_s?: number, gpus?: Array<GpuView>, 
/**
 * Name of the person who uses the computer. It grants no rights.
 */
person?: string, 
/**
 * Names of the people who open the computer's panel on a paired device, by device.
 */
device_people?: { [key in string]: string }, 
/**
 * What would continue if this computer failed; `None` unless it is online and has agents.
 * `covey-node` fills this in from [`Node::forecast`](super::Node::forecast).
 */
verdict?: VerdictView, 
/**
 * Progress or report of the latest drill of this computer's stacks.
 */
drill?: DrillView, };

/**
 * Journal entry.
 */
export type NoteView = { 
/**
 * Time in milliseconds since the Unix epoch, by the clock of the node that recorded the event.
 */
at: number, 
/**
 * Time since the start of the session in microseconds, by the cluster clock.
 */
after_us: number, round: number, kind: SessionNoteKind, 
/**
 * Participant, if the event concerns one.
 */
agent: string | null, 
/**
 * Node of the agent instance.
 */
node: string | null, 
/**
 * Epoch of the agent instance.
 */
epoch: string | null, 
/**
 * Node that submitted the response.
 */
submitted_by: string | null, 
/**
 * Depending on `kind`: the phase, the response, the failure, the spare's name, or the result.
 */
text: string, 
/**
 * Asked participants.
 */
participants: Array<string>, };

/**
 * Delivery of a notification to an agent's mailbox.
 */
export type Notified = { node: string, 
/**
 * Time until delivery, in microseconds.
 */
duration_us: number, };

/**
 * Sends an agent a notification, which has no reply: the timeout is for the delivery to the
 * agent's mailbox.
 */
export type NotifyAgent = CallAgent;

/**
 * Response to an accepted offer.
 */
export type OfferTaken = { "leads": { 
/**
 * End of the bidding by the Raft clock, in nanoseconds.
 */
closes: number, } } | { "won": { price: Credits, } } | { "committed": { 
/**
 * Position in the order of commitments, from 1; breaks ties.
 */
position: number, 
/**
 * Deposit on hold until the reveal.
 */
deposit: Credits, } } | "revealed";

/**
 * Reaction of a running agent to the loss of a dependency.
 */
export type OnLoss = "ignore" | "stop" | "restart";

/**
 * Opens a backup for reading.
 */
export type OpenBackup = { 
/**
 * Recovery code, or the whole text of the sheet; default: the backup of this cluster.
 */
recovery?: string, 
/**
 * Location of the repository, if it has moved or there is no recovery code.
 */
target?: BackupTarget, 
/**
 * Password of the repository, if there is no recovery code.
 */
password?: string, };

/**
 * Starts a command in a running agent. The command ends after two minutes without a request for
 * it.
 */
export type OpenExec = { 
/**
 * Agent; for an agent with replicas, any running replica.
 */
name: string, 
/**
 * Program and arguments, at most 32 KiB; default: a shell.
 */
command?: Array<string>, 
/**
 * Service of a project; needed if the project has several.
 */
service?: string, 
/**
 * Size of the terminal; default: pipes instead of a terminal.
 */
terminal?: TerminalSize, };

/**
 * Open question to people, without its form.
 */
export type OpenQuestionView = { id: number, 
/**
 * Text, or its beginning.
 */
text: Excerpt, 
/**
 * Agent that asks; `None` for a person or a program.
 */
agent: string | null, 
/**
 * Time of the question, by the clock of the node that asks.
 */
at: number, 
/**
 * Session that awaits the answer; `None` for a question on its own.
 */
session?: number, };

/**
 * Backup that this node has opened for reading.
 */
export type OpenedBackup = { 
/**
 * Argument `backup` of the other commands. It lasts until the node restarts.
 */
backup: string, 
/**
 * Location of the repository, without credentials.
 */
location: string, 
/**
 * Runs, the newest first. The first one is the default.
 */
runs: Array<StoredRun>, };

/**
 * Unbroken time in which an agent should have served, and did not.
 */
export type Outage = { from: number, 
/**
 * End, or the latest time at which the outage was observed.
 */
to: number, is_ongoing: boolean, 
/**
 * `true` if the time just before or after was not observed, so the outage may have been
 * longer.
 */
is_partial: boolean, 
/**
 * Cause, as a sentence without a full stop.
 */
cause: string, 
/**
 * What Covey did, or how else the outage ended, as a sentence without a full stop.
 */
action: string, 
/**
 * `None` if Covey keeps no data of the agent, or has not seen it run again.
 */
data: OutageData | null, };

/**
 * Effect of an outage on the data that Covey keeps.
 */
export type OutageData = { "kind": "complete" } | { "kind": "failover", loss: DataLoss, 
/**
 * The loss, as a sentence without a full stop.
 */
text: string, 
/**
 * Time after which changes may be missing; `None` if none of the lost host's are.
 */
after: number | null, } | { "kind": "undone" } | { "kind": "state_lost" };

/**
 * Rule for planned times at which the previous run has not ended.
 */
export type OverlapRule = "skip" | "wait";

/**
 * Changes settings of this node until the node stops, all or none.
 */
export type OverrideSettings = { changes: Array<SettingOverride>, };

/**
 * Certificate that the user obtained elsewhere.
 */
export type OwnCertificateView = { 
/**
 * Secret that holds the certificate and its key; removing it removes the certificate.
 */
secret: string, hosts: Array<string>, 
/**
 * End of the validity, in milliseconds since the Unix epoch.
 */
expires: number, };

/**
 * Progress of a join request.
 */
export type OwnRequestPhase = { "kind": "sent" } | { "kind": "waiting" } | { "kind": "refused", reason: Refusal, } | { "kind": "unreachable" };

/**
 * Join request of this node.
 */
export type OwnRequestView = { 
/**
 * Host that received the request.
 */
node: string, name: string, cluster_name: string, 
/**
 * Six digits shown on both screens, once known.
 */
digits: string | null, 
/**
 * Four words shown on both screens, once known.
 */
words: Array<string>, 
/**
 * Progress of the request.
 */
phase: OwnRequestPhase, 
/**
 * `true` until a user of this node has confirmed the code; `false` with an invite.
 */
unconfirmed: boolean, };

/**
 * Combines `tree`, `files` and `paths`; a later file replaces an earlier file of the same path.
 */
export type PackAgentFiles = { 
/**
 * Stored files that the program has already.
 */
tree?: string, files: Array<SpecFile>, paths: Array<PackedPath>, };

/**
 * Values for `runtime.files` and `runtime.tree`. Small files are embedded in the specification;
 * large ones stay in the content store, and are referred to by `tree`.
 */
export type PackedFiles = { files: Array<SpecFile>, tree: string | null, };

/**
 * A file or folder on this computer, and the name under which the program will see it.
 */
export type PackedPath = { path: string, 
/**
 * Name in the working folder; an empty name puts the contents of a folder there.
 */
name: string, };

/**
 * Creates a link that pairs one browser, within ten minutes.
 */
export type PairDevice = { 
/**
 * Name of the device, unique among those that this node lists.
 */
name: string, role: DeviceRole, 
/**
 * Name of the person who uses the device; default: none.
 */
person?: string, };

/**
 * State of pairing, shown on the page Computers above the members.
 */
export type PairingView = { 
/**
 * Nearby nodes that this node can be paired with, without members.
 */
nearby: Array<NearbyView>, 
/**
 * Requests of other nodes to join this cluster.
 */
requests: Array<RequestView>, 
/**
 * Join request of this node, if any.
 */
own_request: OwnRequestView | null, invites: Array<InviteView>, };

/**
 * Reason why a participant failed.
 */
export type ParticipantFailure = "silent" | "gone" | { "declined": { message: string, } } | { "malformed": { problem: InvalidOption, } } | { "not_asked": { reason: string, } };

/**
 * Participant that is not an agent.
 */
export type ParticipantKind = { "model": { model: string, } } | { "person": { 
/**
 * Node of the person; `None`: any admin.
 */
node: string | null, 
/**
 * Name of that person at the start, for the texts that the session stores.
 */
name: string | null, } };

/**
 * Record of one agent, for display.
 */
export type ParticipantRecordView = { agent: string, 
/**
 * Number of sessions that asked the agent.
 */
asked: number, 
/**
 * Number of these sessions in which the agent answered in time.
 */
answered: number, 
/**
 * Number of sessions whose result confirmed or contradicted the agent.
 */
judged: number, 
/**
 * Number of these sessions in which the agent agreed with the result.
 */
agreed: number, 
/**
 * Latest ratings, oldest first.
 */
feedback: Array<SessionFeedback>, 
/**
 * Id of the last session that changed the record.
 */
last: number, };

/**
 * State of a participant in a round.
 */
export type ParticipantState = "idle" | "awaited" | "answered" | "failed";

/**
 * Participant of a session.
 */
export type ParticipantView = { agent: string, 
/**
 * Last known node of the agent.
 */
node: string | null, state: ParticipantState, 
/**
 * Summary of the participant's response, such as "bids 40".
 */
remark: string, assessed: SessionFeedback | null, 
/**
 * Model or person; `None` for an agent.
 */
kind?: ParticipantKind, 
/**
 * `true` if the response is advice for the people, and is not counted.
 */
advises: boolean, 
/**
 * Device, paired with `node`, on which a person answered.
 */
device?: string, };

/**
 * Behaviour of an agent during a network partition.
 */
export type PartitionClass = "any_partition" | "majority_only" | "exclusive" | "witnessed";

/**
 * Difference between two snapshots at one path.
 */
export type PathChange = { 
/**
 * Path, with `\xNN` for each byte that is not UTF-8.
 */
path: string, kind: PathChangeKind, };

/**
 * Kind of a [`PathChange`], from the first snapshot to the second.
 */
export type PathChangeKind = "added" | "removed" | "changed";

/**
 * Reason of a payment.
 */
export type PaymentReason = "payment" | "refund" | "forfeit";

/**
 * Another member's opinion on whether a node is alive.
 */
export type PeerOpinionView = { 
/**
 * Observing member.
 */
node: string, 
/**
 * Observed liveness.
 */
state: NodeState, };

/**
 * Change of settings that waits for a majority.
 */
export type PendingChange = { id: string, 
/**
 * Description in the syntax of the command line, without credentials.
 */
change: string, 
/**
 * Time of the request.
 */
requested: number, 
/**
 * Time at which the change is dropped.
 */
expires: number, };

/**
 * Restored agents that are stopped until a person confirms.
 */
export type PendingRestore = { 
/**
 * Time of the backup.
 */
time: number, 
/**
 * Agents that the restore has created.
 */
agents: Array<string>, 
/**
 * Agents that were blocked, have failed or were interrupted. Another restore adds them.
 */
missing: Array<string>, 
/**
 * `true` if the confirmation also brings back the schedules, the settings and the backup.
 */
is_whole_cluster: boolean, };

/**
 * Sentence about a person. A paired device chooses the form itself, because it may belong to
 * another person than its computer does.
 */
export type PersonalText = { 
/**
 * Form for that person, with "you".
 */
own: string, 
/**
 * Form for all others, with the name.
 */
others: string, };

/**
 * Constraints on the node of an agent, and the strategy that selects a permitted node.
 */
export type Placement = { 
/**
 * Strategy that selects a permitted node.
 */
strategy: PlacementStrategy, 
/**
 * Supported operating systems (`linux`, `macos`, `windows`); empty for any.
 */
os: Array<string>, 
/**
 * Supported architectures (`x86_64`, `aarch64`); empty for any.
 */
arch: Array<string>, 
/**
 * Labels that a node must have, with their values.
 */
labels: { [key in string]: string }, 
/**
 * Labels that a node must have with any value, such as `gpu`.
 */
capabilities: Array<string>, 
/**
 * Free memory required on the node at the start of the agent, in MiB.
 */
free_memory_mib: number, 
/**
 * Idle CPU time required on the node at the start of the agent, in percent of one CPU.
 */
free_cpu_percent: number, 
/**
 * Agents that must run on the same node; the agent waits while any of them is down.
 */
near: Array<string>, 
/**
 * Agents that must run on different nodes.
 */
apart: Array<string>, 
/**
 * Label by which [`PlacementStrategy::Spread`] separates replicas. With `room`, for example,
 * nodes in the same room count as one location. With `None`, each node is its own location.
 */
spread_by: string | null, 
/**
 * `true` if a joining node takes over its share of the agents; only agents with state hand-off
 * are moved.
 */
redistribute: boolean, 
/**
 * Members that may store snapshots and copies of the log. An agent that keeps data or state
 * runs only on these.
 */
keepers?: Audience, 
/**
 * `true` if the agent's folders and external volumes have the same files on all computers, as
 * on a network share. Otherwise an agent that can write to any of them stays on its computer.
 */
shared_folders?: boolean, };

/**
 * Reason to start an agent on a node.
 */
export type PlacementReason = "unplaced" | "node_down" | "restart" | "requested" | "relation" | "update" | "spare" | "attached";

/**
 * Strategy that selects a node among those permitted. All but the first two depend on existing
 * placements, so the steward of the namespace decides for all nodes.
 */
export type PlacementStrategy = "rendezvous" | "pinned" | "least_loaded" | "spread" | "random" | "auction";

/**
 * Explanation of an agent's placement.
 */
export type PlacementView = { 
/**
 * Every member as a candidate, best first.
 */
candidates: Array<CandidateView>, 
/**
 * Reasons why the agent does not run although it should, as sentences.
 */
waiting: Array<string>, 
/**
 * Limits that synchronous replication would have; only in the preview of an agent with data.
 */
sync_coverage?: SyncCoverage, 
/**
 * What would become of the agent if its computer failed, as a sentence; `None` unless it runs.
 */
verdict?: string, };

/**
 * Plans the import of a file, and starts nothing.
 */
export type PlanImport = { 
/**
 * Path on this computer; with `text`, the name of the file.
 */
path: string, 
/**
 * Contents of the file, if the client sends them instead of a path to read.
 */
text?: string, 
/**
 * Existing Compose project to take over. If `path` is empty, the compose file is found through
 * the labels of the project's containers.
 */
stack?: string, 
/**
 * Contents of the files that this computer cannot read, by absolute path.
 */
files?: { [key in string]: string }, 
/**
 * Values for the references in the file. Of the node's environment, only `HOME` is used.
 */
variables?: { [key in string]: string }, 
/**
 * Prefix for the name of each agent.
 */
prefix?: string, 
/**
 * Profiles of services to include.
 */
profiles?: Array<string>, 
/**
 * Class chosen for each mount, keyed by the mount's source.
 */
mounts?: { [key in string]: MountClass }, };

/**
 * Phase of a rebalance plan.
 */
export type PlanPhase = "running" | "paused" | "aborted";

/**
 * Shows what a restore would do, and changes nothing.
 */
export type PlanRestore = { 
/**
 * Result of `backup.open`.
 */
backup: string, 
/**
 * Id of a run, or its first digits; default: the newest.
 */
run?: string, 
/**
 * Agents, also removed ones; default: the whole cluster, as it was at the run.
 */
names?: Array<string>, 
/**
 * Folder for the files of stacks; default: their former paths, or else `~/covey-restored`.
 */
folder?: string, };

/**
 * Plans a pasted or edited stack, and changes nothing. The plan of an edit lists only the mounts,
 * access and notes that are new.
 */
export type PlanStack = { name: string, draft: StackDraft, };

/**
 * Rebalance plan and its progress.
 */
export type PlanView = { phase: PlanPhase, 
/**
 * Time between two moves in milliseconds.
 */
interval_ms: number, 
/**
 * Due time of the first move.
 */
started: number, moves: Array<PlannedMoveView>, };

/**
 * Mount of a planned stack.
 */
export type PlannedMount = { 
/**
 * Name of a volume, or absolute path.
 */
source: string, class: MountClass, 
/**
 * Reason for the class, as a phrase.
 */
reason: string, 
/**
 * Size of the files in bytes; `None` if the plan has not measured it.
 */
bytes: number | null, 
/**
 * Number of files; `None` if the plan has not counted them.
 */
files: number | null, 
/**
 * Bytes that the files and one snapshot take on each computer; `None` if the mount gets no
 * snapshots of its own, or was not measured.
 */
needed_bytes: number | null, 
/**
 * Classes that the user can choose, including the current one.
 */
choices: Array<MountClass>, 
/**
 * Sentence on why the plan cannot be applied.
 */
obstacle: string | null, };

/**
 * Planned move of an agent.
 */
export type PlannedMove = { name: string, from: string, to: string, 
/**
 * Reason for the move, as shown to the user.
 */
reason: string, };

/**
 * Planned move and its state.
 */
export type PlannedMoveView = { state: MoveState, 
/**
 * Reason of a failure.
 */
error: string | null, name: string, from: string, to: string, 
/**
 * Reason for the move, as shown to the user.
 */
reason: string, };

/**
 * Part of a [`RestorePlan`] for one agent.
 */
export type PlannedRestore = { name: string, action: RestoreAction, 
/**
 * Time of the data.
 */
time: number, 
/**
 * Size of all files, in bytes.
 */
size: number, 
/**
 * `true` if the agent ran at the time of the backup, and so starts with the confirmation.
 */
was_running: boolean, 
/**
 * Folders, files and volumes outside Covey's own folder.
 */
paths: Array<RestoredPath>, 
/**
 * Lines of "Gets access to".
 */
access: Array<ImportAccess>, 
/**
 * Sentences about what is older, missing or different from before.
 */
notes: Array<string>, };

/**
 * Port at which the program of an agent listens on loopback. Every member of the cluster reaches
 * an HTTP port under the name of the agent, and a TCP port under its number.
 */
export type Port = { 
/**
 * Name, unique among the ports of the agent: lower-case letters, digits and hyphens.
 */
name: string, protocol: PortProtocol, 
/**
 * Port number, which the program gets as `PORT` and `PORT_NAME`; `None`: a free port. A TCP
 * port keeps its first number permanently.
 */
number: number | null, health: HealthCheck, reach?: PortReach, 
/**
 * Other web pages that may send requests to this port from a browser, at most 16. Each is an
 * agent's name, or an origin such as `http://localhost:3000` or `moz-extension://*` (RFC
 * 6454).
 */
origins?: Array<string>, 
/**
 * Further host names of the first HTTP port, at most 16, in lower case: `photos.example.org`,
 * or `*.example.org` for all names below. No other agent of the cluster has the same one.
 */
hosts?: Array<string>, 
/**
 * `true` if a client address keeps its replica while that replica runs (session affinity).
 */
affinity?: boolean, 
/**
 * Extra port number at which every member serves the first HTTP port, so that clients do not
 * need the agent's name. It is open at `localhost` and, if `reach` is `lan`, also at the
 * member's address in the local network.
 */
published?: number | null, };

/**
 * Port, or range of ports, that the engine publishes: an entry of `ports` in a compose file.
 */
export type PortBinding = { 
/**
 * Address of the computer; `None`: all addresses.
 */
address: string | null, 
/**
 * First port number on the computer; `None`: the engine chooses free ports.
 */
number: number | null, 
/**
 * First port number in the container.
 */
target: number, 
/**
 * Number of consecutive ports after the first one.
 */
further: number, protocol: BindingProtocol, };

/**
 * Protocol of a port.
 */
export type PortProtocol = "http" | "tcp" | "mcp" | "openai";

/**
 * Clients that a port is open to.
 */
export type PortReach = "cluster" | "lan";

/**
 * Completed posting.
 */
export type PostingMade = { posting: number, };

/**
 * Reason of a posting.
 */
export type PostingReason = "issued" | "transferred" | { "held": number } | { "captured": number } | { "released": number } | { "forfeited": number };

/**
 * Posting, for display and export.
 */
export type PostingView = { 
/**
 * Number of the posting, from 1, without gaps.
 */
posting: number, 
/**
 * Wall-clock time of the proposing node, in milliseconds since 1970.
 */
at: number, 
/**
 * Number of the proposal in the log.
 */
proposal: number, 
/**
 * Proposing node.
 */
by: string, reason: PostingReason, auction: number | null, task: number | null, 
/**
 * Payer.
 */
debit: Account, 
/**
 * Recipient.
 */
credit: Account, 
/**
 * Amount in credits.
 */
amount: Credits, };

/**
 * Rule that decided between two claims.
 */
export type Precedence = "epoch" | "earlier" | "smaller_id";

/**
 * Plans the adoption of several Compose projects, and changes nothing.
 */
export type PreviewAdoptions = { 
/**
 * Names of the projects on this computer.
 */
stacks: Array<string>, 
/**
 * Values of variables. A stack gets only those for which its own files have no value.
 */
variables?: { [key in string]: string }, 
/**
 * Contents of the files that this computer cannot read, by absolute path.
 */
files?: { [key in string]: string }, 
/**
 * Class chosen for each source, in every stack that mounts it.
 */
mounts?: { [key in string]: MountClass }, };

/**
 * Previews the placement of an agent, and starts nothing.
 */
export type PreviewAgent = { spec: SpecDraft, 
/**
 * Preferred node.
 */
pin?: string, };

/**
 * Simulates the distribution of a burst of tasks.
 */
export type PreviewBalancer = { 
/**
 * Capabilities that the tasks require.
 */
capabilities: Array<string>, 
/**
 * Strategy to compare with the current strategy.
 */
strategy: StrategyKind, 
/**
 * Number of tasks: default 100, at most 10,000.
 */
burst?: number, };

/**
 * Expands the command of a map without running it; the fields are those of [`StartMap`].
 */
export type PreviewMap = { command: string, inputs: Array<string>, pattern?: string, };

/**
 * Plans the migrations that would balance the cluster.
 */
export type PreviewRebalance = Record<symbol, never>;

/**
 * Shows what releasing stacks would do and in which order, and changes nothing.
 */
export type PreviewRelease = { 
/**
 * Default: all stacks whose files are on this computer.
 */
names?: Array<string>, };

/**
 * Computes the next planned times of a cron line.
 */
export type PreviewSchedule = { cron: string, 
/**
 * Name of the time zone; default: the zone of this computer.
 */
zone?: string, };

/**
 * How a burst would be distributed, given the current loads and assuming that no task ends.
 */
export type PreviewView = { strategy: StrategyKind, 
/**
 * Share of each capable agent, including agents that get no task.
 */
shares: Array<ShareView>, 
/**
 * Number of tasks without an agent.
 */
unassigned: number, 
/**
 * Reason why the unassigned tasks got no agent.
 */
stuck?: Stuck, 
/**
 * Tasks of the busiest agent relative to the mean, in percent; 100 is even.
 */
spread_percent: number, };

/**
 * Kind of a problem.
 */
export type ProblemKind = "duplicate_identity" | "cut_off" | "node_down" | "disk_full" | "disk_failing" | "data_damaged" | "no_quorum" | "engine_silent" | "clock_ahead" | "unknown_network" | "internal_error" | "agent_unhealthy" | "agent_unplaced" | "no_failover" | "update_failed" | "update_pending" | "operation_failed" | "schedule_failed" | "data_waiting" | "snapshot_failing" | "data_unprotected" | "data_conflict" | "data_unconfirmed" | "no_snapshots" | "originals_differ" | "foreign_container" | "backup_failed" | "address_down" | "unreachable" | "port_blocked" | "https_failing" | "secret_exposed" | "admin_claimed" | "reservation_contested" | "notifications_failing" | "threshold" | "files_replaced" | "files_left_behind" | "version_refused";

/**
 * Severity of a problem, the most severe first.
 */
export type ProblemSeverity = "critical" | "warning" | "notice";

/**
 * State that needs the attention of a person, or a quiet notice.
 */
export type ProblemView = { kind: ProblemKind, subject: Subject, severity: ProblemSeverity, 
/**
 * Sentence that names the subject, without a full stop; the cause follows a colon.
 */
text: string, 
/**
 * Consequence and advice; may be empty.
 */
detail: string, 
/**
 * Start of the state; `None` if unknown.
 */
since: number | null, 
/**
 * Remedies, in the order in which a user should try them.
 */
remedies: Array<Remedy>, 
/**
 * Rule that identifies the problem together with its subject; `None` if the problem cannot be
 * dismissed.
 */
rule: AlertRule | null, 
/**
 * Time since which a notification is due; `None` before that, and for a notice.
 */
alerted: number | null, 
/**
 * `true` if a user has dismissed the problem, which makes it a notice.
 */
dismissed: boolean, 
/**
 * Agents that depend on the computer or the engine that the problem is about.
 */
affects: Array<string>, 
/**
 * Next thing that Covey does by itself; `None` if only a person can help.
 */
next?: NextStep, 
/**
 * Problems that follow from this one, which makes it an incident. They have none themselves.
 */
consequences?: Array<ProblemView>, 
/**
 * Both forms of `text`, if the problem concerns the person at the computer `subject`.
 */
personal?: PersonalText, };

/**
 * Program that runs as an agent: its command, environment, files and use of the standard streams.
 */
export type Program = { 
/**
 * Program and arguments; a relative program is looked up in `files`, then in the search path.
 * `${PORT}` stands for the number of the agent's first port, `${PORT_WEB}` for that of its
 * port `web`.
 */
command: Array<string>, 
/**
 * Environment variables in addition to the few set by the node; their values may contain
 * `${PORT}`, too.
 */
env: { [key in string]: string }, 
/**
 * Files written to the working folder of the agent before its start.
 */
files: Array<SpecFile>, stdio: Stdio, 
/**
 * Absolute path of the working folder, which must exist on the node; default: an empty folder
 * that is deleted at the end.
 */
folder?: string, 
/**
 * Tree in the content store that is written to the working folder before the start; an
 * alternative to `files`.
 */
tree?: string, 
/**
 * Confinement; default: the program has the rights of the node's user.
 */
confinement?: Confinement, };

/**
 * Policy on whose programs a node runs. The owner of the node sets the policy, and every node
 * respects it.
 */
export type ProgramPolicy = "own" | "cluster" | "confined";

/**
 * Containers that start, stop and move together.
 *
 * The rest of the specification applies as follows; [`Project::into_spec`] fills it in:
 * - `ports` are the ports that the node's gateway serves. Each leads to the service that lists it
 *   in [`ProjectService::ports`]. The gateway connects through one of that service's `bindings` if
 *   possible, and otherwise through a loopback port: the port's `number`, or a free one.
 * - `secrets` lists the secrets of all services, but each service gets only its own.
 * - `data` holds the named volumes.
 * - `limits.memory_mib` and `limits.cpu_percent` apply to each service without a limit of its own.
 *   `limits.start_ms` and `limits.stop_ms` bound the start and the stop of the whole project.
 * - A service that exits restarts alone, after `restart.backoff_ms` and then after growing delays.
 *   A run of `restart.window_ms` resets the delay.
 */
export type Project = { 
/**
 * Services by name: letters, digits, `.`, `_` and `-`.
 */
services: { [key in string]: ProjectService }, 
/**
 * Names of volumes that the project does not own: they exist in the engine already.
 */
external_volumes: Array<string>, 
/**
 * `true` for a single container that is treated like a program. It gets the variables `PORT`
 * and `COVEY_DATA`, has `${PORT}` substituted in its settings, must answer at all its ports,
 * and uses the agent's stop timeout. In other projects nothing is substituted, as Compose
 * expects.
 */
standalone?: boolean, 
/**
 * The project's name in Compose. If set, containers and networks get the names and labels that
 * Compose would give them. If `None`, they get names that are private to the node.
 */
compose_name?: string, 
/**
 * Networks by key, except those that have only default values.
 */
networks?: { [key in string]: ProjectNetwork }, 
/**
 * How each mounted volume or path is treated, for example whether it is part of snapshots; see
 * [`Project::mount_class`].
 */
mounts?: { [key in string]: MountRecord }, 
/**
 * Computer to which the paths and engine volumes of the mounts refer.
 */
home?: string, 
/**
 * Reference to the compose text from which the project was made.
 */
document?: ProjectDocument, 
/**
 * Reaction to newer images. `None` keeps the previous version's policy; the default is to show
 * a notice.
 */
updates?: UpdatePolicy, 
/**
 * Settings of the external bridge networks, by their name in the engine, as a plan has found
 * them on the home computer. A computer that lacks such a network creates it from these.
 */
external_networks?: { [key in string]: ProjectNetwork }, 
/**
 * Services that run only on the home computer. Elsewhere, the project starts without them.
 */
home_services?: Array<string>, };

/**
 * Origin of the compose text of a project, and the secrets that hold the text.
 *
 * Every member can read specifications, and any line of a compose file may contain a password. The
 * text and its variables are therefore stored as secrets, which never change once they are
 * written.
 */
export type ProjectDocument = { 
/**
 * Absolute path of the compose file; `None` for a pasted text.
 */
file: string | null, 
/**
 * Node that has the file, or at which the text was pasted. It is still `None` in a plan that
 * was made from a file.
 */
node: string | null, 
/**
 * Secrets that hold the parts of the text, in order. In a plan, they still hold the text that
 * is being edited.
 */
parts: Array<string>, 
/**
 * `true` if the text has edits that were not saved to the file.
 */
is_edited: boolean, 
/**
 * Counts the edits of the text that changed a secret's value. Such an edit changes no other
 * setting, so this counter is what makes it an update, which is tried out like any other.
 */
secret_changes: number, };

/**
 * Network of a project, as under `networks` at the top of a compose file.
 */
export type ProjectNetwork = { 
/**
 * Name in the engine; `None`: `PROJECT_KEY`, or the key of an external network.
 */
name: string | null, 
/**
 * `true` if the network exists already, and the project neither creates nor changes it.
 */
external: boolean, 
/**
 * `true` if no traffic leaves the network.
 */
internal: boolean, attachable: boolean, enable_ipv6: boolean, 
/**
 * Driver, such as `macvlan`; `None`: `bridge`.
 */
driver: string | null, driver_opts: { [key in string]: string }, 
/**
 * Address ranges; empty: the engine chooses one.
 */
subnets: Array<NetworkSubnet>, labels: { [key in string]: string }, };

/**
 * Service of a project: one container. An empty value leaves the default of the image or engine.
 */
export type ProjectService = { 
/**
 * Name of the image, such as `postgres:16`; an engine without the image pulls it.
 */
image: string, 
/**
 * Digest that pins the image, so that all computers run the same one: `sha256:` and 64
 * hexadecimal digits.
 */
digest: string | null, 
/**
 * The image's id in the engine. Unlike a digest, it can pin an image that is in no registry.
 */
image_id?: string, 
/**
 * Digest or id of a newer image that has failed or was undone; no automatic update installs
 * it.
 */
skipped_image?: string, 
/**
 * `true` if a missing image must not be pulled by its name, and the start fails instead. In a
 * registry, the same name may belong to a stranger's image.
 */
never_pull?: boolean, 
/**
 * Program and first arguments that replace the entry point of the image.
 */
entrypoint: Array<string>, 
/**
 * Arguments that replace the default arguments of the image.
 */
command: Array<string>, 
/**
 * Environment variables in addition to those of the image.
 */
env: { [key in string]: string }, 
/**
 * Secrets that this service gets as environment variables; each is also in the `secrets` of
 * the specification.
 */
secrets: Array<string>, 
/**
 * User that runs the program, as in `1000:1000`.
 */
user: string | null, 
/**
 * Absolute path of the working folder in the container.
 */
folder: string | null, 
/**
 * Named volumes (`NAME:/PATH`) and folders of the node (`/FOLDER:/PATH`), with `:ro` if they
 * are read-only.
 */
volumes: Array<string>, 
/**
 * Folders in memory, as `/PATH` or with options of the mount, as `/PATH:size=64m`.
 */
tmpfs: Array<string>, 
/**
 * `true` if the files of the image are read-only.
 */
read_only: boolean, network: ServiceNetwork, 
/**
 * Project networks that the service joins, by key. If empty, it joins the network `default`.
 */
networks?: { [key in string]: NetworkEndpoint }, 
/**
 * Name of the container, in a project with a `compose_name`.
 */
container_name?: string, adopted?: AdoptedContainer, 
/**
 * Host name that the container sees as its own.
 */
hostname: string | null, 
/**
 * Further host names, as `NAME:ADDRESS`; the address `host-gateway` stands for the computer.
 */
extra_hosts: Array<string>, 
/**
 * Addresses of name servers.
 */
dns: Array<string>, 
/**
 * Ports of the agent that lead to this service.
 */
ports: Array<PublishedPort>, 
/**
 * Ports that the engine publishes on the computer that runs the project.
 */
bindings?: Array<PortBinding>, 
/**
 * Services that must meet a condition before this one starts, and that stop after it.
 */
depends_on: { [key in string]: ServiceCondition }, health: ServiceCheck, 
/**
 * Exits after which the service starts again, while the other services keep running.
 */
restart: RestartPolicy, 
/**
 * Signal that requests a stop, such as `SIGINT`.
 */
stop_signal: string | null, 
/**
 * Time from that signal until the service is killed, in milliseconds; `None`: ten seconds, or
 * in a standalone project the stop timeout of the agent.
 */
stop_ms: number | null, 
/**
 * `true` if the engine runs a small init program as the first process, to forward signals.
 */
init: boolean, 
/**
 * Memory limit in MiB; `None`: `limits.memory_mib` of the agent.
 */
memory_mib: number | null, 
/**
 * CPU limit in thousandths of a core; `None`: `limits.cpu_percent` of the agent.
 */
cpu_millis: number | null, 
/**
 * Size of `/dev/shm` in MiB.
 */
shm_mib: number | null, 
/**
 * Resource limits by their name in `ulimit`, such as `nofile`.
 */
ulimits: { [key in string]: ServiceUlimit }, 
/**
 * Labels of the container; names that begin with `covey.` are reserved.
 */
labels: { [key in string]: string }, privileges: ServicePrivileges, files?: Array<InlineFile>, 
/**
 * Further settings, by their field in the API of Docker, such as `PidsLimit`. In their values,
 * `service:NAME` stands for the container of a service.
 */
options?: Record<string, unknown>, 
/**
 * Commands that run in the container, in order, after each start.
 */
post_start?: Array<ServiceHook>, 
/**
 * Commands that run in the container, in order, before it gets the stop signal.
 */
pre_stop?: Array<ServiceHook>, };

/**
 * Proposes an answer to a question; the first committed answer is final.
 */
export type ProposeDecision = { question: string, 
/**
 * Proposed answer, at most 64 KiB.
 */
value: string, 
/**
 * Idempotency key: a repeated request returns the first response.
 */
key?: string, };

/**
 * Option of a protocol.
 */
export type ProtocolOption = { name: string, 
/**
 * Description in one sentence.
 */
description: string, 
/**
 * Default value; empty if the option has no default.
 */
default: string, 
/**
 * Value type: `choice`, `integer`, `texts` or `amounts`.
 */
kind: string, 
/**
 * Permitted values of a choice.
 */
choices: Array<string>, unit: string, };

/**
 * Description of a protocol, for input forms.
 */
export type ProtocolView = { name: string, version: number, 
/**
 * Description in one or two sentences.
 */
description: string, 
/**
 * Minimum number of participants.
 */
min_participants: number, 
/**
 * Maximum number of participants.
 */
max_participants: number, 
/**
 * Default percentage of participants that must respond for a result.
 */
quorum_percent: number, options: Array<ProtocolOption>, 
/**
 * `true` if models and people cannot take part.
 */
agents_only: boolean, };

/**
 * Publishes a message on a topic.
 */
export type Publish = { 
/**
 * Name of the topic, without a namespace.
 */
topic: string, body: unknown, 
/**
 * Timeout for delivery to the subscribers' mailboxes, in milliseconds: default
 * `calls.timeout`, at most 600,000.
 */
timeout_ms?: number, 
/**
 * Name under which the message is counted for rate limits; default `operator`.
 */
session?: string, 
/**
 * Idempotency key of the message to each subscriber, as in `agent.call`.
 */
key?: string, };

/**
 * Delivery of a published message.
 */
export type Published = { 
/**
 * Number of subscribers whose mailbox received the message.
 */
delivered: number, 
/**
 * Subscribers that did not receive the message, with the reasons.
 */
failed: Array<TargetOutcome>, };

/**
 * Link from a port of the agent to a TCP port of a service.
 */
export type PublishedPort = { 
/**
 * Name of the port in the specification.
 */
name: string, 
/**
 * Port number in the container. A standalone project may leave it `None`, to use the same
 * number as on the computer.
 */
target: number | null, };

/**
 * Pulls the images of an agent on its node, and updates the agent if they have changed.
 */
export type PullAgentImages = { name: string, 
/**
 * Services to update; default: all.
 */
services?: Array<string>, };

/**
 * Puts files of a backup back into their agent. Its present files stay as a snapshot.
 */
export type PutBackupFiles = { 
/**
 * Result of `backup.open`.
 */
backup: string, 
/**
 * Snapshot of an agent, from `backup.agents`.
 */
snapshot: string, 
/**
 * File or folder in the snapshot; empty for everything.
 */
path: string, };

/**
 * Replaces the files of an agent by a copy of a folder, or its state by that in a JSON file.
 */
export type PutData = { name: string, 
/**
 * Folder of this computer: an absolute path, or a path that begins with `~`.
 */
folder: string, };

/**
 * Sets the Raft group's damaged store aside and starts over with an empty one, if no other
 * node can restore it. The cluster loses everything in that store.
 */
export type QuarantineGroup = Record<symbol, never>;

/**
 * Error of a command. Every node computes the same error, and the state is unchanged.
 */
export type QuestionError = { "unknown": { question: number, } } | { "answered": { question: number, 
/**
 * Node of that person.
 */
by: string, } } | { "late": { question: number, } } | { "not_addressed": { question: number, } } | { "wrong_form": { question: number, } } | { "early": { question: number, } } | { "invalid": { reason: string, } } | { "full": { 
/**
 * Maximum number of open questions.
 */
capacity: number, } };

/**
 * State of a question to people.
 */
export type QuestionState = "open" | "answered" | "expired" | "withdrawn";

/**
 * Question to people.
 */
export type QuestionView = { id: number, text: string, form: AnswerForm, 
/**
 * Agent that asks; `None` for a person or a program.
 */
agent: string | null, 
/**
 * Node of the agent or program that asks.
 */
by: string, 
/**
 * Time of the question, by the clock of that node.
 */
at: number, 
/**
 * Deadline. While the question is open, an outage in which nobody can answer postpones it.
 */
deadline: number, 
/**
 * Minimum role that a node must have for its user to answer.
 */
role: Role, 
/**
 * If set, only this node's user may answer.
 */
node: string | null, 
/**
 * Answer that is used if nobody has answered by the deadline.
 */
default: unknown, state: QuestionState, 
/**
 * The person's answer, or the default answer if the question has expired.
 */
answer: unknown, 
/**
 * Node of the person that answered.
 */
answered_by: string | null, 
/**
 * Device, paired with that node, on which the person answered.
 */
answered_on?: string, 
/**
 * Long text to read before answering; only while the question is open.
 */
details?: string, 
/**
 * Session that awaits the answer; `None` for a question on its own.
 */
session?: number, };

/**
 * Summary of one queue.
 */
export type QueueView = { 
/**
 * Required capabilities of the tasks, joined by `+`.
 */
queue: string, 
/**
 * `true` for a queue of jobs.
 */
is_job?: boolean, strategy: StrategyKind, 
/**
 * `true` if the queue has its own strategy.
 */
own: boolean, waiting: number, 
/**
 * Number of tasks assigned to an agent.
 */
running: number, 
/**
 * Number of capable agents.
 */
agents: number, 
/**
 * Reason why waiting tasks get no agent.
 */
stuck?: Stuck, };

/**
 * Member of the Raft group.
 */
export type RaftMemberView = { node: string, role: RaftRole, 
/**
 * Set if the member is reachable.
 */
reachable: boolean, 
/**
 * Number of entries by which the member is behind; `None` if unknown. Only the leader knows
 * it.
 */
lag: number | null, };

/**
 * Raft role of a node.
 */
export type RaftRole = "outside" | "learner" | "voter" | "leader";

/**
 * Scope of a rate limit.
 */
export type RateScope = "node" | { "cluster": NoMajorityPolicy };

/**
 * Callers that share a rate limit.
 */
export type RateSharing = "each" | "together";

/**
 * Reason why a rate limit refused a call.
 */
export type RateShortage = "rate" | "majority" | "room";

/**
 * Rate limit for one caller or for all.
 */
export type RateView = { 
/**
 * Rule in text format.
 */
rule: string, 
/**
 * Operations that the rule covers.
 */
operation: string, scope: RateScope, 
/**
 * Callers that share the count.
 */
share: RateSharing, 
/**
 * Caller; `None` if all callers share the limit, or if nobody has called recently.
 */
actor: string | null, 
/**
 * Maximum burst.
 */
burst: number, 
/**
 * Calls that this node can admit at once.
 */
remaining: number, 
/**
 * Available tokens of a cluster rate, as last reported to this node. Tokens expire one second
 * after their grant to a node.
 */
cluster_remaining: number | null, 
/**
 * Time until the next token, in milliseconds.
 */
next_ms: number, 
/**
 * Milliseconds until the bucket is full again. For a cluster rate, this is the shared bucket.
 */
full_ms: number, 
/**
 * Calls admitted by this node since its start.
 */
admitted: number, 
/**
 * Calls rejected by this node since its start.
 */
rejected: number, 
/**
 * `true` while no majority is reachable, and only this node's share applies.
 */
no_majority: boolean, };

/**
 * Reads a counter.
 */
export type ReadCounter = { counter: string, 
/**
 * Scope of the counter; default: the scope in which the counter exists, or `cluster`.
 */
scope?: ReplicationScope, 
/**
 * Allows a stale read from the local replica, without a quorum; default `false`.
 */
stale?: boolean, };

/**
 * Reads the answer to a question.
 */
export type ReadDecision = { question: string, 
/**
 * Allows a stale read from the local replica, without a quorum; default `false`.
 */
stale?: boolean, };

/**
 * Takes the next output of a command, and waits up to ten seconds for some. Output is delivered
 * once, so a client whose request fails has to close the command.
 */
export type ReadExec = { id: string, };

/**
 * Reads the newest log lines of a node, since its start.
 */
export type ReadNodeLog = { node: string, 
/**
 * Maximum number of lines; default: all that the node keeps.
 */
lines?: number, 
/**
 * Text that the lines contain, regardless of case; default: all lines.
 */
search?: string, };

/**
 * Reads a variable.
 */
export type ReadVariable = { variable: string, 
/**
 * Scope of the variable; default: the scope in which the variable exists, or `cluster`.
 */
scope?: ReplicationScope, 
/**
 * Allows a stale read from the local replica, without a quorum; default `false`.
 */
stale?: boolean, };

/**
 * Moves that balance the cluster, and the agents that prevent a balance.
 */
export type RebalancePreview = { 
/**
 * Moves in order; empty if no move narrows a gap.
 */
moves: Array<PlannedMove>, 
/**
 * Number of moves that restart the agent on the other node, for lack of state hand-off.
 */
restarts: number, 
/**
 * Agents that cannot leave a node with more than its share.
 */
immovable: Array<ImmovableAgents>, };

/**
 * Change of a running rebalance plan.
 */
export type RebalanceStep = "pause" | "resume" | "abort";

/**
 * Records the sources of the latest version of an agent.
 */
export type RecordAgentSources = { name: string, sources: Sources, 
/**
 * Shell command that sends the files again.
 */
command: string, 
/**
 * Folder in which `command` has to run.
 */
folder: string, };

/**
 * State of the domain's wildcard record.
 */
export type RecordState = "correct" | "no_address" | "missing" | "wrong" | "filtered" | "unknown";

/**
 * Recovers the Raft group by force: a new generation starts with the state of this node,
 * without the lost voters. Voters that return follow the new generation, and changes that only
 * they held are lost.
 */
export type RecoverGroup = Record<symbol, never>;

/**
 * Completed recovery.
 */
export type Recovered = { 
/**
 * Number of changes in the new generation.
 */
revision: number, };

/**
 * Data that a forced recovery on this node would keep, and may lose.
 */
export type RecoveryPreview = { 
/**
 * Reachable voters, including this node if it votes.
 */
voters_reachable: number, 
/**
 * Voters required for a majority.
 */
voters_needed: number, 
/**
 * Unreachable voters. Changes that one of them acknowledged while disconnected from this node
 * are lost, like all later changes on their side.
 */
lost: Array<string>, 
/**
 * Number of changes that this node has. The new group begins with all of them.
 */
revision: number, 
/**
 * Number of those changes that are not known to be committed. They are kept too, although
 * their callers may have been told that the outcome is unknown.
 */
unconfirmed: number, };

/**
 * Everything that a person needs to restore the cluster, with or without Covey.
 */
export type RecoverySheet = { 
/**
 * Name of the cluster.
 */
cluster: string, 
/**
 * Time since which this sheet is valid.
 */
created: number, 
/**
 * Address in restic's notation.
 */
repository: string, password: string, 
/**
 * Address and credentials of the target, and the computer of a folder.
 */
fields: Array<SheetField>, 
/**
 * Target and password as one text to paste.
 */
code: string, 
/**
 * Shell commands that restore files with restic. They may contain credentials.
 */
restic_commands: Array<string>, 
/**
 * Weaknesses of the target, as sentences.
 */
warnings: Array<string>, };

/**
 * Reason for the refusal of a lobby request.
 */
export type Refusal = "refused" | "expired" | "bad_reveal" | "bad_proof" | "bad_certificate" | "revoked" | "busy" | "cannot_admit" | "no_request" | "version" | "member" | "cluster_changed" | "unconfirmed" | "not_creator";

/**
 * Refuses a join request.
 */
export type Refuse = { node: string, };

/**
 * Registers names for this node.
 */
export type Register = { 
/**
 * Names to register, at most 1,000.
 */
names: Array<NameToRegister>, 
/**
 * Agent of this node that owns the names, which are released when the agent ends; default: the
 * node itself.
 */
holder?: string, };

/**
 * Creates a variable with optional rules.
 */
export type RegisterVariable = { 
/**
 * Name of the variable, which must not exist.
 */
variable: string, 
/**
 * Initial value, at most 64 KiB.
 */
value: string, 
/**
 * Scope of the variable; default `cluster`, which commits every write by consensus. `global`
 * replicates to all nodes without a quorum and merges concurrent writes; `local` stores the
 * variable on this node only.
 */
scope?: ReplicationScope, 
/**
 * Strategy for concurrent writes: in scope `global` the default is `last_write_wins`; scope
 * `cluster` permits only `consensus`.
 */
strategy?: MergeStrategy, 
/**
 * Rule for valid values; default: any text.
 */
rule?: ValueRule, 
/**
 * Nodes whose users may write the variable; default: all nodes.
 */
writers?: Array<string>, 
/**
 * Idempotency key: a repeated request returns the first response. Requires scope `cluster`.
 */
key?: string, };

/**
 * Declines credits that were set aside for the caller; they go back to the payer.
 */
export type ReleaseHold = { hold: number, };

/**
 * Releases a lease. Only its holder may do so.
 */
export type ReleaseLease = { 
/**
 * Lock, election or semaphore.
 */
lock: LockKey, 
/**
 * Fencing token with which the lease was granted.
 */
token: number, 
/**
 * Idempotency key: a repeated request returns the first response.
 */
key?: string, };

/**
 * Effects of a release.
 */
export type ReleasePreview = { name: string, 
/**
 * Shell command that starts the stack under Compose afterwards.
 */
command: string, 
/**
 * Changes from the files on the disk to the text that last ran.
 */
diffs: Array<FileDiff>, 
/**
 * Further effects, as sentences for the user.
 */
notes: Array<string>, 
/**
 * Reasons why the stack cannot be released now; empty if it can.
 */
obstacles: Array<string>, 
/**
 * The one of the `notes` on which a person has to decide before Compose starts the stack.
 */
caveat?: string, 
/**
 * Location of the newest data, as a sentence; `None` for a stack without data.
 */
location?: string, 
/**
 * The `command` for a program; `None` only if there are obstacles.
 */
launch?: ComposeLaunch, };

/**
 * Reason for the end of a lease.
 */
export type ReleaseReason = "released" | "expired" | "revoked";

/**
 * Gives up a reservation of this node's user, who gets back half the price of the unused time.
 * Also ends a reservation whose holder has left the cluster.
 */
export type ReleaseReservation = { 
/**
 * Number of the reservation.
 */
reservation: number, };

/**
 * Stops stacks one after another, and hands them back to Compose. A stack that fails does not stop
 * the rest. Continues even if the client disconnects.
 */
export type ReleaseStacks = { 
/**
 * Stacks in the order of the preview.
 */
stacks: Array<ConfirmedRelease>, 
/**
 * `true` writes the compose text and variables that each stack last ran with back to their
 * files.
 */
write_files: boolean, };

/**
 * Step that a user can take to solve a problem.
 */
export type Remedy = { 
/**
 * Label of the button.
 */
label: string, 
/**
 * Command line with the same effect.
 */
line: string, 
/**
 * Effect of the button; `None` for a step that the panel cannot take.
 */
action: RemedyAction | null, 
/**
 * Warning that the user must confirm before the action runs; `None` for a harmless action.
 */
warning: string | null, 
/**
 * Time of the snapshot that the action uses; clients add it to the label.
 */
snapshot_taken: number | null, };

/**
 * Effect of a button: it opens a page of the panel, or runs a command of the control interface.
 */
export type RemedyAction = { "command": "open", "arguments": { place: string, } } | { "command": "agent.restart", "arguments": { name: string, } } | { "command": "agent.resume", "arguments": { name: string, } } | { "command": "schedule.run", "arguments": { name: string, } } | { "command": "data.accept_loss", "arguments": { name: string, } } | { "command": "data.send", "arguments": { name: string, } } | { "command": "data.discard", "arguments": { name: string, id: string, } } | { "command": "task.cancel", "arguments": { tasks: Array<number>, } } | { "command": "coordination.quarantine", "arguments": Record<symbol, never> } | { "command": "agent.move", "arguments": { name: string, to: string, 
/**
 * `true` moves all stacks of its home computer.
 */
group?: boolean, } } | { "command": "agent.decide", "arguments": { name: string, decision: UpdateDecision, } } | { "command": "data.restore", "arguments": { name: string, snapshot: string, discard_unsaved: boolean, } } | { "command": "node.cordon", "arguments": { node: string, on: boolean, } } | { "command": "data.continue", "arguments": { names: Array<string>, } };

/**
 * Error with which an agent answered a call, as in JSON-RPC 2.0.
 */
export type RemoteError = { code: number, message: string, 
/**
 * Further details. For an exception, an object with its `type` and its `traceback`.
 */
data: unknown, };

/**
 * Removes a virtual address.
 */
export type RemoveAddress = { 
/**
 * Stack that has the address; default: the cluster.
 */
stack?: string, };

/**
 * Stops an agent and deletes its specification.
 */
export type RemoveAgent = { name: string, 
/**
 * `true` proceeds even if data would be lost or stranded; default `false`.
 */
force?: boolean, };

/**
 * Removes the cluster's certificate authority; user-supplied certificates stay.
 */
export type RemoveAuthority = Record<symbol, never>;

/**
 * Removes a counter with scope `cluster`, whose value is then zero.
 */
export type RemoveCounter = { counter: string, };

/**
 * Removes the domain, the token and the certificate. The user's DNS record stays.
 */
export type RemoveDomain = Record<symbol, never>;

/**
 * Deletes the files of a leftover.
 */
export type RemoveLeftover = { id: string, };

/**
 * Removes a schedule; its current run continues.
 */
export type RemoveSchedule = { name: string, };

/**
 * Removes a secret; running agents keep their variable.
 */
export type RemoveSecret = { name: string, };

/**
 * Removes a variable.
 */
export type RemoveVariable = { variable: string, 
/**
 * Scope of the variable; default: the scope in which the variable exists, or `cluster`.
 */
scope?: ReplicationScope, 
/**
 * Expected version for compare-and-set; default: any version.
 */
expected?: number, 
/**
 * Idempotency key: a repeated request returns the first response. Requires scope `cluster`.
 */
key?: string, };

/**
 * Renames this node.
 */
export type RenameNode = { 
/**
 * New name, 1 to 40 characters.
 */
name: string, };

/**
 * Requests a new certificate at once.
 */
export type RenewDomain = Record<symbol, never>;

/**
 * Renews a lease. Only its holder may do so.
 */
export type RenewLease = { 
/**
 * Lock, election or semaphore.
 */
lock: LockKey, 
/**
 * Fencing token with which the lease was granted.
 */
token: number, };

/**
 * Reopens a question: deletes its answer, so that a new proposal can decide.
 */
export type ReopenDecision = { question: string, };

/**
 * Starts a new copy of a finished map of this node, with the current contents of its files.
 */
export type RepeatMap = { 
/**
 * Id of the map.
 */
map: number, };

/**
 * Repeat count of an event that stands for several occurrences, which differ only in their agent
 * and measurements.
 */
export type Repeats = { 
/**
 * Number of occurrences; a crash of the node may lose some.
 */
times: number, 
/**
 * Time of the first occurrence.
 */
since: number, 
/**
 * Affected agents, if several.
 */
names?: Array<string>, };

/**
 * Replaces a key with a new one of the same scope, and ends calls that use the old key.
 */
export type ReplaceAssistantKey = { name: string, };

/**
 * Replaces this node's access token, and closes everything that was opened with the old one.
 */
export type ReplaceToken = Record<symbol, never>;

/**
 * Replays an archive: creates the archived items that the cluster lacks.
 */
export type ReplayArchive = { 
/**
 * Id of the archive, as listed by `archive.list`.
 */
id: number, };

/**
 * Archived item that could not be restored.
 */
export type ReplayConflict = { kind: ArchivedKind, name: string, 
/**
 * Archived value; `None` for a variable that had no single value because of concurrent writes.
 */
archived: string | null, 
/**
 * Value in the cluster, if any.
 */
existing: string | null, reason: string, };

/**
 * Result of a replay. A repeated replay finds the restored items as existing.
 */
export type Replayed = { 
/**
 * Restored items.
 */
restored: Array<ReplayedItem>, 
/**
 * Items that existed with the same value.
 */
existing: Array<ReplayedItem>, 
/**
 * Items that exist with another value; the existing value wins.
 */
conflicts: Array<ReplayConflict>, };

/**
 * Archived item.
 */
export type ReplayedItem = { kind: ArchivedKind, name: string, };

/**
 * Replication scope of a counter or variable.
 */
export type ReplicationScope = "local" | "global" | "cluster";

/**
 * Reports a value of a metric that an agent defines itself. The last value within a second counts,
 * and stays valid for at most a minute.
 */
export type ReportMetric = { 
/**
 * Name of lower-case letters, digits and hyphens, at most 32; no name of a measured metric. An
 * agent has at most 16 metrics of its own.
 */
name: string, 
/**
 * Finite number, of which seven digits are kept.
 */
value: number, 
/**
 * Name of an agent of this node; agents that report for themselves may omit the name.
 */
agent?: string, };

/**
 * Asks to join the cluster of a nearby node. If this node is an admin of a cluster with several
 * members and the nearby node is alone, the direction is reversed: that node is offered to join
 * us.
 */
export type RequestJoin = { node: string, };

/**
 * Progress of a join request. The node is admitted once the users on both sides have agreed.
 */
export type RequestProgress = "open" | "accepted" | "confirmed";

/**
 * Join request of a node.
 */
export type RequestView = { node: string, name: string, 
/**
 * Operating system.
 */
os: string, 
/**
 * Six digits shown on both screens.
 */
digits: string, 
/**
 * Four words shown on both screens.
 */
words: Array<string>, expires: number, 
/**
 * Admin that received the request; `None` for this node.
 */
host: string | null, progress: RequestProgress, };

/**
 * Error of a command about reservations. Every node computes the same error, and the state is
 * unchanged.
 */
export type ReservationError = { "model_name": { max: number, } } | "length" | "start" | { "won": { reservation: number, } } | { "repeated": { reservation: number, } } | { "too_soon": { reservation: number, } } | { "unknown_reservation": { reservation: number, } } | { "not_holder": { reservation: number, } } | { "full": { capacity: number, } };

/**
 * Phase of a reservation.
 */
export type ReservationPhase = "booked" | "active" | "ended" | "released" | "cancelled";

/**
 * Reserved resource.
 */
export type ReservationTarget = { "computer": string } | { "model": string };

/**
 * Target and span of a reservation.
 */
export type ReservationTerms = { target: ReservationTarget, 
/**
 * Start of the span, in milliseconds since 1970.
 */
start: number, 
/**
 * First millisecond after the span.
 */
end: number, };

/**
 * Reservation, for display.
 */
export type ReservationView = { 
/**
 * Number of the reservation.
 */
reservation: number, terms: ReservationTerms, phase: ReservationPhase, 
/**
 * Node whose user holds the reservation.
 */
holder: string, 
/**
 * Price of the whole span; `None` if it cost nothing, in which case others can still bid for
 * it.
 */
price: Credits | null, 
/**
 * Part of the price that was returned; `None` before the end.
 */
refund: Credits | null, 
/**
 * Numbers of the open auctions for parts of the span.
 */
contests: Array<number>, };

/**
 * Reserves a computer or a model for this node's user. Unreserved time costs nothing. If another
 * user has reserved the time without paying for it, it is auctioned.
 */
export type Reserve = { target: ReservationTarget, 
/**
 * Start: a time by RFC 3339; `2027-01-31 18:00` or `18:00` in the zone of this computer; or a
 * span from now, such as `2h`. Default: now.
 */
start?: string, 
/**
 * Length, in milliseconds.
 */
length_ms: number, 
/**
 * Credits to bid if another user holds the time; default: the lowest possible bid. If someone
 * else wants the time later, Covey outbids them automatically up to this amount.
 */
bid?: Credits, };

/**
 * Result of [`Reserve`]: which parts of the requested time are reserved, and which are auctioned.
 */
export type Reserved = { 
/**
 * Reservations of this node's user in the span.
 */
reservations: Array<ReservationView>, 
/**
 * Open auctions for parts of the span.
 */
auctions: Array<AuctionView>, };

/**
 * Closes the circuit breaker of an agent, or all of them, on this node and on reachable nodes.
 */
export type ResetGuard = { 
/**
 * Name of the agent; default: all agents.
 */
name?: string, };

/**
 * Refills a rate limit on every node.
 */
export type ResetRate = { 
/**
 * Operation of the rate limit, as written in the rule.
 */
operation: string, 
/**
 * Caller whose rate is refilled; default: all callers.
 */
actor?: string, };

/**
 * Unsets all replicated settings in one step.
 */
export type ResetSettings = { 
/**
 * Expected version of the settings for compare-and-set; default: any version.
 */
expected?: number, 
/**
 * Queues the change at this node for up to ten minutes if there is no quorum; default `false`.
 */
queue?: boolean, };

/**
 * Restarts an agent.
 */
export type RestartAgent = { 
/**
 * Name of the agent.
 */
name: string, };

/**
 * Exits that trigger a restart.
 */
export type RestartPolicy = "permanent" | "transient" | "temporary";

/**
 * Restart rule of an agent, as in Erlang/OTP supervisors.
 */
export type RestartRule = { 
/**
 * Exits that trigger a restart.
 */
policy: RestartPolicy, 
/**
 * Restarts allowed within `window_ms`; the next exit parks the agent as failed.
 */
max_restarts: number, 
/**
 * Sliding window, in milliseconds.
 */
window_ms: number, 
/**
 * Delay before the first restart, in milliseconds; doubles up to thirty seconds.
 */
backoff_ms: number, };

/**
 * Treatment of an agent by a restore.
 */
export type RestoreAction = { "kind": "create" } | { "kind": "skip" } | { "kind": "blocked", reason: string, };

/**
 * Restores the files of a snapshot. The result is a new snapshot on top of the current state.
 */
export type RestoreData = { name: string, 
/**
 * `newest`, the first digits of an id, a time or an age.
 */
snapshot: string, 
/**
 * File or folder to restore, while all other files stay as they are; default: everything.
 */
path?: string, 
/**
 * `true` restores even while snapshots fail. The changes that no snapshot has are then lost.
 */
discard_unsaved?: boolean, };

/**
 * Result of confirming or discarding a restore.
 */
export type RestoreOutcome = { 
/**
 * Agents that were started, or removed.
 */
agents: Array<string>, 
/**
 * Sentences about what is left for the person to do.
 */
notes: Array<string>, };

/**
 * Changes that a restore would make.
 */
export type RestorePlan = { 
/**
 * Argument of `backup.restore`, which carries out exactly this plan.
 */
id: string, run: StoredRun, 
/**
 * Agents, in the order of their creation.
 */
agents: Array<PlannedRestore>, 
/**
 * Sentences about the secrets, schedules and settings.
 */
notes: Array<string>, 
/**
 * Number of bytes to restore.
 */
size: number, };

/**
 * Takes back the dismissal of an open problem.
 */
export type RestoreProblem = { rule: AlertRule, subject: Subject, };

/**
 * State of the restores on this computer.
 */
export type RestoreStatus = { 
/**
 * Running transfer, or the last one since the node started.
 */
transfer: RestoreTransfer | null, 
/**
 * Restore that waits for `backup.confirm` or `backup.discard`.
 */
pending: PendingRestore | null, };

/**
 * Progress of `backup.get`, `backup.put` or `backup.restore`.
 */
export type RestoreTransfer = { 
/**
 * Number that the command has returned.
 */
id: number, 
/**
 * Agent whose files are being read.
 */
agent: string | null, done_bytes: number, total_bytes: number, is_finished: boolean, 
/**
 * One sentence for each part that has failed. A finished transfer without any has succeeded.
 */
errors: Array<string>, };

/**
 * Destination of a folder, a file or a volume.
 */
export type RestoredPath = { 
/**
 * Path or name on the former computer.
 */
from: string, 
/**
 * Path or name on this computer. It equals `from` if that is free.
 */
to: string, };

/**
 * Starts a stopped agent again, with its state.
 */
export type ResumeAgent = { 
/**
 * Name of the agent.
 */
name: string, };

/**
 * Retries the failed and cancelled jobs of a map that this node started.
 */
export type ResumeMap = { 
/**
 * Id of the map.
 */
map: number, };

/**
 * Moves the agents and snapshots of a member to other members, and then removes the member.
 */
export type RetireNode = { node: string, };

/**
 * Condition that prevents a retirement.
 */
export type RetirementObstacle = { kind: RetirementObstacleKind, 
/**
 * Name of the agent or the schedule.
 */
name: string | null, 
/**
 * Sentence without a full stop.
 */
text: string, };

/**
 * Subject of a [`RetirementObstacle`].
 */
export type RetirementObstacleKind = "computer" | "agent" | "data" | "schedule" | "admin";

/**
 * Agents, snapshots and duties that still depend on a member.
 */
export type RetirementView = { 
/**
 * Agents that run on the member.
 */
agents: Array<string>, 
/**
 * Agents with snapshots that no other member stores, including stopped and removed agents.
 */
data: Array<string>, 
/**
 * Number of these snapshots.
 */
snapshots: number, 
/**
 * Conditions that a person must resolve first.
 */
obstacles: Array<RetirementObstacle>, };

/**
 * Reveals a sealed bid during the reveal phase.
 */
export type RevealBid = { auction: number, amount: Credits, 
/**
 * Nonce of the commitment, 64 hexadecimal digits.
 */
nonce: string, 
/**
 * Idempotency key: a repeated request returns the first response.
 */
key?: string, };

/**
 * Gives a secret the value that it had before its last change.
 */
export type RevertSecret = { name: string, };

/**
 * Revision of a name's metadata.
 */
export type Revision = { 
/**
 * Revision, which changes with the metadata.
 */
revision: number, };

/**
 * Revokes a key, and ends the calls that use it.
 */
export type RevokeAssistantKey = { name: string, };

/**
 * Revokes a device, or its unused link; its open requests and subscriptions end.
 */
export type RevokeDevice = { name: string, };

/**
 * Revokes an invite or a join key, or all of them.
 */
export type RevokeInvite = { 
/**
 * Id of the invite; see [`InviteCreated::id`].
 */
id?: string, 
/**
 * `true` instead of `id` revokes all invites and join keys of the cluster.
 */
all?: boolean, };

/**
 * Revokes a lease; the next client in the queue acquires it.
 */
export type RevokeLease = { 
/**
 * Lock, election or semaphore.
 */
lock: LockKey, 
/**
 * Fencing token of the lease to revoke; later leases are unaffected.
 */
token: number, };

/**
 * Revokes the membership of a node permanently.
 */
export type RevokeMember = { node: string, 
/**
 * `true` proceeds even if data would be lost or stranded; default `false`.
 */
force?: boolean, 
/**
 * `true` for a computer that is lost or stolen: it is removed without a hand-over, and all
 * invites and join keys are revoked; default `false`.
 */
lost?: boolean, };

/**
 * Revokes a key; responses that have begun are completed.
 */
export type RevokeModelKey = { name: string, };

/**
 * Role of a member; includes the permissions of all preceding roles.
 */
export type Role = "observer" | "worker" | "admin";

/**
 * Updates an agent to an earlier specification, which becomes its latest version. By default, the
 * agent's data stays as it is, unless the latest update is still in progress. Ports that have been
 * closed since stay closed.
 */
export type RollBackAgent = { name: string, 
/**
 * Number of the version; default: the one that was in effect before the latest.
 */
version?: number, 
/**
 * `true` also restores the data as that version left it. The newer data is not deleted, but is
 * kept as a conflicting snapshot.
 */
with_data?: boolean, };

/**
 * Rolls all settings back to a version, in one step.
 */
export type RollBackSettings = { 
/**
 * Version to restore; 0 is the state before the first version.
 */
to: number, 
/**
 * Expected version of the settings for compare-and-set; default: any version.
 */
expected?: number, 
/**
 * Queues the change at this node for up to ten minutes if there is no quorum; default `false`.
 */
queue?: boolean, };

/**
 * Disk that could take the snapshots.
 */
export type RoomierDisk = { 
/**
 * Mount point.
 */
folder: string, free_bytes: number, };

/**
 * Diagnoses discovery and connection problems; takes some seconds.
 */
export type RunDoctor = Record<symbol, never>;

/**
 * Runs commands, each once on the least busy computer. They continue without the client.
 */
export type RunJobs = { 
/**
 * Jobs: at most 1,000, and 64 KiB in total.
 */
jobs: Array<Partial<JobSpec>>, };

/**
 * Starts the work of a schedule at once, besides the planned times.
 */
export type RunSchedule = { name: string, };

/**
 * State of a run.
 */
export type RunState = "waiting" | "running" | "done" | "failed" | "missed" | "skipped" | "queued";

/**
 * Progress of a run for display, such as the votes for each option and the number needed to win.
 */
export type RunTally = { 
/**
 * Unit of the amounts, for display.
 */
unit: string, 
/**
 * Amounts, in order.
 */
rows: Array<TallyRow>, 
/**
 * Threshold, if the protocol has one.
 */
threshold: Threshold | null, };

/**
 * Runtime of an agent.
 */
export type Runtime = { "kind": "builtin", agent: Builtin, } | { "kind": "program" } & Program | { "kind": "endpoint", 
/**
 * Number of its port on loopback; 0 for an API at `url`.
 */
port: number, 
/**
 * URL of a language model API or an MCP server. The agent's secret is used as the API key.
 */
url?: string, } | { "kind": "project" } & Project;

/**
 * Kind of a runtime.
 */
export type RuntimeKind = "builtin" | "program" | "endpoint" | "project";

/**
 * Sale of a lot.
 */
export type Sale = { winner: Account, bid: Credits, 
/**
 * Amount to pay. In a second-price auction, it can be less than the bid.
 */
price: Credits, };

/**
 * Overwrites the files that a stack came from with its compose text.
 */
export type SaveStackFile = { name: string, 
/**
 * Differences that the user has agreed to overwrite, from `stack.compare_file`.
 */
seen: Array<FileDiff>, };

/**
 * Added schedule.
 */
export type ScheduleAdded = { 
/**
 * First planned time.
 */
next: number, zone: string, };

/**
 * Error of a schedule command; nothing changed.
 */
export type ScheduleError = { "exists": { name: string, } } | { "unknown": { name: string, } } | { "decided": { name: string, } } | { "running": { name: string, task: number, } } | { "rejected": { reason: string, } } | { "too_large": { bytes: number, 
/**
 * Maximum size.
 */
capacity: number, } } | { "full": { 
/**
 * Maximum number of schedules.
 */
capacity: number, } };

/**
 * Next planned times of a cron line.
 */
export type SchedulePreview = { times: Array<number>, zone: string, 
/**
 * Reason why the line has no planned times.
 */
problem: string | null, };

/**
 * Started run.
 */
export type ScheduleStarted = { task: number, };

/**
 * Schedule with its next planned time and its latest runs.
 */
export type ScheduleView = { name: string, cron: string, zone: string, missed: MissedRule, overlap: OverlapRule, alone: AloneRule, 
/**
 * Time after which a run is aborted, in milliseconds; `None` means 30 days.
 */
timeout_ms: number | null, 
/**
 * Command line of the job, or method and capabilities of the task.
 */
work: string, 
/**
 * Job of each run; `None` for a task.
 */
job: JobSpec | null, 
/**
 * Node whose user added the schedule.
 */
owner: string, 
/**
 * Next planned time.
 */
next: number | null, 
/**
 * Latest runs, oldest first, at most 30.
 */
runs: Array<ScheduledRun>, };

/**
 * Run of a schedule, or consecutive planned times without a run.
 */
export type ScheduledRun = { 
/**
 * Planned time of the run, or the latest one if this record covers several. For a run that a
 * user started by hand, the time of the request.
 */
planned: number, 
/**
 * Number of planned times that this record covers; more than 1 only if missed or skipped.
 */
count: number, state: RunState, 
/**
 * Submitted task.
 */
task: number | null, 
/**
 * Reason of a failure.
 */
reason: Excerpt | null, };

/**
 * Work of a schedule.
 */
export type ScheduledWork = { "job": Partial<JobSpec> } | { "task": NewTaskRequest };

/**
 * Scheduling state of a node that accepts no agents.
 */
export type SchedulingView = { 
/**
 * `true` if an admin cordoned the node.
 */
cordoned: boolean, 
/**
 * `true` if the node is shutting down.
 */
leaving: boolean, 
/**
 * Drain in progress.
 */
drain: DrainView | null, };

/**
 * Searches the registered names.
 */
export type SearchNames = NameQuery;

/**
 * Secret without its value.
 */
export type SecretView = { name: string, 
/**
 * Node whose user may change the secret and its audience, besides the admins.
 */
owner: string, 
/**
 * Time of the last change.
 */
at: number, 
/**
 * Members that may read the value.
 */
audience: Audience, 
/**
 * Members of the audience that have the key.
 */
readers: Array<string>, 
/**
 * Names of former readers that may know the value. If there are any, it should be changed.
 */
exposed_to: Array<string>, 
/**
 * Agents whose specifications use the secret.
 */
agents: Array<string>, 
/**
 * `true` if the secret has a previous value that this computer can read.
 */
can_revert?: boolean, };

/**
 * Restarts a stack with the files that were edited in its original folders.
 */
export type SendEdits = { 
/**
 * Name of the agent.
 */
name: string, };

/**
 * Sentence for people, without a full stop.
 */
export type Sentence = Array<SentencePart>;

/**
 * Text, or a reference that a client renders.
 */
export type SentencePart = { "node": string } | { "person": { node: string, device: string | null, } } | { "agent": string } | { "schedule": string } | { "session": number } | { "auction": number } | { "time": number } | string;

/**
 * Highest value of a series.
 */
export type SeriesPeak = { value: number, 
/**
 * First second with this value.
 */
at: number, 
/**
 * `true` if the series is a sum of replicas, and the value is that of the busiest one.
 */
is_of_one_replica: boolean, };

/**
 * Figures of a time range, which do not depend on the length of its steps.
 */
export type SeriesSummary = { 
/**
 * Mean over the measured seconds. For a percentile metric, the percentile over the whole
 * range.
 */
mean: number, 
/**
 * Number of measured seconds.
 */
seconds: number, 
/**
 * Number of events or bytes; `None` unless the metric is a rate.
 */
total: number | null, 
/**
 * Highest value of any single second; `None` for a percentile metric.
 */
peak: SeriesPeak | null, };

/**
 * Time series with one value for each step; `null` marks steps without a measurement.
 */
export type SeriesView = { metric: Metric, 
/**
 * Mean of each step.
 */
mean: Array<number | null>, 
/**
 * Maximum of each step. For a sum of several replicas, the true maximum may be higher.
 */
max: Array<number | null>, 
/**
 * Figures of the whole range; `None` without a measurement.
 */
summary: SeriesSummary | null, };

/**
 * Rank of a server among those that have a model. Earlier variants are chosen first.
 */
export type ServerPriority = "preferred" | "normal" | "fallback" | "separate";

/**
 * Action on one service of a stack, which leaves the other services running.
 */
export type ServiceAction = "start" | "stop" | "restart";

/**
 * Address of a service for the devices of the home network.
 */
export type ServiceAddressView = { name: string, 
/**
 * Best address: a URL, or `HOST:PORT` for other protocols. Empty if the service has none.
 */
url: string, 
/**
 * Published port to which `NAME.DOMAIN` leads, if it has a number.
 */
port: number | null, 
/**
 * Ports that an admin may choose.
 */
ports: Array<number>, 
/**
 * `true` if `NAME.DOMAIN` admits clients from the internet.
 */
is_on_internet: boolean, 
/**
 * Reason why the name or a choice is not in effect, as a sentence.
 */
note: string | null, 
/**
 * Command line that helps with the note.
 */
command: string | null, };

/**
 * Health check of a service: a command in its container that exits with 0. Absent values are those
 * of the image, or else the defaults of Docker.
 */
export type ServiceCheck = { 
/**
 * `["CMD", PROGRAM, ARGUMENT…]`, `["CMD-SHELL", LINE]`, or `["NONE"]` for no check.
 */
test: Array<string>, 
/**
 * Interval of the checks, in milliseconds; default: 30 seconds.
 */
every_ms: number | null, 
/**
 * Timeout of one check, in milliseconds; default: 30 seconds.
 */
timeout_ms: number | null, 
/**
 * Failed checks in a row until the service is unhealthy; default: 3.
 */
failures: number | null, 
/**
 * Time after the start in which failed checks do not count, in milliseconds; default: 0.
 */
start_period_ms: number | null, };

/**
 * Condition that a service meets before the services that depend on it start.
 */
export type ServiceCondition = "started" | "healthy" | "completed";

/**
 * NVIDIA GPUs of a service. GPUs of other makers are devices, such as `/dev/dri`.
 */
export type ServiceGpus = "all" | { "count": number } | { "ids": Array<string> };

/**
 * Command that runs in the container of a service. An empty value leaves that of the container.
 */
export type ServiceHook = { 
/**
 * Program and arguments.
 */
command: Array<string>, user: string | null, 
/**
 * Absolute path of the working folder.
 */
folder: string | null, 
/**
 * Variables in addition to those of the container.
 */
environment: { [key in string]: string }, 
/**
 * `true` for all capabilities.
 */
privileged: boolean, };

/**
 * Image of one service.
 */
export type ServiceImageView = { service: string, 
/**
 * Name of the image, such as `postgres:16`.
 */
image: string, state: ImageState, };

/**
 * Network of a service.
 */
export type ServiceNetwork = "project" | "bridge" | "host" | "none" | { "service": string } | { "container": string };

/**
 * Phase of a service.
 */
export type ServicePhase = "waiting" | "starting" | "running" | "unhealthy" | "backing_off" | "finished" | "stopped";

/**
 * Access of a service to its computer, beyond that of an ordinary container.
 */
export type ServicePrivileges = { 
/**
 * `true` for all capabilities and devices.
 */
privileged: boolean, 
/**
 * `true` if the service sees the processes of the computer.
 */
host_pid: boolean, 
/**
 * Linux capabilities to add, such as `NET_ADMIN`.
 */
cap_add: Array<string>, 
/**
 * Linux capabilities to remove, or `ALL`.
 */
cap_drop: Array<string>, 
/**
 * Options of the engine's security modules, such as `no-new-privileges:true`.
 */
security_opt: Array<string>, 
/**
 * Further groups of the user, by name or number.
 */
group_add: Array<string>, 
/**
 * Kernel parameters of the container's namespaces.
 */
sysctls: { [key in string]: string }, 
/**
 * Devices, as `/DEVICE[:/PATH][:rwm]`, or by their name in the Container Device Interface,
 * such as `nvidia.com/gpu=all`.
 */
devices: Array<string>, gpus: ServiceGpus | null, };

/**
 * Status of a service in the current instance of its project.
 */
export type ServiceStatus = { phase: ServicePhase, 
/**
 * Restarts since the start of the project.
 */
restarts: number, 
/**
 * Last exit or failed health check of a service that is not ready, such as "exited with code
 * 1".
 */
fault: string | null, 
/**
 * Memory in use, in KiB; `None` if not measured.
 */
memory_kib: number | null, };

/**
 * Soft and hard value of a resource limit; -1 is unlimited.
 */
export type ServiceUlimit = { soft: number, hard: number, };

/**
 * Service of a running project.
 */
export type ServiceView = { name: string, status: ServiceStatus, 
/**
 * Warnings about the service's container, as sentences. Most come from the container engine,
 * and name a setting that has no effect on its computer.
 */
warnings: Array<string>, };

/**
 * End of a session.
 */
export type SessionEnd = { "kind": "finished", 
/**
 * `true` if the protocol reached a decision.
 */
settled: boolean, 
/**
 * Result in one sentence.
 */
summary: string, 
/**
 * Result for programs, as JSON.
 */
result: string, } | { "kind": "no_quorum", have: number, need: number, } | { "kind": "aborted", agent: string, failure: ParticipantFailure, } | { "kind": "over_budget", 
/**
 * Maximum number of messages.
 */
messages: number, } | { "kind": "expired" } | { "kind": "cancelled", by: string, reason: string, } | { "kind": "unanswered" };

/**
 * Error of a session command. Every node computes the same error, and the state is unchanged.
 */
export type SessionError = { "unknown_protocol": { protocol: string, } } | { "unknown_session": { session: number, } } | { "ended": { session: number, } } | { "too_many_sessions": { running: number, 
/**
 * Maximum number at this priority.
 */
capacity: number, } } | { "too_few_participants": { have: number, 
/**
 * Minimum of the protocol.
 */
min: number, } } | { "too_many_participants": { have: number, 
/**
 * Maximum number of participants.
 */
max: number, } } | { "duplicate_participant": { agent: string, } } | "too_long" | { "timeouts": { 
/**
 * Minimum duration.
 */
min_ms: number, 
/**
 * Maximum duration.
 */
max_ms: number, } } | { "option": { option: string, problem: InvalidOption, } } | { "not_participant": { agent: string, session: number, } } | { "already_answered": { agent: string, } } | { "wrong_round": { round: number, current: number, } } | { "not_asked": { agent: string, } } | { "too_late": { agent: string, } } | { "participant_failed": { agent: string, } } | { "wrong_node": { agent: string, 
/**
 * Last known node of the agent.
 */
node: string, } } | { "stale_instance": { agent: string, } } | { "malformed": { agent: string, problem: InvalidOption, } } | "too_early" | { "still_running": { session: number, } } | { "already_assessed": { agent: string, session: number, } } | { "agents_only": { protocol: string, } };

/**
 * Rating of a participant by a person or a program, in percent.
 */
export type SessionFeedback = { 
/**
 * Correctness of the response, 0 to 100.
 */
accuracy: number, 
/**
 * Efficiency of the response, 0 to 100.
 */
efficiency: number, };

/**
 * Type of a journal entry.
 */
export type SessionNoteKind = "asked" | "answered" | "failed" | "replaced" | "ended";

/**
 * Outcome of a session.
 */
export type SessionOutcome = "settled" | "unsettled" | "no_quorum" | "aborted" | "over_budget" | "expired" | "cancelled";

/**
 * Priority of a session: part of the capacity is reserved for higher priorities.
 */
export type SessionPriority = "low" | "normal" | "high";

/**
 * Session in a list.
 */
export type SessionRow = { id: number, protocol: string, subject: string, state: SessionState, 
/**
 * Purpose of the current round.
 */
phase: string, 
/**
 * Number of participants whose responses count. Those that only advise are left out.
 */
participants: number, 
/**
 * Number of these participants that have answered.
 */
answered: number, 
/**
 * Node that started the session.
 */
by: string, 
/**
 * Start time in milliseconds since the Unix epoch, by the clock of that node.
 */
at: number, 
/**
 * Duration until the end, or until now, in milliseconds.
 */
elapsed_ms: number, 
/**
 * Time left for the answers of the current round, in milliseconds; 0 after the end.
 */
remaining_ms: number, 
/**
 * Result in one sentence; empty while running.
 */
summary: string, tags: Array<string>, 
/**
 * Number of participants that must respond for a result.
 */
quorum: number, };

/**
 * New session.
 */
export type SessionStarted = { session: number, 
/**
 * State of the session after the wait; `None` without a wait.
 */
view: SessionView | null, };

/**
 * State of a session.
 */
export type SessionState = "running" | "settled" | "unsettled" | "no_quorum" | "aborted" | "over_budget" | "expired" | "cancelled";

/**
 * Session with all details.
 */
export type SessionView = { 
/**
 * Summary, as shown in a list.
 */
row: SessionRow, version: number, 
/**
 * Options, including defaults.
 */
options: { [key in string]: string }, 
/**
 * Current round, from 1.
 */
round: number, 
/**
 * Reaction to a failed participant.
 */
on_failure: FailurePolicy, 
/**
 * Agents that can still stand in for a failed participant.
 */
spares: Array<string>, 
/**
 * Number of messages sent and received.
 */
messages: number, 
/**
 * Maximum number of messages; `None`: unlimited.
 */
max_messages: number | null, priority: SessionPriority, 
/**
 * Client that asked for the session, on the node that started it.
 */
requester: string | null, 
/**
 * Field of knowledge.
 */
domain: string, participants: Array<ParticipantView>, tally: RunTally, 
/**
 * Journal of events, in order.
 */
journal: Array<NoteView>, 
/**
 * End of the session; `None` while running.
 */
end: SessionEnd | null, 
/**
 * Result as text, for protocols whose participants write text.
 */
text?: TextResult, 
/**
 * Full length of the subject in bytes. Set only if the subject is so long that `row` holds
 * just its beginning.
 */
subject_bytes?: number, };

/**
 * Sets or replaces a virtual address, unless a device answers at it. The reply lists the commands
 * that remain to be run on the computers.
 */
export type SetAddress = { 
/**
 * IPv4 address in the home network, outside the router's DHCP range.
 */
ip: string, 
/**
 * Stack that gets the address; default: the cluster.
 */
stack?: string, };

/**
 * Sets what Covey does when newer images of an agent become available. Restarts nothing.
 */
export type SetAgentUpdates = { name: string, policy: UpdatePolicy, };

/**
 * Sets the credits that an account is issued at regular intervals. A new allowance is paid at
 * once.
 */
export type SetAllowance = { to: Account, 
/**
 * Credits of each payment; 0 ends the allowance.
 */
amount: Credits, 
/**
 * Interval between two payments, in milliseconds.
 */
interval_ms: number, };

/**
 * Sets the strategy that distributes tasks.
 */
export type SetBalancer = { 
/**
 * Queue: capabilities joined by `+`; default: all queues without a separate strategy.
 */
queue?: string, 
/**
 * New strategy; if omitted, the queue goes back to the default strategy.
 */
strategy?: StrategyKind, };

/**
 * Sets or changes the domain, accepts the terms of the certificate authority, and requests a
 * certificate. An existing certificate and its names stay in use until that has succeeded.
 */
export type SetDomain = { domain: string, 
/**
 * Id of the DNS provider.
 */
provider: string, 
/**
 * Values of the provider's fields that are not secret.
 */
options: { [key in string]: string }, 
/**
 * Values of the provider's secret fields.
 */
secrets: { [key in string]: string }, 
/**
 * ACME directory; `None` for Let's Encrypt.
 */
acme_url: string | null, 
/**
 * Root certificates for `acme_url` in PEM; `None` keeps those that are stored for this URL,
 * or else uses those of the system.
 */
acme_root: string | null, };

/**
 * Marks the network that this computer is in now as one of its home networks.
 */
export type SetHome = { 
/**
 * `false` to forget the network.
 */
home: boolean, };

/**
 * Changes the budget of a key; the tokens that it has used still count.
 */
export type SetModelBudget = { name: string, 
/**
 * Limit of the key; `None` for no limit.
 */
budget: TokenBudget | null, };

/**
 * Changes the class of a mount, as an update of its stack.
 */
export type SetMountClass = { name: string, 
/**
 * Name of a volume, or absolute path.
 */
source: string, class: MountClass, };

/**
 * Replaces the metadata of a name of this node.
 */
export type SetName = { name: string, 
/**
 * Expected revision for compare-and-set; default: any revision.
 */
expected?: number, metadata: { [key in string]: string | string[] }, };

/**
 * Sets the backend of a namespace.
 */
export type SetNamespace = { namespace: string, backend: NameBackend, };

/**
 * Declares this computer portable or fixed.
 */
export type SetPortable = { 
/**
 * `true` for a computer that is carried around; default: `true` if it has a battery.
 */
portable?: boolean, };

/**
 * Sets which users' programs this node runs.
 */
export type SetPrograms = { programs: ProgramPolicy, };

/**
 * Changes the role of a member.
 */
export type SetRole = { node: string, role: Role, };

/**
 * Sets or changes a secret; agents get the new value at their next start.
 */
export type SetSecret = { 
/**
 * Name of the environment variable, of letters, digits and `_`; a scope such as `db/` may
 * precede it.
 */
name: string, 
/**
 * Value of at most [`SecretValue::MAX_LEN`] bytes.
 */
value: string, 
/**
 * Members that may read the secret; default: unchanged, or all admins if it is
 * new.
 */
audience?: Audience, };

/**
 * Chooses the clients and the port of `https://NAME.DOMAIN`. An absent field keeps its value.
 */
export type SetServiceAddress = { name: string, 
/**
 * `true` to admit clients from the internet. Covey asks them for no password.
 */
internet?: boolean | null, 
/**
 * Published port to which the name leads. It must speak plain HTTP.
 */
port?: number | null, };

/**
 * Chooses the place of this computer's snapshots. They move there in the background.
 */
export type SetSnapshotDisk = { 
/**
 * Existing folder, in which Covey creates one of its own; default: Covey's data folder.
 */
folder?: string, 
/**
 * `true` gives up the snapshots and data folders that are on a missing disk.
 */
lost?: boolean, };

/**
 * Lets agents continue without asking, even if the last changes may be missing.
 */
export type SetUnattended = { target: UnattendedTarget, 
/**
 * `false` lets them wait again.
 */
on: boolean, };

/**
 * Tests a target, creates a repository there or continues an existing one, and starts the first
 * backup.
 */
export type SetUpBackup = { target: BackupTarget, 
/**
 * Password of the repository. By default, Covey generates one for a new repository.
 */
password?: string, 
/**
 * Options that differ from the defaults, or from those before backups were turned off.
 */
options?: BackupOptionChanges, };

/**
 * Writes a variable.
 */
export type SetVariable = { variable: string, 
/**
 * Scope of the variable; default: the scope in which the variable exists, or `cluster`.
 */
scope?: ReplicationScope, 
/**
 * New value, at most 64 KiB.
 */
value: string, 
/**
 * Expected version for compare-and-set; 0: the variable must not exist; default: any version.
 */
expected?: number, 
/**
 * Lease that must still be held for the write to apply; requires scope `cluster`.
 */
fence?: Fence, 
/**
 * Idempotency key: a repeated request returns the first response. Requires scope `cluster`.
 */
key?: string, };

/**
 * Change of one setting.
 */
export type SettingChange = { key: string, target: SettingTarget, 
/**
 * New value; `None` unsets it.
 */
value: string | null, };

/**
 * Edit of one setting.
 */
export type SettingEdit = { target: SettingTarget, key: string, 
/**
 * Previous value; `None`: unset.
 */
old: string | null, 
/**
 * New value; `None`: unset.
 */
new: string | null, };

/**
 * Value type of a setting.
 */
export type SettingKindView = { "kind": "boolean" } | { "kind": "count", 
/**
 * Minimum.
 */
min: number, 
/**
 * Maximum.
 */
max: number, unit: string, } | { "kind": "duration", 
/**
 * Minimum.
 */
min: string, 
/**
 * Maximum.
 */
max: string, } | { "kind": "choice", choices: Array<string>, } | { "kind": "rates" } | { "kind": "names" } | { "kind": "server" } | { "kind": "alert_rules" } | { "kind": "alert_targets" } | { "kind": "mail_server" } | { "kind": "subnets" } | { "kind": "origins" } | { "kind": "text", 
/**
 * Maximum number of characters.
 */
max: number, } | { "kind": "model_aliases" };

/**
 * Source of the value of a setting; later layers override earlier layers.
 */
export type SettingLayer = "default" | "file" | "cluster" | "node" | "runtime";

/**
 * Value set in one layer.
 */
export type SettingLayerView = { layer: SettingLayer, 
/**
 * Node that the value was set for; `None` in all layers but `node`.
 */
node: string | null, value: string, 
/**
 * Node whose user set the value; `None` for a file.
 */
by: string | null, 
/**
 * Time of the change.
 */
at: number | null, 
/**
 * Version of the settings that set the value, if replicated.
 */
version: number | null, };

/**
 * Setting of the running node.
 */
export type SettingOverride = { key: string, 
/**
 * New value; `null` unsets the setting.
 */
value: string | null, };

/**
 * Reason why a value is invalid.
 */
export type SettingProblem = "not_boolean" | "not_integer" | "not_duration" | "not_log_level" | "not_rates" | "not_names" | { "out_of_range": { 
/**
 * Minimum.
 */
min: string, 
/**
 * Maximum.
 */
max: string, } } | { "too_long": { 
/**
 * Maximum length in bytes.
 */
max: number, } } | "not_server" | { "not_alert_rules": { reason: string, } } | "not_alert_targets" | "not_mail_server" | "not_subnets" | "not_origins" | "not_model_aliases";

/**
 * Scope in which a setting can be set.
 */
export type SettingScope = "cluster" | "node";

/**
 * Target of a value: the cluster or one node.
 */
export type SettingTarget = "cluster" | { "node": string };

/**
 * Section of the Settings page in which a setting is shown.
 */
export type SettingTopic = "general" | "notifications" | "alerts" | "data" | "network" | "developer";

/**
 * Setting with its effective value on a node.
 */
export type SettingView = { key: string, topic: SettingTopic, 
/**
 * Short name that is shown to users.
 */
title: string, 
/**
 * Description in one sentence.
 */
description: string, scope: SettingScope, kind: SettingKindView, 
/**
 * Default value.
 */
default: string, 
/**
 * Effective value on this node.
 */
value: string, 
/**
 * Layer of the effective value.
 */
layer: SettingLayer, 
/**
 * All values set for this node, in order of precedence; the last takes effect.
 */
layers: Array<SettingLayerView>, 
/**
 * Values set for individual nodes, including other nodes than this one.
 */
nodes: Array<SettingLayerView>, };

/**
 * Type of the change that created a version.
 */
export type SettingsChangeKind = "changed" | { "rolled_back": { to: number, } } | "reset";

/**
 * Outcome of a change of settings.
 */
export type SettingsChanged = { "outcome": "committed", version: number, changed: number, } | { "outcome": "queued", pending: PendingChange, };

/**
 * Error of a settings command. Every node computes the same error, and the state is unchanged.
 */
export type SettingsError = { "unknown": { key: string, } } | { "invalid": { key: string, value: string, problem: SettingProblem, } } | { "cluster_only": { key: string, } } | { "duplicate": { key: string, } } | "no_changes" | { "version_conflict": { 
/**
 * Current version.
 */
version: number, } } | { "unknown_version": { version: number, } } | { "full": { 
/**
 * Maximum number.
 */
capacity: number, } };

/**
 * Version of the settings.
 */
export type SettingsVersionView = { version: number, 
/**
 * Node whose user created the version.
 */
by: string, 
/**
 * Time of the change.
 */
at: number, kind: SettingsChangeKind, edits: Array<SettingEdit>, };

/**
 * Settings, as known to this node.
 */
export type SettingsView = { 
/**
 * Last known version of the replicated settings.
 */
version: number, settings: Array<SettingView>, 
/**
 * Settings of newer nodes, unknown to this version.
 */
unknown: Array<UnknownSettingView>, 
/**
 * Changes on this node that wait for a majority, oldest first.
 */
pending: Array<PendingChange>, };

/**
 * Outcome of a proposed answer.
 */
export type Settled = { 
/**
 * `true` if this proposal decided the question.
 */
first: boolean, 
/**
 * Final answer; `None` if the question was reopened in the meantime.
 */
decision: DecisionView | null, };

/**
 * Chooses the readers of a secret. Only its owner and admins may.
 */
export type ShareSecret = { name: string, audience: Audience, };

/**
 * Share of an agent in a burst.
 */
export type ShareView = { agent: string, node: string, 
/**
 * Number of tasks that the agent had before the burst.
 */
in_flight: number, 
/**
 * Number of tasks that the agent gets from the burst.
 */
tasks: number, };

/**
 * Folder or file within the data of a stack.
 */
export type SharedFolder = { 
/**
 * The stack that writes the files, and has them in its snapshots.
 */
stack: string, 
/**
 * Relative path in the data folder of that stack.
 */
data_path: string, };

/**
 * Field of the recovery sheet. Debug output omits the value.
 */
export type SheetField = { 
/**
 * Name of the field.
 */
label: string, 
/**
 * Text to type, which may have several lines.
 */
value: string, };

/**
 * Pace of snapshots that are rarer than the agent asks for, because a large file keeps changing.
 */
export type SlowdownView = { interval_s: number, 
/**
 * Maximum age of the changes that a takeover may lose, in seconds.
 */
max_loss_s: number, };

/**
 * Place of a computer's snapshots.
 */
export type SnapshotDiskView = { 
/**
 * Folder that has the snapshots.
 */
folder: string, 
/**
 * `true` if that is Covey's data folder.
 */
is_default: boolean, 
/**
 * Free space of its disk in bytes; `None` if unknown.
 */
free_bytes: number | null, 
/**
 * Folders with snapshots or data whose disks are not mounted.
 */
missing: Array<string>, moving: SnapshotMoveView | null, 
/**
 * Another disk with more free space.
 */
roomier: RoomierDisk | null, 
/**
 * Agents whose files are still on a disk that was chosen earlier, each with its folder.
 */
stragglers: Array<[string, string]>, };

/**
 * Reason why a command about data failed. The data of the agent is unchanged, unless the outcome
 * is unconfirmed.
 */
export type SnapshotError = { "kind": "selector", text: string, } | { "kind": "no_snapshot", name: string, } | { "kind": "no_way_back", name: string, version: number, } | { "kind": "no_leftover", id: string, } | { "kind": "leftover", folder: string, reason: string, } | { "kind": "ambiguous_id", name: string, digits: string, } | { "kind": "no_file", path: string, 
/**
 * Latest snapshot with the path.
 */
latest: string | null, } | { "kind": "part_of_database", path: string, 
/**
 * Folder of the database; empty for the data folder itself.
 */
folder: string, } | { "kind": "no_data_folder", name: string, } | { "kind": "not_discardable", id: string, } | { "kind": "no_edits", name: string, } | { "kind": "edits_clash", name: string, reason: string, } | { "kind": "not_waiting", name: string, } | { "kind": "in_progress", name: string, } | { "kind": "not_replaced", name: string, reason: string, } | { "kind": "unconfirmed", name: string, reason: string, } | { "kind": "folder", folder: string, reason: string, } | { "kind": "no_state", name: string, } | { "kind": "part_of_state", name: string, } | { "kind": "invalid_state", path: string, reason: string, } | { "kind": "no_undo", name: string, reason: string, };

/**
 * Move of the snapshots to another disk.
 */
export type SnapshotMoveView = { 
/**
 * Folder to which they move.
 */
folder: string, 
/**
 * Copied share in percent.
 */
percent: number, 
/**
 * Cause of the failure of the last attempt. Covey tries again.
 */
failure: string | null, };

/**
 * Snapshot from which a waiting agent can start.
 */
export type SnapshotOffer = { 
/**
 * Node on which the agent would start.
 */
node: string, taken: number, 
/**
 * Changes that such a start loses, as the words that follow the agent's name.
 */
forecast: string, };

/**
 * Relation of a snapshot to the agent's current data.
 */
export type SnapshotStanding = "newest" | "earlier" | "conflict" | "last_seconds" | "unreplicated" | "failed_update" | "removed" | "superseded";

/**
 * Snapshot of a data folder: all files as of one instant.
 */
export type SnapshotView = { 
/**
 * Id in hexadecimal digits.
 */
id: string, standing: SnapshotStanding, taken: number, 
/**
 * For a conflict, the time at which it diverged from the newest snapshot, if that is known.
 */
since: number | null, 
/**
 * Size of all files, in bytes.
 */
size: number, 
/**
 * Number of files and links.
 */
files: number, 
/**
 * Reason for the snapshot, as a phrase; empty for a change while the program ran.
 */
cause: string, 
/**
 * Node that took the snapshot.
 */
node: string, 
/**
 * Nodes that have the snapshot.
 */
nodes: Array<string>, };

/**
 * File that an import has looked for.
 */
export type SourceFile = { kind: FileRole, 
/**
 * `None` for an optional file that does not exist.
 */
text: string | null, };

/**
 * Kind of discovery source.
 */
export type SourceKind = "mdns" | "same_machine" | "address_book" | "address" | "dns" | "routing" | "join_key";

/**
 * State of one way to discover nodes, such as multicast or one configured DNS name.
 */
export type SourceReport = { kind: SourceKind, 
/**
 * Address, DNS name or folder that is searched; empty if the source has none.
 */
target: string, state: SourceState, 
/**
 * Time since the last attempt, in milliseconds; `None` before the first attempt.
 */
tried_ms_ago: number | null, 
/**
 * Number of nodes found.
 */
found: number, 
/**
 * Error of the last attempt.
 */
error: string | null, };

/**
 * State of a discovery source.
 */
export type SourceState = "off" | "searching" | "found" | "none_found" | "only_self" | "failing";

/**
 * Files and folders of this computer from which an agent is made. They need not exist.
 */
export type Sources = { 
/**
 * Absolute paths of files, and of folders that count with all their files.
 */
paths: Array<string>, 
/**
 * Absolute paths of folders in which only scripts count, because they may also hold data.
 */
script_folders: Array<string>, };

/**
 * File shipped with a specification.
 */
export type SpecFile = { 
/**
 * Relative path with `/`, without `..`.
 */
path: string, 
/**
 * Contents; base64 in JSON.
 */
contents: string, 
/**
 * `true` for an executable file.
 */
executable: boolean, };

/**
 * State of a version.
 */
export type SpecVersionState = { "kind": "current" } | { "kind": "updating", 
/**
 * Agent or replicas that have not passed their trial.
 */
pending: Array<string>, } | { "kind": "failed", 
/**
 * Agent or replica that failed its trial.
 */
instance: string, reason: string, } | { "kind": "abandoned" } | { "kind": "earlier" };

/**
 * Version of the specification of an agent.
 */
export type SpecVersionView = { 
/**
 * Number of the version, counted from 1.
 */
number: number, 
/**
 * Number of the version that was in effect before; `None` for the first one.
 */
previous: number | null, 
/**
 * Node whose user wrote the version.
 */
author: string, at: number, 
/**
 * Differences from the previous version; empty if that is no longer kept.
 */
changes: Array<FieldChange>, state: SpecVersionState, };

/**
 * New key for an SFTP server.
 */
export type SshKeyPair = { 
/**
 * Value for the target's field `ssh_key`.
 */
private_key: string, 
/**
 * Line for the server's file `authorized_keys`.
 */
public_key: string, };

/**
 * Changes to a stack's compose text. Anything that the draft leaves out keeps its stored value.
 */
export type StackDraft = { base: DraftBase, 
/**
 * New texts of files. The first compose file of a pasted stack is `compose.yaml`.
 */
files?: Array<StackFile>, 
/**
 * Variables to set or remove. An empty `file` stands for the stack's `.env`.
 */
variables?: Array<StackVariable>, 
/**
 * Further profiles of services to include.
 */
profiles?: Array<string>, 
/**
 * Classes that the user has chosen for mounts, by source.
 */
mounts?: { [key in string]: MountClass }, 
/**
 * `true` undoes the changes that were made outside the text; default `false`.
 */
reset?: boolean, };

/**
 * Compose file of a stack.
 */
export type StackFile = { 
/**
 * Path, relative to the folder of the stack if it is inside.
 */
name: string, text: string, };

/**
 * Outcome of the adoption or the release of one stack.
 */
export type StackOutcome = { name: string, 
/**
 * Description of the failure and of the state of the stack; `None` after a success.
 */
error: string | null, };

/**
 * Progress of an adoption or a release.
 */
export type StackProgress = { name: string, step: StackStep, 
/**
 * Description of the step for people.
 */
text: string, 
/**
 * Bytes that are copied, and all bytes; `None` unless a copy of a known size is under way.
 */
bytes: [number, number] | null, };

/**
 * Inputs of the plan of a stack. They contain passwords, so debug output omits them.
 *
 * The fields without a description are those of [`ImportOptions`].
 */
export type StackSources = { 
/**
 * Absolute path of the first compose file.
 */
file: string, 
/**
 * Folder against which relative paths are resolved.
 */
folder: string, 
/**
 * Files that the plan has looked for, by absolute path.
 */
files: { [key in string]: SourceFile }, 
/**
 * Variables from outside the files that the plan has used.
 */
environment: { [key in string]: string }, name: string | null, prefix: string | null, profiles: Array<string>, overrides: Array<string>, env_files: Array<string>, };

/**
 * Step of an adoption or a release.
 */
export type StackStep = "copying" | "returning" | "stopping" | "starting" | "parking" | "handing_over" | "undoing";

/**
 * Compose text of a stack.
 */
export type StackText = { 
/**
 * Id of this text. An edit sends it back, to show which text it is based on.
 */
revision: string, 
/**
 * Compose files, in the order in which they were given.
 */
files: Array<StackFile>, variables: Array<StackVariable>, 
/**
 * Path of the file that the text came from; `None` if it was pasted.
 */
file: string | null, 
/**
 * Folder against which relative paths are resolved.
 */
folder: string, 
/**
 * Node that has `file` and `folder`.
 */
node: string | null, 
/**
 * Changes that other commands made to the version in effect, and that the text does not show.
 */
outside_changes: Array<FieldChange>, };

/**
 * Variable in an environment file of a stack.
 */
export type StackVariable = { 
/**
 * Path of the file, relative to the folder of the stack if it is inside.
 */
file: string, name: string, 
/**
 * In a list, `None` for a hidden value. In an edit, `None` removes the variable.
 */
value: string | null, };

/**
 * Starts an agent.
 */
export type StartAgent = { spec: SpecDraft, 
/**
 * Preferred node: the agent runs there while the node is up.
 */
pin?: string, 
/**
 * Updates an existing agent of the same name; default `false`. If that agent already has this
 * specification, it keeps running undisturbed.
 */
replace?: boolean, 
/**
 * Time to wait for a quorum if the agent is exclusive and no majority of the voters is
 * reachable, in milliseconds: default 0, at most 600,000.
 */
wait_for_quorum_ms?: number, 
/**
 * Values for the secrets of the agent, which are set only if the start is accepted. Covey
 * removes a secret that is created this way once nothing uses it.
 */
secrets?: Record<string, string>, };

/**
 * Starts a backup.
 */
export type StartBackup = Record<symbol, never>;

/**
 * Starts the demo unless it is running. A demo that this command starts ends with this node.
 */
export type StartDemo = Record<symbol, never>;

/**
 * Moves the stacks of a computer to their standby and back. The `drill` of the computer's view
 * shows the progress, and then the report.
 */
export type StartDrill = { 
/**
 * Home computer of the stacks.
 */
node: string, };

/**
 * Applies a plan: compares it with the cluster, and makes the resulting changes in order. Stops at
 * the first failure, but continues if the client disconnects.
 */
export type StartImport = { plan: ImportPlan, 
/**
 * Replaces agents of the same names that do not belong to the file; default `false`.
 */
replace?: boolean, 
/**
 * Agents and schedules to remove, among those that are no longer in the file; default: none.
 */
remove?: Array<string>, };

/**
 * Runs a command once, or once for each input. This node drives the jobs, also after a restart.
 */
export type StartMap = { 
/**
 * Name in lists; default: the name of the program.
 */
name?: string, 
/**
 * Command line, as for a shell. The placeholder `{}` and its variants stand for the input
 * file.
 */
command: string, 
/**
 * Files with one job each, at most 10,000; a folder stands for the visible files directly in
 * it. Empty for a single job.
 */
inputs: Array<string>, 
/**
 * Pattern that the names of the inputs must match, such as `*.wav`.
 */
pattern?: string, 
/**
 * Files and folders that every job gets.
 */
files: Array<string>, 
/**
 * Folder for the files that successful jobs create or change. No existing file is replaced.
 */
results?: string, 
/**
 * Computer of the jobs; default: the least busy one.
 */
node?: string, env: Record<string, string>, 
/**
 * Secrets that the jobs get as environment variables.
 */
secrets: Array<string>, 
/**
 * Confinement of the jobs; default: they have the rights of the user of their computer.
 */
confinement?: Confinement, 
/**
 * Memory limit of each job in MiB; default: none.
 */
memory_mib?: number, 
/**
 * CPU limit of each job in percent of one CPU; default: none.
 */
cpu_percent?: number, };

/**
 * Starts planned migrations; replaces an earlier plan.
 */
export type StartRebalance = { 
/**
 * Migrations in order, from `rebalance.preview`.
 */
moves: Array<PlannedMove>, 
/**
 * Interval between migrations in milliseconds; default 500.
 */
interval_ms?: number, };

/**
 * Carries out a plan. The agents stay stopped until `backup.confirm`.
 */
export type StartRestore = { 
/**
 * Id of the plan.
 */
plan: string, };

/**
 * Starts a session with either `participants` or `capabilities`.
 */
export type StartSession = { 
/**
 * Name of the protocol, as listed by `protocol.list`.
 */
protocol: string, 
/**
 * Subject of the session, for participants and people. If it has more than 1,024 bytes, lists
 * show only its beginning, and `session.subject` returns the whole text.
 */
subject?: string, 
/**
 * Alternative to `subject` for texts of up to 8 MiB: the id of an uploaded folder that has the
 * text in a file named `subject`.
 */
stored_subject?: string, 
/**
 * Options of the protocol as text, by name.
 */
options?: { [key in string]: string }, 
/**
 * Participants: the name of an agent, `model:NAME`, `person:NAME`, `person:COMPUTER` or
 * `person:anyone`. A
 * model may be listed several times.
 */
participants?: Array<string>, 
/**
 * Capabilities: selects the agents that have all of them.
 */
capabilities?: Array<string>, 
/**
 * Substitutes for failed participants; requires `on_failure` to be `replace`.
 */
spares?: string[], 
/**
 * Timeout for a response in milliseconds; default 10,000, with a model 300,000, and with a
 * person 3,600,000.
 */
answer_timeout_ms?: number, 
/**
 * Timeout for the session in milliseconds; default 60,000, and with a model or a person ten
 * times the timeout for a response.
 */
timeout_ms?: number, 
/**
 * Percentage of participants that must respond for a result; the protocol sets the default.
 */
quorum_percent?: number, 
/**
 * Reaction to a failed participant; default `continue`.
 */
on_failure?: FailurePolicy, 
/**
 * Maximum number of messages, sent and received; default: unlimited.
 */
max_messages?: number, 
/**
 * Priority, which determines the available capacity; default `normal`.
 */
priority?: SessionPriority, 
/**
 * Name of the client that makes the request; unrelated to the number of the new session.
 */
session?: string, tags?: Array<string>, 
/**
 * Field of knowledge, on which the weights of votes may depend; default `general`.
 */
domain?: string, 
/**
 * Idempotency key: a repeated request returns the first response.
 */
key?: string, 
/**
 * Time to wait for the end of the session, in milliseconds: default 0, at most 3,600,000.
 */
wait_ms?: number, };

/**
 * Starts a new agent whose data begins as a copy of a folder.
 */
export type StartWithData = { spec: SpecDraft, 
/**
 * Preferred node: the agent runs there while the node is up.
 */
pin?: string, 
/**
 * Folder of this computer: an absolute path, or a path that begins with `~`.
 */
folder: string, 
/**
 * Values for the secrets of the agent, which are set only if the start is accepted. Covey
 * removes a secret that is created this way once nothing uses it.
 */
secrets?: Record<string, string>, };

/**
 * Starts a workflow: steps that depend on others, and undo their effects after a failure.
 */
export type StartWorkflow = { 
/**
 * Name of the workflow. It replaces an ended workflow of that name, but not a running one.
 */
name: string, 
/**
 * Steps by name: at most 200, and 64 KiB in total.
 */
steps: { [key in string]: WorkflowStep }, 
/**
 * Idempotency key: a repeated request starts no other workflow.
 */
key?: string, };

/**
 * Starts the workflow of a YAML or JSON file on this computer.
 */
export type StartWorkflowFile = { path: string, };

/**
 * Account with its newest postings.
 */
export type Statement = { account: Account, 
/**
 * Balance before the first line, in credits.
 */
brought_forward: number, 
/**
 * Changes of the balance, oldest first.
 */
lines: Array<StatementLine>, 
/**
 * Current balance: the sum of `brought_forward` and all lines.
 */
balance: number, 
/**
 * Open holds of the account.
 */
holds: Array<CreditHoldView>, };

/**
 * Change of an account.
 */
export type StatementLine = { posting: number, 
/**
 * Wall-clock time of the proposing node, in milliseconds since 1970.
 */
at: number, 
/**
 * Number of the proposal in the log.
 */
proposal: number, 
/**
 * Proposing node.
 */
by: string, reason: PostingReason, auction: number | null, task: number | null, 
/**
 * Other account of the posting.
 */
counterparty: Account, 
/**
 * Change in credits; negative for a payment.
 */
change: number, 
/**
 * Balance after the posting.
 */
balance: number, };

/**
 * Status of this node and its cluster, in one row.
 */
export type StatusView = { node: string, name: string, cluster: string, cluster_name: string, role: Role, version: string, 
/**
 * Number of live members, including this node.
 */
nodes_alive: number, nodes_known: number, agents_running: number, agents_known: number, 
/**
 * Number of live members, including this node, whose replicated state matched this node's at
 * the last comparison.
 */
converged: number, 
/**
 * Agent messages per second, over all live members.
 */
messages_per_s: number, 
/**
 * `true` if the store accepts writes.
 */
writable: boolean, 
/**
 * Means by which this node distinguishes the loss of a member from the loss of its own
 * network.
 */
witness: Witness, 
/**
 * State of the cluster in one line, which every client shows unchanged.
 */
headline: string, 
/**
 * State of the computers and of the data, in whole sentences.
 */
summary: string, 
/**
 * What would continue if the computer with the most agents failed; `None` without a second
 * computer or without agents. `covey-node` fills this in from [`Node::forecast`](super::Node::forecast).
 */
verdict?: VerdictView, 
/**
 * Open problems and notices, most severe first. Consequences are inside their causes.
 */
problems: Array<ProblemView>, 
/**
 * Freeze of placement: agents stay on their nodes; `None` if placement is not frozen.
 */
frozen?: FreezeView, 
/**
 * Open questions that the user of this node may answer. Clients fetch their forms separately.
 */
questions?: Array<OpenQuestionView>, 
/**
 * Local network of this computer; `None` without one.
 */
network?: NetworkView, 
/**
 * `true` if this computer is portable and has left its home networks.
 */
away?: boolean, 
/**
 * Ids and last names of the nodes that left or were removed, which events still mention.
 */
former_members?: Array<[string, string]>, };

/**
 * Contents of a program's standard streams.
 */
export type Stdio = "log" | "json_rpc" | "mcp";

/**
 * Pauses, resumes or ends the rebalance plan.
 */
export type SteerRebalance = { 
/**
 * Change to apply.
 */
step: RebalanceStep, };

/**
 * State of a step.
 */
export type StepState = "waiting" | "running" | "done" | "failed" | "skipped" | "undoing" | "undone" | "undo_failed" | "queued";

/**
 * Step of a workflow.
 */
export type StepView = { name: string, state: StepState, 
/**
 * Length of the longest chain of dependencies before the step.
 */
layer: number, 
/**
 * Steps that end before this one begins.
 */
needs: Array<string>, 
/**
 * Latest failure, unless the step is done.
 */
reason: Excerpt | null, 
/**
 * Latest task of each part. A step has one part, or one for each element of its list.
 */
tasks: Array<number>, 
/**
 * Number of parts that have ended.
 */
ended: number, 
/**
 * Number of parts; 0 before the step begins.
 */
total: number, 
/**
 * Job whose output to show for this step: the first that failed, or else the first that began.
 */
job: number | null, };

/**
 * Command or task.
 */
export type StepWork = { 
/**
 * Command, in the same forms as the `run` of a step.
 */
run?: string | Array<string> | Partial<JobSpec>, 
/**
 * Task for an agent.
 */
task?: NewTaskRequest, };

/**
 * Stops an agent and keeps its specification.
 */
export type StopAgent = { 
/**
 * Name of the agent.
 */
name: string, };

/**
 * Stops this node.
 */
export type StopNode = { 
/**
 * `true` proceeds even if data would be lost or stranded; default `false`.
 */
force?: boolean, };

/**
 * Backup of one agent or replica: its last good one, as of a run.
 */
export type StoredAgent = { name: string, 
/**
 * Id of the restic snapshot; `None` if the backup has no files of the agent.
 */
snapshot: string | null, 
/**
 * Time of the data.
 */
time: number, 
/**
 * Size of all files, in bytes.
 */
size: number, 
/**
 * `true` if the agent had been removed by the time of the run.
 */
is_removed: boolean, 
/**
 * Sentence that says why this backup is damaged, older than the run, partial or missing.
 */
warning: string | null, };

/**
 * Run of a backup, as the repository has it.
 */
export type StoredRun = { id: string, 
/**
 * Identity of the cluster that wrote the run. A restored cluster has a new one.
 */
writer: string, time: number, 
/**
 * `false` if the run was interrupted, or could not save everything.
 */
is_complete: boolean, 
/**
 * `true` if a check by this cluster has found that some of its files cannot be restored.
 */
is_damaged: boolean, };

/**
 * Selection strategy. The Raft log encodes a strategy by its position in this list, so a
 * new strategy goes last.
 */
export type StrategyKind = "round_robin" | "least_loaded" | "power_of_two" | "capability" | "performance" | "auction";

/**
 * Selection strategy.
 */
export type StrategyView = { strategy: StrategyKind, label: string, 
/**
 * Description in one sentence.
 */
description: string, };

/**
 * Reason why no agent is selected.
 */
export type Stuck = "no_suitable_agent" | "all_overloaded" | "no_bids" | "too_expensive" | "reserved";

/**
 * Subject of a measurement, an alert or a problem.
 */
export type Subject = { "node": string } | { "agent": string } | { "schedule": string } | { "cluster": string };

/**
 * Calls an agent without waiting for the reply.
 */
export type SubmitCall = { call: CallAgent, };

/**
 * Submits tasks, all or none.
 */
export type SubmitTasks = { 
/**
 * Tasks: at most 1,000, and 64 KiB in total.
 */
tasks: Array<NewTaskRequest>, 
/**
 * Submitting client; agents that submit for themselves may omit the name.
 */
session?: string, 
/**
 * W3C trace context. By default, an agent continues the trace of the call that it is handling.
 */
traceparent?: string, };

/**
 * Subscribes an agent of this node to a topic.
 */
export type Subscribe = { 
/**
 * Name of the topic, without a namespace.
 */
topic: string, 
/**
 * Name of the agent; agents that subscribe themselves may omit the name.
 */
agent?: string, };

/**
 * Sends an agent of this node each later event as a notification; replaces an earlier subscription
 * of the agent.
 */
export type SubscribeEvents = { 
/**
 * Event kinds and prefixes of event types, as for a search; default: all events.
 */
kinds?: Array<string>, 
/**
 * Name of the agent; agents that subscribe themselves may omit the name.
 */
agent?: string, 
/**
 * Position from an earlier notification or reply, `oldest` or `newest`; default: `newest`.
 */
position?: string, };

/**
 * State of the succession of admins, as one node sees it.
 */
export type SuccessionView = { 
/**
 * `true` if no admin is reachable, so that this node can accept a successor.
 */
is_possible: boolean, 
/**
 * Members that made themselves admins, and that this node's user has not confirmed.
 */
claimants: Array<string>, 
/**
 * Members, other than admins, whose users have not confirmed the succession of this node.
 */
unconfirmed: Array<string>, };

/**
 * Supervision group of an agent, as in Erlang/OTP.
 */
export type SupervisionGroup = { 
/**
 * Name of the group; its members may run on any nodes.
 */
name: string, strategy: GroupStrategy, 
/**
 * Start order; lower values start first.
 */
order: number, };

/**
 * Limits of synchronous replication for an agent.
 */
export type SyncCoverage = { 
/**
 * Reason why the option cannot be switched on, with the remedy.
 */
refusal: string | null, 
/**
 * Ways in and locations whose latest writes can still be lost, such as "TCP port 5432".
 */
uncovered: Array<string>, };

/**
 * State of synchronous replication.
 */
export type SyncReplicationState = "inactive" | "in_sync" | "catching_up" | "waiting" | "alone";

/**
 * Synchronous replication of an agent.
 */
export type SyncReplicationView = { state: SyncReplicationState, 
/**
 * The state and its consequence, as sentences.
 */
text: string, 
/**
 * Ways in and locations whose latest writes can still be lost, such as "TCP port 5432".
 */
uncovered: Array<string>, };

/**
 * Node on which an agent would continue.
 */
export type TakeoverView = { node: string, 
/**
 * `true` if that node has a copy of the agent's data.
 */
has_copy: boolean, };

/**
 * One line of a tally, such as an option with its number of votes.
 */
export type TallyRow = { label: string, amount: number, 
/**
 * Maximum amount.
 */
max: number, };

/**
 * Outcome for one of many agents: either `answer` or `error`.
 */
export type TargetOutcome = { name: string, 
/**
 * Reply of the agent; a notification has the value `null`.
 */
answer?: CallAnswer, 
/**
 * Reason for the missing reply.
 */
error?: ApiError, };

/**
 * Error of a task command; nothing changed.
 */
export type TaskError = { "kind": "count", count: number, 
/**
 * Maximum number.
 */
capacity: number, } | { "kind": "too_large", bytes: number, 
/**
 * Maximum size.
 */
capacity: number, } | { "kind": "full", 
/**
 * Maximum number of open tasks.
 */
capacity: number, } | { "kind": "out_of_space", 
/**
 * Maximum size of all open tasks.
 */
capacity: number, } | { "kind": "invalid_field", field: string, } | { "kind": "unknown_task", task: number, } | { "kind": "evicted", task: number, } | { "kind": "not_submitter", task: number, } | { "kind": "not_by_auction", queue: string, strategy: StrategyKind, } | { "kind": "pays_by_auction", queue: string, tasks: number, } | { "kind": "too_many_queues", 
/**
 * Maximum number of such queues.
 */
capacity: number, };

/**
 * Page of tasks, the newest first.
 */
export type TaskPage = { tasks: Array<TaskView>, 
/**
 * Upper bound for the ids of the next page; `null` on the last page.
 */
next: number | null, 
/**
 * Number of open tasks in total.
 */
open: number, };

/**
 * State of a task.
 */
export type TaskPhase = "queued" | "running" | "done" | "failed" | "expired" | "cancelled";

/**
 * Priority of a waiting task. Later variants are more urgent. The Raft log encodes variants by
 * their position.
 */
export type TaskPriority = "low" | "normal" | "high";

/**
 * Task as the panel and the command line show it.
 */
export type TaskView = { task: number, 
/**
 * Required capabilities, joined by `+`.
 */
queue: string, 
/**
 * `true` for a job, which a node runs.
 */
is_job?: boolean, method: string, priority: TaskPriority, state: TaskPhase, 
/**
 * Current or last agent.
 */
agent?: string, 
/**
 * Number of the last attempt; 0 before the first.
 */
attempt: number, 
/**
 * Number of failed attempts.
 */
failures: number, 
/**
 * Maximum number of failed attempts.
 */
attempts: number, 
/**
 * Submitting node.
 */
by: string, 
/**
 * Client session that submitted the task, if known.
 */
session?: string, 
/**
 * Time of the submission, by the clock of that node.
 */
at: number, 
/**
 * Time until expiry in milliseconds; absent for tasks that have ended or never expire.
 */
remaining_ms?: number, 
/**
 * Time from acceptance to end, or until now, in milliseconds of the Raft clock.
 */
elapsed_ms: number, 
/**
 * Result; absent for a completed task whose result was evicted.
 */
value?: unknown, 
/**
 * Reason of the failure, outcome of the last attempt, or a note that the result was evicted.
 */
reason?: string, 
/**
 * Maximum price in credits.
 */
pay?: Credits, 
/**
 * Agreed or paid price.
 */
price?: Credits, };

/**
 * Cancelled tasks.
 */
export type TasksCancelled = { 
/**
 * Numbers of the tasks that were open.
 */
tasks: Array<number>, };

/**
 * Accepted tasks.
 */
export type TasksSubmitted = { 
/**
 * Task numbers in the order of the submission.
 */
tasks: Array<number>, };

/**
 * Result of waiting for tasks.
 */
export type TasksWaited = { 
/**
 * Tasks that are still stored, in the requested order.
 */
tasks: Array<TaskView>, 
/**
 * Ids of tasks that have ended, and have since been dropped to save space.
 */
evicted: Array<number>, };

/**
 * Size of a terminal in characters.
 */
export type TerminalSize = { columns: number, rows: number, };

/**
 * Sends a test from this node to every destination of the setting `alerts.notify`.
 */
export type TestAlertTargets = Record<symbol, never>;

/**
 * Result of a session whose participants write text.
 */
export type TextResult = { 
/**
 * Accepted or best text; without a decision, the latest one. Empty if there is none.
 */
text: string, 
/**
 * Author of the text.
 */
author: string | null, 
/**
 * Objections, by participant.
 */
dissent: { [key in string]: string }, 
/**
 * Number of tokens that the participants reported; `None` if no participant did.
 */
tokens: number | null, 
/**
 * Cost in thousandths of a credit, according to the `prices` option. A participant that did
 * not report its usage is assumed to have used all the tokens it was allowed.
 */
cost_thousandths?: number, };

/**
 * Amount that the rows of a tally are measured against, such as "more than half".
 */
export type Threshold = { label: string, amount: number, };

/**
 * Number of tokens, of requests and responses together, that a key may use in each period.
 */
export type TokenBudget = { tokens: number, period: BudgetPeriod, };

/**
 * Access token that replaced the former one.
 */
export type TokenReplaced = { 
/**
 * 64 hexadecimal digits.
 */
token: string, };

/**
 * Tool of an MCP server. To run it, call `agent` with the tool's name as the method.
 */
export type ToolView = { agent: string, name: string, title?: string, description?: string, 
/**
 * JSON Schema of the arguments. It is kept as text to preserve the order of its properties,
 * which is the order in which a form shows them.
 */
schema: string, 
/**
 * `true` if a call waits for the approval of a person.
 */
needs_approval?: boolean, };

/**
 * Reads the oldest events with a correlation id, in causal order.
 */
export type TraceEvents = { correlation: string, };

/**
 * Newest traces of all members that are up.
 */
export type TraceList = { 
/**
 * Traces, at most 100, newest first.
 */
traces: Array<TraceSummary>, 
/**
 * Nodes that did not reply.
 */
silent: Array<string>, };

/**
 * Step of a trace: a request to a service, a call of an agent, or an attempt of a task.
 */
export type TraceSpan = { id: string, 
/**
 * Span that caused this span. It may be missing from the trace, because Covey does not store
 * the spans that programs create themselves.
 */
parent: string | null, 
/**
 * Operation, such as `GET /photos`, `agent.call greet` or `task 17`.
 */
name: string, agent: string, 
/**
 * Node that ran the agent or, if that is unknown, the node that sent the message.
 */
node: string, 
/**
 * Start in microseconds since the Unix epoch.
 */
start_us: number, 
/**
 * Time until the response, in microseconds.
 */
duration_us: number, 
/**
 * Reason of a failure.
 */
error: string | null, };

/**
 * Summary of a trace.
 */
export type TraceSummary = { trace: string, 
/**
 * Name of the first span.
 */
name: string, 
/**
 * Start of the first span, in microseconds since the Unix epoch.
 */
start_us: number, 
/**
 * Time until the end of the last span, in microseconds.
 */
duration_us: number, 
/**
 * Number of spans.
 */
spans: number, 
/**
 * Number of failed spans.
 */
errors: number, 
/**
 * Agent of the first span; `None` from a node of an earlier version.
 */
agent: string | null, };

/**
 * Spans of a trace, as far as members that are up still store them.
 */
export type TraceView = { 
/**
 * Spans: parents before children, otherwise ordered by start. Times are on the clock of this
 * node.
 */
spans: Array<TraceSpan>, 
/**
 * Nodes that did not reply.
 */
silent: Array<string>, };

/**
 * Transfers credits from the caller's account.
 */
export type TransferCredits = { 
/**
 * Account that receives the credits.
 */
to: Account, 
/**
 * Number of credits.
 */
amount: Credits, 
/**
 * Idempotency key: a repeated request returns the first response.
 */
key?: string, };

/**
 * Ends the nightly backups. The repository stays as it is.
 */
export type TurnOffBackup = Record<symbol, never>;

/**
 * Agents for which a person makes the choice.
 */
export type UnattendedTarget = { "agent": string } | { "node": string };

/**
 * Brings back an agent that was removed on this computer, with its state or its files.
 */
export type UndoRemoval = { name: string, };

/**
 * Rollback that undoes an update of images.
 */
export type UndoView = { 
/**
 * Number of the version to return to.
 */
version: number, 
/**
 * Services whose images the update changed.
 */
services: Array<string>, 
/**
 * Time of the update. A rollback with data sets aside all later writes.
 */
at: number, 
/**
 * `true` if the agent has data, which is rolled back too.
 */
with_data: boolean, 
/**
 * `true` if the agent was also changed in other ways, which are undone too.
 */
undoes_edits: boolean, };

/**
 * Key unknown to this version of Covey: set by a newer node, and without effect here.
 */
export type UnknownSettingView = { key: string, target: SettingTarget, value: string, };

/**
 * Location to which an agent may write, and that no snapshot, rollback or move includes.
 */
export type UnprotectedLocation = { "kind": "path", "name": string } | { "kind": "volume", "name": string } | { "kind": "excluded", "name": string } | { "kind": "link", "name": string } | { "kind": "stack", "name": string };

/**
 * Edits that an agent has not received.
 */
export type UnsentEdits = { 
/**
 * Changed, new and deleted files, relative to `folder` if they are in it.
 */
files: Array<string>, 
/**
 * Shell command that sends them.
 */
command: string, 
/**
 * Folder in which `command` has to run.
 */
folder: string, };

/**
 * Unsubscribes an agent of this node from a topic.
 */
export type Unsubscribe = { 
/**
 * Name of the topic, without a namespace.
 */
topic: string, 
/**
 * Name of the agent; agents that unsubscribe themselves may omit the name.
 */
agent?: string, };

/**
 * Ends the subscription of an agent of this node.
 */
export type UnsubscribeEvents = { 
/**
 * Name of the agent; agents that unsubscribe themselves may omit the name.
 */
agent?: string, };

/**
 * Gives an agent a new specification. An agent that is pinned to a node stays pinned, and a
 * stopped agent stays stopped.
 */
export type UpdateAgent = { spec: SpecDraft, };

/**
 * Decision of a person about an update that waits.
 */
export type UpdateDecision = "back" | "wait" | "keep";

/**
 * Reaction to a new image under the tag of a service.
 */
export type UpdateMode = "off" | "notify" | "automatic";

/**
 * The user's choice of what happens when a project has new images.
 */
export type UpdatePolicy = { mode: UpdateMode, 
/**
 * Paths, volumes, excluded files and other stacks that an automatic update may change,
 * although no rollback restores them.
 */
without_rollback: Array<string>, };

/**
 * Rule for the values of a variable, all of which are text.
 */
export type ValueRule = "text" | { "integer": { 
/**
 * Minimum.
 */
min: number, 
/**
 * Maximum.
 */
max: number, } } | "boolean" | { "one_of": { values: Array<string>, } } | "json";

/**
 * Writes of a watched variable.
 */
export type VariableChanges = { 
/**
 * Writes after the known version, oldest first; empty after a timeout.
 */
writes: Array<WrittenView>, 
/**
 * `false` if writes are missing, because old ones were dropped, or because the variable was
 * removed and created again.
 */
complete: boolean, };

/**
 * Result of reading a variable.
 */
export type VariableRead = { 
/**
 * State of the variable; `None` if the variable does not exist.
 */
found: VariableView | null, 
/**
 * Log index of the read; `null` for the scopes `global` and `local`, where the value comes
 * from this node's replica.
 */
index: number | null, };

/**
 * Variable in a list, without its value.
 */
export type VariableRow = { name: string, scope: ReplicationScope, 
/**
 * Size of the value, or of all concurrent values.
 */
bytes: number, 
/**
 * Revision of the last write; in scope `global`, the number of known writes.
 */
version: number, 
/**
 * Node whose user wrote the value.
 */
by: string, 
/**
 * Resolution of concurrent writes; `None` in scope `local`.
 */
strategy: MergeStrategy | null, 
/**
 * Number of concurrent writes from which the value was merged; more than 1 is a conflict.
 */
writes: number, };

/**
 * Written variable.
 */
export type VariableSet = { version: number, };

/**
 * Terms of a variable: value rule and permitted writers.
 */
export type VariableTerms = { rule: ValueRule, 
/**
 * Nodes whose users may write the variable. An empty set admits all nodes.
 */
writers: Array<string>, };

/**
 * State of a variable.
 */
export type VariableView = { name: string, scope: ReplicationScope, 
/**
 * Current value; `None` while concurrent writes conflict.
 */
value: string | null, 
/**
 * Revision of the last write; in scope `global`, the number of known writes.
 */
version: number, 
/**
 * Node whose user wrote the value; for a merged value, the last writer.
 */
by: string, 
/**
 * Value rule and permitted writers.
 */
terms: VariableTerms, 
/**
 * Resolution of concurrent writes; `None` in scope `local`, which has none.
 */
strategy: MergeStrategy | null, 
/**
 * Concurrent writes from which the value was merged, newest last; empty without a conflict.
 */
conflict: Array<ConflictView>, 
/**
 * Previous values, newest last, as far as they are kept.
 */
history: Array<WrittenView>, };

/**
 * Verdict of a check, in increasing severity.
 */
export type Verdict = "unknown" | "ok" | "warn" | "fail";

/**
 * Answer to "what happens if this computer fails now?", in one line.
 */
export type VerdictView = { node: string, 
/**
 * Sentence such as "If kitchen fails, 22 of 27 agents continue."
 */
text: string, 
/**
 * `true` if all agents of the computer continue.
 */
is_complete: boolean, 
/**
 * Last sentence of `text`, if the agents that continue would lack their locks and variables.
 */
caveat?: string, 
/**
 * Other things that stop with the computer, as sentences.
 */
also_stops?: Array<string>, 
/**
 * What a drill would do and stop, in whole sentences; `None` if no stack could take part.
 */
drill_warning?: string, };

/**
 * Waits at a barrier until all parties have arrived.
 */
export type WaitAtBarrier = { barrier: string, 
/**
 * Session that identifies the party on this node; default: a new session. Requests of one
 * session count as one party.
 */
session?: string, 
/**
 * Number of parties that open the barrier, this party included; equal for all parties.
 */
parties: number, 
/**
 * Time after which the barrier breaks for all parties, in milliseconds, at most 3,600,000.
 */
wait_ms: number, 
/**
 * Idempotency key: a repeated request returns the first response. Requires `session`.
 */
key?: string, };

/**
 * Waits until a name is registered on any node.
 */
export type WaitForName = { name: string, 
/**
 * Timeout in milliseconds, at most one hour.
 */
timeout_ms: number, };

/**
 * Waits until a session has ended.
 */
export type WaitForSession = { session: number, 
/**
 * Time to wait in milliseconds: default 60,000, at most 3,600,000.
 */
wait_ms?: number, };

/**
 * Waits until tasks have ended; reports tasks whose results are no longer retained.
 */
export type WaitForTasks = { 
/**
 * Task numbers, at most 1,000.
 */
tasks: Array<number>, 
/**
 * Time to wait in milliseconds, at most 600,000. The reply includes the state of unfinished
 * tasks.
 */
wait_ms: number, };

/**
 * Reason why no magic packet was sent.
 */
export type WakeError = "up" | "unknown_address" | "other_network" | "too_soon" | "unsent";

/**
 * Sends a wake-up signal to a member that is not up.
 */
export type WakeNode = { node: string, };

/**
 * Waits for a change of the holder, such as a new leader.
 */
export type WatchLease = { 
/**
 * Lock, election or semaphore.
 */
lock: LockKey, 
/**
 * Fencing token of the lease that the client last saw; omitted if it saw no holder.
 */
known?: number, 
/**
 * Time to wait for a change, in milliseconds: default 0, at most 3,600,000.
 */
wait_ms?: number, };

/**
 * Waits for writes of a variable with scope `cluster`.
 */
export type WatchVariable = { variable: string, 
/**
 * Scope of the variable; default: the scope in which the variable exists, or `cluster`.
 */
scope?: ReplicationScope, 
/**
 * The last version that the client has seen; default 0, for none.
 */
known?: number, 
/**
 * Time to wait for a write, in milliseconds, at most 3,600,000.
 */
wait_ms: number, };

/**
 * Shows where each agent of a node would move if that node were lost.
 */
export type WhatIfLost = { node: string, };

/**
 * Withdraws the join request of this node.
 */
export type Withdraw = Record<symbol, never>;

/**
 * Withdraws a queued change of settings.
 */
export type WithdrawSetting = { 
/**
 * Id of the change, as listed by `setting.list`.
 */
id: string, };

/**
 * Means by which a node distinguishes the loss of a member from the loss of its own network.
 */
export type Witness = "link" | "router" | "none";

/**
 * Error of a workflow command; nothing has changed.
 */
export type WorkflowError = { "running": { name: string, } } | { "unknown": { name: string, } } | { "ended": { name: string, } } | { "invalid": { 
/**
 * Location of the error, such as `step build`, or `steps` for the plan as a whole.
 */
place: string, reason: string, } } | { "full": { 
/**
 * Maximum number of running workflows.
 */
capacity: number, } } | { "not_starter": { name: string, } } | { "owner_full": { 
/**
 * Maximum number of running workflows of a node.
 */
capacity: number, } };

/**
 * State of a workflow.
 */
export type WorkflowPhase = "running" | "undoing" | "done" | "failed";

/**
 * Workflow without its steps.
 */
export type WorkflowRow = { name: string, state: WorkflowPhase, 
/**
 * Reason of the failure.
 */
reason: Excerpt | null, 
/**
 * Node whose user started the workflow.
 */
owner: string, 
/**
 * Time of the start, by the clock of that node.
 */
at: number, 
/**
 * Time from the start to the end, or until now, in milliseconds.
 */
elapsed_ms: number, 
/**
 * Number of ended steps.
 */
ended: number, 
/**
 * Number of steps.
 */
total: number, 
/**
 * `true` if the workflow is running, but only waits for a free computer or agent.
 */
is_queued: boolean, };

/**
 * Started workflow.
 */
export type WorkflowStarted = { name: string, };

/**
 * Step of a workflow: a command, or a task for an agent. Texts may contain the values of earlier
 * steps, such as `${NAME.stdout}`, and `${item}` in a step with `each`.
 */
export type WorkflowStep = { 
/**
 * Command to run on the least busy computer. It is either a line for `sh`, or a list of a
 * program and its arguments, or a full job specification whose `command` has one of these two
 * forms.
 */
run?: string | Array<string> | Partial<JobSpec>, 
/**
 * Task for an agent, without an idempotency key or a payment.
 */
task?: NewTaskRequest, 
/**
 * Steps that must end before this one begins. Steps whose values it uses need not be listed.
 */
needs?: Array<string>, 
/**
 * Condition: `STEP.succeeded`, `STEP.failed`, `STEP.FIELD == VALUE` or `STEP.FIELD != VALUE`.
 */
if?: string, 
/**
 * List, or lines of text: the step runs for each element, and its values are lists.
 */
each?: unknown, 
/**
 * Number of further tries after a failure: default 0, at most 60.
 */
retries?: number, 
/**
 * Command or task that removes the effect, if the workflow fails or is cancelled later.
 */
undo?: StepWork, };

/**
 * Workflow with its steps.
 */
export type WorkflowView = { workflow: WorkflowRow, 
/**
 * Steps, ordered so that each comes after its dependencies.
 */
steps: Array<StepView>, };

/**
 * Usage of a workload in a time range.
 */
export type Workload = { kind: WorkloadKind, 
/**
 * Name of the workload. Jobs without a name are listed under the name of their program.
 */
name: string, 
/**
 * Percent of all CPUs, averaged over the time in which the node ran; `None` if not measured.
 */
cpu_percent: number | null, 
/**
 * Highest resident memory in bytes; `None` if not measured.
 */
memory_bytes: number | null, 
/**
 * Percent of all CPUs in each step.
 */
cpu: Array<number | null>, 
/**
 * Mean memory in each step, in bytes.
 */
memory: Array<number | null>, };

/**
 * Kind of a workload.
 */
export type WorkloadKind = "agent" | "job" | "program" | "stack" | "container" | "rest";

/**
 * Sends input to a command. If its input buffer is full, waits up to ten seconds.
 */
export type WriteExec = { id: string, 
/**
 * Input; without it, the request only keeps the command running.
 */
input?: ExecInput, };

/**
 * Files in the writable layer of a container.
 */
export type WrittenFiles = { 
/**
 * A sample of the paths: shallow paths first, and paths in `/tmp` last.
 */
paths: Array<string>, 
/**
 * Number of all paths.
 */
total: number, };

/**
 * Files of a snapshot that were written to a folder.
 */
export type WrittenSnapshot = { snapshot: SnapshotView, 
/**
 * Absolute path of the folder.
 */
folder: string, 
/**
 * Files that are damaged, or on no reachable node.
 */
left_out: LeftOutPaths, 
/**
 * Folders and volumes of the agent that the snapshot does not include; empty if only a single
 * path was requested.
 */
unprotected: Array<UnprotectedLocation>, };

/**
 * Write to a variable.
 */
export type WrittenView = { value: string, 
/**
 * Revision of the write.
 */
version: number, 
/**
 * Node whose user wrote the value.
 */
by: string, };

/** What must be given of a specification: the node fills in the rest. */
export type SpecDraft = Pick<AgentSpec, "name" | "runtime"> & Partial<Omit<AgentSpec, "placement">> & { placement?: Partial<Placement> };

/** No parameters. */
export type Nothing = Record<string, never>;

/** Each command: its arguments and its reply. */
export type Commands = {
  "agent.start": { args: StartAgent; reply: null };
  "agent.preview": { args: PreviewAgent; reply: PlacementView };
  "agent.pack": { args: PackAgentFiles; reply: PackedFiles };
  "agent.record_sources": { args: RecordAgentSources; reply: null };
  "agent.unsent_edits": { args: GetUnsentEdits; reply: UnsentEdits | null };
  "agent.update": { args: UpdateAgent; reply: Array<FieldChange> };
  "agent.history": { args: GetAgentHistory; reply: Array<SpecVersionView> };
  "agent.rollback": { args: RollBackAgent; reply: Array<FieldChange> };
  "agent.decide": { args: DecideUpdate; reply: null };
  "agent.pull": { args: PullAgentImages; reply: Array<FieldChange> };
  "agent.images": { args: GetAgentImages; reply: ImagesView };
  "agent.check_images": { args: CheckAgentImages; reply: null };
  "agent.set_updates": { args: SetAgentUpdates; reply: null };
  "registry.login": { args: LogInToRegistry; reply: LoginStored };
  "agent.stop": { args: StopAgent; reply: null };
  "agent.resume": { args: ResumeAgent; reply: null };
  "agent.restart": { args: RestartAgent; reply: null };
  "agent.move": { args: MoveAgent; reply: null };
  "agent.remove": { args: RemoveAgent; reply: null };
  "agent.undo_remove": { args: UndoRemoval; reply: null };
  "agent.call": { args: CallAgent; reply: CallAnswer };
  "agent.notify": { args: NotifyAgent; reply: Notified };
  "agent.broadcast": { args: Broadcast; reply: Array<TargetOutcome> };
  "agent.submit": { args: SubmitCall; reply: CallHandle };
  "agent.result": { args: GetResult; reply: CallState };
  "agent.logs": { args: AgentLogs; reply: LogPage };
  "agent.availability": { args: GetAvailability; reply: AvailabilityReport };
  "agent.explain": { args: ExplainAgent; reply: PlacementView };
  "agent.spec": { args: GetAgentSpec; reply: AgentSpec };
  "agent.lease": { args: GetAgentLease; reply: AgentLeaseView | null };
  "agent.methods": { args: GetAgentMethods; reply: Array<MethodProfile> };
  "agent.calls": { args: GetCalls; reply: CallGraph };
  "agent.locks": { args: GetAgentLocks; reply: Array<LockView> };
  "agent.services": { args: GetAgentServices; reply: Array<ServiceView> };
  "agent.icon": { args: GetAgentIcon; reply: string | null };
  "stack.service": { args: ActOnService; reply: null };
  "agent.state": { args: GetAgentState; reply: AgentStateText };
  "agent.list": { args: ListAgents; reply: Array<AgentView> };
  "exec.open": { args: OpenExec; reply: ExecOpened };
  "exec.write": { args: WriteExec; reply: InputOutcome };
  "exec.read": { args: ReadExec; reply: Array<ExecOutput> };
  "exec.close": { args: CloseExec; reply: null };
  "data.list": { args: ListData; reply: Array<DataHistory> };
  "data.history": { args: GetDataHistory; reply: DataHistory };
  "data.files": { args: ListDataFiles; reply: FileListing };
  "data.diff": { args: DiffData; reply: FileChanges };
  "folder.list": { args: ListFolder; reply: FolderListing };
  "data.get": { args: DownloadData; reply: WrittenSnapshot };
  "data.put": { args: PutData; reply: SnapshotView };
  "data.restore": { args: RestoreData; reply: SnapshotView };
  "data.edits": { args: ListEdits; reply: EditedFiles | null };
  "data.send": { args: SendEdits; reply: EditedFiles };
  "data.discard": { args: DiscardData; reply: null };
  "data.accept_loss": { args: AcceptDataLoss; reply: DataWaitView };
  "data.continue": { args: ContinueAnyway; reply: Array<string> };
  "data.set_unattended": { args: SetUnattended; reply: null };
  "data.start": { args: StartWithData; reply: null };
  "data.mounts": { args: ListMounts; reply: Array<MountView> };
  "data.disk": { args: GetSnapshotDisk; reply: SnapshotDiskView };
  "data.set_disk": { args: SetSnapshotDisk; reply: null };
  "leftover.list": { args: ListLeftovers; reply: Array<LeftoverView> };
  "leftover.get": { args: DownloadLeftover; reply: null };
  "leftover.remove": { args: RemoveLeftover; reply: null };
  "task.submit": { args: SubmitTasks; reply: TasksSubmitted };
  "task.get": { args: GetTask; reply: TaskView };
  "task.list": { args: ListTasks; reply: TaskPage };
  "task.wait": { args: WaitForTasks; reply: TasksWaited };
  "task.cancel": { args: CancelTasks; reply: TasksCancelled };
  "job.run": { args: RunJobs; reply: TasksSubmitted };
  "job.get": { args: GetJob; reply: JobView };
  "job.list": { args: ListJobs; reply: Array<JobView> };
  "job.output": { args: GetJobOutput; reply: JobOutputView };
  "map.start": { args: StartMap; reply: MapStarted };
  "map.preview": { args: PreviewMap; reply: MapPreviewView };
  "map.list": { args: ListMaps; reply: Array<MapView> };
  "map.items": { args: ListMapItems; reply: Array<MapItemView> };
  "map.cancel": { args: CancelMap; reply: null };
  "map.resume": { args: ResumeMap; reply: null };
  "map.repeat": { args: RepeatMap; reply: MapStarted };
  "balancer.get": { args: GetBalancer; reply: BalancerView };
  "balancer.preview": { args: PreviewBalancer; reply: Array<PreviewView> };
  "balancer.set": { args: SetBalancer; reply: null };
  "node.list": { args: ListNodes; reply: Array<NodeView> };
  "status.get": { args: GetStatus; reply: StatusView };
  "doctor.run": { args: RunDoctor; reply: DoctorReport };
  "pairing.get": { args: GetPairing; reply: PairingView };
  "pairing.request": { args: RequestJoin; reply: null };
  "pairing.withdraw": { args: Withdraw; reply: null };
  "pairing.confirm": { args: ConfirmCode; reply: null };
  "pairing.accept": { args: Accept; reply: null };
  "pairing.refuse": { args: Refuse; reply: null };
  "lobby.dial": { args: Dial; reply: Dialled };
  "invite.create": { args: Invite; reply: InviteCreated };
  "invite.revoke": { args: RevokeInvite; reply: null };
  "cluster.join": { args: Join; reply: Dialled };
  "cluster.leave": { args: LeaveCluster; reply: null };
  "cluster.plan": { args: GetJoinPlan; reply: JoinPlan };
  "archive.list": { args: ListArchives; reply: Array<ArchiveRow> };
  "archive.get": { args: GetArchive; reply: Archive };
  "archive.replay": { args: ReplayArchive; reply: Replayed };
  "member.revoke": { args: RevokeMember; reply: null };
  "member.exposure": { args: GetExposure; reply: ExposureView };
  "node.retirement": { args: GetRetirement; reply: RetirementView };
  "node.retire": { args: RetireNode; reply: null };
  "member.role": { args: SetRole; reply: null };
  "succession.get": { args: GetSuccession; reply: SuccessionView };
  "succession.accept": { args: AcceptSuccessor; reply: null };
  "node.links": { args: ListLinks; reply: Array<NodeLinks> };
  "node.autostart": { args: ListAutostart; reply: Array<AutostartView> };
  "node.enable_autostart": { args: EnableAutostart; reply: null };
  "node.what_if": { args: WhatIfLost; reply: Array<FailoverTargetView> };
  "node.drill": { args: StartDrill; reply: null };
  "node.log": { args: ReadNodeLog; reply: Array<string> };
  "node.rename": { args: RenameNode; reply: null };
  "node.label": { args: LabelNode; reply: null };
  "node.programs": { args: SetPrograms; reply: null };
  "node.allow_management": { args: AllowManagement; reply: null };
  "node.manage": { args: ManageNode; reply: CommandReply };
  "node.portable": { args: SetPortable; reply: null };
  "node.home": { args: SetHome; reply: null };
  "demo.start": { args: StartDemo; reply: DemoStarted };
  "demo.end": { args: EndDemo; reply: null };
  "token.replace": { args: ReplaceToken; reply: TokenReplaced };
  "node.stop": { args: StopNode; reply: null };
  "node.cordon": { args: CordonNode; reply: null };
  "node.drain": { args: DrainNode; reply: null };
  "node.wake": { args: WakeNode; reply: null };
  "placement.freeze": { args: FreezePlacement; reply: null };
  "rebalance.preview": { args: PreviewRebalance; reply: RebalancePreview };
  "rebalance.start": { args: StartRebalance; reply: null };
  "rebalance.steer": { args: SteerRebalance; reply: null };
  "rebalance.get": { args: GetRebalance; reply: PlanView | null };
  "topic.publish": { args: Publish; reply: Published };
  "topic.subscribe": { args: Subscribe; reply: null };
  "topic.unsubscribe": { args: Unsubscribe; reply: null };
  "name.register": { args: Register; reply: NameOutcomes };
  "name.deregister": { args: Deregister; reply: null };
  "name.lookup": { args: Lookup; reply: NameHolder | null };
  "name.search": { args: SearchNames; reply: NamePage };
  "name.count": { args: CountNames; reply: NameCount };
  "name.wait": { args: WaitForName; reply: NameHolder };
  "name.set": { args: SetName; reply: Revision };
  "name.deregister_matching": { args: DeregisterMatching; reply: NamesReleased };
  "group.join": { args: JoinGroup; reply: null };
  "group.leave": { args: LeaveGroup; reply: null };
  "group.members": { args: ListMembers; reply: Array<MemberView> };
  "group.list": { args: ListGroups; reply: Array<GroupSize> };
  "namespace.list": { args: ListNamespaces; reply: Array<NamespaceView> };
  "namespace.set": { args: SetNamespace; reply: null };
  "namespace.clean": { args: CleanNamespace; reply: null };
  "coordination.get": { args: GetCoordination; reply: CoordinationView };
  "coordination.recovery": { args: GetRecovery; reply: RecoveryPreview };
  "coordination.recover": { args: RecoverGroup; reply: Recovered };
  "coordination.quarantine": { args: QuarantineGroup; reply: GroupQuarantined };
  "lease.acquire": { args: AcquireLease; reply: LeaseHeld };
  "lease.renew": { args: RenewLease; reply: null };
  "lease.release": { args: ReleaseLease; reply: null };
  "lease.revoke": { args: RevokeLease; reply: null };
  "lease.watch": { args: WatchLease; reply: LockRead };
  "barrier.wait": { args: WaitAtBarrier; reply: BarrierPassed };
  "barrier.break": { args: BreakBarrier; reply: null };
  "counter.add": { args: AddToCounter; reply: Counted };
  "counter.get": { args: ReadCounter; reply: CounterRead };
  "counter.remove": { args: RemoveCounter; reply: null };
  "variable.register": { args: RegisterVariable; reply: VariableSet };
  "variable.set": { args: SetVariable; reply: VariableSet };
  "variable.get": { args: ReadVariable; reply: VariableRead };
  "variable.watch": { args: WatchVariable; reply: VariableChanges };
  "variable.remove": { args: RemoveVariable; reply: null };
  "decision.propose": { args: ProposeDecision; reply: Settled };
  "decision.get": { args: ReadDecision; reply: DecisionRead };
  "decision.reopen": { args: ReopenDecision; reply: null };
  "session.start": { args: StartSession; reply: SessionStarted };
  "session.get": { args: GetSession; reply: SessionView };
  "session.ask": { args: AskModels; reply: SessionStarted };
  "session.subject": { args: GetSessionSubject; reply: string };
  "session.list": { args: ListSessions; reply: Array<SessionRow> };
  "session.wait": { args: WaitForSession; reply: SessionView };
  "session.answer": { args: AnswerInSession; reply: null };
  "session.cancel": { args: CancelSession; reply: null };
  "session.assess": { args: AssessParticipant; reply: null };
  "session.records": { args: ListParticipantRecords; reply: Array<ParticipantRecordView> };
  "protocol.list": { args: ListProtocols; reply: Array<ProtocolView> };
  "setting.list": { args: ListSettings; reply: SettingsView };
  "setting.change": { args: ChangeSettings; reply: SettingsChanged };
  "setting.override": { args: OverrideSettings; reply: null };
  "setting.history": { args: ListSettingVersions; reply: Array<SettingsVersionView> };
  "setting.diff": { args: DiffSettings; reply: Array<SettingEdit> };
  "setting.roll_back": { args: RollBackSettings; reply: SettingsChanged };
  "setting.reset": { args: ResetSettings; reply: SettingsChanged };
  "setting.withdraw": { args: WithdrawSetting; reply: null };
  "guard.get": { args: GetGuard; reply: GuardView };
  "guard.reset": { args: ResetGuard; reply: GuardReset };
  "rate.reset": { args: ResetRate; reply: null };
  "event.append": { args: AppendEvents; reply: EventsAppended };
  "event.subscribe": { args: SubscribeEvents; reply: EventsSubscribed };
  "event.unsubscribe": { args: UnsubscribeEvents; reply: null };
  "event.query": { args: EventQuery; reply: EventPage };
  "event.get": { args: GetEvent; reply: EventView | null };
  "event.trace": { args: TraceEvents; reply: EventTrace };
  "event.follow": { args: FollowEvents; reply: EventsFollowed };
  "event.statistics": { args: GetEventStatistics; reply: EventStatistics };
  "event.check": { args: CheckEvents; reply: EventCheck };
  "auction.create": { args: CreateAuction; reply: AuctionOpened };
  "auction.bid": { args: BidInAuction; reply: BidTaken };
  "auction.accept": { args: AcceptPrice; reply: BidTaken };
  "auction.commit": { args: CommitBid; reply: BidTaken };
  "auction.reveal": { args: RevealBid; reply: BidTaken };
  "auction.close": { args: CloseAuction; reply: AuctionPhaseNow };
  "auction.cancel": { args: CancelAuction; reply: AuctionPhaseNow };
  "auction.list": { args: ListAuctions; reply: Array<AuctionView> };
  "auction.get": { args: GetAuction; reply: AuctionView };
  "auction.kinds": { args: ListAuctionKinds; reply: Array<AuctionKindView> };
  "reservation.create": { args: Reserve; reply: Reserved };
  "reservation.release": { args: ReleaseReservation; reply: null };
  "reservation.list": { args: ListReservations; reply: Array<ReservationView> };
  "allowance.set": { args: SetAllowance; reply: null };
  "allowance.list": { args: ListAllowances; reply: Array<AllowanceView> };
  "ledger.accounts": { args: ListAccounts; reply: Array<AccountView> };
  "ledger.statement": { args: GetStatement; reply: Statement };
  "ledger.issue": { args: IssueCredits; reply: PostingMade };
  "ledger.transfer": { args: TransferCredits; reply: PostingMade };
  "ledger.hold": { args: HoldCredits; reply: CreditsHeld };
  "ledger.capture": { args: CaptureHold; reply: PostingMade };
  "ledger.release": { args: ReleaseHold; reply: PostingMade };
  "ledger.holds": { args: ListHolds; reply: Array<CreditHoldView> };
  "ledger.audit": { args: AuditLedger; reply: LedgerAudit };
  "ledger.export": { args: ExportLedger; reply: Array<PostingView> };
  "ledger.costs": { args: GetCosts; reply: Array<CostView> };
  "metrics.list": { args: ListMetrics; reply: Array<MetricRow> };
  "metrics.report": { args: ReportMetric; reply: null };
  "metrics.get": { args: GetMetrics; reply: MetricsRead };
  "metrics.heat": { args: GetHeat; reply: HeatView };
  "metrics.load": { args: GetLoad; reply: LoadView };
  "metrics.containers": { args: ListContainers; reply: Array<ComputerContainers> };
  "metrics.now": { args: GetMetricsNow; reply: Array<MetricsNow> };
  "metrics.export": { args: ExportMetrics; reply: MetricsExport };
  "metrics.token": { args: GetMetricsToken; reply: MetricsToken };
  "problem.dismiss": { args: DismissProblem; reply: null };
  "problem.restore": { args: RestoreProblem; reply: null };
  "problem.rules": { args: ListAlertRules; reply: Array<AlertRuleRow> };
  "problem.test": { args: TestAlertTargets; reply: Array<AlertTargetOutcome> };
  "secret.set": { args: SetSecret; reply: null };
  "secret.share": { args: ShareSecret; reply: null };
  "secret.list": { args: ListSecrets; reply: Array<SecretView> };
  "secret.revert": { args: RevertSecret; reply: null };
  "secret.remove": { args: RemoveSecret; reply: null };
  "trace.list": { args: ListTraces; reply: TraceList };
  "trace.get": { args: GetTrace; reply: TraceView };
  "schedule.add": { args: AddSchedule; reply: ScheduleAdded };
  "schedule.preview": { args: PreviewSchedule; reply: SchedulePreview };
  "schedule.list": { args: ListSchedules; reply: Array<ScheduleView> };
  "schedule.run": { args: RunSchedule; reply: ScheduleStarted };
  "schedule.remove": { args: RemoveSchedule; reply: null };
  "person.ask": { args: AskPerson; reply: QuestionView };
  "person.answer": { args: AnswerQuestion; reply: null };
  "person.name": { args: NamePerson; reply: null };
  "person.questions": { args: ListQuestions; reply: Array<QuestionView> };
  "address.status": { args: GetAddressStatus; reply: AddressStatus };
  "address.set": { args: SetAddress; reply: AddressStatus };
  "address.remove": { args: RemoveAddress; reply: AddressStatus };
  "https.get": { args: GetHttps; reply: HttpsView };
  "https.create": { args: CreateAuthority; reply: HttpsView };
  "https.remove": { args: RemoveAuthority; reply: null };
  "https.add": { args: AddCertificate; reply: OwnCertificateView };
  "domain.service": { args: SetServiceAddress; reply: ServiceAddressView };
  "device.list": { args: ListDevices; reply: Array<DeviceView> };
  "device.pair": { args: PairDevice; reply: DeviceLink };
  "device.revoke": { args: RevokeDevice; reply: DeviceRevocation };
  "workflow.start": { args: StartWorkflow; reply: null };
  "workflow.start_file": { args: StartWorkflowFile; reply: WorkflowStarted };
  "workflow.get": { args: GetWorkflow; reply: WorkflowView };
  "workflow.list": { args: ListWorkflows; reply: Array<WorkflowRow> };
  "workflow.cancel": { args: CancelWorkflow; reply: null };
  "import.identify": { args: IdentifyFile; reply: FileIdentity };
  "import.plan": { args: PlanImport; reply: ImportPreview };
  "import.classify": { args: ClassifyImport; reply: ImportPlan };
  "import.compare": { args: CompareImport; reply: ImportComparison };
  "import.start": { args: StartImport; reply: Array<ImportOutcome> };
  "stack.text": { args: GetStackText; reply: StackText };
  "stack.plan": { args: PlanStack; reply: ImportPreview };
  "stack.apply": { args: ApplyStack; reply: Array<ImportOutcome> };
  "stack.compare_versions": { args: CompareStackVersions; reply: Array<FileDiff> };
  "stack.compare_file": { args: CompareStackFile; reply: Array<FileDiff> };
  "stack.save_file": { args: SaveStackFile; reply: null };
  "stack.list": { args: ListFoundStacks; reply: FoundStacks };
  "stack.progress": { args: GetStackProgress; reply: Array<StackProgress> };
  "stack.cancel": { args: CancelStackCopy; reply: null };
  "stack.preview_adoptions": { args: PreviewAdoptions; reply: AdoptionsPreview };
  "stack.adopt": { args: AdoptStacks; reply: Array<StackOutcome> };
  "stack.preview_release": { args: PreviewRelease; reply: Array<ReleasePreview> };
  "stack.release": { args: ReleaseStacks; reply: Array<StackOutcome> };
  "cluster.export": { args: ExportCluster; reply: ClusterFile };
  "data.set_mount": { args: SetMountClass; reply: null };
  "domain.providers": { args: ListDnsProviders; reply: Array<DnsProviderView> };
  "domain.set": { args: SetDomain; reply: DomainView };
  "domain.renew": { args: RenewDomain; reply: DomainView };
  "domain.check": { args: CheckDomain; reply: DomainCheck };
  "domain.remove": { args: RemoveDomain; reply: null };
  "backup.status": { args: GetBackup; reply: BackupView };
  "backup.setup": { args: SetUpBackup; reply: RecoverySheet };
  "backup.edit": { args: EditBackup; reply: RecoverySheet | null };
  "backup.sheet": { args: GetRecoverySheet; reply: RecoverySheet };
  "backup.ssh_key": { args: GenerateBackupSshKey; reply: SshKeyPair };
  "backup.off": { args: TurnOffBackup; reply: null };
  "backup.now": { args: StartBackup; reply: null };
  "backup.check": { args: CheckBackup; reply: null };
  "backup.cancel": { args: CancelBackup; reply: null };
  "backup.forget": { args: ForgetBackups; reply: number };
  "backup.open": { args: OpenBackup; reply: OpenedBackup };
  "backup.agents": { args: ListBackupAgents; reply: Array<StoredAgent> };
  "backup.files": { args: ListBackupFiles; reply: FileListing };
  "backup.get": { args: GetBackupFiles; reply: number };
  "backup.put": { args: PutBackupFiles; reply: number };
  "backup.plan": { args: PlanRestore; reply: RestorePlan };
  "backup.restore": { args: StartRestore; reply: number };
  "backup.restore_status": { args: GetRestoreStatus; reply: RestoreStatus };
  "backup.cancel_restore": { args: CancelRestore; reply: null };
  "backup.confirm": { args: ConfirmRestore; reply: RestoreOutcome };
  "backup.discard": { args: DiscardRestore; reply: RestoreOutcome };
  "agent.tools": { args: ListTools; reply: Array<ToolView> };
  "model.list": { args: ListModels; reply: ModelCatalog };
  "model.chat": { args: ChatWithModel; reply: ModelAnswer };
  "assistant.keys": { args: ListAssistantKeys; reply: Array<AssistantKeyView> };
  "assistant.add_key": { args: AddAssistantKey; reply: NewAssistantKey };
  "assistant.replace_key": { args: ReplaceAssistantKey; reply: NewAssistantKey };
  "assistant.revoke_key": { args: RevokeAssistantKey; reply: null };
  "model.keys": { args: ListModelKeys; reply: Array<ModelKeyView> };
  "model.add_key": { args: AddModelKey; reply: NewModelKey };
  "model.set_budget": { args: SetModelBudget; reply: null };
  "model.revoke_key": { args: RevokeModelKey; reply: null };
};

/** Each topic: its parameters and its rows, which all have an `id`. */
export type Topics = {
  status: { params: Nothing; row: StatusView & { id: string } };
  nodes: { params: Nothing; row: NodeView & { id: string } };
  agents: { params: Nothing; row: AgentView & { id: string } };
  pairing: { params: Nothing; row: PairingView & { id: string } };
  events: { params: Nothing; row: EventView & { id: string } };
  logs: { params: { name: string }; row: LogLine & { id: string } };
  names: { params: { prefix?: string }; row: ChangeView & { id: string } };
  settings: { params: { after?: number | null }; row: SettingsVersionView & { id: string } };
};

/** Every command, in the order in which people should meet them. */
export const COMMANDS = [
  {"description":"Run a program, or one of the agents that come with Covey.","keywords":["run","create","new","deploy"],"name":"agent.start","role":"admin","tier":"t0","title":"Start an agent"},
  {"description":"Compare all computers as hosts of an agent that is not started yet.","keywords":["plan","dry run","candidates","placement"],"name":"agent.preview","role":"observer","tier":"read","title":"Preview the start of an agent"},
  {"description":"Combine files and folders of this computer for the specification of a program.","keywords":["upload","folder","files"],"name":"agent.pack","role":"admin","tier":"t0","title":"Pack the files of an agent"},
  {"description":"Remember from which files of this computer an agent was made.","keywords":["files","origin"],"name":"agent.record_sources","role":"admin","tier":"t0","title":"Record the sources of an agent"},
  {"description":"List the files that have changed since this computer sent them.","keywords":["files","changed","outdated"],"name":"agent.unsent_edits","role":"admin","tier":"read","title":"List an agent's unsent edits"},
  {"description":"Change the specification of an agent; the previous version returns if the new one fails.","keywords":["set","change","upgrade","scale"],"name":"agent.update","role":"admin","tier":"t1","title":"Update an agent"},
  {"description":"List the last ten specifications of an agent, with their differences.","keywords":["revisions","changes","diff"],"name":"agent.history","role":"observer","tier":"read","title":"List the versions of an agent"},
  {"description":"Return to an earlier version of an agent, with its present data or that from before the update.","keywords":["undo","revert","previous"],"name":"agent.rollback","role":"admin","tier":"t1","title":"Roll an agent back"},
  {"description":"Go back, keep waiting, or keep a new version that does not answer.","keywords":["cancel","stuck","wait"],"name":"agent.decide","role":"admin","tier":"t1","title":"Decide about an update"},
  {"description":"Pull the newest images under the tags of an agent, and update it to them.","keywords":["upgrade","docker","latest","digest"],"name":"agent.pull","role":"admin","tier":"t1","title":"Update the images of an agent"},
  {"description":"List the images of an agent, and their updates.","keywords":["docker","outdated","tags"],"name":"agent.images","role":"observer","tier":"read","title":"List the images of an agent"},
  {"description":"Ask the registries for newer images of an agent, without downloading them.","keywords":["docker","outdated","upgrade"],"name":"agent.check_images","role":"admin","tier":"t0","title":"Look for newer images"},
  {"description":"Ignore the newer images of an agent, show them, or install them at night.","keywords":["automatic","watchtower","upgrade"],"name":"agent.set_updates","role":"admin","tier":"t0","title":"Choose how images are updated"},
  {"description":"Store a login with which your computers pull private images.","keywords":["docker","private","ghcr"],"name":"registry.login","role":"admin","tier":"t0","title":"Add a registry login"},
  {"description":"Stop an agent and keep its specification.","keywords":["halt","end","pause","suspend"],"name":"agent.stop","role":"admin","tier":"t1","title":"Stop an agent"},
  {"description":"Start a stopped agent again, with the state that it exported.","keywords":["continue","start","wake"],"name":"agent.resume","role":"admin","tier":"t0","title":"Resume an agent"},
  {"description":"Restart an agent, or start one that stopped or failed.","keywords":["again","reset","resume"],"name":"agent.restart","role":"admin","tier":"t1","title":"Restart an agent"},
  {"description":"Pin an agent to a computer, or place it automatically.","keywords":["migrate","place","pin","relocate"],"name":"agent.move","role":"admin","tier":"t1","title":"Move an agent"},
  {"description":"Stop an agent and delete its specification.","keywords":["delete","retire","rm"],"name":"agent.remove","role":"admin","tier":"t1","title":"Remove an agent"},
  {"description":"Bring back an agent that was removed on this computer, with its state or files.","keywords":["undelete","restore","rm"],"name":"agent.undo_remove","role":"admin","tier":"t0","title":"Undo the removal of an agent"},
  {"description":"Send an agent a message and wait for its answer.","keywords":["message","send","request","test"],"name":"agent.call","role":"worker","tier":"t0","title":"Call an agent"},
  {"description":"Send an agent a message without an answer.","keywords":["message","send","cast","fire and forget"],"name":"agent.notify","role":"worker","tier":"t0","title":"Notify an agent"},
  {"description":"Send one message to many agents, selected by name or by what they offer, and list each outcome.","keywords":["broadcast","multicast","fan out"],"name":"agent.broadcast","role":"worker","tier":"t0","title":"Call many agents"},
  {"description":"Send an agent a message and fetch its answer later.","keywords":["async","background","future"],"name":"agent.submit","role":"worker","tier":"t0","title":"Call an agent asynchronously"},
  {"description":"Fetch the answer to an asynchronous call.","keywords":["async","await","future","handle"],"name":"agent.result","role":"worker","tier":"read","title":"Get the answer of a call"},
  {"description":"Read or search the log of an agent, wherever it ran.","keywords":["output","stderr","search"],"name":"agent.logs","role":"worker","tier":"read","title":"Read an agent's log"},
  {"description":"Report how long agents were up in the last 30 days, and the cause of each outage.","keywords":["uptime","availability","downtime","outage"],"name":"agent.availability","role":"observer","tier":"read","title":"Show uptime and outages"},
  {"description":"Compare all computers as hosts of an agent, with scores and exclusions.","keywords":["why","candidates","score","waiting","unplaced"],"name":"agent.explain","role":"observer","tier":"read","title":"Explain a placement"},
  {"description":"Return the specification of an agent, with its files.","keywords":["definition","configuration","export"],"name":"agent.spec","role":"observer","tier":"read","title":"Show an agent's specification"},
  {"description":"Show the fencing token and the lease of an exclusive agent.","keywords":["exclusive","token","lease","fencing"],"name":"agent.lease","role":"observer","tier":"read","title":"Show an agent's lease"},
  {"description":"List the methods of an agent with their parameters, calls, errors and response times.","keywords":["profile","latency","messages","slow"],"name":"agent.methods","role":"observer","tier":"read","title":"Show an agent's methods"},
  {"description":"Show who calls which agent, with rates, errors and response times.","keywords":["map","graph","callers","latency","slow"],"name":"agent.calls","role":"observer","tier":"read","title":"Show calls between agents"},
  {"description":"List the locks that an agent holds or awaits, with their holders.","keywords":["lease","blocked","deadlock","waiting"],"name":"agent.locks","role":"observer","tier":"read","title":"Show an agent's locks"},
  {"description":"Show the state, restarts and memory of each service of a stack.","keywords":["compose","containers","stack","health"],"name":"agent.services","role":"observer","tier":"read","title":"Show a stack's services"},
  {"description":"Return the icon that the web page of an agent names.","keywords":["favicon","logo"],"name":"agent.icon","role":"observer","tier":"read","title":"Show an app's icon"},
  {"description":"Start, stop or restart one service of a stack, while the others keep running.","keywords":["compose","container"],"name":"stack.service","role":"admin","tier":"t1","title":"Restart one service"},
  {"description":"Show the current state of an agent, or the state in one of its snapshots.","keywords":["inspect","memory","snapshot","export"],"name":"agent.state","role":"admin","tier":"read","title":"Show an agent's state"},
  {"description":"List all agents of the cluster.","keywords":["ls","show"],"name":"agent.list","role":"observer","tier":"read","title":"List agents"},
  {"description":"Open a terminal, or run a command, with the folder and the variables of a running agent.","keywords":["shell","console","ssh","terminal"],"name":"exec.open","role":"admin","tier":"t0","title":"Run a command in an agent"},
  {"description":"Send input to a command in an agent, or resize its terminal.","keywords":["stdin","type"],"name":"exec.write","role":"admin","tier":"t0","title":"Send input to a command"},
  {"description":"Take the next output of a command in an agent.","keywords":["stdout","exit code"],"name":"exec.read","role":"admin","tier":"read","title":"Read the output of a command"},
  {"description":"End a command in an agent.","keywords":["hang up","kill"],"name":"exec.close","role":"admin","tier":"t0","title":"End a command"},
  {"description":"List the newest snapshot and the conflicts of each agent, also of removed ones.","keywords":["backup","folder","removed"],"name":"data.list","role":"observer","tier":"read","title":"List the data of agents"},
  {"description":"List the snapshots of an agent's data on all computers.","keywords":["backup","history","conflict"],"name":"data.history","role":"observer","tier":"read","title":"List snapshots"},
  {"description":"List one folder of a snapshot.","keywords":["backup","browse","ls"],"name":"data.files","role":"admin","tier":"read","title":"List the files of a snapshot"},
  {"description":"List the files that differ between two snapshots.","keywords":["backup","changes","conflict"],"name":"data.diff","role":"admin","tier":"read","title":"Compare snapshots"},
  {"description":"List the files and folders in a folder of this computer.","keywords":["browse","choose","ls"],"name":"folder.list","role":"admin","tier":"read","title":"List a folder"},
  {"description":"Write the intact files of a snapshot to a folder of this computer.","keywords":["backup","data","save","copy"],"name":"data.get","role":"admin","tier":"t0","title":"Download a snapshot"},
  {"description":"Replace the files of an agent by a copy of a folder; the present files stay in the history.","keywords":["upload","data","replace"],"name":"data.put","role":"admin","tier":"t1","title":"Put a folder into an agent"},
  {"description":"Put back one path of a snapshot, or all its files; the present files stay in the history.","keywords":["backup","data","undelete","undo","file"],"name":"data.restore","role":"admin","tier":"t1","title":"Restore a snapshot"},
  {"description":"List the edits in the original folders of a stack that it does not use yet.","keywords":["stack","config","changes"],"name":"data.edits","role":"admin","tier":"read","title":"List edited files"},
  {"description":"Restart a stack with the files that were edited in its original folders.","keywords":["stack","config","conflict"],"name":"data.send","role":"admin","tier":"t1","title":"Send edited files"},
  {"description":"Delete the other side of a conflict, or the data of a removed agent.","keywords":["data","conflict","space"],"name":"data.discard","role":"admin","tier":"t1","title":"Discard a snapshot"},
  {"description":"Start a waiting agent from the best reachable snapshot, without later changes.","keywords":["lost","waiting","takeover"],"name":"data.accept_loss","role":"admin","tier":"t1","title":"Start an agent without its newest data"},
  {"description":"Start several waiting agents from their best reachable snapshots, without later changes.","keywords":["lost","waiting","takeover"],"name":"data.continue","role":"admin","tier":"t1","title":"Continue anyway"},
  {"description":"Let an agent, or the agents of a computer, continue even if the last changes may be missing.","keywords":["unattended","waiting","failover"],"name":"data.set_unattended","role":"admin","tier":"t1","title":"Continue without asking"},
  {"description":"Start a new agent whose data is a copy of a folder.","keywords":["data","folder","migrate"],"name":"data.start","role":"admin","tier":"t0","title":"Begin with existing files"},
  {"description":"Show which folders and volumes have history, a second computer and a backup.","keywords":["bind","volume","protection"],"name":"data.mounts","role":"admin","tier":"read","title":"Show a stack's mounts"},
  {"description":"Show where this computer keeps its snapshots, and how much space is free there.","keywords":["space","storage","folder"],"name":"data.disk","role":"admin","tier":"read","title":"Show the disk for snapshots"},
  {"description":"Move the snapshots of this computer to another disk, or give up a disk that is lost.","keywords":["space","storage","full","folder"],"name":"data.set_disk","role":"admin","tier":"t1","title":"Choose the disk for snapshots"},
  {"description":"List the files that agents and jobs wrote, and that no snapshot has.","keywords":["lost","excluded","results"],"name":"leftover.list","role":"admin","tier":"read","title":"List leftover files"},
  {"description":"Write the files that an agent or a job left to a folder of this computer.","keywords":["recover","lost","results"],"name":"leftover.get","role":"admin","tier":"t0","title":"Download leftover files"},
  {"description":"Delete the files that an agent or a job left.","keywords":["space","excluded"],"name":"leftover.remove","role":"admin","tier":"t1","title":"Delete leftover files"},
  {"description":"Submit tasks to any agents that offer this kind of work.","keywords":["work","job","queue","run"],"name":"task.submit","role":"worker","tier":"t0","title":"Submit tasks"},
  {"description":"Show the state and the result of a task.","keywords":["work","job","result"],"name":"task.get","role":"observer","tier":"read","title":"Show a task"},
  {"description":"List open and recent tasks, newest first.","keywords":["work","jobs","queue"],"name":"task.list","role":"observer","tier":"read","title":"List tasks"},
  {"description":"Wait until tasks end, and return their results.","keywords":["work","job","result"],"name":"task.wait","role":"observer","tier":"read","title":"Wait for tasks"},
  {"description":"Cancel open tasks.","keywords":["abort","stop","job"],"name":"task.cancel","role":"worker","tier":"t0","title":"Cancel tasks"},
  {"description":"Run commands, each once on the least busy computer.","keywords":["job","execute","batch","remote","ssh"],"name":"job.run","role":"admin","tier":"t0","title":"Run a job"},
  {"description":"Show a command that a computer runs, and its result.","keywords":["run","exit code","result"],"name":"job.get","role":"observer","tier":"read","title":"Show a job"},
  {"description":"List the commands that computers run or have run, newest first.","keywords":["run","batch"],"name":"job.list","role":"observer","tier":"read","title":"List jobs"},
  {"description":"Show the end of the output of a job, also while the job runs.","keywords":["run","log","stdout"],"name":"job.output","role":"worker","tier":"read","title":"Show the output of a job"},
  {"description":"Run a command once, or once for each file, and write the results to a folder of this computer.","keywords":["map","convert","many files","parallel"],"name":"map.start","role":"admin","tier":"t0","title":"Run a job with files"},
  {"description":"Count the files, and list the first commands.","keywords":["map","dry run"],"name":"map.preview","role":"admin","tier":"read","title":"Preview a job for many files"},
  {"description":"List maps and single jobs with their progress.","keywords":["batch","progress"],"name":"map.list","role":"observer","tier":"read","title":"List maps and jobs"},
  {"description":"List the jobs of a map, failed ones first.","keywords":["batch","failed"],"name":"map.items","role":"observer","tier":"read","title":"List the jobs of a map"},
  {"description":"End a job, or all open jobs of a map; results so far are kept.","keywords":["batch","map","abort","stop"],"name":"map.cancel","role":"admin","tier":"t0","title":"Cancel a job"},
  {"description":"Run the failed and cancelled jobs of a map again.","keywords":["batch","map","continue","retry"],"name":"map.resume","role":"admin","tier":"t0","title":"Resume a job"},
  {"description":"Run an ended job again, with the same command and files.","keywords":["map","rerun","repeat"],"name":"map.repeat","role":"admin","tier":"t0","title":"Run a job again"},
  {"description":"Show the task queues, their strategies, and the load of each agent.","keywords":["load","distribution","agents","in flight"],"name":"balancer.get","role":"observer","tier":"read","title":"Show the task balancer"},
  {"description":"Simulate a burst of tasks under the current loads, with the current and another strategy.","keywords":["what if","simulate","compare"],"name":"balancer.preview","role":"observer","tier":"read","title":"Preview a strategy"},
  {"description":"Choose how agents are selected for the tasks of one queue, or of all.","keywords":["round robin","least loaded","power of two"],"name":"balancer.set","role":"admin","tier":"t1","title":"Choose a strategy"},
  {"description":"List all members of the cluster.","keywords":["ls","show","members"],"name":"node.list","role":"observer","tier":"read","title":"List computers"},
  {"description":"Summarize this computer and its cluster.","keywords":["overview","health","problems"],"name":"status.get","role":"observer","tier":"read","title":"Show the status"},
  {"description":"Explain why computers are not found or not reachable, and how to fix it.","keywords":["diagnose","problems","firewall","multicast","discovery","network"],"name":"doctor.run","role":"observer","tier":"read","title":"Run the doctor"},
  {"description":"List nearby computers, join requests and invites.","keywords":["nearby","requests","invites"],"name":"pairing.get","role":"observer","tier":"read","title":"Show pairing"},
  {"description":"Request to join the cluster of a nearby computer, or offer a lone computer the membership.","keywords":["join","pair","connect"],"name":"pairing.request","role":"observer","tier":"t0","title":"Request to join"},
  {"description":"Cancel the join request of this computer.","keywords":["cancel"],"name":"pairing.withdraw","role":"observer","tier":"t0","title":"Cancel the join request"},
  {"description":"Confirm that the computer that this one asked to join shows the same code.","keywords":["compare","pair","digits","match"],"name":"pairing.confirm","role":"observer","tier":"t0","title":"Confirm the code"},
  {"description":"Accept a join request; by default the computer becomes an admin.","keywords":["admit","pair","allow"],"name":"pairing.accept","role":"admin","tier":"t0","title":"Accept a computer"},
  {"description":"Decline a join request.","keywords":["deny","ignore","reject"],"name":"pairing.refuse","role":"admin","tier":"t0","title":"Decline a computer"},
  {"description":"Contact the computer at an address.","keywords":["connect","ip","address"],"name":"lobby.dial","role":"observer","tier":"t0","title":"Find a computer by its address"},
  {"description":"Create a link that admits one computer, or a join key that admits any number, for a limited time.","keywords":["link","share","join key","unattended"],"name":"invite.create","role":"admin","tier":"t0","title":"Create an invite"},
  {"description":"Revoke an invite or a join key, or all of them.","keywords":["cancel","link","join key"],"name":"invite.revoke","role":"admin","tier":"t0","title":"Revoke an invite"},
  {"description":"Join the cluster of an invite link.","keywords":["link","paste","pair"],"name":"cluster.join","role":"observer","tier":"t1","title":"Join with an invite"},
  {"description":"Leave the cluster and start a new one with the agents of this computer's user.","keywords":["quit","exit","alone","split"],"name":"cluster.leave","role":"observer","tier":"t2","title":"Leave the cluster"},
  {"description":"List what moves with this computer to another cluster, and what is archived.","keywords":["join","merge","leave","conflict"],"name":"cluster.plan","role":"observer","tier":"read","title":"Preview a join"},
  {"description":"List the archives of clusters that this computer left.","keywords":["old cluster","left","history"],"name":"archive.list","role":"observer","tier":"read","title":"List archives"},
  {"description":"Show the settings, locks, counters, variables and more of a former cluster.","keywords":["old cluster","export"],"name":"archive.get","role":"observer","tier":"read","title":"Show an archive"},
  {"description":"Restore the contents of an archive that this cluster lacks, and list conflicts.","keywords":["restore","import","merge","conflict"],"name":"archive.replay","role":"admin","tier":"t1","title":"Restore an archive"},
  {"description":"Remove a computer from the cluster for good.","keywords":["evict","ban","kick","remove","lost","stolen","theft"],"name":"member.revoke","role":"admin","tier":"t2","title":"Remove a member"},
  {"description":"List the secrets, data, logs and admitted members of a computer, also after its removal.","keywords":["lost","stolen","theft"],"name":"member.exposure","role":"admin","tier":"read","title":"Show what a lost computer held"},
  {"description":"List the agents, snapshots and duties that still depend on a computer.","keywords":["remove","plan","decommission"],"name":"node.retirement","role":"admin","tier":"read","title":"Preview a retirement"},
  {"description":"Move all agents and snapshots off a computer, and then remove it from the cluster.","keywords":["remove","sell","replace","decommission"],"name":"node.retire","role":"admin","tier":"t2","title":"Retire a computer"},
  {"description":"Change the permissions of a member.","keywords":["admin","worker","observer","promote","demote","permission"],"name":"member.role","role":"admin","tier":"t1","title":"Change the role of a member"},
  {"description":"List the computers that made themselves admins, and those that have not confirmed it.","keywords":["lost","last admin"],"name":"succession.get","role":"observer","tier":"read","title":"Show the succession of admins"},
  {"description":"Make this computer an admin after all admins are lost, or confirm another one.","keywords":["last admin","take over","recover","successor","stolen"],"name":"succession.accept","role":"observer","tier":"t2","title":"Replace a lost admin"},
  {"description":"List the links between all members, as each of them measures its own.","keywords":["latency","round trip","network","wifi"],"name":"node.links","role":"observer","tier":"read","title":"List links"},
  {"description":"List the computers on which Covey starts by itself after a reboot.","keywords":["boot","login","service"],"name":"node.autostart","role":"observer","tier":"read","title":"Show how Covey starts"},
  {"description":"Install the service that starts Covey with this computer.","keywords":["autostart","reboot","systemd"],"name":"node.enable_autostart","role":"observer","tier":"t0","title":"Start Covey at boot"},
  {"description":"List the new computer of each agent if this computer were lost, or the reason for none.","keywords":["what if","failover","plan","refuge"],"name":"node.what_if","role":"observer","tier":"read","title":"Preview the loss of a computer"},
  {"description":"Move its stacks to another computer, check them there, and move them back.","keywords":["drill","failover","test","rehearse"],"name":"node.drill","role":"admin","tier":"t1","title":"Test the failover of a computer"},
  {"description":"Read or search the newest log lines of a computer.","keywords":["output","stderr","search","debug"],"name":"node.log","role":"admin","tier":"read","title":"Read a computer's log"},
  {"description":"Change the name of this computer.","keywords":["name"],"name":"node.rename","role":"observer","tier":"t0","title":"Rename this computer"},
  {"description":"Replace the labels of this computer, which agents can require.","keywords":["tag","constraint"],"name":"node.label","role":"observer","tier":"t0","title":"Label this computer"},
  {"description":"Choose between agents of this computer's user and agents of all admins.","keywords":["allow","trust","permission"],"name":"node.programs","role":"observer","tier":"t1","title":"Allow agents from other computers"},
  {"description":"Let admins adopt stacks, choose folders and change this computer from their own computers.","keywords":["remote","server","headless","consent"],"name":"node.allow_management","role":"observer","tier":"t1","title":"Let admins manage this computer"},
  {"description":"Run a command on a computer that lets admins manage it.","keywords":["remote","server","headless"],"name":"node.manage","role":"admin","tier":"t0","title":"Run a command on another computer"},
  {"description":"Declare this computer portable or fixed.","keywords":["laptop","battery","travel","fixed"],"name":"node.portable","role":"observer","tier":"t0","title":"Mark this computer as portable"},
  {"description":"Name the current network as a home of this computer, or forget it.","keywords":["away","trust","router","wifi"],"name":"node.home","role":"observer","tier":"t1","title":"Mark this network as home"},
  {"description":"Run a throwaway cluster of three computers on this one.","keywords":["sample","example","tour","tutorial"],"name":"demo.start","role":"observer","tier":"t0","title":"Try the demo"},
  {"description":"Stop the computers of the demo, and delete their files.","keywords":["quit","close"],"name":"demo.end","role":"observer","tier":"t0","title":"End the demo"},
  {"description":"Sign out all other browsers and programs that control this computer.","keywords":["rotate","new","password","leak","sign out"],"name":"token.replace","role":"observer","tier":"t1","title":"Replace the access token"},
  {"description":"Stop Covey on this computer gracefully; its agents move.","keywords":["quit","shutdown","exit"],"name":"node.stop","role":"observer","tier":"t1","title":"Stop Covey here"},
  {"description":"Exclude a computer from new placements, or include it again.","keywords":["schedule","maintenance","cordon","uncordon"],"name":"node.cordon","role":"admin","tier":"t1","title":"Close a computer to new agents"},
  {"description":"Move all agents off a computer before a deadline.","keywords":["drain","evacuate","maintenance","empty"],"name":"node.drain","role":"admin","tier":"t1","title":"Move all agents off a computer"},
  {"description":"Send a wake-up signal to a computer that sleeps or is off.","keywords":["lan","magic packet","sleep","start","boot","power"],"name":"node.wake","role":"admin","tier":"t0","title":"Wake a computer"},
  {"description":"Keep running agents on their computers, or resume placement.","keywords":["emergency","stop","halt","hold","moves","unfreeze","resume"],"name":"placement.freeze","role":"admin","tier":"t0","title":"Freeze placement"},
  {"description":"List the moves that would balance the cluster.","keywords":["plan","even","spread"],"name":"rebalance.preview","role":"observer","tier":"read","title":"Preview a rebalance"},
  {"description":"Move agents as previewed, one per interval.","keywords":["even","balance"],"name":"rebalance.start","role":"admin","tier":"t1","title":"Start rebalancing"},
  {"description":"Pause, resume or stop the current rebalance.","keywords":["pause","resume","abort"],"name":"rebalance.steer","role":"admin","tier":"t0","title":"Control rebalancing"},
  {"description":"Show the moves of the current rebalance and their progress.","keywords":["progress","plan"],"name":"rebalance.get","role":"observer","tier":"read","title":"Show rebalancing"},
  {"description":"Send a message to every subscriber of a topic.","keywords":["message","event","broadcast","pubsub"],"name":"topic.publish","role":"worker","tier":"t0","title":"Publish on a topic"},
  {"description":"Subscribe an agent of this computer to a topic.","keywords":["listen","pubsub"],"name":"topic.subscribe","role":"worker","tier":"t0","title":"Subscribe to a topic"},
  {"description":"Unsubscribe an agent of this computer from a topic.","keywords":["leave","pubsub"],"name":"topic.unsubscribe","role":"worker","tier":"t0","title":"Unsubscribe from a topic"},
  {"description":"Register names for this computer.","keywords":["claim"],"name":"name.register","role":"worker","tier":"t0","title":"Register names"},
  {"description":"Release names that this computer holds.","keywords":["release","unregister"],"name":"name.deregister","role":"worker","tier":"t0","title":"Release names"},
  {"description":"Show the computer that holds a name.","keywords":["find","resolve","whereis"],"name":"name.lookup","role":"observer","tier":"read","title":"Look up a name"},
  {"description":"Search names by metadata, offer, type, state, computer or namespace.","keywords":["find","query","filter","select"],"name":"name.search","role":"observer","tier":"read","title":"Search names"},
  {"description":"Count the names that match a search.","keywords":["how many","total"],"name":"name.count","role":"observer","tier":"read","title":"Count names"},
  {"description":"Wait until any computer registers a name.","keywords":["await","until","ready"],"name":"name.wait","role":"observer","tier":"read","title":"Wait for a name"},
  {"description":"Replace the metadata of a name of this computer, if it is at the expected revision.","keywords":["update","metadata","compare"],"name":"name.set","role":"worker","tier":"t0","title":"Set the metadata of a name"},
  {"description":"Release all names of this computer that match a search.","keywords":["release","unregister","bulk"],"name":"name.deregister_matching","role":"worker","tier":"t1","title":"Release matching names"},
  {"description":"Join a group: a name with several owners.","keywords":["enter"],"name":"group.join","role":"worker","tier":"t0","title":"Join a group"},
  {"description":"Leave a group.","keywords":["exit"],"name":"group.leave","role":"worker","tier":"t0","title":"Leave a group"},
  {"description":"List the computers and agents of a group.","keywords":["owners","who"],"name":"group.members","role":"observer","tier":"read","title":"List the members of a group"},
  {"description":"List all groups with members.","keywords":["ls","show"],"name":"group.list","role":"observer","tier":"read","title":"List groups"},
  {"description":"List namespaces with their names and agents on each computer.","keywords":["ls","show","statistics"],"name":"namespace.list","role":"observer","tier":"read","title":"List namespaces"},
  {"description":"Keep the names of a namespace local to each computer, replicated, or unique by consensus.","keywords":["backend","local","replicated","consensus","exclusive"],"name":"namespace.set","role":"admin","tier":"t1","title":"Choose the backend of a namespace"},
  {"description":"Remove every name and agent of a namespace, on every computer.","keywords":["delete","remove","purge","clear"],"name":"namespace.clean","role":"admin","tier":"t2","title":"Clean up a namespace"},
  {"description":"Show the Raft group with its locks, elections, barriers, counters and variables.","keywords":["consensus","raft","leader","quorum","voters"],"name":"coordination.get","role":"observer","tier":"read","title":"Show coordination"},
  {"description":"Show what a forced recovery on this computer would keep, and what it may lose.","keywords":["quorum","majority","disaster"],"name":"coordination.recovery","role":"observer","tier":"read","title":"Preview a forced recovery"},
  {"description":"Recover the Raft group from this computer's data, without computers that are lost for good.","keywords":["quorum","majority","disaster","unsafe"],"name":"coordination.recover","role":"admin","tier":"t2","title":"Force a recovery"},
  {"description":"Continue without this computer's damaged Raft store, if no other computer can refill it.","keywords":["damaged","disk","disaster","unsafe"],"name":"coordination.quarantine","role":"admin","tier":"t2","title":"Quarantine the damaged Raft store"},
  {"description":"Acquire a lock or a permit, or stand for election; optionally wait in the queue.","keywords":["mutex","lease","election","campaign","semaphore"],"name":"lease.acquire","role":"worker","tier":"t0","title":"Acquire a lock"},
  {"description":"Renew the lease of a lock, an election or a permit.","keywords":["keep","extend","lease"],"name":"lease.renew","role":"worker","tier":"t0","title":"Renew a lock"},
  {"description":"Release a lock, an election or a permit to the next in the queue.","keywords":["unlock","free","resign"],"name":"lease.release","role":"worker","tier":"t1","title":"Release a lock"},
  {"description":"Revoke the lease of a holder: its token is fenced, and the next in the queue follows.","keywords":["force","unlock","depose","break","evict"],"name":"lease.revoke","role":"admin","tier":"t1","title":"Revoke a lock"},
  {"description":"Wait until a lock or an election has another holder.","keywords":["observe","leader"],"name":"lease.watch","role":"observer","tier":"read","title":"Watch a lock"},
  {"description":"Wait until all parties have arrived.","keywords":["rendezvous","sync"],"name":"barrier.wait","role":"worker","tier":"t0","title":"Wait at a barrier"},
  {"description":"Break a barrier, and notify all waiting parties.","keywords":["cancel","abort","release"],"name":"barrier.break","role":"admin","tier":"t1","title":"Break a barrier"},
  {"description":"Add to a counter that loses no update.","keywords":["increment","count"],"name":"counter.add","role":"worker","tier":"t0","title":"Change a counter"},
  {"description":"Read the current value of a counter.","keywords":["value"],"name":"counter.get","role":"observer","tier":"read","title":"Read a counter"},
  {"description":"Remove a counter of scope cluster.","keywords":["delete","reset"],"name":"counter.remove","role":"worker","tier":"t1","title":"Remove a counter"},
  {"description":"Create a variable with a rule for its values and a list of writers.","keywords":["constraint","permission","schema"],"name":"variable.register","role":"worker","tier":"t0","title":"Create a variable"},
  {"description":"Write a variable, if it is at the expected version.","keywords":["compare","swap","put"],"name":"variable.set","role":"worker","tier":"t0","title":"Write a variable"},
  {"description":"Read the current value of a variable.","keywords":["value"],"name":"variable.get","role":"observer","tier":"read","title":"Read a variable"},
  {"description":"Wait for writes of a variable; missed writes are reported.","keywords":["subscribe","changes"],"name":"variable.watch","role":"observer","tier":"read","title":"Watch a variable"},
  {"description":"Remove a variable and its history.","keywords":["delete","unset"],"name":"variable.remove","role":"worker","tier":"t1","title":"Remove a variable"},
  {"description":"Propose an answer; the first committed one is final.","keywords":["consensus","decide","once"],"name":"decision.propose","role":"worker","tier":"t0","title":"Propose a decision"},
  {"description":"Read the answer to a question.","keywords":["consensus","decided"],"name":"decision.get","role":"observer","tier":"read","title":"Read a decision"},
  {"description":"Delete the answer, so that the question can be decided again.","keywords":["delete","forget"],"name":"decision.reopen","role":"admin","tier":"t1","title":"Reopen a question"},
  {"description":"Let agents, models and people vote, review or negotiate.","keywords":["vote","consensus","negotiate","allocate","coordinate","ballot"],"name":"session.start","role":"worker","tier":"t0","title":"Start a session"},
  {"description":"Show the participants, messages and result of a session.","keywords":["vote","tally","journal","evidence"],"name":"session.get","role":"observer","tier":"read","title":"Show a session"},
  {"description":"Ask the models of several computers the same question, and take the answer of the majority.","keywords":["second opinion","ai","llm","majority"],"name":"session.ask","role":"worker","tier":"t0","title":"Ask the models"},
  {"description":"Return the whole text of a long subject.","keywords":["document","patch","file"],"name":"session.subject","role":"worker","tier":"read","title":"Read the subject of a session"},
  {"description":"List running and recent sessions.","keywords":["ls","votes"],"name":"session.list","role":"observer","tier":"read","title":"List sessions"},
  {"description":"Wait until a session ends.","keywords":["result","await"],"name":"session.wait","role":"observer","tier":"read","title":"Wait for a session"},
  {"description":"Send a message to a session as an agent of this computer.","keywords":["vote","ballot","bid","answer"],"name":"session.answer","role":"worker","tier":"t0","title":"Answer in a session"},
  {"description":"Cancel a session without a result, and notify waiting callers.","keywords":["abort","stop","end"],"name":"session.cancel","role":"admin","tier":"t1","title":"Cancel a session"},
  {"description":"Rate an agent after a session; the rating determines its later weights.","keywords":["feedback","rate","weight","expertise"],"name":"session.assess","role":"admin","tier":"t0","title":"Rate a participant"},
  {"description":"List how often each agent answered in time, agreed with the results, and how it was rated.","keywords":["reputation","rank","track record","expertise"],"name":"session.records","role":"observer","tier":"read","title":"List participants"},
  {"description":"List the session protocols and their options.","keywords":["vote","kinds","options"],"name":"protocol.list","role":"observer","tier":"read","title":"List protocols"},
  {"description":"List all settings with their values on this computer and their authors.","keywords":["configuration","options","preferences"],"name":"setting.list","role":"observer","tier":"read","title":"Show the settings"},
  {"description":"Set or unset settings for all computers or for one, without a restart.","keywords":["configure","set","unset","tune"],"name":"setting.change","role":"admin","tier":"t1","title":"Change settings"},
  {"description":"Change settings of this computer until Covey stops.","keywords":["runtime","try","temporary"],"name":"setting.override","role":"observer","tier":"t0","title":"Change settings of this computer"},
  {"description":"List changes with author and time.","keywords":["history","audit","versions"],"name":"setting.history","role":"observer","tier":"read","title":"Show the history of the settings"},
  {"description":"List the differences between two versions.","keywords":["difference","compare"],"name":"setting.diff","role":"observer","tier":"read","title":"Compare versions of the settings"},
  {"description":"Restore all settings of an earlier version, in one step.","keywords":["undo","restore","revert"],"name":"setting.roll_back","role":"admin","tier":"t1","title":"Roll back the settings"},
  {"description":"Unset all settings of the cluster, in one step.","keywords":["defaults","clear"],"name":"setting.reset","role":"admin","tier":"t1","title":"Reset all settings"},
  {"description":"Withdraw a change that is queued until enough computers are reachable.","keywords":["cancel","pending"],"name":"setting.withdraw","role":"admin","tier":"t0","title":"Withdraw a change of settings"},
  {"description":"Show circuit breakers, bulkheads and rate limits for calls from this computer.","keywords":["circuit","breaker","bulkhead","rate","limit","throttle","quota"],"name":"guard.get","role":"observer","tier":"read","title":"Show the guards"},
  {"description":"Close the circuit breaker of one agent, or of all, on every computer.","keywords":["circuit","breaker","close"],"name":"guard.reset","role":"admin","tier":"t1","title":"Reset a circuit breaker"},
  {"description":"Reset a rate limit on every computer, for one caller or for all.","keywords":["limit","throttle","quota","refill"],"name":"rate.reset","role":"admin","tier":"t1","title":"Reset a rate limit"},
  {"description":"Store application events, all or none, on this disk or also on another.","keywords":["publish","write","record","log"],"name":"event.append","role":"worker","tier":"t0","title":"Append events"},
  {"description":"Send an agent of this computer each later event of some kinds.","keywords":["listen","follow","notify"],"name":"event.subscribe","role":"worker","tier":"t0","title":"Subscribe to events"},
  {"description":"Send an agent of this computer no more events.","keywords":["stop","follow"],"name":"event.unsubscribe","role":"worker","tier":"t0","title":"Unsubscribe from events"},
  {"description":"Search the events of the cluster, newest or oldest first.","keywords":["history","audit","log"],"name":"event.query","role":"observer","tier":"read","title":"Search events"},
  {"description":"Show one event by its id.","keywords":["show","read"],"name":"event.get","role":"observer","tier":"read","title":"Show an event"},
  {"description":"List the events of one correlation id, each after its parent.","keywords":["chain","cause","correlation"],"name":"event.trace","role":"observer","tier":"read","title":"Trace a correlation"},
  {"description":"Read each event after a position once, and wait for new ones.","keywords":["tail","replay","resume","stream"],"name":"event.follow","role":"observer","tier":"read","title":"Follow events"},
  {"description":"Show the number and size of stored events, and the lag of each member.","keywords":["size","retention","lag","disk"],"name":"event.statistics","role":"observer","tier":"read","title":"Show event statistics"},
  {"description":"Verify every stored event, and list faults.","keywords":["integrity","verify","corruption"],"name":"event.check","role":"observer","tier":"read","title":"Check events"},
  {"description":"Sell a lot by auction.","keywords":["sell","new","english","dutch","vickrey","sealed","market"],"name":"auction.create","role":"worker","tier":"t0","title":"Start an auction"},
  {"description":"Place an open bid; the credits of the leading bid are held.","keywords":["offer","english","market"],"name":"auction.bid","role":"worker","tier":"t0","title":"Bid"},
  {"description":"Buy the lot of an auction with a falling price.","keywords":["buy","dutch","market"],"name":"auction.accept","role":"worker","tier":"t0","title":"Accept the price"},
  {"description":"Place a bid that stays secret until the reveal phase.","keywords":["seal","vickrey","first price","market"],"name":"auction.commit","role":"worker","tier":"t0","title":"Place a sealed bid"},
  {"description":"Reveal a sealed bid in the reveal phase.","keywords":["unseal","vickrey","first price","market"],"name":"auction.reveal","role":"worker","tier":"t0","title":"Reveal a sealed bid"},
  {"description":"Close an auction of this computer's user before its end.","keywords":["end","settle","market"],"name":"auction.close","role":"worker","tier":"t1","title":"Close an auction"},
  {"description":"Cancel an auction, and release all held credits.","keywords":["withdraw","refund","market"],"name":"auction.cancel","role":"worker","tier":"t1","title":"Cancel an auction"},
  {"description":"List open and recent auctions.","keywords":["market","ls","show"],"name":"auction.list","role":"observer","tier":"read","title":"List auctions"},
  {"description":"Show an auction with its bids and outcome.","keywords":["market","show","bids","outcome"],"name":"auction.get","role":"observer","tier":"read","title":"Show an auction"},
  {"description":"List the kinds of auctions with their rules and options.","keywords":["market","rules","options"],"name":"auction.kinds","role":"observer","tier":"read","title":"List kinds of auctions"},
  {"description":"Keep a computer or a model to yourself for a time.","keywords":["book","gpu","calendar","share"],"name":"reservation.create","role":"admin","tier":"t0","title":"Reserve a computer"},
  {"description":"End a reservation of this computer's user.","keywords":["free","return","calendar"],"name":"reservation.release","role":"worker","tier":"t1","title":"Give up a reservation"},
  {"description":"List present, future and recently ended reservations.","keywords":["calendar","booked","gpu"],"name":"reservation.list","role":"observer","tier":"read","title":"List reservations"},
  {"description":"Issue credits to an account at regular intervals.","keywords":["income","weekly","credits"],"name":"allowance.set","role":"admin","tier":"t1","title":"Set an allowance"},
  {"description":"List the credits that accounts get at regular intervals.","keywords":["income","credits"],"name":"allowance.list","role":"observer","tier":"read","title":"List allowances"},
  {"description":"List all accounts and balances.","keywords":["balance","money","credits"],"name":"ledger.accounts","role":"observer","tier":"read","title":"List accounts"},
  {"description":"Show the opening balance and the postings of an account.","keywords":["account","credits","history"],"name":"ledger.statement","role":"observer","tier":"read","title":"Show a statement"},
  {"description":"Issue new credits to an account.","keywords":["mint","fund","grant"],"name":"ledger.issue","role":"admin","tier":"t1","title":"Issue credits"},
  {"description":"Transfer credits of this computer's user to another account.","keywords":["pay","send","fund"],"name":"ledger.transfer","role":"worker","tier":"t1","title":"Transfer credits"},
  {"description":"Hold credits of this computer's user for another account.","keywords":["escrow","reserve","authorise"],"name":"ledger.hold","role":"worker","tier":"t0","title":"Hold credits"},
  {"description":"Collect held credits; the remainder is returned.","keywords":["escrow","take","charge"],"name":"ledger.capture","role":"worker","tier":"t0","title":"Capture a hold"},
  {"description":"Return held credits to the payer.","keywords":["escrow","refund","void"],"name":"ledger.release","role":"worker","tier":"t0","title":"Release a hold"},
  {"description":"List held credits and their expiry.","keywords":["escrow"],"name":"ledger.holds","role":"observer","tier":"read","title":"List holds"},
  {"description":"Recompute every balance, and list faults.","keywords":["check","verify","conservation"],"name":"ledger.audit","role":"observer","tier":"read","title":"Audit the ledger"},
  {"description":"Export all postings with their causes.","keywords":["csv","json","entries"],"name":"ledger.export","role":"observer","tier":"read","title":"Export the ledger"},
  {"description":"Sum the payments of each account by purpose.","keywords":["budget","spending","price","money"],"name":"ledger.costs","role":"observer","tier":"read","title":"Show costs"},
  {"description":"List the metrics of computers and agents with their units.","keywords":["measure","monitor","names"],"name":"metrics.list","role":"observer","tier":"read","title":"List metrics"},
  {"description":"Report a number that an agent of this computer counts or measures.","keywords":["measure","gauge","queue","custom"],"name":"metrics.report","role":"worker","tier":"t0","title":"Report a metric"},
  {"description":"Read time series of a computer or an agent: 15 minutes by the second, and a month in longer steps.","keywords":["chart","history","latency","cpu","memory"],"name":"metrics.get","role":"observer","tier":"read","title":"Read metrics"},
  {"description":"Show one metric of every computer over time.","keywords":["heat","map","busy"],"name":"metrics.heat","role":"observer","tier":"read","title":"Show the load"},
  {"description":"Show the load of every computer in a time range, with its busiest agents and jobs.","keywords":["busy","night","history","gpu","temperature"],"name":"metrics.load","role":"observer","tier":"read","title":"Compare the load"},
  {"description":"Show the containers that Covey does not run, with their load.","keywords":["docker","podman","compose","stats"],"name":"metrics.containers","role":"observer","tier":"read","title":"List containers"},
  {"description":"Show the latest value of every metric.","keywords":["top","busy","ps"],"name":"metrics.now","role":"observer","tier":"read","title":"Show current metrics"},
  {"description":"Export the metrics of every computer as CSV or JSON.","keywords":["csv","json","download"],"name":"metrics.export","role":"observer","tier":"read","title":"Export metrics"},
  {"description":"Show a token that reads only the metrics of the cluster.","keywords":["prometheus","grafana","scrape"],"name":"metrics.token","role":"observer","tier":"read","title":"Show the token for Prometheus"},
  {"description":"Stop counting and notifying an open problem.","keywords":["acknowledge","alert","mute","silence"],"name":"problem.dismiss","role":"admin","tier":"t0","title":"Dismiss a problem"},
  {"description":"Take back the dismissal of a problem.","keywords":["unmute"],"name":"problem.restore","role":"admin","tier":"t0","title":"Restore a problem"},
  {"description":"List the rules with their thresholds.","keywords":["alert","threshold","watch"],"name":"problem.rules","role":"observer","tier":"read","title":"Show the limits for problems"},
  {"description":"Send a test to every address of the setting alerts.notify, and list each outcome.","keywords":["webhook","ntfy","mail","notify","alarm","discord","gotify"],"name":"problem.test","role":"admin","tier":"t0","title":"Test the notifications"},
  {"description":"Set or change a value that agents get as an environment variable.","keywords":["token","password","key","credentials"],"name":"secret.set","role":"admin","tier":"t0","title":"Set a secret"},
  {"description":"Choose the computers that can read a secret, and run the agents that use it.","keywords":["readers","token","password","access"],"name":"secret.share","role":"admin","tier":"t0","title":"Choose who reads a secret"},
  {"description":"List all secrets without their values.","keywords":["token","password","key","credentials"],"name":"secret.list","role":"observer","tier":"read","title":"List secrets"},
  {"description":"Give a secret the value from before its last change.","keywords":["undo","previous","token","password"],"name":"secret.revert","role":"admin","tier":"t1","title":"Revert a secret"},
  {"description":"Remove a secret; running agents keep their variable.","keywords":["delete","token","password","key"],"name":"secret.remove","role":"admin","tier":"t1","title":"Remove a secret"},
  {"description":"List the newest traced requests, with their duration and errors.","keywords":["request","latency","span","slow"],"name":"trace.list","role":"observer","tier":"read","title":"List traces"},
  {"description":"Show each step of a request, on all computers, with its time.","keywords":["request","latency","span","slow"],"name":"trace.get","role":"observer","tier":"read","title":"Show a trace"},
  {"description":"Run a command or a task at planned times, on one computer each time.","keywords":["cron","timer","nightly","periodic","job"],"name":"schedule.add","role":"admin","tier":"t0","title":"Add a schedule"},
  {"description":"List the next planned times of a cron line.","keywords":["cron","timer","next"],"name":"schedule.preview","role":"observer","tier":"read","title":"Preview a schedule"},
  {"description":"List schedules with their next and latest runs.","keywords":["cron","timer","nightly","periodic","job"],"name":"schedule.list","role":"observer","tier":"read","title":"List schedules"},
  {"description":"Start the work of a schedule besides its planned times.","keywords":["cron","timer","start","trigger"],"name":"schedule.run","role":"admin","tier":"t0","title":"Run a schedule now"},
  {"description":"Remove a schedule; its current run continues.","keywords":["cron","timer","delete"],"name":"schedule.remove","role":"admin","tier":"t1","title":"Remove a schedule"},
  {"description":"Ask people to approve, to choose or to fill in a form, and wait for the answer.","keywords":["approval","confirm","human","form"],"name":"person.ask","role":"worker","tier":"t0","title":"Ask people"},
  {"description":"Answer a question of an agent or a program; the first answer counts.","keywords":["approve","reject","choose","form"],"name":"person.answer","role":"worker","tier":"t0","title":"Answer a question"},
  {"description":"Set or remove the name of the person who uses a computer or a paired device.","keywords":["user","owner","people","who"],"name":"person.name","role":"observer","tier":"t0","title":"Name a person"},
  {"description":"List open and recent questions with their answers.","keywords":["approval","waiting","human"],"name":"person.questions","role":"observer","tier":"read","title":"List questions to people"},
  {"description":"Show which computer holds each virtual IP address, and the address of each service.","keywords":["vip","floating","ip","domain"],"name":"address.status","role":"observer","tier":"read","title":"Show the addresses"},
  {"description":"Give the cluster or a stack an IP address that moves to another computer after a failure.","keywords":["vip","virtual","floating","keepalived"],"name":"address.set","role":"admin","tier":"t1","title":"Set an address"},
  {"description":"Stop answering at the virtual IP address of the cluster or of a stack.","keywords":["vip","floating","delete"],"name":"address.remove","role":"admin","tier":"t1","title":"Remove an address"},
  {"description":"Show the certificates for HTTPS, and the addresses that they cover.","keywords":["https","tls","ssl","authority"],"name":"https.get","role":"observer","tier":"read","title":"Show the certificates"},
  {"description":"Create or replace the certificate of the cluster, which devices install once.","keywords":["tls","ssl","authority","ca","phone"],"name":"https.create","role":"admin","tier":"t1","title":"Turn on HTTPS"},
  {"description":"End HTTPS with the certificate of the cluster, also for paired devices.","keywords":["tls","ssl","authority","off"],"name":"https.remove","role":"admin","tier":"t1","title":"Remove the certificate of the cluster"},
  {"description":"Serve HTTPS with a certificate that you have for a host name.","keywords":["tls","ssl","pem","renew"],"name":"https.add","role":"admin","tier":"t0","title":"Add your own certificate"},
  {"description":"Open the name of a service under your domain to the internet, close it, or choose its port.","keywords":["public","expose","port forwarding"],"name":"domain.service","role":"admin","tier":"t1","title":"Choose who reaches a service"},
  {"description":"List the devices that may open the panel of this computer.","keywords":["phone","tablet","browser"],"name":"device.list","role":"observer","tier":"read","title":"List paired devices"},
  {"description":"Create a QR code with which a phone or tablet opens the panel.","keywords":["phone","tablet","remote","mobile"],"name":"device.pair","role":"observer","tier":"t0","title":"Pair a device"},
  {"description":"End the access of a device to the panel.","keywords":["phone","lost","sign out","unpair"],"name":"device.revoke","role":"observer","tier":"t1","title":"Revoke a device"},
  {"description":"Run commands and tasks that depend on each other, and undo them after a failure.","keywords":["job","steps","pipeline","saga","graph"],"name":"workflow.start","role":"worker","tier":"t0","title":"Start a workflow"},
  {"description":"Start the workflow of a YAML or JSON file on this computer.","keywords":["job","steps","pipeline","yaml"],"name":"workflow.start_file","role":"admin","tier":"t0","title":"Start a workflow from a file"},
  {"description":"Show the steps of a workflow and their progress.","keywords":["job","steps","pipeline","saga","graph"],"name":"workflow.get","role":"observer","tier":"read","title":"Show a workflow"},
  {"description":"List running workflows and the latest ended ones.","keywords":["job","steps","pipeline","saga"],"name":"workflow.list","role":"observer","tier":"read","title":"List workflows"},
  {"description":"Stop the running steps of a workflow, and undo its effects.","keywords":["abort","stop","undo","pipeline"],"name":"workflow.cancel","role":"worker","tier":"t1","title":"Cancel a workflow"},
  {"description":"Recognize a compose file, a Procfile, an MCP configuration, a workflow or a folder.","keywords":["drop","format"],"name":"import.identify","role":"admin","tier":"read","title":"Show the kind of a file"},
  {"description":"List the agents of a compose file, a Procfile or an MCP configuration, and all that differs.","keywords":["docker","compose","procfile","mcp"],"name":"import.plan","role":"admin","tier":"read","title":"Preview an import"},
  {"description":"Measure the folders and volumes of a plan, and decide which get snapshots.","keywords":["bind","volume","size"],"name":"import.classify","role":"admin","tier":"read","title":"Classify the mounts of a plan"},
  {"description":"List the agents and schedules that a plan would add, change and remove.","keywords":["diff","dry run","apply"],"name":"import.compare","role":"admin","tier":"read","title":"Compare a file with the cluster"},
  {"description":"Add and change the agents and schedules of a compose file, a Procfile or an MCP configuration.","keywords":["apply","docker","compose","procfile","mcp","yaml"],"name":"import.start","role":"admin","tier":"t1","title":"Import a file"},
  {"description":"Read the compose files of a stack, and the names of its variables.","keywords":["yaml","env","docker"],"name":"stack.text","role":"admin","tier":"read","title":"Show the compose text of a stack"},
  {"description":"List what a pasted or edited compose text would change.","keywords":["yaml","diff","dry run"],"name":"stack.plan","role":"admin","tier":"read","title":"Preview a compose text"},
  {"description":"Start a stack from pasted compose text, or update one from its edited text.","keywords":["docker","yaml","paste","edit"],"name":"stack.apply","role":"admin","tier":"t1","title":"Add a compose stack"},
  {"description":"List the lines that differ between the compose texts of two versions.","keywords":["yaml","diff","history"],"name":"stack.compare_versions","role":"admin","tier":"read","title":"Compare versions of a stack"},
  {"description":"List the lines in which the files on this computer differ from the text that runs.","keywords":["yaml","diff","compose"],"name":"stack.compare_file","role":"admin","tier":"read","title":"Compare a stack with its file"},
  {"description":"Overwrite the compose and environment files of a stack with the text that runs.","keywords":["yaml","write","compose"],"name":"stack.save_file","role":"admin","tier":"t1","title":"Save a stack to its file"},
  {"description":"List the stacks that Docker Compose runs on each computer, and that Covey can adopt.","keywords":["adopt","docker","compose"],"name":"stack.list","role":"admin","tier":"read","title":"List the stacks of Compose"},
  {"description":"Show the step of each adoption and release here, and on the computers that you manage.","keywords":["adopt","copy"],"name":"stack.progress","role":"observer","tier":"read","title":"Show adoptions and releases"},
  {"description":"Stop the first copy of the data of a stack, which keeps running as before.","keywords":["abort","copy"],"name":"stack.cancel","role":"admin","tier":"t0","title":"Cancel an adoption"},
  {"description":"Plan the adoption of several stacks of Docker Compose, and their order.","keywords":["docker","compose","all"],"name":"stack.preview_adoptions","role":"admin","tier":"read","title":"Preview adoptions"},
  {"description":"Take over several stacks of Docker Compose with their data, one after another.","keywords":["docker","compose","all"],"name":"stack.adopt","role":"admin","tier":"t1","title":"Adopt stacks"},
  {"description":"List the files that the release of stacks would change, and all that prevents it.","keywords":["docker","compose"],"name":"stack.preview_release","role":"admin","tier":"read","title":"Preview a release"},
  {"description":"Stop stacks, and leave their data and images ready for Docker Compose.","keywords":["docker","compose","leave","unadopt"],"name":"stack.release","role":"admin","tier":"t1","title":"Release stacks"},
  {"description":"Describe all agents and schedules as a compose file.","keywords":["save","git","yaml","apply"],"name":"cluster.export","role":"admin","tier":"read","title":"Export agents and schedules"},
  {"description":"Choose whether a folder or volume gets snapshots, and follows its stack.","keywords":["bind","volume","share","failover"],"name":"data.set_mount","role":"admin","tier":"t1","title":"Change the class of a mount"},
  {"description":"List the DNS providers through which Covey can get a certificate.","keywords":["acme","cloudflare","domain"],"name":"domain.providers","role":"observer","tier":"read","title":"List DNS providers"},
  {"description":"Give services names under your domain, with a certificate that every browser trusts.","keywords":["https","acme","letsencrypt","dns","token"],"name":"domain.set","role":"admin","tier":"t0","title":"Use your own domain"},
  {"description":"Request a new certificate now.","keywords":["https","acme","retry","expired"],"name":"domain.renew","role":"admin","tier":"t0","title":"Renew the domain's certificate"},
  {"description":"Check that names under your domain point to the cluster's address.","keywords":["dns","wildcard","rebind","router"],"name":"domain.check","role":"observer","tier":"read","title":"Check the DNS record"},
  {"description":"Stop serving names under your domain, and delete its token and certificate.","keywords":["https","acme","off"],"name":"domain.remove","role":"admin","tier":"t1","title":"Remove the domain"},
  {"description":"Show what is backed up, what is left out, and the progress of a running backup.","keywords":["restic","age"],"name":"backup.status","role":"observer","tier":"read","title":"Show the backup"},
  {"description":"Back up the cluster every night to a folder, SFTP, S3 or rclone.","keywords":["restic","cloud","usb","nas"],"name":"backup.setup","role":"admin","tier":"t0","title":"Set up a backup"},
  {"description":"Change the time, the retention, the extra folders, the storage or the password of the backup.","keywords":["credentials","schedule"],"name":"backup.edit","role":"admin","tier":"t1","title":"Edit the backup"},
  {"description":"Show the password and the credentials that open the backup.","keywords":["print","restic"],"name":"backup.sheet","role":"admin","tier":"read","title":"Show the recovery sheet"},
  {"description":"Generate a key with which the backup logs in to an SFTP server.","keywords":["authorized_keys"],"name":"backup.ssh_key","role":"admin","tier":"read","title":"Generate an SSH key"},
  {"description":"Stop the nightly backups, and keep the existing ones.","keywords":["disable","pause"],"name":"backup.off","role":"admin","tier":"t1","title":"Turn backups off"},
  {"description":"Start a backup of all agents, settings and secrets.","keywords":["run","save"],"name":"backup.now","role":"admin","tier":"t0","title":"Back up now"},
  {"description":"Read a part of the stored data, or all of it, to find damage.","keywords":["verify","test"],"name":"backup.check","role":"admin","tier":"t0","title":"Check the backup"},
  {"description":"Stop the running backup or check.","keywords":["abort"],"name":"backup.cancel","role":"admin","tier":"t0","title":"Cancel the backup"},
  {"description":"Delete all backups of an agent that was removed.","keywords":["prune","space"],"name":"backup.forget","role":"admin","tier":"t2","title":"Delete the backups of an agent"},
  {"description":"List the runs of this cluster's backup, or of the one on a recovery sheet.","keywords":["restic","restore","disaster"],"name":"backup.open","role":"admin","tier":"read","title":"Open a backup"},
  {"description":"List each agent with the time of its data.","keywords":["restore","removed"],"name":"backup.agents","role":"admin","tier":"read","title":"List the agents in a backup"},
  {"description":"List one folder of an agent's backup.","keywords":["browse","ls"],"name":"backup.files","role":"admin","tier":"read","title":"List the files in a backup"},
  {"description":"Write files of a backup to a new folder of this computer.","keywords":["save","copy","file"],"name":"backup.get","role":"admin","tier":"t0","title":"Download from a backup"},
  {"description":"Put one path or all data back into an agent; the present files stay in the history.","keywords":["restore","undelete","file"],"name":"backup.put","role":"admin","tier":"t1","title":"Put back files from a backup"},
  {"description":"Show what a restore would create, and what that gets access to.","keywords":["preview","disaster"],"name":"backup.plan","role":"admin","tier":"read","title":"Plan a restore"},
  {"description":"Create the agents of a plan, stopped, and overwrite nothing.","keywords":["disaster","recover","rehearsal"],"name":"backup.restore","role":"admin","tier":"t1","title":"Restore from a backup"},
  {"description":"Show its progress, and what waits for your confirmation.","keywords":["backup","progress"],"name":"backup.restore_status","role":"admin","tier":"read","title":"Show the state of a restore"},
  {"description":"Stop reading from the backup; a later restore continues.","keywords":["backup","stop"],"name":"backup.cancel_restore","role":"admin","tier":"t0","title":"Cancel a restore"},
  {"description":"Start the agents that ran before, the schedules and the nightly backup.","keywords":["backup","confirm"],"name":"backup.confirm","role":"admin","tier":"t1","title":"Start what was restored"},
  {"description":"Remove the agents and secrets of a restore that you haven't confirmed.","keywords":["backup","rehearsal","undo"],"name":"backup.discard","role":"admin","tier":"t1","title":"Discard a restore"},
  {"description":"List or search the tools of MCP servers, with their arguments.","keywords":["mcp","assistant","schema","methods"],"name":"agent.tools","role":"observer","tier":"read","title":"List the tools of MCP servers"},
  {"description":"List the models of the cluster, and the model servers that this computer could share.","keywords":["ai","llm","chat","ollama","openai"],"name":"model.list","role":"observer","tier":"read","title":"List models"},
  {"description":"Send a chat to a model, and wait for the answer.","keywords":["ai","llm","ask","ollama","openai"],"name":"model.chat","role":"worker","tier":"t0","title":"Chat with a model"},
  {"description":"List the assistants that have a key for this computer, with their tools.","keywords":["mcp","token","access"],"name":"assistant.keys","role":"observer","tier":"read","title":"List the keys of assistants"},
  {"description":"Create a key that opens chosen servers and tools on this computer.","keywords":["mcp","token","connect","http"],"name":"assistant.add_key","role":"admin","tier":"t0","title":"Create a key for an assistant"},
  {"description":"Replace a key by a new one for the same tools.","keywords":["mcp","token","rotate","leaked"],"name":"assistant.replace_key","role":"admin","tier":"t1","title":"Replace the key of an assistant"},
  {"description":"Revoke a key, and end its open calls.","keywords":["mcp","token","delete","disconnect"],"name":"assistant.revoke_key","role":"observer","tier":"t1","title":"Revoke the key of an assistant"},
  {"description":"List the people and programs that have a key for the models, with their usage.","keywords":["api key","budget","tokens","llm"],"name":"model.keys","role":"observer","tier":"read","title":"List the keys for models"},
  {"description":"Create a key with which a phone or a program without Covey uses the models.","keywords":["api key","phone","lan","openai","llm"],"name":"model.add_key","role":"admin","tier":"t0","title":"Create a key for models"},
  {"description":"Limit the tokens that a key uses in a day or a month.","keywords":["api key","quota","limit","llm"],"name":"model.set_budget","role":"admin","tier":"t0","title":"Change the budget of a key"},
  {"description":"End the access of a key on all computers.","keywords":["api key","delete","lost","llm"],"name":"model.revoke_key","role":"admin","tier":"t1","title":"Revoke a key for models"},
] as const satisfies readonly CommandEntry[];

// Checksum of this file and its sources: ab0f9fc285238899

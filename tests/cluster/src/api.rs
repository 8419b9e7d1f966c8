//! Requests and replies of the control interface: the only types of the product that tests use.

pub use covey_adoption::{GetStackProgress, ListFoundStacks, StackStep};
pub use covey_backup::{CheckBackup, GetBackup, StartBackup};
pub use covey_cluster_logic::{
    call_limits::{BreakerPhase, RateView},
    coordination::CoordinationError,
    market::{
        auction::{AuctionBidsView, AuctionPhase, AuctionView, BidState},
        ledger::{PostingReason, Statement},
        reservation::{ReservationPhase, ReservationView},
    },
    questions::{QuestionState, QuestionView},
    request_key::IdempotencyKey,
    schedules::RunState,
    sessions::{
        NoteKind, NoteView, SessionEnd, SessionError, SessionState, SessionView, TextResult,
    },
    settings::SettingsVersionView,
    tasks::{JobView, StrategyKind, TaskPhase, TaskView},
    workflows::{WorkflowPhase, WorkflowView},
};
pub use covey_domain::{DomainCheck, RecordState};
pub use covey_models::{
    commands::{
        AddAssistantKey, ListModelKeys, ListModels, ModelCatalog, ModelKeyStatus, NewModelKey,
        ToolView,
    },
    mcp::{McpAccess, McpScope},
    registry::ServerPriority,
};
pub use covey_net::{SourceKind, SourceReport, SourceState};
pub use covey_node::{
    control::{
        Accept, AcceptPrice, AcquireLease, AddToCounter, AgentAvailability, AgentLogs,
        AnswerInSession, AnswerQuestion, AppendEvents, AskModels, AskPerson, AuditLedger,
        BarrierPassed, BidInAuction, Broadcast, CallAgent, CallAnswer, CancelSession, CancelTasks,
        CancelWorkflow, CheckEvents, CloseExec, CommandRequest, ConfirmCode, CreateAuction,
        CreateAuthority, DataHistory, Deregister, DeviceLink, ErrorCode, EventPage, EventQuery,
        EventView, EventsSubscribed, ExportLedger, Fence, GetAddressStatus, GetAgentHistory,
        GetAgentServices, GetAgentSpec, GetAuction, GetAvailability, GetCalls, GetCoordination,
        GetDataHistory, GetGuard, GetHeat, GetJob, GetLoad, GetMetrics, GetMetricsToken,
        GetPairing, GetRecovery, GetSession, GetStatement, GetStatus, GetTask, GetTrace,
        GetWorkflow, GroupQuarantined, HeatRow, HttpsView, InviteCreated, IssueCredits, LabelNode,
        LeaseHeld, ListAccounts, ListAgents, ListArchives, ListContainers, ListJobs, ListMembers,
        ListNamespaces, ListNodes, ListQuestions, ListReservations, ListSchedules,
        ListSettingVersions, ListSettings, ListTasks, ListWorkflows, LogPage, Lookup, MetricsToken,
        MoveAgent, NameToRegister, NewEvent, NewTaskRequest, Notified, OpenExec, Outage,
        OutageData, PairDevice, PreviewAgent, Publish, Published, ReadCounter, ReadDecision,
        ReadExec, ReadVariable, RecoverGroup, Refuse, Register, ReleaseLease, RenewLease,
        RequestJoin, Reserved, RestartAgent, RevokeMember, RunJobs, ScheduleView, SearchNames,
        SeriesView, SetBalancer, SetPrograms, SetVariable, SnapshotStanding, SnapshotView,
        StartAgent, StartSession, StartWorkflow, StopAgent, SubmitTasks, TestAlertTargets,
        UpdateAgent, VariableRead, VariableSet, WaitAtBarrier, WaitForSession, WaitForTasks,
        WhatIfLost, WorkloadKind, WrittenSnapshot, endpoint::Endpoint,
    },
    endpoints::http::StoredTree,
    former_cluster::{Archive, ArchiveRow, JoinPlan},
    handle::Replayed,
    https::DeviceRole,
    observe::{
        calls::{CallGraph, CallSource},
        doctor::{CheckKind, CheckView, DoctorReport, Verdict},
        traces::TraceSpan,
    },
    wake_on_lan::WakeError,
};
pub use covey_node_logic::{
    name_registry::{NameQuery, NameTerm},
    node::{
        AgentTraffic, AgentView, FailoverTargetView, ImageState, ImagesView, NodeState, NodeView,
        SpecVersionState, SpecVersionView, StatusView, SyncReplicationState,
    },
    pairing::{NearbyView, OwnRequestPhase, PairingView},
    problems::ProblemView,
};
pub use covey_raft::{AgentLeaseView, CoordinationView, GroupView, RaftRole};
pub use covey_types::{
    Credits, Name, NodeId, Wall,
    account::Account,
    address::AddressView,
    agent::{
        AgentKind, AgentPhase, AgentSpec, Builtin, Confinement, DataFolder, DataLoss, ExitReason,
        Handoff, LogLine, LogStream, PartitionClass, PlacementStrategy, Port, PortProtocol,
        PortReach, Program, ProgramPolicy, Project, ProjectService, PublishedPort, RestartPolicy,
        RestartRule, Runtime, ServiceCheck, ServiceCondition, ServicePhase, SpecFile, Stdio,
        TaskPriority,
    },
    alert::{AlertRule, ProblemKind, Subject},
    backup::{BackupOutcome, BackupStep, BackupView},
    certificate::Role,
    domain::DomainView,
    event::{
        BarrierBreak, BarrierOutcome, BreakerTransition, DownCause, EventClass, EventKind,
        EventRecord, PlacementReason,
    },
    exec::ExecOutput,
    job::{JobExit, JobSpec},
    lease::{LeaseHolder, LockKey},
    metadata::Metadata,
    metric::Metric,
    name_claim::NameBackend,
    node_summary::{DiskState, RequestView},
    scope::ReplicationScope,
    uplink::Witness,
};

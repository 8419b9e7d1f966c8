//! A member of each role, and a removed one, forges, alters and replays proposals and jobs.

use std::{collections::BTreeMap, time::Duration};

use covey_cluster_logic::{
    cluster_state::{ClusterState, Proposal, ProposalEntry, ProposalId, SigningContext},
    coordination::CoordinationCommand,
    market::ledger::LedgerCommand,
    schedules::{ScheduleCommand, SchedulePlan},
    settings::SettingsCommand,
    tasks::{
        AttemptEnd, JobStarts, NewTask, OverlayTasks, Settlement, Task, TaskAssignment,
        TaskCommand, TaskPayload, TaskValue,
    },
    workflows::{StepPlan, WorkflowCommand, WorkflowPlan},
};
use covey_simulator::rng::SimRng;
use covey_types::{
    ClusterId, ContentId, Credits, Name, NodeId, Wall,
    account::Account,
    certificate::Role,
    job::{JobExit, JobOutput, JobResult, JobSpec},
    lease::{LeaseHolder, LockKey},
};
use ed25519_dalek::SigningKey;

use crate::harness::each_seed;

const CLUSTER: ClusterId = ClusterId([9; 32]);
/// Numbers of the honest leader and of the member that is lied about; both are admins.
const LEADER: u8 = 1;
const VICTIM: u8 = 2;
const LIAR: u8 = 3;
/// Roles of the lying member; `None` after its removal.
const ROLES: [Option<Role>; 4] =
    [None, Some(Role::Observer), Some(Role::Worker), Some(Role::Admin)];

#[test]
fn lying_member_changes_only_what_its_role_permits() {
    each_seed("lying_member_changes_only", 0..1_000, |seed| {
        let mut rng = SimRng::new(seed, 0);
        for role in ROLES {
            let mut roles = BTreeMap::from([LEADER, VICTIM].map(|at| (node(at), Role::Admin)));
            roles.extend(role.map(|role| (node(LIAR), role)));
            let mut state = ClusterState::default();
            let process = rng.bits();
            for number in 0..20 {
                let [actor, named] = [(); 2].map(|()| node([LIAR, VICTIM][rng.index(2)]));
                let (proposal, required_role) = random_proposal(&mut rng, named);
                // The liar reuses the process of the victim, and declares its proposals abandoned.
                let id = Some(ProposalId { process, number, oldest: number + rng.below(3) });
                let lie = ProposalEntry { id, ..ProposalEntry::new(actor, Wall(1), proposal) };

                let is_accepted = lie.is_authorised(node(LIAR), node(LEADER), &roles);

                let has_role = required_role.is_some() && role >= required_role;
                assert_eq!(is_accepted, actor == node(LIAR) && has_role, "{role:?}: {lie:?}");
                if is_accepted {
                    drop(state.apply(lie));
                }
                let add = CoordinationCommand::Add { counter: name("victim"), by: 1 };
                let id = Some(ProposalId { process, number, oldest: number });
                let entry = ProposalEntry::new(node(VICTIM), Wall(1), add);
                state.apply(ProposalEntry { id, ..entry }).unwrap();
            }
            assert_eq!(state.coordination().counter(&name("victim")).value, 20);
        }
        Ok(())
    });
}

#[test]
fn lying_leader_starts_no_job_that_its_submitter_did_not_sign() {
    each_seed("lying_leader_starts_no_job", 0..1_000, |seed| {
        let mut rng = SimRng::new(seed, 0);
        let attempts = [1, 2, 5][rng.index(3)];
        let (genuine_job, max_starts) = match rng.below(3) {
            0 => (single_job(attempts), attempts),
            1 => (second_step(attempts), attempts),
            _ => (scheduled_run(), 10),
        };
        let mut starts = JobStarts::default();
        let mut start = |job: &Task| {
            let terms = job.verified_terms(CLUSTER);
            let count = terms.and_then(|terms| starts.next_count(job.by, terms));
            count.map(|count| starts.insert(count)).is_some()
        };

        for _ in 0..10 {
            let forgery = forge(&mut rng, genuine_job.clone());
            assert!(!start(&forgery), "{forgery:?}");
        }
        let started_replays = (0..10).map(|_| u32::from(start(&genuine_job)));

        assert_eq!(started_replays.sum::<u32>(), max_starts);
        assert_eq!(genuine_job.verified_terms(ClusterId([8; 32])), None);
        Ok(())
    });
}

#[test]
fn equal_jobs_of_one_proposal_each_start() {
    let job = job("make", 1);
    let mut state = ClusterState::default();
    propose(&mut state, TaskCommand::Submit(vec![job.clone(), job]));
    let mut starts = JobStarts::default();

    for (_, job) in state.tasks().iter() {
        starts.insert(
            starts
                .next_count(job.by, job.verified_terms(CLUSTER).unwrap())
                .unwrap(),
        );
    }

    assert_eq!(starts.counts().count(), 2);
}

/// Returns a proposal of the liar that may name the member `named`, and the role that it needs;
/// `None` if no role permits it.
fn random_proposal(rng: &mut SimRng, named: NodeId) -> (Proposal, Option<Role>) {
    let lock = LockKey::lock(name("door"));
    let holder = LeaseHolder::session(named, name("main"));
    let own_role = (named == node(LIAR)).then_some(Role::Worker);
    let lease = Duration::from_secs(5);
    let acquire =
        CoordinationCommand::Acquire { lock: lock.clone(), holder, permits: 1, lease, wait: true };
    let admin = Some(Role::Admin);
    match rng.below(11) {
        0 => (acquire.into(), own_role),
        1 => {
            let command = Box::new(acquire);
            (CoordinationCommand::Fenced { lock, token: 1, command }.into(), own_role)
        }
        2 => (CoordinationCommand::Depart { node: named, before: u64::MAX }.into(), own_role),
        3 => (CoordinationCommand::Expire { lock, token: 1, renewed: 1 }.into(), None),
        4 => (CoordinationCommand::Revoke { lock, token: 1 }.into(), admin),
        5 => (SettingsCommand::Reset { expected: None }.into(), admin),
        6 => (TaskCommand::Submit(vec![job("make", 1)]).into(), admin),
        7 => (TaskCommand::Cancel(vec![1]).into(), admin),
        8 => {
            let tasks = OverlayTasks { base: 0, last: 0, clock: 0, tasks: BTreeMap::new() };
            (TaskCommand::MergeOverlay(tasks).into(), admin)
        }
        9 => (ScheduleCommand::Start { name: name("nightly") }.into(), admin),
        _ => {
            let amount = Credits::new(5).unwrap();
            let issue = LedgerCommand::Issue { to: Account::Owner(named), amount };
            (Proposal::Market(issue.into()), Some(Role::Admin))
        }
    }
}

/// Changes a job of the victim as a leader can, which has every key but that of the victim.
fn forge(rng: &mut SimRng, mut job: Task) -> Task {
    let TaskPayload::Job(spec) = &mut job.spec.payload else {
        panic!("no job")
    };
    let signature = job.spec.signature.as_mut().unwrap();
    match rng.below(12) {
        0 => spec.command.push("evil".to_owned()),
        1 => spec.command[1].insert_str(0, "evil; "),
        2 => spec.command[1] = spec.command[1].replace("${HOME}", "; evil"),
        3 => drop(spec.env.insert("LD_PRELOAD".to_owned(), "evil".to_owned())),
        4 => spec.send = Some(ContentId(rng.bytes())),
        5 => signature.terms.nonce ^= 1 << rng.below(64),
        6 => signature.terms.max_starts = Some(1_000),
        7 => {
            // The genuine job is presented as the template of another.
            signature
                .template
                .get_or_insert_with(|| TaskPayload::Job(spec.clone()));
            spec.command[0] = "evil".to_owned();
        }
        8 => job.spec.timeout_ms -= 1,
        9 => job.spec.signature = None,
        10 => job.by = node(LIAR),
        _ => {
            // The liar signs a job that waits in the queue of the victim.
            let mut proposal = Proposal::from(TaskCommand::Submit(vec![job.spec.clone()]));
            proposal.sign_jobs(context(), &key(LIAR));
            let Proposal::Tasks(TaskCommand::Submit(mut tasks)) = proposal else {
                panic!()
            };
            job.spec = tasks.remove(0);
            job.by = node([LIAR, VICTIM][rng.index(2)]);
        }
    }
    job
}

fn single_job(attempts: u32) -> Task {
    let mut state = ClusterState::default();
    propose(&mut state, TaskCommand::Submit(vec![job("make ${HOME}", attempts)]));
    state.tasks().get(1).unwrap().clone()
}

fn scheduled_run() -> Task {
    let plan = Box::new(SchedulePlan {
        cron: "0 3 * * *".to_owned(),
        zone: "UTC".to_owned(),
        missed: Default::default(),
        overlap: Default::default(),
        task: job("backup ${HOME}", 1),
        alone: Default::default(),
    });
    let mut state = ClusterState::default();
    propose(&mut state, ScheduleCommand::Add { name: name("nightly"), plan, after: Wall(0) });
    propose(&mut state, ScheduleCommand::Start { name: name("nightly") });
    state.tasks().get(1).unwrap().clone()
}

/// Returns the job of a step that got a value and files from an earlier step.
fn second_step(attempts: u32) -> Task {
    let step = |(step_name, script): (&str, &str)| {
        let task = job(script, attempts);
        let needs = Default::default();
        let plan = StepPlan { task, undo: None, needs, condition: None, each: None, retries: 0 };
        (step_name.to_owned(), plan)
    };
    let steps = [("build", "make"), ("ship", "cp ${build.stdout} ${HOME}")]
        .map(step)
        .into();
    let plan = Box::new(WorkflowPlan { steps });
    let agent = Name::from_node_id(node(LEADER));
    let choices = vec![TaskAssignment { task: 1, attempt: 1, agent: agent.clone(), price: None }];
    let result = JobResult {
        exit: JobExit::Code(0),
        node: node(LEADER),
        took_ms: 1,
        stdout: JobOutput::Text("app.zip".to_owned()),
        stderr: JobOutput::default(),
        out: None,
        fetched: Some(ContentId([5; 32])),
    };
    let end = AttemptEnd::Done { value: TaskValue::Job(Box::new(result)), took_us: 1 };
    let mut state = ClusterState::default();
    propose(&mut state, WorkflowCommand::Start { name: name("release"), plan });
    propose(&mut state, TaskCommand::Assign { choices, max_in_flight: 1 });
    propose(&mut state, TaskCommand::Settle(vec![Settlement { task: 1, attempt: 1, agent, end }]));
    let job = state.tasks().get(2).unwrap().clone();
    assert_eq!(job.spec.payload.job().unwrap().command[1], "cp app.zip ${HOME}");
    job
}

/// Signs and applies a proposal of the victim.
fn propose(state: &mut ClusterState, proposal: impl Into<Proposal>) {
    let mut entry = ProposalEntry::new(node(VICTIM), Wall(1), proposal);
    entry.proposal.sign_jobs(context(), &key(VICTIM));
    state.apply(entry).unwrap();
}

/// Returns an unsigned job of the victim.
fn job(script: &str, attempts: u32) -> NewTask {
    let spec = JobSpec { command: vec!["sh".to_owned(), script.to_owned()], ..JobSpec::default() };
    NewTask { attempts, ..NewTask::job(&spec, node(VICTIM)).unwrap() }
}

fn context() -> SigningContext {
    let id = ProposalId { process: 7, number: 0, oldest: 0 };
    SigningContext { cluster: CLUSTER, at: Wall(1), id }
}

fn key(member: u8) -> SigningKey {
    SigningKey::from_bytes(&[member; 32])
}

fn node(member: u8) -> NodeId {
    NodeId(key(member).verifying_key().to_bytes())
}

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}

//! Tests of questions to people, which apply one log entry at a time.

use covey_types::{
    certificate::Role,
    event::{EventKind, Excerpt},
    ids::{Name, NodeId},
    time::Wall,
    wire,
};
use rand_chacha::{
    ChaCha8Rng,
    rand_core::{Rng as _, SeedableRng as _},
};

use super::{
    AnswerForm, PersonQuestion, QuestionCommand, QuestionEnd, QuestionError, QuestionPlan,
    QuestionResponse, Questions,
};
use crate::{
    cluster_state::{ApplyError, ApplyResponse, ApplyResult, ClusterState, ProposalEntry},
    request_key::{IdempotencyKey, RequestKey},
};

const ASKER: NodeId = NodeId([1; 32]);
const KITCHEN: NodeId = NodeId([2; 32]);
const ATTIC: NodeId = NodeId([3; 32]);
const NANOS_PER_MS: u64 = 1_000_000;

#[test]
fn only_the_asker_withdraws_and_no_answer_or_detail_remains() {
    let mut log = Log::default();
    let question = log.ask(QuestionPlan { details: Some("private".to_owned()), ..plan() });

    assert!(log.apply(KITCHEN, QuestionCommand::Withdraw { question }).is_err());
    log.apply(ASKER, QuestionCommand::Withdraw { question }).unwrap();

    assert!(log.answer(KITCHEN, question, "true").is_err());
    assert_eq!(log.question(question).answer(), None);
    assert_eq!(log.question(question).plan.details, None);
    assert!(!format!("{:?}", log.events()).contains("private"));
}

/// Checks Q1 and Q2: two nodes answer and propose the expiry, at any moment and in any order.
#[test]
fn first_answer_before_the_deadline_counts_for_every_seed() {
    let mut answered = 0;
    let mut expired = 0;
    for seed in 0..500 {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut random_below = |end: u64| rng.next_u64() % end;
        let mut log = Log::default();
        let question = log.ask(plan());
        let mut first_end = None;
        for _ in 0..8 {
            log.clock += random_below(400) * NANOS_PER_MS;
            let is_late = log.clock >= 1_000 * NANOS_PER_MS;
            let by = [KITCHEN, ATTIC][usize::try_from(random_below(2)).unwrap()];
            let answer = ["true", "false"][usize::try_from(random_below(2)).unwrap()];
            let result = if random_below(3) > 0 {
                let result = log.apply(by, QuestionCommand::Expire { question });
                assert_eq!(result.is_ok(), first_end.is_none() && is_late, "seed {seed}");
                result.map(|_| QuestionEnd::Expired)
            } else {
                let result = log.answer(by, question, answer);
                assert_eq!(result.is_ok(), first_end.is_none() && !is_late, "seed {seed}");
                result.map(|_| QuestionEnd::Answered {
                    by,
                    answer: answer.to_owned(),
                    device: None,
                })
            };
            first_end = first_end.or(result.ok());
        }
        assert_eq!(log.question(question).end, first_end, "seed {seed}");
        assert_eq!(log.events().len(), 1 + usize::from(first_end.is_some()), "seed {seed}");
        answered += u64::from(matches!(first_end, Some(QuestionEnd::Answered { .. })));
        expired += u64::from(first_end == Some(QuestionEnd::Expired));
    }
    assert!(answered > 100 && expired > 10, "{answered} answered, {expired} expired");
}

#[test]
fn answer_after_the_end_is_refused_and_the_first_answer_or_default_counts() {
    let mut log = Log::default();
    let [answered_id, expired_id] = [log.ask(plan()), log.ask(plan())];

    log.answer(KITCHEN, answered_id, "true").unwrap();
    let second_answer = log.answer(ATTIC, answered_id, "false");
    log.clock = 1_000 * NANOS_PER_MS;
    let late_answer = log.answer(ATTIC, expired_id, "true");
    log.apply(ASKER, QuestionCommand::Expire { question: expired_id })
        .unwrap();

    assert_eq!(
        second_answer,
        Err(QuestionError::Answered { question: answered_id, by: KITCHEN }.into())
    );
    assert_eq!(late_answer, Err(QuestionError::Late { question: expired_id }.into()));
    assert_eq!(log.answer(ATTIC, expired_id, "true"), late_answer);
    assert_eq!(log.question(answered_id).answer(), Some("true"));
    assert_eq!(log.question(expired_id).answer(), Some("false"), "the default");
    let answered_event = |question, answer, by: Option<NodeId>| EventKind::PersonAnswered {
        question,
        answer: Some(Excerpt::new(answer)),
        in_time: by.is_some(),
        by,
        device: None,
    };
    assert_eq!(
        log.events()[2..],
        [
            answered_event(answered_id, "true", Some(KITCHEN)),
            answered_event(expired_id, "false", None)
        ]
    );
}

#[test]
fn only_addressed_people_answer_and_only_in_the_requested_form() {
    let mut log = Log::default();
    let options = ["red", "blue"].map(ToOwned::to_owned).to_vec();
    let question = log.ask(QuestionPlan {
        form: AnswerForm::Choice { options },
        role: Role::Admin,
        node: Some(ATTIC),
        default: None,
        ..plan()
    });
    let answer_as_worker = QuestionCommand::Answer {
        question,
        role: Role::Worker,
        answer: "\"red\"".into(),
        device: None,
    };

    let not_addressed = QuestionError::NotAddressed { question };
    assert_eq!(log.answer(KITCHEN, question, "\"red\""), Err(not_addressed.clone().into()));
    assert_eq!(log.apply(ATTIC, answer_as_worker), Err(not_addressed.into()));
    let wrong_form = QuestionError::WrongForm { question };
    assert_eq!(log.answer(ATTIC, question, "\"green\""), Err(wrong_form.into()));
    log.answer(ATTIC, question, "\"red\"").unwrap();
}

#[test]
fn invalid_questions_and_too_many_are_refused() {
    let mut log = Log::default();
    let choice = |options: &[&str]| QuestionPlan {
        form: AnswerForm::Choice {
            options: options.iter().map(|option| (*option).to_owned()).collect(),
        },
        default: None,
        ..plan()
    };
    for invalid_plan in [
        QuestionPlan { text: " ".to_owned(), ..plan() },
        choice(&["red"]),
        choice(&["red", "blue", "red"]),
        QuestionPlan { timeout_ms: 1, ..plan() },
        QuestionPlan { details: Some("a".repeat(QuestionPlan::MAX_DETAILS_BYTES + 1)), ..plan() },
        QuestionPlan { default: Some("1".to_owned()), ..plan() },
    ] {
        let result = log.apply(ASKER, QuestionCommand::Ask(Box::new(invalid_plan)));
        assert!(matches!(result, Err(ApplyError::Questions(QuestionError::Invalid { .. }))));
    }
    let plan_of =
        |agent: usize| QuestionPlan { agent: Name::new(&format!("a{agent}")).ok(), ..plan() };
    let agents = Questions::CAPACITY / Questions::MAX_OPEN_PER_ASKER;
    for agent in 0..agents {
        for _ in 0..Questions::MAX_OPEN_PER_ASKER {
            log.ask(plan_of(agent));
        }
        let capacity = if agent + 1 < agents {
            Questions::MAX_OPEN_PER_ASKER
        } else {
            Questions::CAPACITY
        };
        let result = log.apply(ASKER, QuestionCommand::Ask(Box::new(plan_of(agent))));
        assert_eq!(result, Err(QuestionError::Full { capacity }.into()));
    }

    log.answer(KITCHEN, 1, "true").unwrap();
    log.ask(plan());
}

/// A client that restarts repeats its request, and must not disturb people again.
#[test]
fn repeated_question_under_its_key_is_the_same_while_it_is_kept() {
    let mut log = Log::default();
    let first = log.ask_keyed();
    log.answer(KITCHEN, first, "true").unwrap();
    log.clock += 3 * 600_000 * NANOS_PER_MS;
    log.answer(KITCHEN, first, "true").unwrap_err();
    log.clock += 3 * 600_000 * NANOS_PER_MS;

    assert_eq!(log.ask_keyed(), first);

    for _ in 0..=Questions::MAX_ENDED {
        let question = log.ask(plan());
        log.answer(KITCHEN, question, "true").unwrap();
    }
    assert!(log.state.questions().get(first).is_none());
    assert!(log.state.questions().was_asked(first));
    let bytes = wire::to_bytes(&log.state).unwrap();
    assert_eq!(wire::from_bytes::<ClusterState>(&bytes).unwrap(), log.state);
}

/// The state after a log.
#[derive(Default)]
struct Log {
    state: ClusterState,
    clock: u64,
}

impl Log {
    fn apply(&mut self, by: NodeId, command: QuestionCommand) -> ApplyResult {
        self.state.apply_checked(ProposalEntry {
            clock: self.clock,
            ..ProposalEntry::new(by, Wall(self.clock / NANOS_PER_MS), command)
        })
    }

    fn ask(&mut self, plan: QuestionPlan) -> u64 {
        question_id(self.apply(ASKER, QuestionCommand::Ask(Box::new(plan))))
    }

    fn ask_keyed(&mut self) -> u64 {
        let command = QuestionCommand::Ask(Box::new(plan()));
        let entry = ProposalEntry::new(ASKER, Wall(7), command);
        let key = IdempotencyKey::new("deploy").unwrap();
        let key = RequestKey::new(key, ASKER, None, &entry.proposal);
        question_id(
            self.state
                .apply(ProposalEntry { clock: self.clock, key: Some(key), ..entry }),
        )
    }

    /// Answers with the role that the question requires, as nodes do.
    fn answer(&mut self, by: NodeId, question: u64, answer: &str) -> ApplyResult {
        let role = self.question(question).plan.role;
        self.apply(
            by,
            QuestionCommand::Answer { question, role, answer: answer.to_owned(), device: None },
        )
    }

    fn question(&self, question: u64) -> &PersonQuestion {
        self.state.questions().get(question).unwrap()
    }

    fn events(&self) -> Vec<EventKind> {
        let events = self.state.change_log().after(0, ASKER).into_iter();
        events.map(|event| event.payload).collect()
    }
}

fn question_id(result: ApplyResult) -> u64 {
    match result {
        Ok(ApplyResponse::Questions(QuestionResponse::Asked { question })) => question,
        other => panic!("a question is asked: {other:?}"),
    }
}

/// Returns a plan that asks for an approval within a second, and denies by default.
fn plan() -> QuestionPlan {
    QuestionPlan {
        text: "Deploy 2.4?".to_owned(),
        form: AnswerForm::Approval,
        agent: Name::new("deployer").ok(),
        role: Role::Admin,
        node: None,
        timeout_ms: 1_000,
        default: Some("false".to_owned()),
        details: None,
        session: None,
    }
}

//! The rules of questions to people, entry by entry.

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
const MS: u64 = 1_000_000;

/// Q1, Q2: answers from two nodes and the end by two stewards, at any moment and in any order.
#[test]
fn first_answer_before_the_deadline_counts_for_every_seed() {
    let mut answered = 0;
    let mut late = 0;
    for seed in 0..500 {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut draw = |end: u64| rng.next_u64() % end;
        let mut log = Log::default();
        let question = log.ask(plan());
        let mut first = None;
        for _ in 0..8 {
            log.clock += draw(400) * MS;
            let is_late = log.clock >= 1_000 * MS;
            let by = [KITCHEN, ATTIC][usize::try_from(draw(2)).unwrap()];
            let answer = ["true", "false"][usize::try_from(draw(2)).unwrap()];
            let done = if draw(3) > 0 {
                let done = log.apply(by, QuestionCommand::Expire { question });
                assert_eq!(done.is_ok(), first.is_none() && is_late, "seed {seed}");
                done.map(|_| QuestionEnd::Expired)
            } else {
                let done = log.answer(by, question, answer);
                assert_eq!(done.is_ok(), first.is_none() && !is_late, "seed {seed}");
                done.map(|_| QuestionEnd::Answered { by, answer: answer.to_owned() })
            };
            first = first.or(done.ok());
        }
        assert_eq!(log.question(question).end, first, "seed {seed}");
        assert_eq!(log.events().len(), 1 + usize::from(first.is_some()), "seed {seed}");
        answered += u64::from(matches!(first, Some(QuestionEnd::Answered { .. })));
        late += u64::from(first == Some(QuestionEnd::Expired));
    }
    assert!(answered > 100 && late > 10, "{answered} answered, {late} expired");
}

#[test]
fn late_answer_learns_the_winning_answer_or_the_default() {
    let mut log = Log::default();
    let [quick, slow] = [log.ask(plan()), log.ask(plan())];

    log.answer(KITCHEN, quick, "true").unwrap();
    let second = log.answer(ATTIC, quick, "false");
    log.clock = 1_000 * MS;
    let late = log.answer(ATTIC, slow, "true");
    log.apply(ASKER, QuestionCommand::Expire { question: slow }).unwrap();

    assert_eq!(second, Err(QuestionError::Answered { question: quick, by: KITCHEN }.into()));
    assert_eq!(late, Err(QuestionError::Late { question: slow }.into()));
    assert_eq!(log.answer(ATTIC, slow, "true"), late);
    assert_eq!(log.question(quick).answer(), Some("true"));
    assert_eq!(log.question(slow).answer(), Some("false"), "the default");
    let end = |question, answer, in_time| EventKind::PersonAnswered {
        question,
        answer: Some(Excerpt::of(answer)),
        in_time,
    };
    assert_eq!(log.events()[2..], [end(quick, "true", true), end(slow, "false", false)]);
}

#[test]
fn only_addressed_people_answer_and_only_in_the_requested_form() {
    let mut log = Log::default();
    let options = ["red", "blue"].map(ToOwned::to_owned).to_vec();
    let question = log.ask(QuestionPlan {
        form: AnswerForm::Choice { options },
        role: Role::Operator,
        node: Some(ATTIC),
        default: None,
        ..plan()
    });
    let low = QuestionCommand::Answer { question, role: Role::Worker, answer: "\"red\"".into() };

    let stranger = QuestionError::NotAddressed { question };
    assert_eq!(log.answer(KITCHEN, question, "\"red\""), Err(stranger.clone().into()));
    assert_eq!(log.apply(ATTIC, low), Err(stranger.into()));
    let misfit = QuestionError::Misfit { question };
    assert_eq!(log.answer(ATTIC, question, "\"green\""), Err(misfit.into()));
    log.answer(ATTIC, question, "\"red\"").unwrap();
}

#[test]
fn invalid_questions_and_too_many_are_refused() {
    let mut log = Log::default();
    let choice = |options: &[&str]| QuestionPlan {
        form: AnswerForm::Choice { options: options.iter().map(|it| (*it).to_owned()).collect() },
        default: None,
        ..plan()
    };
    for wrong in [
        QuestionPlan { text: " ".to_owned(), ..plan() },
        choice(&["red"]),
        choice(&["red", "blue", "red"]),
        QuestionPlan { timeout_ms: 1, ..plan() },
        QuestionPlan { default: Some("1".to_owned()), ..plan() },
    ] {
        let refused = log.apply(ASKER, QuestionCommand::Ask(Box::new(wrong)));
        assert!(matches!(refused, Err(ApplyError::Questions(QuestionError::Invalid { .. }))));
    }
    let by = |agent: usize| QuestionPlan { agent: Name::new(&format!("a{agent}")).ok(), ..plan() };
    let agents = Questions::CAPACITY / Questions::MAX_OPEN_PER_ASKER;
    for agent in 0..agents {
        for _ in 0..Questions::MAX_OPEN_PER_ASKER {
            log.ask(by(agent));
        }
        let capacity =
            if agent + 1 < agents { Questions::MAX_OPEN_PER_ASKER } else { Questions::CAPACITY };
        let refused = log.apply(ASKER, QuestionCommand::Ask(Box::new(by(agent))));
        assert_eq!(refused, Err(QuestionError::Full { capacity }.into()));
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
    log.clock += 3 * 600_000 * MS;
    log.answer(KITCHEN, first, "true").unwrap_err();
    log.clock += 3 * 600_000 * MS;

    assert_eq!(log.ask_keyed(), first);

    for _ in 0..=Questions::MAX_ENDED {
        let other = log.ask(plan());
        log.answer(KITCHEN, other, "true").unwrap();
    }
    assert!(log.value.questions().get(first).is_none());
    assert!(log.value.questions().was_asked(first));
    let bytes = wire::to_bytes(&log.value).unwrap();
    assert_eq!(wire::from_bytes::<ClusterState>(&bytes).unwrap(), log.value);
}

/// The state after a log.
#[derive(Default)]
struct Log {
    value: ClusterState,
    clock: u64,
}

impl Log {
    fn apply(&mut self, by: NodeId, command: QuestionCommand) -> ApplyResult {
        self.value.apply_checked(ProposalEntry {
            clock: self.clock,
            ..ProposalEntry::new(by, Wall(self.clock / MS), command)
        })
    }

    fn ask(&mut self, plan: QuestionPlan) -> u64 {
        id(self.apply(ASKER, QuestionCommand::Ask(Box::new(plan))))
    }

    fn ask_keyed(&mut self) -> u64 {
        let command = QuestionCommand::Ask(Box::new(plan()));
        let entry = ProposalEntry::new(ASKER, Wall(7), command);
        let key = IdempotencyKey::new("deploy").unwrap();
        let key = RequestKey::new(key, ASKER, None, &entry.proposal);
        id(self.value.apply(ProposalEntry { clock: self.clock, key: Some(key), ..entry }))
    }

    /// Answers with the role that the question requires, as nodes do.
    fn answer(&mut self, by: NodeId, question: u64, answer: &str) -> ApplyResult {
        let role = self.question(question).plan.role;
        self.apply(by, QuestionCommand::Answer { question, role, answer: answer.to_owned() })
    }

    fn question(&self, question: u64) -> &PersonQuestion {
        self.value.questions().get(question).unwrap()
    }

    fn events(&self) -> Vec<EventKind> {
        let events = self.value.change_log().after(0, ASKER).into_iter();
        events.map(|event| event.fact).collect()
    }
}

fn id(done: ApplyResult) -> u64 {
    match done {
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
        role: Role::Operator,
        node: None,
        timeout_ms: 1_000,
        default: Some("false".to_owned()),
    }
}

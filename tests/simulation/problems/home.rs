//! Cluster with two receivers of notifications, and the part of the shell that serves them.

use std::{collections::BTreeMap, mem::take, time::Duration};

use covey_cluster_logic::settings::Values;
use covey_node_logic::{
    Input,
    problems::{DeliveryOutcome, NotificationContent, ProblemKind, ProblemView},
    records::{Breach, QuestionReceipt},
};
use covey_simulator::{World, network::LinkQuality};
use covey_types::{
    Wall,
    alert::{AlertRule, Subject},
};

use crate::harness::{name, setup};

#[derive(Default)]
pub(super) struct Inbox {
    pub(super) is_down: bool,
    texts: Vec<String>,
    /// Detail of the latest message about a problem.
    pub(super) detail: String,
}

pub(super) struct Home {
    pub(super) world: World,
    pub(super) phone: Inbox,
    pub(super) mail: Inbox,
    pub(super) failed_schedules: Vec<&'static str>,
    pub(super) busy_machine: Option<usize>,
    pub(super) questions: Vec<u64>,
    /// Machine that made the latest attempt.
    pub(super) sender: usize,
    /// Seconds for which each machine has been measuring.
    uptimes: BTreeMap<usize, u32>,
}

impl Inbox {
    /// Returns the sentences that have arrived since the last call, sorted.
    pub(super) fn take(&mut self) -> Vec<String> {
        self.texts.sort();
        take(&mut self.texts)
    }

    fn accept(&mut self, content: &NotificationContent) {
        self.texts.push(match content {
            NotificationContent::Problem { problem, .. } => {
                self.detail.clone_from(&problem.detail);
                problem.text.clone()
            }
            NotificationContent::Ending { text, detail, .. } => {
                self.detail.clone_from(detail);
                text.clone()
            }
            NotificationContent::Question { id, .. } => format!("question {id}"),
            NotificationContent::Missed { .. } => "missed".to_owned(),
        });
    }
}

impl Home {
    pub(super) fn new(seed: u64, machines: usize) -> Self {
        let mut world = World::cluster(setup(seed, machines));
        world.network.link_quality = LinkQuality::FAIR;
        let mut home = Self {
            world,
            phone: Inbox::default(),
            mail: Inbox::default(),
            failed_schedules: Vec::new(),
            busy_machine: None,
            questions: Vec::new(),
            sender: 0,
            uptimes: BTreeMap::new(),
        };
        home.run(20);
        home
    }

    /// Returns the name of a machine that is on.
    pub(super) fn name(&self, index: usize) -> String {
        self.world.node_view(index, index).unwrap().name
    }

    /// Returns the open problems of a machine, without notices.
    pub(super) fn problems(&self, index: usize) -> Vec<ProblemView> {
        let problems = self.world.node(index).unwrap().problems();
        problems.into_iter().filter(|problem| !problem.is_notice()).collect()
    }

    pub(super) fn restart(&mut self, machines: &[usize]) {
        for index in machines {
            self.world.kill(*index);
        }
        self.run(1);
        for index in machines {
            self.world.boot(*index);
        }
    }

    pub(super) fn run(&mut self, seconds: u32) {
        for _ in 0..seconds {
            self.step(Duration::from_secs(1));
        }
    }

    /// Lets each live machine measure and deliver once, and then runs for `span`.
    pub(super) fn step(&mut self, span: Duration) {
        let live: Vec<usize> = self.world.live().map(|(index, _)| index).collect();
        self.uptimes.retain(|index, _| live.contains(index));
        for index in live {
            self.measure(index);
            self.deliver(index);
        }
        self.world.run_for(span);
    }

    fn measure(&mut self, index: usize) {
        let uptime = self.uptimes.entry(index).or_default();
        *uptime += 1;
        if *uptime == 1 {
            let alert_targets = "ntfy:https://ann:pw@phone/topic mailto:ann@home".parse().unwrap();
            let values = Values { alert_targets, ..Values::default() };
            self.world.send_input(index, Input::Settings(Box::new(values)));
        }

        // A started node takes time to replay its log, and to measure a breach.
        let schedules = self.failed_schedules.iter().filter(|_| *uptime > 10).map(|schedule| {
            let subject = Subject::Schedule(name(schedule));
            ProblemView::new(ProblemKind::ScheduleFailed, subject, format!("{schedule} failed"))
        });
        self.world.send_input(index, Input::Problems(schedules.collect()));

        let subject = Subject::Node(self.world.id(index));
        let breach = Breach { rule: AlertRule::Cpu, subject, since: Wall(1_000), value: 97 };
        let is_busy = self.busy_machine == Some(index) && *uptime > 40;
        self.world
            .send_input(index, Input::Measured(Vec::from_iter(is_busy.then_some(breach))));
    }

    fn deliver(&mut self, index: usize) {
        let questions = self
            .questions
            .iter()
            .map(|id| QuestionReceipt { id: *id, asked: Wall(1) });
        let questions: Vec<_> = questions.collect();

        for notification in self.world.node(index).unwrap().due_notifications(&questions) {
            self.sender = index;
            let is_phone = notification.target.label() == "phone";
            let inbox = if is_phone { &mut self.phone } else { &mut self.mail };
            if !inbox.is_down {
                inbox.accept(&notification.content);
            }

            let error = inbox.is_down.then(|| "status 503".to_owned());
            let outcome = DeliveryOutcome { notification, error };
            self.world.send_input(index, Input::Notified(Box::new(outcome)));
        }
    }
}

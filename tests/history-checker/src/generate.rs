//! Generator of histories.
//!
//! Independent random steps rarely reach a takeover, so the generator draws episodes: a fault, its
//! duration and perhaps its end. Commands fall into every wait, and episodes overlap.

use std::time::Duration;

use crate::{Action, Agent, Command, Event, History, Home, Load, Step, Target};

const DAY: Duration = Duration::from_hours(24);

impl History {
    /// Returns the history of a seed: one or two rounds of up to three episodes.
    #[must_use]
    pub fn generate(seed: u64) -> Self {
        let mut generator = Generator { state: seed, computers: 1, version: 0, steps: Vec::new() };
        let home = generator.home();

        for round in 0..generator.pick([1, 1, 2]) {
            if round > 0 {
                generator.steps.push(Step::Recover);
            }
            for _ in 0..generator.pick([1, 2, 2, 3]) {
                generator.episode();
            }
        }
        // An hour costs as much as twenty other histories.
        if seed % 200 == 199 {
            generator.hour_alone();
        }
        Self { home, steps: generator.steps }
    }

    /// Returns the history of a seed for a home with a stack.
    #[must_use]
    pub fn generate_with_stack(seed: u64) -> Self {
        let mut generator = Generator { state: seed, computers: 1, version: 0, steps: Vec::new() };
        let home = Home { has_stack: true, preferred: Some(0), ..generator.home() };

        for _ in 0..generator.pick([2, 3, 4]) {
            match generator.below(10) {
                0..=3 => generator.stack_away(),
                4 => generator.release(),
                5 => generator.steps.push(Step::Recover),
                _ => generator.episode(),
            }
        }
        Self { home, steps: generator.steps }
    }

    /// Returns the history of a seed with I/O errors, read-only disks and mass rewrites, beside the
    /// other faults. Every second home has a stack.
    #[must_use]
    pub fn generate_with_bad_disks(seed: u64) -> Self {
        let mut generator = Generator { state: seed, computers: 1, version: 0, steps: Vec::new() };
        let mut home = generator.home();
        if seed % 2 == 1 {
            home = Home { has_stack: true, preferred: Some(0), ..home };
        }

        for _ in 0..generator.pick([2, 3, 4]) {
            match generator.below(10) {
                0..=2 => generator.bad_disk(Event::FailDisk),
                3 | 4 => generator.bad_disk(Event::ProtectDisk),
                5 | 6 => generator.rewrite(),
                7 => generator.steps.push(Step::Recover),
                _ => generator.episode(),
            }
        }
        Self { home, steps: generator.steps }
    }
}

struct Generator {
    /// State of the random numbers.
    state: u64,
    computers: usize,
    /// Number of the latest version of a program.
    version: u32,
    steps: Vec<Step>,
}

impl Generator {
    fn home(&mut self) -> Home {
        let computers = self.pick([1, 2, 2, 2, 2, 3, 3, 4]);
        self.computers = computers;
        let portable = (1..computers).filter(|_| self.chance(25)).collect();
        let broken = (1..computers).find(|_| self.chance(10));
        let preferred = self.chance(40).then_some(0);
        Home { computers, portable, broken, preferred, has_stack: false }
    }

    /// Sends the stack away from its original folder, meddles with that folder, and calls it back.
    fn stack_away(&mut self) {
        let at_home = |event| Step::Event(Target::Founder, event);
        let move_to = |computer| {
            Step::Command(Target::Primary, Command::Agent(Agent::Notes, Action::Move(computer)))
        };
        let (departure, arrival) = match self.below(5) {
            0 | 1 => (at_home(Event::PowerOff), at_home(Event::PowerOn)),
            2 => (at_home(Event::Unplug), at_home(Event::Plug)),
            _ => (move_to(self.computers - 1), Step::Load(Load::Idle)),
        };

        self.steps.extend([departure, Step::Wait(Duration::from_secs(40))]);
        for step in [arrival, move_to(0)] {
            let event =
                self.pick([Event::EditOriginal, Event::EditOriginal, Event::Unmount, Event::Mount]);
            self.steps.extend([at_home(event), step]);
            self.pass_time();
        }
    }

    /// Releases the stack and adopts it again, perhaps with a power loss.
    fn release(&mut self) {
        let from = Target::Founder;
        for command in [Command::Release, Command::Agent(Agent::Notes, Action::Start)] {
            let after = Duration::from_millis(self.below(1_000) as u64);
            let step = if self.chance(30) {
                Step::Interrupted { from, command, victim: self.target(), after }
            } else {
                Step::Command(from, command)
            };
            self.steps.push(step);
            self.pass_time();
        }
    }

    fn episode(&mut self) {
        match self.below(16) {
            0..=3 => {
                self.command();
                self.pass_time();
            }
            4..=6 => self.interrupted_command(),
            7 => self.fault(Event::PowerOff, Event::PowerOn),
            8 => self.fault(Event::Unplug, Event::Plug),
            9 => self.fault(Event::Sleep, Event::Wake),
            10 => self.fault(Event::FillDisk, Event::FreeDisk),
            11 => self.fault(Event::SlowLink, Event::FastLink),
            12 => self.turns(),
            13 => self.outage(),
            14 => self.old_disk(),
            _ => self.lost_disk(),
        }
    }

    fn bad_disk(&mut self, failure: Event) {
        let computer = self.computer();
        self.steps.push(Step::Event(computer, failure));
        self.pass_time();
        if self.chance(50) {
            self.steps
                .extend([Event::RepairDisk, Event::PowerOn].map(|it| Step::Event(computer, it)));
            self.pass_time();
        }
    }

    fn rewrite(&mut self) {
        self.steps.push(Step::Event(Target::Primary, Event::RewriteFiles));
        self.pass_time();
    }

    fn fault(&mut self, begin: Event, end: Event) {
        let computer = self.computer();
        self.steps.push(Step::Event(computer, begin));
        self.pass_time();
        if self.chance(50) {
            self.steps.push(Step::Event(computer, end));
            self.pass_time();
        }
    }

    /// Switches the computers off one after the other, and some of them on again.
    fn turns(&mut self) {
        let first = self.pick([0, 0, 1]);
        for offset in first..first + self.computers {
            let computer = Target::Offset(offset);
            if self.chance(50) {
                self.steps.push(Step::Command(computer, Command::Shutdown));
            }
            self.steps.push(Step::Event(computer, Event::PowerOff));
            self.pass_time();
        }
        self.outage();
    }

    /// Lets a computer that may have been replaced work alone for more than an hour.
    fn hour_alone(&mut self) {
        let primary = Target::Offset(0);
        self.steps
            .extend([Step::Recover, Step::Event(primary, Event::PowerOff)]);
        self.pass_time();
        self.pass_time();
        self.steps
            .extend([Step::Outage(DAY), Step::Event(primary, Event::PowerOn)]);
        self.steps.push(Step::Wait(Duration::from_mins(65)));
    }

    fn outage(&mut self) {
        let duration = self.pick([Duration::ZERO, DAY / 2, 3 * DAY, 60 * DAY]);
        self.steps.push(Step::Outage(duration));
        for _ in 0..self.pick([1, 1, 2]) {
            let computer = self.computer();
            self.steps.push(Step::Event(computer, Event::PowerOn));
            self.pass_time();
        }
    }

    fn old_disk(&mut self) {
        let computer = self.computer();
        self.steps.push(Step::Event(computer, Event::SaveImage));
        self.pass_time();
        if self.chance(50) {
            self.steps.push(Step::Outage(DAY));
        }
        let events = [Event::PowerOff, Event::RestoreImage, Event::PowerOn];
        self.steps.extend(events.map(|event| Step::Event(computer, event)));
        self.pass_time();
    }

    fn lost_disk(&mut self) {
        let computer = self.computer();
        if self.chance(50) {
            self.steps.push(Step::Outage(Duration::ZERO));
        }
        self.steps
            .extend([Event::PowerOff, Event::Destroy].map(|e| Step::Event(computer, e)));
        self.pass_time();
    }

    /// Waits for a time on either side of the timeouts: of a trial, a takeover, and a lone start.
    fn pass_time(&mut self) {
        if self.chance(30) {
            let load = self.pick([Load::Idle, Load::Clients, Load::Clients, Load::Logger]);
            self.steps.push(Step::Load(load));
        }
        let seconds = self.pick([0, 2, 8, 15, 28, 45, 45, 80]);
        let millis = 1_000 * seconds + self.below(4_000) as u64;
        self.steps.push(Step::Wait(Duration::from_millis(millis)));

        if self.chance(35) {
            self.command();
            let seconds = self.pick([0, 1, 3, 12]);
            self.steps.push(Step::Wait(Duration::from_secs(seconds)));
        }
    }

    fn command(&mut self) {
        let step = Step::Command(self.target(), self.any_command());
        self.steps.push(step);
    }

    fn interrupted_command(&mut self) {
        let from = self.target();
        let command = self.any_command();
        let victim = if self.chance(40) { from } else { self.target() };
        let max_millis = self.pick([20, 100, 500, 2_000, 7_000]);
        let after = Duration::from_millis(self.below(max_millis) as u64);
        self.steps.push(Step::Interrupted { from, command, victim, after });
        self.pass_time();
    }

    fn any_command(&mut self) -> Command {
        match self.below(24) {
            0..=2 => Command::Restore(String::new()),
            3 => Command::AcceptLoss,
            4..=6 => Command::Shutdown,
            7 => Command::Leave,
            8 => Command::Retire(self.below(self.computers)),
            9..=11 => Command::Agent(Agent::Web, self.action()),
            _ => Command::Agent(Agent::Notes, self.action()),
        }
    }

    fn action(&mut self) -> Action {
        self.version += 1;
        match self.below(14) {
            0 => Action::Start,
            1 => Action::Stop,
            2 => Action::Restart,
            3 => Action::Remove,
            4 => Action::Edit,
            5 => Action::Scale(self.pick([1, 2, 3])),
            6 | 7 => Action::Update(self.version),
            8 | 9 => Action::BadUpdate(self.version),
            10 => Action::RollBack,
            _ => Action::Move(self.below(self.computers)),
        }
    }

    fn target(&mut self) -> Target {
        if self.chance(30) {
            Target::Primary
        } else {
            Target::Offset(self.below(self.computers))
        }
    }

    /// Returns a target that stays the same computer until the next recovery.
    fn computer(&mut self) -> Target {
        Target::Offset(if self.chance(30) { 0 } else { self.below(self.computers) })
    }

    fn pick<T: Copy, const N: usize>(&mut self, choices: [T; N]) -> T {
        choices[self.below(N)]
    }

    fn chance(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }

    /// Returns a number below `end`, by `SplitMix64`.
    fn below(&mut self, end: usize) -> usize {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut bits = self.state;
        bits = (bits ^ bits >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ bits >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        usize::try_from((bits ^ bits >> 31) % end as u64).unwrap_or(0)
    }
}

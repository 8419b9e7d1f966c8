//! Client workload: commands at a modest rate, each from a random machine.

use std::{collections::BTreeMap, time::Duration};

use covey_node_logic::{Command, name_registry::NameCommand};
use covey_types::{
    Name,
    agent::{AgentLimits, AgentSpec, Builtin, RestartPolicy, RestartRule, Runtime},
    metadata::Metadata,
};

use crate::{rng::SimRng, world::World};

/// Generator of client commands.
#[derive(Debug)]
pub struct Workload {
    agents: Vec<Name>,
    names: Vec<Name>,
    rng: SimRng,
}

impl Workload {
    /// Number of different agents.
    pub const AGENTS: usize = 6;
    /// Number of different names.
    pub const NAMES: usize = 12;

    /// Returns a workload derived from `seed`.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        let names = |word: &str, count: usize| {
            (0..count)
                .filter_map(|n| Name::new(&format!("{word}-{n}")).ok())
                .collect()
        };
        Self {
            agents: names("agent", Self::AGENTS),
            names: names("name", Self::NAMES),
            rng: SimRng::new(seed, 3),
        }
    }

    /// Sends one command and returns the pause until the next.
    pub(crate) fn send_next_command(&mut self, world: &mut World) -> Duration {
        let pause = Duration::from_micros(self.rng.log_micros(50_000, 1_000_000));
        let live: Vec<_> = world.live().map(|(index, _)| index).collect();
        let (Some(machine), Some(name), Some(claimed_name)) = (
            self.rng.pick(&live).copied(),
            self.rng.pick(&self.agents).cloned(),
            self.rng.pick(&self.names).cloned(),
        ) else {
            return pause;
        };
        let to = self.rng.index(world.machines().len());
        let command = match self.rng.below(28) {
            0..=8 => self.start(&name),
            9..=10 => Command::StopAgent { name },
            11..=12 => Command::RestartAgent { name },
            13 => Command::MoveAgent { name, to: Some(world.id(to)) },
            14 => Command::MoveAgent { name, to: None },
            15 => Command::RemoveAgent { name },
            16..=18 => Command::Register { names: vec![(claimed_name, BTreeMap::new())] },
            19 => Command::Deregister { names: vec![claimed_name] },
            22..=27 => Command::Name(self.name_command(name, claimed_name)),
            20 => Command::Rename { name: format!("machine {machine} of {to}") },
            _ => {
                Command::SetLabels { labels: BTreeMap::from([("room".to_owned(), to.to_string())]) }
            }
        };
        world.command(machine, command);
        pause
    }
}

impl Workload {
    /// Returns a command on name metadata or groups.
    fn name_command(&mut self, agent: Name, claimed_name: Name) -> NameCommand {
        let value = self.rng.below(3).to_string();
        let metadata = Metadata::from([("value".to_owned(), value.into())]);
        let member = self.rng.chance(500).then_some(agent.clone());
        match self.rng.below(8) {
            0..=1 => {
                // These names must differ from `self.names`, which the nodes claim for their own
                // processes.
                let text = format!("of-{agent}-{}", self.rng.below(4));
                let names = Name::new(&text).into_iter().map(|name| (name, metadata.clone()));
                NameCommand::RegisterFor { holder: agent, names: names.collect() }
            }
            2..=3 => NameCommand::SetMetadata { name: claimed_name, expected: None, metadata },
            4..=6 => NameCommand::Join { group: claimed_name, agent: member, metadata },
            _ => NameCommand::Quit { group: claimed_name, agent: member },
        }
    }

    /// Starts an agent. The name determines the restart policy; half of the agents hand their state
    /// over.
    fn start(&mut self, name: &Name) -> Command {
        let mut spec = spec(name.clone());
        spec.restart.policy = match name.as_str().bytes().last() {
            Some(b'4') => RestartPolicy::Transient,
            Some(b'5') => RestartPolicy::Temporary,
            _ => RestartPolicy::Permanent,
        };
        spec.handoff.state = name.as_str().ends_with(['0', '1', '2']);
        Command::StartAgent { spec: Box::new(spec), pin: None, replace: self.rng.chance(200) }
    }
}

/// Returns the command that starts an agent as [`spec`] describes it.
#[must_use]
pub fn start(name: Name, replace: bool) -> Command {
    Command::StartAgent { spec: Box::new(spec(name)), pin: None, replace }
}

/// Specification of a builtin agent that always restarts.
#[must_use]
pub fn spec(name: Name) -> AgentSpec {
    AgentSpec {
        restart: RestartRule {
            policy: RestartPolicy::Permanent,
            max_restarts: 1_000,
            ..RestartRule::default()
        },
        limits: AgentLimits { handle_ms: 500, stop_ms: Some(500), ..AgentLimits::default() },
        ..AgentSpec::new(name, Runtime::Builtin { agent: Builtin::Counter })
    }
}

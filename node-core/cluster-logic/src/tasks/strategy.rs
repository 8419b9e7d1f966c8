//! Strategies that select the agent for the next task.
//!
//! The pool of a queue tells its [`TaskStrategy`] which agents may take a task, and asks it to
//! choose among them. Load limits are the concern of the pool alone.
//!
//! To add a strategy, write a file in `strategy/` and add a line to the list below. The API, the
//! command line and the panel all take its name and description from there.

use std::fmt;

use covey_types::{credits::Credits, ids::Name};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{AgentWorker, PoolSlot, RandomSource};

/// Agent as seen by a strategy.
#[derive(Clone, Copy, Debug)]
pub struct CandidateState<'a> {
    pub name: &'a Name,
    /// Load, speed and price of the agent.
    pub worker: &'a AgentWorker,
    /// Number of assigned tasks since the agent entered the pool.
    pub assigned: u64,
    /// When this agent was last chosen, counted in the pool's assignments; 0 if never. Strategies
    /// break ties by the lowest `turn`, so that equal agents take turns.
    pub turn: u64,
}

/// Selects among the agents that may take a task.
pub trait TaskStrategy: fmt::Debug + Send {
    /// Adds or updates an agent that may take tasks; called on each change.
    fn offer(&mut self, slot: PoolSlot, candidate: CandidateState<'_>);

    /// Removes an agent that may take no more tasks for now.
    fn withdraw(&mut self, slot: PoolSlot);

    /// Returns the agent for the next task; `None` if no agent is available.
    fn choose(&mut self, random: &mut RandomSource) -> Option<PoolSlot>;

    /// Holds an auction for a paid task that may cost up to `max_price`. Only the auction strategy
    /// overrides this, because queues with other strategies don't accept paid tasks.
    fn award(&mut self, max_price: Credits) -> Award {
        let _ = max_price;
        Award::NoBids
    }
}

/// Result of an auction for one task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Award {
    /// An agent won.
    Won { slot: PoolSlot, price: Credits },
    /// All agents ask for more than the maximum price.
    TooExpensive { lowest_ask: Credits },
    /// No agent bids.
    NoBids,
}

/// Defines the strategies and their names.
///
/// Each line names the variant, its module and its display name. The module has to define a
/// `Chooser` that implements [`TaskStrategy`], and a description `ABOUT`.
macro_rules! strategies {
    ($($(#[$mark:meta])? $kind:ident $module:ident $label:literal;)*) => {
        $(mod $module;)*

        /// Selection strategy. The Raft log encodes a strategy by its position in this list, so a
        /// new strategy goes last.
        #[derive(
            Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS,
        )]
        #[serde(rename_all = "snake_case")]
        pub enum StrategyKind {
            $($(#[$mark])? #[doc = $label] $kind,)*
        }

        impl StrategyKind {
            /// All strategies.
            pub const ALL: &[Self] = &[$(Self::$kind),*];

            /// Returns the name in the API and on the command line.
            #[must_use]
            pub fn word(self) -> &'static str {
                match self {
                    $(Self::$kind => stringify!($module),)*
                }
            }

            /// Returns a description in one sentence.
            #[must_use]
            pub fn description(self) -> &'static str {
                match self {
                    $(Self::$kind => $module::ABOUT,)*
                }
            }

            /// Returns the display name.
            #[must_use]
            pub fn label(self) -> &'static str {
                match self {
                    $(Self::$kind => $label,)*
                }
            }

            /// Creates the strategy, without agents.
            #[must_use]
            pub fn build(self) -> Box<dyn TaskStrategy> {
                match self {
                    $(Self::$kind => Box::<$module::Chooser>::default(),)*
                }
            }
        }
    };
}

strategies! {
    RoundRobin round_robin "Round robin";
    LeastLoaded least_loaded "Least loaded";
    #[default] PowerOfTwo power_of_two "Power of two choices";
    Capability capability "Most specialised";
    Performance performance "By performance";
    Auction auction "By auction";
}

impl StrategyKind {
    /// Returns the strategy with this name.
    #[must_use]
    pub fn named(word: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.word() == word)
    }
}

impl fmt::Display for StrategyKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

//! Progress and report of a drill, as people see them.

use covey_types::{
    ids::{Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    node::Node,
    records::{DrillPhase, DrilledStack},
};

/// Latest drill of a computer's stacks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DrillView {
    pub started: Wall,
    pub state: DrillState,
    /// Progress or outcome, as a sentence.
    pub text: String,
    /// Each stack with its result so far, as a phrase. Those that have failed come first.
    pub stacks: Vec<(Name, String)>,
}

/// Overall state of a drill.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum DrillState {
    /// The stacks are not back yet.
    Running,
    /// Every stack has worked on the standby, and is back.
    Passed,
    /// Something went wrong for at least one stack.
    Failed,
}

impl Node {
    /// Returns the latest drill of the stacks of `home`; `None` if there was none.
    #[must_use]
    pub fn drill_view(&self, home: NodeId) -> Option<DrillView> {
        let drill = self.drill_of(home)?;
        let (from, to) = (self.computer_name(home), self.computer_name(drill.to));

        let mut stacks: Vec<&DrilledStack> = drill.stacks.iter().collect();
        stacks.sort_by_key(|stack| stack.fault.is_none());
        let total = stacks.len();
        let failed = stacks.iter().filter(|stack| stack.fault.is_some()).count();
        let arrived = stacks.iter().filter(|stack| stack.worked_after_s.is_some()).count();

        let running = |text| (DrillState::Running, text);
        let (state, text) = match drill.phase {
            DrillPhase::Leaving => {
                running(format!("Moving to {to}: {arrived} of {total} work there."))
            }
            DrillPhase::Staying => running(format!("Checking the stacks on {to}.")),
            DrillPhase::Returning if !self.membership.is_present(home) => {
                running(format!("Waiting for {from}, to move the stacks back."))
            }
            DrillPhase::Returning => running(format!("Moving back to {from}.")),
            DrillPhase::Ended if failed == 0 => {
                (DrillState::Passed, format!("Every tested stack worked on {to}, and is back."))
            }
            DrillPhase::Ended => {
                (DrillState::Failed, format!("{failed} of {total} failed the test on {to}."))
            }
        };

        let stacks = stacks.into_iter().map(|it| (it.name.clone(), describe(it))).collect();
        Some(DrillView { started: drill.started, state, text, stacks })
    }
}

fn describe(stack: &DrilledStack) -> String {
    match (&stack.fault, stack.worked_after_s) {
        (Some(fault), _) => format!("failed: {}", fault.as_str()),
        (None, Some(seconds)) if stack.has_answered => format!("answered after {seconds} s"),
        (None, Some(seconds)) => format!("started after {seconds} s; it has no port to check"),
        (None, None) => "is moving".to_owned(),
    }
}

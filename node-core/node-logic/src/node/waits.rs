//! Presents the wait for a start or an update to people, and records their decision.

use std::sync::Arc;

use covey_types::{
    agent::{
        AgentPhase, AgentSpec, AgentStatus, SpecError,
        wait::{UpdateDecision, WaitPlan},
    },
    alert::Subject,
    ids::Name,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    node::Node,
    outbox::CommandError,
    problems::{NextStep, ProblemKind, ProblemView, Remedy},
    records::{DecisionRecord, SharedKey, SharedValue},
    supervision::{Update, status_of},
};

/// Wait for an instance that does not answer yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AgentWaitView {
    /// Whole sentence, such as "Nothing listens at port 8000 of web."
    pub reason: String,
    pub next: NextStep,
    /// Choices of a person; empty outside of an update.
    pub remedies: Vec<Remedy>,
}

impl Node {
    /// Returns `true` if the start timeout must not end the instance of `name` on this node.
    #[must_use]
    pub fn holds_start(&self, name: &Name) -> bool {
        status_of(&self.gossip, self.me, name)
            .and_then(|status| status.wait.as_ref())
            .is_some_and(|wait| wait.is_held)
    }

    /// Executes [`Command::DecideUpdate`](crate::Command::DecideUpdate). The hosts carry the
    /// decision out, so one that arrives after the trial changes nothing.
    pub(super) fn decide_update(
        &mut self,
        name: Name,
        decision: UpdateDecision,
    ) -> Result<(), CommandError> {
        let Some(spec) = self.spec(&name) else {
            return Err(CommandError::NoAgent { name });
        };
        let update = Update::of(&self.gossip, &spec.name)
            .filter(|update| update.failure().is_none() && !update.is_complete())
            .ok_or(SpecError::Needs {
                field: "this decision",
                needs: "an update that is still being checked; see `covey history`",
            })?;

        let key = SharedKey::UpdateDecision(spec.name.clone());
        let record = DecisionRecord { of: update.id, decision };
        self.out
            .write_shared(key, SharedValue::UpdateDecision(Arc::new(record)));
        Ok(())
    }

    /// Refuses a change to an agent while a person has to decide about its data. The change would
    /// replace the update, and so take the data back without a question.
    pub(super) fn check_no_open_question(&self, name: &Name) -> Result<(), SpecError> {
        let plan = self
            .waiting_instance(name)
            .and_then(|(_, status)| Some(status.wait.as_ref()?.plan));
        if plan == Some(WaitPlan::AskAboutData) {
            return Err(SpecError::Needs {
                field: "another change",
                needs: "your decision about the waiting update first, because clients may have \
                        saved data since; see the agent's page or `covey status`",
            });
        }
        Ok(())
    }

    /// Returns the instance for which the update of the agent `name` waits.
    fn waiting_instance(&self, name: &Name) -> Option<(Name, &AgentStatus)> {
        let update = Update::of(&self.gossip, name)?;
        let inputs = self.supervision.decision_inputs(self.local_view(), &[]);

        update.spec.instances().find_map(|name| {
            let (_, status) = inputs.host_of(&name)?;
            (status.wait.is_some() && update.is_on_trial(&name)).then_some((name, status))
        })
    }

    /// Describes the wait in the status of the instance `name`.
    pub(super) fn wait_view(&self, name: &Name, status: &AgentStatus) -> Option<AgentWaitView> {
        let wait = status.wait.as_ref()?;
        if !matches!(status.phase, AgentPhase::Starting | AgentPhase::Running) {
            return None;
        }

        let mut reason = format!("{}.", wait.reason.as_str());
        if let Some(initial) = reason.get_mut(..1) {
            initial.make_ascii_uppercase();
        }

        let text = match (wait.plan, wait.until) {
            (WaitPlan::FailStart, _) => "The start times out",
            (WaitPlan::GoBack, _) => "Covey goes back to the previous version",
            (WaitPlan::AwaitWrites, _) => {
                "Its data is still changing, as in a migration. Covey goes back once that stops"
            }
            (WaitPlan::AskAboutData | WaitPlan::AskAboutProbe, Some(_)) => {
                "Covey asks you whether to go back"
            }
            (WaitPlan::AskAboutData, None) => {
                "Clients may have saved data since the update, so Covey goes back only if you say so"
            }
            (WaitPlan::AskAboutProbe, None) => {
                "Covey can't tell whether the update is the cause, and goes back only if you say so"
            }
        };

        let mut remedies = Vec::new();
        if wait.plan != WaitPlan::FailStart {
            let warning = self.spec(name)?.data.is_some().then(|| {
                format!(
                    "{name} gets its data from before the update. Anything that it has saved \
                     since is set aside under Data."
                )
            });
            remedies.push(Remedy { warning, ..Remedy::decide_update(name, UpdateDecision::Back) });
            if wait.is_probe {
                remedies.push(Remedy::decide_update(name, UpdateDecision::Keep));
            }
            // The panel highlights the last button, which must be the harmless one.
            remedies.push(Remedy::decide_update(name, UpdateDecision::Wait));
        }

        let next = NextStep { text: text.to_owned(), at: wait.until };
        Some(AgentWaitView { reason, next, remedies })
    }

    /// Returns the problem of an update whose new version does not answer yet.
    pub(super) fn waiting_update_problem(&self, spec: &AgentSpec) -> Option<ProblemView> {
        let (name, status) = self.waiting_instance(&spec.name)?;
        let wait = status.wait.as_ref()?;
        let AgentWaitView { reason, next, remedies } = self.wait_view(&name, status)?;

        // Another text is another notification, which the question deserves.
        let state = match (wait.plan, wait.until) {
            (WaitPlan::AskAboutData | WaitPlan::AskAboutProbe, None) => "needs your decision",
            _ => "is waiting",
        };
        let text = format!("The update of {} {state}", spec.name);
        let problem = ProblemView::new(ProblemKind::UpdateFailed, Subject::Agent(name), text);
        Some(ProblemView { remedies, next: Some(next), ..problem.since(wait.since).detail(reason) })
    }
}

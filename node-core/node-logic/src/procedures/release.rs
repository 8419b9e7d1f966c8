//! Steps of a release up to the removal of its agent.
//!
//! A *release* gives a stack back to Compose. The stack returns to its *home*, the computer that
//! has its folder and runs this procedure, and stops. Its newest data and its compose files are
//! written to where Compose expects them, and only then is the agent removed. Whether these steps
//! succeed or fail, `recovery` follows them.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use covey_types::{
    Instant, Name, NodeId,
    agent::{AgentPhase, AgentSpec, Project, Runtime},
};

use super::{
    Next, Procedure, ReleaseEntry, StackStep,
    stack::{has_stopped, resume_command, stop_command},
};
use crate::{Command, Node, node::SpecVersionState, problems::Operation};

/// Release of one stack.
#[derive(Clone, Debug)]
pub struct ReleaseProcedure {
    /// Specification in the plan that the person has confirmed.
    planned: Arc<AgentSpec>,
    /// Time that the agent gets to return or to stop.
    timeout: Duration,
    was_running: bool,
    stage: ReleaseStage,
}

/// Work of the shell for a [`ReleaseProcedure`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReleaseAction {
    /// Shows a step as the progress.
    Show(StackStep),
    /// Replaces the journal entry durably.
    Record(ReleaseEntry),
    /// Gives the node a command, and waits for the reply.
    Execute(Box<Command>),
    /// Moves the agent, with the checks of a person's command.
    MoveAgent { to: NodeId },
    /// Fails if the stack uses a copy of Covey's in place of a folder that Compose will mount.
    CheckInPlace,
    /// Waits until this computer has no container of the stopped agent.
    AwaitContainers,
    /// Passes this specification and its volumes to [`ReleaseProcedure::report_volumes`].
    SurveyVolumes(Arc<AgentSpec>),
    /// Creates an engine volume for each of `sources`, and writes the newest data to all folders
    /// and volumes that the stack mounts.
    WriteData { spec: Arc<AgentSpec>, sources: Vec<String> },
    /// Makes Compose find the images, anonymous volumes and text that the stack has used.
    PrepareCompose(Arc<AgentSpec>),
    /// Removes the agent, with the checks of a person's command.
    RemoveAgent,
}

/// Volumes of a stopped stack, as the container engine knows them.
#[derive(Clone, Debug)]
pub struct VolumeSurvey {
    /// Project with a name for each volume, including those that only an image declares.
    pub project: Project,
    /// Sources of the volumes whose data is in Covey's own folder, where Compose cannot use it.
    pub own: Vec<String>,
    /// Names of all volumes in the engine.
    pub existing: BTreeSet<String>,
}

#[derive(Clone, Debug)]
enum ReleaseStage {
    Planned { is_away: bool },
    Moved,
    Returning { deadline: Instant },
    AtHome,
    InPlace,
    Stopping { deadline: Instant },
    Stopped,
    Surveyed { spec: Arc<AgentSpec>, survey: Box<VolumeSurvey> },
    Prepared,
    Removed,
}

impl ReleaseProcedure {
    /// Begins a release whose plan has found no [obstacles](Self::obstacles). `is_away` is the
    /// plan's result of [`Self::is_away`], and `timeout` is the time that the agent gets to return
    /// or to stop.
    #[must_use]
    pub fn new(planned: Arc<AgentSpec>, is_away: bool, timeout: Duration) -> Self {
        Self { planned, timeout, was_running: false, stage: ReleaseStage::Planned { is_away } }
    }

    /// Returns `true` if another computer runs the stack, or has its newest data.
    #[must_use]
    pub fn is_away(node: &Node, name: &Name) -> bool {
        let runs_elsewhere = node.agent(name).is_some_and(|agent| {
            agent.should_run && agent.node.is_some_and(|host| host != node.id())
        });
        runs_elsewhere || node.has_data_elsewhere(name)
    }

    /// Returns the reasons to postpone a release: data that it would lose, or an update in
    /// progress.
    #[must_use]
    pub fn obstacles(node: &Node, name: &Name) -> Vec<String> {
        // A release moves the stack here if necessary, and then removes its agent.
        let next_step = if node.has_data_elsewhere(name) {
            Operation::Move(name.clone())
        } else {
            Operation::Remove(name.clone())
        };

        let at_stake = node.data_at_stake(&next_step);
        let mut obstacles: Vec<String> = at_stake.into_iter().map(|data| data.text).collect();
        if let Some(last) = obstacles.last_mut() {
            *last = format!(
                "{last}. To resolve that, open the Data tab, or run `covey data ls {name}`"
            );
        }

        let latest = node.spec_versions(name).into_iter().next();
        let is_updating = latest
            .is_some_and(|version| matches!(version.state, SpecVersionState::Updating { .. }));
        if is_updating && node.agent(name).is_some_and(|agent| agent.should_run) {
            obstacles.push("an update is in progress: wait until it finishes".to_owned());
        }

        obstacles
    }

    /// Takes the result of [`ReleaseAction::SurveyVolumes`].
    pub fn report_volumes(&mut self, spec: Arc<AgentSpec>, survey: VolumeSurvey) {
        self.stage = ReleaseStage::Surveyed { spec, survey: Box::new(survey) };
    }

    fn begin(&mut self, node: &Node, is_away: bool) -> Next<ReleaseAction> {
        self.was_running = node.agent(&self.planned.name).is_some_and(|agent| agent.should_run);
        let no_volumes_yet = Vec::new();
        let record = self.record(no_volumes_yet);

        if is_away {
            // A start on this computer brings it the newest data and the images.
            self.enter(ReleaseStage::Moved, [record, ReleaseAction::MoveAgent { to: node.id() }])
        } else {
            self.enter(ReleaseStage::AtHome, [record])
        }
    }

    /// Returns the actions that leave the data and the files where Compose expects them.
    fn hand_over(
        &self,
        spec: &AgentSpec,
        survey: &VolumeSurvey,
    ) -> Result<Vec<ReleaseAction>, String> {
        let VolumeSurvey { project, own, existing } = survey;
        let volumes: Vec<String> = own
            .iter()
            .map(|source| project.engine_source(source).into())
            .collect();
        if let Some(volume) = volumes.iter().find(|volume| existing.contains(*volume)) {
            return Err(format!("another volume {volume} is in the way"));
        }

        // The names of the volumes are saved before any data moves, so that the stack still finds
        // its data if the release is undone.
        let mut actions = Vec::new();
        let named = AgentSpec { runtime: Runtime::Project(project.clone()), ..spec.clone() };
        if named != *spec {
            let update = Command::UpdateAgent { spec: Box::new(named.clone()) };
            actions.push(ReleaseAction::Execute(Box::new(update)));
        }

        let named = Arc::new(named);
        actions.extend([
            self.record(volumes),
            ReleaseAction::WriteData { spec: Arc::clone(&named), sources: own.clone() },
            ReleaseAction::PrepareCompose(named),
        ]);
        Ok(actions)
    }

    /// Returns the specification of the stopped stack. Fails if the stack was started, moved or
    /// edited since the plan was made.
    fn check_still_releasable(&self, node: &Node) -> Result<Arc<AgentSpec>, String> {
        let name = &self.planned.name;
        if let Some(obstacle) = Self::obstacles(node, name).pop() {
            return Err(obstacle);
        }

        let is_stopped = node.agent(name).is_some_and(|agent| !agent.should_run);
        let is_stopped_here = is_stopped && !node.has_data_elsewhere(name);
        match node.spec(name) {
            Some(spec) if is_stopped_here && spec.document() == self.planned.document() => {
                Ok(Arc::clone(spec))
            }
            Some(_) | None => Err("it was started, moved or edited meanwhile".to_owned()),
        }
    }

    fn record(&self, new_volumes: Vec<String>) -> ReleaseAction {
        let project = self
            .planned
            .compose_project()
            .and_then(|project| project.compose_name.clone());
        ReleaseAction::Record(ReleaseEntry {
            project: project.unwrap_or_default(),
            new_volumes,
            was_running: self.was_running,
        })
    }

    /// Returns `actions`, after which the procedure continues at `stage`.
    fn enter(
        &mut self,
        stage: ReleaseStage,
        actions: impl IntoIterator<Item = ReleaseAction>,
    ) -> Next<ReleaseAction> {
        self.stage = stage;
        Next::Act(actions.into_iter().collect())
    }
}

impl Procedure for ReleaseProcedure {
    type Action = ReleaseAction;

    fn step(&mut self, node: &Node, now: Instant) -> Result<Next<ReleaseAction>, String> {
        let name = &self.planned.name;

        Ok(match &self.stage {
            ReleaseStage::Planned { is_away } => self.begin(node, *is_away),
            ReleaseStage::Moved => {
                let resume = resume_command(node, name).map(ReleaseAction::Execute);
                self.enter(ReleaseStage::Returning { deadline: now + self.timeout }, resume)
            }
            ReleaseStage::Returning { deadline } if is_on_its_way(node, name) => {
                if now > *deadline {
                    return Err("it has not come back to this computer yet".to_owned());
                }
                Next::Wait
            }
            ReleaseStage::Returning { .. } | ReleaseStage::AtHome => {
                let actions =
                    [ReleaseAction::CheckInPlace, ReleaseAction::Show(StackStep::Stopping)];
                self.enter(ReleaseStage::InPlace, actions)
            }
            ReleaseStage::InPlace => {
                let stop = stop_command(node, name).map(ReleaseAction::Execute);
                self.enter(ReleaseStage::Stopping { deadline: now + self.timeout }, stop)
            }
            ReleaseStage::Stopping { deadline } => {
                if !has_stopped(node, name, *deadline, now)? {
                    return Ok(Next::Wait);
                }
                let actions =
                    [ReleaseAction::AwaitContainers, ReleaseAction::Show(StackStep::HandingOver)];
                self.enter(ReleaseStage::Stopped, actions)
            }
            ReleaseStage::Stopped => {
                Next::Act(vec![ReleaseAction::SurveyVolumes(self.check_still_releasable(node)?)])
            }
            ReleaseStage::Surveyed { spec, survey } => {
                let actions = self.hand_over(spec, survey)?;
                self.enter(ReleaseStage::Prepared, actions)
            }
            ReleaseStage::Prepared => {
                // The copying takes time, in which someone may have started or edited the stack.
                self.check_still_releasable(node)?;
                self.enter(ReleaseStage::Removed, [ReleaseAction::RemoveAgent])
            }
            ReleaseStage::Removed => Next::Done,
        })
    }
}

/// Returns `true` if an agent exists, and has not started on this node yet.
fn is_on_its_way(node: &Node, name: &Name) -> bool {
    let Some(agent) = node.agent(name) else {
        return false;
    };

    let is_pending =
        matches!(agent.phase, None | Some(AgentPhase::Arriving | AgentPhase::Starting));
    agent.node != Some(node.id()) || is_pending
}

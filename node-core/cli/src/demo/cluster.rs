//! The three computers of the demo.
//!
//! `Cluster` starts their nodes, and joins them with invite links, as a user would. Any of them can
//! be switched off, so it also chooses the computer that serves the user's requests.

use std::path::{Path, PathBuf};

use covey_node::control::{ChangeSettings, GetCoordination, Invite, Join, NamePerson};
use covey_raft::RaftRole;
use covey_types::NodeId;
use futures::future::{join_all, try_join_all};
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::{
    computer::Computer,
    process::{SETUP_TIMEOUT, retry},
    view::Action,
};
use crate::{CliError, CliResult};

/// Settings in which the demo differs from a real cluster.
const SETTINGS: [(&str, &str); 5] = [
    ("cluster.name", "Demo"),
    // New members become Raft voters only after this time. With the default, the first computer
    // would be the only voter for half a minute, and could not be switched off.
    ("voters.probation", "1s"),
    // Turn these alerts off. All three computers would report the load of the one real machine.
    ("alerts.cpu", "0"),
    ("alerts.memory", "0"),
    ("alerts.disk", "0"),
];

/// People at desk, attic and studio. The user sees the one at their own computer as "you".
const PEOPLE: [&str; 3] = ["Sam", "Ann", "Omar"];

#[derive(Debug)]
pub(super) struct Cluster {
    /// Executable of Covey.
    pub(super) program: PathBuf,
    /// Computer that serves the user at the start.
    pub(super) desk: Computer,
    /// Computer that runs the guest book at the start.
    pub(super) attic: Computer,
    /// Computer whose time is auctioned.
    pub(super) studio: Computer,
    /// Name of the computer that `user_computer` returned last.
    last_choice: Mutex<&'static str>,
}

impl Cluster {
    pub(super) fn new(program: PathBuf, folder: &Path) -> Self {
        let desk = Computer::new("desk", folder);
        let attic = Computer::new("attic", folder);
        let studio = Computer::new("studio", folder);
        Self { program, last_choice: Mutex::new(desk.name), desk, attic, studio }
    }

    pub(super) fn computers(&self) -> [&Computer; 3] {
        [&self.desk, &self.attic, &self.studio]
    }

    pub(super) fn running(&self) -> Vec<&Computer> {
        self.computers()
            .into_iter()
            .filter(|computer| computer.is_on())
            .collect()
    }

    pub(super) fn named(&self, name: &str) -> Option<&Computer> {
        self.computers().into_iter().find(|computer| computer.name == name)
    }

    pub(super) fn with_id(&self, id: NodeId) -> Option<&Computer> {
        self.computers()
            .into_iter()
            .find(|computer| computer.id() == Some(id))
    }

    /// Returns the computer that serves the user's requests; `None` while all are off.
    ///
    /// The choice stays the same until that computer is switched off, so that an open panel sends
    /// its commands to the same node from which it gets its live updates.
    pub(super) fn user_computer(&self) -> Option<&Computer> {
        let mut last_choice = self.last_choice.lock();
        let running = self.running();
        let previous = running.iter().find(|computer| computer.name == *last_choice);
        let user_computer = *previous.or(running.first())?;

        *last_choice = user_computer.name;
        Some(user_computer)
    }

    /// Returns the action that switches on a computer; `None` while all are on.
    pub(super) fn switch_on_action(&self) -> Option<Action> {
        let computer = self.computers().into_iter().rfind(|computer| !computer.is_on())?;
        Some(Action::switch_on(computer.name))
    }

    /// Returns `covey demo process ROLE` as the command of an agent or a job.
    pub(super) fn command_line(&self, role: &str) -> Value {
        json!([self.program.to_string_lossy(), "demo", "process", role])
    }

    /// Starts and pairs the computers, and waits until the cluster can do without any one of them.
    pub(super) async fn form(&self) -> CliResult<()> {
        try_join_all(self.computers().map(|computer| computer.switch_on(&self.program))).await?;

        let changes =
            SETTINGS.map(|(key, value)| json!({ "key": key, "target": "cluster", "value": value }));
        retry(SETUP_TIMEOUT, || self.desk.call::<ChangeSettings>(json!({ "changes": changes })))
            .await?;

        for computer in [&self.attic, &self.studio] {
            retry(SETUP_TIMEOUT, || async {
                let invite = self.desk.call::<Invite>(json!({ "role": "admin" })).await?;
                computer.call::<Join>(json!({ "link": invite.link })).await
            })
            .await?;
        }

        for (computer, name) in self.computers().into_iter().zip(PEOPLE) {
            retry(SETUP_TIMEOUT, || computer.call::<NamePerson>(json!({ "name": name }))).await?;
        }

        retry(SETUP_TIMEOUT, || self.check_voters()).await
    }

    /// Fails until all computers are Raft voters.
    async fn check_voters(&self) -> CliResult<()> {
        let group = self.desk.call::<GetCoordination>(json!({})).await?.group;
        let members = group.map(|group| group.members).unwrap_or_default();
        let voters = members
            .iter()
            .filter(|member| matches!(member.role, RaftRole::Voter | RaftRole::Leader))
            .count();

        if voters < self.computers().len() {
            return Err(CliError::TimedOut("the computers did not form a cluster".to_owned()));
        }
        Ok(())
    }

    pub(super) async fn switch_all_off(&self) {
        join_all(self.computers().map(Computer::switch_off)).await;
    }
}

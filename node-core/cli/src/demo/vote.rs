//! Second step of the tour: a vote that waits for the user.
//!
//! Two built-in agents, the advisers, give their opinion on running more jobs. Their answers are
//! shown, but only the user's answer counts.

use covey_cluster_logic::sessions::SessionState;
use covey_node::control::{
    ListAgents, ListQuestions, ListSessions, RunJobs, StartAgent, StartSession,
};
use covey_node_logic::node::AgentHealth;
use serde_json::json;

use super::{
    cluster::Cluster,
    computer::Computer,
    primes,
    process::{SETUP_TIMEOUT, retry},
    view::{Action, Step},
};
use crate::{CliError, CliResult};

pub(super) const TITLE: &str = "Cast a vote";
const SUBJECT: &str = "Run three more jobs now?";
/// Names of the advisers, which base their opinion on the machine's load.
const ADVISERS: [&str; 2] = ["ada", "ben"];
/// Time for the answer: a day. After that, the demo asks again.
const ANSWER_TIMEOUT_MS: u64 = 86_400_000;

/// Starts the advisers, and waits until they run.
pub(super) async fn start_advisers(cluster: &Cluster) -> CliResult<()> {
    for (name, computer) in ADVISERS.into_iter().zip([&cluster.desk, &cluster.studio]) {
        let spec = json!({ "name": name, "runtime": { "kind": "builtin", "agent": "delegate" } });
        let request = json!({ "spec": spec, "pin": computer.id(), "replace": true });
        retry(SETUP_TIMEOUT, || cluster.desk.call::<StartAgent>(request.clone())).await?;
    }

    retry(SETUP_TIMEOUT, || async {
        if running_advisers(&cluster.desk).await?.len() < ADVISERS.len() {
            return Err(CliError::TimedOut("the agents of the vote did not start".to_owned()));
        }
        Ok(())
    })
    .await
}

/// Keeps a vote open until the user has answered, and then does what the user has decided.
pub(super) async fn advance(cluster: &Cluster, user_computer: &Computer) -> CliResult<Step> {
    let sessions = user_computer.call::<ListSessions>(json!({})).await?;
    let votes = sessions.into_iter().filter(|session| session.subject == SUBJECT);
    let Some(vote) = votes.max_by_key(|session| session.id) else {
        return start_vote(user_computer).await;
    };

    // A vote is a session, and asks the user by means of a question that belongs to the session.
    let questions = user_computer.call::<ListQuestions>(json!({})).await?;
    let question = questions
        .into_iter()
        .find(|question| question.session == Some(vote.id));
    if let Some(answer) = question.as_ref().and_then(|question| question.answer.as_ref()) {
        let is_approved = answer == "approve" || answer.as_bool() == Some(true);
        if !is_approved {
            return Ok(Step::done(
                TITLE,
                "You didn't approve, so no extra jobs were started.",
                None,
            ));
        }

        user_computer
            .call::<RunJobs>(json!({ "jobs": vec![primes::job(cluster); 3] }))
            .await?;
        return Ok(Step::done(TITLE, "You approved, so three more jobs were started.", None));
    }

    // The vote has ended without the user's answer, so the demo asks again.
    if vote.state != SessionState::Running {
        return start_vote(user_computer).await;
    }

    let action = question.map(|question| Action::Vote { session: vote.id, question: question.id });
    Ok(Step::open(TITLE, format!("“{SUBJECT}” Agents advise, and you decide."), action))
}

/// Starts a vote among the user and the advisers that are running.
async fn start_vote(user_computer: &Computer) -> CliResult<Step> {
    let mut participants = running_advisers(user_computer).await?;
    participants.push("person:anyone".to_owned());
    let vote = json!({
        "protocol": "vote",
        "subject": SUBJECT,
        "participants": participants,
        "answer_timeout_ms": ANSWER_TIMEOUT_MS,
    });

    user_computer.call::<StartSession>(vote).await?;
    Ok(Step::open(TITLE, "The vote begins.", None))
}

async fn running_advisers(observer: &Computer) -> CliResult<Vec<String>> {
    let agents = observer.call::<ListAgents>(json!({})).await?;
    let advisers = agents
        .iter()
        .filter(|agent| agent.health == AgentHealth::Healthy)
        .filter(|agent| ADVISERS.contains(&agent.id.as_str()))
        .map(|agent| agent.id.to_string())
        .collect();
    Ok(advisers)
}

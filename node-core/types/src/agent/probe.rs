//! Probes: requests that show whether a service answers its clients.
//!
//! Unlike a health check, a probe needs no declaration and never restarts anything. It has no fixed
//! idea of a good answer either: it compares each answer with the [`AnswerKind`] that the service
//! gave when it worked. The host of an agent publishes one [`ProbeStatus`] for each port.

mod plan;

use std::{fmt, time::Duration};

use serde::{Deserialize, Serialize};

pub use self::plan::{PortUse, ProbePlan, is_web_port};
use crate::{
    agent::{AgentSpec, Port, Runtime},
    time::Wall,
};

/// Value of the `User-Agent` header, by which apps and nodes tell a probe from a client.
pub const USER_AGENT: &str = "covey-probe";
/// Interval between the probes of a service that works.
pub const INTERVAL: Duration = Duration::from_secs(50);
/// Interval after a failed probe, until the service counts as down.
pub const RETRY_INTERVAL: Duration = Duration::from_secs(5);
/// Time that a service has for the head of its response.
pub const TIMEOUT: Duration = Duration::from_secs(10);
/// Number of failed probes in a row from which a service counts as down.
pub const FAILURES: u32 = 3;

/// Returns `true` if a request is a probe. Any client can claim that, so it must grant no right.
#[must_use]
pub fn is_probe(method: &str, user_agent: &[u8]) -> bool {
    method == "GET" && user_agent == USER_AGENT.as_bytes()
}

/// Probed port of an agent; the same on every computer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ProbeTarget {
    /// Service of a stack. For any other agent, the name of its port.
    pub name: String,
    /// Port number in the service's container; `None` unless the agent is a stack.
    pub port: Option<u16>,
}

impl ProbeTarget {
    /// Returns the target to which a port of the specification leads.
    #[must_use]
    pub fn of_port(spec: &AgentSpec, port: &Port) -> Self {
        if let Runtime::Project(project) = &spec.runtime
            && !project.standalone
            && let Some((service, number)) = project.target_of(&port.name)
        {
            return Self { name: service.to_owned(), port: number };
        }

        Self { name: port.name.clone(), port: None }
    }
}

impl fmt::Display for ProbeTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.port {
            Some(port) => write!(f, "port {port} of the service {}", self.name),
            None => write!(f, "the port {}", self.name),
        }
    }
}

/// Result of one probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProbeAnswer {
    /// HTTP response with this status.
    Status(u16),
    /// Status 401 from a server that may count it as a failed login, and must not be asked again.
    CountedLogin,
    /// A socket listens at the port, which got no connection.
    Listening,
    /// Nothing listens, or the connection failed or ended without a byte.
    Closed,
    /// No response in time.
    Silence,
    /// Response in another protocol.
    NotHttp,
}

/// Kind of answer of a service that works. A later variant is stronger evidence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum AnswerKind {
    /// The port is open.
    Listener,
    /// Status 404 or 410, as from an API without a start page.
    NoPage,
    /// Any other status from 400 to 499, such as the request for a login.
    Refusal,
    /// A page or a redirect.
    Page,
}

impl ProbeAnswer {
    /// Returns the kind of the answer; `None` if no working service answers like this.
    #[must_use]
    pub fn kind(self) -> Option<AnswerKind> {
        match self {
            Self::Status(..400) => Some(AnswerKind::Page),
            Self::Status(404 | 410) => Some(AnswerKind::NoPage),
            Self::Status(400..500) | Self::CountedLogin => Some(AnswerKind::Refusal),
            Self::Listening => Some(AnswerKind::Listener),
            Self::Status(_) | Self::Closed | Self::Silence | Self::NotHttp => None,
        }
    }

    /// Returns `true` if the answer is good for a service that gave the `expected` kind before.
    ///
    /// A refusal may replace a page, because people turn logins on.
    #[must_use]
    pub fn passes(self, expected: Option<AnswerKind>) -> bool {
        match self.kind() {
            Some(AnswerKind::NoPage) => expected != Some(AnswerKind::Page),
            kind => kind.is_some(),
        }
    }
}

/// Formats the answer as the predicate of a sentence about a port or an address.
impl fmt::Display for ProbeAnswer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Status(status) => write!(f, "answers with status {status}"),
            Self::CountedLogin => f.write_str("asks for a login"),
            Self::Listening => f.write_str("is open"),
            Self::Closed => f.write_str("is closed"),
            Self::Silence => f.write_str("does not answer"),
            Self::NotHttp => f.write_str("does not answer in HTTP"),
        }
    }
}

/// Answer of a port when it last worked, which outlasts the instance.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LearnedAnswer {
    pub target: ProbeTarget,
    /// Path of the request; `None` if the port got no requests.
    pub path: Option<String>,
    pub kind: AnswerKind,
}

/// Verdict of the probes of one target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProbeState {
    /// The service starts: it has not passed yet, and still has time.
    Pending,
    /// The latest probe has passed.
    Up,
    /// The service was up, and has failed too few probes to count as down.
    Failing,
    /// The service has worked before, in any instance, and keeps failing.
    Down,
    /// The probe has never passed, or is impossible on this computer.
    NotChecked,
}

/// Status of the probe of one target, in one instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProbeStatus {
    pub target: ProbeTarget,
    /// Path of the `GET` request; `None` if the port must get no request. Other members get only
    /// its [public form](Self::public_path).
    pub path: Option<String>,
    /// Kind of the latest good answer, also of earlier instances; `None` if there was none.
    pub expected: Option<AnswerKind>,
    /// Latest answer; `None` before the first probe.
    pub answer: Option<ProbeAnswer>,
    pub state: ProbeState,
    /// Start of the state. `Down` keeps the time of the state before it: the first failure.
    pub since: Wall,
}

impl ProbeStatus {
    /// Returns what every member may know of a probe's path: whether a person chose it. A chosen
    /// path may hold a token.
    #[must_use]
    pub fn public_path(path: &str) -> &'static str {
        if path == "/" { "/" } else { "/…" }
    }
}

/// Formats the latest answer, as in "port 80 of the service web answers with status 502".
impl fmt::Display for ProbeStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(answer) = self.answer else {
            return write!(f, "{} has not been probed", self.target);
        };

        write!(f, "{} {answer}", self.target)?;
        match self.path.as_deref() {
            Some(path) if path != "/" && answer != ProbeAnswer::Closed => {
                write!(f, " at the path of its probe")
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answer_is_judged_by_the_kind_that_worked() {
        let passes = |status, expected| ProbeAnswer::Status(status).passes(Some(expected));

        assert!(passes(401, AnswerKind::Refusal));
        assert!(passes(401, AnswerKind::Page));
        assert!(passes(302, AnswerKind::Page));
        assert!(passes(404, AnswerKind::NoPage));
        assert!(!passes(404, AnswerKind::Page));
        assert!(!passes(502, AnswerKind::NoPage));
        assert!(!ProbeAnswer::Silence.passes(None));
    }
}

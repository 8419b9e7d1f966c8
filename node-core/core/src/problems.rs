//! Problems: the one list that the command line, the panel, the tray and notifications read.
//!
//! A problem is a state that is computed on request, and is open until its cause is gone. The node
//! derives the list from its state (`node/problems.rs`). The shell adds the faults that it detects
//! itself, by [`Input::Problems`](crate::Input::Problems). A [`ProblemWatch`] turns lasting
//! problems into breaches, so that a steward raises one alert for each.
//!
//! To add a kind of problem, add a row to `covey_types::alert::ProblemKind`, and call
//! [`ProblemView::new`] in the node or in the shell. Clients show every kind alike.
//!
//! # Not here
//!
//! Thresholds, stewards and notifications: `monitor`.

mod remedy;
mod stake;
mod view;
mod watch;

pub use covey_types::alert::{ProblemKind, ProblemSeverity};
pub use remedy::{Remedy, RemedyAction};
pub use stake::{DataAtStake, Operation};
pub use view::{ProblemView, rule_title};
pub use watch::ProblemWatch;

//! Problems: the one list that the command line, the panel, the tray and notifications read.
//!
//! A problem is a state, computed on request, and open until its cause is gone. The node derives
//! the list from its state (`node/problems.rs`); the shell adds the faults that only the shell knows, by
//! [`Input::Problems`](crate::Input::Problems). A [`ProblemWatch`] turns lasting problems into
//! breaches, so that a steward raises one alert for each.
//!
//! A new kind is a row in `covey_types::alert::ProblemKind`, and a [`ProblemView::new`] in either
//! place. Clients show every kind alike.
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

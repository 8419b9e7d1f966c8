//! Problems: the one list that the command line, the panel, the tray and notifications read.
//!
//! A problem is a state that is computed on request, and is open until its cause is gone. The node
//! derives the list from its state (`node/problems.rs`). The shell adds the faults that it detects
//! itself, by [`Input::Problems`](crate::Input::Problems).
//!
//! A problem that lasts gets an [`Alert`](crate::records::Alert), a shared value that numbers its
//! episode and records its end. One member, the steward, writes the alerts for the problems that
//! every node can see. If only one node sees a problem, that node writes the alert, and the others
//! list the problem from there.
//!
//! A receipt records the latest notification that a receiver has accepted. The steward compares
//! the problems and alerts with the receipts, and sends what each receiver lacks. No queue of
//! messages exists, and no step needs a majority.
//!
//! To add a kind of problem, add a row to `covey_types::alert::ProblemKind`, and call
//! [`ProblemView::new`] in the node or in the shell. Clients show every kind alike.
//!
//! # Invariants
//!
//! - **A1 One.** A rule and a subject have at most one alert, regardless of the number of stewards
//!   and decisions.
//! - **A4 Current.** A problem is announced only while it is in the list of the sender, and its end
//!   only to receivers that have accepted its beginning.
//!
//! # Not here
//!
//! Thresholds: `metrics`. HTTP and email: `covey_node::serve::notifications`.

mod data_at_risk;
mod key;
mod notification;
mod remedy;
mod view;
mod watch;

pub use covey_types::alert::{ProblemKind, ProblemSeverity};
pub use data_at_risk::{DataAtStake, Operation};
pub use key::{ProblemCommand, ProblemKey};
pub(crate) use key::{alerts, dismissals};
pub(crate) use notification::Deliveries;
pub use notification::{DeliveryOutcome, Notification, NotificationContent};
pub use remedy::{Remedy, RemedyAction};
pub use view::{ProblemView, rule_title};
pub(crate) use watch::ProblemWatch;

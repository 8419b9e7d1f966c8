//! Problems: the one list that the command line, the panel, the tray and notifications read.
//!
//! A problem is a state that is computed on request, and is open until its cause is gone. The node
//! derives the list from its state (`node/problems.rs`). The shell, which is the code that does the
//! I/O for this crate, adds its own faults by [`Input::Problems`](crate::Input::Problems). A
//! problem is identified by a rule, such as "disk almost full", and a subject, such as a computer.
//!
//! A problem that lasts gets an [`Alert`](crate::records::Alert), a replicated record that counts
//! its occurrences and notes its end. One member, the steward, writes the alerts for the problems
//! that every node can see. If only one node sees a problem, that node writes the alert, and the
//! others learn of the problem from it.
//!
//! Notifications go to receivers, such as an email address. A receipt records the latest one that a
//! receiver has accepted. The steward compares the problems and alerts with the receipts, and sends
//! what each receiver lacks. No queue of messages exists, and no step needs a majority.
//!
//! To add a kind of problem, add a row to `covey_types::alert::ProblemKind`, and call
//! [`ProblemView::new`] in the node or in the shell. Clients show every kind alike.
//!
//! # Invariants
//!
//! - **A1 One.** A rule and a subject have at most one alert, regardless of the number of stewards
//!   and decisions.
//! - **A4 Current.** A node announces a problem only while that problem is on its list. It
//!   announces the end only to receivers that were told of the beginning.
//!
//! # Not here
//!
//! Thresholds: `metrics`. HTTP and email: `covey_node::notifications`.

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
pub use view::{NextStep, PersonalText, ProblemView, rule_title};
pub(crate) use watch::ProblemWatch;

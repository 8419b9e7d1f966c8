//! Alerts of the cluster.

use covey_core::monitor::AlertView;
use covey_os::clock;

use super::NodeHandle;
use crate::base::requests::AskError;

impl NodeHandle {
    /// Returns the latest alert of each rule and subject in the cluster, active ones first.
    ///
    /// # Errors
    ///
    /// See [`AskError`].
    pub async fn alerts(&self) -> Result<Vec<AlertView>, AskError> {
        self.read(|node| node.alerts(clock::wall())).await
    }
}

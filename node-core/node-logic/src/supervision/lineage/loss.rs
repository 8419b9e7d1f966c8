//! Published estimates and verdicts about the changes that a failover loses.

use covey_types::{
    agent::{DataLoss, DataSnapshot},
    ids::NodeId,
};

use super::Lineage;
use crate::records::{CopyLag, FailoverRecord};

impl<'a> Lineage<'a> {
    /// Returns the best estimate of what `snapshot` lacks, compared with the offline primary.
    pub(crate) fn lag_of(&self, snapshot: &DataSnapshot) -> CopyLag {
        let unmeasured = CopyLag {
            change: snapshot.change,
            current_at: snapshot.taken,
            loss: DataLoss::Unknown,
        };

        // The bound of an ancestor holds for the snapshot too. Without a bound, the time of an
        // ancestor says less than that of the snapshot.
        self.present()
            .filter(|(_, record)| {
                record.primary.as_ref().map(|it| it.term) == self.primary.map(|it| it.term)
            })
            .filter_map(|(_, record)| record.lag)
            .filter(|lag| snapshot.version.contains(lag.change))
            .filter(|lag| lag.change == snapshot.change || lag.loss != DataLoss::Unknown)
            .min_by_key(|lag| (lag.loss == DataLoss::Unknown, lag.loss))
            .unwrap_or(unmeasured)
    }

    /// Returns the latest failover in which a successor has taken the data over from `lost`.
    pub(crate) fn failover_from(&self, lost: NodeId) -> Option<&'a FailoverRecord> {
        let term = self.primary?.term;

        self.present()
            .filter_map(|(_, record)| record.failover.as_ref())
            .filter(|failover| {
                failover.from == lost && failover.term < term && self.is_current(&failover.base)
            })
            .max_by_key(|failover| (failover.term, failover.loss.is_final()))
    }
}

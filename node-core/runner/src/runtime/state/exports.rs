//! Sharing of exports: answers that wait at the same time need only one whole state.

use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::Mutex;

use crate::call::LocalCallError;

/// Exports of one instance, which run one after the other.
#[derive(Debug, Default)]
pub(crate) struct Exports {
    begun: AtomicU64,
    last: Mutex<Option<FinishedExport>>,
}

#[derive(Debug)]
struct FinishedExport {
    number: u64,
    result: Result<(), LocalCallError>,
}

/// Occasion of an export.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ExportKind {
    Running,
    /// All calls are answered, and the program is about to stop.
    Final,
}

impl Exports {
    /// Returns the result of an export that has begun after this call, and runs `export` if no
    /// other has. Cancel safe.
    pub(crate) async fn share(
        &self,
        kind: ExportKind,
        export: impl Future<Output = Result<(), LocalCallError>>,
    ) -> Result<(), LocalCallError> {
        let earlier = self.begun.load(Ordering::Acquire);
        let mut last = self.last.lock().await;
        if let Some(last) = &*last
            && last.number > earlier
            && (kind == ExportKind::Running || last.number == u64::MAX)
        {
            return last.result.clone();
        }

        let number = self.begun.fetch_add(1, Ordering::AcqRel) + 1;
        let result = export.await;

        // The final export also stands for those that come too late to be asked for.
        let number = if kind == ExportKind::Final { u64::MAX } else { number };
        *last = Some(FinishedExport { number, result: result.clone() });
        result
    }
}

//! Memory allocator on Linux, where that of glibc keeps much of what a node has freed.
//!
//! mimalloc also replaces `malloc`, which SQLite and zstd call. It turns off transparent huge pages
//! for the process; the process guard turns them on again for the programs of the node.

use std::time::Duration;

use covey_os::timer;
use mimalloc::MiMalloc;

/// Interval at which freed memory is returned to the system.
const PURGE_INTERVAL: Duration = Duration::from_secs(5);

#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

/// Returns memory that has been free for some seconds to the system; never ends.
///
/// mimalloc has no thread for this, and does it only after many allocations. A node that rests
/// after a backup would keep hundreds of megabytes. The timer shares the wake-ups of the node.
pub(super) async fn purge_periodically() {
    loop {
        timer::pause(PURGE_INTERVAL).await;
        mimalloc::collect(false);
    }
}

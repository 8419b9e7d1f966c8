//! Log output and log levels of the process.
//!
//! The log goes to standard error. Its level comes from the setting `log.level`, which can change
//! while the node runs, or else from `COVEY_LOG`. Repeated warnings are suppressed (`repeats`), and
//! the latest lines are kept in memory so that other nodes can ask for them (`recent`).

mod recent;
mod repeats;

use std::{env, io, sync::OnceLock};

use parking_lot::Mutex;
pub use recent::{MAX_RECENT_LEN, newest_lines};
use repeats::FoldingLogWriter;
use tracing::Level;
use tracing_subscriber::{EnvFilter, Registry, layer::SubscriberExt as _, reload};

/// Environment variable for log levels, such as `covey=debug,info`.
const LOG_VARIABLE: &str = "COVEY_LOG";

/// Log levels of libraries: libp2p reports every interface and every start without peers, which
/// does not help an operator.
const LIBRARY_LEVELS: &str = "openraft=off,libp2p=warn,libp2p_swarm=warn,\
                         libp2p_kad=error,yamux=off,zbus=warn,tracing=warn";

/// Log of the process, shared by all of its nodes.
static LOG: OnceLock<AdjustableLog> = OnceLock::new();

/// Log with an adjustable level.
#[derive(Debug)]
struct AdjustableLog {
    filter: reload::Handle<EnvFilter, Registry>,
    /// Level that was last set; `None` while the default applies.
    level: Mutex<Option<Level>>,
}

/// Writes the log to standard error, unless the embedding program has installed a logger.
pub fn to_stderr() {
    let default_level = None;
    let (filter, handle) = reload::Layer::new(directives(default_level));
    let output_layer = tracing_subscriber::fmt::layer()
        .with_writer(FoldingLogWriter::default())
        .with_ansi(io::IsTerminal::is_terminal(&io::stderr()));
    let subscriber = tracing_subscriber::registry().with(filter).with(output_layer);

    if tracing::subscriber::set_global_default(subscriber).is_ok() {
        // `LOG` is set only once, like the global subscriber.
        let _ = LOG.set(AdjustableLog { filter: handle, level: Mutex::default() });
    }
}

/// Sets the log level; `None` restores the level from the environment variable, or [`Level::INFO`].
pub fn set_level(level: Option<Level>) {
    let Some(log) = LOG.get() else { return };
    let mut current = log.level.lock();
    if *current == level {
        return;
    }

    match log.filter.reload(directives(level)) {
        Ok(()) => *current = level,
        Err(error) => tracing::warn!(%error, "the level of the log cannot be changed"),
    }
}

/// Builds the log filter for `level`. Without a level, the environment variable applies.
fn directives(level: Option<Level>) -> EnvFilter {
    if level.is_none()
        && let Ok(levels) = env::var(LOG_VARIABLE)
        && let Ok(filter) = EnvFilter::try_new(levels)
    {
        return filter;
    }

    let level = level.unwrap_or(Level::INFO);
    EnvFilter::new(format!("{level},{LIBRARY_LEVELS}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Covers the setting `log.level`.
    #[test]
    fn level_changes_while_the_process_runs() {
        let (filter, handle) = reload::Layer::new(directives(Some(Level::INFO)));
        let subscriber = tracing_subscriber::registry().with(filter);

        tracing::subscriber::with_default(subscriber, || {
            let enabled = || {
                [
                    tracing::enabled!(Level::WARN),
                    tracing::enabled!(Level::INFO),
                    tracing::enabled!(Level::DEBUG),
                    tracing::enabled!(target: "libp2p", Level::DEBUG),
                ]
            };
            assert_eq!(enabled(), [true, true, false, false]);
            handle.reload(directives(Some(Level::DEBUG))).unwrap();
            assert_eq!(enabled(), [true, true, true, false]);
            handle.reload(directives(Some(Level::WARN))).unwrap();
            assert_eq!(enabled(), [true, false, false, false]);
        });
    }
}

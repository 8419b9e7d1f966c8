//! Implements `covey node`, which runs a node in this process, without a window.
//!
//! Besides the node, it opens the control endpoint that the panel and all other commands call.
//! Those commands find the endpoint through the control file in the data folder.

use std::env;

use covey_node::{
    StartOptions,
    base::{invite::InviteLink, options},
    control::endpoint::Endpoint,
    driver::StopCause,
    endpoints::http::HttpEndpoint,
};
use covey_os::logging;

use crate::{CliError, CliResult, args::NodeArgs, autostart::NodeOrigin, out::Out};

/// Environment variable with the join key, a reusable invite to a cluster. The key is secret, and a
/// command-line argument would appear in process lists.
const JOIN_KEY_VARIABLE: &str = "COVEY_JOIN_KEY";
/// Signal that stops the node and tells it that it will be back shortly. Covey's systemd units send
/// it instead of SIGTERM for `systemctl restart`.
const RESTART_SIGNAL: &str = "SIGUSR1";

/// Runs a node until a signal, a stop request or a fatal error.
pub(super) async fn run(mut options: StartOptions, args: NodeArgs, out: &Out) -> CliResult<()> {
    logging::to_stderr();
    apply_arguments(&mut options, args)?;
    let is_temporary = options.is_temporary;
    // The terminal may be root's, so the node must not be able to type into it.
    #[cfg(unix)]
    if is_temporary {
        let _has_own_session = rustix::process::setsid();
    }

    let data = options.data_dir.clone();
    let address = options.control;
    let origin = NodeOrigin::of_headless(&options);

    let prepared = covey_extensions::prepare(options).await?;
    let control = prepared.control().clone().with_demo(env::current_exe().ok());
    let handle = control.node().clone();
    handle.set_autostart(Box::new(origin));
    let (endpoint, control_file) = HttpEndpoint::open_in(control.clone(), address, &data).await?;

    // The node is ready. A failure up to here leaves the data folder to the previous version.
    prepared.start()?;

    if out.json {
        let Endpoint { url, pid, .. } = control_file.endpoint();
        out.json_line(&serde_json::json!({ "url": url, "pid": pid }));
    } else {
        out.text(&format!("panel: {}", control_file.endpoint().printable_panel()));
    }

    let stop_reason = tokio::select! {
        // The signal handlers are in place before systemd learns that it may send a signal.
        biased;
        signal = termination_signal() => Ok(signal),
        () = crate::parent::ended(), if is_temporary => Ok("end of covey release"),
        never = report_readiness() => match never {},
        () = control.stop_requested() => Ok("user"),
        cause = handle.stopped() => {
            // The node has stopped by itself. If it was asked to, as when the computer shuts down,
            // that is no failure. The reason can stay empty, because nothing is left to stop.
            if matches!(*cause, StopCause::Asked { .. }) {
                Ok("")
            } else {
                Err(CliError::Stopped(cause))
            }
        }
    };
    endpoint.close().await;

    let reason = stop_reason?;
    if reason == RESTART_SIGNAL {
        handle.stop_for_restart().await;
    } else {
        handle.stop(reason).await;
    }

    // Removing the control file last tells `covey node stop` that the node has stopped.
    drop(control_file);
    Ok(())
}

/// Tells systemd that the node is ready, if systemd waits for that (`sd_notify(3)`).
async fn report_readiness() -> ! {
    #[cfg(target_os = "linux")]
    if let Ok(socket) = env::var("NOTIFY_SOCKET")
        && let Err(error) = notify_ready(&socket)
    {
        tracing::warn!(%error, "cannot report readiness to systemd");
    }

    std::future::pending().await
}

#[cfg(target_os = "linux")]
fn notify_ready(socket: &str) -> std::io::Result<usize> {
    use std::os::{
        linux::net::SocketAddrExt as _,
        unix::net::{SocketAddr, UnixDatagram},
    };

    let address = match socket.strip_prefix('@') {
        Some(name) => SocketAddr::from_abstract_name(name)?,
        None => SocketAddr::from_pathname(socket)?,
    };
    UnixDatagram::unbound()?.send_to_addr(b"READY=1", &address)
}

/// Overrides the settings file with the arguments.
fn apply_arguments(options: &mut StartOptions, args: NodeArgs) -> CliResult<()> {
    let key = join_key(&args)?;

    options.is_temporary = args.temporary;
    if let Some(name) = args.name {
        options.name = Some(name);
    }

    // The lobby is the network for pairing, which is open to the LAN. The fabric is for members
    // only.
    if let Some(port) = args.lobby_port {
        options.lobby_port = port;
    }
    if let Some(port) = args.fabric_port {
        options.fabric_port = port;
    }
    if let Some(port) = args.control_port {
        options.control.set_port(port);
    }
    if !args.listen.is_empty() {
        options.listen = args.listen;
    }

    if args.no_mdns {
        options.mdns = false;
    }
    if args.no_same_machine {
        options.same_machine = None;
    }
    options.peers.extend(args.peer);
    options.dns.extend(args.dns);
    if let Some(key) = key {
        options.join_key = Some(key);
    }

    if let Some(programs) = args.programs {
        options.programs = Some(programs);
    }
    if let Some(weight) = args.weight {
        options.weight = weight;
    }
    if let Some(max_agents) = args.max_agents {
        options.max_agents = max_agents;
    }
    if !args.label.is_empty() {
        let labels = options::node_labels(args.label.into_iter().collect());
        options.labels = Some(labels.map_err(CliError::Usage)?);
    }

    Ok(())
}

/// Returns the join key from the file or the environment.
fn join_key(args: &NodeArgs) -> CliResult<Option<InviteLink>> {
    let text = if let Some(path) = &args.join_key_file {
        std::fs::read_to_string(path).map_err(|error| {
            CliError::Usage(format!("cannot read the join key {}: {error}", path.display()))
        })?
    } else if let Ok(text) = env::var(JOIN_KEY_VARIABLE) {
        text
    } else {
        return Ok(None);
    };

    let key = options::parse_join_key(&text).map_err(CliError::Usage)?;
    Ok(Some(key))
}

/// Waits for Ctrl-C, SIGTERM or [`RESTART_SIGNAL`], and returns the name of the signal.
#[cfg(unix)]
pub(crate) async fn termination_signal() -> &'static str {
    use tokio::signal::unix::{SignalKind, signal};

    let signals = [SignalKind::terminate(), SignalKind::user_defined1()].map(signal);
    let [Ok(mut terminate), Ok(mut restart)] = signals else {
        return ctrl_c_signal().await;
    };

    tokio::select! {
        reason = ctrl_c_signal() => reason,
        _ = terminate.recv() => "SIGTERM",
        _ = restart.recv() => RESTART_SIGNAL,
    }
}

/// Waits for Ctrl-C, Ctrl-Break, or the end of the console.
#[cfg(windows)]
pub(crate) async fn termination_signal() -> &'static str {
    use tokio::signal::windows::{ctrl_break, ctrl_close};

    let (Ok(mut interruption), Ok(mut close)) = (ctrl_break(), ctrl_close()) else {
        return ctrl_c_signal().await;
    };
    tokio::select! {
        reason = ctrl_c_signal() => reason,
        _ = interruption.recv() => "Ctrl-Break",
        _ = close.recv() => "its console was closed",
    }
}

async fn ctrl_c_signal() -> &'static str {
    match tokio::signal::ctrl_c().await {
        Ok(()) => "Ctrl-C",
        // Without a Ctrl-C handler the node still stops on request.
        Err(_) => std::future::pending().await,
    }
}

//! Implements `covey node`: runs a headless node.

use std::env;

use covey_node::{
    StartOptions,
    base::{
        logging,
        options::{self, SecretText},
    },
    control::{Control, http::HttpEndpoint},
    driver::StopCause,
};

use crate::{CliError, CliResult, args::NodeArgs, out::Out};

/// Environment variable with the join key; an argument would appear in process lists.
const JOIN_KEY: &str = "COVEY_JOIN_KEY";

/// Runs a node until a signal, a stop request or a fatal error.
pub(super) async fn run(mut options: StartOptions, args: NodeArgs, out: &Out) -> CliResult<()> {
    logging::to_stderr();
    apply(&mut options, args)?;
    let data = options.data_dir.clone();
    let address = options.control;
    let handle = covey_node::start(options).await?;
    let control = Control::new(handle.clone());
    let opened = HttpEndpoint::open_in(control.clone(), address, &data).await;
    let (endpoint, posted) = match opened {
        Ok(opened) => opened,
        Err(error) => {
            handle.stop("the control endpoint did not open").await;
            return Err(error.into());
        }
    };
    if out.json {
        out.json_line(posted.endpoint());
    } else {
        out.text(&format!("panel: {}", posted.endpoint().panel()));
    }
    let (reason, broken) = tokio::select! {
        () = control.stop_requested() => ("user", None),
        signal = termination_signal() => (signal, None),
        // A shutdown of the computer stops the node too.
        cause = handle.stopped() => {
            ("", Some(cause).filter(|cause| !matches!(**cause, StopCause::Asked { .. })))
        }
    };
    endpoint.close().await;
    match broken {
        Some(cause) => Err(CliError::Stopped(cause)),
        None => {
            handle.stop(reason).await;
            drop(posted);
            Ok(())
        }
    }
}

/// Overrides the settings file with the arguments.
fn apply(options: &mut StartOptions, args: NodeArgs) -> CliResult<()> {
    let key = join_key(&args)?;
    if let Some(name) = args.name {
        options.name = Some(name);
    }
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
    options.mdns &= !args.no_mdns;
    if args.no_same_machine {
        options.same_machine = None;
    }
    options.peers.extend(args.peer);
    options.dns.extend(args.dns);
    if let Some(key) = key {
        options.join_key = Some(SecretText(key));
    }
    if let Some(programs) = args.programs {
        options.programs = Some(programs);
    }
    if let Some(weight) = args.weight {
        options.weight = weight;
    }
    if let Some(most) = args.max_agents {
        options.max_agents = most;
    }
    if !args.label.is_empty() {
        let labels = options::node_labels(args.label.into_iter().collect());
        options.labels = Some(labels.map_err(CliError::Usage)?);
    }
    Ok(())
}

/// Returns the join key from the file or the environment, trimmed.
fn join_key(args: &NodeArgs) -> CliResult<Option<String>> {
    let key = match &args.join_key_file {
        Some(path) => Some(std::fs::read_to_string(path).map_err(|error| {
            CliError::Usage(format!("cannot read the join key {}: {error}", path.display()))
        })?),
        None => env::var(JOIN_KEY).ok(),
    };
    let key = key.map(|key| key.trim().to_owned());
    if key.as_ref().is_some_and(|key| key.chars().count() < MIN_KEY_LEN) {
        return Err(CliError::Usage(format!("a join key has {MIN_KEY_LEN} characters or more")));
    }
    Ok(key)
}

/// Minimum length of a join key: 16 random hexadecimal digits are 64 bits.
const MIN_KEY_LEN: usize = 16;

/// Waits for Ctrl-C or SIGTERM.
#[cfg(unix)]
async fn termination_signal() -> &'static str {
    use tokio::signal::unix::{SignalKind, signal};

    let Ok(mut terminate) = signal(SignalKind::terminate()) else {
        return interrupted().await;
    };
    tokio::select! {
        reason = interrupted() => reason,
        _ = terminate.recv() => "SIGTERM",
    }
}

#[cfg(not(unix))]
async fn termination_signal() -> &'static str {
    interrupted().await
}

async fn interrupted() -> &'static str {
    match tokio::signal::ctrl_c().await {
        Ok(()) => "Ctrl-C",
        // Without a Ctrl-C handler the node still stops on request.
        Err(_) => std::future::pending().await,
    }
}

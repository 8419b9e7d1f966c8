//! Runs the node of the app, which starts `covey` as a child process.
//!
//! The app controls the node through [pipes](covey_node::endpoints::pipe). The command line and
//! browsers reach it through HTTP on loopback, like any other node.

use std::env;

use covey_api::pipe::{End, FailureKind, Report, StartFailure};
use covey_node::{
    StartOptions,
    driver::{StartError, StopCause},
    endpoints::{http::HttpEndpoint, pipe::PipeEndpoint},
};
use covey_os::logging;

use crate::{CliError, CliResult, autostart::NodeOrigin, node::termination_signal};

/// Runs the node of `profile` until it stops, and tells the app why it did.
pub(super) async fn run(profile: &str) -> CliResult<()> {
    logging::to_stderr();
    let mut pipe =
        PipeEndpoint::open().map_err(|source| CliError::Io { what: "start threads", source })?;

    let last_report = match Box::pin(serve(profile, &mut pipe)).await {
        Ok(end) => Report::Ended(end),
        Err(failure) => Report::Failed(failure),
    };
    pipe.close(last_report).await;
    Ok(())
}

/// Starts the node, and serves the app until the node has stopped.
async fn serve(profile: &str, pipe: &mut PipeEndpoint) -> Result<End, StartFailure> {
    let options = StartOptions::for_profile(profile)
        .map_err(|error| StartFailure::new(FailureKind::Settings, &error))?;
    let folder = options.data_dir.clone();
    let address = options.control;
    let prepared = covey_extensions::prepare(options)
        .await
        .map_err(|error| StartFailure::new(failure_kind(&error), &error))?;

    let control = prepared.control().clone().with_demo(env::current_exe().ok());
    let node = control.node().clone();
    node.set_autostart(Box::new(NodeOrigin::App(profile.to_owned())));
    let (http, control_file) = HttpEndpoint::open_in(control.clone(), address, &folder)
        .await
        .map_err(|error| StartFailure::new(FailureKind::Other, &error))?;

    prepared
        .start()
        .map_err(|error| StartFailure::new(FailureKind::Other, &error))?;
    let endpoint = control_file.endpoint().clone();
    pipe.send(Report::Started { endpoint, port: http.address().port() })
        .await;

    let cause = tokio::select! {
        cause = node.stopped() => cause,
        () = pipe.serve(&control) => node.stop("the app was quit").await,
        () = control.stop_requested() => node.stop("user").await,
        _ = termination_signal() => node.stop("system").await,
        () = hangup() => node.stop("system").await,
    };
    http.close().await;
    drop(control_file);

    Ok(match &*cause {
        StopCause::Asked { .. } => End::Requested,
        StopCause::DuplicateIdentity { .. } => End::Duplicate(cause.to_string()),
        StopCause::Killed
        | StopCause::Disk
        | StopCause::Ended { .. }
        | StopCause::Broken { .. } => End::Fault(cause.to_string()),
    })
}

fn failure_kind(error: &StartError) -> FailureKind {
    match error {
        StartError::Locked { .. } => FailureKind::Locked,
        StartError::Outdated { .. } => FailureKind::Outdated,
        _ => FailureKind::Other,
    }
}

/// Waits for SIGHUP, which a desktop sends at logout.
pub(crate) async fn hangup() {
    #[cfg(unix)]
    if let Ok(mut signal) = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::hangup()) {
        signal.recv().await;
        return;
    }

    std::future::pending::<()>().await;
}

//! Runs the node on a dedicated thread, so that a hang or crash of the window, the page or the
//! session bus cannot stop it.
//!
//! `Core` is the app's handle to that node. The window calls the node in-process, while the
//! command line and browsers reach it through an HTTP endpoint on loopback.

use std::{
    io,
    path::PathBuf,
    sync::{Mutex, PoisonError, mpsc},
    thread::{self, JoinHandle},
};

use covey_node::{
    NodeHandle, StartOptions,
    base::{options::OptionsError, threads},
    control::{Control, Local, endpoint::EndpointFile},
    driver::{self, StartError, StopCause},
    endpoints::http::{HttpEndpoint, HttpEndpointError},
};
use tokio::runtime::Handle;

/// A running node and its endpoints.
#[derive(Debug)]
pub(crate) struct Core {
    title: String,
    /// Data folder of the node.
    folder: PathBuf,
    endpoints: NodeEndpoints,
    runtime: Handle,
    /// Thread of the node; `None` once it has been joined.
    thread: Mutex<Option<JoinHandle<()>>>,
}

/// Reason for the end of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum End {
    /// Requested by a person, a command or the system.
    Requested,
    /// Another machine runs a copy of the data folder (duplicate identity). Holds the description.
    Duplicate(String),
    /// The node failed, or stopped without a request. Holds the description.
    Fault(String),
}

/// Handles and endpoints of a running node.
#[derive(Clone, Debug)]
struct NodeEndpoints {
    node: NodeHandle,
    /// In-process endpoint of the control interface.
    local: Local,
    /// Address of the panel for a browser.
    panel: String,
    port: u16,
}

/// Resources that are closed after the node has stopped.
struct OpenResources {
    control: Control,
    http_endpoint: HttpEndpoint,
    endpoint_file: EndpointFile,
}

impl Core {
    /// Starts the node of `profile` and waits until the node runs. Calls `on_end` when the node has
    /// stopped.
    pub(crate) fn start(
        profile: &str,
        on_end: impl FnOnce(End) + Send + 'static,
    ) -> Result<Self, StartFailure> {
        let options = StartOptions::for_profile(profile)?;
        let folder = options.data_dir.clone();
        let runtime = threads::runtime().map_err(StartFailure::Thread)?;
        let handle = runtime.handle().clone();

        let (ready_sender, ready_receiver) = mpsc::sync_channel(1);
        let thread = thread::Builder::new()
            .name("covey-core".to_owned())
            .spawn(move || {
                if let Some(end) = runtime.block_on(run(options, &ready_sender)) {
                    on_end(end);
                }
            })
            .map_err(StartFailure::Thread)?;

        let Ok(start_result) = ready_receiver.recv() else {
            let error = io::Error::other("the thread ended before the node started");
            return Err(StartFailure::Thread(error));
        };
        let endpoints = start_result?;

        let title = match profile {
            StartOptions::DEFAULT_PROFILE => "Covey".to_owned(),
            profile_name => format!("Covey: {profile_name}"),
        };
        let thread = Mutex::new(Some(thread));
        Ok(Self { title, folder, endpoints, runtime: handle, thread })
    }

    /// Deletes the identity of the stopped node, so that the next start creates a new one.
    pub(crate) fn discard_identity(&self) -> io::Result<()> {
        self.wait();
        driver::discard_identity(&self.folder)
    }

    /// Returns the in-process endpoint of the control interface.
    pub(crate) fn local(&self) -> &Local {
        &self.endpoints.local
    }

    /// Address of the panel for a browser on this machine; with the access token if standard output
    /// is a terminal.
    pub(crate) fn panel(&self) -> &str {
        &self.endpoints.panel
    }

    /// Port of the panel, which also serves the addresses of the agents.
    pub(crate) fn port(&self) -> u16 {
        self.endpoints.port
    }

    /// Title of the window.
    pub(crate) fn title(&self) -> &str {
        &self.title
    }

    /// Stops the node: the node leaves gracefully and stops its agents. Blocks until all is closed;
    /// a second call waits for the first. Must not be called on the node's runtime.
    pub(crate) fn stop(&self) {
        self.runtime.block_on(self.endpoints.node.stop("the app was quit"));
        self.wait();
    }

    /// Blocks until the node has stopped and all is closed.
    pub(crate) fn wait(&self) {
        // The lock is held during the join, so that a second caller waits as well.
        let mut thread = self.thread.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(thread) = thread.take()
            && thread.join().is_err()
        {
            tracing::error!("thread of the node panicked");
        }
    }
}

/// Starts the node, reports the result through `ready`, and runs until the node stops. Returns
/// `None` if the node did not start.
async fn run(
    options: StartOptions,
    ready: &mpsc::SyncSender<Result<NodeEndpoints, StartFailure>>,
) -> Option<End> {
    // Neither send can fail, because `Core::start` is waiting for the result.
    let (endpoints, resources) = match Box::pin(open(options)).await {
        Ok(parts) => parts,
        Err(failure) => {
            let _ = ready.send(Err(failure));
            return None;
        }
    };
    let node = endpoints.node.clone();
    let _ = ready.send(Ok(endpoints));

    Some(Box::pin(serve(node, resources)).await)
}

/// Starts the node and opens both endpoints: in-process, and on loopback for the command line and
/// browsers.
async fn open(options: StartOptions) -> Result<(NodeEndpoints, OpenResources), StartFailure> {
    let folder = options.data_dir.clone();
    let address = options.control;
    let node = covey_node::start(options).await?;

    // The demo needs the `covey` program, which every package installs beside the app.
    let file_name = format!("covey{}", std::env::consts::EXE_SUFFIX);
    let command_line = std::env::current_exe().ok().map(|app| app.with_file_name(file_name));
    let control = Control::new(node.clone()).with_demo(command_line);

    let (endpoint, endpoint_file) =
        match Box::pin(HttpEndpoint::open_in(control.clone(), address, &folder)).await {
            Ok(endpoint_and_file) => endpoint_and_file,
            Err(failure) => {
                node.stop("its control interface did not start").await;
                return Err(failure.into());
            }
        };

    let local = Local::new(control.clone(), Handle::current());
    let panel = endpoint_file.endpoint().printable_panel();
    let port = endpoint.address().port();
    Ok((
        NodeEndpoints { node, local, panel, port },
        OpenResources { control, http_endpoint: endpoint, endpoint_file },
    ))
}

/// Runs until the node stops, and closes the loopback endpoint.
async fn serve(node: NodeHandle, resources: OpenResources) -> End {
    let cause = tokio::select! {
        cause = node.stopped() => cause,
        () = resources.control.stop_requested() => node.stop("user").await,
        () = termination_signal() => node.stop("system").await,
    };

    resources.http_endpoint.close().await;
    drop(resources.endpoint_file);

    match &*cause {
        StopCause::Asked { .. } => End::Requested,
        StopCause::DuplicateIdentity { .. } => End::Duplicate(cause.to_string()),
        StopCause::Killed
        | StopCause::Disk
        | StopCause::Ended { .. }
        | StopCause::Broken { .. } => End::Fault(cause.to_string()),
    }
}

/// Waits for SIGINT, SIGTERM or SIGHUP; on other systems for Ctrl-C.
async fn termination_signal() {
    #[cfg(unix)]
    {
        use tokio::signal::unix::{SignalKind, signal};

        let signals = [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()];
        let mut listeners = Vec::new();
        for kind in signals {
            match signal(kind) {
                Ok(signal) => listeners.push(signal),
                Err(error) => {
                    tracing::warn!(%error, "a signal will end the node without a graceful leave");
                }
            }
        }

        std::future::poll_fn(|context| {
            let is_signalled = listeners
                .iter_mut()
                .any(|signal| signal.poll_recv(context).is_ready());
            if is_signalled {
                std::task::Poll::Ready(())
            } else {
                std::task::Poll::Pending
            }
        })
        .await;
    }

    #[cfg(not(unix))]
    if let Err(error) = tokio::signal::ctrl_c().await {
        tracing::warn!(%error, "Ctrl-C will end the node without a graceful leave");
        std::future::pending::<()>().await;
    }
}

/// Error of starting the node. No part of the node keeps running.
#[derive(Debug, thiserror::Error)]
pub(crate) enum StartFailure {
    /// Invalid settings file or profile.
    #[error("the settings cannot be used")]
    Options(#[from] OptionsError),
    /// The node reported an error.
    #[error("the node did not start")]
    Node(#[from] StartError),
    /// The control endpoint reported an error.
    #[error("the control interface did not start")]
    Endpoint(#[from] HttpEndpointError),
    /// The system refused another thread.
    #[error("no thread could be started for the node")]
    Thread(#[source] io::Error),
}

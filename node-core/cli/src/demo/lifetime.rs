//! Start and end of the demo.
//!
//! The demo locks its folder, opens its proxy, starts the computers, and guides the user through
//! the tour. However it ends, the nodes are killed and the folder is deleted. An *attached* demo
//! was started by another program, and also ends with that program, or when nobody uses it.

use std::{env, future::pending, net::Ipv4Addr, sync::Arc, time::Duration};

use axum::serve::Listener as _;
use covey_node::{
    control::{Token, endpoint::Endpoint},
    endpoints::http::LoopbackListener,
};
use covey_os::{entropy, task::Task};
use serde_json::Value;
use tokio::time::{sleep, timeout};

use super::{
    cannot,
    cluster::Cluster,
    folder::{self, DemoFolder},
    process::{self, SETUP_TIMEOUT, retry},
    proxy::{Phase, Proxy},
    terminal, tour,
    view::{DemoView, Step},
};
use crate::{CliError, CliResult, client::MAX_TIMEOUT, node::termination_signal, out::Out};

/// An attached demo ends after this long without a request. An open panel keeps sending requests.
const IDLE_TIMEOUT: Duration = Duration::from_mins(15);
/// How long to retry while another demo has locked the folder but does not answer, because it is
/// still starting or already ending.
const LOCK_TIMEOUT: Duration = Duration::from_secs(10);
/// Time for the last responses, such as the response to `demo.end`.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Runs a demo until its end, or shows the one that is running.
pub(super) async fn run(out: &Out, is_attached: bool) -> CliResult<()> {
    let Some(folder) = retry(LOCK_TIMEOUT, || lock_or_show(out)).await? else {
        return Ok(());
    };

    // The cleanup process waits for this process to exit, and then deletes the folder. That covers
    // a kill, a closed terminal, and each early return below.
    let program = env::current_exe().map_err(cannot("find the program covey"))?;
    let mut cleanup = process::command(&program, "cleanup")
        .spawn()
        .map_err(cannot("start"))?;

    // An earlier demo may have left files behind.
    folder.clear().await?;

    // The endpoint file points at the proxy, so that commands find the demo as they find a node.
    let listener =
        LoopbackListener::bind((Ipv4Addr::LOCALHOST, 0).into()).map_err(cannot("listen"))?;
    let address = listener.local_addr().map_err(cannot("listen"))?;
    let token = Token::new(entropy::bytes().map_err(|error| CliError::Failed(error.to_string()))?);
    let endpoint = Endpoint::new(address, token);
    let _file = endpoint
        .clone()
        .write_to(&folder.path)
        .map_err(cannot("write the address"))?;

    let proxy = Arc::new(Proxy::new(Cluster::new(program, &folder.path), token, address.port()));
    let server = Task::spawn(Arc::clone(&proxy).serve(listener));

    let result = tokio::select! {
        result = Box::pin(run_tour(out, &proxy, &endpoint)) => result,
        _ = termination_signal() => Ok(()),
        () = proxy.reached(Phase::Ending) => Ok(()),
        () = crate::parent::ended(), if is_attached => Ok(()),
        () = wait_until_idle(&proxy), if is_attached => Ok(()),
    };

    proxy.shut_down().await;
    folder.remove().await?;
    // The folder is gone, so the cleanup process has nothing left to do.
    let _ = cleanup.kill().await;

    proxy.enter(Phase::Ended);
    let _ = timeout(CLOSE_TIMEOUT, server).await;

    result?;
    out.note(terminal::ENDED);
    Ok(())
}

/// Locks the demo's folder. If another demo holds the lock, shows that demo and returns `None`.
async fn lock_or_show(out: &Out) -> CliResult<Option<DemoFolder>> {
    let folder = DemoFolder::try_lock()?;
    if folder.is_none() {
        show_running(out).await?;
    }
    Ok(folder)
}

/// Sets the cluster up, and guides the user. Returns when the user leaves the prompt.
async fn run_tour(out: &Out, proxy: &Proxy, endpoint: &Endpoint) -> CliResult<()> {
    out.note("starting three computers ...");
    tour::prepare(&proxy.cluster).await?;

    let tour = async {
        tour::run(&proxy.cluster, &proxy.steps).await;
        // The demo keeps running after the tour, until the user leaves.
        pending::<()>().await;
    };

    let guide = async {
        let mut steps = proxy.steps.subscribe();
        // After the timeout the guide starts anyway, and a step that is not ready shows the reason.
        let _ = timeout(SETUP_TIMEOUT, steps.wait_for(|steps| are_ready(steps))).await;

        proxy.enter(Phase::Running);
        terminal::guide(out, &proxy.cluster.program, endpoint, steps).await;
    };

    tokio::select! {
        () = tour => {}
        () = guide => {}
    }
    Ok(())
}

/// Whether every step of the tour offers the user something to do.
fn are_ready(steps: &[Step]) -> bool {
    !steps.is_empty() && steps.iter().all(|step| step.action.is_some())
}

/// Prints the addresses and steps of the demo that another process is running.
async fn show_running(out: &Out) -> CliResult<()> {
    let reply = folder::client()?.call("demo.get", &Value::Null, MAX_TIMEOUT).await?;
    let view: DemoView = serde_json::from_value(reply).map_err(CliError::malformed)?;
    let endpoint = Endpoint::find(&folder::path()).map_err(cannot("read the address"))?;

    out.note("the demo is running already");
    terminal::introduce(out, &endpoint.ok_or(CliError::NoDemo)?, &view.steps);
    Ok(())
}

/// Waits until the proxy has had no request for `IDLE_TIMEOUT`.
async fn wait_until_idle(proxy: &Proxy) {
    loop {
        let idle_time = proxy.last_request.lock().elapsed();
        let Some(rest) = IDLE_TIMEOUT.checked_sub(idle_time) else {
            return;
        };
        sleep(rest).await;
    }
}

//! Runs the commands that admins send from other computers.

use std::time::Duration;

use covey_types::{
    NodeId,
    certificate::Role,
    event::{EventKind, Excerpt},
};
use serde_json::Value;
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    time::{Instant, sleep, timeout},
};

use super::{ManagementRequest, read_json, rejection, remote_entry, write_json};
use crate::{
    base::Base,
    control::{
        ApiResult, ConfirmationLevel, Control, ErrorCode, ManagementError,
        device::{command_target, record_event},
    },
};

/// Timeout for the arguments or the result to cross a slow link, on which 2 MiB take 16 s.
const TRANSFER_TIMEOUT: Duration = Duration::from_mins(1);
/// Time for which a request waits for this node to catch up; less than the timeout of a client.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval of the checks during that wait.
const CATCH_UP_INTERVAL: Duration = Duration::from_millis(100);

/// Serves the requests of admins for as long as `control` or a clone of it exists.
pub(crate) fn start(base: &Base, control: &Control) {
    let control = control.downgrade();
    base.tunnels
        .register(move |admin, request: ManagementRequest, tunnel| {
            let control = control.clone();
            async move {
                if let Some(control) = control.upgrade() {
                    serve(control, admin, &request.command, tunnel).await;
                }
            }
        });
}

async fn serve(
    mut control: Control,
    admin: NodeId,
    command: &str,
    mut tunnel: impl AsyncRead + AsyncWrite + Unpin,
) {
    // The rights are checked after the arguments have arrived. Otherwise a sender could hold them
    // back, and finish its request after the consent was withdrawn.
    let Ok(Ok(arguments)) = timeout(TRANSFER_TIMEOUT, read_json(&mut tunnel)).await else {
        return;
    };

    // As with a client on this computer, a command ends with its connection, unless it has handed
    // its work to a task.
    control.caller.remote_admin = Some(admin);
    let result = tokio::select! {
        result = execute(&control, admin, command, arguments) => result,
        _ = tunnel.read_u8() => return,
    };

    let reply = async {
        write_json(&mut tunnel, &result).await?;
        tunnel.shutdown().await
    };
    if !matches!(timeout(TRANSFER_TIMEOUT, reply).await, Ok(Ok(()))) {
        tracing::debug!(peer = ?admin, "admin did not take the result of its command");
    }
}

async fn execute(
    control: &Control,
    admin: NodeId,
    command: &str,
    arguments: Value,
) -> ApiResult<Value> {
    let entry = remote_entry(control, command)?;
    if let Err(error) = admit(control, admin).await {
        tracing::warn!(peer = ?admin, command, "command of another computer was refused");
        return Err(control.name_computers(error).await);
    }

    // A change is recorded before it runs, so that closing the tunnel cannot hide it.
    if entry.tier != ConfirmationLevel::Read {
        let target = command_target(&arguments).as_deref().map(Excerpt::new);
        let event =
            EventKind::AdminRequested { node: admin, action: entry.title.to_owned(), target };
        record_event(control, event).await;
    }

    match control.call(command, arguments).await {
        Ok(reply) => Ok(reply),
        Err(error) => Err(control.addressed_to_caller(error).await),
    }
}

/// Checks that this node has agreed to be managed, and that `admin` still is an admin.
async fn admit(control: &Control, admin: NodeId) -> ApiResult<()> {
    let me = control.node.id();
    let deadline = Instant::now() + CATCH_UP_TIMEOUT;
    loop {
        let (is_managed, role, has_caught_up) = control
            .node
            .read(move |node| (node.is_managed(), node.role_of(admin), node.has_caught_up()))
            .await?;
        if !is_managed {
            return Err(rejection(ManagementError::NoConsent { node: me }));
        }
        if role != Some(Role::Admin) {
            return Err(ErrorCode::Forbidden { required_role: Role::Admin }.into());
        }

        // The sender may have been removed while this computer was off or asleep.
        if has_caught_up {
            return Ok(());
        }
        if Instant::now() >= deadline {
            return Err(rejection(ManagementError::CatchingUp { node: me }));
        }
        sleep(CATCH_UP_INTERVAL).await;
    }
}

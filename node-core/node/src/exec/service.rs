//! Half of `exec` that runs on the agent's node.
//!
//! The service checks the rights of the requesting member, starts the command, and connects the
//! command's input and output to the tunnel. The check is repeated while the command runs, so a
//! member that loses its rights also loses its open shells (invariant X1 in `exec`).

use std::sync::Arc;

use covey_net::Tunnel;
use covey_raft::ConsensusHandle;
use covey_runner::{ExecStreams, Host};
use covey_types::{
    NodeId,
    agent::AgentSpec,
    exec::{ExecInput, ExecOutput},
};
use tokio::{
    io::{AsyncWrite, split},
    sync::mpsc,
    time::{sleep, timeout},
};

use super::{CHECK_INTERVAL, ExecRequest};
use crate::{
    base::{
        requests::RequestQueue,
        tunnel::{read, write},
    },
    reservations::{describe, held_by_other, member_name},
};

/// Runs the commands of members in the agents of this node; cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct ExecService {
    pub(super) host: Host,
    pub(super) requests: RequestQueue,
    pub(super) consensus: ConsensusHandle,
    /// Id of this node.
    pub(super) node: NodeId,
}

impl ExecService {
    /// Serves the request of `from` until that node closes the tunnel, or loses its rights.
    pub(super) async fn serve(self, from: NodeId, request: ExecRequest, tunnel: Tunnel) {
        let (mut reader, mut writer) = split(tunnel);

        // The first message tells the requester whether the command was refused, and why.
        let result = self.start(from, request).await;
        if write(&mut writer, &result.as_ref().err()).await.is_err() {
            return;
        }

        let Ok((spec, ExecStreams { input, mut output })) = result else {
            // Wait for the requester to close the tunnel. Closing it here could discard the refusal
            // before it is read.
            let _closed = read::<ExecInput>(&mut reader).await;
            return;
        };

        let forward_input = async {
            while let Ok(piece) = read::<ExecInput>(&mut reader).await {
                // If the command has stopped reading, further input is discarded.
                let _unread = input.send(piece).await;
            }
        };
        let loss_of_rights = async {
            while self.check_rights(&spec, from).await.is_ok() {
                sleep(CHECK_INTERVAL).await;
            }
        };

        tokio::select! {
            () = forward_input => {}
            () = forward_output(&mut output, &mut writer) => {}
            () = loss_of_rights => {}
        }
    }

    /// Starts the command, and returns the specification of its agent for later checks. The error
    /// is a phrase for people.
    async fn start(
        &self,
        from: NodeId,
        request: ExecRequest,
    ) -> Result<(Arc<AgentSpec>, ExecStreams), String> {
        let ExecRequest { agent, command } = request;
        let (epoch, spec) = self.host.exec_target(&agent)?;
        self.check_rights(&spec, from).await?;
        let views = self.requests.view_now().await.map_err(|error| error.to_string())?;

        // While this computer is reserved, other members may not run commands on it. Its own user
        // is exempt: they have a shell here anyway, and must be able to repair a service.
        if from != self.node
            && let Some(reservation) = held_by_other(&self.consensus, self.node, from)
        {
            return Err(describe(&reservation, &views.nodes));
        }

        let requester = member_name(from, &views.nodes);
        let streams = self.host.exec((&agent, epoch), command, &requester)?;
        Ok((spec, streams))
    }

    /// Checks that the member `from` may run commands in the agent.
    async fn check_rights(&self, spec: &Arc<AgentSpec>, from: NodeId) -> Result<(), String> {
        let spec = Arc::clone(spec);
        let verdict = self.requests.read(move |node| node.check_exec(&spec, from)).await;
        verdict.map_err(|error| error.to_string())?
    }
}

/// Writes the output of a command to the tunnel. After the last output, it waits for the requester
/// to close the tunnel, because closing it here could discard that output.
async fn forward_output(
    output: &mut mpsc::Receiver<ExecOutput>,
    writer: &mut (impl AsyncWrite + Unpin),
) {
    let mut has_ended = false;
    loop {
        // `None` is sent as a keep-alive. When writing it fails, we know that the tunnel is closed.
        let piece = if has_ended {
            sleep(CHECK_INTERVAL).await;
            None
        } else {
            match timeout(CHECK_INTERVAL, output.recv()).await {
                Ok(Some(piece)) => Some(piece),
                Ok(None) => Some(ExecOutput::aborted("the agent has ended")),
                Err(_elapsed) => None,
            }
        };

        has_ended |= piece.as_ref().is_some_and(ExecOutput::is_last);
        if write(writer, &piece).await.is_err() {
            return;
        }
    }
}

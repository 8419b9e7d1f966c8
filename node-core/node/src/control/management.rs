//! Remote management: an admin runs a command on another computer, which has agreed to that.
//!
//! The command runs there as if that computer's own user had given it. So it reads that computer's
//! files, and that computer makes its own grants. This amounts to root access, which is why the
//! consent is part of the computer's profile, and off until its user gives it.
//!
//! Each command gets a tunnel of its own. The connection proves who the sender is, and cannot be
//! replayed. No node passes a request on, so that sender is always the one who first made it.
//!
//! The managed computer is not trusted in return: its reply is only shown, or sent back to it.

mod server;
#[cfg(test)]
mod tests;

use std::io;

use covey_node_logic::{Command, node::NodeState};
use covey_types::{NodeId, certificate::Role};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::Value;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use ts_rs::TS;

pub(crate) use self::server::start;
use super::{
    ApiError, ApiResult, CommandEntry, CommandRequest, ConfirmationLevel, Control, ErrorCode,
    ManagementError, command::CommandReach, to_json,
};
use crate::base::tunnel::{self, TunnelRequest};

/// Maximum size of the arguments or the reply of a command, in bytes. The largest are the plans for
/// all stacks of a computer, and a client can send back only 2 MiB of them.
const MAX_JSON_LEN: u32 = 16 << 20;

/// Lets the admins of the cluster manage this computer, or withdraws that consent. Leaving the
/// cluster withdraws it too.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct AllowManagement {
    pub on: bool,
}

/// Runs a command on another computer, which has agreed to be managed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ManageNode {
    pub node: NodeId,
    /// Name of a command that acts on the files or the profile of one computer, such as
    /// `folder.list`, `stack.adopt`, `backup.setup` or `node.rename`.
    pub command: String,
    /// Arguments of that command.
    #[ts(type = "unknown")]
    pub arguments: Value,
}

/// Reply of the command that another computer has run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct CommandReply {
    #[ts(type = "unknown")]
    pub reply: Value,
}

/// First message of the tunnel. The arguments follow as JSON, and then the result comes back.
#[derive(Debug, Serialize, Deserialize)]
struct ManagementRequest {
    command: String,
}

impl TunnelRequest for ManagementRequest {
    const NAME: &'static str = "manage";
    const ROLE: Role = Role::Admin;
}

pub(super) async fn allow(control: &Control, request: AllowManagement) -> ApiResult<()> {
    control.execute(Command::SetManaged { on: request.on }).await
}

pub(super) async fn manage(control: &Control, request: ManageNode) -> ApiResult<CommandReply> {
    let ManageNode { node, command, arguments } = request;
    Ok(CommandReply { reply: control.call_on(node, &command, arguments).await? })
}

impl Control {
    /// Returns the other computers that are online, and that the caller may manage.
    ///
    /// # Errors
    ///
    /// The node is stopping.
    pub async fn managed_nodes(&self) -> ApiResult<Vec<NodeId>> {
        let views = self.view_now().await?;
        if !self.caller.is_own_user() || views.status.role != Role::Admin {
            return Ok(Vec::new());
        }

        let is_online = |state| matches!(state, NodeState::Alive | NodeState::Suspect);
        Ok(views
            .nodes
            .iter()
            .filter(|node| node.managed && !node.this && is_online(node.state))
            .map(|node| node.id)
            .collect())
    }

    /// Runs a command on the computer `node`.
    ///
    /// # Errors
    ///
    /// [`ErrorCode::ManagementRejected`], [`ErrorCode::Unreachable`], or the error of the command.
    /// After [`ErrorCode::Interrupted`], its outcome is unknown.
    pub async fn request_on<R: CommandRequest>(
        &self,
        node: NodeId,
        request: &R,
    ) -> ApiResult<R::Reply> {
        let reply = Box::pin(self.call_on(node, R::COMMAND, to_json(request))).await?;
        serde_json::from_value(reply).map_err(|_| invalid_reply(node))
    }

    /// Returns `texts` for the person who made the request. For an admin at another computer,
    /// "this computer" is replaced with its name in every string. So `texts` must hold nothing
    /// but prose: no contents of files, and no specification.
    pub async fn addressed_to_caller<T: Serialize + DeserializeOwned>(&self, texts: T) -> T {
        if self.caller.remote_admin.is_none() {
            return texts;
        }
        let Ok(views) = self.view_now().await else { return texts };

        let mut json = to_json(&texts);
        name_this_computer(&mut json, &views.status.name);
        serde_json::from_value(json).unwrap_or(texts)
    }

    async fn call_on(&self, node: NodeId, command: &str, arguments: Value) -> ApiResult<Value> {
        let entry = remote_entry(self, command)?;
        // Devices and programs are refused earlier. This check holds for every future caller.
        if !self.caller.is_own_user() {
            return Err(rejection(ManagementError::LocalCommand { command: command.to_owned() }));
        }
        if node == self.node.id() {
            return self.call(command, arguments).await;
        }
        self.authorise(Role::Admin).await?;

        // The other computer checks its role too, but the arguments may hold a password that only
        // that role may see.
        let role = self.node.read(move |state| state.role_of(node)).await?;
        if role.ok_or(ErrorCode::UnknownNode { node })? < entry.role {
            return Err(rejection(ManagementError::Role { node, required_role: entry.role }));
        }

        let unreachable =
            || ErrorCode::Unreachable { target: format!("computer {}", node.short()) };
        let request = ManagementRequest { command: command.to_owned() };
        let Ok(mut tunnel) = tunnel::open(&self.node.parts.net, node, &request).await else {
            return Err(unreachable().into());
        };

        let exchange = async {
            write_json(&mut tunnel, &arguments).await?;
            read_json::<ApiResult<Value>>(&mut tunnel).await
        };
        match exchange.await {
            // A client that got this code would forget its own access token.
            Ok(Err(ApiError { cause: ErrorCode::Unauthorized, .. })) => Err(invalid_reply(node)),
            Ok(result) => result,
            Err(_) if entry.tier == ConfirmationLevel::Read => Err(unreachable().into()),
            Err(_) => Err(ErrorCode::Interrupted { name: None, node, unfinished: false }.into()),
        }
    }
}

/// Looks up a command that may come from another computer.
fn remote_entry(control: &Control, command: &str) -> ApiResult<&'static CommandEntry> {
    let entry = control.entry(command)?;
    match entry.reach {
        CommandReach::Remote => Ok(entry),
        CommandReach::Local => {
            Err(rejection(ManagementError::LocalCommand { command: command.to_owned() }))
        }
    }
}

fn rejection(reason: ManagementError) -> ApiError {
    ErrorCode::ManagementRejected { reason }.into()
}

fn invalid_reply(node: NodeId) -> ApiError {
    let reason = format!("computer {} sent an invalid reply", node.short());
    ErrorCode::Unavailable { reason }.into()
}

fn name_this_computer(json: &mut Value, name: &str) {
    match json {
        Value::String(text) => {
            *text = text.replace("this computer", name).replace("This computer", name);
        }
        Value::Array(items) => items.iter_mut().for_each(|item| name_this_computer(item, name)),
        Value::Object(fields) => {
            fields.values_mut().for_each(|field| name_this_computer(field, name));
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// Writes a value as JSON, after its length in four bytes, big-endian.
async fn write_json(
    writer: &mut (impl AsyncWrite + Unpin),
    value: &(impl Serialize + Sync),
) -> io::Result<()> {
    let bytes = serde_json::to_vec(value)?;
    let length = u32::try_from(bytes.len()).map_err(io::Error::other)?;

    writer
        .write_all(&[length.to_be_bytes().as_slice(), &bytes].concat())
        .await?;
    writer.flush().await
}

async fn read_json<T: DeserializeOwned>(reader: &mut (impl AsyncRead + Unpin)) -> io::Result<T> {
    let length = reader.read_u32().await?;
    if length > MAX_JSON_LEN {
        return Err(io::ErrorKind::FileTooLarge.into());
    }

    let mut bytes = vec![0; length as usize];
    reader.read_exact(&mut bytes).await?;
    Ok(serde_json::from_slice(&bytes)?)
}

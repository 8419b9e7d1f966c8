//! Machinery behind the tables of commands.
//!
//! The node's own table is in `commands.rs`, and each extension has another. The macro
//! [`commands!`](crate::commands) turns each row into a [`CommandEntry`].

use std::fmt::Display;

use covey_types::{Name, certificate::Role, json};
use futures::future::BoxFuture;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
use ts_rs::{TS, TypeRef};

use super::{ApiError, ApiResult, Control, ErrorCode, call_limits, caller::Caller};
use crate::base::json::to_json;

/// Entry of the command table, which the command palette, permissions and documentation read.
#[derive(Clone, Copy, Debug, Serialize, TS)]
pub struct CommandEntry {
    /// Wire name.
    pub name: &'static str,
    /// Least role that may execute the command.
    pub role: Role,
    /// Confirmation that a person must give.
    pub tier: ConfirmationLevel,
    /// Title of a few words.
    pub title: &'static str,
    /// Description of one sentence.
    pub description: &'static str,
    /// Search terms besides the title.
    pub keywords: &'static [&'static str],
    #[serde(skip)]
    pub programs: ProgramAccess,
    #[serde(skip)]
    pub reach: CommandReach,
    #[serde(skip)]
    pub handler: Handler,
    #[serde(skip)]
    pub arguments: TypeRef,
    #[serde(skip)]
    pub reply: TypeRef,
}

/// Confirmation that a command requires of a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ConfirmationLevel {
    /// No confirmation: the command only reads. Every other level marks a change.
    Read,
    /// No confirmation: the change is easily undone.
    T0,
    /// The person reads one sentence and presses a button.
    T1,
    /// The person reviews the plan and types the target's name.
    T2,
    /// The person types the cluster's name and has to wait a moment.
    T3,
}

/// Programs that may execute a command with their own access token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProgramAccess {
    /// No program may: the command is for people only. This is the default.
    People,
    Agents,
    Jobs,
    /// Agents and jobs.
    Programs,
}

/// Computers from which a person may execute a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommandReach {
    /// Only the node's own computer. This is the default.
    Local,
    /// Also the computer of an admin, if the node has agreed to be managed.
    Remote,
}

/// Future that executes a command.
pub type Execution<'a, T> = BoxFuture<'a, ApiResult<T>>;

/// Parses the arguments of one command, and returns its execution, which does nothing until it is
/// polled. Only this step is compiled for each of the hundreds of commands.
#[derive(Clone, Copy, Debug)]
pub enum Handler {
    /// The command needs the whole control interface.
    Control(for<'a> fn(&'a Control, Value) -> ApiResult<Execution<'a, Value>>),
    /// The command needs only its caller, so agents may request it on their standard output too.
    /// That path serves only the node's own table.
    Caller(for<'a> fn(&'a Caller, Value) -> ApiResult<Execution<'a, Value>>),
}

/// Declares `COMMANDS`, the table of commands of a crate. Each row has this form:
///
/// ```text
/// "wire.name" handler: Arguments => Reply,
///     Role Tier "Title" "Help text." ["search", "terms"] Caller => Programs, Remote;
/// ```
///
/// - `handler` is an `async fn(&Control, Arguments) -> ApiResult<Reply>`.
/// - `Role` is the least role that may execute the command.
/// - `Tier` is the confirmation that a person must give, from `T0` (none) to `T3`, or `Read` if the
///   command changes nothing.
/// - `Caller` is optional. The handler then takes a [`Caller`], and agents may request the command
///   on their standard output. Only the node's own table may use it.
/// - `=> Programs` is optional too, and may also be `=> Agents` or `=> Jobs`. It names the programs
///   that may execute the command with their own token. Without it, programs are refused.
/// - `, Remote` is optional as well. An admin may then send the command from another computer, with
///   `node.manage`. It is for commands that act on the files or the profile of one computer, and
///   never for one that hands out a key or speaks for the computer's person.
#[macro_export]
macro_rules! commands {
    // Selects the first variant, which is the row's if it has one, and otherwise the default.
    (@first $kind:ident $variant:ident $($default:ident)?) => {
        $crate::control::command::$kind::$variant
    };

    ($(
        $name:literal $run:path: $request:ty => $reply:ty,
        $role:ident $tier:ident $title:literal $help:literal [$($keyword:literal),*]
        $($client:ident)? $(=> $programs:ident)? $(, $reach:ident)?;
    )*) => {
        /// Commands of this crate, in display order.
        // The handlers in a `const` would be compiled again by each crate that reads the table.
        pub static COMMANDS: &[$crate::control::CommandEntry] = &[$($crate::control::CommandEntry {
            name: $name,
            role: ::covey_types::certificate::Role::$role,
            tier: $crate::control::ConfirmationLevel::$tier,
            title: $title,
            description: $help,
            keywords: &[$($keyword),*],
            programs: $crate::commands!(@first ProgramAccess $($programs)? People),
            reach: $crate::commands!(@first CommandReach $($reach)? Local),
            handler: $crate::commands!(@first Handler $($client)? Control)(|context, arguments| {
                let request: $request = $crate::control::command::read(arguments)?;
                let execution = Box::pin($run(context, request));
                Ok($crate::control::command::with_json_reply::<$reply>(execution))
            }),
            arguments: ::ts_rs::TypeRef::of::<$request>(),
            reply: ::ts_rs::TypeRef::of::<$reply>(),
        }),*];

        $(impl $crate::control::CommandRequest for $request {
            const COMMAND: &'static str = $name;
            type Reply = $reply;
        })*
    };
}

impl CommandEntry {
    /// Checks the role, the arguments and the rate limits, and executes the command.
    pub(super) async fn execute(&self, control: &Control, arguments: Value) -> ApiResult<Value> {
        control.authorise(self.role).await?;

        // For rate limits, a program is identified by its name, and a person by the `session`
        // argument, if there is one.
        let actor = control.caller.name().or_else(|| actor(&arguments));
        let execution = match self.handler {
            Handler::Control(handler) => handler(control, arguments)?,
            Handler::Caller(handler) => handler(&control.caller, arguments)?,
        };
        call_limits::admit(control, self.name, actor).await?;

        execution.await
    }
}

/// Executes a command for an agent; `None` if agents may not execute the command.
pub(super) async fn dispatch_for(
    agent: &Caller,
    command: &str,
    arguments: Value,
) -> ApiResult<Option<Value>> {
    let entry = super::COMMANDS.iter().find(|entry| entry.name == command);
    let Some(Handler::Caller(handler)) = entry.map(|entry| entry.handler) else {
        return Ok(None);
    };

    let execution = handler(agent, arguments)?;
    execution.await.map(Some)
}

/// Serialises the reply of an execution.
pub fn with_json_reply<T: Serialize + 'static>(
    execution: Execution<'_, T>,
) -> Execution<'_, Value> {
    Box::pin(async move { Ok(to_json(&execution.await?)) })
}

/// Returns the session named in the arguments, to which rate limits apply.
fn actor(arguments: &Value) -> Option<Name> {
    let session = arguments.get("session")?.as_str()?;
    Name::new(session).ok()
}

/// Parses the arguments of a command; `null` counts as an empty object.
///
/// # Errors
///
/// [`ErrorCode::BadArguments`].
pub fn read<T: DeserializeOwned>(arguments: Value) -> ApiResult<T> {
    json::check_depth(&arguments).map_err(|error| bad_arguments(&error))?;

    let arguments = if arguments.is_null() {
        serde_json::json!({})
    } else {
        arguments
    };
    serde_json::from_value(arguments).map_err(|error| bad_arguments(&error))
}

/// Returns the refusal of unreadable arguments. A parser quotes the value that it rejects, so the
/// middle of a long message is left out; the end says what was expected.
pub(crate) fn bad_arguments(error: &dyn Display) -> ApiError {
    /// Bytes that are kept at each end: enough for the fields of the largest request.
    const KEPT_LEN: usize = 512;

    let mut reason = error.to_string();
    if reason.len() > 2 * KEPT_LEN {
        let start = reason.floor_char_boundary(KEPT_LEN);
        let end = reason.ceil_char_boundary(reason.len() - KEPT_LEN);
        reason.replace_range(start..end, "…");
    }
    ErrorCode::BadArguments { reason }.into()
}

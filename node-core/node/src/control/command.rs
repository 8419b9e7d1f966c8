//! Machinery behind the command list.
//!
//! The list itself is in `commands.rs`. The `commands!` macro here turns it into a table of names,
//! roles and confirmation tiers, and into the functions that dispatch a request to its handler.

use covey_types::{Name, certificate::Role};
use futures::future::BoxFuture;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode, call_limits};
use crate::base::json::to_json;

/// Typed arguments of a command.
pub trait CommandRequest: Serialize + DeserializeOwned {
    /// Wire name of the command.
    const COMMAND: &'static str;
    /// Reply type of the command.
    type Reply: Serialize + DeserializeOwned;
}

/// Entry of the command table, which the command palette, permissions and documentation read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, TS)]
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
pub(super) enum ProgramAccess {
    /// No program may: the command is for people only. This is the default.
    People,
    Agents,
    Jobs,
    /// Agents and jobs.
    Programs,
}

/// Wire name of a command, with the TypeScript types of its arguments and its reply.
pub(super) struct CommandSignature {
    pub(super) name: &'static str,
    pub(super) arguments: String,
    pub(super) reply: String,
}

/// Generates the table, the dispatch for people and for agents, and the types from one list.
///
/// The handler of a row normally takes the [`Control`](super::Control). If the row ends with
/// `Caller`, the handler takes a `Caller`, and agents may request the command on their standard
/// output as well. A [`ProgramAccess`] after `=>` opens the command to the tokens of programs.
macro_rules! commands {
    ($(
        $name:literal $run:path: $request:ty => $reply:ty,
        $role:ident $tier:ident $title:literal $help:literal [$($keyword:literal),*]
        $($client:ident)? $(=> $programs:ident)?;
    )*) => {
        /// Every command, in display order.
        pub const COMMANDS: &[CommandEntry] = &[$(CommandEntry {
            name: $name,
            role: Role::$role,
            tier: ConfirmationLevel::$tier,
            title: $title,
            description: $help,
            keywords: &[$($keyword),*],
        }),*];

        $(impl CommandRequest for $request {
            const COMMAND: &'static str = $name;
            type Reply = $reply;
        })*

        /// Returns the programs that may execute a command.
        pub(super) fn program_access(command: &str) -> ProgramAccess {
            match command {
                $($($name => ProgramAccess::$programs,)?)*
                _ => ProgramAccess::People,
            }
        }

        /// Executes a command for the caller of `control`.
        pub(super) async fn dispatch(
            control: &Control,
            command: &str,
            arguments: Value,
        ) -> ApiResult<Value> {
            let (role, handler): (Role, Handler<Control>) = match command {
                $($name => (Role::$role, |control, arguments| {
                    // If the row ends with `Caller`, pass the handler only the caller.
                    $(let control: &$client = &control.caller;)?
                    let request: $request = read(arguments)?;
                    Ok(with_json_reply::<$reply>(Box::pin($run(control, request))))
                }),)*
                _ => return Err(ErrorCode::UnknownCommand { command: command.to_owned() }.into()),
            };
            execute(control, command, role, arguments, handler).await
        }

        /// Executes a command for an agent; `None` if agents may not execute the command.
        pub(super) async fn dispatch_for(
            agent: &Caller,
            command: &str,
            arguments: Value,
        ) -> ApiResult<Option<Value>> {
            let handler: Handler<Caller> = match command {
                $($($name => |agent: &$client, arguments| {
                    let request: $request = read(arguments)?;
                    Ok(with_json_reply::<$reply>(Box::pin($run(agent, request))))
                },)?)*
                _ => return Ok(None),
            };
            let execution = handler(agent, arguments)?;
            execution.await.map(Some)
        }

        /// Visits the argument and reply types of every command.
        pub(super) fn visit_types(visitor: &mut impl TypeVisitor) {
            $(visitor.visit::<$request>(); visitor.visit::<$reply>();)*
        }

        /// Returns the name, argument type and reply type of each command in TypeScript.
        pub(super) fn signatures(config: &Config) -> Vec<CommandSignature> {
            vec![$(CommandSignature {
                name: $name,
                arguments: <$request>::name(config),
                reply: <$reply>::name(config),
            }),*]
        }
    };
}
pub(super) use commands;

/// Future that executes a command.
pub(super) type Execution<'a, T> = BoxFuture<'a, ApiResult<T>>;

/// Parses the arguments of one command, and returns its execution, which does nothing until it is
/// polled. Only this step is compiled for each of the hundreds of commands.
pub(super) type Handler<C> = for<'a> fn(&'a C, Value) -> ApiResult<Execution<'a, Value>>;

/// Checks the role, the arguments and the rate limits, and executes the command.
pub(super) fn execute<'a>(
    control: &'a Control,
    command: &'a str,
    role: Role,
    arguments: Value,
    handler: Handler<Control>,
) -> Execution<'a, Value> {
    Box::pin(async move {
        control.authorise(role).await?;

        // For rate limits, a program is identified by its name, and a person by the `session`
        // argument, if there is one.
        let actor = control.caller.name().or_else(|| actor(&arguments));
        let execution = handler(control, arguments)?;
        call_limits::admit(control, command, actor).await?;

        execution.await
    })
}

/// Serialises the reply of an execution.
pub(super) fn with_json_reply<T: Serialize + 'static>(
    execution: Execution<'_, T>,
) -> Execution<'_, Value> {
    Box::pin(async move { Ok(to_json(&execution.await?)) })
}

/// Returns the session named in the arguments, to which rate limits apply.
pub(super) fn actor(arguments: &Value) -> Option<Name> {
    let session = arguments.get("session")?.as_str()?;
    Name::new(session).ok()
}

/// Parses the arguments of a command; `null` counts as an empty object.
pub(crate) fn read<T: DeserializeOwned>(arguments: Value) -> ApiResult<T> {
    let arguments = if arguments.is_null() {
        serde_json::json!({})
    } else {
        arguments
    };
    serde_json::from_value(arguments)
        .map_err(|error| ErrorCode::BadArguments { reason: error.to_string() }.into())
}

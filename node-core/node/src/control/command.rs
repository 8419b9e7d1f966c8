//! Machinery behind the command list.
//!
//! The list itself is in `commands.rs`. The `commands!` macro here turns it into a table of names,
//! roles and confirmation tiers, and into the functions that dispatch a request to its handler.

use covey_types::{Name, certificate::Role};
use futures::future::BoxFuture;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode, call_limits, caller::Caller};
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
            match command {
                $($name => {
                    execute(control, Role::$role, arguments, |control, request: $request| {
                        // If the row ends with `Caller`, pass the handler only the caller.
                        $(let control: &$client = &control.caller;)?
                        Box::pin($run(control, request))
                    })
                    .await
                })*
                _ => Err(ErrorCode::UnknownCommand { command: command.to_owned() }.into()),
            }
        }

        /// Executes a command for an agent; `None` if agents may not execute the command.
        pub(super) async fn dispatch_for(
            agent: &Caller,
            command: &str,
            arguments: Value,
        ) -> ApiResult<Option<Value>> {
            match command {
                $($($name => {
                    execute_for(agent, arguments, |agent: &$client, request: $request| {
                        Box::pin($run(agent, request))
                    })
                    .await
                    .map(Some)
                })?)*
                _ => Ok(None),
            }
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

/// Checks the role, parses the arguments, executes the command and serialises the reply.
///
/// This is a separate function that returns a boxed future. If it were inlined, a debug build would
/// reserve stack space for the variables of every command in the dispatching function.
pub(super) fn execute<'a, R: CommandRequest + Send + 'a>(
    control: &'a Control,
    role: Role,
    arguments: Value,
    run: for<'b> fn(&'b Control, R) -> Execution<'b, R::Reply>,
) -> Execution<'a, Value> {
    Box::pin(async move {
        control.authorise(role).await?;

        // For rate limits, a program is identified by its name, and a person by the `session`
        // argument, if there is one.
        let actor = control.caller.name().or_else(|| actor(&arguments));
        let request = read(arguments)?;
        call_limits::admit(control, R::COMMAND, actor).await?;

        let reply = run(control, request).await?;
        Ok(to_json(&reply))
    })
}

/// Parses the arguments, executes the command for an agent and serialises the reply.
pub(super) fn execute_for<'a, R: CommandRequest + Send + 'a>(
    agent: &'a Caller,
    arguments: Value,
    run: for<'b> fn(&'b Caller, R) -> Execution<'b, R::Reply>,
) -> Execution<'a, Value> {
    Box::pin(async move {
        let request = read(arguments)?;
        let reply = run(agent, request).await?;
        Ok(to_json(&reply))
    })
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

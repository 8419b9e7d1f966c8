//! Control interface of a node: commands and subscriptions for people and programs.
//!
//! One list ([`COMMANDS`]) defines the arguments, reply, role and confirmation tier of each
//! command; dispatch, routes, permissions, TypeScript and the command palette derive from the list.
//! Each [`Extension`] appends its own commands.
//! Two endpoints serve the commands alike: [`http`](crate::endpoints::http) for browsers and the
//! command line, [`pipe`](crate::endpoints::pipe) for the window.
//!
//! # Invariants
//!
//! - **C1 One list.** Both endpoints serve exactly the listed commands, with the same replies.
//! - **C2 Authenticated.** Every request needs the node's access token, a running program's token,
//!   or a paired device's key. Requests from a foreign origin or host name are refused.
//! - **C3 Converging.** A subscriber gets a snapshot of a view, and then patches. Applying them in
//!   order yields the current view. A slow subscriber gets fewer, larger patches, so it never costs
//!   more memory than one view.
//! - **C4 Consent.** A command from another computer runs only if the node's own profile allows
//!   management, and the sender is an admin. A node sends one only for its own user.
//!
//! # Not here
//!
//! Authorisation by the cluster: the node checks the certificate of the actor again.

pub mod command;
pub mod endpoint;

pub(crate) mod access;
mod address;
mod agent;
mod agent_api;
mod agent_files;
mod agent_sources;
mod archive;
mod autostart;
mod availability;
mod call_limits;
mod caller;
mod calls;
mod commands;
mod coordination;
mod data;
mod demo;
pub(crate) mod device;
mod dispatch;
mod doctor;
mod domain_service;
mod error;
mod event;
mod exec;
mod exposure;
mod extension;
mod group;
mod https;
mod image;
pub(crate) mod job;
mod last_output;
mod leftover;
pub(crate) mod management;
mod map;
mod market;
mod message;
mod metrics;
mod mount;
mod name;
mod node;
mod pairing;
pub mod person;
mod problem;
pub(crate) mod program;
mod redaction;
mod removal;
mod requests;
mod retirement;
mod rows;
mod schedule;
mod scheduling;
mod secret;
pub mod session;
mod setting;
mod stack_service;
pub mod step;
mod subscription;
mod task;
mod topic;
mod trace;
mod update;
mod viewport;
mod views;
mod workflow;

#[cfg(test)]
mod tests;

pub use self::dispatch::Control;
pub use crate::base::json::to_json;
pub(crate) use agent_api::AgentApi;
pub use caller::Caller;
pub use command::{CommandEntry, ConfirmationLevel};
pub use commands::COMMANDS;
pub use covey_api::{
    CommandRequest, ErrorCode, Frame, FrameError, FrameRows, ManagementError, Token, TopicView,
};
pub use error::{ApiError, ApiResult};
pub use extension::{Extension, ExtensionState, commands_with};
pub use subscription::Subscription;
pub use topic::Topic;
pub use viewport::Viewport;

// Arguments and replies of the commands.
pub use access::{MetricsToken, TokenReplaced};
pub use address::*;
pub use agent::*;
pub use agent_files::*;
pub use agent_sources::*;
pub use archive::*;
pub use autostart::*;
pub use availability::*;
pub use call_limits::*;
pub use calls::*;
pub use coordination::*;
pub use data::*;
pub use demo::*;
pub use device::*;
pub use domain_service::*;
pub use event::*;
pub use exec::*;
pub use exposure::*;
pub use group::*;
pub use https::*;
pub use image::*;
pub use job::*;
pub use leftover::*;
pub use management::*;
pub use map::*;
pub use market::*;
pub use message::*;
pub use metrics::*;
pub use mount::*;
pub use name::*;
pub use node::*;
pub use pairing::*;
pub use person::*;
pub use problem::*;
pub use removal::*;
pub use requests::*;
pub use retirement::*;
pub use schedule::*;
pub use scheduling::*;
pub use secret::*;
pub use session::*;
pub use setting::*;
pub use stack_service::*;
pub use task::*;
pub use trace::*;
pub use update::*;
pub use workflow::*;

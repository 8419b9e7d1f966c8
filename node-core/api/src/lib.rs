//! What a client needs to talk to a node, without the node itself.
//!
//! A client finds a running node through its [`Endpoint`] and presents a [`Token`], or starts the
//! node as a child process and uses a [`pipe`]. It then sends commands ([`CommandRequest`]), which
//! may fail with an [`ErrorReply`], and subscribes to topics, which arrive as [`Frame`]s.
//!
//! # Not here
//!
//! The arguments and the reply of each command: they are beside its handler, so that a new command
//! changes one crate.

pub mod command;
mod endpoint;
mod error;
mod frame;
pub mod pipe;
mod token;

pub use command::CommandRequest;
pub use endpoint::{Endpoint, EndpointFile};
pub use error::{ErrorCode, ErrorReply, ManagementError, RemoteError, SnapshotError, WakeError};
pub use frame::{Frame, FrameError, FrameRows, TopicView};
pub use token::Token;

/// Maximum length of the parameters, and of the result, of a call to an agent, in bytes.
pub const MAX_CALL_BODY_LEN: usize = 1 << 20;

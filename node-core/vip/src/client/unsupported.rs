//! Stand-in for the connection on systems without the helper.

use std::{
    future::{Ready, ready},
    io,
    net::TcpListener,
    path::Path,
};

use super::ClientError;
use crate::protocol::{Reply, Request};

#[derive(Debug)]
pub(super) enum Connection {}

impl Connection {
    pub(super) fn open(_socket: &Path) -> Ready<Result<Self, ClientError>> {
        ready(Err(ClientError::Unsupported))
    }

    pub(super) fn call(
        &mut self,
        _request: &Request,
    ) -> Ready<io::Result<(Reply, Option<TcpListener>)>> {
        match *self {}
    }
}

pub(super) fn user_name() -> String {
    "USER".to_owned()
}

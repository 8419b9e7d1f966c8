//! Stand-in for the channel on systems other than Linux, which need no proxy.
//!
//! Their container engines run in a virtual machine, and all shared files appear to belong to the
//! user.

use std::{
    fs::File,
    io::{self, ErrorKind},
    path::Path,
};

/// Connection that cannot exist.
#[derive(Debug)]
pub(super) enum Channel {}

/// Socket that cannot exist.
#[derive(Debug)]
pub(super) enum ChannelListener {}

impl Channel {
    pub(super) fn connect(_: &Path) -> io::Result<Self> {
        Err(ErrorKind::Unsupported.into())
    }

    pub(super) fn send(&self, _: &[u8], _: Option<&File>) -> io::Result<()> {
        match *self {}
    }

    pub(super) fn receive(&self) -> io::Result<(Vec<u8>, Option<File>)> {
        match *self {}
    }
}

impl ChannelListener {
    pub(super) fn bind(_: &Path) -> io::Result<Self> {
        Err(ErrorKind::Unsupported.into())
    }

    pub(super) fn accept(&self) -> io::Result<Channel> {
        match *self {}
    }
}

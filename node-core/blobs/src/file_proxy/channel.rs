//! Messages with an open file, over a Unix socket in a private folder.
//!
//! This is the connection between the node and its file proxy on Linux. A message may carry one
//! file descriptor (`SCM_RIGHTS`), so the node reads a file itself once the proxy has opened it.

use std::{
    fs::{self, File, Permissions},
    io::{self, ErrorKind, IoSlice, IoSliceMut, Read as _, Write as _},
    mem::MaybeUninit,
    os::{
        fd::{AsFd as _, AsRawFd as _},
        unix::{
            fs::PermissionsExt as _,
            net::{UnixListener, UnixStream},
        },
    },
    path::Path,
    time::Duration,
};

use rustix::{
    io::retry_on_intr,
    net::{
        RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
        SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
    },
};

/// File name of the socket. It cannot collide with an agent's folder, because agent names never
/// begin with a dot.
const SOCKET: &str = ".proxy";
/// Timeout of a response. Listing or changing a million files on a slow disk takes minutes.
const RESPONSE_TIMEOUT: Duration = Duration::from_mins(30);

/// Connection between a proxy and its client.
#[derive(Debug)]
pub(super) struct Channel(UnixStream);

/// Socket of a proxy.
#[derive(Debug)]
pub(super) struct ChannelListener(UnixListener);

impl Channel {
    pub(super) fn connect(folder: &Path) -> io::Result<Self> {
        let folder = File::open(folder)?;
        let stream = UnixStream::connect(address(&folder))?;
        stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
        Ok(Self(stream))
    }

    /// Sends one byte that carries `file`, then the message's length in eight bytes, and then the
    /// message.
    pub(super) fn send(&self, message: &[u8], file: Option<&File>) -> io::Result<()> {
        let descriptor = file.map(|file| file.as_fd());
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let mut control = SendAncillaryBuffer::new(&mut space);
        if descriptor.is_some() {
            control.push(SendAncillaryMessage::ScmRights(descriptor.as_slice()));
        }

        let carrier = [IoSlice::new(&[0])];
        retry_on_intr(|| sendmsg(&self.0, &carrier, &mut control, SendFlags::NOSIGNAL))?;

        let mut stream = &self.0;
        stream.write_all(&(message.len() as u64).to_le_bytes())?;
        stream.write_all(message)
    }

    /// Receives the next message; fails once the other side has closed the connection.
    pub(super) fn receive(&self) -> io::Result<(Vec<u8>, Option<File>)> {
        // The first byte has no meaning of its own, but may carry a file descriptor.
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let mut control = RecvAncillaryBuffer::new(&mut space);
        let mut byte = [0];
        let mut carrier = [IoSliceMut::new(&mut byte)];
        retry_on_intr(|| recvmsg(&self.0, &mut carrier, &mut control, RecvFlags::CMSG_CLOEXEC))?;

        let mut file = None;
        for part in control.drain() {
            if let RecvAncillaryMessage::ScmRights(mut descriptors) = part {
                file = descriptors.next().map(File::from);
            }
        }

        let mut stream = &self.0;
        let mut length = [0; 8];
        stream.read_exact(&mut length)?;
        let length = u64::from_le_bytes(length);

        let mut message = Vec::new();
        let received = stream.take(length).read_to_end(&mut message)?;
        if received as u64 != length {
            return Err(ErrorKind::UnexpectedEof.into());
        }

        Ok((message, file))
    }
}

impl ChannelListener {
    /// Listens in `folder`. All users who may enter the folder may connect.
    pub(super) fn bind(folder: &Path) -> io::Result<Self> {
        let folder = File::open(folder)?;
        let address = address(&folder);

        // An earlier proxy may have left its socket behind.
        let _ = fs::remove_file(&address);

        let listener = UnixListener::bind(&address)?;
        fs::set_permissions(&address, Permissions::from_mode(0o666))?;
        Ok(Self(listener))
    }

    pub(super) fn accept(&self) -> io::Result<Channel> {
        let (stream, _address) = self.0.accept()?;
        Ok(Channel(stream))
    }
}

/// Returns a short path to the socket in `folder`. A socket address is limited to 107 bytes, which
/// the real path might exceed, so this one goes through the folder's file descriptor.
fn address(folder: &File) -> String {
    format!("/proc/self/fd/{}/{SOCKET}", folder.as_raw_fd())
}

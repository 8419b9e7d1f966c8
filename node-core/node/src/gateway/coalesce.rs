//! Writes the head and the body of a small message from one buffer.
//!
//! On Linux, `writev` passes through the file layer, and takes about 0.4 µs longer than `send`.
//! Copying a small message costs less than that. Large bodies are not copied.

use std::{
    io::{self, IoSlice},
    pin::Pin,
    task::{Context, Poll},
};

use tokio::io::AsyncWrite;

/// Maximum length of a message that is copied, in bytes.
const MAX_COPY_LEN: usize = 2 << 10;

/// Like [`AsyncWrite::poll_write_vectored`], but makes a plain write where that is cheaper.
pub(super) fn poll_write_coalesced(
    stream: &mut (impl AsyncWrite + Unpin),
    context: &mut Context<'_>,
    parts: &[IoSlice<'_>],
) -> Poll<io::Result<usize>> {
    let stream = Pin::new(stream);
    if let [part] = parts {
        return stream.poll_write(context, part);
    }

    let length: usize = parts.iter().map(|part| part.len()).sum();
    let mut buffer = [0_u8; MAX_COPY_LEN];
    let Some(message) = buffer.get_mut(..length) else {
        return stream.poll_write_vectored(context, parts);
    };

    let mut unfilled = &mut *message;
    for part in parts {
        io::Write::write_all(&mut unfilled, part)?;
    }
    stream.poll_write(context, message)
}

#[cfg(test)]
mod tests {
    use std::task::Waker;

    use super::*;

    #[test]
    fn parts_are_written_in_order_on_both_sides_of_the_limit() {
        let mut context = Context::from_waker(Waker::noop());
        for length in [0, 1, 200, MAX_COPY_LEN, MAX_COPY_LEN + 1] {
            let message: Vec<u8> = (0..=u8::MAX).cycle().take(length).collect();
            let parts: Vec<_> = message.chunks(100).map(IoSlice::new).collect();
            let mut written = Vec::<u8>::new();

            let result = poll_write_coalesced(&mut written, &mut context, &parts);

            assert_eq!(result.map(Result::unwrap), Poll::Ready(length));
            assert_eq!(written, message);
        }
    }
}

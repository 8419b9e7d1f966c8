//! Ties a child process of `covey` to its parent, which holds the pipe of its standard input.

use std::{io, thread};

use tokio::sync::oneshot;

/// Waits until standard input closes, which means that the parent process has ended.
pub(crate) async fn ended() {
    let (sender, receiver) = oneshot::channel();

    // This is a plain thread, because a blocking task would keep the runtime from shutting down.
    thread::spawn(move || sender.send(io::copy(&mut io::stdin(), &mut io::sink())));

    // A read error counts as the end of the input.
    let _ = receiver.await;
}

//! Decoder of frames under fuzzing.

use bytes::Bytes;
use covey_simulator::{corpus, fuzz::Parser};

use super::frame::{self, FrameHead};

pub(crate) const FRAME: Parser = Parser::new("frame", check, seeds);

/// Checks that any frame which decodes is the same after it is encoded and decoded again.
fn check(bytes: &[u8]) {
    let received = Bytes::copy_from_slice(bytes);
    let Ok((head, body)) = frame::decode(&received) else {
        return;
    };

    let encoded = frame::encode(&head, &body).unwrap_or_default();
    assert_eq!(frame::decode(&encoded), Ok((head, body)));
}

fn seeds() -> Vec<Vec<u8>> {
    let heads = corpus::samples::<FrameHead<'static>>();
    heads
        .iter()
        .filter_map(|head| frame::encode(head, b"{}"))
        .map(Vec::from)
        .collect()
}

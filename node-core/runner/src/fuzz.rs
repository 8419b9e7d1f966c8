//! Fuzz targets for the parsers that read the output of programs, MCP servers and `nvidia-smi`,
//! and the icons of apps.

use covey_simulator::fuzz::{Parser, consume, must, seeds_of};
use futures::FutureExt as _;

use crate::{
    icon::{Icon, icon_links},
    machine_load::gpu,
    runtime::{json_rpc, lines::Lines, mcp::http::ResponseMessages},
};

/// Parsers of this crate.
pub const PARSERS: &[Parser] = &[
    Parser::new("program-output", check_output, || seeds_of(OUTPUTS)),
    Parser::new("event-stream", check_stream, || {
        seeds_of(&[": hello\r\n\r\nevent: message\r\ndata: {\"a\":\r\ndata: 1}\n\n"])
    }),
    Parser::new("nvidia-smi", check_gpus, || seeds_of(&["0, RTX 3060, 41, 512, 12288, [N/A]\n"])),
    Parser::new("icon", check_icon, || ICONS.iter().map(|file| file.to_vec()).collect()),
];

/// Limit of a line in bytes; short, so that inputs exceed it.
const MAX_LINE_LEN: usize = 256;

/// Seed inputs for the output of a program.
const OUTPUTS: &[&str] = &[
    r#"{"jsonrpc":"2.0","id":1,"result":{"a":1}}{"id":2.0,"error":{"code":-1,"message":"a"}}"#,
    r#"{"id":"a","method":"call","params":[1]}"#,
    "plain text\r\n{\"method\":\"log\",\"params\":{\"message\":\"a\"}}\n",
];

/// Seed inputs for icons: a PNG file, an ICO file with a bitmap, and a page.
const ICONS: &[&[u8]] = &[
    b"\x89PNG\r\n\x1a\n\0\0\0\x08IHDR\0\0\0\x10\0\0\0\x10....\0\0\0\0IEND....",
    b"\0\0\x01\0\x01\0........\x14\0\0\0\x16\0\0\0(\0\0\0\x10\0\0\0 \0\0\0....\0\0\0\0",
    b"<base href=/a/><link rel='icon' sizes=\"32x32\" href=b.png>",
];

/// Checks that the node that receives an icon accepts what the sender has accepted.
fn check_icon(bytes: &[u8]) {
    consume(icon_links(&String::from_utf8_lossy(bytes)));

    if let Some(icon) = Icon::parse(bytes) {
        assert_eq!(Icon::parse(&icon.clone().into_bytes()), Some(icon));
    }
}

fn check_output(bytes: &[u8]) {
    let mut lines = Lines::new(bytes, MAX_LINE_LEN);
    // Reading from memory never waits.
    while let Some(Ok(Some(line))) = lines.next().now_or_never() {
        assert!(line.bytes.len() <= MAX_LINE_LEN);
        consume(json_rpc::parse(&line));
    }
}

/// Checks that the messages of a stream do not depend on the sizes of its packets.
fn check_stream(bytes: &[u8]) {
    assert_eq!(decode_stream(bytes, 1), decode_stream(bytes, bytes.len() + 1));
}

/// Returns the messages of an event stream that arrives in packets of `packet_len` bytes.
fn decode_stream(bytes: &[u8], packet_len: usize) -> Vec<Vec<u8>> {
    let mut decoder = ResponseMessages::default();
    decoder.is_stream = true;

    bytes
        .chunks(packet_len)
        .flat_map(|packet| must(decoder.add(packet)))
        .collect()
}

fn check_gpus(bytes: &[u8]) {
    consume(gpu::parse_nvidia(&String::from_utf8_lossy(bytes)));
}

#[cfg(test)]
mod tests {
    #[test]
    fn corpus_passes() {
        covey_simulator::fuzz::replay(super::PARSERS);
    }
}

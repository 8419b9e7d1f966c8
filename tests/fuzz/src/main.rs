//! Runs one target under libFuzzer; started by `cargo xtask fuzz`.
//!
//! `COVEY_FUZZ_TARGET` names the target, and `COVEY_FUZZ_CORPUS` the folder that receives its seeds.
//! The arguments are those of libFuzzer.

#![no_main]

use std::{env, fs, path::PathBuf, sync::LazyLock};

use covey_simulator::fuzz::{self, Parser, must};
use peak_alloc::PeakAlloc;

#[global_allocator]
static HEAP: PeakAlloc = PeakAlloc;

/// Maximum growth of the heap during one input, in bytes. An input has at most 8 KiB; serde reserves
/// up to 1 MiB for each open list, and the content store a buffer for its largest chunk.
const MAX_HEAP_BYTES: usize = 64 << 20;

/// Parsers of the chosen target.
static PARSERS: LazyLock<Vec<Parser>> = LazyLock::new(|| {
    let target = must(env::var("COVEY_FUZZ_TARGET"));
    must(parsers_of(&target).ok_or_else(|| format!("this build has no target {target}")))
});

libfuzzer_sys::fuzz_target!(init: write_seeds(), |input: &[u8]| check(input));

fn parsers_of(target: &str) -> Option<Vec<Parser>> {
    Some(match target {
        "messages" => fuzz::messages::PARSERS.to_vec(),
        "node" => fuzz::node::PARSERS.to_vec(),
        "consensus" => fuzz::consensus::PARSERS.to_vec(),
        "texts" => [fuzz::texts::PARSERS, covey_import::fuzz::PARSERS].concat(),
        "content" => covey_blobs::fuzz::PARSERS.to_vec(),
        #[cfg(feature = "shell")]
        "shell" => [
            covey_runner::fuzz::PARSERS,
            covey_models::fuzz::PARSERS,
            covey_net::fuzz::PARSERS,
            covey_node::fuzz::PARSERS,
            covey_backup::fuzz::PARSERS,
            covey_raft::fuzz::PARSERS,
            covey_database::fuzz::PARSERS,
        ]
        .concat(),
        _ => return None,
    })
}

/// Writes the seeds beside the inputs of earlier runs, before libFuzzer reads the folder.
fn write_seeds() {
    let Some(folder) = env::var_os("COVEY_FUZZ_CORPUS").map(PathBuf::from) else {
        return;
    };
    for (number, input) in PARSERS.iter().flat_map(Parser::corpus).enumerate() {
        must(fs::write(folder.join(format!("seed-{number}")), input));
    }
}

fn check(input: &[u8]) {
    HEAP.reset_peak_usage();
    let baseline = HEAP.current_usage();
    fuzz::run(&PARSERS, input);
    let growth = HEAP.peak_usage().saturating_sub(baseline);
    assert!(growth <= MAX_HEAP_BYTES, "{} bytes of input took {growth} bytes of heap", input.len());
}

//! `covey-scale`: cost of a growing cluster, measured with the real code in simulated time.
//!
//! Each row is one cluster: existing members, names spread over ten of them, and a machine that
//! joins
//! at the end. Bytes are counted on the wire, with the frames of gossipsub, Yamux, Noise, TCP and
//! IP;
//! links carry a gigabit a second with 50 µs to 5 ms of latency. Discovery, Kademlia and TCP
//! acknowledgements are not counted. Memory is the heap that the newcomer frees at its end, after
//! it
//! has received everything and shares no memory with other nodes.
#![expect(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "figures go to standard output, and progress to standard error"
)]

mod figures;
mod scenario;

use std::process::ExitCode;

use figures::{Figures, table};
use peak_alloc::PeakAlloc;
use scenario::Scenario;

#[global_allocator]
static HEAP: PeakAlloc = PeakAlloc;

/// Nodes and names of each row. A thousand nodes take most of an hour, and run only on request.
const ROWS: [(usize, usize); 6] =
    [(10, 1_000), (10, 10_000), (10, 100_000), (100, 1_000), (100, 10_000), (200, 1_000)];

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let json = arguments.iter().any(|argument| argument == "--json");
    let rows = match rows(&arguments) {
        Ok(rows) => rows,
        Err(argument) => {
            eprintln!(
                "covey-scale: {argument} is no NODESxNAMES\n\ncovey-scale [--json] [NODESxNAMES…]"
            );
            return ExitCode::FAILURE;
        }
    };
    let mut measured: Vec<Figures> = Vec::new();
    for (nodes, names) in rows {
        match Scenario::new(nodes, names).and_then(Scenario::measure) {
            Ok(figures) => {
                eprintln!("{nodes} nodes, {names} names: measured");
                if json {
                    figures.lines().iter().for_each(|line| println!("{line}"));
                }
                measured.push(figures);
            }
            Err(why) => {
                eprintln!("{nodes} nodes, {names} names: {why}");
                return ExitCode::FAILURE;
            }
        }
    }
    if !json {
        println!("{}", table(&measured));
    }
    ExitCode::SUCCESS
}

fn rows(arguments: &[String]) -> Result<Vec<(usize, usize)>, String> {
    let named: Vec<&String> =
        arguments.iter().filter(|argument| !argument.starts_with("--")).collect();
    if named.is_empty() {
        return Ok(ROWS.to_vec());
    }
    let row = |text: &&String| {
        let (nodes, names) = text.split_once('x')?;
        Some((nodes.parse().ok()?, names.parse().ok()?))
    };
    named.iter().map(|text| row(text).ok_or_else(|| (*text).clone())).collect()
}

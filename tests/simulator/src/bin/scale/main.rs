//! `covey-scale`: cost of a growing cluster, measured with the real code in simulated time.
//!
//! Each row is one cluster: existing members, names spread over ten of them, and a machine that
//! joins at the end.
//!
//! Bytes are counted on the wire, with the frames of gossipsub, Yamux, Noise, TCP and IP. Links
//! carry a gigabit a second with 50 µs to 5 ms of latency. Discovery, Kademlia and TCP
//! acknowledgements are not counted.
//!
//! The memory of a node is the heap that the joining node frees when it is killed. By then the node
//! has received all state, and it shares no memory with other nodes.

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
    let mut results: Vec<Figures> = Vec::new();
    for (nodes, names) in rows {
        match Scenario::new(nodes, names).and_then(Scenario::measure) {
            Ok(figures) => {
                eprintln!("{nodes} nodes, {names} names: measured");
                if json {
                    figures.lines().iter().for_each(|line| println!("{line}"));
                }
                results.push(figures);
            }
            Err(error) => {
                eprintln!("{nodes} nodes, {names} names: {error}");
                return ExitCode::FAILURE;
            }
        }
    }
    if !json {
        println!("{}", table(&results));
    }
    ExitCode::SUCCESS
}

/// Parses the arguments of the form `NODESxNAMES`, or returns `ROWS` if there are none. The error
/// is the first malformed argument.
fn rows(arguments: &[String]) -> Result<Vec<(usize, usize)>, String> {
    let sizes: Vec<&String> = arguments
        .iter()
        .filter(|argument| !argument.starts_with("--"))
        .collect();
    if sizes.is_empty() {
        return Ok(ROWS.to_vec());
    }
    let parse_row = |text: &&String| {
        let (nodes, names) = text.split_once('x')?;
        Some((nodes.parse().ok()?, names.parse().ok()?))
    };
    sizes
        .iter()
        .map(|text| parse_row(text).ok_or_else(|| (*text).clone()))
        .collect()
}

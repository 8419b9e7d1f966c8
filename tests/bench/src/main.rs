//! `covey-bench`: measures a release build with real nodes, as separate processes on loopback.
//!
//! If the system permits, all nodes run in a separate network namespace. No packet then reaches a
//! network card, and all traffic on loopback belongs to the nodes. A measurement that is not
//! possible is omitted, with the reason on standard error.

mod area;
mod backend;
mod control_client;
mod error;
mod event_stream;
mod figure;
mod machine;
mod namespace;
mod node;
mod peer;
mod relay;
mod script;
mod site;
mod wait;
mod worker;

use std::{path::PathBuf, process::ExitCode};

use clap::Parser;

use crate::{area::Area, error::BenchError, figure::Report};

/// Workers run a node in this program, so it has the allocator of `covey`.
#[cfg(target_os = "linux")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Measures a release build of Covey.
#[derive(Debug, Parser)]
#[command(name = "covey-bench")]
struct Arguments {
    /// Areas to measure; all areas if none is given
    #[arg(value_enum)]
    areas: Vec<Area>,
    /// Print one JSON object per line: area, name, value, unit, n, min, max
    #[arg(long)]
    json: bool,
    /// Also measure comparable tools (such as nginx, keepalived and `LiteLLM`), alternating with
    /// Covey. FOLDER contains the Python virtual environments `litellm`, `ray` and `restate`
    #[arg(long, value_name = "FOLDER")]
    peers: Option<PathBuf>,
    /// Loopback is used by this run only
    #[arg(long, hide = true)]
    private: bool,
    /// Run as a worker node that reads commands from standard input, with this data folder
    #[arg(long, hide = true)]
    worker: Option<PathBuf>,
    /// Run as the service behind the gateway, at this port
    #[arg(long, hide = true)]
    backend: Option<u16>,
    /// Run as a relay from the first port to the second
    #[arg(long, hide = true, num_args = 2)]
    relay: Vec<u16>,
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    if arguments.worker.is_none()
        && arguments.backend.is_none()
        && arguments.relay.is_empty()
        && !arguments.private
        && let Some(code) = namespace::rerun_in_namespace()
    {
        return code;
    }
    match run(arguments) {
        Ok(code) => code,
        Err(error) => {
            eprintln!("covey-bench: {error}");
            ExitCode::FAILURE
        }
    }
}

fn run(arguments: Arguments) -> Result<ExitCode, BenchError> {
    let runtime =
        covey_node::base::threads::runtime().map_err(BenchError::io("start the runtime"))?;
    if let Some(data) = arguments.worker {
        return runtime.block_on(worker::serve(data)).map(|()| ExitCode::SUCCESS);
    }
    if let Some(port) = arguments.backend {
        return runtime.block_on(backend::serve(port)).map(|()| ExitCode::SUCCESS);
    }
    if let [from, to] = *arguments.relay {
        return runtime.block_on(relay::serve(from, to)).map(|()| ExitCode::SUCCESS);
    }
    eprintln!("load before: {}", machine::load());
    let mut code = ExitCode::SUCCESS;
    let mut report = Report::new(arguments.json);
    let areas = if arguments.areas.is_empty() {
        Area::ALL.to_vec()
    } else {
        arguments.areas
    };
    for area in areas {
        eprintln!("measuring {} ...", area.name());
        report.begin(area.name());
        let measurement = runtime.block_on(async {
            let peers = arguments.peers.as_deref();
            let measurement = area.measure(&mut report, arguments.private, peers);
            tokio::time::timeout(area.timeout(), Box::pin(measurement)).await
        });
        report.end();
        if let Err(error) = measurement.unwrap_or(Err(BenchError::AreaTimedOut)) {
            eprintln!("{} ended early: {error}", area.name());
            code = ExitCode::FAILURE;
        }
    }
    eprintln!("load after: {}", machine::load());
    Ok(code)
}

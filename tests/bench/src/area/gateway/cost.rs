//! Rate and CPU time of GET and POST requests to a local service, beside nginx.
//!
//! nginx has a worker for each CPU, and a node has a thread for every two. The CPU time of a
//! request depends less on that than the rate does. For the node, it includes all its other work.

use std::time::Duration;

use super::{
    super::RUNS,
    client::Target,
    rates::{LoadRequest, run_load},
};
use crate::{
    error::BenchError,
    figure::{Report, ratios},
    machine::{cpu_time, float},
};

const CONNECTIONS: usize = 64;
/// Requests, with the figure names of the ratio of the rates, and of the two CPU times.
const LOADS: [(LoadRequest, &str, [&str; 2]); 2] = [
    (LoadRequest::Get, "local_rps", ["local_cpu", "nginx_cpu"]),
    (LoadRequest::Post, "post_rps", ["post_cpu", "nginx_post_cpu"]),
];

/// Loads the node, and nginx if it is listed, in turns. Each comes with the ids of its processes.
pub(super) async fn measure(
    report: &mut Report,
    proxies: &[(Target, Vec<u32>)],
) -> Result<(), BenchError> {
    for (request, ratio_name, cpu_names) in LOADS {
        let mut samples = vec![(Vec::new(), Vec::new()); proxies.len()];
        for run in 0..=RUNS {
            for ((target, pids), (rates, cpu_us)) in proxies.iter().zip(&mut samples) {
                let before = total_cpu_time(pids)?;
                let load = run_load(target, CONNECTIONS, request).await?;
                let used = total_cpu_time(pids)?.saturating_sub(before);

                // The first run is a warm-up.
                if run > 0 {
                    rates.push(load.rate);
                    cpu_us.push(used.as_secs_f64() * 1e6 / float(load.requests));
                }
            }
        }

        if let [(own, _), (nginx, _)] = samples.as_slice() {
            report.median(ratio_name, "ratio", &ratios(own, nginx));
        }
        for (name, (_, cpu_us)) in cpu_names.into_iter().zip(&samples) {
            report.median(name, "µs", cpu_us);
        }
    }
    Ok(())
}

fn total_cpu_time(pids: &[u32]) -> Result<Duration, BenchError> {
    pids.iter().copied().map(cpu_time).sum()
}

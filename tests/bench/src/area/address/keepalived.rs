//! keepalived with its defaults: equal priorities, and an advertisement each second.

use std::{
    collections::BTreeMap,
    fs,
    path::Path,
    process::{Command, Stdio},
    thread,
    time::Duration,
};

use covey_cluster::{Fault, Lan, Watcher};

use super::{PORT, RUNS, gap_ms};
use crate::{error::BenchError, peer::PeerServer, site::Site};

/// Time for a started keepalived to receive an advertisement.
const START_TIME: Duration = Duration::from_secs(2);

/// Returns the gaps after a stop and after a power loss; `None` if keepalived is not installed.
pub(super) fn measure(size: u8) -> Result<Option<[Vec<f64>; 2]>, BenchError> {
    let client = size + 1;
    let Some(lan) = Lan::with_router(client) else {
        return Ok(None);
    };
    let site = Site::new()?;
    let address = Lan::CLUSTER_ADDRESS;
    let settings = format!(
        "vrrp_instance home {{\ninterface eth0\nvirtual_router_id 51\nvirtual_ipaddress {{\n{address}\n}}\n}}\n"
    );
    fs::write(site.path().join("settings"), settings)
        .map_err(BenchError::io("configure keepalived"))?;

    let mut web_servers = Vec::new();
    let mut daemons = BTreeMap::new();
    for host in 1..=size {
        web_servers.push(start_web_server(&lan, host, site.path())?);
        Watcher::http(&lan, client, (Lan::address(host), PORT).into()).await_answer();
        daemons.insert(host, start_daemon(&lan, host, site.path())?);
    }
    if daemons.values().any(Option::is_none) {
        return Ok(None);
    }
    lan.await_holder(address);

    let mut gaps = [Vec::new(), Vec::new()];
    for (fault, gaps) in [Fault::Stop, Fault::PowerLoss].into_iter().zip(&mut gaps) {
        for _ in 0..RUNS {
            thread::sleep(START_TIME);
            let holder = lan.await_holder(address);
            gaps.push(gap_ms(&lan, client, holder, || {
                // To the other hosts, a stop without a cable is a power loss.
                if fault == Fault::PowerLoss {
                    lan.unplug(holder);
                }
                daemons.remove(&holder);
            }));

            lan.plug(holder);
            daemons.insert(holder, start_daemon(&lan, holder, site.path())?);
        }
    }
    Ok(Some(gaps))
}

fn start_daemon(lan: &Lan, host: u8, folder: &Path) -> Result<Option<PeerServer>, BenchError> {
    let mut command = Command::new("keepalived");
    command.args(["--dont-fork", "--no-syslog", "--vrrp"]);
    command.arg("--use-file").arg(folder.join("settings"));
    command.arg("--pid").arg(folder.join(format!("main-{host}.pid")));
    command.arg("--vrrp_pid").arg(folder.join(format!("vrrp-{host}.pid")));
    lan.inside(host, || PeerServer::start(&mut command))
}

fn start_web_server(lan: &Lan, host: u8, folder: &Path) -> Result<Option<PeerServer>, BenchError> {
    let mut command = Command::new("python3");
    command
        .args(["-m", "http.server", &PORT.to_string()])
        .current_dir(folder)
        .stderr(Stdio::null());
    lan.inside(host, || PeerServer::start(&mut command))
}

//! Tests of recording, merging and reporting.

mod month;
mod stories;

use std::{collections::BTreeMap, fs, time::Duration};

use covey_node_logic::node::{Evidence, Observation, OutageCause, ServiceState, Sighting};
use covey_types::{ClusterId, Name, NodeId, Wall};
use parking_lot::Mutex;

use super::{
    AgentAvailability, ReportScope, ReportedAgent, State,
    exchange::{HistoryQuery, common_offset, page},
    files,
    history::{DAY_MS, Interval, UptimeHistory, day_of},
    report,
};

const ATTIC: NodeId = NodeId([1; 32]);
const DESK: NodeId = NodeId([2; 32]);
const CLUSTER: ClusterId = ClusterId([7; size_of::<ClusterId>()]);

fn shop() -> Name {
    Name::new("shop").unwrap()
}

fn at(second: u64) -> Wall {
    Wall(1_750_000_000_000 + second * 1_000)
}

fn known(evidence: Evidence, state: ServiceState) -> Sighting {
    Sighting::Known(Observation { evidence, state })
}

fn down(evidence: Evidence, cause: OutageCause) -> Sighting {
    known(evidence, ServiceState::Down(cause))
}

fn report_of(history: &UptimeHistory, span_s: u64, now: Wall) -> AgentAvailability {
    let scope = ReportScope {
        agents: vec![ReportedAgent { name: shop(), instances: Vec::new(), has_data: true }],
        span: Duration::from_secs(span_s),
        is_detailed: true,
        node_names: BTreeMap::from([(ATTIC, "attic".to_owned()), (DESK, "desk".to_owned())]),
    };
    report::create(history, &scope, now).agents.remove(0)
}

/// Merges `source` into `target` page by page, and returns the number of tracks that travelled.
fn pull(target: &mut UptimeHistory, source: &mut UptimeHistory) -> usize {
    let mut query = HistoryQuery { cluster: CLUSTER, digests: target.digests(), after: None };
    let mut count = 0;
    loop {
        let page = page(source, &query);
        count += page.tracks.len();
        for (key, track) in &page.tracks {
            target.merge(key.day, &key.name, track);
        }
        if !page.has_more {
            return count;
        }
        query.after = page.tracks.into_keys().next_back();
    }
}

/// Returns the history of agents that were up for 30 days.
fn quiet_month(agents: usize) -> UptimeHistory {
    let observation = Observation { evidence: Evidence::Own, state: ServiceState::Up(ATTIC) };
    let interval = Interval { from: at(0), to: at(30 * 86_400), observation };
    let mut history = UptimeHistory::default();
    for number in 0..agents {
        history.record(&Name::new(format!("agent-{number}").as_str()).unwrap(), &interval);
    }
    history
}

#[test]
fn new_member_gets_the_month_of_hundreds_of_agents_once() {
    let mut old = quiet_month(300);
    let mut new = UptimeHistory::default();

    assert_eq!(pull(&mut new, &mut old), 300 * 31);
    assert_eq!(new.digests(), old.digests());
    assert_eq!(pull(&mut new, &mut old), 0);
}

#[test]
fn files_keep_the_intact_and_recent_days_of_their_cluster() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let state = State { cluster: Some(CLUSTER), history: quiet_month(1), clock_offset_ms: 0 };
    let state = Mutex::new(state);

    files::save(folder, &state);
    assert_eq!(files::load(folder, CLUSTER).digests(), state.lock().history.digests());
    assert!(
        files::load(folder, ClusterId([8; size_of::<ClusterId>()]))
            .days
            .is_empty()
    );

    let first = folder.join(day_of(at(0)).to_string());
    let mut bytes = fs::read(&first).unwrap();
    bytes[60] ^= 1;
    fs::write(first, bytes).unwrap();
    assert_eq!(files::load(folder, CLUSTER).days.len(), 30);

    files::expire(folder, &state, at(41 * 86_400));
    assert_eq!(files::load(folder, CLUSTER).days.len(), 21);
}

#[test]
fn wrong_clock_follows_the_others() {
    assert_eq!(common_offset(vec![-60_000, -60_000]), Some(-60_000));
    assert_eq!(common_offset(vec![0, 60_000]), Some(0));
    assert_eq!(common_offset(vec![60_000]), Some(60_000));
    assert_eq!(common_offset(vec![-60_000]), Some(0));
    assert_eq!(common_offset(vec![365 * DAY_MS.cast_signed()]), None);
}

#[test]
fn query_keeps_its_encoding() {
    crate::rpc::check_corpus::<HistoryQuery>();
}

//! Checks requests between members against their recorded encodings, to catch changes of the wire
//! format.

use std::fmt::Debug;

use covey_node::{base::tunnel::TunnelRequest, rpc::PeerQuery};
use covey_simulator::corpus;
use covey_types::wire;
use serde::{Serialize, de::DeserializeOwned};

/// Checks a query and its response.
pub fn check_query<Q: PeerQuery<Response: Debug> + Debug>() {
    check::<(Q, Q::Response)>(&format!("{}_query", Q::NAME));
}

/// Checks the first message of a tunnel.
pub fn check_tunnel<R: TunnelRequest + Debug>() {
    check::<R>(&format!("{}_tunnel", R::NAME));
}

fn check<T: Debug + Serialize + DeserializeOwned>(name: &str) {
    let write = |message: &T| wire::to_bytes(message).unwrap();
    let read = |bytes| wire::from_bytes(bytes).ok();
    corpus::check(name, |from| T::deserialize(from), write, read);
}

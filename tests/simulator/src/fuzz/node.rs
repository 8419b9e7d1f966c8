//! Running node that receives a sequence of messages from a member and from a stranger.
//!
//! No message may reach an assertion of the node, or make a view panic.

use std::{net::Ipv4Addr, time::Duration};

use covey_node_logic::{
    Input, Node,
    message::{LobbyAnswer, LobbyRequest, Message, Publication},
};
use covey_types::{DurationExt as _, Instant, NodeId, Now, Ticket, Wall, wire};
use serde::{Deserialize, Serialize};

use super::{Parser, consume, join, replace_id, split};
use crate::{Setup, World, corpus};

/// Parsers of this module.
pub const PARSERS: &[Parser] = &[Parser::new("node", check, seeds)];

/// Placeholder of the sender's id; the byte of which the generator makes every id.
const SENDER: u8 = 7;
/// Placeholder of the receiver's id.
const RECEIVER: u8 = 8;
/// Id of a node that is no member.
const STRANGER: NodeId = NodeId([9; 32]);
/// Parts of a seed. Each seed starts two nodes, which takes longer than all of its parts.
const PARTS_PER_SEED: usize = 8;
/// Timeout for two nodes to connect; they need less than a second.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);

/// Part of an input.
#[derive(Serialize, Deserialize)]
enum Delivery {
    Message(Box<Message>),
    Publication(Box<Publication>),
    Request(Box<LobbyRequest>),
    Answer(Ticket, Box<LobbyAnswer>),
    /// Time without messages, in milliseconds.
    Pause(u16),
}

fn check(input: &[u8]) {
    let mut world = World::preformed(Setup::new(1, 2));
    world.rest();
    world.boot_all();
    assert!(world.run_until(CONNECT_TIMEOUT, World::one_cluster), "the nodes do not connect");
    let (receiver, from) = (world.id(0), world.id(1));
    let micros = world.now().saturating_micros();
    let wall = Wall(world.machine(0).wall_ms(World::EPOCH_MS, micros));
    let mut now = Now { at: Instant(micros), wall };
    // The node leaves the world, whose own assertions hold only among honest members.
    world.kill_with(0, |mut process| {
        for (number, part) in (0..).zip(split(input)) {
            let part = replace_id(&replace_id(part, SENDER, &from.0), RECEIVER, &receiver.0);
            if let Ok(delivery) = wire::decode(&part) {
                deliver(&mut process.node, &mut now, from, Ticket(number), delivery);
            }
        }
        let node = &process.node;
        consume((node.status(), node.nodes(), node.agents(), node.pairing()));
    });
}

fn deliver(node: &mut Node, now: &mut Now, from: NodeId, ticket: Ticket, delivery: Delivery) {
    match delivery {
        Delivery::Message(message) => node.handle(*now, Input::Message { from, message: *message }),
        Delivery::Publication(publication) => {
            node.handle(*now, Input::Published { from, publication: *publication });
        }
        Delivery::Request(request) => {
            let (source, request) = (Ipv4Addr::LOCALHOST.into(), *request);
            node.handle(*now, Input::LobbyAsked { from: STRANGER, source, ticket, request });
        }
        Delivery::Answer(ticket, answer) => {
            node.handle(*now, Input::LobbyAnswered { ticket, result: Ok(*answer) });
        }
        Delivery::Pause(pause_ms) => {
            let pause = Duration::from_millis(pause_ms.into());
            *now = Now { at: now.at + pause, wall: now.wall + pause };
            node.handle_timeout(*now);
        }
    }
    while let Some(effect) = node.poll_effect() {
        consume(effect);
    }
}

fn seeds() -> Vec<Vec<u8>> {
    let parts: Vec<Vec<u8>> = corpus::samples::<Delivery>().iter().map(wire::encode).collect();
    parts.chunks(PARTS_PER_SEED).map(join).collect()
}

//! Implements `covey reserve` and `covey reservation`.
//!
//! A user reserves a computer or a model for a span of time. That is free unless another user wants
//! the same time; an auction, called a *contest*, then decides who gets it.

use std::time::Duration;

use covey_cluster_logic::{
    market::{
        auction::AuctionView,
        reservation::{ReservationTarget, ReservationView},
    },
    settings::write_span,
};
use covey_node::control::{
    GetStatus, ListReservations, ReleaseReservation, Reserve, format_local_time,
};
use covey_types::{Credits, account::Account};

use crate::{
    CliError, CliResult,
    args::{ReservationVerb, ReserveArgs},
    client::Client,
    find_node::member,
    node,
    out::{Out, table},
    reserved::{span_text, target_name, time_text},
    text::{NodeNameTable, capitalized, millis},
};

pub(crate) async fn run(client: &Client, out: &Out, verb: ReservationVerb) -> CliResult<()> {
    match verb {
        ReservationVerb::Ls => {
            // `stale` accepts the node's own copy of the state, which is good enough for a listing.
            let reservations = client.request(&ListReservations { stale: true }).await?;
            let names = node::names_for(client, out).await?;
            out.result(&reservations, || list(&reservations, &names));
        }
        ReservationVerb::Release { reservation } => {
            let numbers = select(client, &reservation).await?;
            for &reservation in &numbers {
                client.request(&ReleaseReservation { reservation }).await?;
            }

            let lines: Vec<_> = numbers
                .iter()
                .map(|number| format!("reservation {number} is released"))
                .collect();
            out.result(&numbers, || lines.join("\n"));
        }
    }
    Ok(())
}

/// Requests a reservation, and prints the time that is contested and the time that was granted.
pub(crate) async fn reserve(client: &Client, out: &Out, args: ReserveArgs) -> CliResult<()> {
    let ReserveArgs { computer, model, length, start, bid } = args;
    let target = match computer {
        Some(computer) => ReservationTarget::Computer(member(client, &computer).await?),
        None => ReservationTarget::Model(model.unwrap_or_default()),
    };

    let names = node::names_for(client, out).await?;
    let name = target_name(&target, &names);

    let reply = client
        .request(&Reserve { target, start, length_ms: millis(length), bid })
        .await?;

    let mut lines: Vec<_> = reply
        .auctions
        .iter()
        .filter_map(|view| contest_text(view, &names))
        .collect();
    for reservation in &reply.reservations {
        lines.push(format!("{name} is yours {}", time_text(reservation)));
    }
    out.result(&reply, || lines.join("\n"));
    Ok(())
}

/// Tells the user who leads a contest; `None` unless the auction is a running contest.
fn contest_text(view: &AuctionView, names: &NodeNameTable) -> Option<String> {
    let lot = view.reservation.as_ref()?;
    let Some(Account::Owner(leader)) = view.leader else {
        return None;
    };
    let number = view.auction;
    let min_bid = view.min_bid?;
    // The lowest acceptable bid is one credit above the leading one.
    let price = min_bid.saturating_sub(Credits::ONE);

    let target = target_name(&lot.target, names);
    let remaining = write_span(Duration::from_secs(view.remaining_ms?.div_ceil(1_000)));
    let standing = if names.people().is_reader(leader, None) {
        format!("Your bid of {price} leads. To follow: covey auction show {number}")
    } else {
        let leader = capitalized(&names.person(leader));
        format!("{leader} leads with {price}. To raise: covey auction bid {number} {min_bid}")
    };

    let span = span_text(lot);
    Some(format!(
        "Someone else wants {target} {span}: an auction decides in {remaining}.\n{standing}"
    ))
}

/// Returns the numbers of the reservations that `text` selects. A number selects that reservation.
/// The name of a computer or model selects all of the user's current reservations for it.
async fn select(client: &Client, text: &str) -> CliResult<Vec<u64>> {
    if let Ok(number) = text.parse() {
        return Ok(vec![number]);
    }

    let me = client.request(&GetStatus {}).await?.node;
    // A failed lookup is no error, because the text may name a model.
    let computer = member(client, text).await.ok().map(ReservationTarget::Computer);
    let views = client.request(&ListReservations { stale: false }).await?;

    let mut numbers = Vec::new();
    for view in &views {
        let target = &view.terms.target;
        let is_selected = target.is_model(text) || computer.as_ref() == Some(target);
        if is_selected && view.holder == me && view.phase.is_current() {
            numbers.push(view.reservation);
        }
    }

    if numbers.is_empty() {
        return Err(CliError::Failed(format!(
            "you haven't reserved {text}; `covey reservation ls` lists the reservations"
        )));
    }
    Ok(numbers)
}

fn list(reservations: &[ReservationView], names: &NodeNameTable) -> String {
    if reservations.is_empty() {
        return "No reservations yet. Make one with `covey reserve NODE --for 3h`.".to_owned();
    }

    let mut rows = Vec::new();
    for view in reservations {
        let state = if view.contests.is_empty() {
            view.phase.as_str()
        } else {
            "contested"
        };
        let price = match view.price {
            Some(price) => price.to_string(),
            None => "free".to_owned(),
        };

        rows.push(vec![
            view.reservation.to_string(),
            target_name(&view.terms.target, names),
            format_local_time(view.terms.start),
            format_local_time(view.terms.end),
            state.to_owned(),
            names.person(view.holder),
            price,
            view.refund.map(|refund| refund.to_string()).unwrap_or_default(),
        ]);
    }

    let titles = ["RESERVATION", "OF", "START", "END", "STATE", "HOLDER", "PRICE", "REFUND"];
    table(&titles, &rows)
}

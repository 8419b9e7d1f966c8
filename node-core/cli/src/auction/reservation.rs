//! Implements `covey reserve` and `covey reservation`.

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
use covey_types::{Credits, NodeId, account::Account};

use crate::{
    CliError, CliResult,
    args::{ReservationVerb, ReserveArgs},
    client::Client,
    find_node::member,
    node,
    out::{Out, table},
    reserved::{span_text, target_name, time_text},
    text::{NodeNameTable, millis},
};

pub(crate) async fn run(client: &Client, out: &Out, verb: ReservationVerb) -> CliResult<()> {
    match verb {
        ReservationVerb::Ls => {
            let reservations = client.request(&ListReservations { stale: true }).await?;
            let names = node::names_for(client, out).await?;
            out.result(&reservations, || list(&reservations, &names));
        }
        ReservationVerb::Release { reservation } => {
            let numbers = select(client, &reservation).await?;
            for &reservation in &numbers {
                client.request(&ReleaseReservation { reservation }).await?;
            }
            let line = |number| format!("reservation {number} is released");
            out.result(&numbers, || numbers.iter().map(line).collect::<Vec<_>>().join("\n"));
        }
    }
    Ok(())
}

pub(crate) async fn reserve(client: &Client, out: &Out, args: ReserveArgs) -> CliResult<()> {
    let ReserveArgs { computer, model, length, start, bid } = args;
    let target = match computer {
        Some(computer) => ReservationTarget::Computer(member(client, &computer).await?),
        None => ReservationTarget::Model(model.unwrap_or_default()),
    };
    let names = node::names_for(client, out).await?;
    let me = client.request(&GetStatus {}).await?.node;
    let name = target_name(&target, &names);

    let reply = client.request(&Reserve { target, start, length_ms: millis(length), bid }).await?;

    let contests = reply.auctions.iter().filter_map(|view| contest_text(view, me, &names));
    let own = reply.reservations.iter().map(|view| format!("{name} is yours {}", time_text(view)));
    let lines: Vec<String> = contests.chain(own).collect();
    out.result(&reply, || lines.join("\n"));
    Ok(())
}

fn contest_text(view: &AuctionView, me: NodeId, names: &NodeNameTable) -> Option<String> {
    let lot = view.reservation.as_ref()?;
    let Some(Account::Owner(leader)) = view.leader else { return None };
    let number = view.auction;
    let min_bid = view.min_bid?;
    let price = min_bid.saturating_sub(Credits::ONE);

    let target = target_name(&lot.target, names);
    let remaining = write_span(Duration::from_secs(view.remaining_ms?.div_ceil(1_000)));
    let standing = if leader == me {
        format!("Your bid of {price} leads. To follow: covey auction show {number}")
    } else {
        let leader = names.of(leader);
        format!("{leader} leads with {price}. To raise: covey auction bid {number} {min_bid}")
    };
    let span = span_text(lot);
    Some(format!(
        "Someone else wants {target} {span}: an auction decides in {remaining}.\n{standing}"
    ))
}

/// Returns the number that `text` is, or the user's reservations of the target that it names.
async fn select(client: &Client, text: &str) -> CliResult<Vec<u64>> {
    if let Ok(number) = text.parse() {
        return Ok(vec![number]);
    }

    let me = client.request(&GetStatus {}).await?.node;
    let computer = member(client, text).await.ok().map(ReservationTarget::Computer);
    let views = client.request(&ListReservations { stale: false }).await?;
    let numbers: Vec<u64> = views
        .iter()
        .filter(|view| view.holder == me && view.phase.is_current())
        .filter(|it| it.terms.target.is_model(text) || computer.as_ref() == Some(&it.terms.target))
        .map(|view| view.reservation)
        .collect();

    if numbers.is_empty() {
        return Err(CliError::Failed(format!("you hold no reservation of {text}")));
    }
    Ok(numbers)
}

fn list(reservations: &[ReservationView], names: &NodeNameTable) -> String {
    if reservations.is_empty() {
        return "No reservations yet. Make one with `covey reserve NODE --for 3h`.".to_owned();
    }
    let row = |view: &ReservationView| {
        vec![
            view.reservation.to_string(),
            target_name(&view.terms.target, names),
            format_local_time(view.terms.start),
            format_local_time(view.terms.end),
            if view.contests.is_empty() { view.phase.as_str() } else { "contested" }.to_owned(),
            names.of(view.holder),
            view.price.map_or_else(|| "free".to_owned(), |price| price.to_string()),
            view.refund.map_or_else(String::new, |refund| refund.to_string()),
        ]
    };
    let titles = ["RESERVATION", "OF", "START", "END", "STATE", "HOLDER", "PRICE", "REFUND"];
    table(&titles, &reservations.iter().map(row).collect::<Vec<_>>())
}

//! Implements `covey reservation`.

use covey_node::control::{
    CancelReservation, ListReservations, OfferReservations, ReleaseReservation,
};
use covey_state::{
    economics::reservation::{ReservationTarget, ReservationView},
    settings::write_span,
};
use covey_types::Credits;

use crate::{
    CliResult,
    args::{OfferArgs, ReservationVerb},
    client::Client,
    find::member,
    node,
    out::{Out, table},
    text::{NodeNameTable, account, format_time, millis},
};

pub(crate) async fn run(client: &Client, out: &Out, verb: ReservationVerb) -> CliResult<()> {
    match verb {
        ReservationVerb::Offer(args) => offer(client, out, args).await,
        ReservationVerb::Ls => {
            let reservations = client.request(&ListReservations { stale: false }).await?;
            let names = node::names_for(client, out).await?;
            out.result(&reservations, || list(&reservations, &names));
            Ok(())
        }
        ReservationVerb::Release { reservation } => {
            let request = ReleaseReservation { reservation };
            client.show(out, &request, |()| format!("reservation {reservation} is released")).await
        }
        ReservationVerb::Cancel { reservation } => {
            let request = CancelReservation { reservation };
            client.show(out, &request, |()| format!("reservation {reservation} has ended")).await
        }
    }
}

async fn offer(client: &Client, out: &Out, args: OfferArgs) -> CliResult<()> {
    let OfferArgs { computer, model, start, length, count, every, kind, set } = args;
    let target = match computer {
        Some(computer) => ReservationTarget::Computer(member(client, &computer).await?),
        None => ReservationTarget::Model(model.unwrap_or_default()),
    };
    let request = OfferReservations {
        target,
        start,
        length_ms: millis(length),
        count,
        every_ms: every.map(millis),
        kind,
        options: set.into_iter().collect(),
    };
    let response = client.request(&request).await?;
    let numbers: Vec<String> = response.reservations.iter().map(u64::to_string).collect();
    out.result(&response, || numbers.join("\n"));
    Ok(())
}

fn list(reservations: &[ReservationView], names: &NodeNameTable) -> String {
    if reservations.is_empty() {
        return "No reservations yet. Offer one with `covey reservation offer`.".to_owned();
    }
    let credits = |amount: Option<Credits>| amount.map_or_else(String::new, |sum| sum.to_string());
    let row = |view: &ReservationView| {
        vec![
            view.reservation.to_string(),
            match &view.terms.target {
                ReservationTarget::Computer(node) => names.of(*node),
                ReservationTarget::Model(model) => format!("model {model}"),
            },
            format_time(view.terms.start),
            write_span(view.terms.length()),
            view.phase.as_str().to_owned(),
            view.holder.as_ref().map_or_else(String::new, |holder| account(holder, names)),
            credits(view.price),
            credits(view.refund),
        ]
    };
    let titles = ["RESERVATION", "OF", "START", "LENGTH", "STATE", "HOLDER", "PRICE", "REFUND"];
    table(&titles, &reservations.iter().map(row).collect::<Vec<_>>())
}

//! Open auctions, with an index by due time.
//!
//! Nodes look for the next deadline, and for the auctions in which they must ask their agents for
//! an offer. Two indexes answer this without a scan of all auctions.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Auction, AuctionPhase};

/// Open auctions by number. All changes go through [`Self::update`], which maintains the indexes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct OpenAuctions {
    auctions: BTreeMap<u64, Auction>,
    /// Deadline and number of each auction.
    schedule: BTreeSet<(u64, u64)>,
    /// Auctions in which nodes ask their agents for a bid or a reveal.
    asking: BTreeSet<(u64, AuctionPhase)>,
}

impl OpenAuctions {
    pub(super) fn len(&self) -> usize {
        self.auctions.len()
    }

    pub(super) fn get(&self, number: u64) -> Option<&Auction> {
        self.auctions.get(&number)
    }

    pub(super) fn iter(&self) -> impl DoubleEndedIterator<Item = (u64, &Auction)> {
        self.auctions.iter().map(|(number, auction)| (*number, auction))
    }

    /// Returns the deadline and the number of each auction, earliest deadline first.
    pub(super) fn schedule(&self) -> impl Iterator<Item = (u64, u64)> {
        self.schedule.iter().copied()
    }

    pub(super) fn soliciting(&self) -> &BTreeSet<(u64, AuctionPhase)> {
        &self.asking
    }

    pub(super) fn insert(&mut self, number: u64, auction: Auction) {
        self.add_to_indexes(number, &auction);
        self.auctions.insert(number, auction);
    }

    pub(super) fn remove(&mut self, number: u64) -> Option<Auction> {
        let auction = self.auctions.remove(&number)?;
        self.remove_from_indexes(number, &auction);
        Some(auction)
    }

    /// Changes an auction; returns `None` unless the auction is open.
    pub(super) fn update<T>(
        &mut self,
        number: u64,
        change: impl FnOnce(&mut Auction) -> T,
    ) -> Option<T> {
        // The change may move the deadline or the phase, which are keys of the indexes.
        let mut auction = self.remove(number)?;
        let result = change(&mut auction);
        self.insert(number, auction);
        Some(result)
    }

    fn add_to_indexes(&mut self, number: u64, auction: &Auction) {
        self.schedule.insert((auction.due(), number));
        if auction.solicits || auction.phase == AuctionPhase::Revealing {
            self.asking.insert((number, auction.phase));
        }
    }

    fn remove_from_indexes(&mut self, number: u64, auction: &Auction) {
        self.schedule.remove(&(auction.due(), number));
        self.asking.remove(&(number, auction.phase));
    }
}

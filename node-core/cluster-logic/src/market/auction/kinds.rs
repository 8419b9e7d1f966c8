//! Kinds of auctions. Each kind has its own file, and an entry in the `kinds!` list below.

mod sealed;

pub use sealed::commitment;

use serde::{Deserialize, Serialize};

use crate::market::auction::{AuctionError, AuctionKind, AuctionOptions, Mechanism};

/// Declares the modules of the kinds, and the enum `Rules` that dispatches to them. Each entry
/// names a module, and the type in it that implements `Mechanism`.
macro_rules! kinds {
    ($($file:ident $variant:ident),+ $(,)?) => {
        $(mod $file;
        pub use $file::$variant;)+

        /// All kinds, in display order.
        pub const KINDS: &[AuctionKind] = &[$($file::KIND),+];

        /// Rules and state of an auction, by kind. The position in the list identifies a kind in
        /// stored data, so new kinds are appended.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        pub enum Rules {
            $($variant($variant)),+
        }

        impl Rules {
            /// Opens an auction that accepts bids from `opened` until `closes`.
            ///
            /// # Errors
            ///
            /// See [`Mechanism::open`], and [`AuctionError::UnknownKind`].
            pub fn open(
                kind: &AuctionKind,
                options: &AuctionOptions,
                opened: u64,
                closes: u64,
            ) -> Result<Self, AuctionError> {
                $(if kind.name == $file::KIND.name {
                    return $variant::open(options, opened, closes).map(Self::$variant);
                })+
                Err(AuctionError::UnknownKind { kind: kind.name.to_owned() })
            }

            /// Returns the auction as a trait object, so that callers need not match on its kind.
            #[must_use]
            pub fn mechanism(&self) -> &dyn Mechanism {
                match self { $(Self::$variant(rules) => rules),+ }
            }

            /// Returns the mechanism, mutably.
            pub(super) fn mechanism_mut(&mut self) -> &mut dyn Mechanism {
                match self { $(Self::$variant(rules) => rules),+ }
            }
        }
    };
}

kinds! {
    english English,
    dutch Dutch,
    first_price FirstPrice,
    vickrey Vickrey,
}

//! The derive `TS` of the product's build. Use it through `covey-typescript`.

use proc_macro::TokenStream;

/// Accepts the attributes of ts-rs, and generates no code.
#[proc_macro_derive(TS, attributes(ts))]
pub fn derive(_: TokenStream) -> TokenStream {
    TokenStream::new()
}

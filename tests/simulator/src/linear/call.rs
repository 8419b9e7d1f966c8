//! Call of an object as the client observed it.

/// One call of an object. Times are from one clock, in any unit.
#[derive(Clone, Debug)]
pub struct Call<O, R> {
    /// Operation.
    pub op: O,
    /// Time at which the client sent the request.
    pub started_at: u64,
    /// Time and result of the response; `None` if the outcome is unknown.
    pub completion: Option<(u64, R)>,
}

impl<O, R> Call<O, R> {
    /// Returns a call with unknown outcome.
    #[must_use]
    pub fn pending(op: O, started_at: u64) -> Self {
        Self { op, started_at, completion: None }
    }

    /// Time by which the call took effect, if known.
    pub(super) fn end(&self) -> Option<u64> {
        self.completion.as_ref().map(|(at, _)| *at)
    }

    pub(super) fn result(&self) -> Option<&R> {
        self.completion.as_ref().map(|(_, answer)| answer)
    }
}

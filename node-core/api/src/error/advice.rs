//! Remedies for rejected proposals and for failed wake-up signals.
//!
//! Each function returns the last sentence of an `ErrorReply`, which tells a person what to do next.
//! The matches are exhaustive, so that a new kind of error cannot be left without advice.

use covey_cluster_logic::{
    call_limits::{GuardError, Shortage},
    coordination::CoordinationError,
    market::{self, auction, ledger, reservation::ReservationError},
    questions::QuestionError,
    schedules::ScheduleError,
    sessions::SessionError,
    settings::SettingsError,
    tasks::TaskError,
    workflows::WorkflowError,
};

use super::WakeError;

/// Returns the remedy for an error of the ledger, an auction or a reservation.
pub(super) fn market(error: &market::MarketError) -> &'static str {
    match error {
        market::MarketError::Ledger(error) => ledger_remedy(error),
        market::MarketError::Auction(error) => auction_remedy(error),
        market::MarketError::Reservation(error) => reservation_remedy(error),
    }
}

fn auction_remedy(error: &auction::AuctionError) -> &'static str {
    use auction::AuctionError as Auction;

    match error {
        Auction::Ledger(error) => ledger_remedy(error),
        Auction::UnknownAuction { .. } | Auction::WrongPhase { .. } => {
            "Check the list of auctions."
        }
        Auction::UnknownKind { .. } | Auction::UnknownOption { .. } => {
            "Check the kinds of auctions."
        }
        Auction::OptionOutOfRange { .. } | Auction::Duration { .. } | Auction::TooLong { .. } => {
            "Choose another value."
        }
        Auction::PhaseEnded { .. } | Auction::RevealEnded { .. } => {
            "Act earlier in the next auction."
        }
        Auction::TooEarly { .. } | Auction::RevealNotStarted { .. } => "Try again after that time.",
        Auction::WrongOffer { .. } => "Check which bids this kind of auction accepts.",
        Auction::NotSeller { .. } | Auction::Revealing { .. } => "Wait for the end of the auction.",
        Auction::OwnAuction { .. } | Auction::NotQualified { .. } | Auction::NotCapable { .. } => {
            "Choose an auction that is open to you."
        }
        Auction::TooLow { .. } => "Raise your bid.",
        Auction::AlreadyLeading { .. }
        | Auction::AlreadyCommitted { .. }
        | Auction::AlreadyRevealed { .. } => "No action is needed.",
        Auction::PriceAbove { .. } => "Wait until the price falls, or raise your maximum.",
        Auction::NotCommitted { .. } => "Place a sealed bid first.",
        Auction::DepositTooLow { .. } => "Do not bid more than your balance.",
        Auction::RevealMismatch { .. } => "Use the amount and the nonce of the sealed bid.",
        Auction::Full { .. } => "Try again when other auctions have ended.",
    }
}

fn reservation_remedy(error: &ReservationError) -> &'static str {
    match error {
        ReservationError::ModelName { .. } | ReservationError::Length => "Choose another value.",
        ReservationError::Start
        | ReservationError::Won { .. }
        | ReservationError::Repeated { .. }
        | ReservationError::TooSoon { .. } => "Choose another time.",
        ReservationError::UnknownReservation { .. } => "Check the list of reservations.",
        ReservationError::NotHolder { .. } => "Ask the holder.",
        ReservationError::Full { .. } => "Try again when other reservations have ended.",
    }
}

fn ledger_remedy(error: &ledger::LedgerError) -> &'static str {
    use ledger::LedgerError as Ledger;

    match error {
        Ledger::ZeroAmount
        | Ledger::ExceedsHold { .. }
        | Ledger::Duration { .. }
        | Ledger::Interval => "Choose another value.",
        Ledger::Insufficient { .. } => "Ask an admin for credits, or choose a lower amount.",
        Ledger::IssueFull { .. } => "Issue fewer credits.",
        Ledger::NotPayable { .. } | Ledger::SameAccount { .. } => "Choose another account.",
        Ledger::StaleInstance { .. } | Ledger::WrongNode { .. } => {
            "Only the running instance of an agent can use its account."
        }
        Ledger::UnknownHold { .. } | Ledger::HoldExpired { .. } => "Check the list of holds.",
        Ledger::NotBeneficiary { .. } | Ledger::AuctionHold { .. } => {
            "Only the beneficiary can use this hold."
        }
        Ledger::TaskHold { .. } => "Wait for the end of the task, or cancel the task.",
        Ledger::TooEarly { .. } => "Try again after that time.",
        Ledger::Full { .. } => "Empty unused accounts, or release holds first.",
    }
}

/// Returns the remedy for an error of a session.
pub(super) fn session(reason: &SessionError) -> &'static str {
    match reason {
        SessionError::UnknownProtocol { .. } => "Check the list of protocols.",
        SessionError::UnknownSession { .. } => "Check the list of sessions.",
        SessionError::Ended { .. } | SessionError::AlreadyAssessed { .. } => {
            "The recorded result is final."
        }
        SessionError::TooManySessions { .. } => "Wait until a session ends, or raise the priority.",
        SessionError::TooFewParticipants { .. } => "Add participants.",
        SessionError::TooManyParticipants { .. } => "Remove participants.",
        SessionError::DuplicateParticipant { .. } => "List each participant once.",
        SessionError::AgentsOnly { .. } => "Choose agents, or another protocol.",
        SessionError::TooLong => "Shorten the texts.",
        SessionError::Timeouts { .. } => "Choose timeouts within the limits.",
        SessionError::Option { .. } => "Check the options of the protocol.",
        SessionError::NotParticipant { .. } => "Answer only as a participant.",
        SessionError::AlreadyAnswered { .. } => "The first answer counts.",
        SessionError::WrongRound { .. } | SessionError::NotAsked { .. } => {
            "Check the current round."
        }
        SessionError::TooLate { .. } | SessionError::ParticipantFailed { .. } => {
            "Answer before the deadline."
        }
        SessionError::WrongNode { .. } | SessionError::StaleInstance { .. } => {
            "Answer on the computer that runs the agent."
        }
        SessionError::Malformed { .. } => "Answer in the requested format.",
        SessionError::TooEarly | SessionError::StillRunning { .. } => "Wait until it ends.",
    }
}

/// Returns the remedy for an error of a schedule.
pub(super) fn schedule(reason: &ScheduleError) -> &'static str {
    match reason {
        ScheduleError::Exists { .. } => "Remove that schedule first, or choose another name.",
        ScheduleError::Unknown { .. } => "Check the list of schedules.",
        ScheduleError::Decided { .. } => "No action is needed.",
        ScheduleError::Running { .. } => "Wait until it finishes, or cancel the task.",
        ScheduleError::Rejected { .. } => "Correct the task, or wait until others end.",
        ScheduleError::TooLarge { .. } => "Put the work into a program, and schedule its command.",
        ScheduleError::Full { .. } => "Remove unused schedules.",
    }
}

/// Returns the remedy for an error of a question to people.
pub(super) fn question(reason: &QuestionError) -> &'static str {
    match reason {
        QuestionError::Unknown { .. } => "Check the list of questions.",
        QuestionError::Answered { .. } | QuestionError::Late { .. } => {
            "No action is needed: the list of questions shows the answer that counts."
        }
        QuestionError::NotAddressed { .. } => "Answer on a computer that the question addresses.",
        QuestionError::WrongForm { .. } => "Choose one of the options, or fill in all fields.",
        QuestionError::Early { .. } => "Wait for the deadline.",
        QuestionError::Invalid { .. } => "Correct the question.",
        QuestionError::Full { .. } => "Answer open questions first.",
    }
}

/// Returns the remedy for an error of a workflow.
pub(super) fn workflow(reason: &WorkflowError) -> &'static str {
    match reason {
        WorkflowError::Running { .. } => "Wait until it finishes, or choose another name.",
        WorkflowError::Unknown { .. } => "Check the list of workflows.",
        WorkflowError::Ended { .. } => "No action is needed.",
        WorkflowError::Invalid { .. } => "Correct the step.",
        WorkflowError::Full { .. } | WorkflowError::OwnerFull { .. } => {
            "Wait until a workflow ends."
        }
        WorkflowError::NotStarter { .. } => "Use a computer that has the role admin.",
    }
}

/// Returns the remedy for an error of a coordination primitive.
pub(super) fn coordination(reason: &CoordinationError) -> &'static str {
    match reason {
        CoordinationError::Held { .. } | CoordinationError::QueueFull { .. } => {
            "Wait in the queue, or try again later."
        }
        CoordinationError::RoundEnded { .. } => "Read the current state, then retry.",
        CoordinationError::Permits { .. } | CoordinationError::Parties { .. } => {
            "Use the same number as the others, or wait until they are done."
        }
        CoordinationError::InvalidValue { .. } => "Choose a value that its rule allows.",
        CoordinationError::NotWriter { .. } => "Use one of the permitted computers.",
        CoordinationError::InvalidTerms => "Correct the rule or the list of writers.",
        CoordinationError::NestedFence => "Remove one of the fences.",
        CoordinationError::Fenced { .. } => "Stop the protected work, and acquire the lock again.",
        CoordinationError::NotHolder { .. } => {
            "Wait for the holder, or revoke the lease as an admin."
        }
        CoordinationError::VersionConflict { .. } => "Read the variable again, then retry.",
        CoordinationError::LeaseDuration { .. }
        | CoordinationError::TooLarge { .. }
        | CoordinationError::Overflow { .. } => "Choose a value within the limits.",
        CoordinationError::Full { .. } | CoordinationError::OutOfSpace { .. } => {
            "Remove an unused entry first."
        }
        CoordinationError::OtherScope { .. } => "Use that scope, or choose another name.",
        CoordinationError::Ambiguous { .. } => "Specify the scope.",
        CoordinationError::RequiresConsensus { .. } => "Use the scope cluster.",
        CoordinationError::NodeOnly { .. } => {
            "Stop or move the agent, or release the names: the lease follows."
        }
    }
}

/// Returns the remedy for an error of a rate limit, a circuit breaker or a bulkhead.
pub(super) fn guard(reason: &GuardError) -> &'static str {
    match reason {
        GuardError::Rate { shortage: Shortage::Rate | Shortage::Room, .. } => {
            "Try again in a moment, or raise the limit in the setting rates.rules."
        }
        GuardError::Rate { shortage: Shortage::Majority, .. } => {
            "Start a missing computer, or use a rule that works with fewer computers."
        }
        GuardError::Breaker { .. } => {
            "Check the logs of the agent, then wait or reset its circuit breaker."
        }
        GuardError::Bulkhead { .. } => {
            "Send fewer calls at once, or raise the setting calls.concurrency."
        }
    }
}

/// Returns the remedy for an error of the settings.
pub(super) fn settings(reason: &SettingsError) -> &'static str {
    match reason {
        SettingsError::Unknown { .. } => "Check the list of settings.",
        SettingsError::Invalid { .. } => "Choose another value.",
        SettingsError::ClusterOnly { .. } => "Set it for the cluster.",
        SettingsError::Duplicate { .. } | SettingsError::NoChanges => {
            "List each setting to change once."
        }
        SettingsError::VersionConflict { .. } => "Read the settings again, then retry.",
        SettingsError::UnknownVersion { .. } => "Choose a version from the history.",
        SettingsError::Full { .. } => {
            "Send fewer changes, unset values, or withdraw queued changes."
        }
    }
}

/// Returns the remedy for an error of a task.
pub(super) fn task(reason: &TaskError) -> &'static str {
    match reason {
        TaskError::Count { .. } | TaskError::TooLarge { .. } => {
            "Submit fewer tasks at once, or smaller ones."
        }
        TaskError::Full { .. } | TaskError::OutOfSpace { .. } => {
            "Wait until tasks end, or cancel some."
        }
        TaskError::InvalidField { .. } => "Choose another value.",
        TaskError::UnknownTask { .. } => "Check the list of tasks.",
        TaskError::Evicted { .. } => "Read results earlier, or store them elsewhere.",
        TaskError::NotSubmitter { .. } => {
            "Cancel it in that session, or on a computer with the role admin."
        }
        TaskError::NotByAuction { .. } => "Choose the strategy `auction` for the queue first.",
        TaskError::PaysByAuction { .. } => "Wait until these tasks end, or cancel them.",
        TaskError::TooManyQueues { .. } => "Return another queue to the default strategy.",
    }
}

/// Returns the remedy for an error of a wake-up signal.
pub(super) fn wake(reason: WakeError) -> &'static str {
    match reason {
        WakeError::Up => "No action is needed.",
        WakeError::UnknownAddress => {
            "Start the computer by hand: the cluster learns the address while Covey runs there."
        }
        WakeError::OtherNetwork => {
            "Use a computer on the same network, or start the computer by hand."
        }
        WakeError::TooSoon => "Wait a minute: the computer may be starting.",
        WakeError::Unsent => "Check the log and the network connection of this computer.",
    }
}

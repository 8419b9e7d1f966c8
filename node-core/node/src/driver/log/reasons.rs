//! Wording of the field `reason` in the node's log, for readers who don't know Covey's terms.

use covey_node_logic::{
    Node,
    outbox::{PlacementRule, StartReason, StopReason, TakeoverDelay, TakeoverReason},
};
use covey_types::event::{DownCause, MoveCause, PlacementReason};

use super::name_of;

pub(super) fn start(reason: StartReason) -> &'static str {
    let StartReason::Placed(reason) = reason else {
        return "it is moving here";
    };

    match reason {
        PlacementReason::Unplaced => "it should run, and runs on no online computer",
        PlacementReason::NodeDown => "its computer went offline",
        PlacementReason::Restart => "it has exited, and its restart policy starts it again",
        PlacementReason::Requested => "a restart was requested",
        PlacementReason::Relation => "a dependency or an agent of its group has restarted",
        PlacementReason::Update => "its version has changed",
        PlacementReason::Spare => "it stands in while its computer does not answer",
        PlacementReason::Attached => "its containers kept running while Covey restarted",
    }
}

pub(super) fn stop(reason: &StopReason, node: &Node) -> String {
    let text = match reason {
        StopReason::Duplicate(winner) => {
            return format!("it also runs on {}, which keeps it", name_of(node, *winner));
        }
        StopReason::ProviderLost(name) => {
            return format!("{name}, whose folder or container it uses, no longer has it here");
        }
        StopReason::OtherSide(name) => {
            return format!("{name}, with which it shares data, continued on another computer");
        }
        StopReason::SteppedDown => "its disk or its snapshots fail here, so it continues elsewhere",
        StopReason::CutOff => "this computer is cut off, and another one may take it over",
        StopReason::DependencyLost(name) => return format!("its dependency {name} does not run"),
        StopReason::DependencyRestarted(name) => {
            return format!("its dependency {name} has restarted");
        }
        StopReason::Released(cause) => move_cause(*cause),
        StopReason::Requested => "a stop was requested",
        StopReason::Outdated => "a restart or a move was requested",
        StopReason::Removed => "it was removed",
        StopReason::Update => "its version has changed",
        StopReason::UpdateCancelled => {
            "this instance was started for an update that was called off"
        }
        StopReason::NotPermitted => "it has to restart, and may no longer start on this computer",
        StopReason::Voided => "the user who started or changed it has lost that right",
        StopReason::NameTaken => "the new cluster has another agent of this name",
        StopReason::Moved => "it has moved to another computer",
        StopReason::MoveCancelled => "its move to this computer was cancelled",
        StopReason::KeepsCrashing => "it keeps crashing here, and goes back to another computer",
        StopReason::SpareUnneeded => "this stand-in is no longer needed",
        StopReason::Minority => {
            "it needs more than half of the computers, and too few are reachable"
        }
        StopReason::LeaseLost => "it is exclusive, and its lease was not renewed",
        StopReason::Away => "this computer has left its home network",
        StopReason::SiblingFailed => "another agent of its group has failed",
        StopReason::DataSuperseded => "another copy of its data has taken the place of this one",
        StopReason::DataReplaced => "a restore or an import replaces its files",
        StopReason::DataWithheld => "this version may not start from the data on this computer now",
    };
    text.to_owned()
}

pub(super) fn placement(rule: PlacementRule) -> &'static str {
    match rule {
        PlacementRule::Data => "this computer has its files",
        PlacementRule::Frozen => "placement is frozen, and it ran on this computer",
        PlacementRule::Preferred => "this is its preferred computer",
        PlacementRule::ProvenHost => "a start has failed, and it last ran well on this computer",
        PlacementRule::Steward => "its placement strategy has selected this computer",
        PlacementRule::Tied => "the stacks that it is tied to belong on this computer",
        PlacementRule::Origin => "its compose file was applied on this computer",
        PlacementRule::Hashing => {
            "of the online computers that can run it, this one ranks first for its name"
        }
        PlacementRule::LastResort => "no computer is known to be able to run it, so this one tries",
    }
}

pub(super) fn move_cause(cause: MoveCause) -> &'static str {
    match cause {
        MoveCause::Lost => "its computer was lost",
        MoveCause::Unreachable => "its computer is out of reach",
        MoveCause::Sleep => "its computer goes to sleep",
        MoveCause::Shutdown => "Covey shuts down on its computer",
        MoveCause::LeftHome => "its computer has left the home network",
        MoveCause::LeftCluster => "its computer leaves the cluster",
        MoveCause::Drain => "a user moves all agents off its computer",
        MoveCause::Requested => "a move was requested",
        MoveCause::Rebalance => "the agents are spread more evenly",
        MoveCause::Return => "the computer on which it belongs is back",
        MoveCause::Placement => "placement has chosen another computer",
    }
}

pub(super) fn down(cause: DownCause) -> &'static str {
    match cause {
        DownCause::Refused => "it refuses connections, so it is on and Covey is not running there",
        DownCause::Silent => "its heartbeats have stopped",
        DownCause::Left => "Covey was shut down there",
    }
}

pub(super) fn takeover(reason: TakeoverReason) -> String {
    match reason {
        TakeoverReason::AnyCopy => "the agent is set to continue from any copy".to_owned(),
        TakeoverReason::Announced => {
            "that computer took a final snapshot before it left".to_owned()
        }
        TakeoverReason::Seen { silent_for } => format!(
            "that computer has been silent for {} s, this one was not cut off, and a current copy \
             is online",
            silent_for.as_secs()
        ),
    }
}

pub(super) fn takeover_delay(reason: TakeoverDelay) -> String {
    let text = match reason {
        TakeoverDelay::Silence(wait) => {
            let seconds = wait.as_secs();
            return format!("that computer has {seconds} s to return with its latest changes");
        }
        TakeoverDelay::Unseen => "this computer has no evidence yet that the other one has failed",
        TakeoverDelay::Portable => "the agent prefers that computer, which may be a laptop",
        TakeoverDelay::NoFinalSnapshot => "that computer left without reporting a final snapshot",
        TakeoverDelay::NoCurrentCopy => "no online computer has a copy that is known to be current",
        TakeoverDelay::NotInSync => "this computer is not known to have every confirmed write",
    };
    text.to_owned()
}

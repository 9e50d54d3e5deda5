//! The controller's finite state machine: states, inputs, actions, and the queue that turns inputs
//! into actions in a fixed order.
//!
//! The table is in [`fsm_table`](super::fsm_table); [`actions`](super::actions) executes the
//! actions.
//!
//! Source: `spec/pacemaker-cluster.md` §4.1–4.4.

use std::collections::VecDeque;

use xml::Element;

use super::fsm_table;

/// Defines an enum whose variants each have a name for logs and messages.
macro_rules! words {
    ($(#[$doc:meta])* $name:ident { $($variant:ident = $word:literal,)+ }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        #[repr(u8)]
        pub enum $name {
            $(#[doc = $word] $variant,)+
        }

        impl $name {
            pub const ALL: [$name; [$($word,)+].len()] = [$($name::$variant,)+];

            /// The name used in logs and messages.
            pub const fn as_str(self) -> &'static str {
                match self { $($name::$variant => $word,)+ }
            }
        }
    };
}

words! {
    State {
        Idle = "S_IDLE",
        Election = "S_ELECTION",
        Integration = "S_INTEGRATION",
        FinalizeJoin = "S_FINALIZE_JOIN",
        NotDc = "S_NOT_DC",
        PolicyEngine = "S_POLICY_ENGINE",
        Recovery = "S_RECOVERY",
        ReleaseDc = "S_RELEASE_DC",
        Starting = "S_STARTING",
        Pending = "S_PENDING",
        Stopping = "S_STOPPING",
        Terminate = "S_TERMINATE",
        TransitionEngine = "S_TRANSITION_ENGINE",
        Halt = "S_HALT",
    }
}

words! {
    FsmInput {
        Null = "I_NULL",
        CibOp = "I_CIB_OP",
        CibUpdate = "I_CIB_UPDATE",
        DcTimeout = "I_DC_TIMEOUT",
        Election = "I_ELECTION",
        PeCalc = "I_PE_CALC",
        ReleaseDc = "I_RELEASE_DC",
        ElectionDc = "I_ELECTION_DC",
        Error = "I_ERROR",
        Fail = "I_FAIL",
        Integrated = "I_INTEGRATED",
        Finalized = "I_FINALIZED",
        NodeJoin = "I_NODE_JOIN",
        NotDc = "I_NOT_DC",
        Recovered = "I_RECOVERED",
        ReleaseFail = "I_RELEASE_FAIL",
        ReleaseSuccess = "I_RELEASE_SUCCESS",
        Restart = "I_RESTART",
        TeSuccess = "I_TE_SUCCESS",
        Router = "I_ROUTER",
        Shutdown = "I_SHUTDOWN",
        Stop = "I_STOP",
        Terminate = "I_TERMINATE",
        Startup = "I_STARTUP",
        PeSuccess = "I_PE_SUCCESS",
        JoinOffer = "I_JOIN_OFFER",
        JoinRequest = "I_JOIN_REQUEST",
        JoinResult = "I_JOIN_RESULT",
        WaitForEvent = "I_WAIT_FOR_EVENT",
        DcHeartbeat = "I_DC_HEARTBEAT",
        LrmEvent = "I_LRM_EVENT",
        Pending = "I_PENDING",
        Halt = "I_HALT",
    }
}

words! {
    /// Listed in the order in which pending actions are executed.
    Action {
        Error = "A_ERROR",
        Warn = "A_WARN",
        Log = "A_LOG",
        Exit1 = "A_EXIT_1",
        LrmReconnect = "O_LRM_RECONNECT",
        CibRestart = "O_CIB_RESTART",
        PeRestart = "O_PE_RESTART",
        TeRestart = "O_TE_RESTART",
        Startup = "A_STARTUP",
        CibStart = "A_CIB_START",
        HaConnect = "A_HA_CONNECT",
        Readconfig = "A_READCONFIG",
        LrmConnect = "A_LRM_CONNECT",
        TeStart = "A_TE_START",
        PeStart = "A_PE_START",
        DcTimerStop = "A_DC_TIMER_STOP",
        IntegrateTimerStop = "A_INTEGRATE_TIMER_STOP",
        IntegrateTimerStart = "A_INTEGRATE_TIMER_START",
        FinalizeTimerStop = "A_FINALIZE_TIMER_STOP",
        FinalizeTimerStart = "A_FINALIZE_TIMER_START",
        MsgRoute = "A_MSG_ROUTE",
        Recover = "A_RECOVER",
        ClJoinResult = "A_CL_JOIN_RESULT",
        ClJoinRequest = "A_CL_JOIN_REQUEST",
        ShutdownReq = "A_SHUTDOWN_REQ",
        ElectionVote = "A_ELECTION_VOTE",
        ElectionCount = "A_ELECTION_COUNT",
        LrmEvent = "A_LRM_EVENT",
        Started = "A_STARTED",
        ClJoinQuery = "A_CL_JOIN_QUERY",
        DcTimerStart = "A_DC_TIMER_START",
        DcTakeover = "A_DC_TAKEOVER",
        DcRelease = "A_DC_RELEASE",
        DcJoinFinal = "A_DC_JOIN_FINAL",
        ElectionCheck = "A_ELECTION_CHECK",
        ElectionStart = "A_ELECTION_START",
        DcJoinOfferAll = "A_DC_JOIN_OFFER_ALL",
        DcJoinOfferOne = "A_DC_JOIN_OFFER_ONE",
        DcJoinProcessReq = "A_DC_JOIN_PROCESS_REQ",
        DcJoinProcessAck = "A_DC_JOIN_PROCESS_ACK",
        DcJoinFinalize = "A_DC_JOIN_FINALIZE",
        ClJoinAnnounce = "A_CL_JOIN_ANNOUNCE",
        TeHalt = "A_TE_HALT",
        TeCancel = "A_TE_CANCEL",
        LrmInvoke = "A_LRM_INVOKE",
        PeInvoke = "A_PE_INVOKE",
        TeInvoke = "A_TE_INVOKE",
        DcReleased = "A_DC_RELEASED",
        PeStop = "A_PE_STOP",
        TeStop = "A_TE_STOP",
        Shutdown = "A_SHUTDOWN",
        LrmDisconnect = "A_LRM_DISCONNECT",
        HaDisconnect = "A_HA_DISCONNECT",
        CibStop = "A_CIB_STOP",
        Stop = "A_STOP",
        Exit0 = "A_EXIT_0",
    }
}

/// A set of actions.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Actions(u64);

impl Actions {
    pub const NONE: Actions = Actions(0);
    /// Disconnect from everything and exit.
    pub const EXIT: Actions = Actions::of(&[
        Action::Shutdown,
        Action::Stop,
        Action::LrmDisconnect,
        Action::HaDisconnect,
        Action::Exit0,
        Action::CibStop,
    ]);
    /// Stop being the DC.
    pub const RELEASE: Actions = Actions::of(&[
        Action::DcTimerStop,
        Action::DcRelease,
        Action::PeStop,
        Action::TeStop,
        Action::DcReleased,
    ]);
    /// Restart the wait for a DC.
    pub const DC_TIMER_RESTART: Actions = Actions::of(&[Action::DcTimerStop, Action::DcTimerStart]);
    /// Start-up actions, which are dropped during shutdown.
    const START_UP: Actions = Actions::of(&[
        Action::Startup,
        Action::CibStart,
        Action::LrmConnect,
        Action::HaConnect,
        Action::Readconfig,
        Action::Started,
        Action::ClJoinQuery,
    ]);

    pub const fn of(actions: &[Action]) -> Actions {
        let mut bits = 0;
        let mut at = 0;
        while at < actions.len() {
            bits |= 1 << actions[at] as u8;
            at += 1;
        }
        Actions(bits)
    }

    #[must_use]
    pub const fn and(self, other: Actions) -> Actions {
        Actions(self.0 | other.0)
    }

    #[must_use]
    pub const fn without(self, other: Actions) -> Actions {
        Actions(self.0 & !other.0)
    }

    pub const fn has(self, action: Action) -> bool {
        self.0 & (1 << action as u8) != 0
    }

    pub const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Removes and returns the first action in execution order.
    fn pop(&mut self) -> Option<Action> {
        let at = self.0.trailing_zeros() as usize;
        let action = *Action::ALL.get(at)?;
        self.0 &= self.0 - 1;
        Some(action)
    }
}

/// The source of an input, for the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cause {
    Startup,
    /// A message of a peer or a client.
    Message,
    /// The state machine itself.
    Internal,
    Timer,
    /// SIGTERM.
    Shutdown,
    /// A callback (CIB, membership).
    Callback,
}

impl Cause {
    /// The name used in logs.
    pub const fn as_str(self) -> &'static str {
        match self {
            Cause::Startup => "C_STARTUP",
            Cause::Message => "C_HA_MESSAGE",
            Cause::Internal => "C_FSA_INTERNAL",
            Cause::Timer => "C_TIMER_POPPED",
            Cause::Shutdown => "C_SHUTDOWN",
            Cause::Callback => "C_CRMD_STATUS_CALLBACK",
        }
    }
}

/// One entry of the queue.
#[derive(Clone, Debug)]
pub struct Event {
    pub input: FsmInput,
    pub cause: Cause,
    /// Actions in addition to those from the table.
    pub actions: Actions,
    /// The message that caused the input.
    pub message: Option<Element>,
    /// Where in the code it arose, for the log.
    pub origin: &'static str,
}

impl Event {
    pub fn internal(input: FsmInput, origin: &'static str) -> Event {
        Event { input, cause: Cause::Internal, actions: Actions::NONE, message: None, origin }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Change {
    pub from: State,
    pub to: State,
}

/// The result of [`Fsm::step`].
#[derive(Debug)]
pub enum Step {
    /// An event was taken from the queue; the state may have changed.
    Took(Event, Option<Change>),
    /// Execute this for the event taken last.
    Do(Action),
}

#[derive(Debug)]
pub struct Fsm {
    state: State,
    queue: VecDeque<Event>,
    /// The actions still to execute for the event taken last.
    pending: Actions,
    /// Stalled actions, with the event they belong to.
    waiting: Vec<Event>,
    /// Whether start-up actions are dropped.
    pub shutting_down: bool,
}

impl Default for Fsm {
    fn default() -> Fsm {
        Fsm {
            state: State::Starting,
            queue: VecDeque::new(),
            pending: Actions::NONE,
            waiting: Vec::new(),
            shutting_down: false,
        }
    }
}

/// Looks up the next state and the actions in the transition table.
pub fn look_up(input: FsmInput, state: State) -> (State, Actions) {
    fsm_table::rows(input)
        .iter()
        .find(|(states, ..)| states.contains(&state))
        .map_or((state, Actions::NONE), |(_, next, actions)| (next.unwrap_or(state), *actions))
}

impl Fsm {
    pub fn state(&self) -> State {
        self.state
    }

    pub fn is_queued(&self, input: FsmInput) -> bool {
        self.queue.iter().any(|event| event.input == input)
    }

    pub fn push(&mut self, event: Event) {
        self.queue.push_back(event);
    }

    pub fn push_front(&mut self, event: Event) {
        self.queue.push_front(event);
    }

    pub fn queue_input(&mut self, input: FsmInput, cause: Cause, origin: &'static str) {
        self.push(Event { cause, ..Event::internal(input, origin) });
    }

    pub fn queue_input_first(&mut self, input: FsmInput, cause: Cause, origin: &'static str) {
        self.push_front(Event { cause, ..Event::internal(input, origin) });
    }

    /// Puts an input and the message that caused it at the front of the queue.
    pub fn queue_message_input(
        &mut self,
        input: FsmInput,
        message: &Element,
        origin: &'static str,
    ) {
        let message = Some(message.clone());
        self.push_front(Event { cause: Cause::Message, message, ..Event::internal(input, origin) });
    }

    /// Queues actions without an input.
    pub fn queue_actions(&mut self, actions: Actions, message: Option<&Element>) {
        let message = message.cloned();
        let event = Event { actions, message, ..Event::internal(FsmInput::Null, "queue_actions") };
        self.push(event);
    }

    /// An action failed: handle this input before anything else.
    pub fn raise_error(&mut self, input: FsmInput, origin: &'static str) {
        self.interrupt(Event::internal(input, origin));
    }

    /// Handles `event` next after an action failed; the pending actions follow it.
    pub fn interrupt(&mut self, event: Event) {
        if !self.pending.is_empty() {
            let rest = Event {
                input: FsmInput::Null,
                cause: Cause::Internal,
                actions: std::mem::take(&mut self.pending),
                message: None,
                origin: "register_error",
            };
            self.queue.push_front(rest);
        }
        self.queue.push_front(event);
    }

    /// Adds actions to those pending.
    pub fn add(&mut self, actions: Actions) {
        self.pending = self.pending.and(actions);
    }

    /// Takes actions out of those pending.
    pub fn remove(&mut self, actions: Actions) {
        self.pending = self.pending.without(actions);
    }

    /// Postpones `action` and the remaining actions of `current` until [`resume`](Self::resume).
    /// Other events are still processed.
    pub fn stall(&mut self, action: Action, current: &Event) {
        let actions = std::mem::take(&mut self.pending).and(Actions::of(&[action]));
        let known = current.message.is_none()
            && self.waiting.iter().any(|w| w.actions == actions && w.message.is_none());
        if !known {
            self.waiting.push(Event { input: FsmInput::Null, actions, ..current.clone() });
        }
    }

    /// Queues the stalled actions for another attempt.
    pub fn resume(&mut self) {
        for event in std::mem::take(&mut self.waiting).into_iter().rev() {
            self.queue.push_front(event);
        }
    }

    /// The next step, `None` when there is nothing to do for now.
    pub fn step(&mut self) -> Option<Step> {
        if self.shutting_down {
            self.pending = self.pending.without(Actions::START_UP);
        }
        if let Some(action) = self.pending.pop() {
            return Some(Step::Do(action));
        }
        let event = self.queue.pop_front()?;
        let (next, actions) = look_up(event.input, self.state);
        self.pending = self.pending.and(event.actions).and(actions);
        if next == State::Stopping || self.shutting_down {
            self.pending = self.pending.without(Actions::START_UP);
        }
        let change = (next != self.state).then_some(Change { from: self.state, to: next });
        self.state = next;
        Some(Step::Took(event, change))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_is_complete_and_unambiguous() {
        for input in FsmInput::ALL {
            for state in State::ALL {
                let n = fsm_table::rows(input).iter().filter(|row| row.0.contains(&state)).count();
                assert_eq!(n, 1, "{} in {}", input.as_str(), state.as_str());
            }
        }
    }

    fn event(input: FsmInput) -> Event {
        Event { input, cause: Cause::Internal, actions: Actions::NONE, message: None, origin: "t" }
    }

    #[test]
    fn actions_come_in_their_fixed_order() {
        let mut fsm = Fsm::default();
        fsm.push(event(FsmInput::Startup));
        let mut done = Vec::new();
        while let Some(step) = fsm.step() {
            if let Step::Do(action) = step {
                done.push(action.as_str());
            }
        }
        assert_eq!(
            done,
            [
                "A_LOG",
                "A_STARTUP",
                "A_CIB_START",
                "A_HA_CONNECT",
                "A_READCONFIG",
                "A_LRM_CONNECT",
                "A_STARTED"
            ]
        );
    }

    #[test]
    fn a_stalled_action_is_tried_again_and_the_rest_waits() {
        let mut fsm = Fsm::default();
        fsm.push(event(FsmInput::Startup));
        let mut stalled = false;
        let mut done = Vec::new();
        for _ in 0..100 {
            match fsm.step() {
                Some(Step::Do(Action::CibStart)) if !stalled => {
                    fsm.stall(Action::CibStart, &event(FsmInput::Null));
                    stalled = true;
                    // Other events are still processed.
                    fsm.push(event(FsmInput::Router));
                    assert!(matches!(fsm.step(), Some(Step::Took(..))));
                    assert!(matches!(fsm.step(), Some(Step::Do(Action::MsgRoute))));
                    assert!(fsm.step().is_none());
                    fsm.resume();
                }
                Some(Step::Do(action)) => done.push(action),
                Some(Step::Took(..)) => {}
                None => break,
            }
        }
        assert_eq!(done[2], Action::CibStart);
        assert_eq!(done.last(), Some(&Action::Started));
    }

    #[test]
    fn a_lone_node_becomes_the_dc() {
        let mut state = State::Starting;
        for (input, expected) in [
            (FsmInput::Startup, State::Starting),
            (FsmInput::Pending, State::Pending),
            (FsmInput::DcTimeout, State::Election),
            (FsmInput::ElectionDc, State::Integration),
            (FsmInput::Integrated, State::FinalizeJoin),
            (FsmInput::Finalized, State::PolicyEngine),
            (FsmInput::PeSuccess, State::TransitionEngine),
            (FsmInput::TeSuccess, State::Idle),
        ] {
            state = look_up(input, state).0;
            assert_eq!(state, expected);
        }
    }
}

//! The functions of `libSaMsg` that send and receive messages.

use std::ffi::c_void;

use ais::Error;
use ais::limits::MESSAGE_LEN;
use ais::protocol::events::LOWEST_PRIORITY;
use ais::protocol::queues::{Message, QueueCommand, Received};
use ais::protocol::{Command, Outcome, Reply, Request};

use super::handles::{Msg, QUEUES, change};
use crate::boundary::{
    Name, Out, Status, allocate, assert_sizes, check_flags, copy_in, copy_out, guard, name,
    optional_name, release, required, status, store,
};
use crate::session::Session;

/// `SA_MSG_MESSAGE_DELIVERED_ACK`
const DELIVERED_ACK: u32 = 1;

/// `SaMsgMessageT`
#[repr(C)]
struct Envelope {
    kind: u32,
    version: u32,
    size: u64,
    sender: *mut Name,
    data: *mut c_void,
    priority: u8,
}

assert_sizes!(Envelope = 40);

impl Envelope {
    /// # Safety
    /// The envelope and its pointers are NULL or valid.
    unsafe fn read(envelope: *const Envelope) -> Result<Message, Error> {
        // SAFETY: the caller's guarantee.
        let Envelope { kind, version, size, sender, data, priority } =
            *required(unsafe { envelope.as_ref() })?;
        Error::InvalidParam.when(priority > LOWEST_PRIORITY)?;
        // SAFETY: the caller's guarantee.
        let (sender, data) =
            unsafe { (optional_name(sender.as_ref())?, copy_in(data, size, MESSAGE_LEN)?) };
        Ok(Message { kind, version, sender: sender.unwrap_or_default(), priority, data })
    }

    /// The largest message that it can receive. Without a buffer, the library allocates one.
    fn capacity(&self) -> u64 {
        if self.data.is_null() { u64::MAX } else { self.size }
    }

    /// Stores the message of an outcome, and returns it.
    ///
    /// # Safety
    /// The envelope's pointers are NULL or writable.
    unsafe fn fill(&mut self, outcome: Outcome) -> Result<Received, Error> {
        let received = match outcome? {
            Reply::Message(received) => received,
            Reply::TooLarge(size) => {
                self.size = size;
                return Err(Error::NoSpace);
            }
            _ => return Err(Error::Library),
        };
        let Message { kind, version, ref sender, priority, ref data } = received.message;
        if self.data.is_null() {
            self.data = allocate(data)?.cast();
        } else {
            // SAFETY: the caller's guarantee.
            unsafe { copy_out(data, self.data.cast(), self.size) }?;
        }
        (self.kind, self.version, self.priority, self.size) =
            (kind, version, priority, data.len() as u64);
        if !self.sender.is_null() {
            // SAFETY: the caller's guarantee.
            unsafe { self.sender.write(Name::new(sender)) };
        }
        Ok(received)
    }
}

/// # Safety
/// As [`Envelope::read`].
unsafe fn send(
    to: Option<&Name>,
    message: *const Envelope,
    reply_capacity: Option<u64>,
) -> Result<QueueCommand, Error> {
    // SAFETY: the caller's guarantee.
    Ok(QueueCommand::Send {
        to: name(to)?,
        message: unsafe { Envelope::read(message) }?,
        reply_capacity,
    })
}

/// # Safety
/// As [`Envelope::read`].
unsafe fn reply(message: *const Envelope, requester: Option<&u64>) -> Result<QueueCommand, Error> {
    // SAFETY: the caller's guarantee.
    Ok(QueueCommand::Reply {
        requester: *required(requester)?,
        message: unsafe { Envelope::read(message) }?,
    })
}

fn submit(session: u64, invocation: u64, flags: u32, command: QueueCommand) -> Result<(), Error> {
    check_flags(flags, DELIVERED_ACK)?;
    let (session, command) = (Session::<Msg>::get(session)?, Command::Queue(command));
    if flags == DELIVERED_ACK {
        let callback = session.service.callbacks.delivered.ok_or(Error::Init)?;
        return session.submit(command, move |_, outcome| callback(invocation, status(&outcome)));
    }
    // The program has not asked for an acknowledgment, so errors of the delivery are not reported.
    match session.change(command) {
        Err(error @ (Error::Library | Error::TryAgain | Error::BadHandle | Error::NoResources)) => {
            Err(error)
        }
        _ => Ok(()),
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saMsgMessageSend(
    session: u64,
    to: Option<&Name>,
    message: *const Envelope,
    _timeout: i64,
) -> Status {
    // SAFETY: the contract in `lib.rs` covers these pointers.
    change(session, || unsafe { send(to, message, None) })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saMsgMessageSendAsync(
    session: u64,
    invocation: u64,
    to: Option<&Name>,
    message: *const Envelope,
    flags: u32,
) -> Status {
    // SAFETY: the contract in `lib.rs` covers these pointers.
    guard(|| submit(session, invocation, flags, unsafe { send(to, message, None) }?))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saMsgMessageReply(
    session: u64,
    message: *const Envelope,
    requester: Option<&u64>,
    _timeout: i64,
) -> Status {
    // SAFETY: the contract in `lib.rs` covers these pointers.
    change(session, || unsafe { reply(message, requester) })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saMsgMessageReplyAsync(
    session: u64,
    invocation: u64,
    message: *const Envelope,
    requester: Option<&u64>,
    flags: u32,
) -> Status {
    // SAFETY: the contract in `lib.rs` covers these pointers.
    guard(|| submit(session, invocation, flags, unsafe { reply(message, requester) }?))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saMsgMessageGet(
    handle: u64,
    envelope: Option<&mut Envelope>,
    sent: Out<'_, i64>,
    requester: Out<'_, u64>,
    timeout: i64,
) -> Status {
    guard(|| {
        let envelope = required(envelope)?;
        let command = Command::Queue(QueueCommand::Get { handle, capacity: envelope.capacity() });
        let outcome = QUEUES.get(handle)?.call(Request::Change { command, timeout });
        // SAFETY: the contract in `lib.rs` covers these pointers.
        let received = unsafe { envelope.fill(outcome) }?;
        store(sent, received.sent.0);
        store(requester, received.requester.unwrap_or(0));
        Ok(())
    })
}

/// `message` and `reply` are raw pointers, because a program may pass the same struct for both.
#[unsafe(no_mangle)]
unsafe extern "C" fn saMsgMessageSendReceive(
    session: u64,
    to: Option<&Name>,
    message: *const Envelope,
    reply: *mut Envelope,
    sent: Out<'_, i64>,
    timeout: i64,
) -> Status {
    guard(|| {
        // SAFETY: the contract in `lib.rs` covers these pointers.
        let command = unsafe { send(to, message, Some(required(reply.as_ref())?.capacity())) }?;
        let request = Request::Change { command: Command::Queue(command), timeout };
        let outcome = Session::<Msg>::get(session)?.call(request);
        // SAFETY: `reply` was checked for NULL above, so by the contract in `lib.rs` it is valid.
        // It may point to `message`, which is no longer borrowed.
        store(sent, unsafe { (*reply).fill(outcome) }?.sent.0);
        Ok(())
    })
}

#[unsafe(no_mangle)]
extern "C" fn saMsgMessageCancel(handle: u64) -> Status {
    guard(|| {
        QUEUES.get(handle)?.change(Command::Queue(QueueCommand::Interrupt { handle })).map(drop)
    })
}

#[unsafe(no_mangle)]
unsafe extern "C" fn saMsgMessageDataFree(session: u64, data: *mut c_void) -> Status {
    // SAFETY: by the contract in `lib.rs`, the library allocated it and it is freed only once.
    guard(|| Session::<Msg>::get(session).and_then(|_| unsafe { release(data) }))
}

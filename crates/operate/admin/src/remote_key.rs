//! Checks that this node has the Pacemaker Remote key, which it needs to connect to remote nodes.

use pacemaker_client::account;
use pacemaker_client::remote::key::{Key, KeyError};
use rustix::thread::{self, Gid, Uid};

/// The key that the controller would use. If it has none, the error names the paths that were
/// searched.
pub fn find() -> Result<Key, KeyError> {
    let find = || Key::find(|name| std::env::var(name).ok());
    // Root can also read Corosync's key, but the controller does not run as root. Only this thread
    // changes its user.
    let as_controller = move || become_controller().map(|()| find());
    let thread = std::thread::Builder::new().spawn(as_controller).ok();
    thread.and_then(|it| it.join().ok()?).unwrap_or_else(find)
}

fn become_controller() -> Option<()> {
    let user = account::user(account::DAEMON_USER)?;
    let names = account::groups_of_user(&user.name);
    let groups =
        Vec::from_iter(names.iter().filter_map(|it| account::group_id(it)).map(Gid::from_raw));
    thread::set_thread_groups(&groups).ok()?;
    thread::set_thread_gid(Gid::from_raw(user.gid)).ok()?;
    // With root as its real user, the thread accepts no signal from the controller's user.
    thread::set_thread_res_uid(Uid::ROOT, Uid::from_raw(user.uid), Uid::ROOT).ok()
}

pub fn check() -> Result<(), KeyError> {
    find().map(|_| ())
}

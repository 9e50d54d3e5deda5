//! Applets: the commands and daemons that the single `quorate` executable contains, as in BusyBox.
//! `argv[0]`, or `NAME` in `quorate NAME`, selects one.

/// One command or daemon of the `quorate` executable.
#[derive(Clone, Copy)]
pub struct Applet {
    /// The command's name, e.g. `crm_mon`. It is compared with the file name in `argv[0]`.
    pub name: &'static str,
    /// Where the command's symbolic link is installed, relative to the prefix: `sbin`, `bin` or
    /// `lib/pacemaker`. Empty for an applet that has no link and runs only as `quorate NAME`.
    pub dir: &'static str,
    /// Runs the command. `args[0]` is the name it was called by. Returns the exit status.
    pub run: fn(args: &[String]) -> i32,
}

//! A cluster of three hosts with default timeouts, of which one can be made sick. The benchmark and
//! the scenarios for gray failures use it.

use std::io;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use lab::cable::Impairment;
use lab::{Lab, address, name, wait_until};

pub(crate) const TOKEN: Duration = Duration::from_millis(3650);
/// The host with the bad link.
pub(crate) const SICK: usize = 3;
const WRITE_INTERVAL: Duration = Duration::from_millis(500);
/// How long a link or node works between two faults.
const GOOD_TIME: Duration = Duration::from_secs(3);

#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Fault {
    None,
    /// Per thousand, in each direction.
    Loss(u32),
    /// Packets of more than about 1200 bytes are dropped.
    Mtu,
    /// The link is down, or the node pauses, for this share of the token timeout, again and again.
    Flap(f64),
    Pause(f64),
}

/// What a healthy node has experienced.
#[derive(Default)]
pub(crate) struct Effects {
    /// The durations of the changes that it made to the CIB.
    pub writes: Vec<Duration>,
    pub rings: usize,
    /// When its engine named the culprit.
    pub named: Option<Duration>,
}

pub(crate) struct Cluster {
    link: Arc<Impairment>,
    /// The hosts that were fenced. They stay off.
    pub fenced: Vec<usize>,
}

/// Runs a line on a host, and fails if it does.
pub(crate) fn must(lab: &Lab, n: usize, line: &str) -> io::Result<String> {
    let output = lab.sh(n, line)?;
    match output.is_ok() {
        true => Ok(output.text),
        false => Err(io::Error::other(format!("`{line}` failed on {}: {}", name(n), output.text))),
    }
}

fn conf(links: usize) -> String {
    let node = |n: usize| {
        let second = if links > 1 {
            format!("  ring1_addr: 192.168.101.{}\n", 9 + n)
        } else {
            String::new()
        };
        format!(
            " node {{\n  ring0_addr: {}\n{second}  name: {}\n  nodeid: {n}\n }}\n",
            address(n),
            name(n)
        )
    };
    format!(
        "totem {{\n version: 2\n cluster_name: gray\n crypto_cipher: aes256\n crypto_hash: sha256\n \
         exclude_sick_nodes: yes\n}}\nnodelist {{\n{}}}\nquorum {{\n provider: corosync_votequorum\n}}\n\
         logging {{\n to_stderr: yes\n to_syslog: no\n timestamp: hires\n}}\n",
        (1..=3).map(node).collect::<String>()
    )
}

impl Cluster {
    /// Powers the hosts on with empty disks. Starts no daemon.
    pub(crate) fn boot(lab: &mut Lab, links: usize) -> io::Result<Cluster> {
        let link = Arc::new(Impairment::default());
        for n in 1..=3 {
            lab.reset(n, &conf(links))?;
            lab::fence::install(lab, n)?;
            lab.set_impairment((n == SICK).then(|| Arc::clone(&link)));
            lab.power_on(n)?;
            if links > 1 {
                lab.second_cable(n)?;
            }
            // Otherwise a series of datagrams crosses the link as one large packet.
            must(
                lab,
                n,
                "ip link set eth0 gso_max_segs 1 && umask 077 && seq 100 >/etc/corosync/authkey",
            )?;
        }
        lab.set_impairment(None);
        Ok(Cluster { link, fenced: Vec::new() })
    }

    /// Starts the daemons, a fence device, and on each host N the resource rN.
    pub(crate) fn start(&self, lab: &Lab) -> io::Result<()> {
        (1..=3).try_for_each(|n| lab.start_cluster(n))?;
        let holds = |line: &str, what: &str| {
            let is_done = || lab.sh(1, line).is_ok_and(|output| output.is_ok());
            wait_until(lab::DEADLINE, is_done)
                .map(drop)
                .ok_or_else(|| io::Error::other(what.to_owned()))
        };
        holds("crm_mon -1 | grep -q 'Online: .*01 .*02 .*03'", "the cluster did not form")?;
        let each = |text: fn(usize) -> String| (1..=3).map(text).collect::<String>();
        let resources = each(|n| {
            format!(
                "<primitive id='r{n}' class='ocf' provider='heartbeat' type='Dummy'><operations>\
                 <op id='r{n}-m' name='monitor' interval='3s' timeout='20s'/></operations></primitive>"
            )
        });
        let places = each(|n| {
            format!("<rsc_location id='l{n}' rsc='r{n}' node='{}' score='100'/>", name(n))
        });
        let added = format!(
            "<configuration><resources><primitive id='fence' class='stonith' type='fence_lab_request'/>\
             {resources}</resources><constraints>{places}</constraints></configuration>"
        );
        must(
            lab,
            1,
            &format!(
                "cibadmin --modify --allow-create --scope configuration --xml-text \"{added}\""
            ),
        )?;
        holds("[ $(crm_mon -1 | grep -c Started) = 4 ]", "the resources did not start")
    }

    /// Powers off the hosts whose fencing was requested.
    pub(crate) fn serve_fencing(&mut self, lab: &mut Lab) -> io::Result<()> {
        self.fenced.extend(lab::fence::serve(lab)?.iter().map(|it| it.host));
        Ok(())
    }

    /// Applies or ends a fault of [`SICK`].
    pub(crate) fn set(&self, lab: &Lab, fault: Fault, is_bad: bool) -> io::Result<()> {
        match fault {
            Fault::None => {}
            Fault::Loss(loss) => self.link.set(if is_bad { loss } else { 0 }, Duration::ZERO),
            Fault::Flap(_) => self.link.set(if is_bad { 1000 } else { 0 }, Duration::ZERO),
            Fault::Mtu => self.link.limit_length(if is_bad { 1224 } else { 0 }),
            Fault::Pause(_) if self.fenced.contains(&SICK) => {}
            Fault::Pause(_) => {
                let signal = if is_bad { "-STOP" } else { "-CONT" };
                lab.run(SICK, &["pkill", signal, "^(corosync|pacemaker)"])?;
            }
        }
        Ok(())
    }

    /// Runs with a fault for `time`, or until `is_done`. Meanwhile `observer` changes the CIB twice a
    /// second. The fault has ended afterwards.
    pub(crate) fn suffer(
        &mut self,
        lab: &mut Lab,
        (fault, time): (Fault, Duration),
        observer: usize,
        mut is_done: impl FnMut(&Lab) -> bool,
    ) -> io::Result<Effects> {
        let log =
            format!("/proc/{}/root/var/log/corosync.out", lab.host(observer).pid().unwrap_or(0));
        let known = fs_err::read(&log)?.len();
        // An unchanged value crosses the ring, but causes no transition.
        let value = "x".repeat(2000);
        let (begin, mut effects, mut was_bad) = (Instant::now(), Effects::default(), false);
        let (mut write, mut next_write): (Option<(Instant, Child)>, _) = (None, begin);
        while begin.elapsed() < time && !self.fenced.contains(&observer) && !is_done(lab) {
            let is_bad = match fault {
                Fault::Flap(share) | Fault::Pause(share) => {
                    let bad = TOKEN.mul_f64(share);
                    begin.elapsed().as_millis() % (bad + GOOD_TIME).as_millis() < bad.as_millis()
                }
                Fault::None | Fault::Loss(_) | Fault::Mtu => true,
            };
            if std::mem::replace(&mut was_bad, is_bad) != is_bad {
                self.set(lab, fault, is_bad)?;
            }
            if let Some((since, _)) =
                write.take_if(|(_, child)| !matches!(child.try_wait(), Ok(None)))
            {
                effects.writes.push(since.elapsed());
                next_write = Instant::now() + WRITE_INTERVAL;
            } else if write.is_none() && Instant::now() >= next_write {
                let mut command =
                    lab.command(observer, &["crm_attribute", "-n", "probe", "-v", &value])?;
                write = Some((
                    Instant::now(),
                    command.stdout(Stdio::null()).stderr(Stdio::null()).spawn()?,
                ));
            }
            let text = fs_err::read(&log)?;
            let text = String::from_utf8_lossy(text.get(known..).unwrap_or_default());
            effects.rings = text.matches("A new membership").count();
            if text.lines().any(|line| line.contains("[HEALTH]")) {
                effects.named.get_or_insert(begin.elapsed());
            }
            self.serve_fencing(lab)?;
            std::thread::sleep(Duration::from_millis(10));
        }
        effects.writes.extend(write.map(|(since, _)| since.elapsed()));
        self.set(lab, fault, false)?;
        Ok(effects)
    }
}

/// Moves a host's logs and cluster state to a file system of their own, which can hang. Call it
/// before the daemons start. It needs root and a loop device.
pub(crate) fn own_disk(lab: &Lab, n: usize) -> io::Result<()> {
    let image = lab.shared().join(format!("disk{n}.img"));
    let attach = "rm -f \"$0\" && mkfs.ext4 -q -m0 \"$0\" 48M >&2 && device=$(losetup -f --show \"$0\") && \
                  stat -c \"$device %Hr %Lr\" \"$device\"";
    let output = Command::new("sh").args(["-c", attach]).arg(image).output()?;
    let text = String::from_utf8_lossy(&output.stdout);
    let (device, numbers) =
        text.trim().split_once(' ').ok_or_else(|| io::Error::other("no loop device"))?;
    let moved = must(
        lab,
        n,
        &format!(
            "set -e; mknod /dev/disk0 b {numbers}; mkdir /run/disk; mount -n /dev/disk0 /run/disk; \
             for d in /var/log /var/lib/pacemaker /var/lib/corosync; do \
             mkdir -p $d; cp -a $d /run/disk/; mount -n --bind /run/disk/${{d##*/}} $d; done"
        ),
    );
    // This takes effect when the host is gone.
    Command::new("losetup").args(["-d", device]).status()?;
    moved.map(drop)
}

/// While it exists, writes to the file system of [`own_disk`] hang.
pub(crate) struct HungDisk(Child);

impl HungDisk {
    pub(crate) fn new(lab: &Lab, n: usize) -> io::Result<HungDisk> {
        // A process that waits for a frozen file system cannot be killed. So a process outside the
        // host ends the freeze when its input is closed, also if this process dies.
        let script = "trap '' INT TERM; cd \"$0\" && exec 3<. && fsfreeze -f /proc/self/fd/3/. && echo && \
                      { read -r _; fsfreeze -u /proc/self/fd/3/.; }";
        let disk = format!("/proc/{}/root/run/disk", lab.host(n).pid().unwrap_or(0));
        let mut command = Command::new("sh");
        command.args(["-c", script, &disk]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut hung = HungDisk(command.spawn()?);
        let mut done = [0];
        hung.0.stdout.as_mut().map_or(Ok(()), |it| io::Read::read_exact(it, &mut done))?;
        Ok(hung)
    }
}

impl Drop for HungDisk {
    fn drop(&mut self) {
        // Waiting closes the input.
        let _ = self.0.wait();
    }
}

/// Makes the resource of host `n` fail. Returns a function that says whether it runs again.
pub(crate) fn break_resource(lab: &Lab, n: usize) -> io::Result<impl Fn(&Lab) -> bool + use<>> {
    let file = format!("/run/resource-agents/Dummy-r{n}.state");
    must(lab, n, &format!("rm {file}"))?;
    let path = format!("/proc/{}/root{file}", lab.host(n).pid().unwrap_or(0));
    Ok(move |_: &Lab| std::path::Path::new(&path).exists())
}

/// The DC, and another host.
pub(crate) fn dc_and_other(lab: &Lab) -> io::Result<(usize, usize)> {
    let text = must(lab, 1, "crmadmin -D")?;
    let dc = (1..=3).find(|n| text.contains(&name(*n))).ok_or_else(|| io::Error::other(text))?;
    Ok((dc, dc % 3 + 1))
}

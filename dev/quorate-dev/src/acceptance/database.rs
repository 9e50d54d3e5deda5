//! Fails PostgreSQL over while a client writes. No acknowledged row may be lost.
//!
//! Three hosts run Debian's PostgreSQL with the agent `pgsql`, synchronous replication, a floating
//! address and fencing. `QUORATE_DATABASE_FAULTS` lists the faults; the default is `power`.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use lab::{address, floating_address, name};

use super::wait::{DEADLINE, wait_for};
use super::web::output;
use super::{MODERN_CONF, Runner, fencing};

const DATA: &str = "/var/lib/postgresql/ha";
const NODES: &str = "pacemaker01 pacemaker02 pacemaker03";
const FAULTS: [&str; 6] = ["power", "kill", "freeze", "partition", "stop", "move"];

const SETTINGS: &str = "listen_addresses = '*'\nwal_keep_size = '256MB'\nwal_sender_timeout = 5s\n\
    wal_receiver_timeout = 5s\nwal_receiver_status_interval = 2s\nrestart_after_crash = off\n\
    shared_buffers = '32MB'\ninclude 'host.conf'\n";

/// What a booting machine does. There is no name server, and lookups must fail at once.
const BOOT: &str = "install -d -o postgres -g postgres /run/postgresql /var/lib/postgresql/tmp; \
    rm -f /etc/resolv.conf; : >/etc/resolv.conf";

/// A commit that the client saw.
struct Commit {
    at_s: f64,
    number: u64,
    server: String,
}

struct Database<'a> {
    runner: &'a mut Runner,
    /// The folder of PostgreSQL's programs.
    bin: String,
}

pub(super) fn run(runner: &mut Runner) -> io::Result<()> {
    let versions = fs_err::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let bin = versions.map(|it| it.path().join("bin")).find(|bin| bin.join("initdb").exists());
    let has_driver = Command::new("/usr/bin/python3").args(["-c", "import psycopg2"]).output();
    let (Some(bin), true) = (bin, has_driver.is_ok_and(|done| done.status.success())) else {
        println!("SKIPPED: postgresql or python3-psycopg2 is missing, so NO database is tested");
        return Ok(());
    };
    let mut database = Database { runner, bin: bin.display().to_string() };
    database.create()?;
    let writer = database.runner.lab.shared().join("write-rows.py");
    database.runner.lab.share("write-rows.py", include_str!("../../agents/write-rows.py"))?;
    let mut client =
        Command::new(writer).arg(floating_address().to_string()).arg(database.record()).spawn()?;
    let faults = std::env::var("QUORATE_DATABASE_FAULTS").unwrap_or_else(|_| FAULTS[0].into());
    let done = faults.split_whitespace().try_for_each(|fault| database.fail_over(fault));
    client.kill()?;
    // The lab may have reaped it already.
    let _ = client.wait();
    done
}

impl Database<'_> {
    fn record(&self) -> PathBuf {
        self.runner.lab.shared().join("commits")
    }

    fn commits(&self) -> Vec<Commit> {
        let text = fs_err::read_to_string(self.record()).unwrap_or_default();
        let commit = |line: &str| {
            let [at, number, server] = *line.split(' ').collect::<Vec<_>>() else { return None };
            Some(Commit {
                at_s: at.parse().ok()?,
                number: number.parse().ok()?,
                server: server.into(),
            })
        };
        text.lines().filter_map(commit).collect()
    }

    /// A shell line that runs one of PostgreSQL's programs.
    fn program(&self, line: &str) -> String {
        format!("runuser -u postgres -- {}/{line}", self.bin)
    }

    /// A shell line that asks the primary.
    fn sql(&self, query: &str) -> String {
        format!(
            "timeout {DEADLINE} {}/psql -h {} -U postgres -Atc \"{query}\"",
            self.bin,
            floating_address()
        )
    }

    fn create(&mut self) -> io::Result<()> {
        (1..=3).try_for_each(|n| self.runner.lab.reset(n, MODERN_CONF))?;
        fencing::agents_everywhere(self.runner)?;
        self.runner.lab.share("settings", SETTINGS)?;
        self.runner.start_all()?;
        let lines = [
            format!("{BOOT}; cd /"),
            self.program(&format!("initdb -N -D {DATA}")),
            format!("cat /run/lab/settings >>{DATA}/postgresql.conf"),
            format!(
                "printf 'host all all all trust\\nhost replication all all trust\\n' >>{DATA}/pg_hba.conf"
            ),
            format!("echo \"cluster_name = '$(uname -n)'\" >{DATA}/host.conf"),
            self.program(&format!("pg_ctl -D {DATA} -l /var/lib/postgresql/log -w start")),
            self.program("psql -qc 'create table written(n bigint primary key)'"),
        ];
        output(self.runner, 1, &lines.join(" && "))?;
        (2..=3).try_for_each(|n| self.copy_data(1, n))?;
        output(self.runner, 1, &self.program(&format!("pg_ctl -D {DATA} -m fast -w stop")))?;
        let (bin, ip) = (&self.bin, floating_address());
        let configuration = format!(
            "primitive power stonith:fence_lab_switch params pcmk_host_list=\"{NODES}\"\n\
             primitive db ocf:heartbeat:pgsql params pgctl={bin}/pg_ctl psql={bin}/psql \
             pgdata={DATA} logfile=/var/lib/postgresql/log rep_mode=sync node_list=\"{NODES}\" \
             restore_command=/bin/false master_ip={ip} tmpdir=/var/lib/postgresql/tmp \
             op start timeout=60s op stop timeout=60s op promote timeout=60s op demote timeout=60s \
             op monitor timeout=60s interval=4s op monitor timeout=60s interval=3s role=Promoted\n\
             primitive db-ip ocf:heartbeat:IPaddr2 params ip={ip} cidr_netmask=24 nic=eth0 \
             op monitor interval=10s\n\
             clone db-ha db meta promotable=true notify=true\n\
             colocation ip-with-primary inf: db-ip db-ha:Promoted\n\
             order promote-then-ip Optional: db-ha:promote db-ip:start symmetrical=false\n\
             order demote-then-ip Optional: db-ha:demote db-ip:stop symmetrical=false\n\
             rsc_defaults resource-stickiness=INFINITY migration-threshold=1\n"
        );
        self.runner.lab.share("database.crm", &configuration)?;
        let load = "crm configure load update /run/lab/database.crm";
        self.runner.step("the database is configured", 1, load).check();
        self.wait_for_standbys(1);
        Ok(())
    }

    /// Replaces the data of a host on which PostgreSQL does not run, as the agent's guide advises.
    fn copy_data(&self, from: usize, to: usize) -> io::Result<()> {
        let lines = [
            format!("{BOOT}; cd /; rm -rf {DATA} /var/lib/postgresql/tmp/*"),
            self.program(&format!("pg_basebackup -h {} -D {DATA} -N -c fast", address(from))),
            format!("echo \"cluster_name = '$(uname -n)'\" >{DATA}/host.conf"),
        ];
        output(self.runner, to, &lines.join(" && ")).map(drop)
    }

    fn wait_for_standbys(&mut self, n: usize) {
        let standbys =
            self.sql("select count(*) from pg_stat_replication where state = 'streaming'");
        self.runner
            .step("the primary has two standbys", n, &standbys)
            .has(&["2"])
            .eventually()
            .check();
        // The agent sets this score only in the monitor after a standby has become synchronous.
        let scores = "crm_mon -1A | grep -E 'master-db.*: 100 *$'";
        self.runner.step("one of them may be promoted", n, scores).eventually().check();
    }

    fn fail_over(&mut self, fault: &str) -> io::Result<()> {
        wait_for(|| !self.commits().is_empty());
        let last = self.commits().pop().ok_or_else(|| io::Error::other("no row was written"))?;
        let old = (1..=3).find(|n| name(*n) == last.server).unwrap_or(1);
        let other = old % 3 + 1;
        let primary = format!("$(head -n 1 {DATA}/postmaster.pid)");
        let on_primary = |runner: &Runner, line: &str| output(runner, old, line).map(drop);
        match fault {
            "power" => self.runner.lab.power_off(old),
            "kill" => on_primary(self.runner, &format!("kill -KILL {primary}")),
            "freeze" => {
                on_primary(self.runner, &format!("kill -STOP {primary} $(pgrep -P {primary})"))
            }
            "partition" => self.runner.lab.partition(&[old]),
            "stop" => on_primary(self.runner, "pkill -x pacemakerd"),
            "move" => on_primary(self.runner, "crm_resource --move --promoted -r db-ha"),
            _ => Err(io::Error::other(format!("unknown fault `{fault}`; expected {FAULTS:?}"))),
        }?;
        let is_back = |commits: Vec<Commit>| {
            commits.iter().filter(|it| it.at_s > last.at_s && it.server != last.server).count() > 50
        };
        let back = wait_for(|| {
            std::thread::sleep(Duration::from_millis(100));
            fencing::serve_power_requests(self.runner).is_ok() && is_back(self.commits())
        });
        let commits = self.commits();
        let gaps = commits.windows(2).filter(|pair| pair[0].at_s >= last.at_s);
        let downtime = gaps.map(|pair| pair[1].at_s - pair[0].at_s).fold(0.0, f64::max);
        self.runner.verdict(
            &format!("{fault}: another host accepts writes, after {downtime:.1} s"),
            back.map(drop).ok_or_else(|| "it did not happen".into()),
        );
        let stored = output(self.runner, other, &self.sql("select n from written"))?;
        let stored: BTreeSet<u64> = stored.lines().filter_map(|line| line.parse().ok()).collect();
        let lost = commits.iter().filter(|commit| !stored.contains(&commit.number)).count();
        self.runner.verdict(
            &format!("  all {} acknowledged rows are stored", commits.len()),
            if lost == 0 { Ok(()) } else { Err(format!("{lost} are lost")) },
        );
        let new = (1..=3).find(|n| commits.last().is_some_and(|it| it.server == name(*n)));
        self.rejoin(old, new.unwrap_or(other))
    }

    /// The asynchronous standby may have received a row that the synchronous one has not, and that
    /// was never acknowledged. The agent then stops it until it gets new data.
    fn repair(&self, standby: usize, primary: usize) -> io::Result<()> {
        let is_ahead = "grep -q 'My data is newer' /var/log/pacemaker/pacemaker.log && \
            crm_resource --wait && ! pgrep -x postgres";
        if self.runner.lab.sh(standby, is_ahead)?.is_ok() {
            self.copy_data(primary, standby)?;
            output(self.runner, standby, "crm_resource --cleanup -r db -N $(uname -n)")?;
        }
        Ok(())
    }

    /// Makes the old primary a standby: it reboots, and gets new data before its daemons start.
    fn rejoin(&mut self, old: usize, new: usize) -> io::Result<()> {
        self.runner.lab.power_off(old)?;
        self.runner.lab.heal()?;
        let is_gone = |runner: &Runner| {
            let status = runner.lab.sh(new, "crm_mon -1");
            status.is_ok_and(|it| it.text.contains(&format!("OFFLINE: [ {} ]", name(old))))
        };
        wait_for(|| {
            std::thread::sleep(Duration::from_millis(300));
            fencing::serve_power_requests(self.runner).is_ok() && is_gone(self.runner)
        });
        (1..=3).filter(|n| ![old, new].contains(n)).try_for_each(|n| self.repair(n, new))?;
        self.runner.lab.power_on(old)?;
        self.copy_data(new, old)?;
        output(self.runner, new, "crm_resource --clear -r db-ha")?;
        self.runner.lab.start_cluster(old)?;
        self.wait_for_standbys(new);
        Ok(())
    }
}

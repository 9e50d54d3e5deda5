//! The hosts of one cluster, with nginx and its floating address.

use std::io;
use std::net::Ipv4Addr;
use std::ops::Range;

use lab::{DEADLINE, Lab, floating_address, name, wait_until};

pub(super) const NGINX: &str = "/usr/sbin/nginx";
pub(super) const NGINX_CONF: &str = "/usr/share/shop.conf";
pub(super) const PID_FILE: &str = "/run/nginx.pid";

#[derive(Clone, Copy, Debug)]
pub(super) struct Hosts {
    /// From 0.
    pub cluster: u8,
}

impl Hosts {
    pub(super) const COUNT: usize = 3;

    pub(super) fn first(self) -> usize {
        usize::from(self.cluster) * Hosts::COUNT + 1
    }

    pub(super) fn all(self) -> Range<usize> {
        self.first()..self.first() + Hosts::COUNT
    }

    pub(super) fn address(self) -> Ipv4Addr {
        Ipv4Addr::from_bits(floating_address().to_bits() + u32::from(self.cluster))
    }

    /// The host that has served this page.
    pub(super) fn of_page(self, page: &str) -> Option<usize> {
        self.all().find(|n| page == name(*n))
    }

    /// Powers the hosts on with empty disks, this `corosync.conf` and these scripts below `/usr`.
    pub(super) fn boot(
        self,
        lab: &mut Lab,
        conf: &str,
        scripts: &[(&str, &str)],
    ) -> io::Result<()> {
        for n in self.all() {
            lab.reset(n, conf)?;
            let nginx = format!(
                "pid {PID_FILE};\nerror_log /var/log/nginx.log;\nevents {{}}\n\
                 http {{ access_log off; server {{ listen 80; return 200 {}; }} }}\n",
                name(n)
            );
            for (path, text) in scripts.iter().chain(&[(NGINX_CONF, nginx.as_str())]) {
                lab.add_to_usr(n, path.trim_start_matches("/usr/"), text)?;
            }
            lab::fence::install(lab, n)?;
            lab.power_on(n)?;
        }
        Ok(())
    }

    /// Waits until a shell line succeeds on the first host.
    pub(super) fn wait_for(self, lab: &Lab, line: &str) -> io::Result<()> {
        let slowly = format!("{line} || ! sleep 0.2");
        wait_until(DEADLINE, || lab.sh(self.first(), &slowly).is_ok_and(|it| it.is_ok()))
            .map(drop)
            .ok_or_else(|| {
                io::Error::other(format!("`{line}` kept failing on {}", name(self.first())))
            })
    }
}

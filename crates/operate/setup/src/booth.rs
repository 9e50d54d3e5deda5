//! Generates and validates `booth.conf`. booth grants tickets to clusters at different sites; all
//! sites and the arbitrator use the same file. All I/O is in [`local`].
//!
//! Source: `boothd(8)`, `spec/crmsh-more.md` §1.8.

pub mod local;

use std::fmt::Write as _;
use std::net::IpAddr;

use crate::layout::is_valid_name;
use member::Error;

pub use base::paths::BOOTH_CONF as CONF;
pub use base::paths::BOOTH_KEY as KEY;
/// The fewest booth members (sites and arbitrators) that keep a majority when one is lost.
const MEMBERS_MIN: usize = 3;

/// A cluster, and the floating address at which its booth daemon is reached.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Site {
    pub name: String,
    pub address: IpAddr,
}

fn split_list(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| c.is_whitespace() || matches!(c, ',' | ';'))
        .filter(|word| !word.is_empty())
}

/// Parses an IP address that other hosts can reach.
pub fn address(text: &str) -> Result<IpAddr, Error> {
    let address: Option<IpAddr> = text.parse().ok();
    address.filter(|ip| !ip.is_unspecified() && !ip.is_loopback() && !ip.is_multicast()).ok_or_else(
        || {
            Error::Refused(format!(
                "expected an IP address that other hosts can reach, found `{text}`"
            ))
        },
    )
}

/// Parses `"NAME=IP NAME=IP"`.
pub fn sites(text: &str) -> Result<Vec<Site>, Error> {
    let mut sites: Vec<Site> = Vec::new();
    for word in split_list(text) {
        let Some((name, ip)) = word.split_once('=').filter(|(name, _)| is_valid_name(name)) else {
            return Err(Error::Refused(format!(
                "expected NAME=IP for each cluster (NAME may contain letters, digits, dots, \
                 dashes and underscores), found `{word}`"
            )));
        };
        let address = address(ip).map_err(|reason| Error::Refused(format!("{name}: {reason}")))?;
        if let Some(duplicate) =
            sites.iter().find(|site| site.name == name || site.address == address)
        {
            return Err(Error::Refused(format!(
                "each cluster needs a unique name and address, found `{}={}` and `{word}`",
                duplicate.name, duplicate.address
            )));
        }
        sites.push(Site { name: name.to_owned(), address });
    }
    if sites.len() < 2 {
        return Err(Error::Refused(format!(
            "expected two clusters or more, as in \"paris=10.1.0.9 rome=10.2.0.9\", found `{text}`"
        )));
    }
    Ok(sites)
}

/// Parses `"TICKET TICKET"`.
pub fn tickets(text: &str) -> Result<Vec<String>, Error> {
    let mut tickets: Vec<String> = Vec::new();
    for word in split_list(text) {
        if !is_ticket(word) {
            return Err(Error::Refused(format!(
                "expected the name of a ticket (letters, digits and dashes, 63 at most), found \
                 `{word}`"
            )));
        }
        if !tickets.iter().any(|known| known == word) {
            tickets.push(word.to_owned());
        }
    }
    Ok(tickets)
}

/// Whether booth accepts this ticket name (tested with booth 1.0).
fn is_ticket(word: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || c == '-';
    (1..64).contains(&word.len()) && word.chars().all(is_allowed) && !word.starts_with('-')
}

/// Generates `booth.conf`.
pub fn conf(sites: &[Site], arbitrator: Option<IpAddr>, tickets: &[String]) -> String {
    let mut text = String::from(
        "# This file must be identical on all nodes of all sites and on the arbitrator (man \
         boothd).\ntransport=\"UDP\"\nport=\"9929\"\n",
    );
    let mut line = |name: &str, value: &dyn std::fmt::Display| {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{name}=\"{value}\"");
    };
    if let Some(arbitrator) = &arbitrator {
        line("arbitrator", arbitrator);
    }
    sites.iter().for_each(|site| line("site", &site.address));
    line("authfile", &KEY);
    for ticket in tickets {
        line("ticket", ticket);
        // The ticket's lease time, in seconds.
        line("expire", &600);
    }
    text
}

/// Returns a warning if losing one member would leave no majority.
pub fn majority_warning(sites: &[Site], arbitrator: Option<IpAddr>) -> Option<String> {
    let members = sites.len() + usize::from(arbitrator.is_some());
    (members < MEMBERS_MIN).then(|| {
        format!(
            "{members} booth members have no majority when one is lost, so tickets cannot fail \
             over: add an arbitrator at a third site with -a"
        )
    })
}

/// The members listed in a `booth.conf` that was fetched from another site.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Members {
    sites: Vec<String>,
    arbitrators: Vec<String>,
    /// The path in `authfile`.
    key: Option<String>,
}

impl Members {
    /// Parses `booth.conf`. It must list at least one site.
    pub fn parse(conf: &[u8]) -> Result<Members, Error> {
        let text = std::str::from_utf8(conf)
            .map_err(|_| "its booth.conf is not valid UTF-8; correct the file there".to_owned())
            .map_err(Error::refused)?;
        let mut members = Members::default();
        for line in text.lines() {
            let Some((name, value)) = line.split_once('=') else { continue };
            let value = value.trim().trim_matches('"').to_owned();
            match name.trim() {
                "site" => members.sites.push(value),
                "arbitrator" => members.arbitrators.push(value),
                "authfile" => members.key = Some(value),
                _ => {}
            }
        }
        if members.sites.is_empty() {
            return Err(Error::refused(
                "its booth.conf lists no site; create the file there with `crm cluster \
                        geo_init`",
            ));
        }
        Ok(members)
    }

    /// Checks that the file either uses no key, or an existing key at the default path.
    pub fn check_key(&self, has_key: bool) -> Result<(), Error> {
        match &self.key {
            Some(path) if *path != *KEY => Err(Error::Refused(format!(
                "its booth.conf uses the key file {path} instead of {KEY}: copy both files manually"
            ))),
            Some(_) if !has_key => Err(Error::Refused(format!(
                "its booth.conf refers to {KEY}, which does not exist; restore the key there, or \
                 repeat `crm cluster geo_init`"
            ))),
            _ => Ok(()),
        }
    }

    pub fn check_site(&self, site: &Site) -> Result<(), Error> {
        if contains_address(&self.sites, site.address) {
            return Ok(());
        }
        Err(Error::Refused(format!(
            "its booth.conf has no site {} ({}), only {}. Use the same -s list as with `crm \
             cluster geo_init`",
            site.address,
            site.name,
            self.sites.join(", ")
        )))
    }

    /// Checks that one of these addresses is listed as an arbitrator.
    pub fn check_arbitrator(&self, own: &[IpAddr]) -> Result<(), Error> {
        if own.iter().any(|ip| contains_address(&self.arbitrators, *ip)) {
            return Ok(());
        }
        let own: Vec<String> = own.iter().map(ToString::to_string).collect();
        Err(match &self.arbitrators[..] {
            [] => Error::refused(
                "its booth.conf lists no arbitrator: repeat `crm cluster geo_init` there, with \
                   -a IP",
            ),
            all => Error::Refused(format!(
                "its booth.conf lists the arbitrator {}, but this host's addresses are {}. Run \
                 this command on the arbitrator, or repeat `crm cluster geo_init` with -a and one \
                 of these addresses",
                all.join(", "),
                own.join(", ")
            )),
        })
    }
}

/// Compares parsed addresses, because one address has several notations.
fn contains_address(all: &[String], wanted: IpAddr) -> bool {
    let canonical = wanted.to_canonical();
    all.iter().any(|text| text.parse().is_ok_and(|ip: IpAddr| ip.to_canonical() == canonical))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SITES: &str = "paris=10.1.0.9 rome=10.2.0.9";

    #[test]
    fn lists_accept_any_separator() {
        let both = sites(SITES).unwrap();
        assert_eq!((both[1].name.as_str(), both[1].address), ("rome", "10.2.0.9".parse().unwrap()));
        assert_eq!(sites(" paris=10.1.0.9;\n rome=10.2.0.9, ").unwrap(), both);
        assert!(sites("paris=fd00::1 rome=10.2.0.9").is_ok());
        assert_eq!(tickets("T1 T2,T1").unwrap(), ["T1", "T2"]);
        assert!(tickets("").unwrap().is_empty());
    }

    #[test]
    fn invalid_lists_are_rejected_with_a_reason() {
        for (text, reason) in [
            ("", "expected two clusters or more"),
            ("paris=10.1.0.9", "expected two clusters or more"),
            ("paris rome=10.2.0.9", "expected NAME=IP for each cluster"),
            ("p'a=10.1.0.9 rome=10.2.0.9", "expected NAME=IP for each cluster"),
            ("=10.1.0.9 rome=10.2.0.9", "expected NAME=IP for each cluster"),
            ("paris=host rome=10.2.0.9", "paris: expected an IP address that other hosts"),
            ("paris=127.0.0.1 rome=10.2.0.9", "paris: expected an IP address that other hosts"),
            ("paris=10.1.0.9 rome=10.1.0.9", "each cluster needs a unique name and address"),
            ("paris=10.1.0.9 paris=10.1.0.8", "each cluster needs a unique name and address"),
        ] {
            let error = sites(text).unwrap_err().to_string();
            assert!(error.starts_with(reason), "{text}: {error}");
        }
        for text in ["a\"b", "a.b", "__defaults__", "a=b", "-a", &"x".repeat(64)] {
            assert!(tickets(text).is_err(), "{text}");
        }
    }

    #[test]
    fn the_generated_file_lists_all_members() {
        let sites = sites(SITES).unwrap();
        let arbitrator = "10.3.0.9".parse().ok();
        let text = conf(&sites, arbitrator, &["T1".into(), "T2".into()]);
        let (_, entries) = text.split_once('\n').unwrap();
        assert_eq!(
            entries.replace(&*base::paths::BOOTH_KEY, "/etc/booth/authkey"),
            "transport=\"UDP\"\nport=\"9929\"\narbitrator=\"10.3.0.9\"\nsite=\"10.1.0.9\"\n\
             site=\"10.2.0.9\"\nauthfile=\"/etc/booth/authkey\"\nticket=\"T1\"\nexpire=\"600\"\n\
             ticket=\"T2\"\nexpire=\"600\"\n"
        );
        let members = Members::parse(text.as_bytes()).unwrap();
        assert_eq!(members.check_site(&sites[1]), Ok(()));
        assert_eq!(members.check_key(true), Ok(()));
        let own: IpAddr = "10.3.0.9".parse().unwrap();
        assert_eq!(members.check_arbitrator(&[own]), Ok(()));
        assert_eq!(majority_warning(&sites, arbitrator), None);
        assert!(majority_warning(&sites, None).unwrap().starts_with("2 booth members have no"));
    }

    #[test]
    fn files_from_other_sites_are_validated() {
        let conf =
            b" site = \"::ffff:10.1.0.9\"\n# site=\"10.9.9.9\"\nsite=10.2.0.9\nauthfile=/k\n";
        let members = Members::parse(conf).unwrap();
        let site = |ip: &str| Site { name: "x".into(), address: ip.parse().unwrap() };
        assert_eq!(members.check_site(&site("10.1.0.9")), Ok(()));
        let reason = members.check_site(&site("10.9.9.9")).unwrap_err().to_string();
        assert!(
            reason.contains("no site 10.9.9.9 (x), only ::ffff:10.1.0.9, 10.2.0.9"),
            "{reason}"
        );
        assert!(members.check_key(true).unwrap_err().to_string().contains("uses the key file /k"));
        assert!(
            members.check_arbitrator(&[]).unwrap_err().to_string().contains("lists no arbitrator")
        );
        assert!(Members::parse(b"\xff").is_err() && Members::parse(b"ticket=a\n").is_err());
    }
}

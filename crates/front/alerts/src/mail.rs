//! Sends a message by mail, through an SMTP server or the host's `sendmail`.

use std::fmt;
use std::process::Stdio;
use std::time::Duration;

use lettre::address::Envelope;
use lettre::message::header::ContentType;
use lettre::transport::smtp::authentication::Credentials;
use lettre::transport::smtp::client::{Certificate, Tls, TlsParameters};
use lettre::transport::smtp::extension::ClientId;
use lettre::{Address, SmtpTransport, Transport};
use programs::{Cause, Program};

use crate::message::Message;
use crate::settings::{Settings, key};
use crate::undelivered::Undelivered;

const SENDMAIL: &str = "/usr/sbin/sendmail";
const TIMEOUT: Duration = Duration::from_secs(30);
/// The port for implicit TLS, which starts before SMTP ("submissions" in RFC 8314).
const SUBMISSIONS_PORT: u16 = 465;

pub struct Mail {
    to: Vec<Address>,
    from: Option<Address>,
    /// `None` selects `sendmail`.
    via: Option<Server>,
}

struct Server {
    host: String,
    port: u16,
    security: Security,
    login: Option<Credentials>,
    /// The name with which this host greets the server.
    helo: Option<String>,
    ca_file: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Security {
    Implicit,
    StartTls,
    None,
}

impl fmt::Display for Mail {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let to: Vec<&str> = self.to.iter().map(AsRef::as_ref).collect();
        match &self.via {
            Some(Server { host, port, .. }) => write!(f, "{} via {host}:{port}", to.join(",")),
            None => write!(f, "{} via sendmail", to.join(",")),
        }
    }
}

fn address(text: &str) -> Result<Address, String> {
    text.trim().parse().map_err(|_| format!("invalid mail address {text:?}: expected USER@DOMAIN"))
}

impl Server {
    fn parse(via: &str, settings: &Settings) -> Result<Server, String> {
        let (host, port) = via
            .rsplit_once(':')
            .and_then(|(host, port)| Some((host.trim_matches(['[', ']']), port.parse().ok()?)))
            .filter(|(host, port)| !host.is_empty() && !host.contains([' ', '/', '@']) && *port > 0)
            .ok_or_else(|| format!("invalid mail server {via:?}: expected HOST:PORT"))?;
        let security = match settings.get(key::TLS).map(String::as_str) {
            None if port == SUBMISSIONS_PORT => Security::Implicit,
            None | Some("starttls") => Security::StartTls,
            Some("implicit") => Security::Implicit,
            Some("none") => Security::None,
            Some(other) => {
                return Err(format!(
                    "invalid --tls {other:?}: expected starttls, implicit or none"
                ));
            }
        };
        let login = match (settings.get(key::USER), settings.get(key::PASSWORD)) {
            (None, None) => None,
            (Some(_), Some(_)) if security == Security::None => {
                return Err("a password cannot be sent without TLS; omit --tls none".into());
            }
            (Some(user), Some(password)) => Some(Credentials::new(user.into(), password.into())),
            _ => return Err("--user and --password-file must be given together".into()),
        };
        Ok(Server {
            host: host.into(),
            port,
            security,
            login,
            helo: settings.get(key::HELO).cloned(),
            ca_file: settings.get(key::CA_FILE).cloned(),
        })
    }

    fn transport(&self, node: &str) -> Result<SmtpTransport, String> {
        let mut tls = TlsParameters::builder(self.host.clone());
        for file in self.ca_file.iter() {
            for certificate in crate::webhook::read_certificates(file)? {
                let root = Certificate::from_der(certificate.to_vec())
                    .map_err(|error| error.to_string())?;
                tls = tls.add_root_certificate(root);
            }
        }
        let tls = match self.security {
            Security::Implicit => tls.build().map(Tls::Wrapper),
            Security::StartTls => tls.build().map(Tls::Required),
            Security::None => Ok(Tls::None),
        };
        let builder = SmtpTransport::builder_dangerous(&self.host)
            .port(self.port)
            .tls(tls.map_err(|error| error.to_string())?)
            .hello_name(ClientId::Domain(self.helo.clone().unwrap_or_else(|| full_name(node))))
            .timeout(Some(TIMEOUT));
        Ok(self.login.iter().fold(builder, |it, login| it.credentials(login.clone())).build())
    }

    /// Returns the errors for single recipients, if others got the mail.
    fn send(&self, mail: &lettre::Message, node: &str) -> Result<Vec<String>, String> {
        let (transport, envelope) = (self.transport(node)?, mail.envelope());
        let advised = |error: &dyn fmt::Display| {
            format!(
                "{error}; check the mail server, and the alert's addresses, --via, --tls and --user"
            )
        };
        let error = match transport.send(mail) {
            Ok(_) => return Ok(Vec::new()),
            Err(error) if error.status().is_some() && envelope.to().len() > 1 => error,
            Err(error) => return Err(advised(&error)),
        };
        // One rejected recipient ends the whole transaction, so each gets a transaction of its own.
        let rejection = |to: &Address| {
            let single = Envelope::new(envelope.from().cloned(), vec![to.clone()]).ok()?;
            let error = transport.send_raw(&single, &mail.formatted()).err()?;
            Some(format!("the mail server rejected {to}: {error}"))
        };
        let rejected: Vec<String> = envelope.to().iter().filter_map(rejection).collect();
        if rejected.len() < envelope.to().len() { Ok(rejected) } else { Err(advised(&error)) }
    }
}

/// The node's name with its domain, if the host knows one. Mail servers often require it.
fn full_name(node: &str) -> String {
    let output = Program::new("hostname").arg("--fqdn").text(Duration::from_secs(120));
    let name = output.unwrap_or_default().trim().to_owned();
    if name.starts_with(&format!("{node}.")) { name } else { node.to_owned() }
}

impl Mail {
    pub fn parse(settings: &Settings) -> Result<Mail, String> {
        let via = settings.get(key::VIA).map(|via| Server::parse(via, settings)).transpose()?;
        let needs_server = [key::TLS, key::USER, key::PASSWORD, key::HELO, key::CA_FILE];
        if via.is_none() && needs_server.iter().any(|key| settings.contains_key(*key)) {
            return Err("--tls, --user, --password-file, --helo and --ca-file require --via".into());
        }
        let to = settings.get(key::TO).map_or("", String::as_str);
        Ok(Mail {
            to: to.split(',').map(address).collect::<Result<_, _>>()?,
            from: settings.get(key::FROM).map(|from| address(from)).transpose()?,
            via,
        })
    }

    pub fn deliver(&self, message: &Message) -> Result<Vec<String>, Undelivered> {
        let mail = self.compose(message)?;
        let result = match &self.via {
            Some(server) => server.send(&mail, &message.node),
            None => sendmail(Program::new(SENDMAIL), &mail).map(|()| Vec::new()),
        };
        Ok(result.map_err(|why| format!("cannot send mail to {self}: {why}"))?)
    }

    fn compose(&self, message: &Message) -> Result<lettre::Message, String> {
        let from = match &self.from {
            Some(from) => from.clone(),
            None => address(&format!("quorate@{}", full_name(&message.node)))
                .map_err(|error| format!("{error}; set a sender with --from"))?,
        };
        let builder = lettre::Message::builder()
            .from(from.into())
            .subject(message.headline())
            .message_id(Some(format!("<{}@quorate>", message.id())))
            .header(ContentType::TEXT_PLAIN);
        let builder = self.to.iter().fold(builder, |builder, to| builder.to(to.clone().into()));
        builder.body(message.text() + "\n").map_err(|error| error.to_string())
    }
}

/// Pipes the mail to `sendmail`. The `lettre` crate's sendmail transport is not used because it has
/// no timeout: a `sendmail` that hangs would block all later messages of the alert.
fn sendmail(program: Program, mail: &lettre::Message) -> Result<(), String> {
    let envelope = mail.envelope();
    let from = envelope.from().into_iter().flat_map(|from| ["-f".to_owned(), from.to_string()]);
    let to = envelope.to().iter().map(ToString::to_string);
    let text = String::from_utf8_lossy(&mail.formatted()).replace("\r\n", "\n");
    let program = program.arg("-i").args(from).arg("--").args(to).input(text);
    match program.stdout(Stdio::null()).status(TIMEOUT).map_err(|error| error.cause) {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("{SENDMAIL} failed ({status}); see the mail log")),
        Err(Cause::TimedOut(limit)) => {
            Err(format!("{SENDMAIL} did not exit within {} s; see the mail log", limit.as_secs()))
        }
        Err(why) => {
            Err(format!("cannot run {SENDMAIL}: {why}; install a mail server or use --via"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mocks::{TlsServer, answer_smtp, message, offer_starttls, serve, settings};

    fn deliver(
        rcpt_reply: &'static str,
        more: &[(&str, &str)],
    ) -> (Result<Vec<String>, String>, String) {
        let (port, server) = serve(move |stream| answer_smtp(stream, "220 mock\r\n", rcpt_reply));
        let via = format!("127.0.0.1:{port}");
        let pairs = [(key::TO, "ops@example.com, dba@example.com"), (key::VIA, &via)];
        let result = Mail::parse(&settings(&[&pairs, more].concat())).unwrap().deliver(&message());
        (result.map_err(|it| it.why), server.join().unwrap())
    }

    #[test]
    fn the_headline_is_the_subject() {
        let (result, received) = deliver("250 OK", &[(key::TLS, "none")]);
        assert_eq!(result, Ok(Vec::new()));
        for expected in [
            "EHLO n1",
            "MAIL FROM:<quorate@n1>",
            "RCPT TO:<dba@example.com>",
            "Subject: shop: web has a problem.\n",
            &format!("Message-ID: <{}@quorate>", message().id()),
            "Command: crm resource cleanup web",
        ] {
            assert!(received.contains(expected), "{expected} in {received}");
        }
    }

    #[test]
    fn a_rejected_recipient_does_not_silence_the_others() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let via = listener.local_addr().unwrap().to_string();
        let server = std::thread::spawn(move || {
            let sessions = listener.incoming().take(4);
            sessions
                .map(|it| answer_smtp(it.unwrap(), "220 mock\r\n", "550 no such user"))
                .collect::<String>()
        });
        let deliver = |to| {
            Mail::parse(&settings(&[(key::TO, to), (key::VIA, &via), (key::TLS, "none")]))
                .unwrap()
                .deliver(&message())
        };
        let [rejected] = &deliver("ops@example.com,dba@example.com").unwrap()[..] else { panic!() };
        assert!(
            rejected.contains("ops@example.com") && rejected.contains("no such user"),
            "{rejected}"
        );
        assert!(deliver("ops@example.com").unwrap_err().why.contains("no such user"));
        assert_eq!(server.join().unwrap().matches("Subject:").count(), 1);
    }

    #[test]
    fn nothing_is_sent_to_a_server_without_starttls() {
        let (result, received) = deliver("250 OK", &[(key::USER, "u"), (key::PASSWORD, "p")]);
        assert!(result.unwrap_err().contains("STARTTLS"));
        assert!(!received.contains("AUTH") && !received.contains("MAIL FROM"), "{received}");
    }

    #[test]
    fn a_password_is_sent_only_to_a_server_with_a_trusted_certificate() {
        for (security, is_trusted) in
            [("implicit", true), ("implicit", false), ("starttls", true), ("starttls", false)]
        {
            let identity = TlsServer::new(false);
            let trusted = if is_trusted { identity.clone() } else { TlsServer::new(false) };
            let (port, server) = serve(move |stream| match security {
                "starttls" => answer_smtp(identity.accept(offer_starttls(stream)), "", "250 OK"),
                _ => answer_smtp(identity.accept(stream), "220 mock\r\n", "250 OK"),
            });
            let mail = Mail::parse(&settings(&[
                (key::TO, "ops@example.com"),
                (key::VIA, &format!("127.0.0.1:{port}")),
                (key::TLS, security),
                (key::CA_FILE, trusted.file()),
                (key::USER, "u"),
                (key::PASSWORD, "p"),
            ]))
            .unwrap();
            let result = mail.deliver(&message());
            let received = server.join().unwrap();
            assert_eq!(result.is_ok(), is_trusted, "{security}: {result:?}");
            for line in ["AUTH PLAIN AHUAcA==", "Subject: shop"] {
                assert_eq!(received.contains(line), is_trusted, "{security}: {received}");
            }
        }
    }

    #[test]
    fn sendmail_gets_the_addresses_as_operands_and_the_mail_as_input() {
        let mail = Mail::parse(&settings(&[(key::TO, "-ops@example.com")])).unwrap();
        let run = |script: &str| {
            sendmail(Program::shell(script).arg("sendmail"), &mail.compose(&message()).unwrap())
        };
        let check =
            r#"[ "$*" = '-i -f quorate@n1 -- -ops@example.com' ] && grep -q '^Subject: shop.*\.$'"#;
        assert_eq!(run(check), Ok(()));
        assert!(run("exit 75").unwrap_err().contains("75"));
    }
}

//! Links between two sets on the loopback interface, with the system's GnuTLS.
#![allow(clippy::unwrap_used, reason = "tests report failure by panicking")]

use std::io::Write;
use std::net::{Ipv4Addr, TcpStream};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use pacemaker_wire::stream::{self, StreamError};
use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, DnType, IsCa, Issuer, KeyIdMethod,
    KeyPair, RevokedCertParams, date_time_ymd,
};
use remote_transport::{Credentials, Event, Failure, Links, Security};
use sys::tls::Certificates;

const LIMIT: usize = 4 << 20;

fn file(name: &str, content: impl AsRef<[u8]>) -> PathBuf {
    let path = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("links-{name}"));
    std::fs::write(&path, content).unwrap();
    path
}

fn with(credentials: Credentials) -> Security {
    Security { credentials, priorities: None }
}

fn key(name: &str, content: &[u8]) -> Security {
    with(Credentials::Key(vec![file(name, content)]))
}

/// The serial number that every CA has revoked.
const REVOKED: u64 = 13;

/// A CA of this name, and a function that issues certificates from it. Each of them trusts `trusted`, or else that CA. The
/// holders `revoked` and `expired` get such a certificate.
fn authority(name: &'static str) -> impl Fn(&str, Option<&Security>) -> Security {
    let (mut parameters, key) = (CertificateParams::default(), KeyPair::generate().unwrap());
    parameters.distinguished_name.push(DnType::CommonName, name);
    parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let own = file(name, parameters.self_signed(&key).unwrap().pem());
    let issuer = Issuer::new(parameters, key);
    let past = date_time_ymd(2020, 1, 1);
    let list = CertificateRevocationListParams {
        this_update: past,
        next_update: date_time_ymd(2200, 1, 1),
        crl_number: 1.into(),
        issuing_distribution_point: None,
        revoked_certs: vec![RevokedCertParams {
            serial_number: REVOKED.into(),
            revocation_time: past,
            reason_code: None,
            invalidity_date: None,
        }],
        key_identifier_method: KeyIdMethod::Sha256,
    };
    let revocations = file(&format!("{name}.crl"), list.signed_by(&issuer).unwrap().pem().unwrap());
    move |holder, trusted| {
        let key = KeyPair::generate().unwrap();
        let mut parameters = CertificateParams::new([holder.to_string()]).unwrap();
        match holder {
            "revoked" => parameters.serial_number = Some(REVOKED.into()),
            "expired" => parameters.not_after = past,
            _ => {}
        }
        let certificate = parameters.signed_by(&key, &issuer).unwrap();
        let authority = match trusted.map(|other| &other.credentials) {
            Some(Credentials::Certificates(files)) => files.authority.clone(),
            _ => own.clone(),
        };
        with(Credentials::Certificates(Certificates {
            authority,
            revocations: trusted.is_none().then(|| revocations.clone()),
            certificate: file(&format!("{holder}.crt"), certificate.pem()),
            key: file(&format!("{holder}.key"), key.serialize_pem()),
        }))
    }
}

/// A server that trusts whoever completes the handshake and echoes their messages.
struct Echo {
    links: Links,
    port: u16,
    trusts: bool,
    refusals: Vec<String>,
    failures: Vec<Failure>,
}

impl Echo {
    fn new(security: Security) -> Echo {
        let mut links = Links::new(LIMIT).unwrap();
        let port = links.listen(Some(Ipv4Addr::LOCALHOST.into()), 0, security).unwrap().port();
        Echo { links, port, trusts: true, refusals: Vec::new(), failures: Vec::new() }
    }

    fn turn(&mut self) {
        for event in self.links.dispatch() {
            match event {
                Event::Opened { link, .. } if self.trusts => self.links.trust(link),
                Event::Opened { .. } => {}
                Event::Message { link, text } => self.links.send(link, text),
                Event::Closed { failure, .. } => self.failures.push(failure),
                Event::Refused { reason, .. } => self.refusals.push(reason),
            }
        }
        self.links.flush();
    }

    fn until<T>(&mut self, mut found: impl FnMut(&mut Echo) -> Option<T>) -> T {
        let deadline = Instant::now() + Duration::from_secs(60);
        loop {
            self.turn();
            if let Some(found) = found(self) {
                return found;
            }
            assert!(Instant::now() < deadline, "nothing happened");
            std::thread::sleep(Duration::from_millis(1));
        }
    }

    fn ask(&mut self, security: Security, text: &str) -> Result<String, Failure> {
        let mut client = Links::new(2 * LIMIT).unwrap();
        client.dial(7, "127.0.0.1", self.port, security);
        self.until(|_| {
            client.flush();
            client.dispatch().into_iter().find_map(|event| match event {
                Event::Opened { link, .. } => {
                    client.send(link, text.to_string());
                    None
                }
                Event::Message { text, .. } => Some(Ok(text)),
                Event::Closed { failure, .. } => Some(Err(failure)),
                Event::Refused { .. } => None,
            })
        })
    }
}

#[test]
fn every_kind_of_link_carries_a_message_larger_than_the_socket_buffers() {
    let text = "ñx".repeat(1_000_000);
    let (long_key, issue) = (key("long", &[9; 4096]), authority("first-ca"));
    let tls_1_2 = Security { priorities: Some("NORMAL:-VERS-TLS1.3".into()), ..long_key.clone() };
    for (server, client) in [
        (Security::CLEAR, Security::CLEAR),
        (with(Credentials::Anonymous), with(Credentials::Anonymous)),
        (long_key.clone(), long_key.clone()),
        (long_key, tls_1_2),
        (issue("first-server", None), issue("first-client", None)),
    ] {
        assert!(Echo::new(server).ask(client.clone(), &text).unwrap() == text, "{client:?}");
    }
}

#[test]
fn a_wrong_key_or_a_foreign_certificate_is_rejected() {
    let (ours, theirs) = (authority("our-ca"), authority("their-ca"));
    let server = ours("our-server", None);
    for (server, client) in [
        (key("one", b"one key"), key("other", b"another key")),
        (key("one", b"one key"), with(Credentials::Anonymous)),
        (server.clone(), theirs("stranger", Some(&server))),
        (server.clone(), ours("distrusting", Some(&theirs("unused", None)))),
    ] {
        let mut echo = Echo::new(server);
        let failure = echo.ask(client.clone(), "<a/>").unwrap_err();
        assert!(matches!(failure, Failure::Rejected(_)), "{client:?}: {failure:?}");
        echo.until(|echo| echo.refusals.pop());
    }
}

#[test]
fn the_side_that_refuses_a_certificate_names_its_defect() {
    let (ours, theirs) = (authority("checking-ca"), authority("foreign-ca"));
    let good = ours("good", None);
    for (bad, defect) in [
        (ours("revoked", None), "has been revoked"),
        (ours("expired", None), "has expired"),
        (theirs("foreign", Some(&good)), "from a trusted CA"),
    ] {
        let failure = Echo::new(bad.clone()).ask(good.clone(), "<a/>").unwrap_err().to_string();
        assert!(failure.ends_with(defect), "{defect}: {failure}");
        let mut echo = Echo::new(good.clone());
        echo.ask(bad, "<a/>").unwrap_err();
        let refusal = echo.until(|echo| echo.refusals.pop());
        assert!(refusal.ends_with(defect), "{defect}: {refusal}");
    }
}

#[test]
fn a_missing_or_empty_key_is_named() {
    let mut echo = Echo::new(key("served", b"key"));
    let missing = with(Credentials::Key(vec!["/nonexistent/authkey".into()]));
    assert!(
        echo.ask(missing, "<a/>").unwrap_err().to_string().contains("/nonexistent/authkey: no such file")
    );
    assert!(echo.ask(key("empty", b""), "<a/>").unwrap_err().to_string().ends_with("the file is empty"));
}

#[test]
fn oversized_and_truncated_messages_end_only_their_own_link() {
    let mut echo = Echo::new(Security::CLEAR);
    let [header, _] = stream::encode("x".repeat(LIMIT));
    let mut socket = TcpStream::connect((Ipv4Addr::LOCALHOST, echo.port)).unwrap();
    socket.write_all(&header).unwrap();
    let failure = echo.until(|echo| echo.failures.pop());
    assert!(matches!(failure, Failure::Stream(StreamError::TooLarge { limit: LIMIT, .. })), "{failure:?}");

    let [header, payload] = stream::encode("<half/>".into());
    let mut socket = TcpStream::connect((Ipv4Addr::LOCALHOST, echo.port)).unwrap();
    socket.write_all(&[&header, &payload[..3]].concat()).unwrap();
    drop(socket);
    assert!(matches!(echo.until(|echo| echo.failures.pop()), Failure::Truncated));
    assert_eq!(echo.ask(Security::CLEAR, "<a/>").unwrap(), "<a/>");
}

#[test]
fn an_unauthenticated_peer_may_send_only_small_messages() {
    let mut echo = Echo { trusts: false, ..Echo::new(Security::CLEAR) };
    assert!(echo.ask(Security::CLEAR, &"x".repeat(8_000)).is_ok());
    assert!(echo.ask(Security::CLEAR, &"x".repeat(9_000)).is_err());
}

#[test]
fn idle_connections_neither_lock_out_a_cluster_node_nor_flood_the_log() {
    let security = key("crowded", b"key");
    let mut echo = Echo::new(security.clone());
    let mut idle = Vec::new();
    for _ in 0..300 {
        idle.push(TcpStream::connect((Ipv4Addr::LOCALHOST, echo.port)).unwrap());
        echo.turn();
    }
    assert_eq!(echo.ask(security, "<a/>").unwrap(), "<a/>");
    assert_eq!(echo.refusals.len(), 10);
    idle.iter().for_each(|socket| socket.set_nonblocking(true).unwrap());
    let open = idle.iter().filter(|socket| socket.peek(&mut [0]).is_err()).count();
    assert!(open <= 64, "{open} are still open");
}

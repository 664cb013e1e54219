use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread::JoinHandle;

use event_log::Entry;
use event_log::notification::Due;
use serde_json::{Value, json};

use super::*;

const REASON: &str = "a \"quoted\" {{id}} reason";

/// A message about 40 services that have failed together.
fn message() -> Message {
    let failure = |number| {
        let entry = json!({"at_ms": 1, "id": format!("i{number}"), "event": "operation", "resource": format!("db{number}"),
            "operation": "monitor", "node": "n1", "took_ms": 0, "failure": REASON});
        Entry::read(&entry.to_string()).unwrap()
    };
    let entries: Vec<Entry> = (0..40).map(failure).collect();
    let mut merged = event_log::incident::legacy::import(&entries, true).rows;
    let mut row = merged.remove(0);
    row.incident.failures.extend(merged.iter().flat_map(|it| it.incident.failures.clone()));
    let due = Due {
        target: "t".into(),
        severity: row.incident.severity(),
        row,
        merged,
        status: Default::default(),
    };
    Message::of(&Sender::of(&Document::new("cib")), &due, Some(&entries), 5_000)
}

fn send(channel: Channel, options: Options) -> Result<(), delivery::DeliveryError> {
    deliver(&Target { id: "t".into(), channel, options, is_enabled: true }, &message())
}

/// Serves one connection on loopback. Returns the address, and what was received.
fn server(serve: impl FnOnce(&TcpStream) -> String + Send + 'static) -> (String, JoinHandle<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    (
        listener.local_addr().unwrap().to_string(),
        std::thread::spawn(move || serve(&listener.accept().unwrap().0)),
    )
}

fn http_server(response: &'static str) -> (String, JoinHandle<String>) {
    server(move |mut stream| {
        let mut reader = BufReader::new(stream);
        let head: Vec<String> =
            reader.by_ref().lines().map(Result::unwrap).take_while(|it| !it.is_empty()).collect();
        let length = head.iter().find_map(|line| line.strip_prefix("Content-Length: ")).unwrap();
        reader.read_exact(&mut vec![0; length.parse().unwrap()]).unwrap();
        stream.write_all(response.as_bytes()).unwrap();
        head.join("\n")
    })
}

fn refusing_mail_server() -> (String, JoinHandle<String>) {
    server(|mut stream| {
        let mut received = String::new();
        stream.write_all(b"220 ready\r\n").unwrap();
        for line in BufReader::new(stream).lines().map_while(Result::ok) {
            let reply = if line.starts_with("RCPT") { "554 relay access denied\r\n" } else { "250 ok\r\n" };
            stream.write_all(reply.as_bytes()).unwrap();
            received += &line;
        }
        received
    })
}

#[test]
fn a_refusal_through_a_proxy_has_its_explanation_and_pause_but_no_secret() {
    if !test_support::has_tools(&["curl"]) {
        return;
    }
    let (proxy, received) =
        http_server("HTTP/1.0 429 No\r\nretry-after: 30\r\n\r\nslow down,\nT0pS3cr3tPath and k3y\"k3y\"k3y");
    let header = "Authorization: Bearer k3y\"k3y\"k3y";
    let options = Options {
        proxy: Some(format!("http://{proxy}")),
        headers: vec![header.into()],
        ..Options::default()
    };
    let url = format!("http://{proxy}/T0pS3cr3tPath");

    let error = send(Channel::Webhook { url: url.clone() }, options).unwrap_err();
    assert_eq!(
        error.to_string(),
        "the server answered with HTTP status 429: slow down, ******** and ********"
    );
    assert_eq!(error.retry_after_s(), Some(30));
    // Only a request to a proxy has the whole URL.
    let head = received.join().unwrap();
    assert!(head.starts_with(&format!("POST {url} ")) && head.contains(header), "{head}");
}

#[test]
fn mail_shows_the_refusal_and_is_not_sent_without_the_required_encryption() {
    if !test_support::has_tools(&["curl"]) {
        return;
    }
    let login =
        Options { user: Some("me@example.com".into()), password: Some("a/b".into()), ..Options::default() };
    let starttls = Options { requires_starttls: true, ..Options::default() };

    for (options, expected) in
        [(Options::default(), "554 relay access denied"), (login, "STARTTLS"), (starttls, "STARTTLS")]
    {
        let (address, received) = refusing_mail_server();
        let channel =
            Channel::Mail { to: "a@b".into(), from: None, server: Some(format!("smtp://{address}")) };
        let error = send(channel, options).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
        assert_eq!(received.join().unwrap().contains("MAIL FROM"), expected != "STARTTLS");
    }
}

#[test]
fn the_example_templates_have_what_their_services_require() {
    let body = |template: &str| -> Value {
        serde_json::from_str(
            &message().webhook(&Options { template: Some(template.into()), ..Options::default() }),
        )
        .unwrap()
    };

    let event = body(include_str!("../../../../../contrib/notifications/pagerduty.json"));
    assert_eq!(
        [&event["event_action"], &event["dedup_key"], &event["payload"]["severity"]],
        ["trigger", "cluster/i0", "critical"]
    );
    let summary = event["payload"]["summary"].as_str().unwrap();
    assert!(summary.len() <= 1_024 && summary.contains("db0") && summary.contains(REASON), "{summary}");

    let card = body(include_str!("../../../../../contrib/notifications/teams.json"));
    assert_eq!(card["attachments"][0]["content"]["body"][0]["inlines"][0]["text"], summary);
}

#[test]
fn messages_keep_to_their_size_limit() {
    let message = message();
    assert!(message.text.len() > 2_000 && message.chat(&Options::default()).len() <= 2_000);

    let least = Options { max_bytes: Some(MESSAGE_BYTES_MIN), ..Options::default() };
    for body in [message.chat(&least), message.webhook(&least), message.mail("a@b", "c@d", &least)] {
        assert!(body.len() <= MESSAGE_BYTES_MIN && body.contains("monitor of db0 failed"), "{body}");
    }
}

#[test]
fn an_alert_is_the_status_with_a_short_subject() {
    let failure = json!({"at_ms": 1, "event": "operation", "resource": "db", "operation": "start", "node": "n1", "took_ms": 0, "failure": "é".repeat(100)});
    let row =
        event_log::incident::legacy::import(&[serde_json::from_value(failure).unwrap()], true).rows.remove(0);
    let block = json!({
        "title": {"english": "mail is down", "spanish": ""}, "causes": [{"text": "no relay"}], "steps": [{"text": "repair it"}],
    });
    let status = serde_json::from_value(json!({"blocks": [block]})).unwrap();
    let mut due =
        Due { target: "t".into(), severity: row.incident.severity(), row, merged: Vec::new(), status };
    let of = |due: &Due| Message::of(&Sender::of(&Document::new("cib")), due, None, 5_000);
    let shown = "mail is down.\nCause:   no relay\nNext:    repair it\n\n";

    let message = of(&due);
    assert!(message.subject.starts_with("CRITICAL cluster: db is down (é"), "{}", message.subject);
    assert_eq!(message.subject.chars().count(), 80);
    assert!(
        message.text.starts_with(&format!("{shown}Trigger: start of db failed on n1")),
        "{}",
        message.text
    );

    due.severity = event_log::incident::Severity::Info;
    assert!(of(&due).text.contains(&format!("The status now shows:\n\n{shown}")), "{}", of(&due).text);
}

#[test]
fn unsafe_settings_are_refused() {
    for password in ["first/half", "12/34", "a@b/c", "a#b"] {
        let channel =
            Channel::Mail { to: "a@b".into(), from: None, server: Some(format!("smtp://me:{password}@h")) };
        assert!(check(&channel, &Options::default()).is_err());
        assert_eq!(channel.destination(), "a@b via a hidden host, because the URL is ambiguous");
    }

    for options in [
        Options { headers: vec!["A: b\nurl = x".into()], ..Options::default() },
        Options { headers: vec!["@file: x".into()], ..Options::default() },
        Options { template: Some("\"{{subjcet}}\"".into()), ..Options::default() },
        Options { user: Some("me".into()), ..Options::default() },
    ] {
        assert!(check(&Channel::Webhook { url: "http://h/".into() }, &options).is_err(), "{options:?}");
    }
}

#[test]
fn a_stored_url_with_a_login_and_another_at_sign_gets_messages() {
    if !test_support::has_tools(&["curl"]) {
        return;
    }
    for path in ["/send?to=ops@example.com", "/users/@ops"] {
        let (address, received) = http_server("HTTP/1.0 200 OK\r\n\r\n");
        let url = format!("http://user:word@{address}{path}");
        send(Channel::Webhook { url }, Options::default()).unwrap();
        assert!(received.join().unwrap().contains(path));
    }
}

#[test]
fn an_ambiguous_url_is_accepted_in_the_advised_form() {
    let enter = |url: &str| check(&Channel::Webhook { url: url.into() }, &Options::default());
    assert!(enter("http://u:p@h/@ops").unwrap_err().to_string().contains("%40"));
    assert!(enter("http://u:p@h/%40ops").is_ok());
}

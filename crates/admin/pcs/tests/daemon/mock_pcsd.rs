//! A mock pcsd: HTTPS on loopback, with responses that the test chooses.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;

use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::json;

use crate::Desk;

pub trait Node: Send + 'static {
    /// Whether a new connection is served.
    fn accepts(&self) -> bool;

    /// The status and body for a request below `/remote/`, given the values of its form.
    fn answer(&self, call: &str, form: &str) -> (u16, String);
}

/// The successful responses of a node on which the cluster is stopped.
pub fn usual(call: &str) -> String {
    let done = json!({"code": "success"});
    match call {
        "auth" => "token".into(),
        "booth_save_files" => json!({"saved": []}).to_string(),
        "check_auth" | "check_host" => json!({"services": {}}).to_string(),
        "check_sbd" => json!({"sbd": {"installed": true}}).to_string(),
        "cluster_destroy" => "Successfully destroyed cluster".into(),
        "cluster_enable" => "Cluster Enabled".into(),
        "get_quorum_info" => "Cannot initialize QUORUM service".into(),
        "put_file" | "remove_file" => json!({"files": {
            "pcsd settings": done, "corosync authkey": done, "pacemaker_remote authkey": done, "corosync.conf": done,
        }})
        .to_string(),
        "reload_corosync_conf" => json!({"code": "not_running"}).to_string(),
        "relevo_renew_token" => "{}".into(),
        "remove_nodes_from_cib" => done.to_string(),
        "sbd_disable" => "SBD disabled".into(),
        "sbd_enable" => "SBD enabled".into(),
        "set_corosync_conf" => "Succeeded".into(),
        "set_sbd_config" => "SBD configuration saved.".into(),
        "status" => json!({"node": {"corosync": false}}).to_string(),
        _ => String::new(),
    }
}

/// Serves a mock node until this process exits.
pub fn listen(desk: &Desk, node: impl Node) -> SocketAddr {
    let certificate = CertificateDer::from_pem_file(desk.folder.join("pcsd.crt")).unwrap();
    let key = PrivateKeyDer::from_pem_file(desk.folder.join("pcsd.key")).unwrap();
    let tls = rustls::ServerConfig::builder_with_provider(Arc::new(pcsd_client::keys::provider()));
    let tls = tls.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let tls = Arc::new(tls.with_single_cert(vec![certificate], key).unwrap());
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten().filter(|_| node.accepts()) {
            serve(&node, tls.clone(), stream);
        }
    });
    address
}

/// Serves a connection until the peer closes it.
fn serve(node: &impl Node, tls: Arc<rustls::ServerConfig>, stream: TcpStream) -> Option<()> {
    let mut stream =
        BufReader::new(rustls::StreamOwned::new(rustls::ServerConnection::new(tls).ok()?, stream));
    loop {
        let head: Vec<String> =
            (&mut stream).lines().map_while(Result::ok).take_while(|l| !l.is_empty()).collect();
        let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        let mut body = vec![0; length.unwrap_or(0)];
        stream.read_exact(&mut body).ok()?;
        let form: String = form_urlencoded::parse(&body).map(|(_, value)| value).collect();
        let (status, text) = node.answer(head.first()?.split(' ').nth(1)?.strip_prefix("/remote/")?, &form);
        let whole = format!("HTTP/1.1 {status} -\r\nContent-Length: {}\r\n\r\n{text}", text.len());
        stream.get_mut().write_all(whole.as_bytes()).ok()?;
    }
}

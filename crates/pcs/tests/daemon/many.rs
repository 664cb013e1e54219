//! Many nodes that answer a call only when all of them have got it: who asks node after node waits in vain.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Barrier};

use pcs::context::Paths;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::json;

use crate::Desk;

const NODES: usize = 32;

struct Nodes {
    tls: Arc<rustls::ServerConfig>,
    all: Barrier,
    all_but_the_first: Barrier,
    connections: AtomicUsize,
    calls: AtomicUsize,
    reloads: AtomicUsize,
}

impl Nodes {
    fn answer(&self, call: &str) -> String {
        self.calls.fetch_add(1, Ordering::Relaxed);
        match call {
            "reload_corosync_conf" => _ = self.reloads.fetch_add(1, Ordering::Relaxed),
            "get_quorum_info" => _ = self.all_but_the_first.wait(),
            _ => _ = self.all.wait(),
        }
        let done = json!({"code": "success"});
        match call {
            "auth" => "token".into(),
            "check_auth" | "check_host" => json!({"services": {}}).to_string(),
            "cluster_destroy" => "Successfully destroyed cluster".into(),
            "cluster_enable" => "Cluster Enabled".into(),
            "get_quorum_info" => "Cannot initialize QUORUM service".into(),
            "put_file" | "remove_file" => json!({"files": {
                "pcsd settings": done, "corosync authkey": done, "pacemaker_remote authkey": done, "corosync.conf": done,
            }})
            .to_string(),
            "reload_corosync_conf" => json!({"code": "not_running"}).to_string(),
            "set_corosync_conf" => "Succeeded".into(),
            _ => String::new(),
        }
    }

    /// Until the other end goes.
    fn serve(&self, stream: TcpStream) -> Option<()> {
        self.connections.fetch_add(1, Ordering::Relaxed);
        let tls = rustls::ServerConnection::new(self.tls.clone()).ok()?;
        let mut stream = BufReader::new(rustls::StreamOwned::new(tls, stream));
        loop {
            let head: Vec<String> =
                (&mut stream).lines().map_while(Result::ok).take_while(|l| !l.is_empty()).collect();
            let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
            stream.read_exact(&mut vec![0; length.unwrap_or(0)]).ok()?;
            let text = self.answer(head.first()?.split(' ').nth(1)?.strip_prefix("/remote/")?);
            let whole = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{text}", text.len());
            stream.get_mut().write_all(whole.as_bytes()).ok()?;
        }
    }
}

pub fn nodes_are_called_side_by_side(desk: &Desk) {
    let certificate = CertificateDer::from_pem_file(desk.folder.join("pcsd.crt")).unwrap();
    let key = PrivateKeyDer::from_pem_file(desk.folder.join("pcsd.key")).unwrap();
    let tls = rustls::ServerConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
    let tls = tls.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let nodes = Arc::new(Nodes {
        tls: Arc::new(tls.with_single_cert(vec![certificate], key).unwrap()),
        all: Barrier::new(NODES),
        all_but_the_first: Barrier::new(NODES - 1),
        connections: AtomicUsize::new(0),
        calls: AtomicUsize::new(0),
        reloads: AtomicUsize::new(0),
    });
    let (mut known, mut members) = (String::new(), String::new());
    for number in 1..=NODES {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        known += &format!(" n{number} addr={}", listener.local_addr().unwrap());
        members += &format!(" n{number} addr=127.0.0.{number}");
        let nodes = nodes.clone();
        // They end with this process.
        std::thread::spawn(move || listener.incoming().flatten().for_each(|stream| _ = nodes.serve(stream)));
    }
    let own = desk.folder.join("many");
    std::fs::create_dir_all(&own).unwrap();
    let conf = own.join("corosync.conf");
    let paths =
        Paths { corosync_conf: conf.clone(), known_hosts: own.join("known-hosts"), ..Paths::default() };
    // Gives the number of calls for each node.
    let rounds = |line: String| {
        let words: Vec<String> =
            format!("{line} --request-timeout=20").split(' ').map(str::to_string).collect();
        let mut said = pcs::report::Kept::default();
        assert_eq!(pcs::run(&words, paths.clone(), &mut said), 0, "{line}\n{said:?}");
        nodes.calls.swap(0, Ordering::Relaxed) / NODES
    };
    assert_eq!(rounds(format!("host auth{known} -u hacluster -p x")), 1);
    assert_eq!(rounds(format!("cluster setup c{members} --enable --start")), 8);
    rounds(format!("cluster setup c{members} --corosync_conf={}", conf.display()));
    // The cluster is stopped: one node is asked to read the file, and the others at once whether they could.
    assert_eq!(rounds("cluster config update totem token=4000".into()), 3);
    assert_eq!(nodes.reloads.load(Ordering::Relaxed), 1);
    let connections = nodes.connections.load(Ordering::Relaxed);
    assert!(connections <= 3 * NODES, "{connections} connections: more than one for each command and node");
}

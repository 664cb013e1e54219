//! Who is connected: TLS, time limits, and a place for everybody who can say who they are.

use std::collections::HashMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::{Extension, Router};
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, UnixListener};
use tokio::task::AbortHandle;

use crate::access::SUPERUSER;
use crate::certificate::Greeting;
use crate::log::Log;

/// Connections at once.
const MAX_CONNECTIONS: usize = 256;
/// Calls of the kernel's queue for connections that nobody has taken yet.
const BACKLOG: u32 = 1_024;
/// A peer that sends nothing for so long during its handshake or headers is dropped.
pub const PATIENCE: Duration = Duration::from_secs(15);

/// The other end of a connection, as requests see it.
#[derive(Debug, Clone)]
pub struct Peer {
    pub address: IpAddr,
    /// Who it is, for a program of this host: the kernel says so.
    pub local_user: Option<String>,
    is_known: Arc<AtomicBool>,
}

impl Peer {
    /// Somebody has shown who they are: the connection is no stranger's any more.
    pub fn introduce(&self) {
        self.is_known.store(true, Ordering::Relaxed);
    }
}

struct Guest {
    peer: Peer,
    task: AbortHandle,
}

/// The open connections. When all places are taken a stranger's is given away, so that people and nodes who can log in
/// always get in, however many half-sent requests are held open.
#[derive(Default)]
struct Guests {
    table: HashMap<u64, Guest>,
    next: u64,
}

impl Guests {
    /// Ends the oldest unknown connection of the address that has most of them. False when there is none.
    fn make_room(&mut self) -> bool {
        let mut strangers: HashMap<IpAddr, (usize, u64)> = HashMap::new();
        let unknown = self.table.iter().filter(|(_, guest)| !guest.peer.is_known.load(Ordering::Relaxed));
        for (id, guest) in unknown {
            let entry = strangers.entry(guest.peer.address).or_insert((0, *id));
            *entry = (entry.0 + 1, entry.1.min(*id));
        }
        let Some((_, oldest)) = strangers.into_values().max_by_key(|(count, _)| *count) else { return false };
        if let Some(guest) = self.table.remove(&oldest) {
            guest.task.abort();
        }
        true
    }
}

/// Opens the port at each address, or at all.
///
/// # Errors
/// The address that cannot be used, and why.
pub async fn listen(addresses: &[String], port: u16) -> Result<Vec<TcpListener>, (String, std::io::Error)> {
    if addresses.is_empty() {
        // One socket serves both families; where IPv6 is switched off the old one is enough.
        let both = bind(SocketAddr::from((Ipv6Addr::UNSPECIFIED, port)), false);
        let one = both.or_else(|_| bind(SocketAddr::from((Ipv4Addr::UNSPECIFIED, port)), false));
        return one.map(|listener| vec![listener]).map_err(|error| (format!("port {port}"), error));
    }
    let mut listeners = Vec::new();
    for name in addresses {
        let fault = |error| (format!("{name} port {port}"), error);
        let found = tokio::net::lookup_host((name.as_str(), port)).await.map_err(fault)?;
        for address in found {
            // Beside others "all of IPv6" must leave the IPv4 addresses to them.
            listeners.push(bind(address, addresses.len() > 1).map_err(fault)?);
        }
    }
    Ok(listeners)
}

fn bind(address: SocketAddr, own_family_only: bool) -> std::io::Result<TcpListener> {
    let kind = socket2::Type::STREAM;
    let socket = socket2::Socket::new(socket2::Domain::for_address(address), kind, None)?;
    if address.is_ipv6() {
        socket.set_only_v6(own_family_only)?;
    }
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG as i32)?;
    TcpListener::from_std(socket.into())
}

/// Serves connections at one port for ever.
pub async fn serve(listener: TcpListener, greeting: Greeting, router: Router, guests: Shared, log: Log) {
    loop {
        let Ok((stream, address)) = listener.accept().await else {
            // Out of descriptors: wait until others have ended.
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        // Otherwise the end of an answer may wait 40 ms for the client's acknowledgement. Without it things are only slower.
        let _ = stream.set_nodelay(true);
        let peer = Peer { address: address.ip().to_canonical(), local_user: None, is_known: Arc::default() };
        let (acceptor, log) = (greeting.acceptor(), log.clone());
        guests.welcome(peer.clone(), router.clone(), |router| async move {
            attend(acceptor.accept(stream), router, &peer, &log, PATIENCE).await;
        });
    }
}

/// Serves one connection from its handshake on, and notes a stranger who keeps silent.
async fn attend(
    handshake: impl Future<Output = std::io::Result<impl AsyncRead + AsyncWrite + Unpin + Send + 'static>>,
    router: Router,
    peer: &Peer,
    log: &Log,
    patience: Duration,
) {
    // A client that breaks off or speaks no TLS is its own problem.
    let is_slow = match tokio::time::timeout(patience, handshake).await {
        Ok(Ok(stream)) => connection(stream, router, patience).await.is_err_and(|error| error.is_timeout()),
        Ok(Err(_)) => false,
        Err(_) => true,
    };
    // Browsers of people who have logged in keep idle connections; that is no news.
    if is_slow && !peer.is_known.load(Ordering::Relaxed) {
        log.info(&format!(
            "connection from {}: no request within {} s, closed",
            peer.address,
            patience.as_secs()
        ));
    }
}

/// Opens the socket for programs of this host: root, the cluster's user and its group may use it.
///
/// # Errors
/// When the path cannot be used.
pub fn listen_locally(path: &Path) -> std::io::Result<UnixListener> {
    // One of an earlier life answers nobody.
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let listener = UnixListener::bind(path)?;
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o660))?;
    // Without the group it is root's alone.
    std::os::unix::fs::chown(path, None, sys::accounts::group_id("haclient"))?;
    Ok(listener)
}

/// Serves programs of this host for ever. They need no TLS and no token.
pub async fn serve_locally(listener: UnixListener, router: Router, guests: Shared) {
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        let id = stream.peer_cred().map(|peer| peer.uid()).ok();
        let name = match id {
            Some(0) => Some(SUPERUSER.to_string()),
            id => id.and_then(sys::accounts::user_name),
        };
        let address = IpAddr::from(Ipv4Addr::LOCALHOST);
        let peer = Peer { address, local_user: name, is_known: Arc::default() };
        guests.welcome(peer, router.clone(), |router| async move {
            // A connection that ends badly is its own problem.
            let _ = connection(stream, router, PATIENCE).await;
        });
    }
}

/// The guests of all ports.
#[derive(Clone, Default)]
pub struct Shared(Arc<Mutex<Guests>>);

impl Shared {
    fn welcome<F: Future<Output = ()> + Send + 'static>(
        &self,
        peer: Peer,
        router: Router,
        work: impl FnOnce(Router) -> F,
    ) {
        let Ok(mut guests) = self.0.lock() else { return };
        if guests.table.len() >= MAX_CONNECTIONS && !guests.make_room() {
            return;
        }
        let id = guests.next;
        guests.next += 1;
        let (all, work) = (self.clone(), work(router.layer(Extension(peer.clone()))));
        let task = tokio::spawn(async move {
            work.await;
            if let Ok(mut guests) = all.0.lock() {
                guests.table.remove(&id);
            }
        });
        // The task cannot have ended yet: there is one thread, and it is here.
        guests.table.insert(id, Guest { peer, task: task.abort_handle() });
    }
}

async fn connection(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    router: Router,
    patience: Duration,
) -> hyper::Result<()> {
    let service = TowerToHyperService::new(router);
    let mut builder = http1::Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(patience);
    builder.serve_connection(TokioIo::new(stream), service).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(flavor = "current_thread")]
    async fn strangers_who_keep_silent_stand_in_the_log() {
        let path = std::env::temp_dir().join(format!("relevo-pcsd-silent-{}", std::process::id()));
        let log = Log::open(&path, false);
        // The first is known, the second goes away, the third never shakes hands, the fourth asks nothing afterwards.
        for last in 1..=4 {
            let address = IpAddr::from([127, 0, 0, last]);
            let peer = Peer { address, local_user: None, is_known: Arc::new((last == 1).into()) };
            let (stream, _other_end) = tokio::io::duplex(64);
            let handshake = async move {
                match last {
                    2 => Err(std::io::ErrorKind::UnexpectedEof.into()),
                    3 => std::future::pending().await,
                    _ => Ok(stream),
                }
            };
            attend(handshake, Router::new(), &peer, &log, Duration::from_millis(10)).await;
        }
        let text = (0..500)
            .find_map(|_| {
                std::thread::sleep(Duration::from_millis(10));
                std::fs::read_to_string(&path).ok().filter(|text| text.contains("127.0.0.4"))
            })
            .unwrap();
        std::fs::remove_file(&path).unwrap();
        assert_eq!(text.lines().count(), 2, "{text}");
        assert!(text.contains("connection from 127.0.0.3: no request within"), "{text}");
    }

    #[tokio::test(flavor = "current_thread")]
    async fn the_crowds_oldest_stranger_gives_way() {
        let mut guests = Guests::default();
        let mut add = |id: u64, last: u8, known: bool| {
            let task = tokio::spawn(std::future::pending::<()>()).abort_handle();
            let address = IpAddr::from([127, 0, 0, last]);
            let peer = Peer { address, local_user: None, is_known: Arc::new(known.into()) };
            guests.table.insert(id, Guest { peer, task });
        };
        add(0, 1, true);
        add(1, 2, false);
        add(2, 3, false);
        add(3, 3, false);
        assert!(guests.make_room());
        assert!(!guests.table.contains_key(&2), "of two connections of one host the older one");
        assert!(guests.make_room() && guests.make_room());
        assert_eq!(guests.table.keys().collect::<Vec<_>>(), [&0], "who is known stays");
        assert!(!guests.make_room());
    }
}

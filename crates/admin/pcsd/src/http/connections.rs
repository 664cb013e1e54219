//! Accepts connections, with TLS, timeouts and a limit that favours authenticated users.

use std::collections::HashMap;
use std::hash::Hash;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use axum::{Extension, Router};
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, UnixListener};
use tokio::task::AbortHandle;

use crate::auth::access::SUPERUSER;
use crate::http::certificate::TlsConfig;
use crate::http::redirect;
use crate::log::Log;

/// The maximum number of open connections.
const MAX_CONNECTIONS: usize = 256;
/// When all connections are taken, a user with more than this many loses one before anybody else does.
const FAIR_SHARE: usize = MAX_CONNECTIONS / 4;
/// The minimum time between two warnings that all connections are taken.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);
/// The length of the kernel's accept queue.
const BACKLOG: u32 = 1_024;
/// The timeout for the TLS handshake and for the headers of a request.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

/// The client of a connection.
#[derive(Debug, Clone)]
pub struct Peer {
    pub address: IpAddr,
    /// On the local socket, the client's user according to the kernel.
    pub local_user: Option<String>,
    /// The privilege of the route that the request has taken.
    pub privilege: Option<privileges::Privilege>,
    /// The first user who authenticated on this connection.
    user: Arc<OnceLock<String>>,
}

impl Peer {
    /// Marks the connection as authenticated.
    pub fn set_authenticated(&self, user: &str) {
        self.user.get_or_init(|| user.to_string());
    }
}

struct Entry {
    peer: Peer,
    task: AbortHandle,
}

/// The open connections. Neither half-sent requests nor one user's streams can lock the others out.
#[derive(Default)]
struct Table {
    table: HashMap<u64, Entry>,
    next: u64,
    warned: Option<Instant>,
}

impl Table {
    /// The size and the oldest connection of the largest group of connections with the same key.
    fn largest_group<K: Eq + Hash>(&self, key: impl Fn(&Peer) -> Option<K>) -> Option<(usize, u64)> {
        let mut groups: HashMap<K, (usize, u64)> = HashMap::new();
        for (key, id) in self.table.iter().filter_map(|(id, guest)| Some((key(&guest.peer)?, *id))) {
            let group = groups.entry(key).or_insert((0, id));
            *group = (group.0 + 1, group.1.min(id));
        }
        groups.into_values().max_by_key(|(count, _)| *count)
    }

    /// Closes a connection and returns its peer: one of a user above [`FAIR_SHARE`], else an unauthenticated one, else
    /// one of the user who has most. Those of the superuser, which include the other nodes, stay open.
    fn make_room(&mut self) -> Option<Peer> {
        let user = self.largest_group(|peer| peer.user.get().filter(|user| *user != SUPERUSER).cloned());
        let stranger = self.largest_group(|peer| peer.user.get().is_none().then_some(peer.address));
        let (_, oldest) = user.filter(|(count, _)| *count > FAIR_SHARE).or(stranger).or(user)?;
        let guest = self.table.remove(&oldest)?;
        guest.task.abort();
        Some(guest.peer)
    }

    fn warn(&mut self, log: &Log, closed: Option<&Peer>) {
        if self.warned.is_some_and(|at| at.elapsed() < WARNING_INTERVAL) {
            return;
        }
        self.warned = Some(Instant::now());
        let result = match closed.map(|peer| (peer.user.get(), peer.address)) {
            Some((Some(user), address)) => {
                format!("closing the oldest connection of '{user}' from {address}")
            }
            Some((None, address)) => format!("closing an unauthenticated one from {address}"),
            None => "refusing new ones".to_string(),
        };
        log.warning(&format!("All {MAX_CONNECTIONS} connections are in use; {result}"));
    }
}

/// Listens on each address, or on all addresses if none is given.
///
/// # Errors
/// The address that cannot be used, and the reason.
pub async fn listen(addresses: &[String], port: u16) -> Result<Vec<TcpListener>, (String, std::io::Error)> {
    if addresses.is_empty() {
        // One socket serves both address families. Where IPv6 is disabled, IPv4 is enough.
        let both = bind(SocketAddr::from((Ipv6Addr::UNSPECIFIED, port)), false);
        let one = both.or_else(|_| bind(SocketAddr::from((Ipv4Addr::UNSPECIFIED, port)), false));
        return one.map(|listener| vec![listener]).map_err(|error| (format!("port {port}"), error));
    }
    let mut listeners = Vec::new();
    for name in addresses {
        let fault = |error| (format!("{name} port {port}"), error);
        let found = tokio::net::lookup_host((name.as_str(), port)).await.map_err(fault)?;
        for address in found {
            // With several addresses, the IPv6 wildcard must not claim the IPv4 addresses.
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

/// Serves the connections of one listener. Never returns.
pub async fn serve(listener: TcpListener, tls: TlsConfig, router: Router, connections: Shared, log: Log) {
    loop {
        let Ok((stream, address)) = listener.accept().await else {
            // Out of file descriptors: wait for other connections to close.
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        // Otherwise the end of a response may wait 40 ms for the client's acknowledgement. A failure only costs speed.
        let _ = stream.set_nodelay(true);
        let peer = Peer {
            address: address.ip().to_canonical(),
            local_user: None,
            privilege: None,
            user: Arc::default(),
        };
        let (acceptor, log) = (tls.acceptor(), log.clone());
        connections.welcome(peer.clone(), router.clone(), |router| async move {
            let mut first = [0];
            match tokio::time::timeout(REQUEST_TIMEOUT, stream.peek(&mut first)).await {
                Err(_) => log_silence(&peer, &log, REQUEST_TIMEOUT),
                Ok(Ok(1)) if first != [redirect::TLS_HANDSHAKE] => {
                    serve_connection(async { Ok(stream) }, redirect::router(), &peer, &log, REQUEST_TIMEOUT)
                        .await;
                }
                Ok(_) => {
                    serve_connection(acceptor.accept(stream), router, &peer, &log, REQUEST_TIMEOUT).await
                }
            }
        });
    }
}

/// Serves one connection, and logs an unauthenticated client that times out.
async fn serve_connection(
    handshake: impl Future<Output = std::io::Result<impl AsyncRead + AsyncWrite + Unpin + Send + 'static>>,
    router: Router,
    peer: &Peer,
    log: &Log,
    wait_timeout: Duration,
) {
    // A client that disconnects or does not speak TLS is not logged.
    let is_slow = match tokio::time::timeout(wait_timeout, handshake).await {
        Ok(Ok(stream)) => {
            connection(stream, router, wait_timeout).await.is_err_and(|error| error.is_timeout())
        }
        Ok(Err(_)) => false,
        Err(_) => true,
    };
    // The browsers of logged-in users keep idle connections, which is normal.
    if is_slow && peer.user.get().is_none() {
        log_silence(peer, log, wait_timeout);
    }
}

fn log_silence(peer: &Peer, log: &Log, waited: Duration) {
    log.info(&format!("connection from {}: no request within {} s, closed", peer.address, waited.as_secs()));
}

/// Opens the local socket, which root and the cluster's user and group may use.
///
/// # Errors
/// If the path cannot be used.
pub fn listen_locally(path: &Path) -> std::io::Result<UnixListener> {
    // Remove a stale socket from an earlier run.
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let listener = UnixListener::bind(path)?;
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o660))?;
    // If the group does not exist, only root can use the socket. Another owner may not change its group.
    if std::os::unix::fs::MetadataExt::uid(&path.metadata()?) == 0 {
        std::os::unix::fs::chown(path, None, sys::accounts::group_id("haclient"))?;
    }
    Ok(listener)
}

/// Serves local clients, which need neither TLS nor a token. Never returns.
pub async fn serve_locally(listener: UnixListener, router: Router, connections: Shared) {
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
        let peer = Peer { address, local_user: name, privilege: None, user: Arc::default() };
        connections.welcome(peer, router.clone(), |router| async move {
            // A connection error affects only that client.
            let _ = connection(stream, router, REQUEST_TIMEOUT).await;
        });
    }
}

/// The open connections of all listeners.
#[derive(Clone)]
pub struct Shared {
    connections: Arc<Mutex<Table>>,
    log: Log,
}

impl Shared {
    pub fn new(log: Log) -> Shared {
        Shared { connections: Arc::default(), log }
    }

    fn welcome<F: Future<Output = ()> + Send + 'static>(
        &self,
        peer: Peer,
        router: Router,
        work: impl FnOnce(Router) -> F,
    ) {
        let Ok(mut connections) = self.connections.lock() else { return };
        if connections.table.len() >= MAX_CONNECTIONS {
            let closed = connections.make_room();
            connections.warn(&self.log, closed.as_ref());
            if closed.is_none() {
                return;
            }
        }
        let id = connections.next;
        connections.next += 1;
        let (all, work) = (self.clone(), work(router.layer(Extension(peer.clone()))));
        let task = tokio::spawn(async move {
            work.await;
            if let Ok(mut connections) = all.connections.lock() {
                connections.table.remove(&id);
            }
        });
        // The task cannot have finished yet, because the runtime has only this thread.
        connections.table.insert(id, Entry { peer, task: task.abort_handle() });
    }
}

async fn connection(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    router: Router,
    wait_timeout: Duration,
) -> hyper::Result<()> {
    let service = TowerToHyperService::new(router);
    let mut builder = http1::Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(wait_timeout);
    builder.serve_connection(TokioIo::new(stream), service).await
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peer(last: u8, user: Option<&str>) -> Peer {
        let peer = Peer {
            address: IpAddr::from([127, 0, 0, last]),
            local_user: None,
            privilege: None,
            user: Arc::default(),
        };
        user.inspect(|user| peer.set_authenticated(user));
        peer
    }

    fn connections(peers: impl IntoIterator<Item = Peer>) -> Table {
        let guest = |peer| Entry { peer, task: tokio::spawn(std::future::pending::<()>()).abort_handle() };
        Table { table: (0..).zip(peers.into_iter().map(guest)).collect(), ..Table::default() }
    }

    #[tokio::test(flavor = "current_thread")]
    async fn idle_unauthenticated_clients_are_logged() {
        let scratch = tempfile::tempdir().unwrap();
        let path = scratch.path().join("pcsd-silent");
        let log = Log::open(&path, false);
        // The first client authenticates, the second disconnects, the third never starts the handshake, and the fourth sends
        // no request.
        for last in 1..=4 {
            let peer = peer(last, (last == 1).then_some("alice"));
            let (stream, _other_end) = tokio::io::duplex(64);
            let handshake = async move {
                match last {
                    2 => Err(std::io::ErrorKind::UnexpectedEof.into()),
                    3 => std::future::pending().await,
                    _ => Ok(stream),
                }
            };
            serve_connection(handshake, Router::new(), &peer, &log, Duration::from_millis(10)).await;
        }
        let text = (0..500)
            .find_map(|_| {
                std::thread::sleep(Duration::from_millis(10));
                std::fs::read_to_string(&path).ok().filter(|text| text.contains("127.0.0.4"))
            })
            .unwrap();
        assert_eq!(text.lines().count(), 2, "{text}");
        assert!(text.contains("connection from 127.0.0.3: no request within"), "{text}");
    }

    #[tokio::test(flavor = "current_thread")]
    async fn the_oldest_unauthenticated_connection_of_the_busiest_address_is_closed() {
        let mut connections =
            connections([peer(1, Some(SUPERUSER)), peer(2, None), peer(3, None), peer(3, None)]);
        assert!(connections.make_room().is_some());
        assert!(!connections.table.contains_key(&2), "of two connections of one host the older one");
        assert!(connections.make_room().is_some() && connections.make_room().is_some());
        assert_eq!(connections.table.keys().collect::<Vec<_>>(), [&0], "the superuser stays");
        assert!(connections.make_room().is_none());
    }

    #[tokio::test(flavor = "current_thread")]
    async fn a_user_with_too_many_connections_loses_one_first() {
        let others = [peer(1, Some(SUPERUSER)), peer(2, None), peer(3, Some("bob"))];
        let mut connections =
            connections(others.into_iter().chain((0..=FAIR_SHARE).map(|_| peer(4, Some("alice")))));
        let closed = [(); 3].map(|()| connections.make_room().unwrap().user.get().cloned());
        assert_eq!(closed, [Some("alice".to_string()), None, Some("alice".to_string())]);
    }
}

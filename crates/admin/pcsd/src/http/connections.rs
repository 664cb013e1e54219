//! Who is connected: TLS, time limits, and a place for everybody who can say who they are.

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
use crate::log::Log;

/// Connections at once.
const MAX_CONNECTIONS: usize = 256;
/// When all connections are taken, a user with more than this many loses one before anybody else does.
const FAIR_SHARE: usize = MAX_CONNECTIONS / 4;
/// Least time between two warnings that all connections are taken.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);
/// Calls of the kernel's queue for connections that nobody has taken yet.
const BACKLOG: u32 = 1_024;
/// A peer that sends nothing for so long during its handshake or headers is dropped.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

/// The other end of a connection, as requests see it.
#[derive(Debug, Clone)]
pub struct Peer {
    pub address: IpAddr,
    /// Who it is, for a program of this host: the kernel says so.
    pub local_user: Option<String>,
    /// The first user who authenticated on this connection.
    user: Arc<OnceLock<String>>,
}

impl Peer {
    /// Somebody has shown who they are: the connection is no stranger's any more.
    pub fn introduce(&self, user: &str) {
        self.user.get_or_init(|| user.to_string());
    }
}

struct Guest {
    peer: Peer,
    task: AbortHandle,
}

/// The open connections. Neither half-sent requests nor one user's streams can lock the others out.
#[derive(Default)]
struct Guests {
    table: HashMap<u64, Guest>,
    next: u64,
    warned: Option<Instant>,
}

impl Guests {
    /// Of the largest group of connections with one key: its size and its oldest connection.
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
            Some((Some(user), address)) => format!("closing the oldest of '{user}' from {address}"),
            Some((None, address)) => format!("closing an unauthenticated one from {address}"),
            None => "refusing new ones".to_string(),
        };
        log.warning(&format!("All {MAX_CONNECTIONS} connections are in use; {result}"));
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
pub async fn serve(listener: TcpListener, tls: TlsConfig, router: Router, guests: Shared, log: Log) {
    loop {
        let Ok((stream, address)) = listener.accept().await else {
            // Out of descriptors: wait until others have ended.
            tokio::time::sleep(Duration::from_millis(50)).await;
            continue;
        };
        // Otherwise the end of an answer may wait 40 ms for the client's acknowledgement. Without it things are only slower.
        let _ = stream.set_nodelay(true);
        let peer = Peer { address: address.ip().to_canonical(), local_user: None, user: Arc::default() };
        let (acceptor, log) = (tls.acceptor(), log.clone());
        guests.welcome(peer.clone(), router.clone(), |router| async move {
            attend(acceptor.accept(stream), router, &peer, &log, REQUEST_TIMEOUT).await;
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
    if is_slow && peer.user.get().is_none() {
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
        let peer = Peer { address, local_user: name, user: Arc::default() };
        guests.welcome(peer, router.clone(), |router| async move {
            // A connection that ends badly is its own problem.
            let _ = connection(stream, router, REQUEST_TIMEOUT).await;
        });
    }
}

/// The guests of all ports.
#[derive(Clone)]
pub struct Shared {
    guests: Arc<Mutex<Guests>>,
    log: Log,
}

impl Shared {
    pub fn new(log: Log) -> Shared {
        Shared { guests: Arc::default(), log }
    }

    fn welcome<F: Future<Output = ()> + Send + 'static>(
        &self,
        peer: Peer,
        router: Router,
        work: impl FnOnce(Router) -> F,
    ) {
        let Ok(mut guests) = self.guests.lock() else { return };
        if guests.table.len() >= MAX_CONNECTIONS {
            let closed = guests.make_room();
            guests.warn(&self.log, closed.as_ref());
            if closed.is_none() {
                return;
            }
        }
        let id = guests.next;
        guests.next += 1;
        let (all, work) = (self.clone(), work(router.layer(Extension(peer.clone()))));
        let task = tokio::spawn(async move {
            work.await;
            if let Ok(mut guests) = all.guests.lock() {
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

    fn peer(last: u8, user: Option<&str>) -> Peer {
        let peer = Peer { address: IpAddr::from([127, 0, 0, last]), local_user: None, user: Arc::default() };
        user.inspect(|user| peer.introduce(user));
        peer
    }

    fn guests(peers: impl IntoIterator<Item = Peer>) -> Guests {
        let guest = |peer| Guest { peer, task: tokio::spawn(std::future::pending::<()>()).abort_handle() };
        Guests { table: (0..).zip(peers.into_iter().map(guest)).collect(), ..Guests::default() }
    }

    #[tokio::test(flavor = "current_thread")]
    async fn strangers_who_keep_silent_stand_in_the_log() {
        let path = std::env::temp_dir().join(format!("relevo-pcsd-silent-{}", std::process::id()));
        let log = Log::open(&path, false);
        // The first is known, the second goes away, the third never shakes hands, the fourth asks nothing afterwards.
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
        let mut guests = guests([peer(1, Some(SUPERUSER)), peer(2, None), peer(3, None), peer(3, None)]);
        assert!(guests.make_room().is_some());
        assert!(!guests.table.contains_key(&2), "of two connections of one host the older one");
        assert!(guests.make_room().is_some() && guests.make_room().is_some());
        assert_eq!(guests.table.keys().collect::<Vec<_>>(), [&0], "the superuser stays");
        assert!(guests.make_room().is_none());
    }

    #[tokio::test(flavor = "current_thread")]
    async fn a_user_with_too_many_connections_gives_way_first() {
        let others = [peer(1, Some(SUPERUSER)), peer(2, None), peer(3, Some("bob"))];
        let mut guests = guests(others.into_iter().chain((0..=FAIR_SHARE).map(|_| peer(4, Some("alice")))));
        let closed = [(); 3].map(|()| guests.make_room().unwrap().user.get().cloned());
        assert_eq!(closed, [Some("alice".to_string()), None, Some("alice".to_string())]);
    }
}

//! Zero-copy buffers for large CPG messages (`cpg_zcb_alloc` and related calls). Each is a shared file with a header that
//! the daemon writes, followed by a complete request.

use std::collections::BTreeMap;
use std::fs::File;

use bytes::Bytes;
use corosync_core::{Client, Service};
use sys::shm::SharedMap;

/// The path prefix of the files that clients create.
const PATH: &str = "/dev/shm/corosync_zerocopy-";
const PATH_AT: usize = 24;
/// The offsets of the buffer's id and of the request.
const NUMBER_AT: usize = 8;
const REQUEST_AT: usize = 16;
const REQUEST_MAX: usize = 1024 * 1024;
/// For all clients together. The other mappings are left for IPC connections.
const BUFFERS_MAX: usize = sys::shm::MAX_MAPPINGS / 2;

const ALLOCATE: u32 = 9;
const FREE: u32 = 10;
const SEND: u32 = 11;

/// The buffers of all clients, by the id that the daemon assigned.
#[derive(Debug, Default)]
pub(super) struct Buffers {
    files: BTreeMap<(Client, u64), SharedMap>,
    last: u64,
}

impl Buffers {
    /// Handles a zero-copy request. A request to send a buffer is replaced by the request in that buffer. A refused
    /// allocation loses its path, which makes the service answer with an error.
    pub(super) fn resolve(&mut self, client: Client, request: Bytes) -> Bytes {
        let id = request.first_chunk().map(|id| u32::from_ne_bytes(*id));
        match id.filter(|_| client.service == Service::Cpg) {
            Some(ALLOCATE) if self.allocate(client, &request).is_none() => {
                return request.slice(..PATH_AT.min(request.len()));
            }
            Some(FREE) => drop(number(&request, 24).and_then(|number| self.files.remove(&(client, number)))),
            Some(SEND) => {
                let file = number(&request, 16).and_then(|number| self.files.get(&(client, number)));
                return file.and_then(read_request).unwrap_or(request);
            }
            _ => {}
        }
        request
    }

    /// Releases the buffers of a disconnected client.
    pub(super) fn forget(&mut self, client: Client) {
        self.files.retain(|(owner, _), _| *owner != client);
    }

    /// Maps a client's file, and gives it an id. A mapping needs no descriptor, of which the daemon has few.
    fn allocate(&mut self, client: Client, request: &[u8]) -> Option<()> {
        let path = request.get(PATH_AT..)?.split(|byte| *byte == 0).next()?;
        let path = std::str::from_utf8(path).ok()?;
        if !path.strip_prefix(PATH)?.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
            return None;
        }
        let file = sys::shm::open_shared(path);
        // The client has mapped the file and never removes it, even if the buffer is refused.
        let _ = std::fs::remove_file(path);
        let file = File::from(file.ok().filter(|_| self.files.len() < BUFFERS_MAX)?);
        let length = usize::try_from(file.metadata().ok()?.len()).ok()?.min(REQUEST_AT + REQUEST_MAX);
        let buffer = SharedMap::new(&file, length).ok()?;
        self.last += 1;
        buffer.write(NUMBER_AT, &self.last.to_ne_bytes()).ok()?;
        self.files.insert((client, self.last), buffer);
        Some(())
    }
}

fn number(request: &[u8], at: usize) -> Option<u64> {
    request.get(at..)?.first_chunk().map(|bytes| u64::from_ne_bytes(*bytes))
}

/// Reads the request in a buffer, marked as a zero-copy send.
fn read_request(buffer: &SharedMap) -> Option<Bytes> {
    let mut head = [0; 16];
    buffer.read(REQUEST_AT, &mut head).ok()?;
    let len = u32::from_ne_bytes(*head.get(8..)?.first_chunk()?);
    let len = usize::try_from(len).ok().filter(|len| (head.len()..=REQUEST_MAX).contains(len))?;
    let mut request = buffer.read_vec(REQUEST_AT, len).ok()?;
    request.get_mut(..4)?.copy_from_slice(&SEND.to_ne_bytes());
    Some(request.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_buffer_leaves_no_file() {
        let (mut buffers, client) = (Buffers::default(), Client { service: Service::Cpg, conn: 1 });
        let path = format!("{PATH}test{}", std::process::id());
        let mut request = vec![0; PATH_AT];
        request[..4].copy_from_slice(&ALLOCATE.to_ne_bytes());
        request.extend(path.bytes().chain([0]));
        for count in 0..=BUFFERS_MAX {
            File::create(&path).and_then(|file| file.set_len(64)).expect("shared memory");
            let is_accepted = buffers.resolve(client, request.clone().into()) == request;
            assert_eq!(is_accepted, count < BUFFERS_MAX);
            assert!(!std::path::Path::new(&path).exists());
        }
    }
}

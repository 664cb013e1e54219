//! Zero-copy buffers for large CPG messages (`cpg_zcb_alloc` and related calls). Each is a shared file with a header that
//! the daemon writes, followed by a complete request.

use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::FileExt as _;

use bytes::Bytes;
use corosync_core::{Client, Service};

/// The path prefix of the files that clients create.
const PATH: &str = "/dev/shm/corosync_zerocopy-";
const PATH_AT: usize = 24;
/// The offsets of the buffer's id and of the request.
const NUMBER_AT: u64 = 8;
const REQUEST_AT: u64 = 16;
const REQUEST_MAX: usize = 1024 * 1024;
const PER_CLIENT_MAX: usize = 64;

const ALLOCATE: u32 = 9;
const FREE: u32 = 10;
const SEND: u32 = 11;

/// The buffers of all clients, by the id that the daemon assigned.
#[derive(Debug, Default)]
pub(super) struct Buffers {
    files: BTreeMap<(Client, u64), File>,
    last: u64,
}

impl Buffers {
    /// Handles a zero-copy request. A request to send a buffer is replaced by the request in that buffer.
    pub(super) fn resolve(&mut self, client: Client, request: Bytes) -> Bytes {
        let id = request.first_chunk().map(|id| u32::from_ne_bytes(*id));
        match id.filter(|_| client.service == Service::Cpg) {
            Some(ALLOCATE) => {
                self.allocate(client, &request);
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

    /// An unusable buffer gets no id; the client gets the error when it tries to send.
    fn allocate(&mut self, client: Client, request: &[u8]) -> Option<()> {
        let path = request.get(PATH_AT..)?.split(|byte| *byte == 0).next()?;
        let path = std::str::from_utf8(path).ok()?;
        let is_plain = path.strip_prefix(PATH)?.bytes().all(|byte| byte.is_ascii_alphanumeric());
        let has_room = self.files.keys().filter(|(owner, _)| *owner == client).count() < PER_CLIENT_MAX;
        if !is_plain || !has_room {
            return None;
        }
        let file = File::from(sys::shm::open_shared(path).ok()?);
        // Both sides have the file open, so its name is no longer needed.
        let _ = std::fs::remove_file(path);
        self.last += 1;
        file.write_all_at(&self.last.to_ne_bytes(), NUMBER_AT).ok()?;
        self.files.insert((client, self.last), file);
        Some(())
    }
}

fn number(request: &[u8], at: usize) -> Option<u64> {
    request.get(at..)?.first_chunk().map(|bytes| u64::from_ne_bytes(*bytes))
}

/// Reads the request in a buffer, marked as a zero-copy send.
fn read_request(file: &File) -> Option<Bytes> {
    let mut head = [0; 16];
    file.read_exact_at(&mut head, REQUEST_AT).ok()?;
    let len = u32::from_ne_bytes(*head.get(8..)?.first_chunk()?);
    let len = usize::try_from(len).ok().filter(|len| (head.len()..=REQUEST_MAX).contains(len))?;
    let mut request = vec![0; len];
    file.read_exact_at(&mut request, REQUEST_AT).ok()?;
    request.get_mut(..4)?.copy_from_slice(&SEND.to_ne_bytes());
    Some(request.into())
}

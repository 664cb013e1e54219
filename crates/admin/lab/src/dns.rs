//! The lab's name server, for example.com and its reverse zone.

use crate::layout::{DOMAIN, Plan, VIRTUAL_IP};
use simple_dns::rdata::{NS, PTR, RData, SOA};
use simple_dns::{CLASS, Name, OPCODE, Packet, PacketFlag, QCLASS, RCODE, ResourceRecord};
use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream, UdpSocket};
use std::sync::Arc;
use std::time::Duration;

const PORT: u16 = 53;
const TTL_S: u32 = 60;
const SERIAL: u32 = 1;
/// Maximum size of a query.
const MAX_QUERY_BYTES: usize = 4096;
/// Maximum size of a UDP response unless a larger one is negotiated.
const MAX_DATAGRAM_BYTES: usize = 512;
const TCP_TIMEOUT: Duration = Duration::from_secs(5);

const REVERSE_ZONE: &str = "31.172.in-addr.arpa";

/// The forward and reverse records.
#[derive(Debug)]
struct Zone {
    records: Vec<(String, RData<'static>)>,
}

fn name(text: &str) -> Name<'static> {
    Name::new_unchecked(text).into_owned()
}

fn start_of_authority() -> SOA<'static> {
    let [mname, rname] = ["dns", "hostmaster"].map(|host| name(&format!("{host}.{DOMAIN}")));
    SOA { mname, rname, serial: SERIAL, refresh: 3600, retry: 600, expire: 86_400, minimum: TTL_S }
}

impl Zone {
    fn new(plan: &Plan) -> Zone {
        let mut records = Vec::new();
        for zone in [DOMAIN, REVERSE_ZONE] {
            records.push((zone.into(), RData::SOA(start_of_authority())));
            records.push((zone.into(), RData::NS(NS(start_of_authority().mname))));
        }
        let hosts = plan.hosts().into_iter().map(|host| (host.full_name(), host.address()));
        for (host, address) in hosts.chain([(format!("www.{DOMAIN}"), VIRTUAL_IP)]) {
            let [_, _, third, fourth] = address.octets();
            records.push((format!("{fourth}.{third}.{REVERSE_ZONE}"), RData::PTR(PTR(name(&host)))));
            records.push((host, RData::A(address.into())));
        }
        Zone { records }
    }

    /// Answers a query; `None` if it is not one.
    fn answer(&self, query: &[u8]) -> Option<Vec<u8>> {
        let query = Packet::parse(query).ok().filter(|query| !query.has_flags(PacketFlag::RESPONSE))?;
        let mut reply = Packet::new_reply(query.id());
        *reply.opcode_mut() = query.opcode();
        if query.has_flags(PacketFlag::RECURSION_DESIRED) {
            reply.set_flags(PacketFlag::RECURSION_DESIRED);
        }
        reply.questions = query.questions;
        *reply.rcode_mut() = self.add_records(&mut reply);
        reply.build_bytes_vec_compressed().ok()
    }

    fn add_records(&self, reply: &mut Packet<'_>) -> RCODE {
        let question = match reply.questions.as_slice() {
            [question] if reply.opcode() == OPCODE::StandardQuery => question.clone(),
            _ => return RCODE::NotImplemented,
        };
        let asked = question.qname.to_string().to_ascii_lowercase();
        let zone = [DOMAIN, REVERSE_ZONE]
            .into_iter()
            .find(|zone| asked == *zone || asked.ends_with(&format!(".{zone}")));
        let Some(zone) = zone.filter(|_| question.qclass == QCLASS::CLASS(CLASS::IN)) else {
            return RCODE::Refused;
        };
        reply.set_flags(PacketFlag::AUTHORITATIVE_ANSWER);
        let mut code = RCODE::NameError;
        for (_, data) in self.records.iter().filter(|(owner, _)| *owner == asked) {
            code = RCODE::NoError;
            let record = ResourceRecord::new(question.qname.clone(), CLASS::IN, TTL_S, data.clone());
            if record.match_qtype(question.qtype) {
                reply.answers.push(record);
            }
        }
        if reply.answers.is_empty() {
            reply.name_servers.push(ResourceRecord::new(
                name(zone),
                CLASS::IN,
                TTL_S,
                RData::SOA(start_of_authority()),
            ));
        }
        code
    }
}

/// Serves until the host shuts down.
pub(crate) fn serve(plan: &Plan) {
    let zone = Arc::new(Zone::new(plan));
    let over_tcp = Arc::clone(&zone);
    std::thread::spawn(move || serve_tcp(&over_tcp));
    let socket = match UdpSocket::bind((Ipv4Addr::UNSPECIFIED, PORT)) {
        Ok(socket) => socket,
        Err(e) => {
            sys::errln!("name server: cannot use port {PORT}: {e}");
            return;
        }
    };
    let mut buffer = [0; MAX_QUERY_BYTES];
    while let Ok((length, from)) = socket.recv_from(&mut buffer) {
        if let Some(reply) = zone.answer(buffer.get(..length).unwrap_or_default())
            && reply.len() <= MAX_DATAGRAM_BYTES
        {
            // The client may have gone away.
            let _ = socket.send_to(&reply, from);
        }
    }
}

fn serve_tcp(zone: &Arc<Zone>) {
    let Ok(listener) = TcpListener::bind((Ipv4Addr::UNSPECIFIED, PORT)) else { return };
    for stream in listener.incoming().flatten() {
        let zone = Arc::clone(zone);
        std::thread::spawn(move || {
            // Errors from a client that disconnects are ignored.
            let _ = answer_stream(&zone, stream);
        });
    }
}

fn answer_stream(zone: &Zone, mut stream: TcpStream) -> std::io::Result<()> {
    stream.set_read_timeout(Some(TCP_TIMEOUT))?;
    let mut length = [0; 2];
    stream.read_exact(&mut length)?;
    let mut query = vec![0; usize::from(u16::from_be_bytes(length)).min(MAX_QUERY_BYTES)];
    stream.read_exact(&mut query)?;
    if let Some(reply) = zone.answer(&query) {
        stream.write_all(&(reply.len() as u16).to_be_bytes())?;
        stream.write_all(&reply)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layout::Stack;
    use proptest::prelude::*;
    use simple_dns::{Question, TYPE};

    fn zone() -> Zone {
        Zone::new(&Plan { nodes: 2, remotes: 0, stack: Stack::Relevo, program: "/x".into(), remoted: None })
    }

    fn ask(host: &str, kind: TYPE) -> Packet<'static> {
        let mut query = Packet::new_query(1);
        query.questions.push(Question::new(name(host), kind.into(), CLASS::IN.into(), false));
        Packet::parse(zone().answer(&query.build_bytes_vec().unwrap()).unwrap().leak()).unwrap()
    }

    #[test]
    fn forward_and_reverse_lookups_agree() {
        let reply = ask("www.example.com.", TYPE::A);
        assert_eq!(reply.answers[0].rdata, RData::A(VIRTUAL_IP.into()));
        assert!(reply.has_flags(PacketFlag::AUTHORITATIVE_ANSWER));
        let reply = ask("12.0.31.172.in-addr.arpa.", TYPE::PTR);
        assert_eq!(reply.answers[0].rdata, RData::PTR(PTR(name("nodo2.example.com"))));
        assert_eq!(ask("NODO1.Example.COM.", TYPE::A).answers.len(), 1);
    }

    #[test]
    fn unknown_names_other_types_and_other_domains() {
        let reply = ask("nobody.example.com.", TYPE::A);
        assert_eq!((reply.rcode(), reply.name_servers.len()), (RCODE::NameError, 1));
        let reply = ask("www.example.com.", TYPE::AAAA);
        assert_eq!((reply.rcode(), reply.answers.len()), (RCODE::NoError, 0));
        assert_eq!(ask("example.org.", TYPE::A).rcode(), RCODE::Refused);
    }

    proptest! {
        #[test]
        fn arbitrary_queries_never_panic(query in proptest::collection::vec(any::<u8>(), 0..100)) {
            let _ = zone().answer(&query);
        }
    }
}

//! Turns ordered packets into events. Fragments are reassembled as late as possible, because the response to one event
//! determines how the next packet is read.

use std::collections::VecDeque;

use bytes::{Buf as _, Bytes};

use crate::RingId;
use crate::event::{Configuration, Delivery, Event, Level};
use crate::log::MessageLog;
use crate::output::Output;
use crate::pack::{Assembler, group_and_body};
use crate::wire::{self, MCAST_HEADER_LEN, Packet};

#[derive(Debug)]
enum Entry {
    Configuration(Configuration),
    Packet(Bytes),
}

#[derive(Debug, Default)]
pub(crate) struct Inbox {
    ordered: VecDeque<Entry>,
    /// Complete messages that the caller has not yet polled.
    ready: VecDeque<Delivery>,
    ordinary: Assembler,
    /// Synchronisation may interrupt a fragmented message, so it has its own buffers.
    synchronisation: Assembler,
    /// The ring whose synchronisation is being read; it lags behind the installed ring.
    synchronising: Option<RingId>,
}

impl Inbox {
    /// Takes the messages up to the log's first gap.
    pub(crate) fn collect(&mut self, log: &mut MessageLog) {
        while let Some(packet) = log.deliver() {
            self.ordered.push_back(Entry::Packet(packet));
        }
    }

    /// Ends a ring in the order of extended virtual synchrony.
    pub(crate) fn change_ring(
        &mut self,
        mut log: MessageLog,
        transitional: Configuration,
        regular: Configuration,
    ) {
        self.collect(&mut log);
        let companions = transitional.members.clone();
        self.ordered.push_back(Entry::Configuration(transitional));

        // A gap is a message of a departed node, on which the later messages of departed nodes may depend.
        for (_, packet) in log.after(log.delivered()) {
            if let Ok((_, Packet::Mcast(mcast))) = wire::decode(packet)
                && companions.contains(&mcast.system_from)
            {
                self.ordered.push_back(Entry::Packet(packet.clone()));
            }
        }
        self.ordered.push_back(Entry::Configuration(regular));
    }

    /// The last packets of a ring may complete its synchronisation after the next ring is installed. The rest of those
    /// packets is ordinary traffic, whose end arrives in the next ring.
    pub(crate) fn end_synchronisation(&mut self, ring: RingId) {
        self.synchronising.take_if(|current| *current == ring);
    }

    #[inline]
    pub(crate) fn poll(&mut self, output: &mut Output) -> Option<Event> {
        loop {
            if let Some(delivery) = self.ready.pop_front() {
                return Some(Event::Delivery(delivery));
            }
            match self.ordered.pop_front()? {
                Entry::Configuration(configuration) => {
                    for node in &configuration.left {
                        self.ordinary.forget(*node);
                        self.synchronisation.forget(*node);
                    }
                    if !configuration.transitional {
                        self.synchronising = Some(configuration.ring);
                    }
                    return Some(Event::Configuration(configuration));
                }
                Entry::Packet(packet) => self.assemble(&packet, output),
            }
        }
    }

    fn assemble(&mut self, packet: &Bytes, output: &mut Output) {
        let Ok((header, Packet::Mcast(_))) = wire::decode(packet) else { return };
        let body = packet.slice(MCAST_HEADER_LEN.min(packet.len())..);
        let assembler =
            if self.synchronising.is_some() { &mut self.synchronisation } else { &mut self.ordinary };
        let messages = match assembler.add(header.nodeid, &body, header.order) {
            Ok(messages) => messages,
            Err(error) => {
                let text = format!(
                    "Message (totempg_mcast) received from node {}: {error}...  Ignoring.",
                    header.nodeid
                );
                output.note(Level::Warning, text);
                return;
            }
        };
        for mut message in messages {
            let Ok((group, body_start)) = group_and_body(&message, header.order) else {
                let text =
                    format!("Message from node {} has a bad group header...  Ignoring.", header.nodeid);
                output.note(Level::Warning, text);
                continue;
            };
            let payload = message.split_off(body_start);
            message.truncate(group.end);
            message.advance(group.start);
            self.ready.push_back(Delivery {
                nodeid: header.nodeid,
                order: header.order,
                group: message,
                payload,
            });
        }
    }
}

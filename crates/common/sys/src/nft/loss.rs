//! Simulates packet loss, by dropping a fraction of an interface's frames.

use super::expressions::{Comparison, REGISTER, Verdict, compare, expression, verdict};
use super::{DELETE_TABLE, HOOK_EGRESS, HOOK_INGRESS, chain, commit, message, new_table, number, rule};
use crate::netlink::{Message, Socket};
use crate::{Errno, Result};

const TABLE: &str = "relevo_lab";
/// Each frame draws a random number below this value.
const SCALE: u32 = 10_000;
const HOST_TO_NETWORK: u32 = 1;
const RANDOM: u32 = 1;

/// Drops a fraction of the frames in both directions on an interface in the calling thread's network namespace. `share` is
/// in hundredths of a percent (0 to 10000); 0 removes the rule. There is one rule per interface.
pub fn set_loss(interface: &str, share: u32) -> Result<()> {
    let mut socket = Socket::open(libc::NETLINK_NETFILTER, 0)?;
    let table = format!("{TABLE}_{interface}");
    match commit(&mut socket, vec![message(DELETE_TABLE, 0, &table)]) {
        Ok(()) | Err(Errno::NOENT) => {}
        Err(e) => return Err(e),
    }
    if share == 0 {
        return Ok(());
    }

    let mut messages = vec![new_table(&table)];
    for (name, hook) in [("in", HOOK_INGRESS), ("out", HOOK_EGRESS)] {
        messages.push(chain(&table, name, hook, interface));
        messages.push(rule(&table, name, |m| drop_at_random(m, share.min(SCALE))));
    }
    commit(&mut socket, messages)
}

fn drop_at_random(m: Message, share: u32) -> Message {
    let m = expression(m, "numgen", |m| number(number(number(m, 1, REGISTER), 2, SCALE), 3, RANDOM));
    let m = expression(m, "byteorder", |m| {
        let m = number(number(number(m, 1, REGISTER), 2, REGISTER), 3, HOST_TO_NETWORK);
        number(number(m, 4, 4), 5, 4)
    });
    let m = compare(m, Comparison::Less, &share.to_be_bytes());
    verdict(m, Verdict::Drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::namespace::{Kinds, unshare};
    use crate::poll::{Interest, wait_one};
    use std::time::Duration;

    fn received(count: u32) -> u32 {
        let receiver = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
        let to = receiver.local_addr().unwrap();
        let sender = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
        let mut got = 0;
        for _ in 0..count {
            sender.send_to(b"x", to).unwrap();
            if wait_one(&receiver, Interest::READ, Some(Duration::ZERO)).unwrap().is_some() {
                receiver.recv(&mut [0; 4]).unwrap();
                got += 1;
            }
        }
        got
    }

    #[test]
    fn a_share_of_frames_is_lost() {
        std::thread::spawn(|| {
            if unshare(Kinds::NET).is_err() {
                test_support::skip!("no right to make a network namespace");
                return;
            }
            let mut rtnl = crate::rtnl::Rtnl::open().unwrap();
            let lo = rtnl.link("lo").unwrap();
            rtnl.set_up(lo.index, true).unwrap();
            assert_eq!(received(1000), 1000);
            set_loss("lo", 3000).unwrap();
            // The loss applies both outbound and inbound: 0.7 × 0.7.
            let share = received(2000);
            assert!((800..1150).contains(&share), "{share}");
            set_loss("lo", 0).unwrap();
            assert_eq!(received(1000), 1000);
        })
        .join()
        .unwrap();
    }
}

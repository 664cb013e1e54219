//! The hash order (T3), which breaks some ties between nodes in the same way as on a DC that runs Pacemaker.

const SLOTS_MIN: usize = 8;
const SLOTS_MAX: usize = 32_768;

/// Puts items, given in the order of their insertion, into the hash order of their keys.
pub(super) fn hash_order<'a, T: Copy>(items: impl IntoIterator<Item = (&'a str, T)>) -> Vec<T> {
    let mut items = items.into_iter();
    let mut slots = Slots::new(SLOTS_MIN);
    for (count, (key, item)) in (1..=SLOTS_MAX).zip(&mut items) {
        slots.insert(hash(key), item);
        if count + count / 16 >= slots.entries.len() && slots.entries.len() < SLOTS_MAX {
            let larger = Slots::new((count * 1333 / 1000 + 1).next_power_of_two());
            for (hash, item) in std::mem::replace(&mut slots, larger).entries.into_iter().flatten() {
                slots.insert(hash, item);
            }
        }
    }
    // Items beyond the largest table keep their order.
    slots.entries.into_iter().flatten().map(|(_, item)| item).chain(items.map(|(_, item)| item)).collect()
}

/// The hash that Pacemaker uses for strings, without the reserved values 0 and 1 (T3.1).
fn hash(key: &str) -> u32 {
    key.bytes()
        .fold(0_u32, |hash, byte| hash.wrapping_mul(31).wrapping_add_signed((byte as i8).into()))
        .max(2)
}

/// An open-addressing table, whose slots define the order (T3.2).
struct Slots<T> {
    entries: Vec<Option<(u32, T)>>,
    prime: usize,
}

impl<T: Copy> Slots<T> {
    fn new(count: usize) -> Slots<T> {
        let is_prime = |number: &usize| (2..=number.isqrt()).all(|divisor| !number.is_multiple_of(divisor));
        Slots { entries: vec![None; count], prime: (2..count).rev().find(is_prime).unwrap_or(1) }
    }

    fn insert(&mut self, hash: u32, item: T) {
        let (mut slot, mut distance) = (hash.wrapping_mul(11) as usize % self.prime, 0);
        // These distances reach every slot, because their number is a power of two.
        while self.entries[slot].is_some() {
            distance += 1;
            slot = (slot + distance) % self.entries.len();
        }
        self.entries[slot] = Some((hash, item));
    }
}

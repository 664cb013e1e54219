//! Hash maps for the scheduler. They are queried for every history entry, so they must be fast. Some are iterated, so the
//! same configuration must always give the same order.

use std::collections::HashMap;

use foldhash::fast::FixedState;

/// A map with a fast, deterministic hash. It is not resistant to crafted collisions, but its keys come from users who can
/// change the configuration and could already do worse.
pub type FastMap<K, V> = HashMap<K, V, FixedState>;

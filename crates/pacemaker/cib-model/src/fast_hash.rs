//! The maps of a decision: they are asked for every history entry, and some are walked through, so the same
//! configuration must always give the same order.

use std::collections::HashMap;

use foldhash::fast::FixedState;

/// A map with a quick hash that has no chance in it. It does not withstand made-up collisions: its keys come from
/// whoever may change the configuration, and may do worse.
pub type FastMap<K, V> = HashMap<K, V, FixedState>;

//! One real member among scripted ones, to test packets that a well-behaved ring would not deliver at that moment. Uses
//! upstream's rules (`announce: false`), which both implementations follow.

mod membership;
mod recovery;
mod stage;
mod token;

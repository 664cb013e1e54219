//! The timeouts of a new cluster, which depend on the platform. They are those of crmsh.

use admin::platform::Platform;
use cib_model::Pairs;

pub(crate) struct Profile {
    pub token_ms: u32,
    pub watchdog_timeout_s: u64,
}

impl Profile {
    /// Cloud providers pause virtual machines for maintenance, so their clusters need longer timeouts.
    pub fn detect() -> Profile {
        let (token_ms, watchdog_timeout_s) = match Platform::detect() {
            Platform::Azure => (30_000, 60),
            Platform::Aws => (30_000, 15),
            Platform::Google => (20_000, 15),
            _ => (5_000, 15),
        };
        Profile { token_ms, watchdog_timeout_s }
    }

    /// The options of the `totem` section.
    pub fn totem(&self) -> Pairs {
        let mut totem = Pairs::default();
        totem.set("token", &self.token_ms.to_string());
        totem.set("token_retransmits_before_loss_const", "10");
        totem
    }
}

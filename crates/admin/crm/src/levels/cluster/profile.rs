//! The timeouts of a new cluster, which depend on the platform. They are those of crmsh.

use std::path::Path;

use cib_model::Pairs;

const DMI: &str = "/sys/class/dmi/id";
/// The asset tag of every virtual machine in Microsoft Azure.
const AZURE_TAG: &str = "7783-7084-3265-9085-8269-3286-77";

pub(crate) struct Profile {
    pub token_ms: u32,
    pub watchdog_timeout_s: u64,
}

impl Profile {
    /// Cloud providers pause virtual machines for maintenance, so their clusters need longer timeouts.
    pub fn detect() -> Profile {
        let read = |name: &str| std::fs::read_to_string(Path::new(DMI).join(name)).unwrap_or_default();
        let vendor = read("sys_vendor") + &read("bios_version");
        let (token_ms, watchdog_timeout_s) = if read("chassis_asset_tag").trim() == AZURE_TAG {
            (30_000, 60)
        } else if vendor.to_ascii_lowercase().contains("amazon") {
            (30_000, 15)
        } else if vendor.contains("Google") {
            (20_000, 15)
        } else {
            (5_000, 15)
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

//! The kind of machine that this host is, according to its firmware.

use std::path::Path;

use serde::{Deserialize, Serialize};

const DMI: &str = "/sys/class/dmi/id";
/// The asset tag of every virtual machine in Microsoft Azure.
const AZURE_TAG: &str = "7783-7084-3265-9085-8269-3286-77";

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Platform {
    #[default]
    Physical,
    Aws,
    Azure,
    Google,
    OpenStack,
    Vmware,
    Kvm,
    VirtualBox,
    Xen,
    #[serde(other)]
    OtherHypervisor,
}

impl Platform {
    pub fn detect() -> Platform {
        let read = |name: &str| std::fs::read_to_string(Path::new(DMI).join(name)).unwrap_or_default();
        let firmware = ["sys_vendor", "product_name", "bios_version", "chassis_asset_tag"].map(read).concat();
        let processors = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
        let boards = std::fs::read_to_string("/proc/device-tree/compatible").unwrap_or_default();
        Platform::of(&firmware, has_hypervisor(&processors, &boards))
    }

    fn of(firmware: &str, is_virtual: bool) -> Platform {
        // Clouds come first, because they also name their hypervisor.
        let marks = [
            (AZURE_TAG, Platform::Azure),
            ("amazon", Platform::Aws),
            ("google", Platform::Google),
            ("openstack", Platform::OpenStack),
            ("vmware", Platform::Vmware),
            ("virtualbox", Platform::VirtualBox),
            ("qemu", Platform::Kvm),
            ("kvm", Platform::Kvm),
            ("hvm domu", Platform::Xen),
            ("virtual machine", Platform::OtherHypervisor),
        ];
        let firmware = firmware.to_ascii_lowercase();
        let unknown = if is_virtual { Platform::OtherHypervisor } else { Platform::Physical };
        marks.into_iter().find(|(mark, _)| firmware.contains(mark)).map_or(unknown, |(_, platform)| platform)
    }

    pub fn is_cloud(self) -> bool {
        matches!(self, Self::Aws | Self::Azure | Self::Google | Self::OpenStack)
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Physical => "physical machine",
            Self::Aws => "Amazon EC2 instance",
            Self::Azure => "Azure virtual machine",
            Self::Google => "Google Compute Engine instance",
            Self::OpenStack => "OpenStack instance",
            Self::Vmware => "VMware virtual machine",
            Self::Kvm => "QEMU/KVM virtual machine",
            Self::VirtualBox => "VirtualBox virtual machine",
            Self::Xen => "Xen virtual machine",
            Self::OtherHypervisor => "virtual machine",
        }
    }

    /// The fence agent for its virtual machines, and the options that the administrator has to supply.
    pub fn fence_agent(self) -> Option<(&'static str, &'static str)> {
        const LOGIN: &str = "ip=HYPERVISOR username=USER identity_file=SSH_KEY";
        Some(match self {
            Self::Aws => ("fence_aws", "region=REGION"),
            Self::Azure => ("fence_azure_arm", "msi=true resourceGroup=GROUP subscriptionId=SUBSCRIPTION"),
            Self::Google => ("fence_gce", "project=PROJECT"),
            Self::OpenStack => ("fence_openstack", "cloud=CLOUD"),
            Self::Vmware => ("fence_vmware_rest", "ip=VCENTER username=USER password=PASSWORD ssl=1"),
            Self::Kvm => ("fence_virsh", LOGIN),
            Self::VirtualBox => ("fence_vbox", LOGIN),
            Self::Xen => ("fence_xenapi", "session_url=URL username=USER password=PASSWORD"),
            Self::Physical | Self::OtherHypervisor => return None,
        })
    }
}

/// Only x86 has a processor flag for this. An arm64 guest that boots without firmware has a virtual board in its device tree.
fn has_hypervisor(processors: &str, boards: &str) -> bool {
    processors.split_whitespace().any(|flag| flag == "hypervisor")
        || boards.split('\0').any(|board| matches!(board, "linux,dummy-virt" | "xen,xenvm"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arm64_guests_are_recognised_without_a_processor_flag() {
        let processors = "Features\t: fp asimd\n";
        assert!(has_hypervisor(processors, "linux,dummy-virt\0"));
        assert!(!has_hypervisor(processors, "raspberrypi,4-model-b\0brcm,bcm2711\0"));
        assert_eq!(
            Platform::of("Microsoft Corporation\nVirtual Machine\n", false),
            Platform::OtherHypervisor
        );
    }

    #[test]
    fn clouds_are_distinguished_from_their_hypervisors() {
        for (firmware, is_virtual, expected) in [
            ("Xen\nHVM domU\n4.2.amazon\n", true, Platform::Aws),
            ("Xen\nHVM domU\n4.17\n", true, Platform::Xen),
            ("QEMU\nStandard PC (Q35 + ICH9, 2009)\n", true, Platform::Kvm),
            (
                "Microsoft Corporation\nVirtual Machine\n7783-7084-3265-9085-8269-3286-77\n",
                true,
                Platform::Azure,
            ),
            ("Microsoft Corporation\nVirtual Machine\n", true, Platform::OtherHypervisor),
            ("Dell Inc.\nPowerEdge R640\n", false, Platform::Physical),
        ] {
            assert_eq!(Platform::of(firmware, is_virtual), expected, "{firmware}");
        }
    }
}

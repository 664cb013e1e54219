//! The directives that have no equivalent option, and why. A trailing `*` matches any rest of a keyword.

use super::Outcome;

const UNNECESSARY: &[(&str, &str)] = &[
    (
        "the nodes communicate through Corosync instead of VRRP",
        "router_id lvs_id virtual_router_id version vrrp_version native_ipv6 vrrp_mcast_group* mcast_src_ip mcast_dst_ip unicast_* \
         track_src_ip check_unicast_src vrrp_check_unicast_src old_unicast_checksum v3_checksum_as_v2 vrrp_strict strict_mode \
         skip_check_adv_addr vrrp_skip_check_adv_addr lower_prio_no_advert vrrp_lower_prio_no_advert higher_prio_send_advert \
         vrrp_higher_prio_send_advert log_unknown_vrids disable_local_igmp vrrp_startup_delay vrrp_delay_after_boot thread_timer_expired \
         timer_expired_backup owner_ignore_adverts vrrp_owner_ignore_adverts",
    ),
    ("Corosync encrypts its traffic with a generated key", "authentication auth_hmac"),
    (
        "Corosync detects a failed node, by default after 2.8 s; --fast shortens that",
        "advert_int down_timer_adverts vrrp_down_timer_adverts",
    ),
    (
        "announcements are always repeated, and refreshed every 10 s",
        "garp_* gna_* vrrp_garp_* vrrp_gna_* vrrp_min_garp",
    ),
    (
        "this is always so",
        "accept promote_secondaries dynamic_interfaces global_tracking sync_group_tracking_weight use_symlink_paths",
    ),
    ("a node is not healthy before its check has passed", "init_fail"),
    ("no firewall rules are needed", "vrrp_iptables vrrp_ipsets nftables*"),
    ("the kernel reports the state of interfaces", "linkbeat_*"),
    (
        "only cluster administrators can set commands; the owners of their files are not checked",
        "enable_script_security",
    ),
    (
        "it only configures smtp_alert; 'relevo notify' sends mail",
        "notification_email* smtp_server smtp_connect_timeout smtp_helo_name no_email_faults no_checker_emails smtp_alert_checker",
    ),
    (
        "it concerns only keepalived's own processes",
        "debug process_name* vrrp_process_name max_auto_priority min_auto_priority_delay vrrp_priority vrrp_no_swap vrrp_rt_priority \
         vrrp_cpu_affinity vrrp_rlimit_* checker_* vrrp_netlink_* process_monitor_* vrrp_rx_bufs_* kernel_rx_buf_size reload_* \
         tmp_config_directory config_save_dir include_check use_pid_dir child_wait_time instance data_use_instance random_seed \
         state_dump_file stats_dump_file json_dump_file state_file_location stats_file_location \
         json_file_location json_version iproute_usr_dir iproute_etc_dir",
    ),
    ("keepalived 2 ignores it", "script_security vrrp_unicast_bind vrrp_unicast_peer no_preempt ha_suspend"),
    ("it has no effect without a virtual_server", "lvs_sync_daemon* lvs_flush* lvs_timeouts"),
    ("it applies only to static addresses", "default_interface"),
    ("it only suppresses a warning of keepalived", "no_virtual_ipaddress"),
    ("it matches no file", "include"),
];

const REFUSED: &[(&str, &str)] = &[
    ("Relevo does not balance load with IPVS", "virtual_server* lvs_* SSL"),
    ("Relevo moves no virtual MAC address or interface", "use_vmac* vmac_* use_ipvlan"),
    ("Relevo does not speak BFD", "bfd_* track_bfd"),
    (
        "Relevo has neither SNMP nor D-Bus; it has metrics and 'relevo notify'",
        "enable_snmp* enable_traps snmp_socket enable_dbus dbus_*",
    ),
    ("move it to the host's network configuration", "static_*"),
    ("replace it with a vrrp_script that reads the file", "track_file vrrp_track_file"),
    ("replace it with notify_master and notify_backup", "virtual_rules notify_* vrrp_notify_*"),
    ("the interface of an address is always tracked", "dont_track_primary"),
    ("write out the lines that it generates", "~SEQ* ~LST*"),
];

const NO_SUPPLEMENTARY_GROUPS: &str = "a command that runs as another user than root gets no supplementary groups; \
    if it needs one, name that group after the user";

pub(super) fn outcome(keyword: &str) -> Outcome {
    if keyword == "set_supplementary_groups" {
        return Outcome::Advice(NO_SUPPLEMENTARY_GROUPS.into());
    }

    let matches = |pattern: &str| {
        pattern.strip_suffix('*').map_or(pattern == keyword, |start| keyword.starts_with(start))
    };
    let reason = |table: &[(&'static str, &str)]| {
        table.iter().find(|(_, patterns)| patterns.split(' ').any(matches)).map(|(reason, _)| *reason)
    };

    match reason(UNNECESSARY) {
        Some(reason) => Outcome::Unnecessary(reason),
        None => Outcome::Refused(
            reason(REFUSED).unwrap_or("it is unknown in this place, or has no equivalent").into(),
        ),
    }
}

# What the Ansible role ha_cluster does not know of Debian: the names of packages and services. docs/how-to/install.md shows a
# playbook with it. The nodes have Relevo's repository already.
__ha_cluster_role_essential_packages: [pcs, openssl, libxml2-utils]
__ha_cluster_fullstack_node_packages: [corosync, pacemaker, pacemaker-cli-utils, resource-agents]
__ha_cluster_fence_agent_packages_default: [fence-agents]
__ha_cluster_cloud_agents_packages: {}
__ha_cluster_qdevice_node_packages: [corosync-qdevice, libnss3-tools]
# The role writes SBD's settings into /etc/sysconfig, and Debian's service reads /etc/default: on each node, before the first run,
#   ln -s default /etc/sysconfig
__ha_cluster_sbd_packages: [sbd]
__ha_cluster_services: [corosync, corosync-qdevice, pacemaker]
# For the host with the server of quorum devices: [corosync-qnetd]
__ha_cluster_qnet_node_packages: []

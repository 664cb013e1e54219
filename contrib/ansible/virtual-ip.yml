# Installs Relevo on Debian hosts, and declares a virtual IP on them. A second run changes nothing.
#
#   ansible-playbook -i contrib/ansible/hosts -e relevo_installer=/PATH/relevo-VERSION-ARCH.run \
#       -e virtual_ip=172.31.0.100 contrib/ansible/virtual-ip.yml
#
# The hosts must admit TCP ports 22 and 2224 and UDP ports 5405 and 5406 from each other. To add, replace or renumber a host,
# change the inventory and run this again. To remove one, also put `--remove-node NAME` in virtual_ip_options.
- name: A virtual IP
  hosts: cluster
  become: true
  any_errors_fatal: true
  gather_subset: [min]
  vars:
    # Further arguments of `relevo vip add`, such as [--check, 'http://localhost/health'].
    virtual_ip_options: []
    first_node: "{{ groups['cluster'][0] }}"
    other_nodes: "{{ groups['cluster'][1:] }}"
    installer_copy: /var/cache/relevo.run

  tasks:
    - name: Choose the address at which the other nodes reach this one
      ansible.builtin.set_fact:
        node_address: "{{ node_address | default(ansible_host) | default(inventory_hostname) }}"

    - name: Copy the installer
      ansible.builtin.copy:
        src: "{{ relevo_installer }}"
        dest: "{{ installer_copy }}"
        mode: "0644"
      register: installer

    - name: Look for an installation
      ansible.builtin.stat:
        path: /usr/sbin/pcsd
        get_checksum: false
      register: installed

    # Without its copy, a failed installation is repeated by the next run. An upgrade does not restart the cluster.
    - name: Install Relevo
      ansible.builtin.shell: sh {{ installer_copy }} || { rm {{ installer_copy }}; exit 1; }
      environment:
        DEBIAN_FRONTEND: noninteractive
      when: installer.changed or not installed.stat.exists

    # The command reaches new hosts over SSH. Root on one node of a cluster controls the others in any case.
    - name: Give root an SSH key on the first node
      ansible.builtin.user:
        name: root
        generate_ssh_key: true
        ssh_key_type: ed25519
      register: root_user
      when: inventory_hostname == first_node

    - name: Create root's SSH directory
      ansible.builtin.file:
        path: /root/.ssh
        state: directory
        mode: "0700"

    - name: Authorize that key on the other nodes
      ansible.builtin.lineinfile:
        path: /root/.ssh/authorized_keys
        regexp: " relevo-vip$"
        line: "restrict {{ hostvars[first_node].root_user.ssh_public_key.split()[:2] | join(' ') }} relevo-vip"
        create: true
        mode: "0600"
      when: inventory_hostname != first_node

    - name: Store the host keys of the other nodes
      ansible.builtin.known_hosts:
        path: /root/.ssh/known_hosts
        name: "{{ hostvars[item].node_address }}"
        key: "{{ hostvars[item].node_address }} ssh-ed25519 {{ hostvars[item].ansible_facts.ssh_host_key_ed25519_public }}"
      loop: "{{ other_nodes }}"
      when: inventory_hostname == first_node

    - name: Declare the virtual IP
      ansible.builtin.command:
        argv: "{{ ['relevo', 'vip', 'add', virtual_ip, '--nodes', nodes, '--yes', '--json'] + virtual_ip_options }}"
      vars:
        nodes: "{{ groups['cluster'] | map('extract', hostvars, 'node_address') | join(',') }}"
      register: declaration
      changed_when: declaration.rc == 0 and (declaration.stdout | from_json).changed
      when: inventory_hostname == first_node

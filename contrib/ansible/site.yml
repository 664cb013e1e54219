# From fresh Debian machines to a cluster with a floating address. Once more, it changes nothing:
#   cargo xtask package
#   ansible-playbook -i contrib/ansible/hosts -e hacluster_password=SECRET contrib/ansible/site.yml
- name: A cluster with a floating address
  hosts: cluster
  become: true
  gather_facts: false
  vars:
    cluster_name: cluster1
    floating_address: 172.31.0.100
    floating_netmask: 16
    # The repository that `cargo xtask package` has made, on the machine that runs this.
    relevo_repository: "{{ playbook_dir }}/../../target/apt"
    first_node: "{{ groups['cluster'][0] }}"
    # NAME addr=ADDRESS for each node, as pcs takes them.
    nodes: >-
      {% for node in groups['cluster'] %}{{ node }} addr={{ hostvars[node].ansible_host | default(node) }} {% endfor %}

  tasks:
    - name: Nodes know each other's names
      ansible.builtin.blockinfile:
        path: /etc/hosts
        block: |
          {% for node in groups['cluster'] if hostvars[node].ansible_host is defined %}
          {{ hostvars[node].ansible_host }} {{ node }} {{ node.split('.')[0] }}
          {% endfor %}

    - name: The repository is on each node
      ansible.builtin.copy:
        src: "{{ relevo_repository }}/"
        dest: /srv/relevo/
        mode: "0644"
        directory_mode: "0755"

    - name: Packages may come from there
      ansible.builtin.copy:
        content: "deb [trusted=yes] file:/srv/relevo ./\n"
        dest: /etc/apt/sources.list.d/relevo.list
        mode: "0644"

    - name: The cluster's packages are installed
      ansible.builtin.apt:
        name: [corosync, pacemaker, pcs]
        update_cache: true

    - name: The user hacluster has its password
      ansible.builtin.user:
        name: hacluster
        password: "{{ hacluster_password | password_hash('sha512', (cluster_name | hash('sha1'))[:16]) }}"
      no_log: true

    - name: The node daemon runs
      ansible.builtin.service:
        name: pcsd
        state: started
        enabled: true

    - name: The nodes trust each other
      ansible.builtin.command:
        cmd: "pcs host auth {{ nodes }} -u hacluster -p {{ hacluster_password | quote }}"
        creates: /var/lib/pcsd/known-hosts
      when: inventory_hostname == first_node
      no_log: true

    - name: The cluster is set up
      ansible.builtin.command:
        cmd: "pcs cluster setup {{ cluster_name }} {{ nodes }}"
        creates: /etc/corosync/corosync.conf
      when: inventory_hostname == first_node

    - name: The cluster runs, also after the next boot
      ansible.builtin.service:
        name: "{{ item }}"
        state: started
        enabled: true
      loop: [corosync, pacemaker]

    - name: The cluster has elected its DC
      ansible.builtin.command: crmadmin --dc_lookup
      register: election
      until: election.rc == 0
      retries: 30
      delay: 2
      changed_when: false
      when: inventory_hostname == first_node

    # This cluster has no fence device. With data on shared disks, add one and remove the line with the properties.
    - name: The floating address is configured
      ansible.builtin.command:
        cmd: relevo apply --yes --json -
        stdin: |
          property stonith-enabled=false no-quorum-policy=ignore
          op_defaults timeout=20s
          primitive CLUSTER_IP ocf:heartbeat:IPaddr2 \
            params ip={{ floating_address }} cidr_netmask={{ floating_netmask }} \
            op monitor interval=60s
          location location-CLUSTER_IP-{{ first_node }}-INFINITY CLUSTER_IP inf: {{ first_node }}
      register: configuration
      changed_when: configuration.rc == 0 and (configuration.stdout | from_json).changed
      when: inventory_hostname == first_node

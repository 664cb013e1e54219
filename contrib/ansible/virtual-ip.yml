# Installs Relevo on Debian hosts, writes /etc/relevo/relevo.toml with a virtual IP, and reloads. A second run changes nothing.
#
#   ansible-playbook -i contrib/ansible/hosts -e relevo_installer=/PATH/relevo-VERSION-ARCH.run \
#       -e virtual_ip=172.31.0.100 contrib/ansible/virtual-ip.yml
#
# The hosts must admit UDP ports 5405 and 5406 from each other. docs/how-to/ansible.md has the variables.
- name: A virtual IP
  hosts: cluster
  become: true
  any_errors_fatal: true
  # A change-over restarts one node at a time, and running nodes must know a new one before it starts.
  strategy: linear
  gather_facts: false
  vars:
    installer_copy: /var/cache/relevo.run
    file_path: /etc/relevo/relevo.toml
    key_path: /etc/relevo/key

    # A default among these variables would override the inventory. `-e NAME=VALUE` gives a list as text.
    given_options: "{{ virtual_ip_options | default([]) }}"
    options: "{{ given_options | from_yaml if given_options is string else given_options }}"
    # Only --gateway needs more than the package relevo.
    needs_agents: "{{ options | map('string') | select('match', '--gateway(=|$)') | list | length > 0 }}"

    own: "{{ surveys[inventory_hostname] }}"
    own_node: "{{ declared.nodes[groups['cluster'].index(inventory_hostname)] }}"
    own_result: "{{ printed.results | selectattr('item', 'eq', inventory_hostname) | selectattr('rc', 'eq', 0) | list }}"
    answering: "{{ groups['cluster'] | select('in', surveys) | list }}"
    running: "{{ surveys | dict2items | selectattr('value.is_running') | map(attribute='key') | list }}"
    running_elsewhere: "{{ running | difference(ansible_play_hosts_all) }}"

  tasks:
    - name: Validate the variables
      ansible.builtin.assert:
        that:
          - relevo_installer is defined and virtual_ip is defined
          - options is sequence and options is not string and options is not mapping
          - relevo_key is undefined or relevo_key | trim | length >= 32
        fail_msg: >-
          Give relevo_installer and virtual_ip. virtual_ip_options is a list, such as [--check, 'http://localhost/'], and
          relevo_key has at least 32 characters.
        quiet: true

    - name: Copy the installer
      ansible.builtin.copy:
        src: "{{ relevo_installer }}"
        dest: "{{ installer_copy }}"
        mode: "0644"
      diff: false
      register: installer

    - name: Look for an installation
      ansible.builtin.stat:
        path: "{{ '/usr/sbin/pacemakerd' if needs_agents else '/usr/sbin/relevo' }}"
        get_checksum: false
      register: installed

    # Without its copy, a failed installation is repeated by the next run. An upgrade does not restart the node.
    - name: Install Relevo
      ansible.builtin.shell: >-
        sh {{ installer_copy }} {{ '' if needs_agents else '--minimal' }} || { rm {{ installer_copy }}; exit 1; }
      environment:
        DEBIAN_FRONTEND: noninteractive
      when: installer.changed or not installed.stat.exists

    - name: Say that the file cannot be predicted
      ansible.builtin.debug:
        msg: Relevo would be installed or upgraded first, so --check cannot predict the file.
      changed_when: true
      register: unpredictable
      when: ansible_check_mode and (installer.changed or not installed.stat.exists)

    - name: End the check of this host
      ansible.builtin.meta: end_host
      when: unpredictable is not skipped

    # This also reads the hosts outside --limit, because they may have the key and further virtual IPs.
    - name: Survey all hosts
      ansible.builtin.shell: |
        set -e
        address={{ hostvars[item].node_address | default(hostvars[item].ansible_host) | default(item) | quote }}
        virtual_ip={{ virtual_ip | regex_replace('[/@].*', '') | quote }}
        encoded() { [ ! -e "$1" ] || base64 -w 0 "$1"; }

        state=none key={{ key_path }}
        [ ! -e {{ file_path }} ] || state=file
        if [ -e /etc/corosync/relevo-run ]; then
            state=file
        elif [ -e /etc/corosync/corosync.conf ]; then
            state=cluster key=/etc/corosync/authkey
        fi
        [ -e $key ] || key=/etc/corosync/authkey
        is_running=false
        ! systemctl --quiet is-active relevo pacemaker || is_running=true

        # If the nodes talk over another network than that of the virtual IP, that one is their second link.
        case $virtual_ip in *:*) family=-6 ;; *) family=-4 ;; esac
        network=$(ip $family -o route show match "$virtual_ip" proto kernel 2>/dev/null | awk '{ print $1; exit }')
        near=$([ -z "$network" ] || ip -o address show to "$network" scope global | awk -F '[ /]+' '{ print $4 }')
        second=$(echo "$near" | grep -vxF "$virtual_ip" | head -n 1)
        ! echo "$near" | grep -qxF "$address" || second=

        printf '{"host_name": "%s", "links": "%s", "state": "%s", "is_running": %s, "key": "%s", "ring_key": "%s"}' \
            "$(uname -n)" "$address${second:++$second}" $state $is_running \
            "$(encoded $key)" "$(encoded /etc/corosync/authkey)"
      delegate_to: "{{ item }}"
      loop: "{{ groups['cluster'] }}"
      register: survey
      check_mode: false
      changed_when: false
      failed_when: item == inventory_hostname and survey.rc != 0
      ignore_unreachable: true
      # Otherwise a host that does not answer would end the play, although that is ignored.
      any_errors_fatal: false
      no_log: true

    - name: Collect the answers
      ansible.builtin.set_fact:
        surveys: "{{ dict(answers | map(attribute='item') | zip(answers | map(attribute='stdout') | map('from_json'))) }}"
      vars:
        answers: "{{ survey.results | selectattr('rc', 'defined') | selectattr('rc', 'eq', 0) | list }}"
      no_log: true

    # A host that is given by its address has its host name, if those names are usable.
    - name: Compose the command that prints the file
      ansible.builtin.set_fact:
        declaration: "{{ ['relevo', 'vip', 'add', virtual_ip, '--nodes', nodes, '--file', '--json'] + options }}"
      vars:
        host_names: "{{ surveys.values() | map(attribute='host_name') | list }}"
        are_usable: "{{ host_names | reject('match', 'localhost') | unique | list | length == host_names | length }}"
        nodes: >-
          {%- for host in groups['cluster'] -%}
            {%- set address = hostvars[host].node_address | default(hostvars[host].ansible_host) | default(host) -%}
            {%- if address is match('[0-9.]+$|.*:') -%}
              {{ surveys[host].host_name if host in surveys and are_usable else host }}=
            {%- endif -%}
            {{ surveys[host].links if host in surveys else address }}{{ '' if loop.last else ',' }}
          {%- endfor -%}
      no_log: true

    # Each host that has a definition amends its own, and the most current one counts.
    - name: Print the file
      ansible.builtin.command:
        argv: "{{ declaration }}"
        expand_argument_vars: "{{ false if ansible_version.full is version('2.16', '>=') else omit }}"
      delegate_to: "{{ item }}"
      loop: "{{ surveys | dict2items | rejectattr('value.state', 'eq', 'none') | map(attribute='key') | list or [inventory_hostname] }}"
      register: printed
      check_mode: false
      changed_when: false
      failed_when: false
      no_log: true

    - name: Report why there is no file
      ansible.builtin.fail:
        msg: >-
          {% for result in printed.results if result.rc != 0 %}{{ result.item }}: {{ result.stderr or result.stdout or result.msg }} {% endfor %}
      vars:
        bases: "{{ printed.results | selectattr('rc', 'eq', 0) | map(attribute='stdout') | map('from_json') | map(attribute='basis') | list }}"
        refusing: "{{ printed.results | rejectattr('rc', 'eq', 0) | map(attribute='item') | intersect(running) }}"
      # A file that is out of date must not stand in for that of a running node, whose changes it would revert.
      when: bases | length == 0 or refusing | length > 0 and bases | intersect(['file-in-force', 'cluster']) | length == 0

    - name: Choose the file
      ansible.builtin.set_fact:
        author: "{{ chosen.item }}"
        declared: "{{ chosen.stdout | from_json }}"
        warnings: "{{ chosen.stderr_lines }}"
      vars:
        results: "{{ printed.results | selectattr('rc', 'eq', 0) | list }}"
        bases: "{{ results | map(attribute='stdout') | map('from_json') | map(attribute='basis') | list }}"
        best: "{{ ['file-in-force', 'cluster', 'file', 'nothing'] | select('in', bases) | first }}"
        chosen: "{{ results[bases.index(best)] }}"
      no_log: true

    - name: Refuse a host of another cluster
      ansible.builtin.fail:
        msg: This host has a cluster with another key than {{ author }}. To erase it, run there 'relevo pcs cluster destroy'.
      when:
        - own.ring_key not in ['', surveys[author].ring_key]
        # A file with these nodes only has a wrong key.
        - own.state == 'cluster' or own.is_running and own_result | length == 0

    - name: Refuse a node that the running ones would not know
      ansible.builtin.fail:
        msg: >-
          This node is new or has a new address, so it would hold the virtual IP beside the others. Add
          {{ running_elsewhere | join(',') }} to --limit.
      when:
        - not own.is_running and running_elsewhere | length > 0
        - printed.results | selectattr('rc', 'eq', 0) | selectattr('item', 'in', running_elsewhere) | map(attribute='stdout')
          | map('from_json') | map(attribute='changed_nodes') | select('contains', own_node) | list | length > 0

    # The file itself may have passwords, so --diff does not show it.
    - name: Show what changes
      ansible.builtin.debug:
        msg: "{{ warnings + declared.difference }}"
      when: declared.difference | length > 0

    - name: Create the directory
      ansible.builtin.file:
        path: "{{ file_path | dirname }}"
        state: directory
        mode: "0755"

    - name: Find the key
      ansible.builtin.set_fact:
        encoded_key: "{{ relevo_key | b64encode if relevo_key is defined else known_keys | first | default('') }}"
      vars:
        known_keys: "{{ ([author] + answering) | map('extract', surveys, 'key') | select | list }}"
      no_log: true

    - name: Refuse to create a second key
      ansible.builtin.fail:
        msg: >-
          No host that answers has a key, but {{ groups['cluster'] | difference(answering) | join(', ') }} may have one. Repeat this
          when all hosts answer, or give the key as relevo_key.
      when: encoded_key == '' and answering != groups['cluster']

    # Runs that overlap get the same key, because only one of them can create the link.
    - name: Create the key on the first host
      ansible.builtin.shell: |
        set -e
        install -d -m 755 {{ key_path | dirname }}
        new=$(mktemp {{ key_path }}.XXXXXX)
        trap 'rm "$new"' EXIT
        head -c 32 /dev/urandom | base64 >"$new"
        sync "$new"
        ln "$new" {{ key_path }} || test -s {{ key_path }}
        base64 -w 0 {{ key_path }}
      delegate_to: "{{ groups['cluster'][0] }}"
      register: created
      when: encoded_key == ''
      no_log: true

    # A cluster of `relevo vip add` changes over to the file of its present state, one node at a time and the holders last.
    - name: Change over to the file
      when: own.state == 'cluster'
      block:
        - name: Start a node that is stopped
          ansible.builtin.command: relevo pcs cluster start --wait=120
          when: not own.is_running

        - name: Find the holders
          ansible.builtin.command: relevo vip --json
          register: before
          changed_when: false

        - name: Say that the node would be restarted
          ansible.builtin.debug:
            msg: This node would change over to the file, which moves the addresses that it holds.
          changed_when: true
          when: ansible_check_mode

        - name: Change over on the standby nodes
          ansible.builtin.shell: &change_over |
            set -e
            await() {
                for attempt in $(seq 120); do
                    ! "$1" || return 0
                    sleep 0.5
                done
                echo "$2" >&2
                relevo vip >&2
                exit 1
            }
            has_heirs() {
                relevo vip --json | python3 -c '
            import json, sys
            own = sys.argv[1]
            held = [vip for vip in json.load(sys.stdin)["virtual_ips"] if own in vip["active_on"]]
            sys.exit(not all(any(node["name"] != own and not node["problems"] for node in vip["nodes"]) for vip in held))
            ' {{ own_node | quote }}
            }
            online() { relevo vip --json 2>/dev/null | python3 -c '
            import json, sys
            print(sum("offline" not in node["problems"] for vip in json.load(sys.stdin)["virtual_ips"] for node in vip["nodes"]))
            ' 2>/dev/null || echo 0; }
            has_rejoined() { [ "$(online)" -ge "$earlier" ]; }

            await has_heirs 'No other node can take over, so this one was not restarted. See "One file on each host" in the manual.'
            earlier=$(online)
            install -m 600 /etc/corosync/authkey {{ key_path }}
            (umask 077 && relevo vip config --file >{{ file_path }})
            relevo run --check
            relevo pcs cluster stop --force
            systemctl enable --now relevo || { systemctl disable relevo; relevo pcs cluster start; exit 1; }
            await has_rejoined 'This node has not rejoined the others.'
          throttle: 1
          register: as_standby
          when:
            - not ansible_check_mode
            - own_node not in (before.stdout | from_json).virtual_ips | map(attribute='active_on') | flatten

        - name: Change over on the holders
          ansible.builtin.shell: *change_over
          throttle: 1
          when: not ansible_check_mode and as_standby is skipped

    - name: Remove the login that the playbook of release 0.5.0 has authorized
      ansible.builtin.lineinfile:
        path: /root/.ssh/authorized_keys
        regexp: "^restrict .* relevo-vip$"
        state: absent

    # The key of a cluster is binary, which Ansible's strings do not keep.
    - name: Write the key
      ansible.builtin.shell:
        cmd: |
          set -e
          umask 077
          base64 -d >{{ key_path }}.new
          if cmp -s {{ key_path }}.new {{ key_path }}; then
              rm {{ key_path }}.new
          else
              sync {{ key_path }}.new
              mv {{ key_path }}.new {{ key_path }}
              echo changed
          fi
        stdin: "{{ encoded_key or created.stdout }}"
      register: key
      changed_when: key.stdout == 'changed'
      when: not ansible_check_mode
      no_log: true

    - name: Say that the key would be written
      ansible.builtin.debug:
        msg: The key would be written.
      changed_when: true
      when: ansible_check_mode and (encoded_key == '' or encoded_key != own.key)

    - name: Read the earlier file
      ansible.builtin.slurp:
        src: "{{ file_path }}"
      register: earlier
      failed_when: false
      no_log: true

    - name: Write the file
      ansible.builtin.copy:
        content: "{{ declared.file }}\n"
        dest: "{{ file_path }}"
        mode: "0600"
      register: file
      diff: false
      no_log: true

    # A file that an interrupted run has only written is not in force either.
    - name: Reload the running nodes
      ansible.builtin.command: relevo run --reload {{ '--force' if '--force' in options else '' }}
      vars:
        is_in_force: "{{ own_result | length > 0 and (own_result[0].stdout | from_json).basis == 'file-in-force' }}"
      register: reload
      changed_when: reload.rc == 0 and (file.changed or key.changed)
      failed_when: false
      when:
        - not ansible_check_mode and (own.is_running or own.state == 'cluster')
        - file.changed or key.changed or not is_in_force

    # A start runs no tests, so a refused file must not wait for the next one.
    - name: Restore the file that the node has loaded
      ansible.builtin.copy:
        content: "{{ earlier.content | b64decode }}"
        dest: "{{ file_path }}"
        mode: "0600"
      diff: false
      no_log: true
      when: reload.rc | default(0) != 0 and earlier.content is defined

    - name: Report a refused file
      ansible.builtin.fail:
        msg: "{{ reload.stderr_lines + ['For --force, add it to virtual_ip_options.'] }}"
      when: reload.rc | default(0) != 0

    - name: Start the node, also at boot
      ansible.builtin.systemd:
        name: relevo
        state: started
        enabled: true

    - name: Verify the result
      when: not ansible_check_mode
      block:
        - name: Wait until the file is in force
          ansible.builtin.command:
            argv: "{{ declaration }}"
            expand_argument_vars: "{{ false if ansible_version.full is version('2.16', '>=') else omit }}"
          register: adopted
          until: adopted.rc == 0 and (adopted.stdout | from_json).basis == 'file-in-force'
          retries: "{{ 0 if running_elsewhere else 30 }}"
          delay: 1
          changed_when: false
          failed_when: false
          ignore_errors: true
          no_log: true

        - name: Wait until the nodes have met and the address is served
          ansible.builtin.command: relevo vip --json
          vars:
            virtual_ips: "{{ (after.stdout | from_json).virtual_ips }}"
            online: "{{ virtual_ips | map(attribute='nodes') | flatten | rejectattr('problems', 'eq', ['offline']) | map(attribute='name') }}"
          register: after
          until:
            - after.rc == 0
            - online | unique | list | length >= ansible_play_hosts_all | union(running) | length
            - virtual_ips | selectattr('id', 'eq', declared.id) | rejectattr('active_on') | list | length == 0
          retries: 30
          delay: 1
          changed_when: false
          ignore_errors: true

        - name: Read the status
          ansible.builtin.command: relevo status
          register: status
          changed_when: false
          failed_when: false

        - name: Report the status
          ansible.builtin.assert:
            that:
              - after is succeeded
              - is_in_force or running_elsewhere | length > 0
            success_msg: >-
              {{ ([] if is_in_force else ['The file takes effect when ' ~ running_elsewhere | join(', ') ~ ' has it too.'])
              + status.stdout_lines }}
            fail_msg: >-
              {{ ['The file is not in force, the address is not served, or the nodes have not met. Each node that is alone holds the
              address: allow UDP ports 5405 and 5406 between them.'] + status.stdout_lines + status.stderr_lines }}
          vars:
            is_in_force: "{{ adopted.rc == 0 and (adopted.stdout | from_json).basis == 'file-in-force' }}"

//! The help texts of the statements.

pub(super) const SELECTORS: &str = "\
A selector is an id, a pattern such as web*, type:<keyword>, tag:<id>, related:<id>, or 'changed' for the objects with \
uncommitted changes. Several selectors add up, except that one after 'and' narrows the selection. Objects that the syntax \
cannot express are shown as 'xml'. Secrets are shown as ******, and obscure:<pattern> hides further parameters.

    show type:primitive and web*
    show xml related:db";

pub(super) const PRIMITIVE: &str = "\
The agent is [<class>:[<provider>:]]<type>; the class defaults to ocf and the provider to heartbeat. A primitive can use a \
template instead, written as @<template>. The keyword 'params' may be omitted after the agent.

Each 'params', 'meta' and 'utilization' starts a set:

    [$id=<id>] [<score>:] [rule <expression>] <name>=<value>...
    $id-ref=<id of a set or of a resource>

If several sets have a name, the one with the highest score whose rule applies is used. $<id>:<name>=<value> gives a pair an \
id, and @<id> refers to such a pair.

An operation is 'op <action> [<attribute>=<value>...] [op_params ...] [op_meta ...]'.

    primitive vip IPaddr2 params ip=192.0.2.10 cidr_netmask=24 op monitor interval=10s
    primitive web systemd:nginx meta target-role=Stopped op monitor interval=30s timeout=100s
    primitive bmc stonith:fence_ipmilan params ip=192.0.2.101 pcmk_host_list=node1";

pub(super) const TEMPLATE: &str = "\
A template has the syntax of a primitive, and is used with 'primitive <id> @<template>'. A constraint that names a template \
applies to all of its primitives.

    rsc_template vm VirtualDomain op monitor interval=30s
    primitive vm1 @vm params config=/etc/libvirt/qemu/vm1.xml";

pub(super) const GROUP: &str = "\
The members run on one node, start in this order and stop in reverse. Their constraints are transferred to the group.

    group web vip nginx meta resource-stickiness=100";

pub(super) const CLONE: &str = "\
A clone runs a primitive or a group on several nodes. Constraints on the resource are transferred to the clone.

    clone pings ping meta interleave=true
    clone db-clone db meta promotable=true notify=true";

pub(super) const BUNDLE: &str = "\
A bundle runs containers, with their addresses and mounts, and optionally a primitive inside each of them.

    bundle httpd podman image=localhost/httpd replicas=2 \\
        network ip-range-start=192.0.2.130 port-mapping port=80 \\
        storage storage-mapping source-dir=/srv/www target-dir=/var/www \\
        primitive apache";

pub(super) const LOCATION: &str = "\
The subject is a resource, /<regular expression>/ or { <resource>... }. A score is a number, inf or -inf; in a rule it may \
also be the name of a node attribute. The expressions of a rule are joined by either 'and' or 'or':

    <attribute> [string:|integer:|number:|version:]{eq|ne|lt|lte|gt|gte} <value>
    {defined|not_defined} <attribute>
    date {lt|gt} <date>
    date in start=<date> {end=<date> | <unit>=<number>...}
    date spec <field>=<range>...

A value can be param{<name>} or meta{<name>} of the resource.

    location web-prefers web 100: node1
    location web-connected web rule -inf: not_defined pingd or pingd lte 0
    location db-site db-clone rule $role=Promoted 50: site eq north";

pub(super) const COLOCATION: &str = "\
With two resources, the first is placed where the second runs. With more, or with brackets, the resources form sets; within \
one set each resource follows the one before it. The resources in ( ) do not depend on each other.

    colocation vip-with-db inf: vip db-clone:Promoted
    colocation apart -100: mail web";

pub(super) const ORDER: &str = "\
The kind is Mandatory (the default), Optional or Serialize; an action is start, stop, promote or demote. The resources in ( ) \
are not ordered among themselves, and of those in [ ] only one needs to be active.

    order db-then-web Mandatory: db-clone:promote web:start
    order storage-first disk ( web mail )";

pub(super) const TICKET: &str = "\
The resources run only while the site has the ticket. The loss policy is stop, demote, fence or freeze.

    rsc_ticket db-site site-a: db-clone:Promoted loss-policy=demote";

pub(super) const TOPOLOGY: &str = "\
Each list of devices is one level. The levels are tried in order, and a level succeeds if all of its devices do. A target is \
<node>:, pattern:<regular expression> or attr:<name>=<value>. Without a target, the levels are for all nodes. Use 'edit \
fencing_topology' to change existing levels.

    fencing_topology node1: bmc1 pdu-a,pdu-b node2: bmc2 pdu-a,pdu-b";

pub(super) const OPTIONS: &str = "\
The values are added to the default set, or to the set that is named. Use 'edit' to remove one. A set can have a rule.

    property no-quorum-policy=stop
    rsc_defaults resource-stickiness=100
    op_defaults office-hours: rule date spec hours=9-16 timeout=30s";

pub(super) const ROLE: &str = "\
A permission applies to xpath:<xpath>, ref:<id>, type:<element> [attr:<name>], or one of the shortcuts cib, status, \
node[:<name>], nodeattr[:<name>], nodeutil, property[:<name>], location:<rsc>, utilization:<rsc>, params:<rsc>[:<name>] and \
meta:<rsc>[:<name>]. ACLs take effect with 'property enable-acl=true'.

    role operator write meta:web:target-role read cib
    acl_target alice operator";

pub(super) const ALERT: &str = "\
The agent is called for each recipient. 'select' limits the events to nodes, fencing, resources or attributes { <name>... }. \
Sets after a recipient belong to it, unless it is in braces.

    alert log /usr/share/pacemaker/alerts/alert_file.sh meta timeout=15s to /var/log/cluster-events.log";

"""What programs in Python need to call pcsd: the classes of its calls and answers, with the names that they have in pcs.

The Ansible role ha_cluster is such a program.
"""

"""The classes of pcsd's requests and responses, under the names that pcs gives them, for programs in Python.

The Ansible role ha_cluster is such a program.
"""

"""Plays scenarios on three live nodes and compares Relevo with upstream Pacemaker. See ../README.md."""

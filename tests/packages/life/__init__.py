"""The life of a pair of newly installed hosts, under Relevo and under keepalived."""

"""Tests of Relevo on real kernels; see README.md."""

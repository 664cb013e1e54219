//! Size limits for input.

/// Most bytes of input whose size is not known beforehand: compressed data, a pipe, a device.
///
/// The CIB of 32 nodes with 5,000 resources, with the history of every probe, has about 100 MB.
pub const MAX_STREAM_BYTES: usize = 128 << 20;

/// Most bytes of an uncompressed regular file. Its size is checked before it is read.
///
/// The largest scheduler benchmark, 64 nodes with 10,000 resources, has 380 MB.
pub const MAX_FILE_BYTES: usize = 512 << 20;

//! Size limits for input.

/// Maximum bytes of input whose size is not known in advance: compressed data, a pipe or a device.
///
/// The CIB of 32 nodes with 5,000 resources, with the history of every probe, is about 100 MB.
pub const MAX_STREAM_BYTES: usize = 128 << 20;

/// Maximum bytes of an uncompressed regular file. Its size is checked before it is read.
///
/// The largest scheduler benchmark, 64 nodes with 10,000 resources, is 380 MB.
pub const MAX_FILE_BYTES: usize = 512 << 20;

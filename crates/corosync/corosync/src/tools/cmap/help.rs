//! The help text.

pub(super) const USAGE: &str = "Usage: corosync-cmapctl [OPTION]... [PREFIX]...
Reads and changes the keys of the running Corosync. By default it lists all keys, or those with a PREFIX.

  -g KEY...          Print these keys
  -q                 With -g: print only the values
  -b                 Include the content of binary values
  -m MAP             Use icmap (configuration and state; default) or stats (counters)
  -t KEY             Print each change of a key
  -T PREFIX          Print each change of the keys with a prefix
  -s KEY TYPE VALUE  Set a key
  -d KEY...          Delete these keys
  -D PREFIX...       Delete all keys with these prefixes
  -p FILE            Apply the changes in FILE
  -C GROUP           Reset the counters of knet, ipc, totem, schedmiss or all
  -h                 Print this help

TYPE is i8, u8, i16, u16, i32, u32, i64, u64, flt, dbl, str or bin. The VALUE of a bin
names the file to read, where - is standard input.

A line of FILE is 'KEY TYPE VALUE' (like -s), '^KEY' (like -d) or '^^PREFIX' (like -D).
";

//! Writes log lines to a file, syslog and standard error. Each program formats its own lines, as its upstream counterpart does.

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::net::UnixDatagram;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

/// The capacity of a writer's queue. Further lines are dropped.
const QUEUED_MAX: usize = 8192;
/// The writer pauses this long when its queue is empty, so that the lines of a burst need not wake it.
const PAUSE: Duration = Duration::from_millis(1);
const SYSLOG_SOCKET: &str = "/dev/log";
pub const FACILITY_DAEMON: u8 = 3;

/// One message, in the format of each destination that is to get it.
#[derive(Debug, Default)]
pub struct Line {
    pub file: Option<String>,
    pub stderr: Option<String>,
    /// A result of [`syslog_message`].
    pub syslog: Option<String>,
}

/// A datagram for the syslog daemon. The facility and the severity have the numbers of RFC 3164.
pub fn syslog_message(facility: u8, severity: u8, program: &str, text: &str) -> String {
    let time = crate::clock::local_now().strftime("%b %e %H:%M:%S");
    format!("<{}>{time} {program}[{}]: {text}", facility * 8 + severity, std::process::id())
}

/// Where lines go. Errors, such as a full disk, are ignored because they cannot be reported anywhere.
#[derive(Default)]
pub struct Destinations {
    file: Option<Box<dyn Write + Send>>,
    syslog: Option<UnixDatagram>,
    /// Otherwise a line is lost if the queue of the syslog daemon is full.
    waits_for_syslog: bool,
}

impl Destinations {
    pub fn set_file(&mut self, file: impl Write + Send + 'static) {
        self.file = Some(Box::new(file));
    }

    pub fn write(&mut self, line: &Line) {
        if let Some((file, text)) = self.file.as_mut().zip(line.file.as_ref()) {
            let _ = file.write_all(text.as_bytes());
        }
        if let Some(text) = &line.stderr {
            let _ = io::stderr().write_all(text.as_bytes());
        }
        if let Some(message) = &line.syslog {
            let _ = self.send_to_syslog(message);
        }
    }

    /// The socket is not connected, so a restart of the syslog daemon loses nothing.
    fn send_to_syslog(&mut self, message: &str) -> io::Result<()> {
        let socket = match &self.syslog {
            Some(socket) => socket,
            None => {
                let socket = UnixDatagram::unbound()?;
                socket.set_nonblocking(!self.waits_for_syslog)?;
                self.syslog.insert(socket)
            }
        };
        socket.send_to(message.as_bytes(), SYSLOG_SOCKET).map(drop)
    }
}

/// A file that is opened at the first write, and at each further one until that succeeds.
pub struct LazyFile<Open> {
    open: Open,
    file: Option<File>,
}

impl<Open: Fn() -> io::Result<File>> LazyFile<Open> {
    pub fn new(open: Open) -> Self {
        LazyFile { open, file: None }
    }
}

impl<Open: Fn() -> io::Result<File>> Write for LazyFile<Open> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match &mut self.file {
            Some(file) => file.write(bytes),
            None => self.file.insert((self.open)()?).write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

type Job = Box<dyn FnOnce(&mut Destinations) + Send>;

/// Writes on separate threads, so that a daemon waits neither for its disk nor for syslog, and neither delays the other.
#[derive(Debug, Clone)]
pub struct Writer {
    files: Queue,
    syslog: Queue,
}

impl Writer {
    pub fn start() -> Writer {
        // Determining the time zone reads a file, which formatting a line must not do.
        crate::clock::zone();
        Writer { files: Queue::start("logger"), syslog: Queue::start("syslog") }
    }

    /// Runs a job on the thread that writes the file, after the queued lines. Returns false if the queue is full.
    pub fn run(&self, job: impl FnOnce(&mut Destinations) + Send + 'static) -> bool {
        self.files.run(job)
    }

    /// Returns false if a destination will not get the line.
    pub fn write(&self, mut line: Line) -> bool {
        let mut is_queued = true;
        if let Some(message) = line.syslog.take() {
            is_queued = self.syslog.run(move |destinations| drop(destinations.send_to_syslog(&message)));
        }
        self.files.run(move |destinations| destinations.write(&line)) && is_queued
    }

    /// Waits until the queued lines are written. The limit lets a daemon exit although its disk hangs.
    pub fn flush(&self, limit: Duration) {
        let began = Instant::now();
        for queue in [&self.files, &self.syslog] {
            let (receipt, written) = channel::<()>();
            queue.run(move |_| drop(receipt));
            let _ = written.recv_timeout(limit.saturating_sub(began.elapsed()));
        }
    }
}

/// The jobs of one thread.
#[derive(Debug, Clone)]
struct Queue {
    jobs: Sender<Job>,
    /// The number of queued jobs. A bounded channel would allocate memory for all of them in advance.
    queued: Arc<AtomicUsize>,
}

impl Queue {
    fn start(name: &str) -> Queue {
        let (jobs, receiver) = channel();
        let queued = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&queued);
        let thread = std::thread::Builder::new().name(name.to_owned());
        if let Err(error) = thread.spawn(move || serve(&receiver, &counter)) {
            crate::errln!("Nothing will be logged, because no thread can be started: {error}");
        }
        Queue { jobs, queued }
    }

    fn run(&self, job: impl FnOnce(&mut Destinations) + Send + 'static) -> bool {
        let reserve = |count| (count < QUEUED_MAX).then_some(count + 1);
        self.queued.try_update(Relaxed, Relaxed, reserve).is_ok() && self.jobs.send(Box::new(job)).is_ok()
    }
}

fn serve(jobs: &Receiver<Job>, queued: &AtomicUsize) {
    let mut destinations = Destinations { waits_for_syslog: true, ..Destinations::default() };
    for job in jobs {
        job(&mut destinations);
        if queued.fetch_sub(1, Relaxed) == 1 {
            std::thread::sleep(PAUSE);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hung_syslog_does_not_delay_the_file() {
        let writer = Writer::start();
        writer.syslog.run(|_| std::thread::sleep(Duration::MAX));
        let (reader, file) = io::pipe().unwrap();
        writer.run(|destinations| destinations.set_file(file));

        assert!(writer.write(Line { file: Some("end".into()), syslog: Some("end".into()), stderr: None }));
        writer.run(|destinations| destinations.set_file(io::sink()));

        assert_eq!(io::read_to_string(reader).unwrap(), "end");
        assert_eq!(writer.syslog.queued.load(Relaxed), 2, "the line still waits for syslog");
    }

    #[test]
    fn a_hung_destination_costs_lines_and_blocks_nobody() {
        let writer = Writer::start();
        let (release, released) = channel::<()>();
        writer.run(move |_| released.recv().unwrap());

        let accepted = (0..2 * QUEUED_MAX).filter(|_| writer.write(Line::default())).count();
        assert_eq!(accepted, QUEUED_MAX - 1);

        writer.flush(Duration::MAX);
        release.send(()).unwrap();
    }
}

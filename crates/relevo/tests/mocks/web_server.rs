//! Takes the place of nginx in a lab host. It answers 503 while `/run/sick` exists.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;

fn answer(mut stream: &TcpStream) -> io::Result<()> {
    for line in BufReader::new(stream).lines() {
        if line?.is_empty() {
            break;
        }
    }
    let status = if Path::new("/run/sick").exists() { "503 Unavailable" } else { "200 OK" };
    stream.write_all(format!("HTTP/1.0 {status}\r\nContent-Length: 0\r\n\r\n").as_bytes())
}

fn main() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80")?;
    writeln!(std::fs::File::create("/run/nginx.pid")?, "{}", std::process::id())?;
    for stream in listener.incoming().flatten() {
        std::thread::spawn(move || answer(&stream));
    }
    Ok(())
}

//! The continuous display, redrawn when the CIB changes or the interval expires.

use std::io::{IsTerminal, Write};
use std::time::{Duration, Instant};

use base::ExitCode;
use crossterm::event::{Event, KeyCode, KeyModifiers};
use crossterm::{cursor, event, execute, terminal};
use pacemaker_client::{Cib, Error, Overview, Place};
use xml::Document;

use super::external_agent::Listener;
use super::pager::Pager;
use super::settings::Shape;
use super::{deliver, render, say, warnings};

/// The delay before reconnecting to Pacemaker.
const RECONNECT: Duration = Duration::from_secs(1);
/// The polling interval for keys and notifications.
const TICK: Duration = Duration::from_millis(100);

/// Shows the state until the user quits.
pub(super) fn run(shape: &Shape, command: &str, listener: Option<Listener>) -> ExitCode {
    let mut shape = shape.clone();
    let on_screen = shape.full_screen && std::io::stdout().is_terminal() && std::io::stdin().is_terminal();
    if !on_screen {
        return plain(&shape, command, listener);
    }
    let guard = Screen::enter();
    let status = full(&mut shape, command, listener);
    drop(guard);
    status
}

/// Restores the terminal when dropped.
struct Screen;

impl Screen {
    fn enter() -> Screen {
        // If this fails, the text is still shown.
        let _ = terminal::enable_raw_mode();
        let _ = execute!(std::io::stdout(), terminal::EnterAlternateScreen, cursor::Hide);
        Screen
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        let _ = execute!(std::io::stdout(), terminal::LeaveAlternateScreen, cursor::Show);
        let _ = terminal::disable_raw_mode();
    }
}

fn connect() -> Result<Overview, Error> {
    let mut overview = pacemaker_client::overview("crm_mon", &Place::chosen(None)?)?;
    if let Cib::Live(live) = &mut overview.source {
        live.watch()?;
    }
    Ok(overview)
}

/// Waits for a change, the end of the interval or a key, and returns whether to continue.
fn full(shape: &mut Shape, command: &str, mut listener: Option<Listener>) -> ExitCode {
    let mut overview: Option<Overview> = None;
    let mut pager = Pager::default();
    loop {
        let text = match refresh(&mut overview, &mut listener) {
            Ok(overview) => {
                let warnings: String =
                    warnings(shape, overview).into_iter().map(|line| format!("{line}\n")).collect();
                format!("{warnings}{}", render(shape, overview, command))
            }
            Err(error) => {
                overview = None;
                format!("Not connected to cluster ({error}), trying again…\n")
            }
        };
        draw(&mut pager, &text);
        let pause = if overview.is_some() { Duration::from_millis(shape.interval_ms) } else { RECONNECT };
        let deadline = Instant::now() + pause;
        while Instant::now() < deadline {
            if event::poll(TICK).unwrap_or(false)
                && let Ok(found) = event::read()
            {
                if let Event::Key(pressed) = &found
                    && !pressed.modifiers.contains(KeyModifiers::CONTROL)
                    && pager.key(pressed.code, size_of(terminal::size()).1)
                {
                    draw(&mut pager, &text);
                    continue;
                }
                match key(shape, &found) {
                    Key::Quit => return ExitCode::OK,
                    Key::Redraw => break,
                    Key::Help => {
                        draw(&mut Pager::default(), KEYS);
                        // Any key returns to the display.
                        let _ = event::read();
                        break;
                    }
                    Key::Other => {}
                }
            }
            if changed(overview.as_mut(), Duration::ZERO, &mut listener) {
                break;
            }
        }
    }
}

fn plain(shape: &Shape, command: &str, mut listener: Option<Listener>) -> ExitCode {
    let mut overview = match connect() {
        Ok(overview) => Some(overview),
        Err(_) => match super::connect(shape, command, None) {
            Ok(overview) => Some(overview),
            Err(status) => return status,
        },
    };
    loop {
        match refresh(&mut overview, &mut listener) {
            Ok(overview) => say(&render(shape, overview, command)),
            Err(error) => {
                crate::err(&format!("crm_mon: Connection to cluster failed: {error}"));
                return error.exit();
            }
        }
        if sys::console::is_closed() {
            return ExitCode::OK;
        }
        changed(overview.as_mut(), Duration::from_millis(shape.interval_ms), &mut listener);
    }
}

/// Keeps the file up to date until the process is terminated.
pub(super) fn into_file(shape: &Shape, command: &str, mut listener: Option<Listener>) -> ExitCode {
    let mut overview: Option<Overview> = None;
    loop {
        if let Ok(found) = refresh(&mut overview, &mut listener) {
            let status = deliver(shape, &render(shape, found, command));
            if status != ExitCode::OK {
                return status;
            }
            changed(overview.as_mut(), Duration::from_millis(shape.interval_ms), &mut listener);
        } else {
            // The cluster may come back; until then the file keeps the last state.
            overview = None;
            std::thread::sleep(RECONNECT);
        }
    }
}

/// Fetches the state again over the same connection.
fn refresh<'a>(
    overview: &'a mut Option<Overview>,
    listener: &mut Option<Listener>,
) -> Result<&'a mut Overview, Error> {
    if let Some(found) = overview {
        found.cib = found.source.query(None, 0)?;
        if let Some(manager) = &mut found.manager {
            *manager = pacemaker_client::Launcher::open("crm_mon")?.ping()?;
        }
    } else {
        *overview = Some(connect()?);
    }
    let overview = overview.as_mut().ok_or(Error::NotConnected)?;
    if let Some(listener) = listener {
        listener.on_refresh(overview);
    }
    Ok(overview)
}

/// Waits for a notification. Several notifications together cause one redraw.
fn changed(overview: Option<&mut Overview>, timeout: Duration, listener: &mut Option<Listener>) -> bool {
    let Some(Overview { source: Cib::Live(live), .. }) = overview else {
        std::thread::sleep(timeout);
        return false;
    };
    let mut on_change = |change: &Document| {
        if let Some(listener) = listener {
            listener.on_change(change);
        }
    };
    match live.next_change(timeout) {
        Ok(Some(change)) => {
            on_change(&change);
            while let Ok(Some(change)) = live.next_change(Duration::ZERO) {
                on_change(&change);
            }
            true
        }
        Ok(None) => false,
        Err(_) => true,
    }
}

enum Key {
    Quit,
    Redraw,
    Help,
    Other,
}

const KEYS: &str = "Keys that toggle the display:\n\n  c  tickets\n  f  fail counts\n  m  fencing history: none, failed \
    and pending, all\n  n  group resources by node\n  o  operation history\n  r  inactive resources\n  t  \
    operation timing details\n  A  node attributes\n  L  bans\n  D  cluster summary\n  R  more detail\n  \
    b  resource counts\n\nNavigation:\n\n  arrows, page up and down, home, end\n  /  filter by text\n  s  \
    sort by name, with problems first, or as configured\n\n  q  quit; any other key returns to the \
    status\n";

/// Keys toggle parts of the display, as they do upstream.
fn key(shape: &mut Shape, found: &Event) -> Key {
    let Event::Key(pressed) = found else {
        return if matches!(found, Event::Resize(..)) { Key::Redraw } else { Key::Other };
    };
    match pressed.code {
        KeyCode::Char('c') if pressed.modifiers.contains(KeyModifiers::CONTROL) => return Key::Quit,
        KeyCode::Char('q') | KeyCode::Esc => return Key::Quit,
        KeyCode::Char('?') => return Key::Help,
        KeyCode::Char('c') => shape.sections.tickets ^= true,
        KeyCode::Char('f') => shape.sections.failcounts ^= true,
        KeyCode::Char('n') => shape.show.by_node ^= true,
        KeyCode::Char('o') => shape.sections.operations ^= true,
        KeyCode::Char('r') => shape.show.inactive ^= true,
        KeyCode::Char('R') => {
            shape.show.clone_detail ^= true;
            shape.show.node_ids ^= true;
        }
        KeyCode::Char('t') => shape.show.timing ^= true,
        KeyCode::Char('A') => shape.sections.attributes ^= true,
        KeyCode::Char('L') => shape.sections.bans ^= true,
        KeyCode::Char('m') => {
            // Cycle through all, none, and only what needs attention.
            let sections = &mut shape.sections;
            let (some, all) = match (sections.fence_failed, sections.fence_worked) {
                (_, true) => (false, false),
                (true, false) => (true, true),
                (false, false) => (true, false),
            };
            (sections.fence_failed, sections.fence_pending, sections.fence_worked) = (some, some, all);
        }
        KeyCode::Char('b') => shape.show.brief ^= true,
        KeyCode::Char('D') => {
            let on = !shape.sections.stack;
            shape.sections.stack = on;
            shape.sections.dc = on;
            shape.sections.times = on;
            shape.sections.counts = on;
        }
        _ => return Key::Other,
    }
    Key::Redraw
}

/// The terminal size to assume if it is unknown.
const USUAL_SIZE: (u16, u16) = (80, 24);

fn size_of(size: std::io::Result<(u16, u16)>) -> (usize, usize) {
    let (columns, rows) = size.unwrap_or_default();
    let or = |given: u16, usual: u16| usize::from(if given == 0 { usual } else { given });
    (or(columns, USUAL_SIZE.0), or(rows, USUAL_SIZE.1))
}

fn draw(pager: &mut Pager, text: &str) {
    let (columns, rows) = size_of(terminal::size());
    // No newline after the last line, or the screen would scroll.
    let out = pager.page(text, rows, columns).join("\r\n");
    let mut stdout = std::io::stdout();
    let _ = execute!(stdout, cursor::MoveTo(0, 0), terminal::Clear(terminal::ClearType::All));
    let _ = stdout.write_all(out.as_bytes());
    let _ = stdout.flush();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_terminal_of_unknown_size_shows_something() {
        assert_eq!(size_of(Ok((0, 0))), (80, 24));
        assert_eq!(size_of(Err(std::io::Error::other("no terminal"))), (80, 24));
        assert_eq!(size_of(Ok((100, 50))), (100, 50));
    }
}

//! Reading command lines from a pipe or a file.

use std::io::{BufRead, Read};

use crm_lang::script::{self, LogicalLine};

use crate::Error;

pub(crate) use crm_lang::script::split;

/// The maximum size of a line on standard input.
const MAX_LINE_BYTES: u64 = 64 << 20;

/// Where lines come from.
#[derive(Debug)]
pub enum Input {
    /// Standard input, read line by line.
    Standard,
    /// A text that has been read completely.
    Text(std::io::Cursor<String>),
}

impl Input {
    /// A file of commands; `-` is standard input.
    ///
    /// # Errors
    /// If it cannot be read, or its encoding is not supported.
    pub fn file(path: &str) -> Result<Input, Error> {
        if path == "-" {
            return Ok(Input::Standard);
        }
        let bytes = sys::file::read_input(path).map_err(|error| Error::at(path, error))?;
        Ok(Input::Text(std::io::Cursor::new(script::decode(&bytes).map_err(|error| Error::at(path, error))?)))
    }

    /// Reads the line with this number; `None` at the end.
    fn read(&mut self, number: usize) -> Result<Option<String>, Error> {
        let mut line = String::new();
        let length = match self {
            Input::Text(text) => text.read_line(&mut line)?,
            Input::Standard => {
                let mut bytes = Vec::new();
                // Standard input is not locked between lines, because a command may ask a question.
                std::io::stdin().lock().take(MAX_LINE_BYTES).read_until(b'\n', &mut bytes)?;
                line = script::decode_line(&bytes, number)?;
                bytes.len()
            }
        };
        Ok((length > 0).then_some(line))
    }
}

/// Reads a line with its continuation lines, and adds the number of physical lines to `count`. `None` at the end of the input.
pub(crate) fn counted_line(input: &mut Input, count: &mut usize) -> Result<Option<String>, Error> {
    let (mut line, first) = (LogicalLine::default(), *count);
    while let Some(part) = input.read(*count + 1)? {
        *count += 1;
        if !line.push(&part) {
            break;
        }
    }
    Ok((*count > first).then(|| line.text().to_string()))
}

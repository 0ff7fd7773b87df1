//! Collects what goes wrong during a command, and tells three cases apart.
//!
//! - A panic is a bug of the library. Tokio would hide it if it happened in a task.
//! - A logged error, such as `log::error!("disk is slow")`, is only counted.
//! - An escape means that code runs outside the kit's control, for example on another thread. The
//!   results then cannot be trusted, so quorate stops without blaming the library.

use std::backtrace::Backtrace;
use std::cell::{Cell, RefCell};
use std::panic::{self, AssertUnwindSafe};
use std::sync::OnceLock;

use serde::Serialize;
use serde_json::json;

use super::protocol::Output;

#[derive(Default)]
struct Findings {
    panic: Option<String>,
    errors: Option<Vec<String>>,
    tags: Option<Vec<String>>,
}

thread_local! {
    static FINDINGS: RefCell<Findings> = RefCell::default();
    static IS_KIT_THREAD: Cell<bool> = const { Cell::new(false) };
}

/// The first escape. It is the response to every later command.
static ESCAPE: OnceLock<String> = OnceLock::new();

/// Starts to record panics and logged errors. Call this on the thread that runs the members.
pub(super) fn install() {
    IS_KIT_THREAD.set(true);
    panic::set_hook(Box::new(|info| {
        let message = info.payload_as_str().unwrap_or("a panic without a message");
        if !IS_KIT_THREAD.get() {
            return report_escape(&format!("a thread outside the kit panicked: {message}"));
        }
        let text = add_location(message, info.location().map(|at| (at.file(), at.line())));
        FINDINGS.with_borrow_mut(|findings| _ = findings.panic.get_or_insert(text));
    }));
    // This fails if the adapter has installed its own logger, which then takes precedence.
    if log::set_logger(&ErrorLogger).is_ok() {
        log::set_max_level(log::LevelFilter::Error);
    }
}

/// Returns the result of `respond` as JSON, or the panic or the escape that happened meanwhile.
pub(super) fn catch_failures<R: Serialize>(
    respond: impl FnOnce() -> R,
) -> serde_json::Result<String> {
    let result = panic::catch_unwind(AssertUnwindSafe(respond));
    let Findings { panic, errors, tags } = FINDINGS.take();
    if let Some(response) = format_escape() {
        return Ok(response);
    }
    match (result, panic) {
        (Ok(response), None) => serde_json::to_string(&response),
        (_, panic) => Ok(json!({"panic": panic, "errors": errors, "triggered": tags}).to_string()),
    }
}

/// Runs the cleanup of a finished run, whose panics and errors must not be blamed on the next run.
pub(super) fn ignore_failures(clean_up: impl FnOnce()) {
    _ = panic::catch_unwind(AssertUnwindSafe(clean_up));
    FINDINGS.take();
}

/// Adds the errors and tags of the current command to a member's output.
pub(super) fn complete(output: Output) -> Output {
    FINDINGS.with_borrow(|Findings { errors, tags, .. }| Output {
        errors: errors.clone(),
        triggered: tags.clone(),
        ..output
    })
}

pub(super) fn add_tag(bug: &str) {
    FINDINGS.with_borrow_mut(|findings| findings.tags.get_or_insert_default().push(bug.into()));
}

/// Reports an escape if the caller is not on the kit's thread.
pub(super) fn check_thread() {
    if !IS_KIT_THREAD.get() {
        let thread = std::thread::current();
        let name = thread.name().unwrap_or("<unnamed>");
        report_escape(&format!("thread {name} runs outside the kit, but has touched a member"));
    }
}

/// Records `cause` with the stack of the calling thread.
pub(super) fn report_escape(cause: &str) {
    ESCAPE.get_or_init(|| format!("{cause}\n{}", format_stack()));
}

/// Returns the response that reports the escape, if there has been one.
pub(super) fn format_escape() -> Option<String> {
    ESCAPE.get().map(|text| json!({"escaped": text}).to_string())
}

/// Formats the current stack without the frames of the kit, Tokio and the standard library, which
/// would push the library's own frames out of view.
fn format_stack() -> String {
    const HIDDEN_FOLDERS: [&str; 4] = ["/rustc/", "/tokio-", "/kit/", "/kit.rs"];
    const HIDDEN_CRATES: [&str; 4] = ["std::", "core::", "alloc::", "tokio::"];

    // A frame is a line such as "3: raft::tick". With debug information, a line such as
    // "at src/raft.rs:12:5" follows, and the function's name may lack its crate.
    let stack = Backtrace::force_capture().to_string();
    let mut lines = stack.lines().map(str::trim).peekable();
    let mut frames = vec![];
    while let Some(line) = lines.next() {
        let function = line.split_once(": ").map_or(line, |(_, function)| function);
        match lines.next_if(|next| next.starts_with("at ")) {
            Some(at) if HIDDEN_FOLDERS.iter().any(|folder| at.contains(folder)) => {}
            Some(at) => frames.push(format!("    {function} {at}")),
            None if HIDDEN_CRATES.iter().any(|c| function.trim_matches('<').starts_with(c)) => {}
            None => frames.push(format!("    {function}")),
        }
    }
    frames.join("\n")
}

/// Omits the directories up to `src`, because the text is saved in files that users share.
fn add_location(message: &str, location: Option<(&str, u32)>) -> String {
    let Some((path, line)) = location else { return message.to_owned() };
    let path = path.replace('\\', "/");
    let file = path.rsplit("/src/").next().unwrap_or(&path);
    format!("{message}\n    at {file}:{line}")
}

struct ErrorLogger;

impl log::Log for ErrorLogger {
    fn enabled(&self, metadata: &log::Metadata) -> bool {
        metadata.level() == log::Level::Error
    }

    fn log(&self, record: &log::Record) {
        if self.enabled(record.metadata()) {
            let text = add_location(&record.args().to_string(), record.file().zip(record.line()));
            FINDINGS.with_borrow_mut(|findings| findings.errors.get_or_insert_default().push(text));
        }
    }

    fn flush(&self) {}
}

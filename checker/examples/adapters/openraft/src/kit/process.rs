//! Reads the commands and writes the responses, and keeps the library from disturbing either.
//!
//! A `println!` in the library would corrupt the protocol, so standard output is redirected to
//! standard error. A member that waits for a `std::sync::Mutex` would block the kit's only thread,
//! so a watchdog reports that. Both need a Unix system.

use std::io::{self, BufRead, BufReader, BufWriter, Stdin, Write};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex};

/// The watchdog takes over the pipes when the kit's thread is blocked, so the two share them.
struct Pipes {
    input: Mutex<BufReader<Stdin>>,
    output: Mutex<BufWriter<Box<dyn Write + Send>>>,
    is_in_command: AtomicBool,
    command_count: AtomicU64,
}

/// Calls `respond` for each line of standard input, and writes the line that it returns.
pub(super) fn serve_lines(respond: impl FnMut(&str) -> io::Result<String>) -> io::Result<()> {
    #[cfg(unix)]
    let output = Box::new(unix::take_stdout()?);
    #[cfg(not(unix))]
    let output = Box::new(io::stdout());

    let pipes = Arc::new(Pipes {
        input: Mutex::new(BufReader::new(io::stdin())),
        output: Mutex::new(BufWriter::new(output)),
        is_in_command: AtomicBool::new(false),
        command_count: AtomicU64::new(0),
    });
    #[cfg(unix)]
    unix::start_watchdog(pipes.clone());
    pipes.serve(respond)
}

impl Pipes {
    fn serve(&self, mut respond: impl FnMut(&str) -> io::Result<String>) -> io::Result<()> {
        let mut line = String::new();
        while self.input.lock().unwrap().read_line(&mut line)? > 0 {
            self.command_count.fetch_add(1, Relaxed);
            self.is_in_command.store(true, Relaxed);
            let response = respond(&line)?;
            self.is_in_command.store(false, Relaxed);
            self.write(&response)?;
            line.clear();
        }
        Ok(())
    }

    fn write(&self, response: &str) -> io::Result<()> {
        let mut output = self.output.lock().unwrap();
        writeln!(output, "{response}")?;
        // Commands arrive in batches, and one system call for all of their responses is faster.
        if self.input.lock().unwrap().buffer().is_empty() {
            output.flush()?;
        }
        Ok(())
    }
}

#[cfg(unix)]
mod unix {
    use std::fs::File;
    use std::os::fd::AsFd;
    use std::time::Duration;
    use std::{mem, thread};

    use super::super::diagnostics;
    use super::*;

    const POLL_INTERVAL: Duration = Duration::from_millis(100);
    /// A member counts as blocked after this many polls without CPU use. An endless loop does use
    /// the CPU. That is a bug of the library, which quorate reports after its own timeout.
    const IDLE_POLLS: u32 = 20;
    /// The watchdog itself uses less CPU time than this between two polls.
    const IDLE_CPU_TIME: Duration = Duration::from_micros(500);

    /// Redirects standard output to standard error, and returns the original.
    pub fn take_stdout() -> io::Result<File> {
        let original = io::stdout().as_fd().try_clone_to_owned()?;
        // SAFETY: Both descriptors are open, and standard output stays open.
        match unsafe { libc::dup2(libc::STDERR_FILENO, libc::STDOUT_FILENO) } {
            -1 => Err(io::Error::last_os_error()),
            _ => Ok(original.into()),
        }
    }

    /// Watches the calling thread. If it blocks, the watchdog responds to all further commands.
    pub fn start_watchdog(pipes: Arc<Pipes>) {
        // SAFETY: This has no preconditions. The cast is for systems where the ID is a pointer.
        let kit_thread = unsafe { libc::pthread_self() } as usize;
        thread::spawn(move || {
            wait_until_blocked(&pipes);
            let response = report_blocked_thread(kit_thread as libc::pthread_t);
            let result =
                pipes.write(&response).and_then(|()| pipes.serve(|_| Ok(response.clone())));
            std::process::exit(result.is_err().into());
        });
    }

    fn wait_until_blocked(pipes: &Pipes) {
        let mut idle_polls = 0;
        while idle_polls < IDLE_POLLS {
            let (command_count, cpu_time) = (pipes.command_count.load(Relaxed), read_cpu_time());
            thread::sleep(POLL_INTERVAL);
            let is_idle = pipes.is_in_command.load(Relaxed)
                && pipes.command_count.load(Relaxed) == command_count
                && read_cpu_time() - cpu_time < IDLE_CPU_TIME;
            idle_polls = if is_idle { idle_polls + 1 } else { 0 };
        }
    }

    /// Returns the response that names the blocked code. A thread can capture only its own stack,
    /// so we interrupt the blocked thread with a signal.
    fn report_blocked_thread(kit_thread: libc::pthread_t) -> String {
        extern "C" fn on_signal(_: libc::c_int) {
            diagnostics::report_escape("a member is blocked on a lock, a thread or real I/O");
            // If the thread continued, it could respond to a command for a second time.
            loop {
                thread::sleep(Duration::MAX);
            }
        }
        // SAFETY: The handler allocates, which is safe only because the thread is waiting in a
        // system call, and so is not inside the allocator.
        unsafe {
            libc::signal(libc::SIGUSR2, on_signal as *const () as libc::sighandler_t);
            libc::pthread_kill(kit_thread, libc::SIGUSR2);
        }
        loop {
            match diagnostics::format_escape() {
                Some(response) => return response,
                None => thread::sleep(POLL_INTERVAL),
            }
        }
    }

    fn read_cpu_time() -> Duration {
        // SAFETY: Zeroes are a valid `timespec`, and the pointer to it is valid during the call.
        let time = unsafe {
            let mut time: libc::timespec = mem::zeroed();
            libc::clock_gettime(libc::CLOCK_PROCESS_CPUTIME_ID, &mut time);
            time
        };
        Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
    }
}

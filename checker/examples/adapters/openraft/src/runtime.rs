//! openraft's runtime for Tokio, with timeouts that depend only on the seed.

use std::time::Duration;

use openraft::{AsyncRuntime, OptionalSend, TokioRuntime};
use rand::{SeedableRng, rngs::SmallRng};
use tokio::{task, time};

#[derive(Debug)]
pub struct Seeded;

impl AsyncRuntime for Seeded {
    type JoinError = task::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = task::JoinHandle<T>;
    type Sleep = time::Sleep;
    type Instant = <TokioRuntime as AsyncRuntime>::Instant;
    type TimeoutError = time::error::Elapsed;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = time::Timeout<T>;
    type ThreadLocalRng = SmallRng;
    type Mpsc = <TokioRuntime as AsyncRuntime>::Mpsc;
    type Watch = <TokioRuntime as AsyncRuntime>::Watch;
    type Oneshot = <TokioRuntime as AsyncRuntime>::Oneshot;
    type Mutex<T: OptionalSend + 'static> = <TokioRuntime as AsyncRuntime>::Mutex<T>;

    fn thread_rng() -> SmallRng {
        SmallRng::seed_from_u64(crate::kit::seed())
    }
    fn spawn<F: Future<Output: Send> + Send + 'static>(future: F) -> task::JoinHandle<F::Output> {
        task::spawn(future)
    }
    fn sleep(duration: Duration) -> time::Sleep {
        time::sleep(duration)
    }
    fn sleep_until(end: Self::Instant) -> time::Sleep {
        TokioRuntime::sleep_until(end)
    }
    fn timeout<R, F: Future<Output = R> + Send>(limit: Duration, future: F) -> time::Timeout<F> {
        time::timeout(limit, future)
    }
    fn timeout_at<R, F: Future<Output = R> + Send>(end: Self::Instant, f: F) -> time::Timeout<F> {
        TokioRuntime::timeout_at(end, f)
    }
    fn is_panic(error: &task::JoinError) -> bool {
        error.is_panic()
    }
    fn new(_: usize) -> Self {
        Self
    }
    fn block_on<F: Future<Output = T>, T>(&mut self, _: F) -> T {
        unreachable!("the kit runs the runtime")
    }
}

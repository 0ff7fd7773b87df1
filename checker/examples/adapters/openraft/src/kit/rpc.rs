//! Provides a message type for libraries that make remote calls.
//!
//! Such a library would otherwise need an enum with a variant for each request and each reply.
//! An [`Rpc`] carries a closure instead, which runs at the peer when the message is delivered:
//!
//! ```ignore
//! let handle = |peer: Server| async move { Some((peer.raft.vote(request).await, note)) };
//! let reply = host.invoke(2, ("Vote", "term 3".into()), handle, timeout).await?;
//! ```

use std::any::Any;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use super::{Host, Message};

/// A request that runs on a peer's `T`, or the reply to one.
#[derive(Clone)]
pub struct Rpc<T> {
    label: (String, String),
    content: Content<T>,
}

#[derive(Clone)]
enum Content<T> {
    Request(Arc<dyn Fn(T) -> PendingReply<T> + Send + Sync>),
    Reply(Arc<dyn Any + Send + Sync>),
}

type PendingReply<T> = Pin<Box<dyn Future<Output = Option<Rpc<T>>> + Send>>;

impl<T: Clone + Send + 'static> Host<Rpc<T>> {
    /// Runs `handle` at the member `to`, and waits for its result. `handle` returns the reply and a
    /// note for failure reports, or `None` to send no reply.
    pub async fn invoke<R, F>(
        &self,
        to: u64,
        (name, note): (&'static str, String),
        handle: impl FnOnce(T) -> F + Clone + Send + Sync + 'static,
        timeout: Duration,
    ) -> io::Result<R>
    where
        R: Clone + Send + Sync + 'static,
        F: Future<Output = Option<(R, String)>> + Send + 'static,
    {
        let content = Content::Request(Arc::new(move |target| {
            let pending = handle.clone()(target);
            Box::pin(async move {
                let (value, note) = pending.await?;
                let label = (format!("{name}Reply"), note);
                Some(Rpc { label, content: Content::Reply(Arc::new(value)) })
            })
        }));
        match self.call(to, Rpc { label: (name.into(), note), content }, timeout).await {
            Some(Rpc { content: Content::Reply(value), .. }) => {
                Ok(value.downcast_ref::<R>().expect("a reply has the type of its call").clone())
            }
            _ => Err(io::ErrorKind::TimedOut.into()),
        }
    }
}

impl<T> Rpc<T> {
    /// Runs a request, and returns its reply. Call this from [`receive`](super::Member::receive).
    pub async fn handle(self, target: T) -> Option<Self> {
        let Content::Request(handle) = self.content else { return None };
        handle(target).await
    }
}

impl<T: Clone + 'static> Message for Rpc<T> {
    fn label(&self) -> (String, String) {
        self.label.clone()
    }
}

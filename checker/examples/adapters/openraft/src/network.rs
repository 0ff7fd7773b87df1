//! Implements openraft's transport on the kit's simulated network.
//!
//! For example, `vote` sends a message that carries the call `peer.raft.vote(request)`. If quorate
//! delivers the message, the peer runs that call, and the result travels back as a second message.

use futures_util::{Stream, StreamExt, stream};
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, stream_append_sequential};
use openraft::raft::*;
use openraft::type_config::alias::VoteOf;
use openraft::{EmptyNode, RaftNetworkFactory, RaftNetworkV2};
use tokio::sync::watch;

use crate::kit::{Host, Member};
use crate::{Rpc, Server, Types, storage::Snapshot};

const MAX_APPENDS_IN_FLIGHT: usize = 4;

type RpcResult<Reply> = Result<Reply, RPCError<Types>>;

#[derive(Clone)]
pub struct Network {
    pub host: Host<Rpc>,
    pub peer: u64,
    /// Whether to send further appends before the reply to the first one has arrived.
    pub is_pipelined: bool,
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Self;

    async fn new_client(&mut self, peer: u64, _: &EmptyNode) -> Self {
        Self { peer, ..self.clone() }
    }
}

/// Defines the method for one kind of request, given the name of the peer's handler.
macro_rules! rpc {
    ($name:literal, $method:ident($request:ident) -> $reply:ident, $handler:ident) => {
        async fn $method(
            &mut self,
            request: $request<Types>,
            _: RPCOption,
        ) -> RpcResult<$reply<Types>> {
            let label = ($name, request.to_string());
            let handle = |peer: Server| async move {
                let reply = peer.raft.$handler(request).await.ok()?;
                Some((reply.clone(), reply.to_note()))
            };
            Ok(self.call(label, handle).await?)
        }
    };
}

impl RaftNetworkV2<Types> for Network {
    type SnapshotData = Vec<u64>;

    rpc!("Vote", vote(VoteRequest) -> VoteResponse, vote);
    rpc!("PreVote", pre_vote(VoteRequest) -> VoteResponse, pre_vote);
    rpc!("Transfer", transfer_leader(TransferLeaderRequest) -> TransferLeaderResponse,
        handle_transfer_leader);

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> RpcResult<AppendResult<Types>> {
        self.clone().append(request, 0, watch::Sender::new(0)).await
    }

    fn stream_append<'s, S>(
        &'s mut self,
        requests: S,
        option: RPCOption,
    ) -> BoxFuture<'s, RpcResult<BoxStream<'s, RpcResult<AppendResult<Types>>>>>
    where
        S: Stream<Item = AppendEntriesRequest<Types>> + Send + Unpin + 'static,
    {
        if !self.is_pipelined {
            return stream_append_sequential(self, requests, option);
        }
        let (network, received) = (self.clone(), watch::Sender::new(0));
        let replies = requests
            .enumerate()
            .map(move |(number, request)| network.clone().append(request, number, received.clone()))
            .buffered(MAX_APPENDS_IN_FLIGHT);

        // The stream ends with the first error or rejection.
        let replies = stream::unfold(Some(Box::pin(replies)), |replies| async move {
            let mut replies = replies?;
            let reply = replies.next().await?;
            let is_accepted = matches!(reply, Ok(Ok(_)));
            Some((reply, is_accepted.then_some(replies)))
        });
        Box::pin(async move { Ok(Box::pin(replies) as BoxStream<'s, _>) })
    }

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<Types>,
        snapshot: Snapshot,
        _: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        let label = ("Snapshot", format!("writes {}", snapshot.snapshot.len()));
        let handle = move |peer: Server| async move {
            let reply = peer.raft.install_full_snapshot(vote, snapshot).await.ok()?;
            Some((reply.vote, reply.vote.to_string()))
        };
        Ok(SnapshotResponse::new(self.call(label, handle).await?))
    }
}

impl Network {
    /// Sends the append with the given `number` in its stream.
    ///
    /// quorate may reorder any two messages, but a real stream, such as one of gRPC, keeps its
    /// order. So the peer waits until it has `received` all earlier appends of the stream.
    async fn append(
        self,
        request: AppendEntriesRequest<Types>,
        number: usize,
        received: watch::Sender<usize>,
    ) -> RpcResult<AppendResult<Types>> {
        let previous = request.prev_log_id.map_or(0, |id| id.index);
        let note =
            format!("vote {}, after {previous}, entries {}", request.vote, request.entries.len());
        let handle = move |peer: Server| async move {
            received.subscribe().wait_for(|&count| count == number).await.ok()?;
            received.send_replace(number + 1);
            let reply = peer.raft.append_entries(request).await.ok()?;
            Some((reply.clone(), reply.to_note()))
        };
        Ok(self.call(("Append", note), handle).await?)
    }

    async fn call<Reply, F>(
        &self,
        label: (&'static str, String),
        handle: impl FnOnce(Server) -> F + Clone + Send + Sync + 'static,
    ) -> Result<Reply, Unreachable<Types>>
    where
        Reply: Clone + Send + Sync + 'static,
        F: Future<Output = Option<(Reply, String)>> + Send + 'static,
    {
        let reply = self.host.invoke(self.peer, label, handle, 3 * Server::TICK).await;
        reply.map_err(|error| Unreachable::new(&error))
    }
}

/// Describes a reply for failure reports.
trait ToNote {
    fn to_note(&self) -> String;
}

impl ToNote for VoteResponse<Types> {
    fn to_note(&self) -> String {
        self.to_string()
    }
}

impl ToNote for TransferLeaderResponse<Types> {
    fn to_note(&self) -> String {
        format!("{self:?}")
    }
}

impl ToNote for AppendResult<Types> {
    fn to_note(&self) -> String {
        match self {
            Ok(last) => format!("has {}", last.map_or(0, |id| id.index)),
            Err(error) => error.to_string(),
        }
    }
}

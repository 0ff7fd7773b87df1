//! openraft's transport: each of its calls runs at the peer, once the kit has delivered it.

use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::*;
use openraft::type_config::alias::VoteOf;
use openraft::{EmptyNode, RaftNetworkFactory, RaftNetworkV2};

use crate::kit::{Host, Member};
use crate::{Rpc, Server, Types, storage::Snapshot};

pub struct Network {
    pub host: Host<Rpc>,
    pub peer: u64,
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Self;

    async fn new_client(&mut self, peer: u64, _: &EmptyNode) -> Self {
        Self { host: self.host.clone(), peer }
    }
}

/// Defines the method for a request, from the peer's handler and the notes on both messages.
macro_rules! rpc {
    ($name:literal, $method:ident($request:ident) -> $reply:ident,
        $handler:ident, $describe_request:expr, $describe_reply:expr) => {
        async fn $method(&mut self, rpc: $request<Types>, _: RPCOption) -> Outcome<$reply<Types>> {
            let label = ($name, $describe_request(&rpc));
            let handle = |peer: Server| async move {
                let reply = peer.raft.$handler(rpc).await.ok()?;
                Some((reply.clone(), $describe_reply(&reply)))
            };
            let reply = self.host.invoke(self.peer, label, handle, 3 * Server::TICK).await;
            Ok(reply.map_err(|error| Unreachable::new(&error))?)
        }
    };
}

fn describe_append(request: &AppendEntriesRequest<Types>) -> String {
    let previous = request.prev_log_id.map_or(0, |id| id.index);
    format!("vote {}, after {previous}, entries {}", request.vote, request.entries.len())
}

fn describe_append_reply(reply: &AppendResult<Types>) -> String {
    match reply {
        Ok(last) => format!("has {}", last.map_or(0, |id| id.index)),
        Err(error) => error.to_string(),
    }
}

type Outcome<Reply> = Result<Reply, RPCError<Types>>;

impl RaftNetworkV2<Types> for Network {
    type SnapshotData = Vec<u64>;

    rpc!("Append", append_entries(AppendEntriesRequest) -> AppendResult,
        append_entries, describe_append, describe_append_reply);
    rpc!("Vote", vote(VoteRequest) -> VoteResponse,
        vote, ToString::to_string, ToString::to_string);
    rpc!("PreVote", pre_vote(VoteRequest) -> VoteResponse,
        pre_vote, ToString::to_string, ToString::to_string);
    rpc!("Transfer", transfer_leader(TransferLeaderRequest) -> TransferLeaderResponse,
        handle_transfer_leader, ToString::to_string, |reply| format!("{reply:?}"));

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
        let reply = self.host.invoke(self.peer, label, handle, 3 * Server::TICK).await;
        Ok(SnapshotResponse::new(reply.map_err(|error| Unreachable::new(&error))?))
    }
}

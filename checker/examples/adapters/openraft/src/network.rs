//! openraft's transport: each of its calls is one of the kit's.

use std::io;

use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::*;
use openraft::type_config::alias::VoteOf;
use openraft::{EmptyNode, Raft, RaftNetworkFactory, RaftNetworkV2};

use crate::kit::{Host, Member, Message};
use crate::storage::{Snapshot, Store};
use crate::{Server, Types};

#[derive(Clone)]
pub enum Rpc {
    Append(AppendEntriesRequest<Types>),
    AppendReply(AppendResult<Types>),
    Vote(VoteRequest<Types>),
    VoteReply(VoteResponse<Types>),
    PreVote(VoteRequest<Types>),
    PreVoteReply(VoteResponse<Types>),
    Snapshot(VoteOf<Types>, Snapshot),
    SnapshotReply(VoteOf<Types>),
    Transfer(TransferLeaderRequest<Types>),
    TransferReply(TransferLeaderResponse<Types>),
}

impl Message for Rpc {
    fn label(&self) -> (&'static str, String) {
        match self {
            Self::Append(AppendEntriesRequest { vote, prev_log_id, entries, .. }) => {
                let (previous, count) = (prev_log_id.map_or(0, |id| id.index), entries.len());
                ("Append", format!("vote {vote}, after {previous}, entries {count}"))
            }
            Self::AppendReply(Ok(id)) => {
                ("AppendReply", format!("has {}", id.map_or(0, |id| id.index)))
            }
            Self::AppendReply(Err(error)) => ("AppendReply", error.to_string()),
            Self::Vote(request) => ("Vote", request.to_string()),
            Self::VoteReply(reply) => ("VoteReply", reply.to_string()),
            Self::PreVote(request) => ("PreVote", request.to_string()),
            Self::PreVoteReply(reply) => ("PreVoteReply", reply.to_string()),
            Self::Snapshot(_, snapshot) => {
                ("Snapshot", format!("writes {}", snapshot.snapshot.len()))
            }
            Self::SnapshotReply(vote) => ("SnapshotReply", vote.to_string()),
            Self::Transfer(request) => ("Transfer", request.to_string()),
            Self::TransferReply(reply) => ("TransferReply", format!("ok {}", reply.is_ok())),
        }
    }
}

pub async fn serve(raft: &Raft<Types, Store>, request: Rpc) -> Option<Rpc> {
    let reply = match request {
        Rpc::Append(request) => raft.append_entries(request).await.map(Rpc::AppendReply).ok()?,
        Rpc::Vote(request) => Rpc::VoteReply(raft.vote(request).await.ok()?),
        Rpc::PreVote(request) => Rpc::PreVoteReply(raft.pre_vote(request).await.ok()?),
        Rpc::Snapshot(vote, snapshot) => {
            Rpc::SnapshotReply(raft.install_full_snapshot(vote, snapshot).await.ok()?.vote)
        }
        Rpc::Transfer(to) => Rpc::TransferReply(raft.handle_transfer_leader(to).await.ok()?),
        _ => unreachable!("the kit hands a reply to its call"),
    };
    Some(reply)
}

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

macro_rules! call {
    ($network:ident, $request:expr, $reply:path) => {
        match $network.host.call($network.peer, $request, 3 * Server::TICK).await {
            Some($reply(reply)) => Ok(reply),
            _ => Err(Unreachable::new(&io::Error::other("no reply")).into()),
        }
    };
}

/// Defines the method for a request and its reply.
macro_rules! rpc {
    ($method:ident, $request:ident($request_type:ty), $reply:ident($reply_type:ty)) => {
        async fn $method(&mut self, request: $request_type, _: RPCOption) -> Outcome<$reply_type> {
            call!(self, Rpc::$request(request), Rpc::$reply)
        }
    };
}

type Outcome<Reply> = Result<Reply, RPCError<Types>>;

impl RaftNetworkV2<Types> for Network {
    type SnapshotData = Vec<u64>;

    rpc!(append_entries, Append(AppendEntriesRequest<Types>), AppendReply(AppendResult<Types>));
    rpc!(vote, Vote(VoteRequest<Types>), VoteReply(VoteResponse<Types>));
    rpc!(pre_vote, PreVote(VoteRequest<Types>), PreVoteReply(VoteResponse<Types>));
    rpc!(
        transfer_leader,
        Transfer(TransferLeaderRequest<Types>),
        TransferReply(TransferLeaderResponse<Types>)
    );

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<Types>,
        snapshot: Snapshot,
        _: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        call!(self, Rpc::Snapshot(vote, snapshot), Rpc::SnapshotReply).map(SnapshotResponse::new)
    }
}

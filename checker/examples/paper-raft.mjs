// Raft as Figure 2 of the paper has it, with a new leader's empty entry (§8). To port a library,
// copy this file and follow "Port another library" in the guide. The base runs the election timer,
// asks for votes, counts them, and restarts a member.
// prettier-ignore
import {
  appendEntries, entriesAfter, ignore, isMessage, lastEntry, send, stepDown, termAt, update,
  updateProgress,
} from "quorate";

export const variant = {
  extends: "raft-basic+paper-timer",
  unsupported: ["reads", "snapshots", "membership"],
  step(node, input, rules, base) {
    if (input.kind === "deliver") return receive(node, input, rules, base);
    if (input.kind === "propose") return appendWrite(node);
    if (input.kind === "transferLeader") return { ...ignore(node), error: "no transfers" };
    // A sole member gets no answers, so a leader also advances its commit index on each tick.
    if (input.kind === "tick" && node.role === "leader")
      return sendToAll(advanceCommit(ignore(node)), sendAppend);
    return base(node, input, rules);
  },
};

function receive(node, input, rules, base) {
  const { message } = input;
  if (message.term < node.term) return refuseOldTerm(ignore(node), input);
  const result = message.term > node.term ? enterTerm(node, input, rules) : ignore(node);
  const { role } = result.node;
  if (isMessage(input, "MsgVote")) return answerVoteRequest(result, message);
  if (isMessage(input, "MsgVoteResp") && role === "candidate")
    return countVote(node, input, rules, base);
  if (isMessage(input, "MsgApp")) return answerAppend(follow(result, message.from), message);
  if (isMessage(input, "MsgAppResp") && role === "leader")
    return receiveAppendAnswer(result, message);
  return result;
}

// Terms (§5.1)

function refuseOldTerm(result, input) {
  const { from } = input.message;
  if (isMessage(input, "MsgVote")) return send(result, from, "MsgVoteResp", { reject: true });
  if (isMessage(input, "MsgApp")) return send(result, from, "MsgAppResp", { reject: true });
  return result;
}

// A higher term does not reset the election timer. Only a leader has to start one.
function enterTerm(node, input, rules) {
  const result = node.role === "leader" ? stepDown(ignore(node), input, rules) : ignore(node);
  const { term } = input.message;
  return update(result, { role: "follower", term, vote: 0, lead: 0, votes: [] });
}

// Elections (§5.2 and §5.4.1)

function answerVoteRequest(result, { from, logTerm, index }) {
  const { node } = result;
  const last = lastEntry(node);
  const mayVote = node.vote === 0 || node.vote === from;
  const isUpToDate = logTerm > last.term || (logTerm === last.term && index >= last.index);
  if (!mayVote || !isUpToDate) return send(result, from, "MsgVoteResp", { reject: true });
  return send(update(result, { vote: from, electionElapsed: 0 }), from, "MsgVoteResp");
}

// For a winner, the base appends the empty entry, and sets each `next` to its index and each `match` to 0.
// Until it wins, a candidate has no `progress`, and so sends nothing.
function countVote(node, input, rules, base) {
  if (input.message.reject) return ignore(node);
  return sendToAll({ ...base(node, input, rules), sent: [] }, sendEntries);
}

// Replication at a follower (§5.3)

const follow = (result, lead) =>
  update(result, { role: "follower", lead, votes: [], electionElapsed: 0 });

function answerAppend(result, { from, index, logTerm, entries, commit }) {
  const { node } = result;
  const last = lastEntry(node).index;
  if (index > last || termAt(node, index) !== logTerm)
    return send(result, from, "MsgAppResp", { reject: true, index, rejectHint: last });
  const log = appendEntries(node, index, entries);
  const lastNew = entries.at(-1)?.last ?? index;
  const newCommit = Math.max(node.commit, Math.min(commit, lastNew));
  return send(update(result, { log, commit: newCommit }), from, "MsgAppResp", { index: lastNew });
}

// Replication at a leader (§5.3 and §5.4.2)

function appendWrite(node) {
  if (node.role !== "leader") return { ...ignore(node), error: "not the leader" };
  const { index } = lastEntry(node);
  const log = appendEntries(node, index, [{ term: node.term, last: index + 1 }]);
  return sendToAll(update(ignore(node), { log }), sendEntries);
}

const listFollowers = (node) => node.progress.filter(({ id }) => id !== node.id);

const sendToAll = (result, sendTo) =>
  listFollowers(result.node).reduce((all, peer) => sendTo(all, peer), result);

// Without entries, an append is a heartbeat.
function sendAppend(result, { id, next }, entries = []) {
  const { node } = result;
  const previous = { index: next - 1, logTerm: termAt(node, next - 1) };
  return send(result, id, "MsgApp", { ...previous, entries, commit: node.commit });
}

// Libraries limit the size of an append. To stand for that, entries of earlier terms travel alone.
function sendEntries(result, peer) {
  const missing = entriesAfter(result.node, peer.next - 1);
  if (missing.length === 0) return result;
  const older = missing.filter(({ term }) => term < result.node.term);
  return sendAppend(result, peer, older.length > 0 ? older : missing);
}

function receiveAppendAnswer(result, { from, index, reject, rejectHint }) {
  const peer = result.node.progress.find(({ id }) => id === from);
  const isOutdated = reject ? index !== peer.next - 1 || index <= peer.match : index < peer.match;
  if (isOutdated) return result;
  // After a rejection, go back by one entry, or to the end of the follower's log if that is shorter.
  const next = reject ? Math.min(index, rejectHint + 1) : index + 1;
  const updated = updateProgress(result, from, { next, match: reject ? peer.match : index });
  return sendEntries(advanceCommit(updated), { id: from, next });
}

function advanceCommit(result) {
  const { node } = result;
  const matches = [lastEntry(node).index, ...listFollowers(node).map(({ match }) => match)];
  const index = matches.sort((a, b) => b - a)[Math.floor(matches.length / 2)];
  const isOwnTerm = termAt(node, index) === node.term;
  return index > node.commit && isOwnTerm ? update(result, { commit: index }) : result;
}

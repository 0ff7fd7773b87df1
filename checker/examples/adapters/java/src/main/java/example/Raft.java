package example;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadLocalRandom;

/**
 * A small Raft with threads, blocking calls and blocking writes, as in Figure 2 of the paper. It
 * stands in for your library, and knows nothing of quorate: it creates its own thread pools, and
 * draws its own random timeouts. Its monitor guards the whole state, even while that is being
 * saved.
 */
final class Raft {
  static final int HEARTBEAT_MS = 50;

  /** The entry of a new leader has no value. */
  record Entry(int term, Integer value) {}

  /** The persistent state. The log begins with a placeholder, so that positions are indexes. */
  record Saved(int term, int vote, List<Entry> log) {
    static final Saved EMPTY = new Saved(0, 0, List.of(new Entry(0, null)));

    int lastIndex() {
      return log.size() - 1;
    }
  }

  sealed interface Message {
    int term();
  }

  record RequestVote(int term, int lastTerm, int lastIndex) implements Message {}

  record AppendEntries(
      int term, int previousIndex, int previousTerm, List<Entry> entries, int commit)
      implements Message {}

  record Reply(int term, boolean accepts) implements Message {}

  enum Role {
    FOLLOWER,
    CANDIDATE,
    LEADER
  }

  enum Outcome {
    COMMITTED,
    NOT_LEADER,
    LEADERSHIP_LOST
  }

  interface Environment {
    Saved load();

    /** Blocks until the state is durable. */
    void save(Saved saved);

    /** Blocks until the reply arrives. Returns null if none does. */
    Reply call(int peer, Message request);
  }

  record Config(int id, List<Integer> voters, int maxEntries) {}

  volatile Saved saved;
  volatile Role role = Role.FOLLOWER;
  volatile int commit;

  private final Config config;
  private final List<Integer> peers;
  private final Environment environment;
  private final ScheduledExecutorService timers = Executors.newSingleThreadScheduledExecutor();
  private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
  private final Set<Integer> votes = new HashSet<>();
  private final Map<Integer, Integer> nextIndexes = new HashMap<>();
  private final Map<Integer, Integer> matchIndexes = new HashMap<>();
  private final Map<Integer, CompletableFuture<Outcome>> writesByIndex = new HashMap<>();
  private Future<?> timer = CompletableFuture.completedFuture(null);

  Raft(Config config, Environment environment) {
    this.config = config;
    this.peers = config.voters.stream().filter(voter -> voter != config.id).toList();
    this.environment = environment;
    saved = environment.load();
    restartElectionTimer();
  }

  List<Integer> listApplied() {
    return saved.log.stream().limit(commit + 1).map(Entry::value).filter(Objects::nonNull).toList();
  }

  synchronized CompletableFuture<Outcome> write(int value) {
    if (role != Role.LEADER) return CompletableFuture.completedFuture(Outcome.NOT_LEADER);
    var outcome = new CompletableFuture<Outcome>();
    writesByIndex.put(saved.lastIndex() + 1, outcome);
    append(value);
    return outcome;
  }

  synchronized Reply receive(int sender, Message request) {
    observeTerm(request.term());
    if (request.term() < saved.term) return new Reply(saved.term, false);
    boolean accepts =
        switch (request) {
          case RequestVote vote -> vote(sender, vote);
          case AppendEntries append -> follow(append);
          case Reply _ -> throw new IllegalArgumentException("a reply is no request");
        };
    return new Reply(saved.term, accepts);
  }

  private boolean vote(int candidate, RequestVote request) {
    int lastTerm = saved.log.getLast().term;
    boolean isBehind =
        request.lastTerm < lastTerm
            || request.lastTerm == lastTerm && request.lastIndex < saved.lastIndex();
    if (isBehind || saved.vote != 0 && saved.vote != candidate) return false;
    save(new Saved(saved.term, candidate, saved.log));
    restartElectionTimer();
    return true;
  }

  private boolean follow(AppendEntries request) {
    role = Role.FOLLOWER;
    restartElectionTimer();
    int start = request.previousIndex + 1;
    var log = saved.log;
    if (start > log.size() || log.get(start - 1).term != request.previousTerm) return false;

    // A delayed request must not truncate the entries that a later request has appended.
    int end = start + request.entries.size();
    if (end > log.size() || !log.subList(start, end).equals(request.entries)) {
      saveEntries(start, request.entries);
    }
    commit = Math.max(commit, Math.min(request.commit, end - 1));
    return true;
  }

  private synchronized void campaign() {
    if (role == Role.LEADER) return;
    save(new Saved(saved.term + 1, config.id, saved.log));
    role = Role.CANDIDATE;
    restartElectionTimer();
    var request = new RequestVote(saved.term, saved.log.getLast().term, saved.lastIndex());
    for (int peer : peers) threads.execute(() -> askForVote(peer, request));
    votes.clear();
    countVote(config.id);
  }

  private void askForVote(int peer, RequestVote request) {
    var reply = environment.call(peer, request);
    if (reply == null) return;
    synchronized (this) {
      observeTerm(reply.term);
      if (reply.accepts && role == Role.CANDIDATE && saved.term == request.term) countVote(peer);
    }
  }

  private void countVote(int voter) {
    votes.add(voter);
    if (2 * votes.size() <= config.voters.size()) return;
    role = Role.LEADER;
    for (int peer : peers) {
      nextIndexes.put(peer, saved.lastIndex() + 1);
      matchIndexes.put(peer, 0);
    }
    timer.cancel(false);
    timer = timers.scheduleAtFixedRate(this::broadcast, HEARTBEAT_MS, HEARTBEAT_MS, MILLISECONDS);
    append(null);
  }

  private void append(Integer value) {
    saveEntries(saved.lastIndex() + 1, List.of(new Entry(saved.term, value)));
    advanceCommit();
    broadcast();
  }

  private synchronized void broadcast() {
    if (role == Role.LEADER) peers.forEach(this::sendEntries);
  }

  private void sendEntries(int peer) {
    int previous = nextIndexes.get(peer) - 1;
    var entries = saved.log.stream().skip(previous + 1).limit(config.maxEntries).toList();
    var request =
        new AppendEntries(saved.term, previous, saved.log.get(previous).term, entries, commit);
    threads.execute(() -> receiveAppendReply(peer, request, environment.call(peer, request)));
  }

  private synchronized void receiveAppendReply(int peer, AppendEntries request, Reply reply) {
    if (reply == null) return;
    observeTerm(reply.term);
    boolean isLatest =
        role == Role.LEADER
            && saved.term == request.term
            && nextIndexes.get(peer) == request.previousIndex + 1;
    if (!isLatest || reply.accepts && request.entries.isEmpty()) return;

    int next = request.previousIndex + (reply.accepts ? request.entries.size() + 1 : 0);
    nextIndexes.put(peer, next);
    if (reply.accepts) matchIndexes.merge(peer, next - 1, Math::max);
    advanceCommit();
    if (next <= saved.lastIndex()) sendEntries(peer);
  }

  private void advanceCommit() {
    var indexes = new ArrayList<>(matchIndexes.values());
    indexes.add(saved.lastIndex());
    indexes.sort(null);
    int index = indexes.get((indexes.size() - 1) / 2);
    if (saved.log.get(index).term != saved.term) return;
    while (commit < index) {
      var outcome = writesByIndex.remove(++commit);
      if (outcome != null) outcome.complete(Outcome.COMMITTED);
    }
  }

  private void observeTerm(int term) {
    if (term <= saved.term) return;
    if (role == Role.LEADER) restartElectionTimer();
    role = Role.FOLLOWER;
    writesByIndex.values().forEach(outcome -> outcome.complete(Outcome.LEADERSHIP_LOST));
    writesByIndex.clear();
    save(new Saved(term, 0, saved.log));
  }

  private void restartElectionTimer() {
    timer.cancel(false);
    int timeoutMs = ThreadLocalRandom.current().nextInt(4 * HEARTBEAT_MS, 8 * HEARTBEAT_MS);
    timer = timers.schedule(this::campaign, timeoutMs, MILLISECONDS);
  }

  private void saveEntries(int start, List<Entry> entries) {
    var log = new ArrayList<>(saved.log.subList(0, start));
    log.addAll(entries);
    save(new Saved(saved.term, saved.vote, List.copyOf(log)));
  }

  private void save(Saved next) {
    environment.save(next);
    saved = next;
  }
}

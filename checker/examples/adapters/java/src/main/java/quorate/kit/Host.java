package quorate.kit;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import quorate.kit.Protocol.ListedJob;
import quorate.kit.Protocol.Op;
import quorate.kit.Protocol.Output;
import quorate.kit.Protocol.RawCommand;
import quorate.kit.Protocol.SentMessage;
import quorate.kit.Protocol.State;
import quorate.kit.jvm.Scheduler;
import quorate.kit.jvm.Step;

/**
 * The outside world of one start of a member: its network, its clients and its disk. Any thread of
 * the member may use it.
 */
public final class Host<M> {
  record Response(Output output, State state) {}

  private record PendingJob(Kit.Job job, CompletableFuture<Void> ended) {}

  /** What the member has done during the current command. */
  private static final class Events {
    final List<SentMessage> sent = new ArrayList<>();
    final List<Integer> acked = new ArrayList<>();
    final List<Integer> refused = new ArrayList<>();
    final List<Integer> unknown = new ArrayList<>();
    final List<List<Integer>> reads = new ArrayList<>();
    final List<String> tags = new ArrayList<>();
  }

  private interface Work {
    void run() throws Exception;
  }

  private final Cluster<M> cluster;
  private final RawCommand startedBy;
  private final Scheduler scheduler;
  private final Map<Integer, CompletableFuture<M>> callsByPosition = new HashMap<>();
  private final Map<Integer, Integer> arrivalTicksByRequest = new LinkedHashMap<>();
  private final Map<Integer, PendingJob> jobsById = new LinkedHashMap<>();
  private Events events = new Events();
  private int ticks;
  private int lastJobId;
  private boolean isStalled;

  /** Is null until the member has started. */
  private Kit.Member<M> member;

  Host(Cluster<M> cluster, RawCommand startedBy, long elapsedNanos) {
    this.cluster = cluster;
    this.startedBy = startedBy;
    scheduler = new Scheduler("n" + startedBy.member, elapsedNanos);
  }

  public int id() {
    return startedBy.member.intValue();
  }

  public Kit.Role role() {
    return cluster.roles.get(id());
  }

  /** Returns "restart", "crash" or "tornRestart", for an adapter that simulates a disk itself. */
  public RawCommand startedBy() {
    return startedBy;
  }

  /** Puts a message on the network. */
  public void send(int to, Kit.Message<M> message) {
    post(to, message, null);
  }

  /** Sends a request. The future gets its reply, or a {@link TimeoutException}. */
  public CompletableFuture<M> call(int to, Kit.Message<M> request, Duration timeout) {
    int position = post(to, request, null);
    var reply = new CompletableFuture<M>();
    callsByPosition.put(position, reply);
    reply.whenComplete((_, _) -> callsByPosition.remove(position));
    return reply.orTimeout(timeout.toNanos(), NANOSECONDS);
  }

  /** Opens a file on the member's simulated disk. It is empty at first. */
  public <R> SimulatedFile<R> openFile(String name) {
    return new SimulatedFile<>(this, cluster.disks.get(id()), name);
  }

  /**
   * Begins background work, such as applying entries. It may take effect once the future is done.
   */
  public CompletableFuture<Void> submit(Kit.Job job) {
    checkCaller();
    var ended = new CompletableFuture<Void>();
    jobsById.put(++lastJobId, new PendingJob(job, ended));
    if (!isStalled) endJob(lastJobId, null);
    return ended;
  }

  /**
   * Tells the client of a write that it succeeded. Like the next three methods, it does nothing
   * unless that client is waiting at this member. So a state machine may call it for every write.
   */
  public void ack(int write) {
    if (removeClient(write)) events.acked.add(write);
  }

  /** Tells the client of a write that it will never be applied. */
  public void refuse(int write) {
    if (removeClient(write)) events.refused.add(write);
  }

  /** Tells the client of a write or a read that its outcome is unknown. */
  public void giveUp(int request) {
    if (removeClient(request)) events.unknown.add(request);
  }

  /** Tells the client of a read how many writes it saw. */
  public void answerRead(int read, int length) {
    if (removeClient(read)) events.reads.add(List.of(read, length));
  }

  /** Marks this step as the one in which a known bug triggers. */
  public void tag(String bug) {
    events.tags.add(bug);
  }

  // An adapter needs nothing below this line.

  /** Runs a command until all threads of the member are idle. */
  Response respond(RawCommand command) throws Exception {
    events = new Events();
    scheduler.enter();
    try {
      begin(command);
      scheduler.runUntilIdle();
      return new Response(collectOutput(), member == null ? describeStopped() : member.describe());
    } finally {
      scheduler.leave();
    }
  }

  long elapsedNanos() {
    return scheduler.elapsedNanos();
  }

  void close() {
    scheduler.close();
    try {
      if (member != null) member.discard();
    } catch (Exception error) {
      throw new IllegalStateException("the adapter could not discard a member", error);
    }
  }

  void checkCaller() {
    if (Scheduler.current() != scheduler) scheduler.reportForeignThread();
  }

  private void begin(RawCommand command) {
    int arg = command.arg.intValue();
    switch (command.op) {
      case RESTART, CRASH, TORN_RESTART, JOIN -> start();
      case TICK -> tick();
      case DELIVER -> spawn(() -> deliver(command.from.intValue(), command.body.intValue()));
      case STALL -> isStalled = true;
      case SYNC -> {
        isStalled = false;
        List.copyOf(jobsById.keySet()).forEach(jobId -> endJob(jobId, null));
      }
      case FINISH -> endJob(arg, null);
      case FAIL -> endJob(arg, new IOException("input/output error"));
      default -> perform(command.op, arg);
    }
  }

  private void start() {
    boolean mustJoin = role() == Kit.Role.STANDBY && cluster.settings.hello().ops.contains(Op.JOIN);
    if (!mustJoin) spawn(() -> member = cluster.start.start(this));
  }

  private void tick() {
    ticks++;
    scheduler.advance(cluster.settings.tick());
    for (int request : List.copyOf(arrivalTicksByRequest.keySet())) {
      int waitedTicks = ticks - arrivalTicksByRequest.get(request);
      if (waitedTicks >= cluster.settings.requestTicks()) giveUp(request);
    }
    if (member != null) spawn(member::tick);
  }

  private void deliver(int sender, int position) throws Exception {
    var envelope = cluster.messages.get(position);
    if (envelope.replyTo() != null) {
      var call = callsByPosition.get(envelope.replyTo());
      if (call != null) call.complete(envelope.body());
    } else if (member != null) {
      var reply = member.receive(sender, envelope.body());
      if (reply != null) post(sender, reply, position);
    }
  }

  private void perform(Op op, int arg) {
    if (op == Op.PROPOSE || op == Op.READ) arrivalTicksByRequest.put(arg, ticks);

    if (member != null) spawn(() -> member.perform(op, arg));
    else if (op == Op.PROPOSE) refuse(arg);
    else if (op == Op.READ) giveUp(arg);
  }

  /** Starts a thread whose exception is a panic. Java would merely print it. */
  private void spawn(Work work) {
    scheduler.execute(() -> {
      try {
        work.run();
      } catch (Throwable error) {
        Step.reportPanic(error);
      }
    });
  }

  /** Returns the message's position. */
  private int post(int to, Kit.Message<M> message, Integer replyTo) {
    checkCaller();
    int position = cluster.messages.size();
    cluster.messages.add(new Cluster.Envelope<>(message.body(), replyTo));

    var sent = new SentMessage();
    sent.to = to;
    sent.type = message.type();
    sent.note = message.note();
    sent.body = position;
    events.sent.add(sent);
    return position;
  }

  /** Returns whether the client was waiting. */
  private boolean removeClient(int request) {
    checkCaller();
    return arrivalTicksByRequest.remove(request) != null;
  }

  /** The library's callbacks on the future may block, so they get a thread of their own. */
  private void endJob(int jobId, IOException error) {
    var pending = jobsById.remove(jobId);
    if (pending == null) return;
    if (error == null) scheduler.execute(() -> pending.ended.complete(null));
    else scheduler.execute(() -> pending.ended.completeExceptionally(error));
  }

  private Output collectOutput() {
    var output = new Output();
    output.sent = events.sent;
    output.acked = events.acked;
    output.refused = events.refused;
    output.unknown = events.unknown;
    output.reads = events.reads;
    output.triggered = events.tags;
    output.errors = Step.loggedErrors();
    output.jobs = listNextJobs();
    return output;
  }

  private List<ListedJob> listNextJobs() {
    var oldestByQueue = new LinkedHashMap<String, ListedJob>();
    jobsById.forEach((id, pending) -> {
      var listed = new ListedJob();
      listed.id = id;
      listed.kind = pending.job.kind();
      listed.note = pending.job.note();
      listed.canFail = pending.job.canFail();
      oldestByQueue.putIfAbsent(pending.job.queue(), listed);
    });
    return List.copyOf(oldestByQueue.values());
  }

  private static State describeStopped() {
    var state = new State();
    state.applied = List.of();
    state.leader = false;
    state.voters = List.of();
    return state;
  }
}

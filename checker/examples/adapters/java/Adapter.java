import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The adapter for Raft.java: its storage, its transport and its calls. Yours takes its place.
 *
 * <pre>
 * javac -d classes *.java
 * quorate test -- java --add-opens java.base/java.lang=ALL-UNNAMED -cp classes Adapter
 * </pre>
 */
public final class Adapter implements Kit.Member<Raft.Message>, Raft.Environment {
  private static final Duration TICK = Duration.ofMillis(Raft.HEARTBEAT_MS);

  private final Kit.Host<Raft.Message> host;
  private final Map<Integer, Raft.Saved> disks;
  private final Raft raft;

  static void main() throws IOException {
    var hello =
        Map.ofEntries(
            Map.entry("name", "small-raft"),
            Map.entry("electionTicks", 8),
            Map.entry("network", "once"),
            Map.entry("ops", List.of("stall", "finish")),
            Map.entry("answers", List.of("propose")),
            Map.entry("deterministic", true));
    Kit.serve(hello, TICK, Adapter::reset);
  }

  private static Kit.Start<Raft.Message> reset(Kit.Setup setup) {
    int maxEntries = setup.drawOption("small-appends") ? 1 : 100;
    var disks = new HashMap<Integer, Raft.Saved>();
    return host ->
        new Adapter(
            host, disks, new Raft.Config(host.id(), setup.voters(), maxEntries, Kit.RANDOM));
  }

  private Adapter(Kit.Host<Raft.Message> host, Map<Integer, Raft.Saved> disks, Raft.Config config) {
    this.host = host;
    this.disks = disks;
    raft = new Raft(config, this, host.scheduler());
  }

  @Override
  public Raft.Saved load() {
    return disks.getOrDefault(host.id(), Raft.Saved.EMPTY);
  }

  @Override
  public void save(Raft.Saved saved) {
    var note = "term " + saved.term() + ", last index " + saved.lastIndex();
    host.submit(new Kit.Job("write", note, "disk", false)).join();
    disks.put(host.id(), saved);
  }

  @Override
  public Raft.Reply call(int peer, Raft.Message request) {
    var reply = host.call(peer, label(request), TICK.multipliedBy(2));
    return (Raft.Reply) reply.exceptionally(_ -> null).join();
  }

  @Override
  public Kit.Message<Raft.Message> receive(int sender, Raft.Message request) {
    var reply = label(raft.receive(sender, request));
    return new Kit.Message<>(label(request).type() + "Reply", reply.note(), reply.body());
  }

  @Override
  public void perform(String op, int arg) {
    switch (raft.write(arg).join()) {
      case COMMITTED -> host.ack(arg);
      case NOT_LEADER -> host.refuse(arg);
      case LEADERSHIP_LOST -> host.giveUp(arg);
    }
  }

  @Override
  public Map<String, ?> describe() {
    return Map.of(
        "applied", raft.listApplied(),
        "leader", raft.role == Raft.Role.LEADER,
        "candidate", raft.role == Raft.Role.CANDIDATE,
        "term", raft.saved.term(),
        "vote", raft.saved.vote(),
        "log", raft.saved.log().stream().skip(1).map(Raft.Entry::term).toList(),
        "commit", raft.commit);
  }

  private static Kit.Message<Raft.Message> label(Raft.Message message) {
    var details =
        switch (message) {
          case Raft.RequestVote vote ->
              "last index " + vote.lastIndex() + ", last term " + vote.lastTerm();
          case Raft.AppendEntries append ->
              "after " + append.previousIndex() + ", entries " + append.entries().size();
          case Raft.Reply reply -> reply.accepts() ? "accepts" : "rejects";
        };
    var note = "term " + message.term() + ", " + details;
    return new Kit.Message<>(message.getClass().getSimpleName(), note, message);
  }
}

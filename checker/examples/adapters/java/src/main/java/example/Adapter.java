package example;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import quorate.kit.Host;
import quorate.kit.Kit;
import quorate.kit.Protocol.Hello;
import quorate.kit.Protocol.Network;
import quorate.kit.Protocol.Op;
import quorate.kit.Protocol.State;
import quorate.kit.SimulatedFile;

/**
 * Connects Raft.java to quorate: its storage, its transport and its clients' calls.
 *
 * <p>To test your own library, add it to pom.xml, keep the package {@code quorate.kit}, and rewrite
 * this file. Run it with:
 *
 * <pre>
 * mvn --quiet package
 * npx quorate test -- java -javaagent:target/adapter.jar example.Adapter
 * </pre>
 */
public final class Adapter implements Kit.Member<Raft.Message>, Raft.Environment {
  private static final Duration TICK = Duration.ofMillis(Raft.HEARTBEAT_MS);

  private final Host<Raft.Message> host;

  /** We append each new state to this file, so its last record is the current state. */
  private final SimulatedFile<Raft.Saved> file;

  private final Raft raft;

  static void main(String[] args) throws IOException {
    var hello = new Hello();
    hello.name = "small-raft";
    hello.electionTicks = 8;
    hello.network = Network.ONCE;
    hello.ops = List.of(Op.STALL, Op.FINISH, Op.CRASH, Op.TORN_RESTART);
    hello.answers = List.of(Op.PROPOSE);
    hello.deterministic = true;

    var settings = new Kit.Settings(hello, TICK).withOptions("small-appends");
    Kit.<Raft.Message>serve(args, settings, setup -> host -> new Adapter(host, setup));
  }

  private Adapter(Host<Raft.Message> host, Kit.Setup setup) {
    this.host = host;
    file = host.openFile("state");
    int maxEntries = setup.options().contains("small-appends") ? 1 : 100;
    raft = new Raft(new Raft.Config(host.id(), setup.voters(), maxEntries), this);
  }

  @Override
  public Raft.Saved load() {
    // After a process crash, the file may hold records that were never synced. The member is about
    // to act on them, so a later power loss must not take them away.
    file.sync("recovery").join();
    var records = file.read();
    return records.isEmpty() ? Raft.Saved.EMPTY : records.getLast();
  }

  @Override
  public void save(Raft.Saved saved) {
    file.append(saved);
    file.sync("term " + saved.term() + ", last index " + saved.lastIndex()).join();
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

  /** The kit handles all other commands in {@code hello.ops}, so this gets only {@code PROPOSE}. */
  @Override
  public void perform(Op op, int value) {
    switch (raft.write(value).join()) {
      case COMMITTED -> host.ack(value);
      case NOT_LEADER -> host.refuse(value);
      case LEADERSHIP_LOST -> host.giveUp(value);
    }
  }

  @Override
  public State describe() {
    var state = new State();
    state.applied = raft.listApplied();
    state.leader = raft.role == Raft.Role.LEADER;
    state.candidate = raft.role == Raft.Role.CANDIDATE;
    state.term = raft.saved.term();
    state.vote = raft.saved.vote();
    state.log = raft.saved.log().stream().skip(1).map(Raft.Entry::term).toList();
    state.commit = raft.commit;
    return state;
  }

  /** Adds the type and the note that the report of a failure shows. */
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

package quorate.kit;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import quorate.kit.Protocol.RawCommand;

/** The members of one run, with all that survives their restarts: disks, roles and messages. */
final class Cluster<M> {
  /** For a reply, {@code replyTo} is the position of its request. Otherwise it is null. */
  record Envelope<M>(M body, Integer replyTo) {}

  final Kit.Settings settings;
  final Kit.Start<M> start;
  final Map<Integer, Disk> disks = new HashMap<>();
  final Map<Integer, Kit.Role> roles = new HashMap<>();

  /** A message never leaves the process. quorate gets its position in this list as its body. */
  final List<Envelope<M>> messages = new ArrayList<>();

  private final Map<Integer, Host<M>> runningHosts = new HashMap<>();

  /**
   * Includes the crashed starts. Freeing one could run its cleaners, which might flush what the
   * library forgot to sync. So we keep them until the run is over.
   */
  private final List<Host<M>> allHosts = new ArrayList<>();

  Cluster(Kit.Settings settings, Kit.Setup setup, Kit.Start<M> start) {
    this.settings = settings;
    this.start = start;
    for (int id : setup.members()) {
      disks.put(id, new Disk());
      roles.put(id, setup.voters().contains(id) ? Kit.Role.VOTER : Kit.Role.STANDBY);
    }
  }

  Host.Response respond(RawCommand command) throws Exception {
    int id = command.member.intValue();
    int arg = command.arg.intValue();
    switch (command.op) {
      case RESTART -> {
        disks.get(id).losePower(0);
        replaceHost(id, command);
      }
      case TORN_RESTART -> {
        disks.get(id).losePower(arg);
        replaceHost(id, command);
      }
      case CRASH -> replaceHost(id, command);
      case JOIN -> roles.put(id, arg == 0 ? Kit.Role.VOTER : Kit.Role.LEARNER);
      default -> {}
    }
    return runningHosts.get(id).respond(command);
  }

  void close() {
    allHosts.forEach(Host::close);
  }

  private void replaceHost(int id, RawCommand command) {
    var old = runningHosts.get(id);
    allHosts.add(new Host<>(this, command, old == null ? 0 : old.elapsedNanos()));
    runningHosts.put(id, allHosts.getLast());
  }
}

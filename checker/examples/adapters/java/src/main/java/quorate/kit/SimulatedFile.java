package quorate.kit;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import quorate.kit.Protocol.JobKind;

/**
 * A list of records on a simulated disk, which grows at its end like a write-ahead log.
 *
 * <p>A power loss keeps only the records that were synced. A torn one may keep further records, but
 * never one that follows a lost record of the same file.
 */
public final class SimulatedFile<R> {
  private final Host<?> host;
  private final Disk disk;
  private final String name;

  SimulatedFile(Host<?> host, Disk disk, String name) {
    this.host = host;
    this.disk = disk;
    this.name = name;
  }

  /** Returns the records, whether or not they are synced. */
  @SuppressWarnings("unchecked")
  public List<R> read() {
    return disk.listWrites(name).stream().map(write -> (R) write.record).toList();
  }

  /** Adds a record, without syncing it. The kit makes no copy, so never change the record. */
  public void append(R record) {
    host.checkCaller();
    disk.append(name, record);
  }

  /** Makes the records so far durable, like fsync. Call {@code join} on the result to block. */
  public CompletableFuture<Void> sync(String note) {
    return sync(note, false);
  }

  /** If {@code canFail} is set, quorate may end the job with an IOException. */
  public CompletableFuture<Void> sync(String note, boolean canFail) {
    var writes = disk.listWrites(name);
    return host.submit(new Kit.Job(JobKind.WRITE, note, "file " + name, canFail))
        .thenRun(() -> writes.forEach(write -> write.isSynced = true));
  }
}

package quorate.kit;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;

/** The writes to all {@link SimulatedFile}s of one member, oldest first. */
final class Disk {
  static final class Write {
    final String file;
    final Object record;
    boolean isSynced;

    Write(String file, Object record) {
      this.file = file;
      this.record = record;
    }
  }

  private final List<Write> writes = new ArrayList<>();

  void append(String file, Object record) {
    writes.add(new Write(file, record));
  }

  List<Write> listWrites(String file) {
    return writes.stream().filter(write -> write.file.equals(file)).toList();
  }

  /** Keeps the unsynced write number i only if bit i of {@code keptWrites} is set. */
  void losePower(int keptWrites) {
    var tornFiles = new HashSet<String>();
    for (var write : writes) {
      if (write.isSynced) continue;
      if (keptWrites % 2 == 0) tornFiles.add(write.file);
      write.isSynced = !tornFiles.contains(write.file);
      keptWrites >>= 1;
    }
    writes.removeIf(write -> !write.isSynced);
  }
}

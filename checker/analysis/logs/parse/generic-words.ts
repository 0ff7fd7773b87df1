/**
 * Lists the words in a line's prefix or a file's path that do not name a member. Whatever is left is
 * taken for a name. If a report calls a member "stderr" or "Tue", that word is missing here.
 */

/** Each entry is a regular expression for a whole word, in any case. */
const genericWords = {
  /** As in `Tue, 3rd March 5:51 PM UTC`. A short month next to a day is parsed with its timestamp. */
  dates: [
    "mon|tue|wed|thu|fri|sat|sun",
    "january|february|march|april|june|july|august|september|october|november|december",
    "am|pm|utc",
    String.raw`\d+(?:st|nd|rd|th)`,
  ],
  /** As in `5:51`, `+`, `221:`, `09Z`, `F` or `>>`, and the `^C` that a terminal echoes. */
  fragments: [String.raw`\d+:\d+|[\d:.+-]*[:+-]|\d*z?|[a-z]|\W+|\^c`],
  levels: ["debug|debu|info|notice|warn|warning|error|err|fatal|panic"],
  /** The keys of a structured line that was cut, and the "Line 90:" of an editor's search. */
  keys: ["msg|message|level|ts|time|logger|caller|line"],
  /** As in `raft2026/03/13`, `rafthttp:`, `v3@v3.6.0/` or `raft.go:970`. */
  sources: [
    String.raw`raft\d*|raftlog|rafthttp|zap_raft|sender|etcd|etcdserver|etcdmain|server|wal|embed`,
    String.raw`[\w.-]+@v\d\S*|\S+\.(?:go|rs):?\d*`,
  ],
  /** What runs etcd or collects its output, and has the same name on every host. */
  programs: ["k3s|rke2|k8s|kernel|systemd|podman|dockerd?|conmon|containerd|bash|sh|localhost"],
  /** As in `2026-03-13T05:51:09Z stderr F …`. */
  streams: ["stdin|stdout|stderr|std|output|out"],
  /** As in `/var/log/pods/` or `namespace=kube-system`. */
  directories: ["var|data|tmp|logs?|podlogs|pods?|containers?|namespace|kube-system"],
  /** As in `messages`, `journal.txt` or `previous.log`. */
  files: [String.raw`text|txt|messages|syslog|journal|journalctl|current|previous(?:\.insecure)?`],
};

const genericWord = new RegExp(`^(?:${Object.values(genericWords).flat().join("|")})$`, "i");

export const isGenericWord = (word: string): boolean => genericWord.test(word);

/** Classifies the connection errors of Go's `net` and `crypto/tls` packages. */

/**
 * The reasons for which a connection can fail, and the patterns that identify them, most specific
 * first. If a peer fails in several ways, the earliest reason in this list is reported.
 */
const reasonPatterns = [
  [
    "certificate",
    /x509|certificate|any of DNSNames|TLS handshake$|oversized record|to HTTPS client|malformed HTTP/i,
  ],
  ["noSuchHost", /\blookup |name resolution/],
  ["noRoute", /no route to host|(?:network|host) is unreachable|host is down/],
  ["refused", /connection refused|actively refused/],
  [
    "timeout",
    /timeout|timed out|deadline exceeded|did not properly respond|^Get .*request canceled/i,
  ],
  // "failed to find local node" counts as closed: a stopping etcd member removes its peers before
  // it closes its port, and returns this error in the meantime.
  ["closed", /EOF|failed to find local node/],
  ["reset", /reset by peer|broken pipe|connection aborted/],
  ["canceled", /(?:context|request) canceled|transport shutdown/],
] as const;

const tlsPatterns = [
  ["rejectedByPeer", /remote error: tls: .*certificate/],
  ["schemeMismatch", /TLS handshake$|oversized record|to HTTPS client|malformed HTTP/],
  ["notYetValid", /is before/],
  ["expired", /is after|has exp/],
  ["keyUsage", /key usage/],
  // Only peer connections are checked against the DNS names in the client certificate.
  ["wrongPeerName", /any of DNSNames/],
  ["wrongName", /match any|valid for|doesn't contain/],
] as const;

export type NetworkErrorReason = (typeof reasonPatterns)[number][0];
export type TlsProblem = (typeof tlsPatterns)[number][0] | "untrusted";

/** A classified error. `text` is for display only. */
export type LoggedNetworkError = { readonly text: string } & (
  | { readonly reason: "certificate"; readonly problem: TlsProblem }
  | {
      readonly reason: Exclude<NetworkErrorReason, "certificate"> | null;
      /**
       * True if the host that logged the error has no route at all, which means that the fault is
       * on that host.
       */
      readonly isLocal: boolean;
    }
);

/** Classifies an error message. The reason is null if the message is not recognized. */
export function classifyNetworkError(text: string): LoggedNetworkError {
  const reason = reasonPatterns.find(([, pattern]) => pattern.test(text))?.[0] ?? null;
  if (reason !== "certificate")
    return { reason, text, isLocal: text.includes("network is unreachable") };
  const problem = tlsPatterns.find(([, pattern]) => pattern.test(text))?.[0] ?? "untrusted";
  return {
    reason,
    problem,
    text: text.replace(/^.*(?:x509|tls): (?!x509|.* x509)| \(possibly .*/g, ""),
  };
}

/** Returns the latest error with the most specific reason, or null if there is none. */
export function pickMostSpecificNetworkError(
  errors: readonly (LoggedNetworkError | null)[],
): LoggedNetworkError | null {
  // Prefer the error from the side that rejected the certificate, because that error includes the
  // reason. The other side only logs "bad certificate".
  const rejection = errors.findLast(
    (error) => error?.reason === "certificate" && error.problem !== "rejectedByPeer",
  );
  if (rejection != null) return rejection;
  for (const [reason] of reasonPatterns) {
    const match = errors.findLast((error) => error?.reason === reason);
    if (match != null) return match;
  }
  return errors.findLast((error) => error !== null) ?? null;
}

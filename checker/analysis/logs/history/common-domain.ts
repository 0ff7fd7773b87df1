/**
 * Shortens names that share a domain, since it tells none of them from another:
 *
 *     ip-10-0-0-1.eu-west-1.compute.internal        ip-10-0-0-1
 *     ip-10-0-0-2.eu-west-1.compute.internal        ip-10-0-0-2
 */

import { takeWhile, uniq } from "es-toolkit";

/** Returns the names in the same order. One without a dot, such as an ID, stays as it is. */
export function dropCommonDomain(names: readonly string[]): readonly string[] {
  const hosts = names.filter((name) => name.includes("."));
  const [first, ...others] = hosts.map((host) => host.split(".").slice(1).toReversed());
  if (first === undefined || others.length === 0) return names;

  const shared = takeWhile(first, (label, i) => others.every((labels) => labels[i] === label));
  // The last part of an IP address is a number, which no domain ends in.
  if (!/^[a-z]/i.test(shared[0] ?? "")) return names;

  const domain = `.${shared.toReversed().join(".")}`;
  const short = names.map((name) => (name.endsWith(domain) ? name.slice(0, -domain.length) : name));
  return uniq(short).length === uniq(names).length ? short : names;
}

/** A single shared part is more often a word of the name, as in `a.etcd.log`. */
const minDomainLabels = 2;

/**
 * Replaces a domain that all paths share by a wildcard, as in `ip-10-0-0-1.*.log`. A shell still finds each file
 * by the result. Returns the paths in the same order.
 */
export function elideCommonDomain(paths: readonly string[]): readonly string[] {
  const [first, ...others] = paths.map((path) => path.split(".").slice(1, -1));
  if (first === undefined || others.length === 0) return paths;

  const isShared = (label: string) =>
    /^[a-z][\w-]*$/i.test(label) &&
    label !== "log" &&
    others.every((labels) => labels.includes(label));
  const shared = takeWhile(first.slice(first.findIndex(isShared)), isShared);
  if (shared.length < minDomainLabels) return paths;

  const short = paths.map((path) => path.replace(`.${shared.join(".")}.`, ".*."));
  return uniq(short).length === uniq(paths).length ? short : paths;
}

/**
 * Keeps the password of a URL out of error messages, which end up in the logs of a CI. A mistake can put
 * the URL anywhere, and many messages quote what they were given:
 *
 *     error: unknown option '--queu=redis://***@host:6379'
 */

import { escapeRegExp } from "es-toolkit";

/** From the first colon, unless that follows a drive letter, to the last "@". Or a password in a query. */
const credentialsPattern = /(?<!^[a-z]|=[a-z]):\/*(.+)@|[?&]password=(.+)/is;

/** A URL in a message may have been shortened, or split at a comma, and so have lost its "@". */
const urlPattern = /\b(rediss?:\/+)(?!\*\*\*)[^\s"']*/g;

/** Returns a function that replaces the credentials among these arguments with "***". */
export function createPasswordFilter(args: readonly string[]): (text: string) => string {
  const secrets = args.flatMap((arg) => {
    const [, credentials, inQuery] = credentialsPattern.exec(arg) ?? [];
    return credentials === undefined ? (inQuery ?? []) : `${credentials}@`;
  });
  if (secrets.length === 0) return (text) => text;

  const pattern = new RegExp(secrets.map(escapeRegExp).join("|"), "g");
  const beginnings = secrets.map((secret) => secret.slice(0, 2));
  return (text) =>
    text
      .replace(pattern, (secret) => (secret.endsWith("@") ? "***@" : "***"))
      .replace(urlPattern, (url, scheme: string) =>
        beginnings.some((start) => url.startsWith(start, scheme.length)) ? `${scheme}***` : url,
      );
}

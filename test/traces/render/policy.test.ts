/** Tests the Content Security Policy of HTML reports. */

import { expect, test } from "vitest";

import { renderTracePage } from "#checker/model-check/playground/page.ts";
import { toyLassoTrace } from "#test/traces/format/toy-traces.ts";

/** Matches the source expressions that cannot refer to a remote location. */
const localSource = /^(?:'none'|'unsafe-inline'|'sha256-[A-Za-z0-9+/]{43}='|data:)$/;

test("the security policy forbids remote resources and precedes every element that it governs", async () => {
  const html = await renderTracePage(toyLassoTrace);
  const policy = /<meta http-equiv="Content-Security-Policy" content="([^"]+)">/.exec(html);
  expect.assert(policy);
  const before = html.slice(0, policy.index);
  expect(before).not.toMatch(/<(?:script|style|link|img|iframe|base)\b/);
  const rules = new Map(
    (policy[1] ?? "")
      .split("; ")
      .map((rule) => [rule.split(" ")[0] ?? "", rule.split(" ").slice(1)]),
  );
  for (const [name, sources] of rules)
    for (const source of sources) expect(source, name).toMatch(localSource);
  for (const name of ["default-src", "base-uri", "form-action"])
    expect(rules.get(name)).toStrictEqual(["'none'"]);
  for (const name of ["connect-src", "frame-src", "object-src"])
    expect(rules.get(name) ?? ["'none'"]).toContain("'none'");
  expect(rules.get("script-src")?.includes("'unsafe-inline'")).toBeFalsy();
});

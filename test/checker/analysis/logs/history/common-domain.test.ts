/** Tests how the names of members and of their files lose a domain that all share. */

import { expect, test } from "vitest";

import {
  dropCommonDomain,
  elideCommonDomain,
} from "#checker/analysis/logs/history/common-domain.ts";

test.for([
  ["a.example.com b.example.com", "a b"],
  ["a.east.example.com a.west.example.com", "a.east a.west"],
  ["a.example.com b.example.com 4bc7141c11bf71da", "a b 4bc7141c11bf71da"],
  ["a.example.com b.example.org", null],
  ["a.example.com b.example.com a", null],
  ["a.example.com", null],
  ["10.0.1.5 10.0.2.5", null],
] as const)("the names %s", ([names, expected]) => {
  expect(dropCommonDomain(names.split(" ")).join(" ")).toBe(expected ?? names);
});

test.for([
  ["a.example.com.log b.example.com.log.1.gz", "a.*.log b.*.log.1.gz"],
  ["a.east.example.com.log a.west.example.com.log", "a.east.*.log a.west.*.log"],
  ["a.eu.example.com/etcd.log b.eu.example.com/etcd.log", "a.*.com/etcd.log b.*.com/etcd.log"],
  ["a.etcd.log.gz b.etcd.log.gz", null],
  ["10.0.0.1.log 10.0.0.2.log", null],
  ["a.log b.log", null],
] as const)("the files %s", ([paths, expected]) => {
  expect(elideCommonDomain(paths.split(" ")).join(" ")).toBe(expected ?? paths);
});

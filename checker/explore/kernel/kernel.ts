/**
 * The inner loop of the search, in AssemblyScript; `npm run kernel` compiles it. It computes and
 * deduplicates the successors of packed states, and caches every query to the host.
 */

import * as at from "./layout";

/** Queries the host. A negative result means that the bound `~answer` was hit. */
@external("host", "answer")
declare function answer(question: i32, a: i32, b: i32): i32;

/** Reports the bit set of properties that the step from `source` to the state at `to` violates. */
@external("host", "violation")
declare function onViolation(properties: i32, source: i32, to: usize): void;

let slots: i32 = 0;
/** How a state is packed (packing.ts). */
let partBits: i32 = 18;
let partMask: i32 = 0;
let sharedShift: i32 = 54;
let sharedMask: i32 = 0;
let hasCanonical: bool = false;
let hasProperties: bool = false;
let keepsGraph: bool = false;

/** The numbers of new states and edges in the current expansion. */
export let found: i32 = 0;
export let emitted: i32 = 0;
export let states: i32 = 0;
/** Set when memory runs out, which invalidates the current expansion. */
export let isFull: bool = false;
/** The bit set of properties that are not yet violated. */
export let holding: i32 = 0;

export function start(slotCount: i32, canonical: bool, properties: i32, graph: bool): void {
  slots = slotCount;
  hasCanonical = canonical;
  hasProperties = properties > 0;
  holding = (1 << properties) - 1;
  keepsGraph = graph;
  visitedBytes = 8 * WORDS + (graph ? 4 : 0);
  if (!reserveVisited()) isFull = true;
}

export function packAs(bitsOfPart: i32, shiftOfShared: i32, bitsOfShared: i32): void {
  partBits = bitsOfPart;
  partMask = <i32>((<i64>1 << min(partBits, 31)) - 1);
  sharedShift = shiftOfShared;
  sharedMask = (1 << bitsOfShared) - 1;
}

@inline
function component(from: usize, index: i32): i32 {
  return load<i32>(from + 4 * index);
}

@inline
function setComponent(to: usize, index: i32, value: i32): void {
  store<i32>(to + 4 * index, value);
}

@inline
function partAt(part: i32): usize {
  return at.localStatesAddress + part * at.localStateBytes;
}

@inline
function pack(from: usize, to: usize): void {
  let word: i64 = 0;
  let shift = 0;
  for (let slot = 0; slot < slots; slot += 1) {
    if (WORDS > 1 && shift + partBits > 64) {
      store<i64>(to, word);
      to += 8;
      word = 0;
      shift = 0;
    }
    word |= <i64>component(from, slot) << shift;
    shift += partBits;
  }
  store<i64>(to, word | (<i64>component(from, slots) << sharedShift));
}

export function unpack(from: usize, to: usize): void {
  let word = load<i64>(from);
  let shift = 0;
  for (let slot = 0; slot < slots; slot += 1) {
    if (WORDS > 1 && shift + partBits > 64) {
      from += 8;
      word = load<i64>(from);
      shift = 0;
    }
    setComponent(to, slot, <i32>(word >>> shift) & partMask);
    shift += partBits;
  }
  setComponent(to, slots, <i32>(word >>> sharedShift) & sharedMask);
}

// Hash tables with open addressing. A key is one word or more, the first of them never 0. An entry's home
// grows with its hash, so that a table can be enlarged where it is.

/** Overflow slots after the last home position. */
const tail: u32 = 4096;

@inline
function hashOf(key: usize, keyWords: i32): u32 {
  let mixed = load<u64>(key);
  for (let word = 1; word < keyWords; word += 1) {
    mixed = ((mixed ^ (mixed >> 31)) * 0xd6e8feb86659fd93) ^ load<u64>(key + 8 * word);
  }
  return hashOfWord(mixed);
}

@inline
function hashOfWord(key: u64): u32 {
  return <u32>(((key ^ (key >> 32)) * 0x9e3779b97f4a7c15) >> 32);
}

@inline
function homeOf(hash: u32, places: u32): u32 {
  return <u32>((<u64>hash * <u64>places) >> 32);
}

@inline
function isSame(one: usize, other: usize): bool {
  if (load<i64>(one) != load<i64>(other)) return false;
  for (let word = 1; word < WORDS; word += 1) {
    if (load<i64>(one + 8 * word) != load<i64>(other + 8 * word)) return false;
  }
  return true;
}

@inline
function copyState(from: usize, to: usize): void {
  for (let word = 0; word < WORDS; word += 1) store<i64>(to + 8 * word, load<i64>(from + 8 * word));
}

/** Copies an entry whose size is a multiple of four bytes, and at least eight. */
@inline
function copyEntry(from: usize, to: usize, bytes: u32): void {
  let byte: u32 = 0;
  for (; byte + 8 <= bytes; byte += 8) store<i64>(to + byte, load<i64>(from + byte));
  if (byte < bytes) store<i32>(to + byte, load<i32>(from + byte));
}

/** Rehashes in place, from the end. Entries that would move backwards are buffered. */
function enlarge(table: usize, bytes: u32, keyWords: i32, old: u32, places: u32): void {
  let aside: usize = at.asideAddress;
  for (let from = table + (old + tail - 1) * bytes; from >= table; from -= bytes) {
    if (load<i64>(from) == 0) continue;
    const home = table + homeOf(hashOf(from, keyWords), places) * bytes;
    if (home == from) continue;
    const to = home > from ? freePlace(home, bytes) : aside;
    if (home < from) aside += bytes;
    if (aside > <usize>at.asideEnd) unreachable();
    copyEntry(from, to, bytes);
    for (let byte: u32 = 0; byte < bytes; byte += 4) store<i32>(from + byte, 0);
  }
  for (let from: usize = at.asideAddress; from < aside; from += bytes) {
    const home = table + homeOf(hashOf(from, keyWords), places) * bytes;
    copyEntry(from, freePlace(home, bytes), bytes);
  }
}

@inline
function freePlace(home: usize, bytes: u32): usize {
  let to = home;
  while (load<i64>(to) != 0) to += bytes;
  return to;
}

export let maxMemoPlaces: u32 = at.maxMemoPlaces;
export let memoPlaces: u32 = 1 << 12;
export let memoCount: i32 = 0;

/** Queries the host through the cache. */
function ask(question: i32, a: i32, b: i32): i32 {
  const key = (<i64>question << 58) | (<i64>a << 31) | <i64>b;
  const hash = hashOfWord(key);
  let to: usize = at.memoAddress + homeOf(hash, memoPlaces) * at.memoEntryBytes;
  for (;;) {
    const known = load<i64>(to);
    if (known == key) return load<i32>(to, 8);
    if (known == 0) break;
    to += at.memoEntryBytes;
  }
  const value = answer(question, a, b);
  if (2 * memoCount > <i32>memoPlaces) {
    if (memoPlaces < maxMemoPlaces) {
      enlarge(at.memoAddress, at.memoEntryBytes, 1, memoPlaces, 2 * memoPlaces);
      memoPlaces *= 2;
    } else {
      // The table is only a cache, so a full one is emptied and the search continues.
      memory.fill(at.memoAddress, 0, (memoPlaces + tail) * at.memoEntryBytes);
      memoCount = 0;
    }
  }
  memoCount += 1;
  to = freePlace(at.memoAddress + homeOf(hash, memoPlaces) * at.memoEntryBytes, at.memoEntryBytes);
  store<i64>(to, key);
  store<i32>(to, value, 8);
  return value;
}

/** Applies a guard to the shared state. A negative result encodes a bound hit. */
@inline
function pass(guard: i32, shared: i32): i32 {
  if ((guard | shared) >= at.gridSide) return ask(at.queryGuard, guard, shared);
  const place: usize = at.gridAddress + (guard * at.gridSide + shared) * 4;
  const known = load<i32>(place);
  if (known != 0) return known;
  const passed = answer(at.queryGuard, guard, shared);
  store<i32>(place, passed);
  return passed;
}

// Successors.

/** Expands states until all are done or the output buffer is full. Returns how many it expanded. */
export function expand(sources: i32): i32 {
  found = 0;
  emitted = 0;
  let source = 0;
  for (; source < sources && emitted <= at.maxEmitted - at.maxDegree; source += 1) {
    const before = emitted;
    unpack(at.sourcesAddress + source * 8 * WORDS, at.draftAddress);
    if (!takeAmple(source)) takeAll(source);
    store<i32>(at.degreesAddress + source * 4, emitted - before);
  }
  settle();
  return source;
}

@inline
function movesOf(part: i32): usize {
  const known = load<i32>(partAt(part), at.localStateTransitionsOffset);
  return known != 0 ? known : answer(at.queryTransitions, part, 0);
}

/** Takes the first ample transition. Returns false if there is none or a bound prevents it. */
function takeAmple(source: i32): bool {
  for (let slot = 0; slot < slots; slot += 1) {
    const ample = load<i32>(movesOf(component(at.draftAddress, slot)), at.transitionListAmpleOffset);
    if (ample != 0) {
      const before = emitted;
      take(slot, ample, source);
      return emitted > before;
    }
  }
  return false;
}

function takeAll(source: i32): void {
  for (let slot = 0; slot < slots; slot += 1) {
    const moves = movesOf(component(at.draftAddress, slot));
    store<i32>(moves, load<i32>(moves, at.transitionListTimesOffset) + 1, at.transitionListTimesOffset);
    let move = moves + at.transitionListFirstOffset;
    for (let left = load<i32>(moves, at.transitionListCountOffset); left > 0; left -= 1) {
      take(slot, move, source);
      move += load<i32>(move, at.transitionBytesOffset);
    }
  }
}

function refuse(bound: i32): void {
  const counter: usize = at.refusalsAddress + bound * 8;
  store<i64>(counter, load<i64>(counter) + 1);
}

/** Applies a transition's guard and messages, then restores the draft state. */
function take(slot: i32, move: usize, source: i32): void {
  const part = component(at.draftAddress, slot);
  const shared = component(at.draftAddress, slots);
  let label = load<i32>(move, at.transitionLabelOffset);
  const guard = load<i32>(move, at.transitionGuardOffset);
  if (guard != 0) {
    const passed = pass(guard, shared);
    if (passed < 0) return refuse(~passed);
    setComponent(at.draftAddress, slots, passed >> 8);
    label |= passed & 255;
  }
  setComponent(at.draftAddress, slot, load<i32>(move, at.transitionTargetOffset));
  const before = emitted;
  const end = move + load<i32>(move, at.transitionBytesOffset);
  const violated = load<i32>(move, at.transitionViolatedOffset);
  if (end == move + at.transitionSentOffset) emit(at.draftAddress, source, label, violated);
  else send(move + at.transitionSentOffset, end, source, label, violated);
  store<i32>(move, load<i32>(move, at.transitionTimesOffset) + emitted - before, at.transitionTimesOffset);
  setComponent(at.draftAddress, slot, part);
  setComponent(at.draftAddress, slots, shared);
}

/** Delivers the messages from `sent` to `end`, branching on their outcomes. */
function send(sent: usize, end: usize, source: i32, label: i32, violated: i32): void {
  if (sent == end) return emit(at.draftAddress, source, label, violated);
  const to = load<i32>(sent);
  const part = component(at.draftAddress, to);
  const shared = component(at.draftAddress, slots);
  const view = load<i32>(at.sharedStatesAddress + shared * at.sharedBytes, at.sharedViewOffset);
  const outcomes = <usize>ask(at.queryReceived, part, load<i32>(sent, 4) | view);
  const count = load<i32>(outcomes);
  if (count == 0) return refuse(load<i32>(outcomes, 4));
  const last = outcomes + at.outcomesFirstOffset + count * at.outcomeBytes;
  for (let outcome = outcomes + at.outcomesFirstOffset; outcome < last; outcome += at.outcomeBytes) {
    const guard = load<i32>(outcome, 4);
    let marks = 0;
    if (guard != 0) {
      const passed = pass(guard, shared);
      if (passed < 0) {
        refuse(~passed);
        continue;
      }
      setComponent(at.draftAddress, slots, passed >> 8);
      marks = passed & 255;
    }
    setComponent(at.draftAddress, to, load<i32>(outcome));
    send(sent + at.sentBytes, end, source, label | marks, violated | load<i32>(outcome, 8));
    setComponent(at.draftAddress, slots, shared);
  }
  setComponent(at.draftAddress, to, part);
}

/** Returns the relabelling to a state's canonical form, or 0 if it is canonical. */
function relabellingOf(state: usize): i32 {
  let signatures = 0;
  for (let slot = 0; slot < slots; slot += 1) {
    const own = load<i32>(partAt(component(state, slot)), at.localStateSignatureOffset);
    signatures = ask(at.querySignature, signatures, own);
  }
  return ask(at.queryRelabelling, signatures, 0);
}

/** Applies a relabelling and returns the address of the result. */
function canonicalOf(state: usize, relabelling: i32): usize {
  const record: usize = at.relabellingsAddress + relabelling * at.relabellingBytes;
  const bound = load<i32>(record);
  if (bound != 0) refuse(bound - 1);
  for (let slot = 0; slot < slots; slot += 1) {
    const part = ask(at.queryRelabelled, component(state, slot), relabelling);
    setComponent(at.canonicalAddress, component(record + 4, slot), part);
  }
  const shared = ask(at.queryRelabelledShared, component(state, slots), relabelling);
  setComponent(at.canonicalAddress, slots, shared);
  return at.canonicalAddress;
}

// The visited set.

let staged: i32 = 0;
let visitedBytes: u32 = 8;
let visitedPlaces: u32 = 1 << 12;
/** Accumulates prefetched words, so that the compiler keeps the loads. */
export let touched: i64 = 0;

/** Returns the combined size of the cache and the visited set. */
export function bytes(): f64 {
  return <f64>memoPlaces * at.memoEntryBytes + <f64>(visitedPlaces + tail) * <f64>visitedBytes;
}

/** Adds every canonical form of a state. `source` is -1 for an initial state. */
export function emit(state: usize, source: i32, label: i32, violated: i32): void {
  let relabelling = hasCanonical ? relabellingOf(state) : 0;
  if (relabelling == 0) return stage(state, source, label, violated);
  while (relabelling != 0) {
    stage(canonicalOf(state, relabelling), source, label, violated);
    const record: usize = at.relabellingsAddress + relabelling * at.relabellingBytes;
    relabelling = load<i32>(record, at.relabellingOtherOffset);
  }
}

/** Adds a state to the batch. */
function stage(state: usize, source: i32, label: i32, violated: i32): void {
  if (emitted == at.maxEmitted) unreachable();
  emitted += 1;
  const to: usize = at.batchAddress + staged * 8 * WORDS;
  pack(state, to);
  if ((violated & holding) != 0) violation(violated & holding, source, to);
  const hash = hashOf(to, WORDS);
  if (!keepsGraph) {
    const recent: usize = at.recentAddress + (hash >>> (32 - at.recentBits)) * 8 * WORDS;
    if (isSame(recent, to)) return;
    copyState(to, recent);
  }
  store<i32>(at.originsAddress + staged * 8, source);
  store<i32>(at.originsAddress + staged * 8, label, 4);
  store<u32>(at.homesAddress + staged * 4, hash);
  staged += 1;
  if (staged == at.maxBatch) settle();
}

/** Looks the batch up. All homes are read before any is compared, so that memory's latencies overlap. */
export function settle(): void {
  if (!makeRoom()) isFull = true;
  if (isFull) staged = 0;
  let sum: i64 = 0;
  for (let item = 0; item < staged; item += 1) {
    const home = at.visitedAddress + homeOf(load<u32>(at.homesAddress + item * 4), visitedPlaces) * visitedBytes;
    store<u32>(at.homesAddress + item * 4, <u32>home);
    sum ^= load<i64>(home);
  }
  touched = sum;
  const firstEdge = emitted - staged;
  for (let item = 0; item < staged; item += 1) {
    const state: usize = at.batchAddress + item * 8 * WORDS;
    let to: usize = load<u32>(at.homesAddress + item * 4);
    while (load<i64>(to) != 0 && !isSame(to, state)) to += visitedBytes;
    if (load<i64>(to) == 0) add(state, to, load<i32>(at.originsAddress + item * 8));
    if (!keepsGraph) continue;
    const edge: usize = at.edgesAddress + (firstEdge + item) * 8;
    store<i32>(edge, load<i32>(to + 8 * WORDS));
    store<i32>(edge, load<i32>(at.originsAddress + item * 8, 4), 4);
  }
  staged = 0;
}

/** Empties the visited set, so that a kernel with another packing can take over the memory. */
export function clearVisited(): void {
  memory.fill(at.visitedAddress, 0, (visitedPlaces + tail) * visitedBytes);
  memory.fill(at.recentAddress, 0, (8 * WORDS) << at.recentBits);
}

/** Adds an unpacked state that another kernel found and checked. Leaves its packed form at `foundAt`. */
export function restore(state: usize): void {
  pack(state, at.foundAddress);
  if (!makeRoom()) isFull = true;
  if (isFull) return;
  const home = at.visitedAddress + homeOf(hashOf(at.foundAddress, WORDS), visitedPlaces) * visitedBytes;
  const to = freePlace(home, visitedBytes);
  copyState(at.foundAddress, to);
  if (keepsGraph) store<i32>(to + 8 * WORDS, states);
  states += 1;
}

function add(state: usize, to: usize, source: i32): void {
  copyState(state, to);
  if (keepsGraph) store<i32>(to + 8 * WORDS, states);
  copyState(state, at.foundAddress + found * 8 * WORDS);
  store<i32>(at.originsOfFoundAddress + found * 4, source);
  states += 1;
  found += 1;
  if (!hasProperties) return;
  const violated = verdictOf(state) & holding;
  if (violated != 0) violation(violated, source, state);
}

/** Returns the bit set of properties that a packed state violates. */
function verdictOf(packed: usize): i32 {
  const state: usize = at.canonicalAddress;
  unpack(packed, state);
  let seen = 0;
  for (let slot = 0; slot < slots; slot += 1) {
    seen = ask(at.queryObservation, seen, load<i32>(partAt(component(state, slot)), at.localStateObservationOffset));
  }
  const shared = component(state, slots);
  return ask(at.queryVerdict, seen, load<i32>(at.sharedStatesAddress + shared * at.sharedBytes, at.sharedObservationOffset));
}

function violation(properties: i32, source: i32, to: usize): void {
  holding &= ~properties;
  onViolation(properties, source, to);
}

function makeRoom(): bool {
  while (4 * <u64>(states + staged) > 3 * <u64>visitedPlaces) {
    const old = visitedPlaces;
    visitedPlaces *= 2;
    if (!reserveVisited()) {
      visitedPlaces = old;
      return false;
    }
    enlarge(at.visitedAddress, visitedBytes, WORDS, old, visitedPlaces);
  }
  return true;
}

function reserveVisited(): bool {
  const end: u64 = <u64>at.visitedAddress + <u64>(visitedPlaces + tail) * visitedBytes;
  const pages = <i64>((end + 0xffff) >> 16) - memory.size();
  return end < 0xffff_0000 && (pages <= 0 || memory.grow(<i32>pages) >= 0);
}

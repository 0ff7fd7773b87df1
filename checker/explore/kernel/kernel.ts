/**
 * Implements the inner loop of the search in AssemblyScript, which `npm run kernel` compiles to
 * WebAssembly. It computes and deduplicates the successors of packed states. It queries the host
 * (kernel-host.ts) for the system's transitions, and caches every result.
 */

import * as layout from "./layout";

/** Calls `WasmKernelHost.answerQuery`, which documents the result of each query. */
@external("host", "answer")
declare function queryHost(queryCode: i32, a: i32, b: i32): i32;

/** Reports the bit set of properties that the step from `source` to the state at `to` violates. */
@external("host", "violation")
declare function onViolation(properties: i32, source: i32, to: usize): void;

let processCount: i32 = 0;
/** These variables describe how a state is packed; see `StateBitLayout` in packing.ts. */
let localStateBits: i32 = 18;
let localStateMask: i32 = 0;
let sharedShift: i32 = 54;
let sharedMask: i32 = 0;
let hasCanonical: bool = false;
let hasProperties: bool = false;
let keepsGraph: bool = false;

/**
 * The number of new states, and the number of edges, that the current call of `expandStates` has
 * found.
 */
export let newStateCount: i32 = 0;
export let emittedEdgeCount: i32 = 0;
let visitedCount: i32 = 0;
/** Whether memory has run out, in which case the results of the current expansion are invalid. */
export let isOutOfMemory: bool = false;
/** The bit set of properties that are not yet violated. */
let unviolatedProperties: i32 = 0;

/** Configures the kernel for one search and allocates the visited set. */
export function initializeSearchKernel(
  processes: i32,
  canonical: bool,
  properties: i32,
  graph: bool,
): void {
  processCount = processes;
  hasCanonical = canonical;
  hasProperties = properties > 0;
  unviolatedProperties = (1 << properties) - 1;
  keepsGraph = graph;
  visitedEntryBytes = 8 * WORDS + (graph ? 4 : 0);
  if (!allocateVisitedSet()) isOutOfMemory = true;
}

export function setStateBitLayout(localStateWidth: i32, sharedOffset: i32, sharedWidth: i32): void {
  localStateBits = localStateWidth;
  localStateMask = <i32>(((<i64>1) << min(localStateBits, 31)) - 1);
  sharedShift = sharedOffset;
  sharedMask = (1 << sharedWidth) - 1;
}

@inline
function loadId(from: usize, index: i32): i32 {
  return load<i32>(from + 4 * index);
}

@inline
function storeId(to: usize, index: i32, value: i32): void {
  store<i32>(to + 4 * index, value);
}

@inline
function localStateRecordOf(localState: i32): usize {
  return layout.localStateRecordsAddress + localState * layout.localStateRecordBytes;
}

@inline
function packState(from: usize, to: usize): void {
  let word: i64 = 0;
  let shift = 0;
  for (let processIndex = 0; processIndex < processCount; processIndex += 1) {
    if (WORDS > 1 && shift + localStateBits > 64) {
      store<i64>(to, word);
      to += 8;
      word = 0;
      shift = 0;
    }
    word |= (<i64>loadId(from, processIndex)) << shift;
    shift += localStateBits;
  }
  store<i64>(to, word | ((<i64>loadId(from, processCount)) << sharedShift));
}

export function unpackState(from: usize, to: usize): void {
  let word = load<i64>(from);
  let shift = 0;
  for (let processIndex = 0; processIndex < processCount; processIndex += 1) {
    if (WORDS > 1 && shift + localStateBits > 64) {
      from += 8;
      word = load<i64>(from);
      shift = 0;
    }
    storeId(to, processIndex, (<i32>(word >>> shift)) & localStateMask);
    shift += localStateBits;
  }
  storeId(to, processCount, (<i32>(word >>> sharedShift)) & sharedMask);
}

// Hash tables with linear probing. A key is one or more words, and its first word is never 0. The
// slot at which probing for an entry starts is called its home slot. Home slots increase
// monotonically with the hash, so a table can grow in place.

/**
 * The number of extra slots after the last home slot. They are needed because probing does not wrap
 * around.
 */
const overflowSlots: u32 = 4096;

@inline
function hashKey(key: usize, keyWords: i32): u32 {
  let mixed = load<u64>(key);
  for (let word = 1; word < keyWords; word += 1) {
    mixed = ((mixed ^ (mixed >> 31)) * 0xd6e8feb86659fd93) ^ load<u64>(key + 8 * word);
  }
  return hashWord(mixed);
}

@inline
function hashWord(key: u64): u32 {
  return <u32>(((key ^ (key >> 32)) * 0x9e3779b97f4a7c15) >> 32);
}

@inline
function homeSlotOf(hash: u32, slotCount: u32): u32 {
  return <u32>((<u64>hash * <u64>slotCount) >> 32);
}

@inline
function areStatesEqual(a: usize, b: usize): bool {
  if (load<i64>(a) != load<i64>(b)) return false;
  for (let word = 1; word < WORDS; word += 1) {
    if (load<i64>(a + 8 * word) != load<i64>(b + 8 * word)) return false;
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

/**
 * Grows a table in place by rehashing its entries from last to first. An entry that would move to a
 * lower address is copied to a buffer and reinserted after all other entries have moved.
 */
function growTable(
  table: usize,
  bytes: u32,
  keyWords: i32,
  oldSlotCount: u32,
  slotCount: u32,
): void {
  let bufferEnd: usize = layout.rehashBufferAddress;
  for (
    let from = table + (oldSlotCount + overflowSlots - 1) * bytes;
    from >= table;
    from -= bytes
  ) {
    if (load<i64>(from) == 0) continue;
    const home = table + homeSlotOf(hashKey(from, keyWords), slotCount) * bytes;
    if (home == from) continue;
    const to = home > from ? findFreeSlot(home, bytes) : bufferEnd;
    if (home < from) bufferEnd += bytes;
    if (bufferEnd > <usize>layout.rehashBufferEndAddress) unreachable();
    copyEntry(from, to, bytes);
    for (let byte: u32 = 0; byte < bytes; byte += 4) store<i32>(from + byte, 0);
  }
  for (let from: usize = layout.rehashBufferAddress; from < bufferEnd; from += bytes) {
    const home = table + homeSlotOf(hashKey(from, keyWords), slotCount) * bytes;
    copyEntry(from, findFreeSlot(home, bytes), bytes);
  }
}

@inline
function findFreeSlot(home: usize, bytes: u32): usize {
  let to = home;
  while (load<i64>(to) != 0) to += bytes;
  return to;
}

export let queryCacheSlotLimit: u32 = layout.maxQueryCacheSlots;
export let queryCacheSlotCount: u32 = 1 << 12;
export let queryCacheEntryCount: i32 = 0;

/**
 * Returns the cached result of a query. On a cache miss, queries the host and caches the result.
 */
function queryCached(queryCode: i32, a: i32, b: i32): i32 {
  const key = ((<i64>queryCode) << 58) | ((<i64>a) << 31) | (<i64>b);
  const hash = hashWord(key);
  let to: usize =
    layout.queryCacheAddress + homeSlotOf(hash, queryCacheSlotCount) * layout.queryCacheEntryBytes;
  for (;;) {
    const cached = load<i64>(to);
    if (cached == key) return load<i32>(to, 8);
    if (cached == 0) break;
    to += layout.queryCacheEntryBytes;
  }
  const value = queryHost(queryCode, a, b);
  if (2 * queryCacheEntryCount > <i32>queryCacheSlotCount) {
    if (queryCacheSlotCount < queryCacheSlotLimit) {
      growTable(
        layout.queryCacheAddress,
        layout.queryCacheEntryBytes,
        1,
        queryCacheSlotCount,
        2 * queryCacheSlotCount,
      );
      queryCacheSlotCount *= 2;
    } else {
      // The table is only a cache, so a full one is emptied and the search continues.
      memory.fill(
        layout.queryCacheAddress,
        0,
        (queryCacheSlotCount + overflowSlots) * layout.queryCacheEntryBytes,
      );
      queryCacheEntryCount = 0;
    }
  }
  queryCacheEntryCount += 1;
  to = findFreeSlot(
    layout.queryCacheAddress + homeSlotOf(hash, queryCacheSlotCount) * layout.queryCacheEntryBytes,
    layout.queryCacheEntryBytes,
  );
  store<i64>(to, key);
  store<i32>(to, value, 8);
  return value;
}

/**
 * Applies a transition's effect to the shared state. Returns the ID of the new shared state,
 * shifted left by 8 bits and combined with the edge's label bits. A negative result `r` means that
 * the bound with index `~r` prevents the transition.
 */
@inline
function applyGuard(sharedEffect: i32, shared: i32): i32 {
  if ((sharedEffect | shared) >= layout.guardCacheSideLength)
    return queryCached(layout.applyGuardHostQueryCode, sharedEffect, shared);
  const cacheAddress: usize =
    layout.guardCacheAddress + (sharedEffect * layout.guardCacheSideLength + shared) * 4;
  const cached = load<i32>(cacheAddress);
  if (cached != 0) return cached;
  const guardResult = queryHost(layout.applyGuardHostQueryCode, sharedEffect, shared);
  store<i32>(cacheAddress, guardResult);
  return guardResult;
}

// Successor generation.

/**
 * Computes the successors of up to `sourceCount` states, and stops early if the output buffer is
 * full. Returns the number of states that were expanded.
 */
export function expandStates(sourceCount: i32): i32 {
  newStateCount = 0;
  emittedEdgeCount = 0;
  let source = 0;
  for (
    ;
    source < sourceCount &&
    emittedEdgeCount <= layout.maxEdgesEmittedPerBatch - layout.maxSuccessorsPerState;
    source += 1
  ) {
    const before = emittedEdgeCount;
    unpackState(layout.statesToExpandAddress + source * 8 * WORDS, layout.workingStateAddress);
    if (!takeAmpleTransition(source)) takeAllTransitions(source);
    store<i32>(layout.outDegreesAddress + source * 4, emittedEdgeCount - before);
  }
  flushSuccessorBatch();
  return source;
}

@inline
function transitionListOf(localState: i32): usize {
  const cached = load<i32>(localStateRecordOf(localState), layout.localStateTransitionListOffset);
  return cached != 0 ? cached : queryHost(layout.listTransitionsHostQueryCode, localState, 0);
}

/**
 * Takes the first transition that is an ample set by itself (partial-order reduction). Returns
 * false if there is no such transition, or if a bound prevents the transition.
 */
function takeAmpleTransition(source: i32): bool {
  for (let processIndex = 0; processIndex < processCount; processIndex += 1) {
    const ample = load<i32>(
      transitionListOf(loadId(layout.workingStateAddress, processIndex)),
      layout.transitionListAmpleAddressOffset,
    );
    if (ample != 0) {
      const before = emittedEdgeCount;
      takeTransition(processIndex, ample, source);
      return emittedEdgeCount > before;
    }
  }
  return false;
}

function takeAllTransitions(source: i32): void {
  for (let processIndex = 0; processIndex < processCount; processIndex += 1) {
    const transitionList = transitionListOf(loadId(layout.workingStateAddress, processIndex));
    store<i32>(
      transitionList,
      load<i32>(transitionList, layout.transitionListExpansionCountOffset) + 1,
      layout.transitionListExpansionCountOffset,
    );
    let transition = transitionList + layout.transitionListHeaderBytes;
    for (
      let remaining = load<i32>(transitionList, layout.transitionListLengthOffset);
      remaining > 0;
      remaining -= 1
    ) {
      takeTransition(processIndex, transition, source);
      transition += load<i32>(transition, layout.transitionSizeOffset);
    }
  }
}

function countBoundHit(bound: i32): void {
  const counter: usize = layout.boundHitCountersAddress + bound * 8;
  store<i64>(counter, load<i64>(counter) + 1);
}

/** Emits the successors that a transition produces. The working state is restored afterwards. */
function takeTransition(processIndex: i32, transition: usize, source: i32): void {
  const localState = loadId(layout.workingStateAddress, processIndex);
  const shared = loadId(layout.workingStateAddress, processCount);
  let label = load<i32>(transition, layout.transitionEdgeLabelOffset);
  const sharedEffect = load<i32>(transition, layout.transitionSharedEffectOffset);
  if (sharedEffect != 0) {
    const guardResult = applyGuard(sharedEffect, shared);
    if (guardResult < 0) return countBoundHit(~guardResult);
    storeId(layout.workingStateAddress, processCount, guardResult >> 8);
    label |= guardResult & 255;
  }
  storeId(
    layout.workingStateAddress,
    processIndex,
    load<i32>(transition, layout.transitionTargetStateOffset),
  );
  const before = emittedEdgeCount;
  const end = transition + load<i32>(transition, layout.transitionSizeOffset);
  const violated = load<i32>(transition, layout.transitionViolatedPropertiesOffset);
  if (end == transition + layout.transitionHeaderBytes)
    emitSuccessor(layout.workingStateAddress, source, label, violated);
  else deliverMessages(transition + layout.transitionHeaderBytes, end, source, label, violated);
  store<i32>(
    transition,
    load<i32>(transition, layout.transitionEdgeCountOffset) + emittedEdgeCount - before,
    layout.transitionEdgeCountOffset,
  );
  storeId(layout.workingStateAddress, processIndex, localState);
  storeId(layout.workingStateAddress, processCount, shared);
}

/**
 * Delivers the messages stored from address `message` up to `end`, and emits a successor for each
 * combination of their outcomes.
 */
function deliverMessages(message: usize, end: usize, source: i32, label: i32, violated: i32): void {
  if (message == end) return emitSuccessor(layout.workingStateAddress, source, label, violated);
  const to = load<i32>(message);
  const localState = loadId(layout.workingStateAddress, to);
  const shared = loadId(layout.workingStateAddress, processCount);
  const view = load<i32>(
    layout.sharedStateRecordsAddress + shared * layout.sharedStateRecordBytes,
    layout.sharedStateViewOffset,
  );
  const outcomes = <usize>(
    queryCached(layout.receiveMessageHostQueryCode, localState, load<i32>(message, 4) | view)
  );
  const count = load<i32>(outcomes);
  if (count == 0) return countBoundHit(load<i32>(outcomes, 4));
  const last =
    outcomes + layout.receiveOutcomeListHeaderBytes + count * layout.receiveOutcomeRecordBytes;
  for (
    let outcome = outcomes + layout.receiveOutcomeListHeaderBytes;
    outcome < last;
    outcome += layout.receiveOutcomeRecordBytes
  ) {
    const sharedEffect = load<i32>(outcome, 4);
    let guardLabel = 0;
    if (sharedEffect != 0) {
      const guardResult = applyGuard(sharedEffect, shared);
      if (guardResult < 0) {
        countBoundHit(~guardResult);
        continue;
      }
      storeId(layout.workingStateAddress, processCount, guardResult >> 8);
      guardLabel = guardResult & 255;
    }
    storeId(layout.workingStateAddress, to, load<i32>(outcome));
    deliverMessages(
      message + layout.messageRecordBytes,
      end,
      source,
      label | guardLabel,
      violated | load<i32>(outcome, 8),
    );
    storeId(layout.workingStateAddress, processCount, shared);
  }
  storeId(layout.workingStateAddress, to, localState);
}

/**
 * Returns the ID of the relabeling that maps a state to its canonical form, or 0 if the state is
 * already canonical.
 */
function findRelabeling(state: usize): i32 {
  let signatures = 0;
  for (let processIndex = 0; processIndex < processCount; processIndex += 1) {
    const signature = load<i32>(
      localStateRecordOf(loadId(state, processIndex)),
      layout.localStateSignatureOffset,
    );
    signatures = queryCached(layout.appendSignatureHostQueryCode, signatures, signature);
  }
  return queryCached(layout.findRelabelingHostQueryCode, signatures, 0);
}

/** Applies a relabeling and returns the address of the result. */
function applyRelabeling(state: usize, relabeling: i32): usize {
  const record: usize =
    layout.relabelingRecordsAddress + relabeling * layout.relabelingRecordBytes;
  const bound = load<i32>(record);
  if (bound != 0) countBoundHit(bound - 1);
  for (let processIndex = 0; processIndex < processCount; processIndex += 1) {
    const localState = queryCached(
      layout.relabelLocalStateHostQueryCode,
      loadId(state, processIndex),
      relabeling,
    );
    storeId(layout.canonicalStateAddress, loadId(record + 4, processIndex), localState);
  }
  const shared = queryCached(
    layout.relabelSharedStateHostQueryCode,
    loadId(state, processCount),
    relabeling,
  );
  storeId(layout.canonicalStateAddress, processCount, shared);
  return layout.canonicalStateAddress;
}

// The visited set.

let batchSize: i32 = 0;
let visitedEntryBytes: u32 = 8;
let visitedSlotCount: u32 = 1 << 12;
/** Prefetched words are stored here, so that the compiler does not eliminate the loads. */
export let prefetchSink: i64 = 0;

/** Returns the combined size of the query cache and the visited set, in bytes. */
export function countHashTableBytes(): f64 {
  return (
    <f64>queryCacheSlotCount * layout.queryCacheEntryBytes +
    <f64>(visitedSlotCount + overflowSlots) * <f64>visitedEntryBytes
  );
}

/**
 * Adds every canonical form of an unpacked state to the batch of successors that are waiting to be
 * inserted into the visited set. `source` is -1 for an initial state.
 */
export function emitSuccessor(state: usize, source: i32, label: i32, violated: i32): void {
  let relabeling = hasCanonical ? findRelabeling(state) : 0;
  if (relabeling == 0) return addToBatch(state, source, label, violated);
  while (relabeling != 0) {
    addToBatch(applyRelabeling(state, relabeling), source, label, violated);
    const record: usize =
      layout.relabelingRecordsAddress + relabeling * layout.relabelingRecordBytes;
    relabeling = load<i32>(record, layout.relabelingAlternativeOffset);
  }
}

/** Packs a state and adds it to the batch, which is flushed when it is full. */
function addToBatch(state: usize, source: i32, label: i32, violated: i32): void {
  if (emittedEdgeCount == layout.maxEdgesEmittedPerBatch) unreachable();
  emittedEdgeCount += 1;
  const to: usize = layout.successorBatchAddress + batchSize * 8 * WORDS;
  packState(state, to);
  if ((violated & unviolatedProperties) != 0)
    reportViolation(violated & unviolatedProperties, source, to);
  const hash = hashKey(to, WORDS);
  if (!keepsGraph) {
    const recent: usize =
      layout.recentStateCacheAddress +
      (hash >>> (32 - layout.recentStateCacheIndexBits)) * 8 * WORDS;
    if (areStatesEqual(recent, to)) return;
    copyState(to, recent);
  }
  store<i32>(layout.successorBatchEdgesAddress + batchSize * 8, source);
  store<i32>(layout.successorBatchEdgesAddress + batchSize * 8, label, 4);
  store<u32>(layout.successorBatchHashesAddress + batchSize * 4, hash);
  batchSize += 1;
  if (batchSize == layout.maxSuccessorBatchSize) flushSuccessorBatch();
}

/**
 * Inserts the batch into the visited set. All home slots are prefetched before any is compared, so
 * that the CPU cache misses overlap.
 */
export function flushSuccessorBatch(): void {
  if (!ensureVisitedCapacity()) isOutOfMemory = true;
  if (isOutOfMemory) batchSize = 0;
  let sum: i64 = 0;
  for (let i = 0; i < batchSize; i += 1) {
    const home =
      layout.visitedSetAddress +
      homeSlotOf(load<u32>(layout.successorBatchHashesAddress + i * 4), visitedSlotCount) *
        visitedEntryBytes;
    store<u32>(layout.successorBatchHashesAddress + i * 4, <u32>home);
    sum ^= load<i64>(home);
  }
  prefetchSink = sum;
  const firstEdge = emittedEdgeCount - batchSize;
  for (let i = 0; i < batchSize; i += 1) {
    const state: usize = layout.successorBatchAddress + i * 8 * WORDS;
    let to: usize = load<u32>(layout.successorBatchHashesAddress + i * 4);
    while (load<i64>(to) != 0 && !areStatesEqual(to, state)) to += visitedEntryBytes;
    if (load<i64>(to) == 0)
      insertNewState(state, to, load<i32>(layout.successorBatchEdgesAddress + i * 8));
    if (!keepsGraph) continue;
    const edge: usize = layout.emittedEdgesAddress + (firstEdge + i) * 8;
    store<i32>(edge, load<i32>(to + 8 * WORDS));
    store<i32>(edge, load<i32>(layout.successorBatchEdgesAddress + i * 8, 4), 4);
  }
  batchSize = 0;
}

/** Empties the visited set, so that a kernel with a different bit layout can reuse the memory. */
export function clearVisitedSet(): void {
  memory.fill(layout.visitedSetAddress, 0, (visitedSlotCount + overflowSlots) * visitedEntryBytes);
  memory.fill(layout.recentStateCacheAddress, 0, (8 * WORDS) << layout.recentStateCacheIndexBits);
}

/**
 * Inserts an unpacked state that a previous kernel has already checked, and writes its packed form
 * to `newStatesAddress`.
 */
export function restoreVisitedState(state: usize): void {
  packState(state, layout.newStatesAddress);
  if (!ensureVisitedCapacity()) isOutOfMemory = true;
  if (isOutOfMemory) return;
  const home =
    layout.visitedSetAddress +
    homeSlotOf(hashKey(layout.newStatesAddress, WORDS), visitedSlotCount) * visitedEntryBytes;
  const to = findFreeSlot(home, visitedEntryBytes);
  copyState(layout.newStatesAddress, to);
  if (keepsGraph) store<i32>(to + 8 * WORDS, visitedCount);
  visitedCount += 1;
}

/** Inserts a new state at the address of a free slot, and checks the state invariants. */
function insertNewState(state: usize, to: usize, source: i32): void {
  copyState(state, to);
  if (keepsGraph) store<i32>(to + 8 * WORDS, visitedCount);
  copyState(state, layout.newStatesAddress + newStateCount * 8 * WORDS);
  store<i32>(layout.newStateParentsAddress + newStateCount * 4, source);
  visitedCount += 1;
  newStateCount += 1;
  if (!hasProperties) return;
  const violated = findViolatedInvariants(state) & unviolatedProperties;
  if (violated != 0) reportViolation(violated, source, state);
}

/** Returns the bit set of properties that a packed state violates. */
function findViolatedInvariants(packed: usize): i32 {
  const state: usize = layout.canonicalStateAddress;
  unpackState(packed, state);
  let observations = 0;
  for (let processIndex = 0; processIndex < processCount; processIndex += 1) {
    observations = queryCached(
      layout.appendObservationHostQueryCode,
      observations,
      load<i32>(
        localStateRecordOf(loadId(state, processIndex)),
        layout.localStateObservationOffset,
      ),
    );
  }
  const shared = loadId(state, processCount);
  return queryCached(
    layout.checkInvariantsHostQueryCode,
    observations,
    load<i32>(
      layout.sharedStateRecordsAddress + shared * layout.sharedStateRecordBytes,
      layout.sharedStateObservationOffset,
    ),
  );
}

function reportViolation(properties: i32, source: i32, to: usize): void {
  unviolatedProperties &= ~properties;
  onViolation(properties, source, to);
}

/**
 * Grows the visited set until it is at most three quarters full. Returns false if memory runs out.
 */
function ensureVisitedCapacity(): bool {
  while (4 * <u64>(visitedCount + batchSize) > 3 * <u64>visitedSlotCount) {
    const oldSlotCount = visitedSlotCount;
    visitedSlotCount *= 2;
    if (!allocateVisitedSet()) {
      visitedSlotCount = oldSlotCount;
      return false;
    }
    growTable(layout.visitedSetAddress, visitedEntryBytes, WORDS, oldSlotCount, visitedSlotCount);
  }
  return true;
}

function allocateVisitedSet(): bool {
  const end: u64 =
    <u64>layout.visitedSetAddress + <u64>(visitedSlotCount + overflowSlots) * visitedEntryBytes;
  const pages = <i64>((end + 0xffff) >> 16) - memory.size();
  return end < 0xffff_0000 && (pages <= 0 || memory.grow(<i32>pages) >= 0);
}

/**
 * The controls that a page gains from having a model: the tools in its toolbar, the moves in its menu
 * "More", and a menu for each member. Each control only calls the {@link Session}.
 */

import { attempt, union, xor } from "es-toolkit";
import { useMemo, useState } from "preact/hooks";

import { escapeInvisibleCharacters } from "#traces/render/html/page-data.ts";
import { Prose } from "#traces/render/html/page-helpers.tsx";
import { savedTraceName } from "#traces/render/replay-command.ts";
import { getTip, type Branch } from "./branch.ts";
import { Help, useMoveKeys, withKey } from "./keys.tsx";
import { CommonMoves, OccasionalMoves } from "./member-menu.tsx";
import { describeMoveFailure, listNextSteps } from "./moves.ts";
import { saveBranch } from "./record.ts";
import { copyLink, downloadPage, downloadTrace } from "./save.ts";
import type { Session } from "./session.ts";

interface SessionProps {
  readonly session: Session;
}

interface BranchProps extends SessionProps {
  /** The branch up to the step that a move would follow. */
  readonly branch: Branch;
}

export function Tools({ session }: SessionProps) {
  const { start } = session.state;
  return (
    <>
      <StepField session={session} />
      {start.root === null ? (
        <button onClick={() => session.say(start.refusal)}>What if?</button>
      ) : (
        <>
          <button
            {...withKey("undo")}
            aria-disabled={!session.canUndo}
            onClick={() => session.undo()}
          >
            Undo
          </button>
          <button
            {...withKey("redo")}
            class="redo"
            aria-disabled={!session.canRedo}
            onClick={() => session.redo()}
          >
            Redo
          </button>
        </>
      )}
      <StartSelect session={session} />
      <Help />
      <p role="status">
        <Prose text={session.describeStatus()} />
      </p>
    </>
  );
}

/** Shows how many steps have been taken. Time pauses while the reader types another number. */
function StepField({ session: { playback } }: SessionProps) {
  const count = playback.step + 1;
  const goTo = (wanted: number): void => playback.select(Math.min(wanted - 1, playback.played));
  return (
    <label>
      {"Step "}
      <input
        {...withKey("goToStep")}
        type="number"
        min={0}
        value={count}
        onFocus={() => goTo(count)}
        onChange={({ currentTarget }) => goTo(Math.trunc(currentTarget.valueAsNumber) || 0)}
        onKeyDown={leaveField}
      />
    </label>
  );
}

/** Returns the focus to the steps, since the field keeps the arrow keys and the digits for itself. */
function leaveField({ key }: KeyboardEvent): void {
  if (key === "Enter" || key === "Escape")
    document.querySelector<HTMLElement>(".timeline")!.focus();
}

/** Chooses between a playground's free play and its numbered lessons. */
function StartSelect({ session }: SessionProps) {
  if (session.starts.length === 0) return null;
  return (
    <select
      aria-label="Lesson"
      value={session.state.start.index}
      onChange={({ currentTarget }) => session.chooseStart(currentTarget.selectedIndex)}
    >
      {session.starts.map(({ title }, i) => (
        <option key={i} value={i}>
          {escapeInvisibleCharacters(i === 0 ? title : `${i}. ${title}`)}
        </option>
      ))}
    </select>
  );
}

/** The moves that concern the whole cluster, if the page allows any, and the ways to save. */
export function MoreMenu({ session, branch }: SessionProps & { readonly branch: Branch | null }) {
  return (
    <div onClickCapture={closeMenu}>
      {branch && <ClusterMoves session={session} branch={branch} />}
      <SaveButtons session={session} />
      <button popovertarget="help">Keys (?)</button>
    </div>
  );
}

function SaveButtons({ session }: SessionProps) {
  const { step } = session.playback;
  async function saveAsTrace(): Promise<string> {
    const untouched = session.getUntouchedTrace();
    if (untouched !== null) return downloadTrace(untouched, savedTraceName, session.moduleFiles);
    return downloadTrace(
      await saveBranch(session.getPlayedBranch()),
      "what-if.trace.json",
      session.moduleFiles,
    );
  }
  function run(save: () => Promise<string> | string): void {
    session.saveLink();
    void Promise.resolve(save()).catch(describeMoveFailure).then(session.say);
  }
  return (
    <>
      <button onClick={() => run(() => copyLink(step))}>Copy link</button>
      <button onClick={() => run(() => downloadPage(step))}>Save page</button>
      <button onClick={() => run(saveAsTrace)}>Save trace</button>
    </>
  );
}

function ClusterMoves({ session, branch }: BranchProps) {
  return (
    <>
      <button {...withKey("deliverAll")} onClick={() => session.move("deliver")}>
        Deliver everything
      </button>
      <button {...withKey("heal")} onClick={() => session.move("heal")}>
        Heal every link
      </button>
      <VariantSwitches session={session} branch={branch} />
      <button {...withKey("compare")} onClick={() => session.openComparison()}>
        Compare runs with and without PreVote
      </button>
      <button onClick={() => session.startOver()}>Start over</button>
    </>
  );
}

const commonVariants = ["raft-basic", "etcd-3.1.4", "etcd-3.4", "etcd-3.6"];

function VariantSwitches({ session, branch }: BranchProps) {
  const { cluster, setup } = getTip(branch);
  const { name } = setup.variant;
  const hasPreVote = cluster.memberRules.every(({ preVote }) => preVote);
  return (
    <>
      <button
        {...withKey("preVote")}
        onClick={() => session.togglePreVote(branch)}
      >{`Turn PreVote ${hasPreVote ? "off" : "on"}`}</button>
      <select
        aria-label="Variant"
        value={name}
        onChange={({ currentTarget }) => session.move("release", currentTarget.value)}
      >
        {union([name], commonVariants)
          .sort()
          .map((option) => (
            <option key={option} value={option}>
              {escapeInvisibleCharacters(option)}
            </option>
          ))}
      </select>
    </>
  );
}

/** Returns a menu for each member, or undefined if there is no branch. It also binds the keys. */
export function useMemberMenus(session: Session, branch: Branch | null) {
  const names = branch?.trace.members.map(({ name }) => name) ?? [];
  const keyTarget = useMoveKeys(names, session.say);
  const [marked, setMarked] = useState<readonly number[]>([]);
  // A user's module may throw.
  const [error, steps] = useMemo(() => attempt(() => branch && listNextSteps(branch)), [branch]);
  if (branch === null) return undefined;

  const actions = steps?.map(({ action }) => action) ?? [];
  return names.map((name, i) => {
    const id = i + 1;
    const props = { session, branch, actions, id, hasKeys: id === keyTarget.id };
    const isUnderlined = props.hasKeys && keyTarget.isChosenByReader;
    return (
      <div key={name} class={isUnderlined ? "chosen" : ""} onClickCapture={closeMenu}>
        {steps === null && <Prose text={describeMoveFailure(error)} />}
        <CommonMoves {...props} marked={marked} onToggleMark={() => setMarked(xor(marked, [id]))} />
        <OccasionalMoves {...props} />
      </div>
    );
  });
}

/** Closes the menu in which a button was pressed, so that it does not cover the result. */
function closeMenu({ target }: Event): void {
  (target as Element).closest("button")?.closest<HTMLElement>(":popover-open")?.hidePopover();
}

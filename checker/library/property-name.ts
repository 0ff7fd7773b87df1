/** Lets a script's compiler catch a typo such as `check("etcd-3.6", { property: "ElectionSafty" })`. */

type WorstCaseName = "ElectionRounds" | "StepDowns" | "TimeToStableLeader" | "RecoveryTime";

/** The name of a built-in property or group, without a limit. */
export type BuiltInPropertyName =
  | "safety"
  | "liveness"
  | "ElectionSafety"
  | "LeaderAppendOnly"
  | "LogMatching"
  | "LeaderCompleteness"
  | "StateMachineSafety"
  | "VoteOncePerTerm"
  | "TermMonotonic"
  | "CommitMonotonic"
  | "CommittedEntriesSurvive"
  | "NoPanic"
  | "LinearizableReads"
  | "NoTransferTimeoutOrStaleTarget"
  | "EventuallyStableLeader"
  | "StableLeaderReachable"
  | "EventuallyFollowed"
  | "EventuallyCaughtUp"
  | "EventuallyCommitted"
  | "EventuallyResigns"
  | "EventuallyRecovers"
  | "BaseComparison"
  | WorstCaseName;

type ModulePath = `${string}.${"" | "c" | "m"}${"js" | "ts"}` | `${string}/${string}`;

type PropertyNameOrPath = BuiltInPropertyName | `${WorstCaseName}:${string}` | ModulePath;

type ListItem<Text extends string> = Text extends `${infer First},${infer Rest}`
  ? First | ListItem<Rest>
  : Text;

/** `Text` itself if each of its comma-separated items names a property, and otherwise all valid names. */
type Spelled<Text extends string> = Text extends unknown
  ? [ListItem<Text>] extends [PropertyNameOrPath]
    ? Text
    : PropertyNameOrPath
  : never;

/**
 * The texts that the option `property` accepts, if a call names `Variant` and passes `Text`. A module
 * can declare properties with any name, and a `string` can be anything, so `check` validates those only
 * at run time.
 */
export type AcceptedPropertyText<Variant extends string, Text extends string> = string extends
  Variant | Text
  ? string
  : Variant extends ModulePath | `${ModulePath}+${string}`
    ? string
    : Spelled<Text>;

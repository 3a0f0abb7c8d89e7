/**
 * The flags about approvals, which `run` and `mcp` share.
 */
import * as CliError from "effect/cli/CliError"
import * as Flag from "effect/cli/Flag"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"

export interface ApprovalFlags {
  readonly approve: "always" | "never" | "byContract" | undefined
  /** Milliseconds. */
  readonly approvalExpires: number | undefined
  readonly approveFirst: boolean
}

/** Loads the core only if the flag is given, so that `--help` stays quick. */
export const readDuration =
  (option: string, least: number) =>
  (value: string): Effect.Effect<number, CliError.InvalidValue> =>
    Effect.flatMap(
      Effect.promise(() => import("./time.ts")),
      ({ durationOf }) => {
        const millis = Option.match(durationOf(value), { onNone: () => NaN, onSome: Duration.toMillis })
        const expected = 'a duration such as "10 minutes"'
        return Number.isFinite(millis) && millis >= least
          ? Effect.succeed(millis)
          : Effect.fail(new CliError.InvalidValue({ option, value, expected, kind: "flag" }))
      }
    )

export const approvalFlags = {
  approve: Flag.Literals("approve", ["always", "never", "byContract"]).pipe(
    Flag.withDescription(
      "Which calls need a person's approval, in addition to what their tools say. byContract: calls that change something and cannot be undone"
    ),
    Flag.optional,
    Flag.map(Option.getOrUndefined)
  ),
  approvalExpires: Flag.String("approval-expires").pipe(
    Flag.withDescription('Deny a call that nobody has approved within this time, such as "10 minutes"'),
    Flag.withMetavar("DURATION"),
    Flag.mapEffect(readDuration("approval-expires", 0)),
    Flag.optional,
    Flag.map(Option.getOrUndefined)
  ),
  approveFirst: Flag.Boolean("approve-first").pipe(
    Flag.withDescription("Start no call with side effects while an approval of the same plan is open"),
    Flag.withDefault(false)
  )
}

/**
 * The deprecated flags of `run`, and the command `resume`.
 */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import type * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { type ApprovalFlags, approvalFlags } from "../args/approvalArguments.ts"

export interface LegacyFlags {
  /** The file for the snapshot of a suspended run. With it, the run has no log. */
  readonly snapshot?: string | undefined
}

export interface ResumeFlags extends LegacyFlags, Pick<ApprovalFlags, "approve"> {
  readonly from: string
  readonly tools: ReadonlyArray<string>
  readonly mcp: string | undefined
  readonly json: boolean
  readonly journal: string | undefined
  readonly quiet: boolean
  readonly by: string | undefined
  readonly answer: ReadonlyArray<string>
  readonly deny: ReadonlyArray<string>
  readonly reclaim: boolean
}

const text = (name: string, metavar: string, description: string) =>
  Flag.String(name).pipe(Flag.withDescription(description), Flag.withMetavar(metavar))
const optional = (...about: Parameters<typeof text>) =>
  text(...about).pipe(Flag.optional, Flag.map(Option.getOrUndefined))
const toggle = (name: string, description: string, fallback = false) =>
  Flag.Boolean(name).pipe(Flag.withDescription(description), Flag.withDefault(fallback))

export const legacyFlags = {
  snapshot: optional(
    "snapshot",
    "FILE",
    "Deprecated: use --log. If the run is suspended, write its snapshot into this file, for `toolscope resume`"
  ),
  progress: toggle("progress", "Deprecated: progress is shown by default. --no-progress is --quiet", true)
}

export const resumeCommand = (
  sources: { readonly tools: Flag.Flag<ReadonlyArray<string>>; readonly mcp: Flag.Flag<Option.Option<string>> },
  found: (flags: ResumeFlags) => Effect.Effect<void>
) =>
  Command.make(
    "resume",
    {
      from: Argument.String("snapshot").pipe(Argument.withDescription("A snapshot, which contains its plan")),
      ...sources,
      json: toggle("json", "Print the report as one JSON object on standard output, and nothing else there"),
      answer: text("answer", "ID=ANSWER", "Answer a question, as for run. May be repeated").pipe(Flag.atLeast(0)),
      deny: text("deny", "ID", "Refuse to answer a question. May be repeated").pipe(Flag.atLeast(0)),
      by: optional("by", "NAME", "Who answers. Default: the user who runs the command"),
      approve: approvalFlags.approve,
      journal: optional("journal", "FILE", "Append each event to this file, one JSON object per line"),
      reclaim: toggle("reclaim", "Resume a snapshot that has been resumed before. Its calls may then act twice"),
      snapshot: optional("snapshot", "FILE", "Where to write the next snapshot. Default: over the one that is resumed"),
      progress: toggle("progress", "Show the calls on standard error while they run, as by default", true)
    },
    ({ mcp, progress, ...rest }) => found({ ...rest, mcp: Option.getOrUndefined(mcp), quiet: !progress })
  ).pipe(
    Command.withDescription(
      "Deprecated: use run with --log. Continue a snapshot. Calls that have ended do not run again. The exit codes are those of run"
    ),
    Command.withShortDescription("Deprecated: continue a snapshot")
  )

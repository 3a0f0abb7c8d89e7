/**
 * The arguments of `toolscope trace`.
 */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import type * as Effect from "effect/Effect"
import * as Option from "effect/Option"

export interface TraceFlags {
  /** A journal, or a log: a file or a database. */
  readonly log: string
  /** Default: the last session. */
  readonly session: string | undefined
  readonly svg: string | undefined
  readonly html: string | undefined
  readonly chrome: string | undefined
}

const file = (name: string, description: string) =>
  Flag.String(name).pipe(Flag.withDescription(description), Flag.withMetavar("FILE"), Flag.optional)

export const traceCommand = (find: (flags: TraceFlags) => Effect.Effect<void>) =>
  Command.make(
    "trace",
    {
      log: Argument.String("log").pipe(
        Argument.withDescription("A file of --journal or --log, or the database postgres://…")
      ),
      session: Flag.String("session").pipe(
        Flag.withDescription("The session to draw. Default: the last one"),
        Flag.withMetavar("ID"),
        Flag.optional
      ),
      svg: file("svg", 'Write a picture. "-" means standard output, here and below'),
      html: file("html", "Write a page that needs no network and no scripts"),
      chrome: file("chrome", "Write JSON for https://ui.perfetto.dev")
    },
    ({ chrome, html, log, session, svg }) =>
      find({
        log,
        session: Option.getOrUndefined(session),
        svg: Option.getOrUndefined(svg),
        html: Option.getOrUndefined(html),
        chrome: Option.getOrUndefined(chrome)
      })
  ).pipe(
    Command.withDescription(
      "Draw what happened in a session. Exit code: 0 written; 2 refused, nothing was written; 70 a file could not be written"
    ),
    Command.withShortDescription("Draw what happened in a session")
  )

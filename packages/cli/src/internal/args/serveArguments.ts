/**
 * The arguments of `toolscope serve`.
 */
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import type * as Option from "effect/Option"
import type { Sources } from "./sources.ts"
import { given, optional } from "./sessionsArguments.ts"

export interface ServeFlags extends Omit<Sources, "json"> {
  readonly log: string | undefined
  readonly host: string
  readonly port: number
  /** `HOST:PORT`, where other runners reach this one. */
  readonly runner: string
  readonly lease: string
  readonly drain: string
  readonly probeFor: string
  readonly undoFor: string
}

export const defaults = { port: 4321, drain: "15 seconds" } as const

/** How long closing the connections, the cluster, servers and tools may take beside `drain`. */
export const closing = Duration.seconds(10)

export const serveCommand = (
  sources: { readonly tools: Flag.Flag<ReadonlyArray<string>>; readonly mcp: Flag.Flag<Option.Option<string>> },
  find: (flags: ServeFlags) => Effect.Effect<void>
) =>
  Command.make(
    "serve",
    {
      ...sources,
      log: optional(
        "log",
        "FILE",
        "Store sessions in this file, or in the database postgres://…, which several runners can share. Default: your own log"
      ),
      host: Flag.String("host").pipe(
        Flag.withDescription("The address at which clients connect. Default: only this machine can"),
        Flag.withDefault("127.0.0.1")
      ),
      port: Flag.Int("port").pipe(Flag.withDescription("The port for clients"), Flag.withDefault(defaults.port)),
      runner: Flag.String("runner").pipe(
        Flag.withDescription(
          "Where the other runners of a database reach this one. Protect this port: it needs no token"
        ),
        Flag.withMetavar("HOST:PORT"),
        // stay below 32768, because Linux assigns higher ports to outgoing connections
        Flag.withDefault("127.0.0.1:24431")
      ),
      lease: Flag.String("lease").pipe(
        Flag.withDescription("How long a runner may be silent before others take its sessions over"),
        Flag.withDefault("20 seconds")
      ),
      drain: Flag.String("drain").pipe(
        Flag.withDescription("How long running calls may take to end after SIGTERM"),
        Flag.withDefault(defaults.drain)
      ),
      probeFor: Flag.String("probe-for").pipe(
        Flag.withDescription("How long to repeat a probe that fails, before a person gets its change"),
        Flag.withDefault("1 day")
      ),
      undoFor: Flag.String("undo-for").pipe(
        Flag.withDescription("How long to repeat an undo that fails, before a person gets its change"),
        Flag.withDefault("10 minutes")
      )
    },
    (flags) => find(given(flags))
  ).pipe(
    Command.withDescription(
      "Run plans for clients over HTTP: see `toolscope run --remote`. TOOLSCOPE_TOKENS lists the tokens that may connect, as NAME=SECRET"
    ),
    Command.withShortDescription("Run plans for clients over HTTP")
  )

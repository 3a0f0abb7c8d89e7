/**
 * The arguments of `toolscope ui`.
 */
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import type * as Effect from "effect/Effect"
import { given, optional, where } from "./sessionsArguments.ts"

export interface UiFlags {
  readonly log: string | undefined
  readonly host: string
  readonly port: number
  readonly readOnly: boolean
  readonly by: string | undefined
}

export const uiCommand = (find: (flags: UiFlags) => Effect.Effect<void>) =>
  Command.make(
    "ui",
    {
      log: where.log,
      host: Flag.String("host").pipe(
        Flag.withDescription("The address at which browsers connect. Default: only this machine can"),
        Flag.withDefault("127.0.0.1")
      ),
      port: Flag.Int("port").pipe(
        Flag.withDescription("The port, or 0 to let the system choose. Default: 4322"),
        Flag.filter(
          (port) => port >= 0 && port <= 65_535,
          () => "a whole number from 0 to 65535"
        ),
        Flag.withDefault(4322)
      ),
      readOnly: Flag.Boolean("read-only").pipe(
        Flag.withDescription("Show everything, and change nothing"),
        Flag.withDefault(false)
      ),
      by: optional("by", "NAME", "The person who decides. Default: the user who runs the command")
    },
    (flags) => find(given(flags))
  ).pipe(
    Command.withDescription(
      "Serve the console: a page with the inbox and the sessions of a log. Prints its address, which contains a secret"
    ),
    Command.withShortDescription("Serve a page with the inbox and the sessions")
  )

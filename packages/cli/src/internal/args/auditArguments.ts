/**
 * The arguments of `toolscope audit`.
 */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import type * as Effect from "effect/Effect"

export interface AuditFlags {
  readonly dir: string
  readonly json: boolean
  readonly sarif: boolean
}

export const auditCommand = (find: (flags: AuditFlags) => Effect.Effect<void>) =>
  Command.make(
    "audit",
    {
      dir: Argument.String("dir").pipe(Argument.withDescription("A folder with JavaScript or TypeScript, or one file")),
      json: Flag.Boolean("json").pipe(Flag.withDescription("Print one JSON object"), Flag.withDefault(false)),
      sarif: Flag.Boolean("sarif").pipe(
        Flag.withDescription("Print SARIF, which GitHub shows beside the code"),
        Flag.withDefault(false)
      )
    },
    find
  ).pipe(
    Command.withDescription(
      "Find parallel calls that nobody can stop, and other mistakes in the code of tools. Reads the code, and runs none of it. " +
        "Exit code: 0 no findings; 1 findings; 2 refused, nothing was read"
    ),
    Command.withShortDescription("Find parallel calls that nobody can stop")
  )

/**
 * Refuses a request whose address the database cannot store. Otherwise the cluster would retry it, and then report that
 * it is unreachable.
 */
import { mustBe } from "@toolscope/core/internal/shared/mistakes"
import * as Log from "@toolscope/core/Log"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { InvalidId, ProgramError } from "../ProgramError.ts"

/** How many characters the cluster's tables allow for the name of a program and the id of a session. */
export const Widths = Context.Reference<{ readonly name: number; readonly id: number }>("@toolscope/cluster/Widths", {
  defaultValue: () => ({ name: Infinity, id: Infinity })
})

export const checkIds = (
  { cluster, log }: { readonly cluster: Context.Context<never>; readonly log: Required<Pick<Log.Log, "mail">> },
  name: string,
  session: string
): Effect.Effect<void, ProgramError> => {
  if (typeof session !== "string") {
    const reason = new InvalidId({ why: mustBe("the id of a job", "a string", session) })
    return Effect.fail(new ProgramError({ session: "", reason }))
  }
  const refuse = (why: string) => Effect.fail(new ProgramError({ session, reason: new InvalidId({ why }) }))
  const widths = Context.get(cluster, Widths)
  const tooLong = (text: string, width: number): string | undefined => {
    const { length } = Array.from(text)
    return length > width ? `it has ${length} characters, and a cluster on PostgreSQL allows ${width}` : undefined
  }
  const ofName = tooLong(name, widths.name)
  if (ofName !== undefined)
    return refuse(`the program name "${name.slice(0, 60)}…" cannot be stored: ${ofName}. Choose a shorter name`)
  const why = tooLong(session, widths.id)
  if (why !== undefined) return refuse(new Log.InvalidId({ session, why }).message)
  if (!/[\0\p{Surrogate}]/u.test(session)) return Effect.void
  // the log decides, because an earlier version may have stored this session. The request reports any other failure
  return Effect.catch(Effect.asVoid(log.mail(session)), ({ message, reason }) =>
    reason._tag === "InvalidId" ? refuse(message) : Effect.void
  )
}

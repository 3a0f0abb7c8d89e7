/**
 * An order program: reserve and charge, both or neither, and then mail. No undisturbed run shows any of its bugs.
 */
import { Attempt, Contract, Fanout, Tool } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"

export type Bug =
  "keyNotSent" | "randomKey" | "mailOutsideTool" | "undoNotIdempotent" | "writeDeclaredReadOnly" | "dateInParameters"

type Ledger = Record<"reserve" | "release" | "charge" | "refund" | "mail", Set<string>>

const Failure = Schema.TaggedUnion({ Declined: {}, ConnectionLost: {} })
const takesBack: { readonly [name: string]: keyof Ledger | undefined } = { release: "reserve", refund: "charge" }

const startShop = (ledger: Ledger, card: "good" | "declined", bug: Bug | undefined) => {
  const send = (what: keyof Ledger, key?: string) =>
    Sweep.request(
      Effect.gen(function* () {
        if (what === "charge" && card === "declined") return yield* Effect.fail(Failure.cases.Declined.make({}))
        const undone = takesBack[what]
        if (undone === undefined || ledger[undone].size > 0) ledger[what].add(key ?? crypto.randomUUID())
        yield* Effect.sleep(1)
      }),
      () => Failure.cases.ConnectionLost.make({})
    )
  const key = Effect.map(Attempt.current, ({ idempotencyKey }) => idempotencyKey)
  const Reserve = Tool.make("reserve", {
    failure: Failure,
    contract: Contract.make({ effect: "additive", repeat: "keyed" }),
    retry: 1,
    handler: () => Effect.flatMap(key, (key) => send("reserve", bug === "randomKey" ? crypto.randomUUID() : key)),
    compensate: ({ key }) => send("release", bug === "undoNotIdempotent" ? undefined : key)
  })
  const Charge = Tool.make("charge", {
    parameters: Schema.Struct({ at: Schema.Finite }),
    failure: Failure,
    contract: Contract.make({ effect: "additive", repeat: "keyed", failure: { Declined: "nothing" } }),
    handler: () => Effect.flatMap(key, (key) => send("charge", bug === "keyNotSent" ? undefined : key)),
    compensate: ({ key }) => send("refund", key)
  })
  const Mail = Tool.make("mail", {
    failure: Failure,
    contract: bug === "writeDeclaredReadOnly" ? Contract.readOnly : Contract.irreversible,
    handler: () => send("mail")
  })
  const program = Effect.gen(function* () {
    const at = bug === "dateInParameters" ? Date.now() : 0
    yield* Fanout.atomic(Effect.andThen(Fanout.call(Reserve, {}), Fanout.call(Charge, { at })))
    yield* bug === "mailOutsideTool" ? send("mail") : Fanout.call(Mail, {})
  })
  return { program, tools: [Reserve, Charge, Mail] }
}

export const shop = (card: "good" | "declined", bug?: Bug): Sweep.FaultSubject<Ledger, void, unknown> => ({
  setup: Effect.sync((): Ledger => ({
    reserve: new Set(),
    release: new Set(),
    charge: new Set(),
    refund: new Set(),
    mail: new Set()
  })),
  start: (ledger) => startShop(ledger, card, bug),
  invariant: ({ charge, mail, refund, release, reserve }, exit) => {
    const counts = [reserve.size - release.size, charge.size - refund.size, mail.size].join(" ")
    const allowed = Exit.isSuccess(exit) ? ["1 1 1"] : ["0 0 0", "1 1 0", "1 1 1"]
    return allowed.includes(counts) || Effect.fail(`held, paid, mailed: ${counts}`)
  }
})

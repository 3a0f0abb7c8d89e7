/** A bank that honours keys, and jobs that pay there. Its ledger judges. */
import { Effect, Schema } from "effect"
import { Contract, Fanout, Inbox, Log, Plan, Refusal, Session, Tool } from "../../src/index.ts"

/** A number is the time that the bank takes. */
export type Fault = "declines" | "losesRequest" | "losesResponse" | { readonly status: number } | number

export const sleep = (millis: number) => new Promise((resolve) => setTimeout(resolve, millis))

export const fails = (millis: number) => Plan.effect(Effect.delay(Effect.fail("sold out"), millis), Contract.readOnly)
export const lasts = (millis: number) => Plan.effect(Effect.sleep(millis), Contract.readOnly)

export const makeBank = (
  more: Partial<Contract.Acting> & { readonly canUndo?: boolean; readonly canProbe?: boolean } = {},
  faults: Array<Fault> = [],
  log = Log.memory()
) => {
  const { canProbe, canUndo, identity = ["order"], ...fields } = more
  const charges = new Map<string, string>()
  let requests = 0
  const charge = async (key: string) => {
    const [fault = 50, receipt] = [faults.shift(), `receipt ${++requests}`]
    const isTaken = typeof fault === "number" || fault === "losesResponse"
    if (isTaken && !charges.has(key)) charges.set(key, receipt)
    await sleep(typeof fault === "number" ? fault : 50)
    if (typeof fault === "number") return charges.get(key)
    throw fault === "declines" ? new Refusal("declined") : typeof fault === "string" ? { status: 502 } : fault
  }
  const Pay = Tool.fromPromise("pay", {
    parameters: Schema.Struct({ order: Schema.optionalKey(Schema.Json), cents: Schema.optionalKey(Schema.Number) }),
    contract: Contract.once(identity, {
      // as a careless refund does, this goes by the order and not by the key
      ...(canUndo && { compensate: () => Effect.sync(() => charges.clear()) }),
      ...(canProbe && { probe: ({ key }) => Effect.sync(() => charges.has(key)) }),
      ...fields
    }),
    execute: (_, { commit, idempotencyKey }) => (fields.commit === "marked" ? commit(charge) : charge(idempotencyKey))
  })
  let jobs = 0
  const run = <A, E>(effect: Effect.Effect<A, E, Log.Current>, on = log): Promise<A | string> =>
    Effect.runPromise(Effect.provideService(effect, Log.Current, on)).catch(
      (error: unknown) => (error as Error).message
    )
  const job = <A, E>(effect: Effect.Effect<A, E>, id = `job-${++jobs}`, owner = "ada") =>
    run(Session.resumable(effect, id, { owner }))
  const call = (params = {}, options = {}) => Fanout.call(Pay, { order: 7, ...params }, options)
  const entries = async () => (await Effect.runPromise(Inbox.list(log))).items
  return {
    ...{ call, charges, entries, job, log, Pay, run },
    plan: Plan.call(Pay, { order: 7 }),
    requests: () => requests,
    pay: (id?: string, owner?: string) => job(call(), id, owner),
    close: async (as: "happened" | "notHappened") => run(Inbox.close(log, (await entries())[0]!.id, as)),
    release: () => run(Inbox.release(log, "pay", { order: "7" }))
  }
}

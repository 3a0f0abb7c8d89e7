/**
 * Generated jobs of ordinary Effect code, with agents and composite tools, meet outages that pass, and crashes. Each must
 * end as it would without them, and need a person only for a write that may have happened. The services' ledger judges.
 */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Attempt, Contract, Fanout, Inbox, Log, Session, Tool } from "@toolscope/core"
import { Effect, Fiber, Random, Schedule, Schema, Stream } from "effect"
import { AiError } from "effect/ai"
import { pass } from "../../core/test/inbox/support.ts"
import { dyingLog } from "../../core/test/job/process.ts"
import { makeRunner, Status, withQuickTries } from "../../core/test/job/waits/bank.ts"
import { scaled } from "../../../scripts/vitest/effort.ts"

const leafKinds = ["read", "step", "request", "keyed", "probed", "agent", "composite"] as const
const forms = ["sequence", "all", "stream", "fork", "timeout", "retry", "catchAll", "lock", "atomic"] as const

type Kind = (typeof leafKinds)[number] | "book"
type Tree =
  | { readonly kind: Kind; readonly name: string }
  | { readonly form: (typeof forms)[number]; readonly parts: Array<Tree> }

const pick = <A>(choices: ReadonlyArray<A>): Effect.Effect<A> =>
  Effect.map(Random.nextIntBetween(0, choices.length - 1), (index) => choices[index] as A)

const generate: (name: string, depth: number) => Effect.Effect<Tree> = Effect.fnUntraced(function* (
  name: string,
  depth: number
) {
  if (depth === 0) return { kind: yield* pick(leafKinds), name }
  const form = yield* pick(forms)
  const leaf = (kind: Kind, suffix: string): Tree => ({ kind, name: name + suffix })
  if (form === "atomic") return { form, parts: [leaf("book", "a"), leaf("read", "b"), leaf("book", "c")] }
  const parts = yield* Effect.forEach(["a", "b"], (suffix) => generate(name + suffix, depth - 1))
  return { form, parts: form === "lock" ? [...parts, leaf("keyed", "c")] : parts }
})

const listLeaves = (tree: Tree): ReadonlyArray<Extract<Tree, { kind: Kind }>> =>
  "kind" in tree ? [tree] : tree.parts.flatMap(listLeaves)

/** One request in four meets a fault, until each name has had six. */
const makeWorld = (faultAt: (request: number) => "refused" | "down" | "lost" | undefined) => {
  const world = {
    requests: 0,
    faults: new Map<string, number>(),
    ledger: new Map<string, string>(),
    mayHaveActed: new Set<string>()
  }
  const drawFault = (name: string) => {
    const count = world.faults.get(name) ?? 0
    const fault = count < 6 ? faultAt(world.requests++) : undefined
    if (fault !== undefined) world.faults.set(name, count + 1)
    return fault
  }
  const send = (name: string, key?: string): Effect.Effect<string, typeof Status.Type> =>
    Effect.suspend(() => {
      const fault = drawFault(name)
      if (key !== undefined && (fault === undefined || fault === "lost")) world.ledger.set(key, name)
      if (fault === "down" || fault === "lost") world.mayHaveActed.add(name)
      const answer =
        fault === undefined
          ? Effect.succeed(name)
          : Effect.fail({ status: { refused: 429, down: 503, lost: 504 }[fault] })
      return Effect.delay(answer, 50 * (world.requests % 7))
    })
  const common = { parameters: Schema.Struct({ name: Schema.String }), success: Schema.String, failure: Status }
  const sendUnderKey = ({ name }: { name: string }) =>
    Effect.flatMap(Attempt.current, ({ idempotencyKey }) => send(name, idempotencyKey))
  const sendUnkeyed = ({ name }: { name: string }) => Effect.suspend(() => send(name, `request ${world.requests}`))
  const hasWritten = (name: string): boolean => [...world.ledger.values()].includes(name)
  const keyed = Contract.request({ repeat: "keyed" })
  const tools = {
    read: Tool.make("read", { ...common, contract: Contract.readOnly, handler: ({ name }) => send(name) }),
    request: Tool.make("request", { ...common, contract: Contract.request(), handler: sendUnkeyed }),
    keyed: Tool.make("keyed", { ...common, contract: keyed, handler: sendUnderKey }),
    probed: Tool.make("probed", {
      ...common,
      contract: Contract.request(),
      handler: sendUnkeyed,
      probe: ({ params: { name } }) => Effect.sync(() => hasWritten(name) && Contract.found(name))
    }),
    book: Tool.make("book", {
      ...common,
      contract: keyed,
      handler: sendUnderKey,
      compensate: ({ key }) => Effect.sync(() => world.ledger.delete(key))
    })
  }
  const Composite = Tool.composite("composite", {
    parameters: common.parameters,
    success: Schema.String,
    tools: [tools.read, tools.keyed],
    handler: ({ name }) =>
      Effect.orDie(Effect.andThen(Fanout.call(tools.read, { name }), Fanout.call(tools.keyed, { name })))
  })
  // the model gets the failure of its own read, and tries that once more. Its provider has outages too
  const overloaded = AiError.make({
    module: "Model",
    method: "generate",
    reason: new AiError.InternalProviderError({ description: "503" })
  })
  const modelFor = (name: string) =>
    ScriptedModel.layer((prompt) => {
      if (drawFault(name) !== undefined) return { fail: overloaded }
      const results = prompt.content.flatMap((message) => (message.role === "tool" ? message.content : []))
      const isDone = results.length === 2 || results.some((part) => part.type === "tool-result" && !part.isFailure)
      return isDone ? name : [{ call: "read", params: { name } }]
    })
  const call = (kind: Kind, name: string): Effect.Effect<string, unknown> => {
    if (kind === "step") return Session.step(name, send(name), { success: Schema.String, failure: Status })
    if (kind === "agent")
      return Effect.provide(Agent.make(name, { tools: [tools.read], model: { retries: 0 } }).run(name), modelFor(name))
    return kind === "composite" ? Fanout.call(Composite, { name }) : Fanout.call(tools[kind], { name })
  }
  return { call, hasWritten, world }
}

const toEffect = (
  tree: Tree,
  call: (kind: Kind, name: string) => Effect.Effect<string, unknown>
): Effect.Effect<string, unknown> => {
  if ("kind" in tree) return call(tree.kind, tree.name)
  const parts = tree.parts.map((part) => toEffect(part, call))
  const joined = Effect.map((results: ReadonlyArray<string>) => results.join(" "))
  const inOrder = joined(Effect.all(parts))
  switch (tree.form) {
    case "sequence":
      return inOrder
    case "all":
      return joined(Effect.all(parts, { concurrency: "unbounded" }))
    case "stream":
      return joined(Stream.runCollect(Stream.mapEffect(Stream.fromIterable(parts), (part) => part, { concurrency: 2 })))
    case "fork":
      return joined(
        Effect.flatMap(
          Effect.forEach(parts, (part) => Effect.forkChild(part)),
          Effect.forEach(Fiber.join)
        )
      )
    case "timeout":
      return Effect.timeout(inOrder, "1 day")
    case "retry":
      return Effect.retry(inOrder, { times: 2, schedule: Schedule.exponential("100 millis") })
    case "catchAll":
      return Effect.orElseSucceed(inOrder, () => "failed")
    case "lock": {
      const withRelease = Effect.ensuring(joined(Effect.all(parts.slice(0, 2))), Effect.orDie(parts[2]!))
      return Effect.map(withRelease, (result) => `${result} ${listLeaves(tree).at(-1)!.name}`)
    }
    case "atomic":
      return Fanout.atomic(inOrder)
  }
}

it.effect.each(Array.from({ length: scaled(200) }, (_, seed) => seed))("seed %i", (seed) =>
  Effect.gen(function* () {
    const tree = yield* generate("n", yield* pick([1, 2, 2, 3]))
    const faults = yield* Effect.replicateEffect(
      pick([...(["refused", "down", "lost"] as const), ...Array<undefined>(6)]),
      200
    )
    const { call, hasWritten, world } = makeWorld((request) => faults[request])
    let result: string | undefined
    const job = Effect.map(toEffect(tree, call), (value) => (result = value))
    const log = Log.memory()
    const settings = seed % 3 === 0 ? {} : withQuickTries
    const { entries, run } = makeRunner(log, undefined, settings)
    const hasCrash = seed % 4 === 0
    if (hasCrash) {
      const dying = dyingLog(log, yield* Random.nextIntBetween(1, 12))
      yield* Effect.andThen(makeRunner(dying.log, undefined, settings).run(job, "job", dying.isAlive), pass(30, 5))
    }
    for (let round = 0; round < 60; round++) {
      const end = yield* run(job)
      assert.notMatch(end, /^failed/)
      if (end === "succeeded") break
      yield* pass(6, 6)
      for (const { id, owner, params, tool } of yield* entries) {
        if (owner !== "person") continue
        const { name } = params as { name: string }
        assert.isTrue(
          tool === "request" && (hasCrash || world.mayHaveActed.has(name)),
          `${tool} ${name} needs no person`
        )
        yield* hasWritten(name)
          ? Inbox.close(log, id, "happened", { result: name })
          : Inbox.close(log, id, "notHappened")
      }
    }
    const leaves = listLeaves(tree)
    const writes = leaves.filter(({ kind }) => !["read", "step", "agent"].includes(kind)).map(({ name }) => name)
    assert.strictEqual(result, leaves.map(({ name }) => name).join(" "))
    assert.deepStrictEqual([[...world.ledger.values()].toSorted(), yield* entries], [writes.toSorted(), []])
  }).pipe(Random.withSeed(seed))
)

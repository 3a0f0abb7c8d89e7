import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Tracer from "effect/Tracer"

const connect = () => Promise.reject(new Error("cannot reach postgres://app:hunter2@db/shop"))

it.effect.each([
  Tool.fromPromise("save", { contract: Contract.irreversible, execute: connect }),
  Tool.make("save", { contract: Contract.irreversible, handler: () => Effect.promise<unknown>(connect) })
])("no span and no warning shows the password of a URL (%#)", (Save) =>
  Effect.gen(function* () {
    const spans: Array<Tracer.Span> = []
    const texts: Array<string> = []
    yield* Session.run(Fanout.call(Save), { id: "s", log: Log.memory() }).pipe(
      Effect.exit,
      Effect.withTracer(Tracer.make({ span: (options) => spans[spans.push(new Tracer.NativeSpan(options)) - 1]! })),
      Effect.provide(Logger.layer([Logger.map(Logger.formatJson, (line) => texts.push(line))]))
    )
    for (const { status } of spans)
      if (status._tag === "Ended" && status.exit._tag === "Failure") texts.push(Cause.pretty(status.exit.cause))
    assert.include(texts.join(), "app:<redacted>@db")
    assert.notInclude(texts.join(), "hunter2")
  })
)

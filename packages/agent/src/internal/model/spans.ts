/**
 * The spans of an agent, after OpenTelemetry's conventions for generative AI: `invoke_agent` around the run, and `chat` for each call of the model.
 * The provider's package records the tokens in a span below `chat`, so we do not count them again.
 */
import { Telemetry } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Tracer from "effect/Tracer"
import type * as End from "../../End.ts"
import { Model } from "../effectAi.ts"

/** Like the core, makes no span unless the application has provided a tracer. */
export const inAgentSpan = <E, R>(
  name: string | undefined,
  run: Effect.Effect<End.End, E, R>
): Effect.Effect<End.End, E, R> =>
  Effect.withFiber((fiber) => {
    if (fiber.getRef(Tracer.Tracer) === Tracer.nativeTracer) return run
    const attributes = { "gen_ai.operation.name": "invoke_agent", ...optionalAttribute("gen_ai.agent.name", name) }
    const annotatedRun = Effect.tap(run, ({ _tag }) =>
      Effect.annotateCurrentSpan({ "toolscope.agent.end": _tag, ...(_tag === "ModelFailed" && { "error.type": _tag }) })
    )
    const title = name === undefined ? "invoke_agent" : `invoke_agent ${name}`
    return Effect.withSpan(annotatedRun, title, { attributes, captureStackTrace: false })
  })

/** Describes the only call of `fanout`, which asks the model, as a `chat` span. */
export const withChatSpan = <A, E, R>(fanout: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.flatMap(Effect.serviceOption(Model.ModelName), (modelName) =>
    Effect.flatMap(Effect.serviceOption(Model.ProviderName), (provider) => {
      const model = Option.getOrUndefined(modelName)
      return Effect.provideService(fanout, Telemetry.DescribeCall, () => ({
        operation: "chat",
        name: model === undefined ? "chat" : `chat ${model}`,
        attributes: {
          ...optionalAttribute("gen_ai.request.model", model),
          ...optionalAttribute("gen_ai.provider.name", Option.getOrUndefined(provider))
        }
      }))
    })
  )

/** A sub-agent with a model of its own must not report the name of its caller's model. */
export const withoutModelNames = <A, E>(run: Effect.Effect<A, E, any>): Effect.Effect<A, E, any> =>
  Effect.updateContext(run, (services: Context.Context<any>) =>
    Context.omit(Model.ModelName, Model.ProviderName)(services)
  )

const optionalAttribute = (key: string, value: string | undefined): Record<string, string> =>
  value === undefined ? {} : { [key]: value }

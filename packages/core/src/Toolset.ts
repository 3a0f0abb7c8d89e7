/**
 * A **toolset** is a list of tools as a service. Use it to hand the command tools that must be built, opened and
 * closed.
 *
 * @category Define tools
 * @since 0.1.0
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Tool from "./Tool.ts"

/**
 * The service that holds the list.
 *
 * @category Services
 * @since 0.1.0
 */
export class Toolset extends Context.Service<Toolset, ReadonlyArray<Tool.Any>>()("@toolscope/core/Toolset") {}

/**
 * Builds the list with an Effect. Its scope stays open as long as the tools are used.
 *
 * @category Layers
 * @since 0.1.0
 */
export const layer = <E, R>(
  tools: Effect.Effect<ReadonlyArray<Tool.Any>, E, R>
): Layer.Layer<Toolset, E, Exclude<R, import("effect/Scope").Scope>> => Layer.effect(Toolset, tools)

/**
 * Takes the telemetry out of the core, to measure what it costs. Load this before everything else, with `node --import`.
 */
import { registerHooks } from "node:module"

const nothing = "export class Telemetry {}"
/** The only place that looks for telemetry in every call. */
const perCall = "telemetry?.withAttemptSpan(this.call, runServices) ?? runServices"

registerHooks({
  load: (url, context, next) => {
    if (url.endsWith("/core/src/internal/telemetry/spans.ts"))
      return { format: "module", source: nothing, shortCircuit: true }
    const loaded = next(url, context)
    if (!url.endsWith("/core/src/internal/engine/steps/handlerApi.ts")) return loaded
    const source = typeof loaded.source === "string" ? loaded.source : new TextDecoder().decode(loaded.source)
    if (!source.includes(perCall)) throw new Error(`${url} no longer contains: ${perCall}`)
    return { ...loaded, source: source.replace(perCall, "runServices") }
  }
})

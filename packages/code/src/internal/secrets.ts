/**
 * A secret in a result never enters the sandbox, because the program could return it to the model. The program gets a token
 * instead, and may pass that to a parameter which is itself a secret.
 */
import type { Tool } from "@toolscope/core"
import * as Equal from "effect/Equal"
import * as Option from "effect/Option"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"

const mark = "<redacted"

const isObject = (u: unknown): u is Readonly<Record<string, unknown>> => typeof u === "object" && u !== null

const mapValues = (value: Readonly<Record<string, unknown>>, map: (inner: unknown, key: string) => unknown): unknown =>
  Array.isArray(value)
    ? value.map((inner, index) => map(inner, String(index)))
    : Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, map(inner, key)]))

const jsonCodecOf = (schema: Tool.AnySchema): Schema.Codec<unknown, unknown> | undefined =>
  Schema.isSchema(schema) ? Schema.toCodecJson(schema as Schema.Codec<unknown>) : undefined

const secretsIn = (value: unknown): ReadonlyArray<unknown> =>
  Redacted.isRedacted(value) ? [Redacted.value(value)] : isObject(value) ? Object.values(value).flatMap(secretsIn) : []

/** Whether JSON text may hold a masked secret or a token. */
export const mayHaveSecrets = (json: string): boolean => json.includes(mark)

export class Secrets {
  private readonly byToken = new Map<string, unknown>()

  /** Replaces each masked secret in the JSON of a result by a token. `value` is the result itself. */
  hide(tool: Tool.Any, masked: unknown, value: unknown): unknown {
    const codec = jsonCodecOf(tool.success)
    const tokenise = (shown: unknown, real: unknown): unknown => {
      if (isObject(shown)) return isObject(real) ? mapValues(shown, (inner, key) => tokenise(inner, real[key])) : shown
      if (shown === real || real === undefined || typeof shown !== "string" || !shown.startsWith(mark)) return shown
      const token = `${mark} #${this.byToken.size + 1}>`
      this.byToken.set(token, real)
      return token
    }
    return tokenise(masked, codec && Option.getOrUndefined(Schema.encodeUnknownOption(codec)(value)))
  }

  /** Puts the secrets back into parameters. Returns `None` if the tool would take one of them as ordinary data. */
  reveal(tool: Tool.Any, params: unknown): Option.Option<unknown> {
    const used: Array<unknown> = []
    const restore = (value: unknown): unknown => {
      if (isObject(value)) return mapValues(value, restore)
      if (typeof value !== "string" || !this.byToken.has(value)) return value
      used.push(this.byToken.get(value))
      return used.at(-1)
    }
    const revealed = restore(params)
    if (used.length === 0) return Option.some(params)
    const codec = jsonCodecOf(tool.parameters)
    const kept = [...secretsIn(codec && Option.getOrUndefined(Schema.decodeUnknownOption(codec)(revealed)))]
    const isKept = (secret: unknown): boolean => {
      const index = kept.findIndex((one) => Equal.equals(one, secret))
      return index !== -1 && kept.splice(index, 1).length === 1
    }
    return used.every(isKept) ? Option.some(revealed) : Option.none()
  }
}

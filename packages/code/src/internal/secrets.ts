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
const tokens = /<redacted #\d+>/g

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

  /** Puts the secrets back into parameters. Returns why not, if the tool would take a secret or its token as ordinary data. */
  reveal(tool: Tool.Any, params: unknown): { readonly value: unknown } | string {
    const used: Array<unknown> = []
    const others: Array<string> = []
    const restore = (value: unknown): unknown => {
      if (isObject(value)) return mapValues(value, restore)
      if (typeof value !== "string" || !mayHaveSecrets(value)) return value
      if (this.byToken.has(value)) used.push(this.byToken.get(value))
      else others.push(value)
      return this.byToken.has(value) ? used.at(-1) : value
    }
    const revealed = restore(params)
    if (others.some((text) => text.match(tokens)?.some((token) => this.byToken.has(token))))
      return "a secret cannot be part of a text: pass it unchanged, to a parameter that is a secret too"
    const codec = jsonCodecOf(tool.parameters)
    const decoded = codec && Schema.decodeUnknownOption(codec)(revealed)
    // the schema's own message could quote the secret
    if (decoded !== undefined && Option.isNone(decoded))
      return used.length === 0 ? { value: params } : "the parameters do not match the tool's types"
    const kept = [...secretsIn(decoded?.value)]
    if (kept.some((secret) => others.includes(secret as string)))
      return "this token stands for no secret: get one in the same program, from a tool whose schema declares it"
    const isKept = (secret: unknown): boolean => {
      const index = kept.findIndex((one) => Equal.equals(one, secret))
      return index !== -1 && kept.splice(index, 1).length === 1
    }
    return used.every(isKept) ? { value: revealed } : "a secret may only be passed to a parameter that is a secret too"
  }
}

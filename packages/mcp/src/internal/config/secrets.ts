/**
 * Redacts what may be secret in a server's entry: values of `env` and `headers`, arguments, everything after the origin of a `url`, and the values of
 * `${VARIABLES}`, a client's secret, and the tokens that we have sent. We replace each secret by its place in the configuration, such as `[redacted env.TOKEN]`.
 *
 * Our own messages and the server's standard error are redacted completely. Errors of tools may show arguments of the server, since a call may be about
 * such a folder. The value of a successful call is never changed.
 */
import { ExactJson } from "@toolscope/core"
import { escape } from "effect/RegExp"
import type { Server } from "./types.ts"

interface Secret {
  readonly value: string
  readonly place: string
}

/** Shorter values are not redacted: they appear in too many harmless words. */
const shortest = 4
const shortestInAnswers = 8

/** A provider may make a token for each request, and the answer to an old request may still be on its way. */
const maxTokens = 256

export class Secrets {
  /** Characters of the longest secret: a text that was cut may begin with a part of it. */
  readonly longest: number
  private readonly all: ReadonlyArray<Secret>
  private readonly inAnswers: ReadonlyArray<Secret>
  /** The forms of each token, the newest last. */
  private readonly tokens = new Map<string, ReadonlyArray<Secret>>()

  constructor(server: Server, substituted: ReadonlyArray<Secret> = []) {
    const args = "command" in server ? argumentsOf(server.args ?? []) : []
    const others = [...substituted, ...("command" in server ? fields("env", server.env) : ofHttp(server))]
    this.all = ordered([...others, ...args], shortest)
    this.longest = this.all[0]?.value.length ?? 0
    this.inAnswers = ordered(others, shortestInAnswers)
  }

  addToken(value: string): void {
    const forms = this.tokens.get(value) ?? ordered([{ value, place: "token" }], shortestInAnswers)
    this.tokens.delete(value)
    this.tokens.set(value, forms)
    if (this.tokens.size > maxTokens) this.tokens.delete(this.tokens.keys().next().value!)
  }

  /** Replaces only the tokens, in every text of a JSON value. */
  redactTokens<A>(json: A): A {
    const tokens = this.withTokens([])
    return ExactJson.map(json, (leaf) => (typeof leaf === "string" ? replaced(leaf, tokens) : leaf)) as A
  }

  /** For our own messages and for standard error. */
  redact(text: string): string {
    return replaced(text, this.withTokens(this.all))
  }

  /** For texts that a server sends over the protocol. */
  redactAnswer(text: string): string {
    return replaced(text, this.withTokens(this.inAnswers))
  }

  /** Like {@link redactAnswer}, for every text in a JSON value. */
  redactJson<A>(json: A): A {
    return this.inAnswers.length + this.tokens.size === 0 ? json : (this.deep(json, 0) as A)
  }

  private withTokens(secrets: ReadonlyArray<Secret>): ReadonlyArray<Secret> {
    return this.tokens.size === 0 ? secrets : [...[...this.tokens.values()].flat(), ...secrets]
  }

  private deep(json: unknown, depth: number): unknown {
    if (typeof json === "string") return this.redactAnswer(json)
    if (typeof json !== "object" || json === null || depth > 100) return json
    if (Array.isArray(json)) return json.map((item) => this.deep(item, depth + 1))
    return Object.fromEntries(
      Object.entries(json).map(([key, value]) => [this.redactAnswer(key), this.deep(value, depth + 1)])
    )
  }
}

const fields = (place: string, record: { readonly [name: string]: string } = {}): ReadonlyArray<Secret> =>
  Object.entries(record).map(([name, value]) => ({ value, place: `${place}.${name}` }))

/** The values of all arguments: of `--token=abc` only `abc`, of `--token` nothing. */
const argumentsOf = (args: ReadonlyArray<string>): ReadonlyArray<Secret> =>
  args.flatMap((arg, i) => {
    const [, flag, value] = /^(-[^=]*)(?:=([\s\S]*))?$/.exec(arg) ?? []
    const secret = flag === undefined ? arg : value
    return secret === undefined ? [] : [{ value: secret, place: `args.${i}` }]
  })

const ofHttp = ({ headers, oauth, url }: Extract<Server, { readonly url: string }>): ReadonlyArray<Secret> => {
  const ofClient = oauth?.clientSecret === undefined ? [] : [{ value: oauth.clientSecret, place: "oauth.clientSecret" }]
  const ofHeaders = fields("headers", headers).flatMap((header) => {
    // of `Bearer abc` also `abc` alone, which may appear elsewhere
    const [, credentials] = /^\S+\s+(\S[\s\S]*)$/.exec(header.value) ?? []
    return credentials === undefined ? [header] : [header, { ...header, value: credentials }]
  })
  const found = [...ofClient, ...ofHeaders]
  const read = URL.canParse(url) ? new URL(url) : undefined
  if (read === undefined) return found
  const parts = [
    ...[read.username, read.password, read.hash.slice(1), ...read.pathname.split("/").filter((p) => p.length >= 16)],
    ...read.searchParams.values()
  ]
  const decoded = parts.flatMap((part) => [part, decode(part)])
  return [...found, ...[read.search.slice(1), ...decoded].map((value) => ({ value, place: "url" }))]
}

const decode = (part: string): string => {
  try {
    return decodeURIComponent(part)
  } catch {
    return part
  }
}

/** Each secret as it is, as in a JSON string, and as in a URL. The longest come first. */
const ordered = (secrets: ReadonlyArray<Secret>, shortest: number): ReadonlyArray<Secret> => {
  const forms = new Map<string, Secret>()
  for (const { place, value } of secrets) {
    for (const form of [value, value.trim(), JSON.stringify(value).slice(1, -1), percent(value)]) {
      if (form.trim().length >= shortest && !forms.has(form)) forms.set(form, { value: form, place })
    }
  }
  return [...forms.values()].sort((a, b) => b.value.length - a.value.length)
}

const percent = (value: string): string => {
  try {
    return encodeURIComponent(value)
  } catch {
    return value
  }
}

/** Works in one pass, so that it never replaces its own replacements. Longer secrets go first, because one may contain another. */
const replaced = (text: string, secrets: ReadonlyArray<Secret>): string => {
  const present = secrets.filter(({ value }) => text.includes(value))
  if (present.length === 0) return text
  present.sort((a, b) => b.value.length - a.value.length)
  const places = new Map(present.map(({ place, value }) => [value, place]))
  const any = new RegExp(present.map(({ value }) => escape(value)).join("|"), "g")
  return text.replace(any, (value) => `[redacted ${places.get(value)!}]`)
}

/**
 * Redacts what may be secret in a server's entry: values of `env` and `headers`, arguments, everything after the origin of a `url`, and the values of
 * `${VARIABLES}`, a client's secret, and the tokens that we have sent. We replace each secret by its place in the configuration, such as `[redacted env.TOKEN]`.
 *
 * Our own messages and the server's standard error are redacted completely. Errors of tools may show arguments of the server that are no credentials, since a call may be about
 * such a folder. A successful result loses only the credentials, because a region or a folder in `env` is part of honest data.
 */
import { holdsSecret, namesSecret, registerMask } from "@toolscope/core/internal/shared/clients"
import { BoundedCache } from "@toolscope/core/internal/shared/data"
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import { escape } from "effect/RegExp"
import type { Server } from "./types.ts"

interface Secret {
  readonly value: string
  readonly place: string
  /** The variable, header, flag or parameter that has this value. */
  readonly name?: string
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
  private readonly inResults: ReadonlyArray<Secret>
  /** The forms of each token, the newest last. */
  private readonly tokens = new BoundedCache<ReadonlyArray<Secret>>(maxTokens)

  constructor(server: Server, substituted: ReadonlyArray<Secret> = []) {
    const args = "command" in server ? argumentsOf(server.args ?? []) : []
    const whole = [...substituted, ...("command" in server ? fields("env", server.env) : ofHttp(server))]
    const others = [...whole, ...[...whole, ...args].flatMap(cookiesIn)]
    const named = [...others, ...args].filter(isCredential)
    const parts = [...named.flatMap(passwordInUrl), ...[...others, ...args].flatMap(tokenInHeaders)]
    const credentials = [...named, ...parts.filter(isCredential)]
    this.all = ordered([...others, ...args, ...credentials], shortest)
    this.longest = this.all[0]?.value.length ?? 0
    this.inAnswers = ordered([...others, ...credentials], shortestInAnswers)
    this.inResults = ordered(credentials, shortestInAnswers)
    for (const { place } of this.all) registerMask(maskOf(place))
    if ("url" in server) registerMask(maskOf("token"))
  }

  addToken(value: string): void {
    const forms = this.tokens.get(value) ?? ordered([{ value, place: "token" }], shortestInAnswers)
    this.tokens.put(value, forms)
  }

  /** Replaces only the tokens, in every text of a JSON value. */
  redactTokens<A>(json: A): A {
    return replacedInJson(json, this.withTokens([])) as A
  }

  /** For a successful result: replaces only the credentials, in every text of a JSON value. */
  redactResult<A>(json: A): A {
    return replacedInJson(json, this.withTokens(this.inResults)) as A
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
    return this.inAnswers.length === 0 && this.tokens.isEmpty ? json : (this.deep(json, 0) as A)
  }

  private withTokens(secrets: ReadonlyArray<Secret>): ReadonlyArray<Secret> {
    return this.tokens.isEmpty ? secrets : [...this.tokens.values().flat(), ...secrets]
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

/** A plain word, such as the password `postgres` of a test database, would be masked wherever the data has that word. */
const isPlainWord = (value: string): boolean => /^(?:[A-Za-z]?[a-z]{0,14}|[A-Z]{0,15})$/.test(value)

/** These names have a word for secrets, but their values are usually part of the data: `JIRA_PROJECT_KEY`, `AUTH_EMAIL`, or the argument after `--no-auth`. */
const namesData = (name: string): boolean =>
  /(?:project|space|issue|team|org|organization|repo)[-_]?keys?$|(?:user|username|email|region|budget)$|^--no-/i.test(
    name
  )

/** The path of a file with credentials is none itself. A key in base64 may begin with a slash, but has no dot. */
const isFilePath = (value: string): boolean => /^(?:~|\.{1,2}|[A-Za-z]:)?[/\\].*\.[a-z]\w{1,4}$/.test(value)

/** A name of words and small numbers, such as `streamable-http-mcp` or `shop-v2-2027`. */
const isSlug = (segment: string): boolean =>
  !/\d/.test(segment) || segment.split(/[-_.]/).every((part) => /^(?:[a-z]{1,12}\d{0,2}|\d{1,4})$/.test(part))

/** A long run of letters with a digit, as a generated key has. */
const looksGenerated = (value: string): boolean => value.match(/[a-z\d]{12,}/gi)?.some((run) => /\d/.test(run)) === true

const isCredential = ({ name = "", value }: Secret): boolean => {
  const isData = isPlainWord(value) || isFilePath(value) || (namesData(name) && !looksGenerated(value))
  return holdsSecret(value) || (namesSecret(name) && !isData)
}

const passwordInUrl = ({ place, value }: Secret): ReadonlyArray<Secret> =>
  URL.canParse(value) ? [{ place, name: "password", value: decode(new URL(value).password) }] : []

/** Some servers take all headers of their API in one variable, as JSON. */
const tokenInHeaders = ({ place, value }: Secret): ReadonlyArray<Secret> =>
  [...value.matchAll(/\bBearer ([\w.~+/=-]+)/g)].map(([, token]) => ({ place, name: "token", value: token! }))

/** A server may repeat one cookie of several. The others hold settings, such as a time zone, which are part of the data. */
const cookiesIn = ({ name = "", place, value }: Secret): ReadonlyArray<Secret> =>
  (/cookie/i.test(name) ? [...value.matchAll(/([^\s;=]+)="?([^;"]+)/g)] : []).flatMap(([, cookie = "", text = ""]) =>
    namesSecret(cookie) || looksGenerated(text) ? { place, name: "token", value: text } : []
  )

const maskOf = (place: string): string => `[redacted ${place}]`

const fields = (place: string, record: { readonly [name: string]: string } = {}): ReadonlyArray<Secret> =>
  Object.entries(record).map(([name, value]) => ({ value, name, place: `${place}.${name}` }))

/** The values of all arguments: of `--token=abc` only `abc`, of `--token` nothing. */
const argumentsOf = (args: ReadonlyArray<string>): ReadonlyArray<Secret> =>
  args.flatMap((arg, i) => {
    const [, flag, value] = /^(-[^=]*)(?:=([\s\S]*))?$/.exec(arg) ?? []
    const secret = flag === undefined ? arg : value
    // a value without a flag of its own may belong to the flag before it, or be a header or a variable
    const [, ownName, ownValue] = /^([\w-]+)(?:=|: ?(?:Bearer |Basic )?)(?!\/\/)(.+)$/.exec(secret ?? "") ?? []
    const place = `args.${i}`
    const name = flag ?? /^-[^=]*$/.exec(args[i - 1] ?? "")?.[0] ?? ""
    const inner = ownName !== undefined && namesSecret(ownName) ? [{ value: ownValue!, name: ownName, place }] : []
    return secret === undefined ? [] : [{ value: secret, name, place }, ...inner]
  })

const ofHttp = ({ headers, oauth, url }: Extract<Server, { readonly url: string }>): ReadonlyArray<Secret> => {
  const ofClient =
    oauth?.clientSecret === undefined
      ? []
      : [{ value: oauth.clientSecret, name: "clientSecret", place: "oauth.clientSecret" }]
  const ofHeaders = fields("headers", headers).flatMap((header) => {
    // of `Bearer abc` also `abc` alone, which may appear elsewhere
    const [, credentials] = /^\S+\s+(\S[\s\S]*)$/.exec(header.value) ?? []
    return credentials === undefined ? [header] : [header, { ...header, value: credentials }]
  })
  const found = [...ofClient, ...ofHeaders]
  const read = URL.canParse(url) ? new URL(url) : undefined
  if (read === undefined) return found
  const longSegments = read.pathname.split("/").filter((segment) => segment.length >= 16)
  const namedParts: ReadonlyArray<readonly [name: string, part: string]> = [
    [read.password === "" ? "token" : "user", read.username],
    ["password", read.password],
    ["fragment", read.hash.slice(1)],
    ...longSegments.map((segment) => [isSlug(segment) ? "path" : "token", segment] as const),
    ...read.searchParams
  ]
  const ofUrl = namedParts.flatMap(([name, part]) =>
    [part, decode(part)].map((value) => ({ value, name, place: "url" }))
  )
  return [...found, { value: read.search.slice(1), place: "url" }, ...ofUrl]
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
  return text.replace(any, (value) => maskOf(places.get(value)!))
}

/** Replaces the secrets in the texts and keys of a JSON value. Keys that would then be equal get a number. */
const replacedInJson = (json: unknown, secrets: ReadonlyArray<Secret>): unknown => {
  if (secrets.length === 0) return json
  const replaceKeys = (object: object): object => {
    if (Object.keys(object).every((key) => replaced(key, secrets) === key)) return object
    const entries = new Map<string, unknown>()
    for (const [key, value] of Object.entries(object)) {
      const masked = replaced(key, secrets)
      let freeKey = masked
      for (let number = 2; entries.has(freeKey); number++) freeKey = `${masked} ${number}`
      entries.set(freeKey, value)
    }
    return Object.fromEntries(entries)
  }
  return ExactJson.map(json, (leaf) => (typeof leaf === "string" ? replaced(leaf, secrets) : leaf), replaceKeys)
}

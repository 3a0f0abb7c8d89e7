/**
 * Redacts what may be secret in a server's entry: values of `env` and `headers`, arguments, everything after the origin of a `url`, and the values of
 * `${VARIABLES}`, a client's secret, and the tokens that we have sent. We replace each secret by its place in the configuration, such as `[redacted env.TOKEN]`.
 *
 * Our own messages and the server's standard error are redacted completely. Errors of tools may show arguments of the server, since a call may be about
 * such a folder. A successful result loses only the credentials, because a region or a folder in `env` is part of honest data.
 */
import { holdsSecret, namesSecret } from "@toolscope/core/internal/shared/clients"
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
    const others = [...substituted, ...("command" in server ? fields("env", server.env) : ofHttp(server))]
    this.all = ordered([...others, ...args], shortest)
    this.longest = this.all[0]?.value.length ?? 0
    this.inAnswers = ordered(others, shortestInAnswers)
    const credentials = [...others, ...args].filter(isCredential)
    const parts = [...credentials.flatMap(passwordInUrl), ...[...others, ...args].flatMap(tokenInHeaders)]
    this.inResults = ordered([...credentials, ...parts.filter(isCredential)], shortestInAnswers)
  }

  addToken(value: string): void {
    const forms = this.tokens.get(value) ?? ordered([{ value, place: "token" }], shortestInAnswers)
    this.tokens.put(value, forms)
  }

  /** Replaces only the tokens, in every text of a JSON value. */
  redactTokens<A>(json: A): A {
    const tokens = this.withTokens([])
    return ExactJson.map(json, (leaf) => (typeof leaf === "string" ? replaced(leaf, tokens) : leaf)) as A
  }

  /** For a successful result: replaces only the credentials, in every text of a JSON value. */
  redactResult<A>(json: A): A {
    const secrets = this.withTokens(this.inResults)
    if (secrets.length === 0) return json
    return ExactJson.map(json, (leaf) => (typeof leaf === "string" ? replaced(leaf, secrets) : leaf)) as A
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

const maskPattern = /\[redacted (?:url|token|command|cwd|(?:env|headers|args|oauth)\.[^\]\s]+)\]/

/** Finds the mask of any server's secret, because a text that one server has read may be written by another. */
export const findMask = (params: unknown): string | undefined =>
  maskPattern.exec(ExactJson.stringify(params ?? null))?.[0]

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
  return text.replace(any, (value) => `[redacted ${places.get(value)!}]`)
}

/**
 * Chooses the variables that a command inherits. This keeps secrets from showing by accident, and is no boundary. Pure.
 */

export type Variables = Readonly<Record<string, string | undefined>>

const secretWord =
  /^(\w*(TOKEN|SECRET|PASSWORD|PASSWD|PASSPHRASE|CREDENTIAL|(API|ACCESS|PRIVATE)KEY)S?|KEYS?|PASS|PWD|PAT|JWT|DSN|SK|AUTH|AUTHORIZATION|COOKIE|SALT|WEBHOOK|CONNECTIONSTRING)$/

/** A name that ends like this says where or how a secret is used. */
const settingWord =
  /^(FILE|PATH|DIR|SOCK|HOST|PORT|URL|URI|ENDPOINT|DOMAIN|ISSUER|AUDIENCE|NAME|TYPE|MODE|METHOD|PROVIDER|ALGORITHM|ENABLED|LIMIT|LENGTH|TTL|TIMEOUT|EXPIRY|PREFIX|HELPER)$/

const harmlessWord = /^(PUBLIC|PUBLISHABLE|SORT|PARTITION|CACHE|MAX)$/

const secretValues = [
  // a password in any URL, a lone token in one of HTTP, or a secret among its parameters
  /:\/\/[^/@\s]*:[^/@\s]+@|https?:\/\/[^/@\s]+@|:\/\/\S*[?&;]\w{0,20}(password|token|secret|key|sig)=/i,
  // a connection string, or the headers of a client
  /(^|[;,\s])(password|pwd|\w{0,20}(account|access|api[-_]?)key|x-[\w-]{1,30}(key|token|team))\s?[=:]|\bauthorization\s?[=:]/i,
  /PRIVATE KEY-----|\beyJ[\w-]{8,}\.eyJ/
]

const wordsOf = (name: string): ReadonlyArray<string> =>
  name
    .replace(/([a-z])([A-Z])/g, "$1_$2")
    .toUpperCase()
    .replace("CONNECTION_STRING", "CONNECTIONSTRING")
    .split(/[^A-Z]+/)
    .filter((word) => word !== "")

const namesSecret = (name: string): boolean => {
  const words = wordsOf(name)
  if (name === "PWD" || words.some((word) => harmlessWord.test(word))) return false
  // the address of a webhook is its secret
  const isSetting = settingWord.test(words.at(-1) ?? "") && !words.includes("WEBHOOK")
  return !isSetting && words.some((word) => secretWord.test(word))
}

const isSwitch = (value: string): boolean => /^(|0|1|true|false)$/i.test(value)

const holdsSecret = (value: string): boolean => secretValues.some((pattern) => pattern.test(value))

/** Git fails if one of its numbered settings is missing. */
const isOfGit = (name: string): boolean => /^GIT_CONFIG_(COUNT|KEY_\d+|VALUE_\d+)$/.test(name)

/** The names of the inherited variables that look like secrets, unless `own` says what they are. */
export const listWithheld = (inherited: Variables, own: Variables = {}): ReadonlyArray<string> => {
  const all = Object.entries(inherited).map(([name, value = ""]) => ({ name, value }))
  const isGitSecret = all.some(({ name, value }) => isOfGit(name) && holdsSecret(value))
  const isSecret = (name: string, value: string): boolean =>
    isOfGit(name) ? isGitSecret : holdsSecret(value) || (namesSecret(name) && !isSwitch(value))
  return all.flatMap(({ name, value }) => (!Object.hasOwn(own, name) && isSecret(name, value) ? name : [])).sort()
}

/** Loaders of `.env` files fill in only missing variables, so withholding a test's `DATABASE_URL` can point that test at the real database. */
export const warningAbout = (withheld: ReadonlyArray<string>): string =>
  `commands do not get these variables, which look like secrets: ${withheld.join(", ")}. In the shell's env, pass those that they need, and set the others to undefined. A project that misses one may load it from its .env file instead, and so reach the real database: give such a variable a test value`

/** Nobody can type, so nothing may ask. */
const unattended = {
  GIT_EDITOR: "true",
  GIT_TERMINAL_PROMPT: "0",
  NO_COLOR: "1",
  PAGER: "cat",
  PYTHONUNBUFFERED: "1",
  TERM: "dumb"
}

export const environmentOf = (
  inherited: Variables,
  withheld: ReadonlyArray<string>,
  own: Variables = {}
): Variables => ({
  ...Object.fromEntries(Object.entries(inherited).filter(([name]) => !withheld.includes(name))),
  ...unattended,
  ...own
})

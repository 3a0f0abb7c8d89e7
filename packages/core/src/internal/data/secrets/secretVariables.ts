/**
 * Guesses whether a variable or a header is a secret, by its name or by its value.
 */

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

export const namesSecret = (name: string): boolean => {
  const words = wordsOf(name)
  if (name === "PWD" || words.some((word) => harmlessWord.test(word))) return false
  // the address of a webhook is its secret
  const isSetting = settingWord.test(words.at(-1) ?? "") && !words.includes("WEBHOOK")
  return !isSetting && words.some((word) => secretWord.test(word))
}

export const holdsSecret = (value: string): boolean => secretValues.some((pattern) => pattern.test(value))

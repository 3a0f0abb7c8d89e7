/** Masks the parts of URLs that errors quote, and that may hold credentials. */
import * as Cause from "effect/Cause"

/**
 * Matches the password in `scheme://user:password@`, but no port. The password may contain a slash: that makes its URL
 * invalid, and invalid URLs are the ones that errors quote.
 */
const passwordInAuthority = /(:\/\/[^\s/:@["]{0,256}:)(?!\d+(?:[^\w@!$%&*+=~^-]|$))[^\s"]{1,2048}@/g

const passwordParameter = /([?&]password=)[^\s&"']+/gi

/** Clients name their request, as in `GET https://…?key=…`. Any other URL may be a link that the reader needs. */
const queryOfRequest =
  /(\b(?:GET|HEAD|POST|PUT|PATCH|DELETE|request to|URL from|body at)\W{1,4}https?:\/\/[^\s?"]{1,2048}\?)[^\s")]+/g

export const withoutUrlSecrets = (text: string): string => {
  if (!text.includes("://")) return text
  return text
    .replace(passwordInAuthority, "$1<redacted>@")
    .replace(passwordParameter, "$1<redacted>")
    .replace(queryOfRequest, "$1<redacted>")
}

/** Tracers and loggers print an error with its causes. If that would show a secret, they get the masked text instead. */
export const maskCause = (
  cause: Cause.Cause<unknown>,
  mask: (text: string) => string = withoutUrlSecrets
): Cause.Cause<unknown> => {
  try {
    const text = Cause.pretty(cause)
    const masked = mask(text)
    return masked === text ? cause : Cause.fail(masked)
  } catch {
    // The error throws when it is read, so no tracer or logger can print it either.
    return cause
  }
}

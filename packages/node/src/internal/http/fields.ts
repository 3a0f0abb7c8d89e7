/**
 * The header field `Idempotency-Key`.
 */

/**
 * The value of `Idempotency-Key`: a String of Structured Fields (RFC 9651), as in draft-ietf-httpapi-idempotency-key-header-07. Such a String is
 * printable ASCII, so a key with other characters is percent-encoded.
 */
export const idempotencyKey = (key: string): string => {
  const ascii = /^[\x20-\x7e]*$/.test(key) ? key : encodeURIComponent(Buffer.from(key).toString())
  return `"${ascii.replaceAll(/["\\]/g, "\\$&")}"`
}

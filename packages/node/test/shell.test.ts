import { assert, describe, it } from "@effect/vitest"
import { Decoder } from "../src/internal/shell/decoder.ts"
import { environmentOf, listWithheld } from "../src/internal/shell/environment.ts"

describe("the variables of a command", () => {
  it.each(["GITHUB_TOKEN", "MYSQL_PWD", "api-key", "SERVICE_JWT", "npm_config__authToken", "SLACK_WEBHOOK_URL"])(
    "lack %s",
    (name) => assert.deepStrictEqual(listWithheld({ [name]: "x9" }), [name])
  )

  it.each(["PWD", "SSH_AUTH_SOCK", "TOKEN_URL", "MAX_TOKENS", "STRIPE_PUBLISHABLE_KEY", "KEYBOARD", "PATH"])(
    "have %s",
    (name) => assert.isEmpty(listWithheld({ [name]: "x9" }))
  )

  it("lack a URL only if it has a password, and the application has not named it", () => {
    const urls = { A: "postgres://app:pw@localhost/db", B: "postgres://app@localhost/db" }
    assert.deepStrictEqual(listWithheld(urls), ["A"])
    assert.isEmpty(listWithheld(urls, { A: urls.A }))
  })

  it("have a placeholder for a secret, so that no loader fills it in, unless the application unsets it", () => {
    const inherited = { API_KEY: "x9", NPM_TOKEN: "x9", GIT_CONFIG_VALUE_0: "Authorization: Basic x" }
    const own = { NPM_TOKEN: undefined }
    const { API_KEY, GIT_CONFIG_VALUE_0, NPM_TOKEN } = environmentOf(inherited, listWithheld(inherited, own), own)
    assert.deepStrictEqual([API_KEY, NPM_TOKEN, GIT_CONFIG_VALUE_0], ["withheld-by-toolscope", undefined, undefined])
  })

  it("have all of git's numbered settings, or none", () => {
    const git = { GIT_CONFIG_COUNT: "1", GIT_CONFIG_KEY_0: "http.extraHeader" }
    assert.isEmpty(listWithheld({ ...git, GIT_CONFIG_VALUE_0: "Accept: text" }))
    assert.lengthOf(listWithheld({ ...git, GIT_CONFIG_VALUE_0: "Authorization: Basic x" }), 3)
  })
})

it("output is the same plain text, wherever its chunks are cut", () => {
  const bytes = Buffer.from("\u001b[1;31mé😀\u001b[0m\r\u001b]0;title\u0007ok\0\n")
  for (let cut = 0; cut <= bytes.length; cut++) {
    const decoder = new Decoder()
    const text = decoder.write(bytes.subarray(0, cut)) + decoder.write(bytes.subarray(cut)) + decoder.end()
    assert.strictEqual(text, "é😀\rok\ufffd\n", `cut at ${cut}`)
  }
})

import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { Agent, setGlobalDispatcher } from "undici"
import { expect, it } from "vitest"
import { readTimeout } from "../../src/internal/config/serverEntry.ts"
import { patientFetch } from "../../src/internal/transport/patientFetch.ts"

it.each(["headers", "body"])("a request outlasts the limit of Node's fetch for its %s", async (part) => {
  setGlobalDispatcher(new Agent({ headersTimeout: 1, bodyTimeout: 1 }))
  const built = Promise.withResolvers<void>()
  const server = createServer((_, response) => {
    if (part === "body") response.flushHeaders()
    void built.promise.then(() => response.end("built"))
  }).unref()
  await once(server.listen(0, "127.0.0.1"), "listening")
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const patient = patientFetch(url, {}).then((response) => response.text())
  await once(server, "request")
  await expect(fetch(url).then((response) => response.text())).rejects.toThrow()
  built.resolve()
  expect(await patient).toBe("built")
})

it("an entry's timeout may be seconds, milliseconds or words", () => {
  const given = [300, 3_600, 3_601, "600000", "300", "10 minutes", "2s", "soon", -1]
  const millis = [300_000, 3_600_000, 3_601, 600_000, 300_000, 600_000, 2_000, undefined, undefined]
  expect(given.map((timeout) => readTimeout({ timeout }))).toEqual(millis)
})

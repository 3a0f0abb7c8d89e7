/**
 * Prints the commands and routes of the checkout in the working directory. It asks the real command and a real server.
 */
import { Runner, Server } from "@toolscope/cluster"
import * as Effect from "effect/Effect"
import { HttpServer } from "effect/http/HttpServer"
import * as Layer from "effect/Layer"
import { main } from "toolscope/main"
import { commandFacts } from "./commands.ts"
import { type OpenApi, routeFacts } from "./routes.ts"

const write = process.stdout.write.bind(process.stdout)

const helpOf = async (path: ReadonlyArray<string>): Promise<string> => {
  let help = ""
  process.stdout.write = (text: string, ...rest: ReadonlyArray<unknown>) => {
    help += text
    ;(rest.find((each) => typeof each === "function") as (() => void) | undefined)?.()
    return true
  }
  await main([...path, "--help"])
  process.stdout.write = write
  return help
}

/** The OpenAPI document does not list these. */
const plainRoutes = ["/health/live", "/health/ready", "/metrics", "/openapi.json"]

const routesAt = async (url: string): Promise<ReadonlyArray<string>> => {
  const statuses: Array<string> = []
  for (const path of plainRoutes) statuses.push(`GET ${path} ${(await fetch(url + path)).status}`)
  return [...statuses, ...routeFacts((await (await fetch(`${url}/openapi.json`)).json()) as OpenApi)]
}

const server = Layer.provide(Server.layer({ tools: [], tokens: [], port: 0 }), Runner.sqlite(":memory:"))
const routes = await HttpServer.use(({ address }) =>
  Effect.promise(() => routesAt(`http://127.0.0.1:${(address as { readonly port: number }).port}`))
).pipe(Effect.provide(server), Effect.runPromise)

const facts = [...(await commandFacts(helpOf)), ...routes]
write(`${[...new Set(facts)].join("\n")}\n`)

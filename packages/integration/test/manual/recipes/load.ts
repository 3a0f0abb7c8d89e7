/**
 * Reads the recipe of a page, up to its demonstration, as a function that each simulated process evaluates anew.
 */
import { request } from "@toolscope/testing/promise"
import assert from "node:assert"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { payments, root, write } from "../programs.ts"

export type Edit = readonly [from: string | RegExp, to: string]

/** The state that survives a crash: the ledger of docs/shop.ts, and the ids of the entries of which an operator has heard. */
export interface World {
  readonly shop: Record<"mails" | "payments" | "rooms", ReadonlyArray<unknown>>
  readonly alerts: Set<string>
}

export interface Recipe {
  readonly makeWorld: () => World
  /** Returns the recipe's definitions by name. `replaced` takes the place of its imports. */
  readonly evaluate: (world: World, replaced?: object) => Promise<any>
}

/** Lets the sweep lose each request to the shop, and each response. */
const clientOf = (shop: object): object =>
  new Proxy(shop, {
    get: (_, name) => {
      const method = Reflect.get(shop, name)
      return method && ((...args: ReadonlyArray<unknown>) => request(() => method.apply(shop, args)))
    }
  })

const imports = /^import \{(.*)\} from .*\n|^import .*\n/gm
let count = 0

/** Puts the payment's contract in place of its import, so that it uses the shop and the clock of each simulated process. */
const withContract = (code: string): string => {
  const [line, file] = /^import \{ payOnce \} from "(.*)"\n/m.exec(code) ?? []
  if (line === undefined) return code
  const contract = readFileSync(join(root, "docs", file!), "utf8").replace(imports, "")
  return code.replace(line, `import { Clock } from "effect"\n${contract}`)
}

/** The page of each recipe, and the heading under which it stands. */
const places: Readonly<Record<string, readonly [file: string, heading: string]>> = {
  "ai-sdk": [payments, "## A loop on the AI SDK"],
  batches: ["docs/batches.md", "## A batch that writes"],
  chat: [payments, "## A chat"],
  "effect-ai": [payments, "## A loop on effect/ai"],
  promises: [payments, "## A checkout with promises"],
  services: ["docs/duplicates.md", "## Book, then pay"]
}

export const load = async (page: string, edit?: Edit): Promise<Recipe> => {
  const [file, heading] = places[page]!
  const text = readFileSync(join(root, file), "utf8")
  const printed = withContract(new RegExp(`^${heading}$[^]*?^\`\`\`ts\n([^]*?)^// Try it`, "m").exec(text)![1]!)
  const edited = edit === undefined ? printed : printed.replace(...edit)
  assert(edit === undefined || edited !== printed, `the recipe of ${page} has no ${edit?.[0]}`)
  const body = edited.replace(imports, "").replaceAll(/^export /gm, "")
  const imported = [...edited.matchAll(imports)]
    .flatMap(([, names]) => names?.split(",") ?? [])
    .filter((name) => !name.startsWith(" type "))
    .join()
  const code = `${edited.match(imports)!.join("")}
    export { Shop as Ledger } from "./shop.ts"
    export const originals = { Date, ${imported} }
    export const define = async ({ Date, ${imported} }) => {
      ${body}
      return { ${body.match(/(?<=^(?:const|async function) )\w+/gm)!.join()} }
    }`
  const [written] = write(`recipes/${++count}`, [{ name: page, code, prints: undefined, isLive: false }])
  const { define, Ledger, originals } = await import(written!.file)
  return {
    makeWorld: () => ({ shop: new Ledger(), alerts: new Set() }),
    evaluate: ({ alerts, shop }, replaced) => {
      const alertOperator = ({ id }: { readonly id: string }) => void alerts.add(id)
      return define({ ...originals, shop: clientOf(shop), alertOperator, ...replaced })
    }
  }
}

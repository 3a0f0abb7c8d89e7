/**
 * Simulated travel services. `rooms` is what they really hold.
 */
import { contract, tool } from "@toolscope/promise"
import { setTimeout as sleep } from "node:timers/promises"
import * as z from "zod"

export const rooms: Set<string> = new Set()

const fares = (name: string, millis: number, offer: { readonly flight: string; readonly price: number }) =>
  tool({
    name,
    parameters: z.object({ to: z.string() }),
    contract: contract.readOnly,
    execute: (_, { signal }) => sleep(millis, offer, { signal })
  })

const room = z.object({ hotel: z.string() })

export default [
  fares("quickFares", 200, { flight: "TP571", price: 129 }),
  fares("slowFares", 20_000, { flight: "LH1166", price: 149 }),
  tool({
    name: "holdRoom",
    parameters: room,
    contract: { effect: "additive" },
    compensate: async ({ params }) => rooms.delete(await sleep(100, params.hotel)),
    execute: async ({ hotel }, { signal }) => void rooms.add(await sleep(150, hotel, { signal }))
  }),
  tool({
    name: "confirmRoom",
    parameters: room,
    contract: contract.readOnly,
    execute: ({ hotel }, { signal }) => sleep(hotel === "Bellevue" ? 250 : 20_000, hotel, { signal })
  })
]

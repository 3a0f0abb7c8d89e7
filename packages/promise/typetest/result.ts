/**
 * `execute` is checked against `result`, and every program whose answer may pass still compiles.
 */
import { type AnySchema, contract, type StandardSchema, tool, type Tool } from "@toolscope/promise"
import * as z from "zod"

declare const some: <A>() => A
const base = { name: "t", contract: contract.readOnly } as const
const Weather = z.object({
  sky: z.enum(["clear", "cloudy"]),
  degrees: z.number(),
  tags: z.array(z.string()).optional()
})

export const wrong = [
  // @ts-expect-error text is no number
  tool({ ...base, result: z.number(), execute: () => "3" }),
  // @ts-expect-error nor is it in a promise
  tool({ ...base, result: z.number(), execute: (_, { attempt }) => Promise.resolve(`${attempt}`) }),
  // @ts-expect-error a field has another type
  tool({ ...base, result: Weather, execute: () => ({ sky: "clear", degrees: "20" }) }),
  // @ts-expect-error the elements have another type
  tool({ ...base, result: z.array(Weather), execute: () => [1] }),
  // @ts-expect-error the function returns nothing
  tool({ ...base, result: Weather, execute: async () => {} }),
  // @ts-expect-error the schema takes the value before its transform
  tool({ ...base, result: z.string().transform(Number), execute: () => 3 })
]

export const right = [
  tool({ ...base, result: Weather, execute: () => ({ sky: "clear", degrees: 20, more: true }) }),
  tool({ ...base, result: Weather, execute: () => some<Promise<unknown>>() }),
  tool({ ...base, result: Weather, execute: () => some<any>() }),
  tool({ ...base, result: Weather, execute: () => some<object>() }),
  tool({ ...base, result: Weather, execute: () => some<Record<string, unknown>>() }),
  tool({ ...base, result: Weather, execute: () => some<Record<string, string | number>>() }),
  tool({ ...base, result: Weather, execute: () => some<{ readonly sky: string | null } | undefined>() }),
  tool({ ...base, result: Weather, execute: () => Promise.reject(new Error("down")) }),
  tool({ ...base, result: z.array(z.string()), execute: () => some<ReadonlyArray<string | number>>() }),
  tool({ ...base, result: z.array(z.string()), execute: () => [] }),
  tool({ ...base, result: z.tuple([z.string(), z.number()]), execute: () => ["a", 1] }),
  tool({ ...base, result: z.coerce.number(), execute: () => "3" }),
  tool({ ...base, result: z.undefined(), execute: () => {} }),
  tool({ ...base, result: z.json(), execute: () => some<{ readonly a: ReadonlyArray<{ readonly b: 1 }> }>() }),
  tool({ ...base, result: z.literal("a"), execute: () => some<string & { readonly brand: "Id" }>() }),
  tool({ ...base, result: { type: "number" }, execute: () => some<string>() }),
  tool({ ...base, result: some<StandardSchema<number> & { readonly _parse: 1 }>(), execute: () => "coerced by Zod 3" }),
  tool<"t", typeof Weather>({ ...base, result: Weather, execute: () => some<unknown>() })
]

export const wrapsBoth = <S extends AnySchema, A>(result: S, execute: () => Promise<A>) =>
  tool({ ...base, result, execute })
export const wrapsSchema = <S extends z.ZodType>(result: S) => tool({ ...base, result, execute: () => ({ a: 1 }) })
export const wrapsOutput = <A>(result: z.ZodType<A>, value: A): Tool<"t", {}, A> =>
  tool({ ...base, result, execute: () => value })
export const wrapsAnswer = <A>(value: A) =>
  tool({ ...base, result: Weather, execute: (_, { attempt }) => ({ sky: value, degrees: attempt }) })

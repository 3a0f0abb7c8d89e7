/**
 * Both code modes of the benchmark do the same work.
 */
import { expect, it } from "vitest"
import { names, runProgram, shapes, sumOf } from "../../src/programContenders.ts"

it.each(names.flatMap((name) => shapes.map((shape) => [name, shape] as const)))(
  "%s makes every call of a program in %s",
  async (name, shape) => {
    expect(await runProgram(name, shape, 20)).toBe(sumOf(20))
  }
)

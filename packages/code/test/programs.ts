/**
 * Seeded random programs over the tools of `world.ts`.
 */
export type Pick = (count: number) => number

export const pickerOf = (seed: number): Pick => {
  let state = seed * 7_919
  return (count) => (state = (state * 48_271) % 2_147_483_647) % count
}

const oneOf = <A>(pick: Pick, options: ReadonlyArray<() => A>): A => options[pick(options.length)]!()

/** A program without failures or races. */
export const calm = (pick: Pick): string => {
  let ids = 0
  const make = (depth: number): string => {
    const sub = () => make(depth - 1)
    if (depth === 0) return pick(4) === 0 ? String(pick(9)) : `tools.get({ id: "v${++ids}", ms: ${pick(9)} })`
    return oneOf(pick, [
      () => `Promise.all([${sub()}, ${sub()}, ${sub()}])`,
      () => `Promise.allSettled([${sub()}, ${sub()}])`,
      () => `Promise.all([1, 2].map(async (i) => [i, await ${sub()}]))`,
      () => `Promise.resolve(${sub()}).then(async (a) => ({ a, b: await ${sub()} })).finally(() => ${sub()})`,
      () => `(async () => { const p = ${sub()}; const a = await ${sub()}; return [a, await p] })()`,
      () =>
        `(async function () { const out = []; for (const i of [0, 1]) try { out.push(await ${sub()}) } finally { out.push(i) } return out })()`,
      () => `new Promise((ok) => setTimeout(() => ok(${sub()}), ${pick(5)}))`,
      () => `({ async m(x) { return [await x, await this.n] }, n: ${sub()} }).m(${sub()})`
    ])
  }
  return `return ${make(3)}`
}

/**
 * A program with races, failures, approvals and undos. The parameters of each call hold the order and the times of all results
 * so far, so a replay that differs in either makes another call, and diverges.
 */
export const stormy = (pick: Pick): string => {
  let ids = 0
  const make = (depth: number, isAtomic: boolean): string => {
    const sub = () => make(depth - 1, isAtomic)
    const list = () => `[${Array.from({ length: 2 + pick(2) }, sub).join(", ")}]`
    const tools = isAtomic
      ? ["hold", "hold", "rent", "get", "fail"]
      : ["put", "put", "pay", "get", "fail", "mail", "hold"]
    if (depth === 0 || pick(6) === 0)
      return pick(8) === 0
        ? `sleep(${pick(8)})`
        : `tools.${tools[pick(tools.length)]}({ id: "${++ids}_" + h, ms: ${pick(8)} }).then(seen(${ids}))`
    const combinator = () => `Promise.${["all", "race", "any", "allSettled"][pick(4)]}(${list()})`
    return oneOf(pick, [
      combinator,
      combinator,
      () =>
        oneOf(pick, [
          () => `quorum(2, ${list()})`,
          () => `timeout(${pick(8)}, ${sub()})`,
          () => `Promise.all([${sub()}, advisory(${sub()}, 2)])`
        ]),
      () => `(async () => { await ${sub()}; return ${sub()} })()`,
      () => `(async () => { try { await ${sub()} } ${pick(2) === 0 ? "catch" : "finally"} { await ${sub()} } })()`,
      () =>
        `(async () => { const p = ${sub()}; await Promise.race([p, ${sub()}]); ${pick(2) === 0 ? "await p" : ""} })()`,
      () => `atomic(async () => { await ${make(depth - 1, true)}; await ${make(depth - 1, true)} })`,
      () => `atomic(() => ${make(depth - 1, true)})`
    ])
  }
  const seen = "(n) => () => { h = (h * 31 + n + Date.now() + Math.floor(Math.random() * 99)) % 99991 }"
  return `let h = 0; const seen = ${seen}\nawait Promise.allSettled([${make(3, false)}, ${make(2, false)}])`
}

// A test with many seeds or cases runs a fixed sample of them, unless `TOOLSCOPE_THOROUGH=1` asks for all.
// `.ci/survey` sets that variable for every test file that imports this module.

export const isThorough: boolean = process.env["TOOLSCOPE_THOROUGH"] === "1"

/** Scales a number of seeds, or of the hits that they must produce: a quick run has a fifth. */
export const scaled = (thorough: number): number => (isThorough ? thorough : Math.ceil(thorough / 5))

/** A quick run has every `stride`-th case, beginning with the first. */
export const sample = <A>(cases: ReadonlyArray<A>, stride: number): ReadonlyArray<A> =>
  cases.filter((_, i) => isThorough || i % stride === 0)

import { countInapplicable, testColumns } from "./table.ts"

testColumns("inOwnLoops")

// not `console`, which Vitest shows only for a failed test
process.stdout.write(`The table of paths has ${countInapplicable()} cells that do not apply, each with its reason.\n`)

import { testColumns } from "./table.ts"

testColumns("inTurns")

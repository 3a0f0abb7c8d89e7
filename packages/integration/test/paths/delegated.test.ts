import { testColumns } from "./table.ts"

testColumns("delegated")

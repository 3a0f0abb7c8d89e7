import { testColumns } from "./table.ts"

testColumns("inTools")

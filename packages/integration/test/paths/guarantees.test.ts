import { testGuarantees } from "./table.ts"

testGuarantees()

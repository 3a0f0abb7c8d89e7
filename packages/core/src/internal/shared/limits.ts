/**
 * Lets the guards of `@toolscope/node` wait in the queue.
 */
export { holdingNothing, type Parking } from "../tool/parking.ts"
export { currentParking } from "../tool/running.ts"

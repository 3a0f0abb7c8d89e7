/**
 * Lets the guards of `@toolscope/node` wait in the queue, and agents combine the guards of a model.
 */
export { guardsOf } from "../tool/build.ts"
export { holdingNothing, holdsNothing, type Parking, parkingIn } from "../tool/parking.ts"
export { currentParking } from "../tool/running.ts"

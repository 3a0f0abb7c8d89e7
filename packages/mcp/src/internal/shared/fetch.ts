/**
 * Lets the command wait for a slow model as long as its own timeout says.
 */
export { patientFetch } from "../transport/patientFetch.ts"

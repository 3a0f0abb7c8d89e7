// A request as a workflow of DBOS, with one step for each write.
import { DBOS } from "@dbos-inc/dbos-sdk"

export const openDbos = async (systemDatabaseUrl, write) => {
  const steps = (writes) =>
    Promise.allSettled(Array.from({ length: writes }, () => DBOS.runStep(write, { name: "write" })))
  const workflow = DBOS.registerWorkflow(steps, { name: "request" })
  DBOS.setConfig({ name: "trips", systemDatabaseUrl, logLevel: "error", runAdminServer: false, enableOTLP: false })
  await DBOS.launch()
  return { serve: (writes) => workflow(writes), [Symbol.asyncDispose]: () => DBOS.shutdown() }
}

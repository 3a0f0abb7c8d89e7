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

// The two jobs of `../finishingWorker.ts`.
export const openDbosJobs = async (systemDatabaseUrl, write, writeAfterApproval) => {
  const call = (number) => DBOS.runStep(async () => write(number), { name: "write" })
  const five = DBOS.registerWorkflow(
    async () => {
      let number = 0
      for (let i = 0; i < 5; i++) number = await call(number)
      return number
    },
    { name: "five" }
  )
  const approval = DBOS.registerWorkflow(
    async () => {
      await call(0)
      if (await DBOS.recv("yes")) await DBOS.runStep(async () => writeAfterApproval(), { name: "pay" })
    },
    { name: "approval" }
  )
  DBOS.setConfig({ name: "jobs", systemDatabaseUrl, logLevel: "error", runAdminServer: false, enableOTLP: false })
  await DBOS.launch()
  return {
    runFiveCalls: (id) => DBOS.withNextWorkflowID(id, () => five(id)),
    startApproval: async (workflowID) => {
      await DBOS.startWorkflow(approval, { workflowID })(workflowID)
      return () => DBOS.send(workflowID, true, "yes")
    }
  }
}

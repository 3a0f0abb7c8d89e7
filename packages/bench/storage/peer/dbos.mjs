// A request as a workflow of DBOS, with one step for each write.
import { DBOS } from "@dbos-inc/dbos-sdk"

const launch = (name, systemDatabaseUrl) => {
  DBOS.setConfig({ name, systemDatabaseUrl, logLevel: "error", runAdminServer: false, enableOTLP: false })
  return DBOS.launch()
}

export const openDbos = async (systemDatabaseUrl, write) => {
  const steps = (writes) =>
    Promise.allSettled(Array.from({ length: writes }, () => DBOS.runStep(write, { name: "write" })))
  const workflow = DBOS.registerWorkflow(steps, { name: "request" })
  await launch("trips", systemDatabaseUrl)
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
  await launch("jobs", systemDatabaseUrl)
  return {
    runFiveCalls: (id) => DBOS.withNextWorkflowID(id, () => five(id)),
    startApproval: async (workflowID) => {
      await DBOS.startWorkflow(approval, { workflowID })(workflowID)
      return () => DBOS.send(workflowID, true, "yes")
    }
  }
}

// The jobs of `../waitsWorker.ts`.
export const openDbosWaits = async (systemDatabaseUrl, write) => {
  const call = (id) => DBOS.runStep(async () => write(id), { name: "write" })
  const listener = DBOS.registerWorkflow((id) => DBOS.recv("go", 3_600).then(() => call(id)), { name: "listener" })
  const sleeper = DBOS.registerWorkflow((id) => call(id).then(() => DBOS.sleep(30 * 86_400_000)), { name: "sleeper" })
  const child = DBOS.registerWorkflow(call, { name: "child" })
  // a replay needs a fixed order of the starts, so the children run in batches
  const parent = DBOS.registerWorkflow(
    async (ids) => {
      for (let i = 0; i < ids.length; i += 5) await Promise.allSettled(ids.slice(i, i + 5).map((id) => child(id)))
    },
    { name: "parent" }
  )
  await launch("waits", systemDatabaseUrl)
  return {
    startListener: async (workflowID) => {
      await DBOS.startWorkflow(listener, { workflowID })(workflowID)
      return () => DBOS.send(workflowID, true, "go")
    },
    startSleeper: (workflowID) => DBOS.startWorkflow(sleeper, { workflowID })(workflowID),
    runParent: (ids) => parent(ids)
  }
}

/**
 * The texts that explain the demo's plan and the command's tables to a newcomer.
 */
export const aboutResearch: string = `1. A model asks for three searches and two look-ups. It declares that two searches are enough
   (a quorum), and that the look-ups are optional (advisory). A script plays the model.`

export const aboutPlan: string =
  "3. Nine parallel calls search Effect's documentation. The plan says which results it needs."

export const aboutRace: string =
  "4. Two withdrawals pass an ordinary test. A sweep finds their race, and names its line."

export const aboutTables: string = `The first table shows how each call ended. "used" says whether the plan took its result, "effects"
what it wrote, and "left behind" whether it ignored a stop. A Cancelled call was stopped and left
no side effect. A Skipped call never started.

The second table shows the rules of the plan, by their place in plan.json, and which calls decided
each. The quorum needs two calls of /answer, and firstSuccess one of /title. An advisory call is
optional: it gives some result, or none once its grace period is over. "all" needs the others.
"drained" is the wait until the stopped calls had ended.`

export const furtherDemos: string = "`npm run demo -- --tables` shows the whole report, and the answer that was found."

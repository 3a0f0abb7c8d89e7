/**
 * The part of the page's script that keeps what a person has typed into the forms of an entry: its **draft**.
 *
 * - **A draft returns with its form**, after a link, a search, a new login or a rejection.
 * - **No silent loss.** If the form goes while its view stays, the page quotes the draft. Before the tab closes, the browser asks.
 * - **Only in memory**, because a draft may hold a secret.
 */
export const drafts = `
const drafts = new Map()

const showAsEdited = (field) => {
  const approve = field.form.querySelector("[data-changed]")
  if (approve) approve.textContent = approve.dataset.changed
  field.closest("details")?.setAttribute("open", "")
}

const saveDraft = (field) => {
  const { entry } = field.form.dataset
  const label = field.labels[0]?.firstChild.firstChild.textContent.trim() ?? field.ariaLabel
  const fields = (drafts.get(entry)?.fields ?? new Map()).set(field.name, { label, value: field.value })
  drafts.set(entry, { fields, view: field.closest("section[id],main").id, isUnsent: true })
  showAsEdited(field)
}

const quoteDraft = ({ fields }) => [...fields.values()].filter(({ value }) => value !== "").map(({ label, value }) => label + ": " + value).join("\\n")

/** Fills the forms that were not among the earlier ones. Returns the text of the drafts that have lost their form. */
const restoreDrafts = (earlierForms) => [...drafts].flatMap(([entry, draft]) => {
  const forms = [...document.forms].filter(({ dataset }) => dataset.entry === entry)
  for (const field of forms.flatMap((form) => earlierForms.includes(form) ? [] : [...form.elements])) {
    if (!draft.fields.has(field.name)) continue
    field.value = draft.fields.get(field.name).value
    showAsEdited(field)
  }
  if (forms.length > 0 || !draft.isUnsent || !document.getElementById(draft.view)) return []
  draft.isUnsent = false
  return quoteDraft(draft) || []
}).join("\\n")

addEventListener("beforeunload", (event) => {
  if ([...drafts.values()].some((draft) => draft.isUnsent && quoteDraft(draft))) event.preventDefault()
})
`

// Functions for the scripts that tests run in a page.

const all = (selector, root = document) => [...root.querySelectorAll(selector)];
const visible = (selector) => all(selector).filter((element) => element.checkVisibility());
const textOf = (element) => element.innerText.replace(/\s+/g, " ").trim();
const nameOf = (element) => element.ariaLabel ?? textOf(element.labels?.[0] ?? element);

// The only visible control with that text or label. Its row, list item or section has to contain `near`.
function control(name, near = "") {
  const isNear = (element) => textOf(element.closest("tr, li, section, body")).includes(near);
  const found = visible("a[href], button, input, select, summary").filter((each) => nameOf(each) === name && isNear(each));
  if (found.length !== 1) throw new Error(`${found.length} controls are named "${name}"`);
  return found[0];
}

// Clicks an element if a pointer could reach it.
function click(element) {
  element.scrollIntoView({ block: "center" });
  const { x, y, width, height } = element.getClientRects()[0];
  if (!element.contains(document.elementFromPoint(x + width / 2, y + height / 2))) throw new Error("it is covered");
  element.click();
}

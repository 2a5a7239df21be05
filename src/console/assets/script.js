// Keeps the figures of a page current, and adds a few conveniences. Everything else works without it.
// It is served after times.js, as one file.

const live = document.getElementById("live");
const outdated = document.getElementById("outdated");

const INTERVAL_MS = Number(live?.dataset.intervalMs ?? 5000);
const TIMEOUT_MS = 30000;

// Changes only the nodes that differ, so that the others keep the focus and the selection. A link or form with another
// target is replaced as a whole: the focus must not end up on another action.
function update(shown, fresh) {
  // What the user has unfolded stays open.
  if (shown.nodeName === "DETAILS") fresh.open = shown.open;
  if (shown.isEqualNode(fresh)) return;
  const isSameElement = shown.cloneNode().isEqualNode(fresh.cloneNode()) && shown.nodeName !== "FORM";
  if (!isSameElement || shown.childNodes.length !== fresh.childNodes.length) return shown.replaceWith(fresh);
  [...fresh.childNodes].forEach((child, index) => update(shown.childNodes[index], child));
}

function warn(reason) {
  const text = `${reason}. This page shows the state of ${document.getElementById("updated").textContent}.`;
  if (outdated.textContent !== text) outdated.textContent = text;
  outdated.hidden = false;
  document.title = `${reason} · Postrider`;
}

// Loads this page again, and copies from it the parts that are marked with data-live.
async function refresh() {
  const options = { headers: { "x-live-update": "1" }, signal: AbortSignal.timeout(TIMEOUT_MS) };
  const answer = await fetch(location.pathname + location.search, options);
  // The session has ended.
  if (answer.redirected) return location.reload();
  const page = new DOMParser().parseFromString(await answer.text(), "text/html");
  if (!answer.ok) return warn(page.querySelector("main h1")?.textContent ?? "Postrider does not answer");
  showLocalTimes(page);
  const focused = document.activeElement;
  for (const part of document.querySelectorAll("[data-live]")) update(part, page.getElementById(part.id));
  const sameLink = [...document.links].find((link) => link.href === focused.href);
  if (!focused.isConnected) sameLink?.focus({ preventScroll: true });
  document.title = page.title;
  outdated.hidden = true;
}

async function keepCurrent() {
  if (live.checked && !document.hidden) await refresh().catch(() => warn("Postrider does not answer"));
  setTimeout(keepCurrent, INTERVAL_MS);
}

if (live) setTimeout(keepCurrent, INTERVAL_MS);

for (const control of document.querySelectorAll("[data-needs-script]")) control.hidden = false;

// A list is shown before it is counted. Without an answer, its lower bound stays.
for (const total of document.querySelectorAll("[data-count]")) {
  fetch(total.dataset.count, { signal: AbortSignal.timeout(TIMEOUT_MS) })
    .then(async (answer) => {
      if (answer.ok && !answer.redirected) total.textContent = await answer.text();
      if (total.textContent === "0") total.closest("[data-if-counted]")?.remove();
    })
    .catch(() => {});
}

// On a phone, a line of links scrolls sideways. The current link must be visible.
for (const link of document.querySelectorAll(":is(.menu, .tabs) [aria-current]")) {
  const line = link.closest(".menu, .tabs");
  line.scrollLeft = link.getBoundingClientRect().right - line.getBoundingClientRect().right + 48;
}

document.getElementById("select-all")?.addEventListener("change", ({ target }) => {
  for (const box of target.form.querySelectorAll("[name=id]")) box.checked = target.checked;
});

// An action that is made in steps continues by itself, but not when the browser goes back to one of its pages.
if (performance.getEntriesByType("navigation")[0]?.type !== "back_forward") document.getElementById("continue")?.click();

// A double click posts once. The second post would find nothing to do, and its answer would replace that of the first.
document.addEventListener("click", (event) => {
  if (event.detail > 1 && event.target.matches("form[method=post] button")) event.preventDefault();
});

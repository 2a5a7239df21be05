// Shows times in the browser's zone. The server writes and reads UTC, so a link means the same to everybody.
"use strict";

const ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone ?? "local time";
const WEEKDAYS = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];
const MINUTE_MS = 60000;

// The offset of every time zone is a multiple of 15 minutes.
const QUARTER_HOUR_MS = 15 * MINUTE_MS;

// A date whose UTC fields are what the local clock shows at that time.
const wallClock = (time) => new Date(time - new Date(time).getTimezoneOffset() * MINUTE_MS);

// Call it once for each document, before it is shown.
function showLocalTimes(page) {
  for (const time of page.querySelectorAll("time[datetime]")) {
    time.title = `${time.textContent} UTC`;
    time.textContent = wallClock(Date.parse(time.dateTime)).toISOString().slice(0, 19).replace("T", " ");
  }
  for (const zone of page.querySelectorAll("[data-zone]")) zone.textContent = ZONE;
  for (const plot of page.querySelectorAll("svg.plot:not([data-dates])")) showLocalChart(plot);
}

// Converts the labels of charts/axis.rs to local time: in the tooltips, in the description, and on the axis.
function showLocalChart(plot) {
  const [start, step, last, tickMinutes] = ["start", "step", "last", "tick"].map((name) => Number(plot.dataset[name]));
  const hasDays = "days" in plot.dataset;
  const label = (date) => (hasDays ? `${WEEKDAYS[date.getUTCDay()]} ` : "") + date.toISOString().slice(11, 16);
  const localLabel = (index) => label(wallClock(start + index * step));
  const labels = hasDays ? /\w{3} \d\d:\d\d/g : /\d\d:\d\d/g;

  for (const title of plot.querySelectorAll("rect > title")) {
    let index = Number(title.parentNode.getAttribute("x"));
    title.textContent = title.textContent.replace(labels, () => localLabel(index++));
  }

  const byUtcLabel = new Map();
  for (let index = 0; index <= last; index++) byUtcLabel.set(label(new Date(start + index * step)), localLabel(index));
  const description = plot.getAttribute("aria-label").replace(labels, (utc) => byUtcLabel.get(utc) ?? utc);
  plot.setAttribute("aria-label", description.replace("UTC", ZONE));

  // The ticks move to the round times of this zone.
  const ticks = [];
  const end = start + last * step;
  for (let time = Math.ceil(start / QUARTER_HOUR_MS) * QUARTER_HOUR_MS; time <= end; time += QUARTER_HOUR_MS) {
    const clock = wallClock(time);
    if (clock % (tickMinutes * MINUTE_MS) !== 0) continue;
    const x = `${((100 * (time - start)) / (end + step - start)).toFixed(1)}%`;
    const text = hasDays ? WEEKDAYS[clock.getUTCDay()] : label(clock);
    ticks.push(svgElement("text", { x, y: "100%", dy: "1.6em" }, text));
  }
  plot.querySelector(".time-axis").replaceChildren(...ticks);
}

function svgElement(name, attributes, text = "") {
  const element = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [attribute, value] of Object.entries(attributes)) element.setAttribute(attribute, value);
  element.textContent = text;
  return element;
}

// Turns a text field into a date and an optional time of day. They are local, and the form submits UTC.
function useLocalTime(field) {
  const initial = field.defaultValue;
  const shown = initial && wallClock(Date.parse(`${initial}Z`)).toISOString();
  const [date, time = ""] = shown.replace(/(T00:00:00\.000|(:00)?\.000)?Z$/, "").split("T");
  const [label] = field.labels;
  label.textContent = label.textContent.replace("UTC", ZONE);
  Object.assign(field, { defaultValue: date, type: "date" });
  const clock = Object.assign(document.createElement("input"), { type: "time", step: "any", defaultValue: time });
  clock.setAttribute("aria-label", `Time of day, optional: ${label.textContent}`);
  field.after(clock);
  // A time of day means nothing without a date.
  clock.addEventListener("input", () => (field.required = clock.value !== ""));
  field.form.addEventListener("formdata", ({ formData }) => {
    if (!field.value) return;
    // When clocks go back, a local time occurs twice. So a field that was not changed keeps its meaning.
    const isUnchanged = field.value === date && clock.value === time;
    const typed = `${field.value}T${clock.value || "00:00"}`;
    formData.set(field.name, isUnchanged ? initial : (new Date(typed).toJSON() ?? typed));
  });
}

// Lets a period such as "Today" begin at the local midnight.
function useLocalDays(link) {
  const now = new Date();
  const start = new Date(now.getFullYear(), now.getMonth(), now.getDate() - link.dataset.daysBack);
  const url = new URL(link.href);
  url.searchParams.set("accepted_after", start.toJSON());
  link.href = url;
}

// The server needs the zone to divide a report into days and hours. A report that was made without it is loaded again.
function tellZone() {
  const cookie = `postrider-zone=${ZONE}`;
  const isSet = () => document.cookie.split("; ").includes(cookie);
  if (isSet()) return;
  document.cookie = `${cookie}; SameSite=Lax`;
  if (isSet() && document.getElementById("report")) location.reload();
}

tellZone();
showLocalTimes(document);
document.querySelectorAll(".time-field input").forEach(useLocalTime);
document.querySelectorAll("a[data-days-back]").forEach(useLocalDays);

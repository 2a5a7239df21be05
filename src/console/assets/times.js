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
  for (const plot of page.querySelectorAll("svg.plot")) showLocalChart(plot);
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

// The field shows and takes local time, and its form submits UTC.
function useLocalTime(field) {
  const initial = field.defaultValue;
  const shown = initial && wallClock(Date.parse(`${initial}Z`)).toISOString().replace(/(\.000)?Z$/, "");
  field.defaultValue = shown;
  for (const label of field.labels) label.textContent = label.textContent.replace("UTC", ZONE);
  field.form.addEventListener("formdata", ({ formData }) => {
    if (!field.value) return;
    // When clocks go back, a local time occurs twice. So a field that was not changed keeps its meaning.
    const isUnchanged = field.valueAsNumber === Date.parse(`${shown}Z`);
    formData.set(field.name, isUnchanged ? initial : (new Date(field.value).toJSON() ?? field.value));
  });
}

showLocalTimes(document);
document.querySelectorAll("input[type=datetime-local]").forEach(useLocalTime);

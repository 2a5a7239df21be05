// Returns the luminance of the page's background, and the texts with less contrast than WCAG 2 requires (1.4.3).

function luminance(color) {
  // Chromium writes a mixed color as "color(srgb 0.1 0.2 0.3)", and others as "rgb(25, 51, 76)".
  const channels = color.match(/[\d.]+/g).map((value) => value / (color.startsWith("rgb") ? 255 : 1));
  const [red, green, blue] = channels.map((value) => (value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4));
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}

function background(element) {
  const color = getComputedStyle(element).backgroundColor;
  return color === "rgba(0, 0, 0, 0)" ? background(element.parentElement) : luminance(color);
}

function contrast(element) {
  const { fill, color } = getComputedStyle(element);
  const both = [luminance(element instanceof SVGElement ? fill : color), background(element)];
  return (Math.max(...both) + 0.05) / (Math.min(...both) + 0.05);
}

const hasText = (element) => [...element.childNodes].some((node) => node instanceof Text && node.data.trim());
const faint = visible("body *").filter((element) => hasText(element) && !(contrast(element) >= 4.5));
return [background(document.body), faint.map((element) => element.outerHTML)];

// Checks the current page with axe-core, in light and dark mode, and checks that it fits three screen widths.

import { mkdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";

const SHOTS = process.env.SHOTS;
// Width and colour scheme. To save time, successive pages are checked in successive variants, unless all are requested.
const WAYS = [[390, "light"], [1280, "dark"], [1920, "light"], [390, "dark"], [1280, "light"], [1920, "dark"]];
const IN_ALL_WAYS = process.env.LOOK === "all";
const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const wrong = [];
const seen = new Set();

// Each page is checked once, although the same form occurs in many tests.
export async function inspect(page, name, inAllWays = IN_ALL_WAYS) {
  if (seen.has(name)) return;
  seen.add(name);
  const before = page.viewportSize();
  const own = WAYS[seen.size % WAYS.length];
  for (const way of inAllWays ? WAYS : [own]) {
    const [width, colorScheme] = way;
    // The view below a form is a state of its own: here one look at it is enough.
    const part = way === own ? "document" : 'document.querySelector("section#panel") ?? document';
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: before.height });
    // The Content-Security-Policy forbids a script element, so axe-core is injected through the DevTools protocol.
    if (!(await page.evaluate("'axe' in window"))) await page.evaluate(`{ ${axe} }; null`);
    const found = await page.evaluate(`axe.run(${part}, { resultTypes: ["violations"] })`);
    const where = `${name} ${width} ${colorScheme}`;
    for (const one of found.violations) {
      wrong.push(`${where}: ${one.id}: ${one.nodes.map((node) => node.html).slice(0, 3).join(" ")}`);
    }
    const excess = await page.evaluate("document.documentElement.scrollWidth - document.documentElement.clientWidth");
    if (excess > 0) wrong.push(`${where} is ${excess} pixels too wide`);
    if (SHOTS) {
      mkdirSync(SHOTS, { recursive: true });
      await page.screenshot({ path: `${SHOTS}/${name}-${width}-${colorScheme}.png`, fullPage: true });
    }
  }
  await page.emulateMedia({ colorScheme: null });
  await page.setViewportSize(before);
}

// Call last: reports all findings together.
export function judge() {
  if (wrong.length > 0) throw new Error(wrong.join("\n"));
}

// Takes the screenshots of the documentation.

import { mkdirSync, writeFileSync } from "node:fs";
import { start, visitor } from "./browser.mjs";

const browser = await start();
mkdirSync("pictures", { recursive: true });

// The browser is the only thing here that can write WebP.
async function keep(page, name) {
  const taken = await page.screenshot();
  const blank = await page.context().newPage();
  const written = await blank.evaluate(async (text) => {
    const image = new Image();
    image.src = `data:image/png;base64,${text}`;
    await image.decode();
    const canvas = new OffscreenCanvas(image.width, image.height);
    canvas.getContext("2d").drawImage(image, 0, 0);
    const blob = await canvas.convertToBlob({ type: "image/webp", quality: 0.9 });
    return Array.from(new Uint8Array(await blob.arrayBuffer()));
  }, taken.toString("base64"));
  writeFileSync(`pictures/${name}.webp`, Buffer.from(written));
}

const views = [
  ["overview", "/manage", { viewport: { width: 1280, height: 900 } }],
  ["phone", "/manage", { viewport: { width: 390, height: 844 }, colorScheme: "dark" }],
  ["reason", "/manage/resource?id=CLUSTER_IP", { viewport: { width: 1280, height: 800 } }],
  ["graph", "/manage/graph", { viewport: { width: 1280, height: 720 } }],
  ["timeline", "/manage/timeline?show=hour", { viewport: { width: 1280, height: 820 } }],
];
for (const [name, path, options] of views) {
  const { page, open } = await visitor(browser, "nodo2.example.com", options);
  await open(path);
  await page.getByText("Live", { exact: true }).waitFor();
  await keep(page, name);
}
await browser.close();

// Watches the web UI of two nodes while the active one loses power. The test cuts the power when it reads "ready". The arguments are
// the names of the active and the other node.

import { check, start, visitor } from "./browser.mjs";

const [dying, other] = process.argv.slice(2).map((name) => `${name}.example.com`);
const browser = await start();
const [there, here] = [await visitor(browser, dying), await visitor(browser, other)];
for (const { page } of [there, here]) {
  await page.getByText("Live", { exact: true }).waitFor();
  await page.getByText(`on ${dying}`).first().waitFor();
}
console.log("ready");
await there.page.waitForFunction(() => document.getElementById("age").textContent.includes("This node is not responding"));
await here.page.locator(".clients").getByText(other).waitFor();
const dead = here.page.locator("article.node").filter({ hasText: dying });
await dead.getByText("offline").waitFor();
check(await there.page.evaluate("document.body.classList.contains('old')"), "what is old looks old");

// Then the cluster is stopped on the other node, and its pcsd is restarted.
console.log("stop");
await here.page.getByText("The cluster is not running on this node").first().waitFor();
console.log("restart");
await here.page.waitForURL("**/login");
console.log("told");
await browser.close();

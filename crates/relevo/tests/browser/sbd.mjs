// Enables SBD while the cluster is stopped, and disables it again.

import { act, check, start, visitor } from "./browser.mjs";
import { inspect, judge } from "./inspect.mjs";

const browser = await start();
const visit = await visitor(browser, "nodo1.example.com");
const { page, open } = visit;
const view = "/manage/watchdogs";
const both = async (text) => {
  await open(view);
  await page.locator("main li").getByText(text, { exact: true }).nth(1).waitFor();
};

await both("Disabled");
await act(visit, "/manage/nodes", "stop-all", {});
await act(visit, view, "sbd-enable", { watchdog: "/dev/mock", seconds: "7" });
await both("Enabled from the next cluster start");
await page.getByText("/dev/mock").first().waitFor();
await inspect(page, "watchdogs-set-up");
await act(visit, view, "sbd-disable", {});
await both("Disabled");
judge();
check(visit.faults.length === 0, visit.faults.join("\n"));
await browser.close();

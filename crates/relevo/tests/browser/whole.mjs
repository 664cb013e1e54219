// Actions on nodes and on the whole cluster: add, fence, confirm fencing, remove, stop, start and destroy.
// The test cuts the power between the two parts.

import { PASSWORD, act, check, start, visitor } from "./browser.mjs";
import { inspect, judge } from "./inspect.mjs";

const browser = await start();
const visit = await visitor(browser, "nodo1.example.com");
const { page, open } = visit;
const node = (n) => `/manage/node?id=nodo${n}.example.com`;
const sees = async (path, text) => {
  await open(path);
  await page.locator("main").getByText(text).first().waitFor();
};

if (process.argv[2] === "before") {
  await act(visit, "/manage/nodes", "node-add", { name: "nodo3.example.com", password: PASSWORD });
  await sees("/manage/nodes", "nodo3.example.com");
  await act(visit, "/manage/resource?id=CLUSTER_IP", "cleanup", {});
  await act(visit, "/manage/fencing", "device-create", { id: "power", agent: "fence_lab" });
  await act(visit, "/manage/settings", "property", { name: "stonith-enabled", value: "true" });
  await act(visit, node(3), "fence", {});
  await sees("/manage/event-log", "nodo3.example.com was fenced");
} else {
  await sees("/manage", "Unclean, not fenced");
  // The incident comes first, fencing is shown as failing, and only the safe steps are in view.
  await page.locator("#problems").getByText("nodo3.example.com was lost").waitFor();
  await page.locator("#problems .bad").getByText("attempt failed").first().waitFor();
  await page.getByRole("link", { name: "Check the fence devices" }).first().waitFor();
  check((await page.getByRole("link", { name: "Confirm fencing" }).count()) === 0, "the dangerous step is in view");
  await inspect(page, "open-incident");
  await page.getByRole("link", { name: "View incident" }).first().click();
  await page.locator("dd").getByText("failed attempts").waitFor();
  await inspect(page, "incident");
  await sees("/manage/fencing", /^Failing$/);
  check((await page.locator("main .ok").count()) === 0, "a failing device is shown as working");
  await inspect(page, "failing-device");
  await act(visit, node(3), "confirm", {});
  await sees(node(3), "offline");
  await act(visit, node(3), "node-remove", { force: "yes" });
  await act(visit, "/manage/nodes", "stop-all", {});
  await sees("/manage", "The cluster is not running on this node");
  await act(visit, "/manage", "start-all", {});
  await sees("/manage", "Virtual IP 172.31.0.100");
  await act(visit, "/manage/settings", "destroy", {});
  await sees("/manage", "This host is not part of a cluster");
}
judge();
check(visit.faults.length === 0, visit.faults.join("\n"));
await browser.close();

// For `cargo xtask bench page`: how soon the page is painted, and when the pages of both nodes show a change. The argument is the
// number of turns. At each "ready" the benchmark puts the first node into standby, or ends that.

import { start, visitor } from "./browser.mjs";

const turns = Number(process.argv[2]);
const browser = await start();
const first = await visitor(browser, "nodo1.example.com");
// Nothing comes from the cache. The browser runs already, and keeps its connection from the log-in.
const tools = await first.page.context().newCDPSession(first.page);
for (let turn = 0; turn < turns; turn++) {
  await tools.send("Network.clearBrowserCache");
  await first.open("/manage");
  const paintMs = await first.page.evaluate(async () => {
    const paint = () => performance.getEntriesByName("first-contentful-paint")[0];
    while (!paint()) await new Promise((resolve) => setTimeout(resolve, 20));
    return paint().startTime;
  });
  console.log(`paint ${paintMs}`);
  await first.page.getByText("Live", { exact: true }).waitFor();
}

// Runs in the page: the time of the frame in which the first node's card has this word.
function shownAt(word) {
  return new Promise((resolve) => {
    const observer = new MutationObserver(() => {
      if (document.querySelector("article.node .pill").textContent !== word) return;
      observer.disconnect();
      requestAnimationFrame(() => resolve(Date.now()));
    });
    observer.observe(document.body, { subtree: true, childList: true, characterData: true });
  });
}

const second = await visitor(browser, "nodo2.example.com");
await second.page.getByText("Live", { exact: true }).waitFor();
for (let turn = 0; turn < turns; turn++) {
  const times = [first, second].map(({ page }) => page.evaluate(shownAt, turn % 2 === 0 ? "Standby" : "Online"));
  // The cluster comes to rest meanwhile.
  await Promise.all([first, second].map(({ page }) => page.evaluate(() => new Promise((resolve) => setTimeout(resolve, 500)))));
  console.log(`ready ${turn}`);
  console.log(`shown ${Math.max(...(await Promise.all(times)))}`);
}
await browser.close();

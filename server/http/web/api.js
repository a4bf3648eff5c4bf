// Asks the node that has served this page.

// fetch() refuses an address with a login, so the login of the page's address goes into a header.
const address = new URL(document.baseURI);
const login = address.username ? { Authorization: `Basic ${btoa(unescape(`${address.username}:${address.password}`))}` } : {};
const headers = { ...login, 'X-Requested-With': 'fetch' };  // tells the node that no foreign page asks

export const loginSeconds = 120;  // a request waits while the browser asks for a login

// The JSON of a path. An error has the `status` of HTTP, if the node has answered.
export async function get(path, seconds = 30) {
  const signal = AbortSignal.timeout(seconds * 1e3);
  try {
    const answer = await fetch(address.origin + path, { cache: 'no-store', headers, signal });
    if (answer.ok) return await answer.json();
    throw Object.assign(new Error((await answer.text()).trim() || `HTTP ${answer.status}`), { status: answer.status });
  } catch (error) {
    throw signal.aborted ? new Error(`No answer came within ${seconds} s`) : error;
  }
}

// Skips a call while the one before it waits, so that requests do not pile up.
export function oneAtATime(work) {
  let isBusy = false;
  return async (...values) => {
    if (isBusy) return;
    isBusy = true;
    try { await work(...values); } finally { isBusy = false; }
  };
}

// The service worker. When the node does not answer, it answers from the copy that shell-copy.js keeps.

/**
 * @typedef {object} FetchFields
 * @property {Request} request
 * @property {string} clientId
 * @property {string} resultingClientId
 * @property {(answer: Promise<Response>) => void} respondWith
 */
/** @typedef {Event & FetchFields} FetchEvent */

const ROOT = new URL('../../../', location.href).href;
const DOWNLOADS = `${ROOT}downloads`;
const START_TIMEOUT_MS = 3_000;
const FIRST_SERVER_ERROR = 500;
/** Such a URL never changes its content, and an upgraded node no longer answers it. */
const VERSIONED = /\/web\/app\/[0-9a-f]{16}\//;
/** Pages that started from the copy. They take all files from it, so that versions do not mix. */
const copied = new Set();

addEventListener('fetch', (untyped) => {
  const event = /** @type {FetchEvent} */ (untyped);
  const { request } = event;

  // A request without a destination is a script's own, as when the copy is renewed.
  if (request.method !== 'GET' || !request.destination) return;
  // Some browsers download by a navigation, and a backup may take longer than a worker lives.
  if (request.url.startsWith(`${ROOT}web/session/`)) return;

  if (request.mode === 'navigate') event.respondWith(navigate(event));
  else if (request.url.startsWith(`${ROOT}web/app/`)) event.respondWith(loadFile(event));
});

/** @param {FetchEvent} event */
async function navigate({ request, resultingClientId }) {
  const asked = fetch(request);
  const copy = await saved(DOWNLOADS);
  if (!copy) return asked;

  // The copy's relative URLs fit only these two. Other links wait for a slow node, since they may hold an invite.
  if (![ROOT, DOWNLOADS].includes(request.url.split(/[?#]/)[0])) {
    const view = encodeURIComponent(request.url.slice(ROOT.length));
    return (await fromNode(asked)) ?? Response.redirect(`${DOWNLOADS}?view=${view}`);
  }

  /** @type {Promise<null>} */
  const late = new Promise((resolve) => setTimeout(resolve, START_TIMEOUT_MS, null));
  const answer = await Promise.race([fromNode(asked), late]);
  if (!answer) copied.add(resultingClientId);
  return answer ?? copy;
}

/** @param {FetchEvent} event */
async function loadFile({ request, clientId }) {
  const prefersCopy = copied.has(clientId) || VERSIONED.test(request.url);
  const answer = prefersCopy ? null : await fromNode(fetch(request));
  return answer ?? (await saved(request.url)) ?? fetch(request);
}

/**
 * Null if the request fails, or a proxy answers that the node is down.
 * @param {Promise<Response>} asked
 */
async function fromNode(asked) {
  const answer = await asked.catch(() => null);
  return answer && answer.status < FIRST_SERVER_ERROR ? answer : null;
}

/** @param {string} url */
function saved(url) {
  return caches.match(url, { ignoreVary: true });
}

// Runs before the bundle, and even if that fails to load.

// The plain retry link would drop an invite's secret, which a reload keeps.
document.addEventListener('click', (event) => {
  if (/** @type {Element} */ (event.target).id !== 'retry') return;
  event.preventDefault();
  location.reload();
});

const prefersDark = matchMedia('(prefers-color-scheme: dark)');
// Another tab, or views/theme-picker.js in this one, may change the choice.
addEventListener('storage', showTheme);
prefersDark.onchange = showTheme;
showTheme();

/** This script blocks rendering, so the other theme never flashes. */
function showTheme() {
  let isDark = prefersDark.matches;
  try {
    const chosen = localStorage.getItem('jam.theme');
    if (chosen) isDark = chosen === 'dark';
  } catch {
    // A browser that may store nothing follows its system.
  }
  document.documentElement.classList.toggle('dark', isDark);
  document.querySelector('[name=theme-color]')?.setAttribute('content', isDark ? '#16141a' : '#ffffff');
}

// Every view waits for the login, so the login's round trip overlaps with loading the bundle. main.js takes the answer.
Object.assign(globalThis, { jamEarlyResume: resumeLogin().catch(() => null) });

/** Tries the `resume` request of net/nodes.js once. After null, the app repeats the request, which is harmless. */
async function resumeLogin() {
  const TIMEOUT_MS = 4_000;
  const salt = localStorage.getItem('jam.salt');
  if (!salt) return null;

  const { src } = /** @type {HTMLScriptElement} */ (document.currentScript);
  const answer = await fetch(new URL('../../session', src).href, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ action: 'resume', salt }),
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  return answer.status === 200 ? answer.json() : null;
}

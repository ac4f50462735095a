// Where a proxy has mounted the app.

const root = new URL('../../../', import.meta.url);

/** The path before every URL of the app, without a trailing slash. Empty at the root. */
export const BASE = root.protocol === 'file:' ? '' : root.pathname.slice(0, -1);

// The path at which a proxy has mounted the app.

const { protocol, pathname } = new URL(import.meta.url);

/** The path before every URL of the app, without a trailing slash. Empty at the root. */
export const BASE = protocol === 'file:' ? '' : pathname.slice(0, pathname.lastIndexOf('/web/app/'));

// The messages of the JSON services, as in proto/wire, and the shape of a view. Types only: no browser loads this file.

/** @typedef {{id: string, name: string}} Link */

/**
 * @typedef {object} Row A song, an album, an artist, a genre or a playlist.
 * @property {string} type
 * @property {string} id `track-HASH` for a song that is not in the library.
 * @property {string} title
 * @property {string} [artist]
 * @property {Link[]} [artists]
 * @property {string} [album]
 * @property {string} [album_id]
 * @property {number} [disc]
 * @property {number} [number]
 * @property {string} [date]
 * @property {Link[]} [genres]
 * @property {number} [length_ms]
 * @property {number} [songs]
 * @property {number} [albums]
 * @property {string} [cover]
 * @property {string} [state]
 * @property {string} [track]
 * @property {boolean} [explicit]
 */

/** @template Item @typedef {{rows: Item[], total: number}} Page */
/** @template Item @typedef {(offset: number, limit: number) => Promise<Page<Item>>} Source */

/** @typedef {{row: Row, description: string, visibility: string, editors: Link[], role: string}} Playlist */
/** @typedef {{entry: number, song: Row, added_by: string}} PlaylistEntry */
/** @typedef {{song: Row, played_unix: number, room_name: string}} Play */
/** @typedef {{id: string, name: string, kind: string}} Account */
/** @typedef {{id: string, purpose: string, room: string | null, uses_left: number, expires_unix: number}} Invite */
/** @typedef {{purpose: string, name?: string, host?: string, room?: string, role?: string, uses_left: number, expires_unix: number}} LinkTarget */
/** @typedef {{invite: LinkTarget | null, needs_setup: boolean, open_registration: boolean}} Preview */
/** @typedef {import('./api.js').Entry & {index: number, before_ms: number}} TimedEntry */

/** @typedef {{cursor: number, title: string, shuffle: boolean}} RoomCursor */
/** @typedef {{guests_search: boolean, autoplay: boolean, exclude_explicit: boolean, region: string, cursors: RoomCursor[]}} RoomLibrary */
/** @typedef {{synced: boolean, lines: {start_ms: number, text: string}[]}} Lyrics */
/** @typedef {{start_ms: number, title: string}} Chapter */
/** @typedef {{id: string, title: string, author: string, book: boolean, cover: string, episodes: number, unfinished: number, next: string}} Show */

/**
 * @typedef {object} Episode
 * @property {Row} song Its album is the show.
 * @property {boolean} book
 * @property {number} published_unix
 * @property {string} notes
 * @property {Chapter[]} chapters
 * @property {number} position_ms
 * @property {boolean} finished
 */

/**
 * @typedef {object} RoomSummary
 * @property {string} room
 * @property {string} name
 * @property {import('./api.js').Person | null} owner
 * @property {boolean} personal
 * @property {boolean} playing
 * @property {import('./api.js').Entry | null} current
 */

/**
 * @typedef {object} Context
 * @property {AbortSignal} signal Aborts when the view is left.
 * @property {string} id The second segment of the path.
 * @property {URLSearchParams} query
 */

/** @typedef {(context: Context) => HTMLElement | Promise<HTMLElement>} View */

export {};

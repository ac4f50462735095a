// Tells announcements from songs. Pure.

/** "jam-announcement" in hex, as in proto/src/author.rs. */
const ANNOUNCER_ID = '6a616d2d616e6e6f756e63656d656e74';

/** @param {import('../api.js').Entry | null} entry */
export const isAnnouncement = (entry) => entry?.added_by.id === ANNOUNCER_ID;

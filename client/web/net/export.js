// Downloads everything that is stored about the user. The node assembles the document, and sends it in parts.

/** @param {(cursor: string) => Promise<import('../wire.js').DataExportPart>} read */
export async function readExport(read) {
  /** The parts are blobs, because a browser can keep those on disk. @type {Blob[]} */
  const parts = [];
  let cursor = '';
  do {
    const { index, text, next } = await read(cursor);
    // A part that goes back replaces all parts from its index on.
    parts.splice(index, Infinity, new Blob([text]));
    cursor = next;
  } while (cursor);
  return new Blob([...parts, '\n'], { type: 'application/json' });
}

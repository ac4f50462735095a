// Everything stored about the user. The node assembles the document, and sends it in parts.

/** @param {(cursor: string) => Promise<import('../wire.js').DataExportPart>} read */
export async function readExport(read) {
  /** Blobs, which a browser can keep on disk. @type {Blob[]} */
  const parts = [];
  let cursor = '';
  do {
    const { index, text, next } = await read(cursor);
    parts.splice(index, Infinity, new Blob([text]));
    cursor = next;
  } while (cursor);
  return new Blob([...parts, '\n'], { type: 'application/json' });
}

// Screenshots of a view at both sizes, light and dark.

import { mkdirSync } from 'node:fs';
import { SIZES } from './tab.js';

/** Audits the view and saves it as VIEW-WIDTH-THEME.png in the folder, which SHOTS names by default. Without one, does nothing. */
export async function shoot(tab, view, folder = process.env.SHOTS) {
  if (!folder) return;
  mkdirSync(folder, { recursive: true });
  const before = tab.page.viewport();
  for (const viewport of Object.values(SIZES)) {
    await tab.page.setViewport(viewport);
    await tab.waitFor('the covers', async () => {
      const count = document.images.length;
      await new Promise((done) => setTimeout(done, 600));
      return count === document.images.length;
    });
    for (const value of ['light', 'dark']) {
      const name = `${view}-${viewport.width}-${value}`;
      await tab.page.emulateMediaFeatures([{ name: 'prefers-color-scheme', value }]);
      await tab.audit(name);
      await tab.page.screenshot({ path: `${folder}/${name}.png` });
    }
  }
  await tab.page.emulateMediaFeatures([]);
  await tab.page.setViewport(before);
}

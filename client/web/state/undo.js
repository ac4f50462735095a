// The keyboard shortcut for *Undo*. A toast's button names the edit that it reverses. The shortcut does not, so it may
// undo only the last edit.

/** The button that was shown when a later edit began. @type {HTMLElement | null} */
let outdated = null;

export function noteEdit() {
  outdated = document.getElementById('undo');
}

/** @param {HTMLElement} button */
export const undoesLastEdit = (button) => button !== outdated;

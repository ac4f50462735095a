// Icons as strokes on a grid of 24 by 24.

const REPEAT = 'M4 12v-1a4 4 0 0 1 4-4h12l-3-3M20 12v1a4 4 0 0 1-4 4H4l3 3';
const SVG_NAMESPACE = 'http://www.w3.org/2000/svg';

/**
 * The SVG path of a circle around (x, y).
 * @param {number} x
 * @param {number} y
 * @param {number} r
 */
export const ring = (x, y, r) => `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`;

const PATHS = {
  play: 'M8 5v14l11-7z',
  pause: 'M7 5h2.5v14H7zM14.5 5H17v14h-2.5z',
  skip: 'M6 6v12l9-6zM18 6v12',
  back: 'M18 6v12l-9-6zM6 6v12',
  sound: 'M4 10v4h3l5 4V6l-5 4zM16 9a4 4 0 0 1 0 6M18.5 6a8 8 0 0 1 0 12',
  muted: 'M4 10v4h3l5 4V6l-5 4zM16 10l4 4M20 10l-4 4',
  add: 'M12 5v14M5 12h14',
  close: 'M7 7l10 10M17 7L7 17',
  check: 'M5 13l4.5 4.5L19 7',
  grip: 'M6 9h12M6 15h12',
  settings: 'M4 8h9M17 8h3M4 16h3M11 16h9M15 5v6M9 13v6',
  leave: 'M10 5H5v14h5M15 8l4 4-4 4M19 12h-9',
  home: 'M4 11l8-7 8 7v9h-5.5v-6h-5v6H4z',
  search: `${ring(10.5, 10.5, 6.5)}M15.5 15.5L20 20`,
  folder: 'M3 6h6l2 2h10v11H3z',
  library: 'M5 4v16M10 4v16M14.5 5l5 15',
  queue: 'M4 6h16M4 12h8M4 18h8M16 12v7l5-3.5z',
  people: `${ring(9, 8, 3.5)}M3 20a6 5.5 0 0 1 12 0M16 5a3.5 3.5 0 0 1 0 6M18 15q3 1.5 3 5`,
  artist: `${ring(12, 8, 4)}M5 20a7 5 0 0 1 14 0`,
  album: ring(12, 12, 8.5) + ring(12, 12, 2),
  song: `${ring(7, 17, 2.5)}${ring(16.5, 15.5, 2.5)}M9.5 17V6L19 4v11.5`,
  heart: 'M12 20C-2 11 6 1 12 8c6-7 14 3 0 12z',
  more: ring(5, 12, 0.8) + ring(12, 12, 0.8) + ring(19, 12, 0.8),
  shuffle: 'M3 7h3l8 10h7M3 17h3l2-2.5M12 9.5L14 7h7M18 4l3 3-3 3M18 14l3 3-3 3',
  repeat: REPEAT,
  repeatOne: `${REPEAT}M11 11l1.2-1v4`,
  speaker: `M6 3h12v18H6z${ring(12, 14.5, 3)}M12 7v.1`,
  screen: 'M3 5h18v11H3zM8 20h8',
  share: 'M12 15V4M8 8l4-4 4 4M5 13v7h14v-7',
  download: 'M12 4v11l4-4M8 11l4 4M5 13v7h14v-7',
  upload: 'M8 18H7a4.5 4.5 0 0 1-.5-9 5.6 5.6 0 0 1 11 0 4.5 4.5 0 0 1-.5 9h-1M12 21v-9M9 14.5l3-3 3 3',
  history: `${ring(12, 12, 8.5)}M12 7.5V12l3 2`,
  stats: 'M5 20v-7M12 20V4M19 20V9',
  server: 'M4 4h16v7H4zM4 13h16v7H4zM8 7.5h.1M8 16.5h.1',
  edit: 'M4 20l1-4L16 5l3 3L8 19z',
  smile: `${ring(12, 12, 9)}M8 14a4.5 4.5 0 0 0 8 0M9 9.5v.5M15 9.5v.5`,
  upvote: 'M8 11H4v9h13l3-10h-7q2-6-2-6l-3 7v9',
  moon: 'M20 14.5A8.5 8.5 0 1 1 9.5 4a7.5 7.5 0 0 0 10.5 10.5z',
  down: 'M6 9l6 6 6-6',
  left: 'M15 6l-6 6 6 6',
  arrow: 'M12 19V5M7 10l5-5 5 5',
  filter: 'M4 7h16M7 12h10M10 17h4',
  list: 'M4 6h16M4 12h16M4 18h16',
  grid: 'M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM14 14h6v6h-6z',
  info: `${ring(12, 12, 8.5)}M12 11v5M12 8v.1`,
  warning: 'M12 4l9 16H3zM12 10v4M12 17v.1',
  radio: `${ring(12, 12, 1)}M16 9a5 5 0 0 1 0 6M19 6a9 9 0 0 1 0 12M8 15a5 5 0 0 1 0-6M5 18a9 9 0 0 1 0-12`,
  lyrics: 'M4 5h16v12H9l-5 4zM8 9h8M8 13h5',
  podcast: 'M9 6a3 3 0 0 1 6 0v5a3 3 0 0 1-6 0zM18 11a6 6 0 0 1-12 0M12 17v4',
  bell: 'M4.5 17h15L18 14v-4a6 6 0 0 0-12 0v4zM10 20.5h4',
  globe: `${ring(12, 12, 8.5)}M4 12h16M12 3.5q7 8.5 0 17q-7-8.5 0-17`,
  jam: 'M4 10.5v3M8 7v10M12 4v16M16 8v8M20 11v2',
};
const SOLID_ICONS = ['play', 'pause', 'skip', 'back'];

/** @typedef {keyof typeof PATHS} IconName */

/** @param {IconName} name */
export const icon = (name) => drawing(PATHS[name], SOLID_ICONS.includes(name));

/** @param {string} outline An SVG path. */
export function drawing(outline, isSolid = false) {
  const svg = document.createElementNS(SVG_NAMESPACE, 'svg');
  svg.setAttribute('viewBox', '0 0 24 24');
  svg.setAttribute('aria-hidden', 'true');
  svg.classList.toggle('solid', isSolid);

  const path = document.createElementNS(SVG_NAMESPACE, 'path');
  path.setAttribute('d', outline);
  svg.append(path);
  return svg;
}

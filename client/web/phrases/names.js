// The titles, names and reasons for picks that the node makes. The first view needs them.
// The keys are the ids of the node's phrases.

import { t } from '../ui/language.js';

/** @type {import('../api.js').Wordings} */
export const NAMES = {
  // Why a song was picked
  pick_by_artist_people: ({ artist }) => t('More by {{artist}}, based on listening history', { artist }),
  pick_from_album_people: ({ album }) => t('More from {{album}}, based on listening history', { album }),
  pick_genre_people: ({ genre }) => t('More {{genre}}, based on listening history', { genre }),
  pick_tastes_people: () => t('Matches similar tastes, based on listening history'),
  pick_sound_people: () => t('Similar tempo and sound, based on listening history'),
  pick_era_people: () => t('From the same years, based on listening history'),
  pick_by_artist_room: ({ artist }) => t('More by {{artist}}, after what played before', { artist }),
  pick_from_album_room: ({ album }) => t('More from {{album}}, after what played before', { album }),
  pick_genre_room: ({ genre }) => t('More {{genre}}, after what played before', { genre }),
  pick_tastes_room: () => t('Matches similar tastes, after what played before'),
  pick_sound_room: () => t('Similar tempo and sound, after what played before'),
  pick_era_room: () => t('From the same years, after what played before'),
  pick_by_artist: ({ artist }) => t('More by {{artist}}', { artist }),
  pick_from_album: ({ album }) => t('More from {{album}}', { album }),
  pick_genre: ({ genre }) => t('More {{genre}}', { genre }),
  pick_tastes: () => t('Matches similar tastes'),
  pick_sound: () => t('Similar tempo and sound'),
  pick_era: () => t('From the same years'),
  pick_popular: () => t('Popular in this library'),
  pick_variety: () => t('Something different from the library'),
  pick_first: () => t('The radio starts here'),

  // Titles of lists
  daily_mix_genre: ({ count, genre }) => t('Daily mix {{count}}: {{genre}}', { count, genre }),
  daily_mix_number: ({ count }) => t('Daily mix {{count}}', { count }),
  daily_mix: () => t('Daily mix'),
  weekly_mix: () => t('Weekly mix'),
  new_arrivals: () => t('New arrivals'),
  all_songs: () => t('All songs'),
  liked_songs: () => t('Liked songs'),

  // Titles around another title
  radio: (values) => t('{{title}} radio', { title: innerTitle(values) }),
  filtered: (values) => innerTitle(values) + values.filters,

  // The first names of rooms
  my_music: () => t('My music'),
  party_of: ({ name }) => t("{{name}}'s party", { name }),
};

/**
 * @param {Record<string, string>} values If Jam has worded `title`, `inner` is the id of its phrase.
 * @returns {string}
 */
const innerTitle = (values) => NAMES[values.inner]?.(values) ?? values.title;

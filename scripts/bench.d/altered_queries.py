"""Queries in which one word of a title is added or replaced, for library.py."""

import random
import re
from collections import defaultdict

# The words, and the title and artist of each right answer.
Query = tuple[str, set[tuple[str, str]]]
COUNT = 500
# By name: whether the artist is typed, the words that are replaced, and the fewest words of a title that leave a clue.
SETS = {
    "artist and title, a word added": (True, 0, 1),
    "artist and title, a word replaced": (True, 1, 2),
    "title, a word added": (False, 0, 3),
    "title, a word replaced": (False, 1, 4),
}


def title_words(title: str) -> tuple[str, ...]:
    """Without a suffix such as " - Remastered" or " (Live)"."""
    return tuple(re.split(r" - | [(\[]", title)[0].lower().split())


def query_sets(songs: list[dict[str, str]], seed: int = 1) -> dict[str, list[Query]]:
    """The new word is drawn from all titles, so common ones come often. Any version of the song is a right answer."""
    versions = defaultdict(set)
    for song in songs:
        versions[title_words(song["title"])].add((song["title"], song["artist"]))
    vocabulary = [word for words in versions for word in words if word.isalpha()]
    draws = random.Random(seed)
    sets: dict[str, list[Query]] = defaultdict(list)
    for name, (has_artist, replaced, words_min) in SETS.items():
        fitting = [song for song in songs if len(title_words(song["title"])) >= words_min]
        for song in draws.sample(fitting, min(COUNT, len(fitting))):
            words, artist = title_words(song["title"]), song["artist"]
            new = next((word for word in draws.choices(vocabulary, k=20) if word not in words), "other")
            at = draws.randint(0, len(words) - replaced)
            typed = " ".join([*words[:at], new, *words[at + replaced :]])
            answers = {version for version in versions[words] if version[1] == artist or not has_artist}
            sets[name].append((f"{artist.lower()} {typed}" if has_artist else typed, answers))
    return sets

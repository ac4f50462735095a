# The Compose file of a release.
# shellcheck shell=bash

# released_compose IMAGE:VERSION: prints scripts/package.d/compose.yml without everything that needs a clone.
released_compose() {
    sed -e "s|image: localhost/jam$|image: $1|" -e '/^  pull_policy:/d; /^    build:/d; /^# Without MUSIC/d' \
        -e 's|MUSIC:-[^}]*|MUSIC:?set it to the folder of your music|' scripts/package.d/compose.yml
}

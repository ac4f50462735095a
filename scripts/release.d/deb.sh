# Makes the Debian package from the files in scripts/package.d.
# shellcheck shell=bash

deb_depends() {
    # A client for S3 or for traces does not start without the certificates, also for http://.
    printf 'adduser, ca-certificates, libc6 (>= %s)' "$(needed_glibc "$1")"
    needed_libraries "$1" | awk '
        /^libasound\./ { printf ", libasound2t64 | libasound2" }
        /^libgcc_s\./ { printf ", libgcc-s1" }
        /^libopus\./ { printf ", libopus0" }'
}

# write_deb PREFIX ARCHITECTURE FOLDER: packs what is below PREFIX as /usr, and sets `deb` to the package.
write_deb() {
    local root=$1.deb version
    local share=$root/usr/share
    version=$(workspace_version)-1
    mkdir -p "$root"/{DEBIAN,etc/jam,lib/systemd/system} "$3"
    cp -R "$1" "$root/usr"
    mkdir "$share/jam"
    cp scripts/package.d/jamd.toml "$share/jam"
    cp scripts/package.d/*.service "$root/lib/systemd/system"
    cp scripts/package.d/{postinst,postrm,prerm} "$root/DEBIAN"
    cp LICENSE "$share/doc/jam-together/copyright"
    # Prometheus configurations name the alerts at this path.
    cp -R docs/monitoring "$share/doc/jam-together"
    mv "$share/zsh/site-functions" "$share/zsh/vendor-completions"
    gzip -9n "$share"/man/man1/*
    # The conflicts are build tools that have /usr/bin/jam too.
    cat >"$root/DEBIAN/control" <<END
Package: jam-together
Version: $version
Architecture: $2
Maintainer: The Jam authors
Installed-Size: $(du -sk "$root" | cut -f1)
Depends: $(deb_depends "$1/bin")
Recommends: ffmpeg
Conflicts: jam, ftjam
Section: sound
Priority: optional
Description: self-hosted system for listening to music together
 Jam lets people in different places listen to the same music at the same
 instant. This package has the node, jamd, and the client, jam.
END
    (cd "$root" && find lib usr -type f -exec md5sum {} + >DEBIAN/md5sums)
    chmod -R u=rwX,go=rX "$root"
    deb=$3/jam-together_${version}_$2.deb
    # Ubuntu's default is zstd, which Debian reads only since version 12.
    dpkg-deb --root-owner-group -Zxz --build "$root" "$deb" >&2
}

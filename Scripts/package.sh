#!/usr/bin/env bash
# Makes dist/cairn_VERSION_ARCHITECTURE.deb from the built program, for the Debian release that it
# was built on. The dependencies are computed from the libraries that the program links to.
#
# usage: Scripts/package.sh [FOLDER], for another folder than dist
# CAIRN_MAINTAINER is the package's "Name <address>"; the default is the last commit's author.
set -euo pipefail
umask 022
cd "$(dirname "$0")/.."

if ! command -v dpkg-shlibdeps >/dev/null; then
    echo "error: making a Debian package needs dpkg-shlibdeps" >&2
    echo "hint: as root, run: apt-get install dpkg-dev" >&2
    exit 1
fi
maintainer=${CAIRN_MAINTAINER:-$(git log -1 --format='%an <%ae>')}

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
# dpkg-shlibdeps expects the layout of a source package.
tree=$scratch/debian/cairn
DESTDIR=$tree Scripts/install.sh /usr >/dev/null
gzip -9n "$tree/usr/share/man/man1/cairn.1"
mv "$tree/usr/share/zsh/site-functions" "$tree/usr/share/zsh/vendor-completions"
install -D -m 644 Packaging/cairn.service "$tree/lib/systemd/system/cairn.service"
install -D -m 644 Packaging/cairn.json "$tree/etc/cairn.json"
install -D -m 755 -t "$tree/DEBIAN" Packaging/{postinst,prerm,postrm}
echo /etc/cairn.json >"$tree/DEBIAN/conffiles"

printf 'Source: cairn\n\nPackage: cairn\nArchitecture: any\n' >"$scratch/debian/control"
# Its messages are shown only if it fails: it warns that each Swift library has no version number.
depends=$(cd "$scratch" && dpkg-shlibdeps -O --warnings=0 -l"$tree/usr/lib/cairn" \
    "$tree/usr/bin/cairn" "$tree"/usr/lib/cairn/*.so* 2>"$scratch/log") ||
    { cat "$scratch/log" >&2; exit 1; }
version=$("$tree/usr/bin/cairn" --version)
architecture=$(dpkg --print-architecture)
# The result of du would depend on the file system.
size_kib=$(find "$tree" -type f -printf '%s\n' | awk '{ sum += int(($1 + 1023) / 1024) } END { print sum }')

control=$(<Packaging/control)
control=${control/@VERSION@/"$version"}
control=${control/@ARCHITECTURE@/"$architecture"}
control=${control/@MAINTAINER@/"$maintainer"}
control=${control/@SIZE@/"$size_kib"}
control=${control/@DEPENDS@/"${depends#shlibs:Depends=}"}
echo "$control" >"$tree/DEBIAN/control"

mkdir -p "${1:-dist}"
package=${1:-dist}/cairn_${version}_$architecture.deb
dpkg-deb --root-owner-group --build "$tree" "$package" >/dev/null
echo "Made $package"

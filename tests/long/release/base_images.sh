#!/usr/bin/env bash
# Create stand-ins for the Containerfile's base images, so that the image test needs no registry. Run it as root.
#
# Like the official images, they are Debian 13 with Python or Node.js in /usr/local. They remain in buildah's
# storage. To recreate them, first run: buildah rmi zooscope-test-python zooscope-test-node
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
export BUILDAH_ISOLATION=chroot PATH=$PATH:/usr/sbin
buildah inspect --type image localhost/zooscope-test-node &>/dev/null && exit

container=$(buildah from scratch)
trap 'buildah rm "$container" >/dev/null' EXIT
root=$(buildah mount "$container")
debootstrap --variant=minbase --include=ca-certificates trixie "$root"
rm "$root"/var/cache/apt/archives/*.deb

# Trust the same certificate authorities as this host, which may reach the package indexes through a proxy.
bundle=/etc/ssl/host-certificates.crt
cp /etc/ssl/certs/ca-certificates.crt "$root$bundle"
buildah config --env PATH=/usr/local/bin:/usr/sbin:/usr/bin --env PIP_CERT=$bundle --env NODE_EXTRA_CA_CERTS=$bundle "$container"

# Debian 13 has neither version.
install_program() {
    rm -rf "$root/usr/local"
    micromamba create --quiet --yes --always-copy --prefix "$root/usr/local" --relocate-prefix /usr/local \
        --override-channels --channel conda-forge "$1=$2"
    buildah commit --quiet "$container" "localhost/zooscope-test-$3"
}
install_program python 3.15 python
install_program nodejs 26 node

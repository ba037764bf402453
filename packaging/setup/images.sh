# shellcheck shell=bash disable=SC2154
# Archives of images.

images() { ctr --address "$socket" --namespace k8s.io images "$@"; }

need_image() { # name
    [ -n "$(images list --quiet "name==$1")" ] || quietly images pull --hosts-dir "$settings/registries" "$1"
}

# Prints the parts of an archive that have its images' names.
archive_index() { # archive
    local members index
    members=$(tar --list --file "$1" 2>/dev/null | grep -E '^(\./)?(index|manifest)\.json$') || return 1
    for index in $members; do tar --extract --to-stdout --file "$1" "$index"; done
}

check_images() {
    local archive names='' version needed image
    for archive in "$from"/images/*.tar; do
        names+=$(archive_index "$archive") || problem "$archive is truncated or is not an image archive: copy it again"
    done
    version=$("$from/kubeadm" version -o short)
    needed=$("$from/kubeadm" config images list --kubernetes-version "${version%%[-+]*}" | grep -E '/(kube-proxy|coredns|pause):')
    for image in $needed $check_image; do
        [[ $names = *"\"$image\""* ]] || problem "no archive $from/images/*.tar has the image $image: add it"
    done
}

# Prints the images' names. They are pinned, because no registry may have them when the kubelet needs space.
import_images() { # archive [name-for-errors]
    local index all image
    index=$(archive_index "$1") || fail "${2:-$1} is truncated or is not an image archive: create it with docker save"
    (set -o pipefail && gzip --decompress --stdout --force "$1" | images import - >/dev/null) \
        || fail "containerd cannot import ${2:-$1}: replace it with an OCI or Docker archive"
    all=$(images list --quiet)
    for image in $all; do
        # Docker omits these prefixes.
        [[ $image != sha256:* && ($index = *"\"$image\""* || $index = *"\"${image#docker.io/}\""* \
            || $index = *"\"${image#docker.io/library/}\""*) ]] || continue
        quietly images label "$image" io.cri-containerd.pinned=pinned
        echo "$image"
    done
}

import_own_images() { # archive
    local names file=$1
    systemctl is-active --quiet martlet-containerd || fail "martlet-containerd.service is not running: run martlet setup"
    [ -z "$dry_run" ] || { echo "martlet setup --import will add the images of $1 to this node." && return; }
    say "importing $1"
    # The archive is read several times. The copy of a pipe has no name, and so ends with this process.
    if [ ! -f "$1" ]; then
        file=$(mktemp --tmpdir="$state")
        exec 7<"$file"
        rm "$file"
        file=/proc/$$/fd/7
        cat "$1" >"$file"
    fi
    names=$(import_images "$file" "$1")
    [ -n "$names" ] || fail "the images in $1 have no names: create it with docker save NAME:TAG"
    printf '%s\n' "$names"
    ! grep -q ':latest$' <<<"$names" || echo "A container with the tag latest needs imagePullPolicy: IfNotPresent." >&2
}

#!/bin/bash
# Boots the systemd of a root directory in namespaces of its own. Its network has no link to any other, and the
# kernel's global settings are read-only.
#
# usage: boot.sh ROOT ADDRESS CGROUP-DIRECTORY...
set -euo pipefail
root=$1
address=$2
if [ $# -gt 2 ]; then
    for directory in "${@:3}"; do echo 0 >"$directory/cgroup.procs"; done
    exec unshare --mount --pid --net --uts --ipc --cgroup --fork --kill-child bash "$0" "$root" "$address"
fi

ip link set lo up
ip link add eth0 type veth peer name cable
ip link set cable up
ip link set eth0 up
ip address add "$address/24" dev eth0
ip route add default dev eth0
echo "nameserver $address" >"$root/etc/resolv.conf" # where nobody answers

mount --bind "$root" "$root"
cd "$root"
mount -t proc proc proc
mount -t sysfs -o ro sysfs sys
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
for device in null:3 zero:5 full:7 random:8 urandom:9 kmsg:3 console:3; do
    mknod -m 666 "dev/${device%:*}" c 1 "${device#*:}"
done
mkdir dev/pts
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx

if [ -e /sys/fs/cgroup/cgroup.controllers ]; then mount -t cgroup2 cgroup2 sys/fs/cgroup
else
    mount -t tmpfs -o mode=755 tmpfs sys/fs/cgroup
    grep ' /sys/fs/cgroup/' /proc/mounts | while read -r _ directory type options _; do
        mkdir ".$directory"
        mount -t "$type" -o "$options" "$type" ".$directory"
    done
    # systemd would create a hierarchy for each controller that has none, and the host would keep it.
    : >run/cgroups
    mount --bind run/cgroups proc/cgroups
fi

mount --bind proc/sys/net proc/sys/net
mount --rbind proc/sys proc/sys
mount -o remount,bind,ro proc/sys
# The kubelet finds the values that it would write, and each boot has its own ID.
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000 \
    kernel/random/boot_id="$(cat /proc/sys/kernel/random/uuid)"; do
    file=run/$(basename "${setting%=*}")
    echo "${setting#*=}" >"$file"
    mount --bind "$file" "proc/sys/${setting%=*}"
done

pivot_root . mnt
cd /
umount -l /mnt
mount --make-rshared /
exec env -i container=martlet-test /lib/systemd/systemd

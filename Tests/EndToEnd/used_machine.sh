#!/bin/bash
# The first process of a machine that has a copy-on-write view of this host's files, and a network without a link to any
# other. It runs no services: systemctl and Kubernetes' binaries are stand-ins. Ends with its standard input.
#
# usage: used_machine.sh EMPTY-DIRECTORY MARTLET SETUP-SCRIPTS
set -euo pipefail
[ $$ = 1 ]
mount -t tmpfs tmpfs "$1"
cd "$1"
mkdir upper work root
mount -t overlay overlay -o "lowerdir=/,upperdir=$PWD/upper,workdir=$PWD/work" root
cd root
mount -t proc proc proc
mount -t sysfs -o ro sysfs sys
for directory in run dev tmp opt/martlet; do mkdir -p $directory && mount -t tmpfs tmpfs $directory; done
for device in null:3 zero:5 random:8 urandom:9; do mknod -m 666 "dev/${device%:*}" c 1 "${device#*:}"; done
ln -s /proc/self/fd dev/fd
mkdir -p run/{written,host,systemd/system} opt/martlet/{bin,share/martlet,offline}
mount --bind ../upper run/written
touch opt/martlet/bin/martlet
mount --bind -o ro "$2" opt/martlet/bin/martlet
cp -r "$3" opt/martlet/share/martlet/setup
pivot_root . run/host
cd /
umount -l /run/host
mount --make-rshared /

rm -rf /etc/{hosts,kubernetes,cni,martlet*,sysctl.conf,sysctl.d/*,ufw} /var/lib/{kubelet,martlet*} /var/log/{pods,containers}
stand_in() { printf '#!/bin/sh\n%s\n' "$2" >"$1" && chmod +x "$1"; } # path script
# shellcheck disable=SC2016
stand_in /opt/martlet/bin/systemctl 'case $1 in cat) [ -e "/etc/systemd/system/$2" ] ;; is-*) exit 1 ;; esac'
stand_in /opt/martlet/bin/containerd :
for name in kubelet kubectl kubeadm; do stand_in /opt/martlet/offline/$name 'echo registry.k8s.io/pause:3'; done

hostname one
ip link set lo up
# A new network inherits these from the host's.
echo 0 >/proc/sys/net/ipv4/ip_forward
echo 0 >/proc/sys/net/ipv4/conf/all/route_localnet
connect() { # namespace device own-address other-address...
    ip netns add "$1"
    ip link add "$2" type veth peer name eth0 netns "$1"
    ip address add "$3/24" dev "$2"
    ip link set "$2" up
    for address in "${@:4}"; do ip -netns "$1" address add "$address/24" dev eth0; done
    ip -netns "$1" link set eth0 up
    ip -netns "$1" route add default via "$3"
}
connect uplink eth0 198.51.100.15 198.51.100.2
connect lan eth1 203.0.113.7 203.0.113.{100..104}
connect pod veth1 10.244.0.1 10.244.0.2
ip route add default via 198.51.100.2
echo
exec cat

# shellcheck shell=bash disable=SC2154
# The kernel's IPv4 settings that a node changes.

ipv4=/proc/sys/net/ipv4

users_forward_rules() { iptables --wait --list-rules FORWARD | awk '$1 == "-A" && $NF !~ /^(KUBE|MARTLET)-/'; }

users_accept_rules() { users_forward_rules | awk '$NF == "ACCEPT"'; }

start_forwarding() {
    [ "$(cat "$ipv4/ip_forward")" = 0 ] || return 0
    # Docker sets this policy only if it finds forwarding off. The kubelet starts after it, unless it starts on demand.
    # The policy would cut off the interfaces that forward already, and the machines on a bridge.
    if command -v dockerd >/dev/null && ! systemctl is-active --quiet docker && ! grep -qx 1 "$ipv4"/conf/*/forwarding \
        && ! compgen -G '/sys/class/net/*/bridge' >/dev/null && [[ $(iptables-save -t filter) = *$'\n:FORWARD ACCEPT '*$'\nCOMMIT'* ]]; then
        users_forward_rules | put "$changes/forward-policy"
        iptables --wait --policy FORWARD DROP
    fi
    remember "$changes/accept-rules" "$(users_accept_rules)"
    # Each change of ip_forward resets these.
    remember "$changes/with-forwarding" "$(cd "$ipv4" && grep . conf/*/forwarding conf/all/accept_redirects)"
    echo 1 >"$ipv4/ip_forward"
}

# Prints the value that the machine's files give a setting at the next boot, if any.
configured() { # pattern-below-net/ipv4
    local path name
    local -A files=()
    for path in {/usr/lib,/usr/local/lib,/run,/etc}/sysctl.d/*.conf; do files[${path##*/}]=$path; done
    {
        printf '%s\n' "${!files[@]}" | sort | while read -r name; do [ -z "$name" ] || echo "${files[$name]}"; done
        echo /etc/sysctl.conf
        ! grep -qs ^ENABLED=yes /etc/ufw/ufw.conf || echo /etc/ufw/sysctl.conf
    } | while read -r path; do [ ! -f "$path" ] || awk 1 "$path"; done | tr -d ' \t\r' | tr . / \
        | awk -F= -v key="^-?net/ipv4/($1)\$" '$1 ~ key && $2 ~ /^[0-9]+$/ { value = $2 } END { print value }'
}

# Decides whether the firewall keeps the machine's networks apart. Nodes from before 0.4.0 have no record, and keep routing.
update_separation() {
    local wanted=on
    [ -e "$changes/separation" ] || return 0
    [[ $(configured ip_forward) != 1 && $(configured 'conf/.*/forwarding') != 1 ]] || wanted=off
    [ "$(cat "$changes/separation")" = $wanted ] || put "$changes/separation" <<<$wanted
}

# kube-proxy has turned this on, and guarded it with a rule.
restore_route_localnet() {
    [[ ! -e $changes/route_localnet || $(configured conf/all/route_localnet) = 1 ]] \
        || cat "$changes/route_localnet" >"$ipv4/conf/all/route_localnet"
}

# Names what may have come to depend on it since the setup, as Docker, virtual machines or a VPN do.
user_of_forwarding() {
    local path name
    [ "$(cat "$ipv4/ip_forward")" = 1 ] || return 0
    for path in /sys/class/net/*/; do
        name=$(basename "$path")
        if [ -e "$changes/separation" ]; then [[ $name != veth* ]] && ! grep -qsF "conf/$name/" "$changes/with-forwarding"
        else [ -d "$path/bridge" ]
        fi && echo "the interface $name" && return
    done
    [ "$(users_accept_rules)" = "$(recall "$changes/accept-rules")" ] || echo "a rule of the chain FORWARD"
}

restore_forwarding() {
    local name value rules
    [ "$(recall "$changes/ip_forward")" = 0 ] || return 0
    name=$(user_of_forwarding)
    [ -z "$name" ] || { say "keeping IP forwarding on until a reboot, because $name may need it" && return; }
    [ "$(configured 'ip_forward|conf/all/forwarding')" != 1 ] || return 0
    echo 0 >"$ipv4/ip_forward"
    while IFS=: read -r name value; do
        [ ! -e "$ipv4/$name" ] || echo "$value" >"$ipv4/$name"
    done < <(recall "$changes/with-forwarding")
    [ "$(configured conf/all/accept_redirects)" != 0 ] || echo 0 >"$ipv4/conf/all/accept_redirects"
    [ -e "$changes/forward-policy" ] || return 0
    # Rules that were added since then may rely on the policy.
    if rules=$(users_forward_rules) && [ "$rules" = "$(cat "$changes/forward-policy")" ]; then
        iptables --wait --policy FORWARD ACCEPT
    else say "keeping the policy of the chain FORWARD, whose rules have changed since the setup"
    fi
}

# shellcheck shell=bash disable=SC2154
# The kernel's IPv4 settings that a node changes.

ipv4=/proc/sys/net/ipv4

users_forward_rules() { iptables --wait --list-rules FORWARD | awk '$1 == "-A" && $NF !~ /^(KUBE|MARTLET)-/'; }

start_forwarding() {
    [ "$(cat "$ipv4/ip_forward")" = 0 ] || return 0
    # Docker sets this policy only if it finds forwarding off. The kubelet starts after it, unless it starts on demand.
    # The policy would cut off the interfaces that forward already.
    if command -v dockerd >/dev/null && ! systemctl is-active --quiet docker && ! grep -qx 1 "$ipv4"/conf/*/forwarding \
        && [[ $(iptables-save -t filter) = *$'\n:FORWARD ACCEPT '*$'\nCOMMIT'* ]]; then
        users_forward_rules | put "$changes/forward-policy"
        iptables --wait --policy FORWARD DROP
    fi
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

wants_forwarding() { [ "$(configured 'ip_forward|conf/all/forwarding')" = 1 ]; }

# kube-proxy has turned this on, and guarded it with a rule.
restore_route_localnet() {
    [[ ! -e $changes/route_localnet || $(configured conf/all/route_localnet) = 1 ]] \
        || cat "$changes/route_localnet" >"$ipv4/conf/all/route_localnet"
}

restore_forwarding() {
    local name value rules bridges=(/sys/class/net/*/bridge)
    # Docker, virtual machines or a VPN may have come to depend on it.
    [[ $(recall "$changes/ip_forward") = 0 && ${#bridges[@]} = 0 ]] || return 0
    ! wants_forwarding || return 0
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

# shellcheck shell=bash
# The machines have no ssh. This stand-in leaves each command in their shared folder.
add_ssh() { # MACHINE
    install -m 755 /dev/stdin "$MACHINES/$1/root/usr/local/bin/ssh" <<'END'
#!/bin/bash
call=$(mktemp -d /srv/ssh.XXXXXX)
echo "${*: -1}" >"$call/line"
echo "${*: -3:1}" >"$call/new" && mv "$call/new" "$call/host"
until [ -s "$call/status" ]; do sleep 0.05; done
cat "$call/out"
cat "$call/err" >&2
exit "$(<"$call/status")"
END
}

serve_ssh() {
    local call host
    while sleep 0.05; do
        for call in "$MACHINES"/shared/ssh.*; do
            [ -e "$call/host" ] || continue
            host=$(<"$call/host") && rm "$call/host"
            { on "$host" sh -c "$(<"$call/line")" >"$call/out" 2>"$call/err"; echo $? >"$call/status"; } &
        done
    done
}

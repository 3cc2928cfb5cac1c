#!/usr/bin/env bash
# Does the administrators' part of compose.yaml: invites and admits the clinic and the laboratory.
# A second run skips the members that have joined.
set -euo pipefail
declare -A servers=([hospital]=http://hospital:8080 [clinic]=http://clinic:8080)
declare -A kinds=([clinic]=practice [laboratory]=laboratory)
patience_seconds=300

# as MEMBER ARGUMENT...: runs cairn as the member's administrator.
as() {
    CAIRN_SERVER=${servers[$1]} CAIRN_WALLET=/members/$1/node/wallets/administrator.wallet \
        cairn "${@:2}"
}

# Repeats a command until it succeeds, and prints its output.
retry() {
    local output
    until output=$("$@" 2>&1); do
        if [ "$SECONDS" -ge "$patience_seconds" ]; then
            echo "error: $* still fails after $patience_seconds seconds: $output" >&2
            return 1
        fi
        sleep 0.5
    done
    echo "$output"
}

# Prints the id of the member that asks to join under a name.
applicant() { as hospital network requests | grep -i "$1" | cut -d ' ' -f 1; }

for member in clinic laboratory; do
    [ ! -e "/members/$member/node/genesis.cairn" ] || continue
    invitation=/run/invitations/$member
    if [ ! -s "$invitation" ]; then
        retry as hospital network invite --kind "${kinds[$member]}" >"$invitation.new"
        mv "$invitation.new" "$invitation"
    fi
    id=$(retry applicant "$member")
    outcome=$(retry as hospital network admit "$id" --yes)
    # With two members, a majority is both.
    if [[ $outcome =~ proposal\ ([0-9a-f]+) ]]; then
        retry as clinic network approve "${BASH_REMATCH[1]}"
    fi
    echo "admitted $member"
done

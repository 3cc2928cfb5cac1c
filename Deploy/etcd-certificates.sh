#!/usr/bin/env bash
# Issues TLS certificates for an etcd cluster and its clients, from a private authority.
#
# usage: Deploy/etcd-certificates.sh FOLDER server|client|revoke NAME...
# Writes FOLDER/NAME.pem and NAME.key, and ca.pem and ca.key if they are missing. A server's NAME is
# its DNS name or IPv4 address. Existing certificates are kept. To renew one, rename NAME.pem,
# for example to NAME-2027.pem: revoking it needs the file.
# `revoke` adds clients' certificates to FOLDER/crl.pem, for etcd's --client-crl-file.
set -euo pipefail
umask 077
authority_days=3650
leaf_days=730
attribute=CN

fail() {
    echo "error: $1" >&2
    echo "hint: $0 FOLDER server|client|revoke NAME..." >&2
    exit 2
}
[ $# -ge 3 ] || fail "expected a folder, a kind and at least one name"
folder=$1 kind=$2
shift 2
[[ $kind =~ ^(server|client|revoke)$ ]] || fail "the kind is $kind; expected server, client or revoke"
for name in "$@"; do
    [[ $name =~ ^[A-Za-z0-9][A-Za-z0-9.-]{0,63}$ && $name != ca ]] ||
        fail "the name is $name; expected up to 64 letters, digits, dots and hyphens, other than ca"
done
mkdir -p "$folder"
cd "$folder"

# issue NAME DAYS OPTION...: shows OpenSSL's output only if it fails. The empty configuration keeps
# the system's default extensions out.
issue() {
    local output
    output=$(openssl req -config /dev/null -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
        -keyout "$1.key" -out "$1.pem" -subj "/$attribute=$1" -days "$2" "${@:3}" 2>&1) ||
        { echo "$output" >&2; exit 1; }
}

# Runs `openssl ca` with revoked.txt as its database.
authority() {
    openssl ca -config <(printf '[revocations]\ndatabase = revoked.txt\nunique_subject = no\n') \
        -name revocations -cert ca.pem -keyfile ca.key -md sha256 "$@"
}

if [ "$kind" = revoke ]; then
    touch revoked.txt
    for name in "$@"; do
        [ -e "$name.pem" ] || fail "$folder/$name.pem does not exist"
    done
    for name in "$@"; do
        serial=$(openssl x509 -in "$name.pem" -noout -serial)
        grep -q "${serial#serial=}" revoked.txt || authority -revoke "$name.pem"
    done
    authority -gencrl -crldays "$authority_days" -out crl.pem
    exit
fi

[ -e ca.pem ] || issue ca "$authority_days" \
    -addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,keyCertSign,cRLSign

# With `auth enable`, etcd's JSON gateway refuses client certificates that have a common name.
[ "$kind" != client ] || attribute=OU
for name in "$@"; do
    [ ! -e "$name.pem" ] || continue
    extensions=(-addext extendedKeyUsage=clientAuth)
    if [ "$kind" = server ]; then
        type=DNS
        [[ ! $name =~ ^[0-9.]+$ ]] || type=IP
        # A server is also a client: of the other servers, and through the JSON gateway of itself.
        extensions=(
            -addext extendedKeyUsage=serverAuth,clientAuth
            -addext "subjectAltName=$type:$name,DNS:localhost,IP:127.0.0.1"
        )
    fi
    issue "$name" "$leaf_days" -CA ca.pem -CAkey ca.key "${extensions[@]}" \
        -addext basicConstraints=critical,CA:FALSE -addext keyUsage=critical,digitalSignature
done

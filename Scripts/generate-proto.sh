#!/usr/bin/env bash
# Regenerates the Generated folders from proto/: vault.proto goes to Vault, sidecar.proto, notice.proto and
# directory.proto to NodeSupport, the schemas of features to their contracts, the rest to LedgerCore.
# Needs protoc (Debian: protobuf-compiler); protoc-gen-swift is built from the swift-protobuf
# checkout of this package.
set -euo pipefail
cd "$(dirname "$0")/.."
plugin=${PROTOC_GEN_SWIFT:-}
if [ -z "$plugin" ]; then
    swift build --package-path .build/checkouts/swift-protobuf --scratch-path .build-protoc \
        --product protoc-gen-swift
    plugin=$(find .build-protoc -name protoc-gen-swift -type f -perm -u+x | head -n 1)
fi

# generate FOLDER SCHEMA...
generate() {
    local out=$1
    shift
    rm -f "$out"/*.pb.swift
    protoc --plugin=protoc-gen-swift="$plugin" --proto_path=proto \
        --swift_out="$out" --swift_opt=Visibility=Package --swift_opt=FileNaming=DropPath \
        --swift_opt=UseAccessLevelOnImports=true "$@"
}

elsewhere='vault|sidecar|notice|directory'
for pair in Prescriptions:prescriptions SupplyChain:packs Insurance:claims Studies:studies; do
    generate "Sources/Features/${pair%:*}/Contract/Generated" "proto/cairn/v1/${pair#*:}.proto"
    elsewhere+="|${pair#*:}"
done
mapfile -t ledger < <(ls proto/cairn/v1/*.proto | grep -vE "/($elsewhere)\.proto$")
generate Sources/Core/LedgerCore/Generated "${ledger[@]}"
generate Sources/Core/Vault/Generated proto/cairn/v1/vault.proto
generate Sources/Services/NodeSupport/Generated proto/cairn/v1/sidecar.proto proto/cairn/v1/notice.proto \
    proto/cairn/v1/directory.proto

# The tests compare schemas and generated files with this, so that neither changes alone.
cksum proto/cairn/v1/*.proto Sources/*/*/Generated/*.pb.swift \
    Sources/Features/*/Contract/Generated/*.pb.swift >Scripts/generated-proto.cksum

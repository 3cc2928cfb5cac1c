#!/usr/bin/env bash
# Regenerates the Generated folders from proto/. A schema goes to the target that `homes` names, or
# else to LedgerCore.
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

declare -A homes=(
    [vault]=Core/Vault
    [sidecar]=Services/NodeSupport [notice]=Services/NodeSupport [directory]=Services/NodeSupport
    [backup]=Features/Operations/Backup [escrow]=Features/Operations/Backup
    [bridges]=Features/Operations/Bridges/Contract
    [claims]=Features/Insurance/Insurance/Contract
    [crossborder]=Features/Pharmacy/CrossBorder/Contract
    [packs]=Features/Pharmacy/SupplyChain/Contract
    [prescriptions]=Features/Pharmacy/Prescriptions/Contract
    [programs]=Features/Operations/Programs/Contract
    [release]=Features/Privacy/Releases/Contract
    [studies]=Features/Research/Studies/Contract
)
home() { echo "Sources/${homes[$(basename "$1" .proto)]:-Core/LedgerCore}"; }

# Tells the generator which module to import for a schema of another target.
modules=$(mktemp)
trap 'rm -f "$modules"' EXIT
for schema in proto/cairn/v1/*.proto; do
    module=$(basename "$(home "$schema" | sed 's|/Contract$|Contract|')")
    echo "mapping { module_name: \"$module\" proto_file_path: \"${schema#proto/}\" }"
done >"$modules"

find Sources -name '*.pb.swift' -delete
for schema in proto/cairn/v1/*.proto; do
    out=$(home "$schema")/Generated
    mkdir -p "$out"
    protoc --plugin=protoc-gen-swift="$plugin" --proto_path=proto \
        --swift_out="$out" --swift_opt=Visibility=Package --swift_opt=FileNaming=DropPath \
        --swift_opt=UseAccessLevelOnImports=true --swift_opt=ProtoPathModuleMappings="$modules" \
        "$schema"
done

# The tests compare schemas and generated files with this, so that neither changes alone.
find proto Sources -name '*.proto' -o -name '*.pb.swift' | LC_ALL=C sort | xargs cksum \
    >Scripts/generated-proto.cksum

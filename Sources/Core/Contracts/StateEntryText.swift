import LedgerCore
import SwiftProtobuf

/// Names and describes entries of the state for people.
package struct StateEntryText {
    /// The kinds that a proof can be asked for.
    package let kinds: [StateEntryKind]

    /// Knows the ledger's own kinds of entry, and those of these contracts.
    package init(_ contracts: ContractRegistry) { kinds = Self.builtIn + contracts.stateKinds }

    /// The kind with this user-facing name.
    package func kind(named word: String) -> StateEntryKind? {
        kinds.first { $0.rawValue == word }
    }

    /// The kind of the entry with this key; `nil` if it has no user-facing name.
    package func kind(_ key: [UInt8]) -> StateEntryKind? {
        kinds.first { key.starts(with: $0.prefix) && $0.idBytes == key.count - $0.prefix.count }
    }

    /// Kind and id.
    package func name(_ key: [UInt8]) -> String {
        guard let kind = kind(key) else { return "entry \(Hex.encode(key))" }
        return kind == .parameters
            ? kind.rawValue : "\(kind.rawValue) \(Hex.encode(key.suffix(kind.idBytes)))"
    }

    /// Describes a value in one line, or gives its size if it cannot be decoded.
    ///
    /// - Parameter timeMs: the time of the state in ms since 1970, to show whether a share expired.
    package func value(_ bytes: [UInt8], key: [UInt8], atMs timeMs: UInt64) -> String {
        kind(key)?.describe(bytes, timeMs) ?? "present, \(bytes.count) bytes"
    }

    private static let builtIn: [StateEntryKind] = [
        .parameters,
        kind("member", "m", Identifier.size) { (member: WireMemberState) in
            "since block \(member.since)"
                + (member.isStruck ? ", removed in block \(member.until)" : "")
        },
        .node,
        kind("person", "p", Identifier.size) { (person: WirePersonState) in text(person) },
        .key,
        kind("record", "r", Identifier.size) { (record: WireRecordState) in text(record) },
        // The id is the member's id followed by the reservation's.
        kind("claim", "c", Identifier.size + Digest.size) { (claim: WireClaimState) in
            "held by record \(Hex.encode(claim.record))"
        },
        kind("proposal", "a", Digest.size) { (proposal: WireProposalState) in text(proposal) },
        kind("erasure", "e", Digest.size) { (erasure: WireErasureState) in text(erasure) },
        kind("hold", "h", Digest.size) { (hold: WireHoldState) in
            hold.liftedBy.isEmpty ? "in force" : "lifted"
        },
        kind("retention", "s", Identifier.size) { (retention: WireRetentionState) in
            "\(retention.rules.count) rules"
        },
        StateEntryKind("share", prefix: StateKey.sharePrefix, idBytes: Digest.size) {
            (share: WireShareState, timeMs) in text(share, atMs: timeMs)
        },
        kind("basis", "t", Digest.size) { (basis: WireBasisState) in text(basis) },
        kind("emergency", "x", Digest.size) { (event: WireEmergencyState) in
            "of person \(Hex.encode(event.person)), "
                + (event.finding.isEmpty ? "not reviewed" : event.finding)
        },
        StateEntryKind("access-policy", prefix: [UInt8(ascii: "i")], idBytes: Identifier.size),
        kind("access-root", "w", Identifier.size) { (root: WireAccessRootState) in
            "\(root.receipts) audit events, root \(Hex.encode(root.root))"
        },
    ]

    fileprivate static func kind<Value: SwiftProtobuf.Message>(
        _ word: String, _ letter: Unicode.Scalar, _ idBytes: Int,
        _ describe: @escaping @Sendable (Value) -> String
    ) -> StateEntryKind {
        StateEntryKind(word, prefix: [UInt8(ascii: letter)], idBytes: idBytes) { value, _ in
            describe(value)
        }
    }

    private static func text(_ record: WireRecordState) -> String {
        let holder = record.holder.isEmpty ? "" : ", held by person \(Hex.encode(record.holder))"
        let end = record.erasure.isEmpty ? "" : ", ended by erasure \(Hex.encode(record.erasure))"
        return "version \(record.version), custodian \(Hex.encode(record.custodian))\(holder)\(end)"
    }

    private static func text(_ person: WirePersonState) -> String {
        let roles = person.roles.isEmpty ? "no role" : person.roles.joined(separator: ", ")
        return
            "of member \(Hex.encode(person.member)), \(roles), \(person.keys.count) keys in force"
    }

    private static func text(_ erasure: WireErasureState) -> String {
        let standing =
            switch erasure.standing {
            case .asked: "requested"
            case .refused: "refused"
            case .appealed: "appealed"
            case .approved: "approved"
            case .done: "done"
            case .unspecified, .UNRECOGNIZED: "status unknown"
            }
        return "\(standing), \(erasure.records.count) records, ground \(erasure.ground)"
    }

    private static func text(_ share: WireShareState, atMs timeMs: UInt64) -> String {
        let standing =
            if !share.receipt.isEmpty {
                "purged"
            } else if !share.endedBy.isEmpty {
                "ended"
            } else {
                share.isOver(atMs: timeMs) ? "expired" : "in force"
            }
        return "of member \(Hex.encode(share.custodian)) "
            + "with member \(Hex.encode(share.grantee)), \(standing)"
    }

    private static func text(_ basis: WireBasisState) -> String {
        "\(basis.opened.kind) of member \(Hex.encode(basis.custodian)) "
            + "towards member \(Hex.encode(basis.opened.grantee))"
            + (basis.endedBy.isEmpty ? "" : ", ended")
    }

    private static func text(_ proposal: WireProposalState) -> String {
        switch proposal.standing {
        case .pending: "pending"
        case .run: "executed"
        case .refused: "refused"
        case .unspecified, .UNRECOGNIZED: "status unknown"
        }
    }
}

extension StateEntryKind {
    /// The network's parameters, which have no id.
    package static let parameters = StateEntryKind(
        "parameters", prefix: [UInt8(ascii: "g")], idBytes: 0)
    package static let node = StateEntryText.kind("node", "n", Identifier.size) {
        (node: WireNodeState) in node.retired ? "retired" : "in service"
    }
    package static let key = StateEntryText.kind("key", "k", Digest.size) {
        (key: WireKeyState) in key.revoked ? "revoked" : "in force"
    }
}

import Contracts
import LedgerCore

extension RefusedCase {
    /// Keys that a node, or its member, does not get, and such as do not end.
    static let knownKeys: [RefusedCase] = [
        .init(.policyNotMet, "a doctor replaces a node's key") { stage in
            let key = try signingKey(910).publicKey().wire
            return try stage.submit(stage.replace({ $0.stamp = key }, by: stage.home.doctor))
        },
        .init(.policyNotMet, "another member's administrator replaces a node's key") { stage in
            let guest = try stage.guest()
            let key = try signingKey(910).publicKey().wire
            return try stage.submit(
                stage.replace({ $0.stamp = key }, by: guest.administrator), by: guest)
        },
        .init(.alreadyExists, "a stamp key that the ledger knows") { stage in
            try stage.submit(
                stage.replace { $0.stamp = try stage.home.nurse.key.publicKey().wire })
        },
        .init(.alreadyExists, "the authority that there is") {
            try $0.submit($0.replace { $0.authority = [1, 2, 3].field })
        },
        .init(.malformed, "no key at all") { try $0.submit($0.replace { _ in }) },
        .init(.malformed, "a sealing key that is too short") {
            try $0.submit($0.replace { $0.sealing = [1, 2].field })
        },
        .init(.malformed, "a checkpoint key that is none") {
            try $0.submit($0.replace { $0.checkpoint = [UInt8](repeating: 0, count: 32).field })
        },
        .init(.malformed, "a node's key of a browser") { stage in
            try stage.submit(
                stage.replace {
                    $0.transport = try signingKey(910).publicKey().wire
                    $0.transport.scheme = .webauthn
                })
        },
        .init(.malformed, "more keys beside each other than are tried") { stage in
            for number in 0..<UInt64(8) {
                let key = try signingKey(920 + number).publicKey().wire
                try stage.accept(stage.replace { $0.stamp = key })
            }
            let key = try signingKey(930).publicKey().wire
            return try stage.submit(stage.replace { $0.stamp = key })
        },
        .init(.unknownSubject, "a key ends that is in force") { stage in
            try stage.submit(
                stage.end { $0.stamp = try stage.home.nodeKey.publicKey().wire })
        },
        .init(.unknownSubject, "a key ends twice") { stage in
            let first = try stage.home.nodeKey.publicKey().wire
            let second = try signingKey(940)
            try stage.accept(stage.replace { $0.stamp = try second.publicKey().wire })
            let end = try stage.end { $0.stamp = first }
            try stage.accept(end)
            let again = try Submission(
                network: stage.ledger.genesis.digest, node: stage.home.node,
                transactions: [try stage.end { $0.stamp = first }], signingWith: second)
            return try stage.ledger.apply([again]).outcomes[0].refusal
        },
    ]
}

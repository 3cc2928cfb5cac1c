import ArgumentParser
package import ClientKit
package import LedgerCore
import NIOCore
import NodeSupport
import Replication

/// Checking a snapshot, apart from the command line.
package enum SnapshotChecking {
    package static func check(
        _ path: String, trust: ProofTrust, known: Checkpoint? = nil
    ) throws -> SnapshotVerifier.Report {
        do {
            return try SnapshotVerifier(
                trust: trust, contracts: Installation.contracts, known: known
            )
            .verify(read: try SnapshotSource(path).read)
        } catch let refusal as SnapshotRefusal {
            throw CommandFailure(refusal)
        } catch let error as NodeError {
            throw CommandFailure.usage(error.message, hint: error.hint ?? "")
        }
    }

    package static func trust(_ path: String) throws -> ProofTrust {
        do {
            return try ProofTrust(
                file: try FileWriting.read(path, bytesMax: WireLimit.genesisBytes))
        } catch is ProofTrust.Problem {
            throw CommandFailure.usage(
                "\(path) is neither a genesis file nor a file of checkpoint keys",
                hint: """
                    `cairn network keys` prints the keys; a node's genesis file is \
                    DIR/genesis.cairn
                    """)
        }
    }

    package static func checkpoint(_ path: String) throws -> Checkpoint {
        let bytes = try FileWriting.read(path, bytesMax: Checkpoint.noteBytesMax)
        // `jq -r` ends what it prints with a newline of its own.
        guard let text = String(validating: bytes, as: UTF8.self),
            let checkpoint = (try? Checkpoint(note: text))
                ?? (try? Checkpoint(note: String(text.dropLast())))
        else {
            throw CommandFailure.usage(
                "\(path) is not a valid checkpoint (signed note)", hint: "check the path")
        }
        return checkpoint
    }
}

extension CommandFailure {
    package init(_ refusal: SnapshotRefusal) {
        self.init(
            .checkFailed, refusal.reason.rawValue, "the snapshot is not valid: \(refusal.message)",
            hint: "do not rely on the snapshot; request another one, and check the trust file")
    }
}

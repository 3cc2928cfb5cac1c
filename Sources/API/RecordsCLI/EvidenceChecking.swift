import CLIKit
import ClientKit
import FHIR
import LedgerCore

/// `cairn verify --evidence`: whether two signed statements of one node contradict each other.
enum EvidenceChecking {
    /// Who signed what.
    struct Finding: Sendable {
        let node: Identifier
        let member: Identifier
        let memberName: String
        let height: UInt64
        let words: String
    }

    /// The accused node's member, and the keys of both.
    private struct Signer {
        let member: Identifier
        let memberName: String
        let stampKeys: [PublicKey]
        let checkpointKeys: [[UInt8]]

        init?(_ id: Identifier, _ genesis: Genesis) {
            guard let node = genesis.body.nodes.first(where: { Identifier($0.id) == id }),
                let described = genesis.body.members.first(where: { $0.id == node.member }),
                let stampKey = try? PublicKey(node.stampKey), let member = Identifier(node.member)
            else { return nil }
            self.member = member
            memberName = described.name
            stampKeys = [stampKey]
            checkpointKeys = [[UInt8](described.checkpointKey)]
        }

        init?(_ id: Identifier, _ proof: ProofReport) {
            guard let found = proof.nodeMembers[id] else { return nil }
            member = found.id
            memberName = found.name
            stampKeys = proof.stampKeys[id] ?? []
            checkpointKeys = proof.checkpointKeys[found.id] ?? []
        }
    }

    /// - Parameter proof: any proof of the ledger that is newer than the node's keys.
    static func run(
        _ path: String, _ trust: String, proof: String?, _ output: OutputOptions
    ) throws {
        let finding = try check(
            try FileWriting.read(path, bytesMax: Evidence.bytesMax),
            genesis: try FileWriting.read(trust, bytesMax: WireLimit.genesisBytes), trust: trust,
            proof: proof.map {
                try ProofChecking.check(proof: $0, trust: trust, record: nil, notBeforeMs: nil)
                    .report
            })
        guard output.json else {
            Output.line(
                "the evidence is valid: node \(finding.node) of member \(finding.member) "
                    + "(\(finding.memberName)) signed \(finding.words)")
            return
        }
        Output.report([
            "holds": true, "node": "\(finding.node)", "member": "\(finding.member)",
            "memberName": finding.memberName, "height": finding.height, "shows": finding.words,
        ])
    }

    /// Verifies the evidence, and returns who signed which contradiction.
    ///
    /// - Parameter proof: says which keys the node and its member had since the genesis.
    static func check(
        _ bytes: [UInt8], genesis file: [UInt8], trust: String, proof: ProofReport? = nil
    ) throws -> Finding {
        guard let genesis = try? Genesis(bytes: file) else {
            throw CommandFailure.usage(
                "\(trust) is not a valid genesis file",
                hint: "ask a member's administrator for DIR/genesis.cairn")
        }
        guard let evidence = try? Evidence(file: bytes) else {
            throw failure("evidence-malformed", "the file is malformed")
        }
        guard evidence.network == genesis.digest else {
            throw failure(Evidence.Problem.mixed.rawValue, "it belongs to another network")
        }
        let node = evidence.first.node
        guard let signer = proof.flatMap({ Signer(node, $0) }) ?? Signer(node, genesis) else {
            throw failure(
                "evidence-signer-unknown", "the accused node is not in the genesis file",
                hint: "if the node was added later, add --proof with any newer proof")
        }
        let id = signer.member
        let origin = Checkpoint.origin(
            network: genesis.digest, channel: evidence.first.header.channel)
        let noteKeys = signer.checkpointKeys.flatMap {
            [
                NoteKey(name: origin, algorithm: .ed25519, publicKey: $0),
                NoteKey(name: "\(origin)/\(id)", algorithm: .cosignature, publicKey: $0),
            ]
        }
        do throws(Evidence.Problem) {
            return Finding(
                node: node, member: id, memberName: signer.memberName,
                height: evidence.first.header.height,
                words: try evidence.shows(stampKeys: signer.stampKeys, noteKeys: noteKeys))
        } catch {
            throw failure(
                error.rawValue, words(error),
                hint: error == .unsigned && proof == nil
                    ? "if the node's keys were replaced since the genesis, add --proof with any "
                        + "newer proof" : nil)
        }
    }

    private static func words(_ problem: Evidence.Problem) -> String {
        switch problem {
        case .mixed: "its statements belong to different networks or channels"
        case .unsigned: "a signature is invalid or was not made by the accused node"
        case .consistent: "its two statements do not contradict each other"
        }
    }

    private static func failure(
        _ code: String, _ why: String, hint: String? = nil
    ) -> CommandFailure {
        CommandFailure(
            .checkFailed, code, "the evidence is invalid: \(why)",
            hint: hint
                ?? "it proves no misbehaviour; ask for the original file that the node wrote")
    }
}

package import Contracts
import FHIR
package import LedgerCore

/// Verifies a disclosure offline: its proof, as ``ProofVerifier`` does, and that the disclosed
/// elements match the proven version's commitment.
package struct DisclosureVerifier: Sendable {
    let proofs: ProofVerifier

    /// - Parameter witnesses: as for a proof.
    package init(trust: ProofTrust, contracts: ContractRegistry, witnesses: [NoteKey] = []) {
        proofs = ProofVerifier(trust: trust, contracts: contracts, witnesses: witnesses)
    }

    /// Checks the bytes of a disclosure file.
    ///
    /// - Parameter notBeforeMs: as for a proof.
    /// - Throws: ``ProofRefusal`` or ``DisclosureRefusal``, at the first check that fails.
    package func verify(_ bytes: [UInt8], notBeforeMs: UInt64? = nil) throws -> DisclosureReport {
        let (disclosure, pieces) = try read(bytes)
        let proof = [UInt8](disclosure.proof)
        let report = try proofs.verify(proof, notBeforeMs: notBeforeMs)
        guard let commitment = try ProofFile.read(proof).provenCommitment,
            commitment.scheme == .elements
        else {
            throw DisclosureRefusal(
                .notByElements, "the proven version has no per-element commitment")
        }
        let elements = try disclosure.pieces.filter { !$0.element.isEmpty }.map { piece in
            guard let element = ResourceElement(line: Array(piece.element.utf8)) else {
                throw DisclosureRefusal(
                    .elementMalformed, "a disclosed element is not a valid path and value")
            }
            return element
        }
        let root: Digest
        do throws(ElementTree.Fault) {
            root = try ElementTree.root(of: pieces, size: Int(disclosure.size))
        } catch {
            throw DisclosureRefusal(.init(error), DisclosureVerifier.words(error))
        }
        guard let whole = Digest(disclosure.whole),
            Commitment(whole: whole, root: root) == commitment
        else {
            throw DisclosureRefusal(
                .elementAltered, "a disclosed element or hash does not match the signed commitment")
        }
        return DisclosureReport(
            proof: report, resource: try DisclosureVerifier.resource(elements),
            shown: elements.count, leaves: Int(disclosure.size))
    }

    /// Parses the file and checks its structure.
    private func read(_ bytes: [UInt8]) throws -> (WireDisclosure, [ElementTree.Piece]) {
        do {
            let disclosure = try DisclosureFile.read(bytes)
            let size = Int(disclosure.size)
            _ = try Digest(field: disclosure.whole, of: "disclosure")
            guard (ElementTree.leavesMin...ElementTree.leavesMax).contains(size),
                size & (size - 1) == 0
            else { throw MalformedBytes("disclosure", .badField) }
            let pieces = try disclosure.pieces.enumerated().map {
                try ElementTree.Piece($1, element: $0)
            }
            return (disclosure, pieces)
        } catch {
            throw DisclosureRefusal(.damaged, "the file is not a disclosure, or was altered")
        }
    }

    private static func resource(_ elements: [ResourceElement]) throws -> [UInt8] {
        guard let resource = PartialResource(elements) else {
            throw DisclosureRefusal(
                .elementContradicts, "two disclosed elements cannot belong to one resource")
        }
        guard elements.contains(where: { $0.path.steps == [.name("resourceType")] }) else {
            throw DisclosureRefusal(
                .resourceTypeHidden, "the resource type is not disclosed")
        }
        return resource.json
    }

    private static func words(_ fault: ElementTree.Fault) -> String {
        switch fault {
        case .disordered: "its parts are out of order"
        case .missing: "a part was removed"
        case .added: "a part was added"
        case .malformed: "its parts do not form a valid tree"
        }
    }
}

/// The content of a valid disclosure.
package struct DisclosureReport: Hashable, Sendable {
    package let proof: ProofReport
    /// The elements that are shown, as a resource.
    package let resource: [UInt8]
    /// The number of disclosed elements.
    package let shown: Int
    /// Leaves of the tree: how many elements the whole resource has at most.
    package let leaves: Int
}

extension WireProof {
    /// What the author committed to in the write that this proves; `nil` where it proves none.
    var provenCommitment: Commitment? {
        guard let transaction = try? UnverifiedTransaction(bytes: [UInt8](subject.transaction)),
            let writes = try? RecordsCommand.writes(transaction.intent.command),
            Int(write) < writes.count
        else { return nil }
        return writes[Int(write)].commitment
    }
}

package import FHIR
import LedgerCore

/// Builds a selective disclosure from a proof that includes its content.
package enum DisclosureMaker {
    /// A disclosure file, and how much of the resource it shows.
    package struct Made: Sendable {
        package let file: [UInt8]
        package let shown: Int
        package let hidden: Int
    }

    /// Why a disclosure cannot be made.
    package enum Problem: Error, Hashable, Sendable {
        /// The proof has no content, or content that does not match the commitment.
        case notOpened
        /// The version has no per-element commitment.
        case notByElements
        /// A path names nothing.
        case selection(ElementSelection.Problem)
    }

    /// The disclosure of the elements that the paths name.
    ///
    /// - Parameters:
    ///   - file: a proof file with an opening, which is left out of the result.
    ///   - paths: as `ElementSelection` reads them.
    /// - Throws: `Problem`, and `MalformedBytes` where the file is no proof.
    package static func make(proof file: [UInt8], only paths: [String]) throws -> Made {
        var proof = try ProofFile.read(file)
        let content = [UInt8](proof.opening.content)
        guard proof.hasOpening, let secret = Digest(proof.opening.secret),
            let commitment = proof.provenCommitment
        else { throw Problem.notOpened }
        guard commitment.scheme == .elements else { throw Problem.notByElements }
        var tree = ElementTree(secret: secret)
        var lines = [[UInt8]]()
        _ = ElementLines.visit(content) { line in
            tree.add(line)
            lines.append(line)
        }
        let whole = Commitment(content: content, secret: secret).value
        guard Commitment(whole: whole, root: tree.root) == commitment else {
            throw Problem.notOpened
        }
        let elements = lines.compactMap { ResourceElement(line: $0) }
        guard elements.count == lines.count else { throw Problem.notByElements }
        let shown: [Int]
        do throws(ElementSelection.Problem) {
            shown = try ElementSelection.choose(paths, from: elements)
        } catch {
            throw Problem.selection(error)
        }
        proof.clearOpening()
        let chosen = Set(shown.map { lines[$0] })
        var disclosure = WireDisclosure(
            content, secret: secret, elements: { ElementLines.visit(content, $0) },
            showing: chosen.contains)
        disclosure.proof = ProofFile.bytes(proof).field
        return Made(
            file: DisclosureFile.bytes(disclosure), shown: shown.count,
            hidden: lines.count - shown.count)
    }
}

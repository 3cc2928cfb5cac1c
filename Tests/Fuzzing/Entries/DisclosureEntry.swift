import ClientKit
import Contracts
import FHIR
import LedgerCore
import StandardContracts

/// What stands in a disclosure file between its magic line and its digest. What it shows is put
/// together whether or not a proof stands behind it, for the verifier does so with whatever an
/// author was ready to stamp.
enum DisclosureEntry {
    static func run(_ bytes: [UInt8]) throws -> Bool {
        let body = DisclosureFile.magic + bytes
        let file = body + Digest.sha256(body).bytes
        guard let disclosure = try? DisclosureFile.read(file) else { return false }
        try expectSame("disclosure", DisclosureFile.bytes(disclosure), file)
        let elements = disclosure.pieces.compactMap {
            ResourceElement(line: Array($0.element.utf8))
        }
        for element in elements {
            let text = "\(element.path)"
            try expectSame("path", ElementPath(Array(text.utf8)), element.path)
        }
        if let resource = PartialResource(elements), !elements.isEmpty {
            guard (try? JSONDocument(parsing: resource.json)) != nil else {
                throw BrokenPromise("what a disclosure shows is no JSON")
            }
        }
        let pieces = disclosure.pieces.enumerated().compactMap {
            try? ElementTree.Piece($1, element: $0)
        }
        _ = try? ElementTree.root(of: pieces, size: Int(disclosure.size))
        if let proof = try? ProofFile.read([UInt8](disclosure.proof)),
            let trust = try? ProofTrust(file: [UInt8](proof.genesis))
        {
            _ = try? DisclosureVerifier(trust: trust, contracts: .standard).verify(file)
        }
        return true
    }
}

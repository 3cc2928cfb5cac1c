import CairnKit
import Cohorts
import Studies
import StudiesContract

/// Who may take part in a trial, as its researcher typed it.
struct TrialCriteria: Codable, Equatable, Sendable {
    /// Of all criteria together: thousands of codes, and well within one sealed file.
    static let bytesMax = 32 * 1_024

    let criteria, exclude: [String]

    func eligibility(in study: Study) throws -> Eligibility {
        guard !criteria.isEmpty else {
            throw NodeError(
                .badRequest, "a trial needs at least one criterion",
                hint: "write it as a search, such as Condition?code=44054006")
        }
        guard (criteria + exclude).reduce(0, { $0 + $1.utf8.count }) <= Self.bytesMax else {
            throw NodeError(.tooLarge, "the criteria exceed \(Self.bytesMax) bytes")
        }
        return try Eligibility(criteria: criteria, exclude: exclude, in: study)
    }
}

/// A protocol's file, whose digest is the one on the ledger.
struct TrialProtocol: Sendable {
    /// In base64 it must fit one call between members.
    static let bytesMax = 2 << 20

    let bytes: [UInt8]

    init(_ bytes: [UInt8], of study: Study) throws {
        guard bytes.count <= Self.bytesMax else {
            throw NodeError(.tooLarge, "the protocol exceeds \(Self.bytesMax >> 20) MiB")
        }
        let digest = "\(Digest.sha256(bytes))"
        guard digest == study.protocolDigest else {
            throw NodeError(
                .unprocessable,
                "the protocol has the SHA-256 digest \(digest), but the ledger has "
                    + study.protocolDigest,
                hint: "use the unchanged file with which the study was proposed")
        }
        self.bytes = bytes
    }

    var isPDF: Bool { bytes.starts(with: "%PDF-".utf8) }

    /// `nil` unless it is UTF-8 text.
    var text: String? {
        isPDF || bytes.contains(0) ? nil : String(validating: bytes, as: UTF8.self)
    }
}

/// A study whose criteria and protocol this member has.
struct Trial: Sendable {
    let study: Study
    let criteria: TrialCriteria
    /// Whether this member's patients can enrol.
    let isOpen: Bool
}

extension Study {
    var protocolDigest: String { Hex.encode(entry.terms.protocolDigest) }
    var trialPath: String { "/trials/\(id)" }
}

extension Identifier {
    /// A file name that follows from some bytes.
    func derived(_ bytes: some Sequence<UInt8>) -> Identifier {
        Identifier(Digest.sha256(self.bytes + bytes).bytes.prefix(Identifier.size)) ?? self
    }
}

import CairnKit

/// A member on 0.7.0 asks which of the prescriptions that it was sent must not be given. Without an
/// answer it would show them all with an unknown status.
struct HoldQuestion: Codable, Sendable {
    struct Copy: Codable, Sendable {
        let record: Identifier
        /// Together they show that the asking member has this prescription.
        let share, content: Digest
    }

    static let name = "prescription-holds"
    let copies: [Copy]
}

extension Issuer {
    func holds(_ question: HoldQuestion, for member: Identifier) async throws -> Set<Identifier> {
        var rows = [VersionRow]()
        for copy in question.copies {
            guard let share = try access.state.share(copy.share),
                Identifier(share.grantee) == member,
                let source = try await source(copy.record),
                .sha256(source.stored.content) == copy.content,
                !share.isOver(atMs: access.clock())
            else { throw NodeError(.conflict, "a copy is out of date") }
            rows.append(source.found.row)
        }
        return Set(try await waits(of: rows).filter { $0.value.caveat != nil }.keys)
    }
}

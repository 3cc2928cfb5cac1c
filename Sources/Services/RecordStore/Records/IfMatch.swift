import NodeSupport

/// An `If-Match` condition (RFC 9110 section 13.1.1): any version, or one of a list. FHIR's tags
/// are weak (`W/"3"`); strong ones are accepted too.
struct IfMatch {
    /// `*`: whatever version there is.
    let isAny: Bool
    /// The tags without `W/` and quotation marks.
    let tags: Set<String>

    init(_ text: String) throws {
        let parts = text.split(separator: ",", omittingEmptySubsequences: false).map { $0.trimmed }
        isAny = parts == ["*"]
        tags = isAny ? [] : Set(try parts.map(IfMatch.tag))
    }

    private static func tag(_ text: String) throws -> String {
        let quoted = text.hasPrefix("W/") ? text.dropFirst(2) : text[...]
        let inside = quoted.dropFirst().dropLast()
        guard quoted.utf8.count >= 2, quoted.first == "\"", quoted.last == "\"",
            inside.utf8.allSatisfy({ $0 > 0x20 && $0 != UInt8(ascii: "\"") && $0 != 0x7f })
        else {
            throw NodeError(
                .badRequest, "If-Match is not a valid list of entity tags",
                hint: "send the ETag of the version that you read, such as W/\"3\"")
        }
        return String(inside)
    }

    /// Refuses a write that is not meant for `current`, the record's newest version.
    func check(_ current: VersionRow?, type: String) throws {
        guard let current else {
            throw NodeError(
                .preconditionFailed, "If-Match is given, but there is no \(type) with this id",
                hint: "leave If-Match out to create it")
        }
        guard !(isAny && current.deleted) else {
            throw NodeError(
                .preconditionFailed, "If-Match is given, but this \(type) was deleted",
                hint: "leave If-Match out to bring it back")
        }
        guard isAny || tags.contains(String(current.version)) else {
            throw NodeError(
                .preconditionFailed, "If-Match does not match the current version of this \(type)",
                hint: "read it again and repeat your change on the newest version")
        }
    }
}

extension Planner {
    /// Refuses a write whose `If-Match` or `If-Unmodified-Since` is not met. The refusal reveals
    /// that the record exists, so it is audited.
    func check(_ ifMatch: String?, against current: VersionRow?, type: String) throws {
        let condition = try ifMatch.map(IfMatch.init)
        do {
            try condition?.check(current, type: type)
            if let sinceMs = request.unmodifiedSinceMs {
                try current?.requireUnmodified(sinceMs: sinceMs)
            }
        } catch {
            if let current { try request.reader?.noteNamed([current]) }
            throw error
        }
    }
}

extension Records {
    /// Refuses a change that its `If-Match` does not mean for this version.
    package func check(ifMatch: String?, _ row: VersionRow) throws {
        try ifMatch.map(IfMatch.init)?.check(row, type: row.type)
    }
}

extension VersionRow {
    /// Refuses a version that is later than an HTTP date, which has whole seconds.
    package func requireUnmodified(sinceMs: Int64) throws {
        guard lastUpdatedMs / 1_000 * 1_000 > sinceMs else { return }
        throw NodeError(
            .preconditionFailed, "this \(type) was changed after If-Unmodified-Since",
            hint: "read it again, and repeat the request for the newest version")
    }
}

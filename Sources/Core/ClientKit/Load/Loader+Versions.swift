import FHIR
import LedgerCore

/// Exported versions. They are stored oldest first, and never over a change that was made here.
extension Loader {
    /// What the load knows of a resource on the node.
    private struct Known {
        /// Its newest version; `nil` while it is taken not to exist.
        var newest: StampedRequest.Follows?
        /// `nil` if it need not be compared, because this load wrote the newest version.
        var history: StoredHistory?
    }

    private enum Decision {
        case unchanged, write
        /// The file is an edited copy of the node's current version, and is stored as it is.
        case edit
    }

    /// Sends the versions of one resource.
    func send(versions all: [ExportedVersion]) async throws -> LoadResult {
        var result = LoadResult()
        result.sizeBytes = all.reduce(0) { $0 + $1.resource.rawBytes.count }
        let type = all.first?.resource.resourceType
        // Of several occurrences of one version, the last counts.
        var versions = [ExportedVersion]()
        for version in all.reversed() {
            guard let kept = versions.first(where: { $0.source == version.source }) else {
                versions.append(version)
                continue
            }
            if JSONValue(copying: kept.resource) == JSONValue(copying: version.resource) {
                result.count(.existing, type)
            } else {
                result.fail(
                    version.place, code: "conflict",
                    "conflict: \(kept.place) has other content for the same version, "
                        + "and is used instead")
            }
        }
        versions = versions.reversed().sorted { $0.source.precedes($1.source) }
        var known = Known()
        var invalid: LoadPlace?
        for (index, version) in versions.enumerated() where result.stops == nil {
            // A version must not overtake one that is deferred.
            if let first = result.deferred.first {
                result.fail(version.place, code: first.code, first.message, status: 412)
                continue
            }
            let isNewest = index == versions.count - 1
            do {
                // Otherwise the corrected version could not be added.
                if let invalid {
                    throw Self.refusal(
                        "invalid",
                        "waits for the earlier version at \(invalid); correct or remove it")
                }
                result.count(try await store(version, isNewest, &known, &result), type)
            } catch let error as ClientError {
                if case .refused(let status, _) = error, [400, 422].contains(status) {
                    invalid = invalid ?? version.place
                }
                let note = isNewest && known.newest != nil && known.history == nil
                result.fail(
                    version.place, error, source: version.original,
                    note: note ? "; an earlier version is current" : "")
            }
        }
        return result
    }

    private func store(
        _ version: ExportedVersion, _ isNewest: Bool, _ known: inout Known,
        _ result: inout LoadResult
    ) async throws -> LoadEffect {
        if version.isDeletion { return try await delete(version, isNewest, &known) }
        let migrated = try await migrated(version.resource)
        result.warnings += migrated.warnings
        for _ in 0..<Loader.attemptsMax {
            let decision = try await decide(version, migrated.resource, isNewest, known.history)
            guard decision != .unchanged else { return .existing }
            let body =
                decision == .edit
                ? Array(version.resource.rawBytes)
                : migrated.content(
                    loadedAs: (known.newest?.version ?? 0) + 1, from: options.sourceBases)
            do {
                let response = try await write(.put, version.target, body, follows: known.newest)
                known = Known(newest: Self.written(response))
                return response.status == 201 ? .created : .updated
            } catch ClientError.follows(let record, let number, _) {
                known = Known(
                    newest: .init(record: record, version: number),
                    history: try await StoredHistory(of: version.target, client))
            }
        }
        throw Loader.contended
    }

    private func delete(_ version: ExportedVersion, _ isNewest: Bool, _ known: inout Known)
        async throws -> LoadEffect
    {
        var number = known.newest?.version
        if number == nil || known.history != nil {
            let history = try await StoredHistory(of: version.target, client)
            guard history.current != nil,
                try await decide(version, version.resource, isNewest, history) != .unchanged
            else { return .existing }
            number = history.newestNumber
        }
        let condition = [(name: "If-Match", value: "W/\"\(number ?? 0)\"")]
        let response = try await client.send(
            ClientRequest(.delete, version.target, headers: condition))
        known = Known(newest: Self.written(response))
        return .updated
    }

    private static func written(_ response: ClientResponse) -> StampedRequest.Follows? {
        guard let record = response.header("cairn-record").flatMap({ Identifier(hex: $0) }),
            let version = StoredHistory.version(inTag: response.header("etag"))
        else { return nil }
        return StampedRequest.Follows(record: record, version: version)
    }

    /// Compares a version with what the node has.
    ///
    /// - Parameter migrated: its content as it would be stored.
    /// - Throws: a conflict if storing it would undo something.
    private func decide(
        _ version: ExportedVersion, _ migrated: JSONView, _ isNewest: Bool,
        _ history: StoredHistory?
    ) async throws -> Decision {
        guard let history else { return .write }
        if let held = history.current, let reason = collision(of: version, with: held) {
            throw Self.refusal("conflict", "conflict: \(reason)", status: 409)
        }
        let source = version.source
        let untouched = history.untouchedSource
        func isOlder(than other: SourceVersion) -> Bool {
            source.precedes(other) || source.isDated(before: other)
        }
        if let untouched, !isOlder(than: untouched), !history.contains(source) { return .write }
        if !isNewest, version.isDeletion || history.contains(source) { return .unchanged }
        guard let current = history.current else { return try conflict("was deleted on this node") }
        if !version.isDeletion {
            if try await isEqual(migrated, held: current) { return .unchanged }
            // An earlier load may have kept references that this one rewrites.
            if source != untouched, !options.overwrites,
                try await isEqual(version.resource, held: current)
            {
                return .unchanged
            }
        }
        let own = SourceVersion(statedBy: current)
        if source == own { return .edit }
        if source == untouched { return .write }
        if let loaded = SourceVersion(taggedOn: current) {
            return try conflict(
                untouched == nil && !isOlder(than: loaded)
                    ? "was changed on this node since it was loaded"
                    : "has a newer version on this node")
        }
        guard own?.isDated(before: source) == true else {
            return try conflict("has other content on this node, which may be newer")
        }
        return .write
    }

    private func conflict(_ reason: String) throws(ClientError) -> Decision {
        guard !options.overwrites else { return .write }
        throw .refused(
            status: 409,
            .init(
                code: "conflict",
                message: "conflict: the resource \(reason); --overwrite stores the file's version",
                hint: ""))
    }
}

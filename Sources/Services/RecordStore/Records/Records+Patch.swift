import Contracts
import FHIR
import NodeSupport

/// A patch is a read and an update of the version that was read. Its author needs both rights, for
/// a test or a path in it tells what the resource says.
extension Records {
    /// A resource after a patch, and the version that it becomes.
    struct Patched {
        let target: Planner.Target
        let resource: JSONView
        /// The references that it had before. They were resolved when they were written.
        let settled: Set<String>
    }

    /// Patches the newest version of a resource, retrying after a concurrent write.
    package func patch(
        type: String, _ selector: ResourceSelector, with patch: ResourcePatch,
        ifMatch: String? = nil, _ request: WriteRequest
    ) async throws -> WriteOutcome {
        let repeated = RepeatedWrite(type: type, id: selector.id, patch: patch)
        return try await single(request, repeated, on: selector) { planner in
            let patched = try await self.patched(
                type: type, selector, with: patch, ifMatch: ifMatch, position: 0, planner)
            return try await self.plan(
                patched.target, patched.resource, settled: patched.settled, planner)
        }
    }

    /// Reads a resource as the author of a patch, and applies the patch.
    func patched(
        type: String, _ selector: ResourceSelector, with patch: ResourcePatch, ifMatch: String?,
        position: Int, _ planner: Planner
    ) async throws -> Patched {
        guard planner.request.stamp == nil else {
            throw NodeError(
                .badRequest, "a patch cannot carry a Cairn-Stamp, which commits to whole content",
                hint: "sign the request instead (RFC 9421), or PUT the whole resource")
        }
        try planner.requireRecordType(type)
        var id = selector.id
        var match: VersionRow?
        if case .criteria(let criteria) = selector {
            match = try planner.match(type: type, criteria: criteria)
            id = match?.fhirID
        }
        guard let id else { throw NodeError(.notFound, "no \(type) matches the condition") }
        let stored = try await read(
            type, id, match.map { String($0.version) }, planner.request.reader)
        let target = try planner.updateTarget(
            after: stored.row, type: type, id: id, ifMatch: ifMatch, position: position)
        let before = try stored.patchable()
        let resource = try patch.apply(to: before)
        try planner.validate(resource, type: type)
        return Patched(
            target: target, resource: resource,
            settled: Set(ReferenceFinder.references(in: before).map(\.text)))
    }

    /// Reads through the author's access, if the request has one.
    func read(
        _ type: String, _ id: String, _ version: String?, _ reader: (any WriteAuthorizer)?
    ) async throws -> StoredVersion {
        if let reader {
            return try await reader.read(type: type, id: id, version: version, to: .read)
        }
        guard let version else { return try await read(type: type, id: id, for: .rewrite) }
        return try await read(type: type, id: id, version: version, for: .rewrite)
    }
}

extension StoredVersion {
    /// The resource to patch. A file is served as a Binary without its data, which a patch
    /// would store in its place.
    func patchable() throws -> JSONView {
        guard sidecar.form == .fhirJSON else {
            throw NodeError(
                .unprocessable, "a file cannot be patched", hint: "PUT its new content")
        }
        return try parsed()
    }
}

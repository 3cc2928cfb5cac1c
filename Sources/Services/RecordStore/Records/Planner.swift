package import FHIR
import FHIRSearch
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Synchronization
import Vault
import struct LedgerCore.Digest

/// Chooses a write's record, version and reservations from the current state and index. The
/// contracts remain authoritative.
package struct Planner {
    let index: RecordIndex
    let indexer: Indexer
    let state: LedgerState
    let reservationKeys: ReservationKeys
    let request: WriteRequest
    let nowMs: UInt64
    /// The weakest `Tier` of authentication that may write; 0 where the author signs.
    let leastTier: UInt32
    /// Whether commitments cover individual elements: the author's choice, or else whenever the
    /// ledger supports it.
    let byElements: Bool
    /// Commitments that were made already, by position.
    var commitments: [Commitment] = []
    /// The key scope's patient id for a Patient's FHIR id.
    let patient: @Sendable (_ fhirID: String) throws -> Identifier
    let sensitivity: SensitivityTable
    let validator = ResourceValidator()
    /// `Type/id` of the new records of a transaction: the index cannot have them yet.
    var created: Set<String> = []
    /// `Type/id` of all records that a transaction writes.
    var together: Set<String> = []

    // MARK: Targets: which record a write is about

    /// A new record under a server-given id, or the one that already satisfies `ifNoneExist`.
    ///
    /// - Parameter resource: what is created.
    func createTarget(
        type: String, ifNoneExist: String?, resource: JSONView? = nil, position: Int
    ) throws -> Target {
        let record = newRecord(position)
        var target = Target(
            record: record, previous: 0, type: type, fhirID: record.description,
            position: position, lastUpdatedMs: Int64(clamping: nowMs))
        guard let ifNoneExist else { return target }
        let query = try condition(type: type, ifNoneExist, for: resource)
        let criteria = query.canonicalCriteria
        target.conditional = true
        // Identifiers must be unique, so they also match hidden records. Other criteria must not,
        // or they could probe a hidden record's content.
        let isNamed = query.criteria.count == 1 && query.criteria.allSatisfy(\.isIdentifier)
        let known = request.reader?.scope ?? RecordIndex.everything
        let scope = isNamed ? RecordIndex.everything : known
        func reservations(_ text: String) throws -> [Digest] {
            try indexer.reservations(for: text) {
                reservationKeys.condition(type: type, criteria: $0)
            }
        }
        var claims = try reservations(criteria)
        var passed: [VersionRow] = []
        // A reservation whose record is not indexed yet belongs to a block being published.
        while let holder = try holder(of: claims), let row = try index.current(record: holder) {
            let ofHolder = try condition(type: type, ifNoneExist, for: resource, id: row.fhirID)
            // A replaced Patient does not satisfy the condition: the surviving one should.
            if try !row.deleted && !index.isReplaced(row)
                && !index.matches(ofHolder, atMost: 1, in: scope).isEmpty
            {
                try request.reader?.requireKnown(row)
                try index.noteChains(of: query, to: [row], request.reader)
                target.satisfiedBy = row
                break
            }
            // The reservation may have been released: the state is ahead of the index.
            guard try self.holder(of: claims) == holder else { break }
            // The holder is hidden from the author, or does not match. Take a derived reservation:
            // without one, two equal creates would reveal the hidden record.
            passed.append(row)
            claims = passed.count < 16 ? try reservations("\(criteria)&\(holder)") : []
        }
        target.claims = claims.map { ($0, .condition) }
        target.held = claims.map { .init(id: $0, criteria: criteria) }
        guard target.satisfiedBy == nil else { return target }
        let matches = try index.matches(query, atMost: 2, in: scope)
        for match in matches { try request.reader?.requireKnown(match) }
        try index.noteChains(of: query, to: matches, request.reader)
        guard matches.count < 2 else { throw NodeError.severalMatches(type) }
        target.satisfiedBy = matches.first
        if matches.isEmpty, !passed.isEmpty, let resource,
            try !PendingResources(index, request).matches(resource, as: target, query)
        {
            try refuseRepetition(after: passed)
        }
        return target
    }

    /// The record that holds a conditional create's reservations.
    private func holder(of claims: [Digest]) throws -> Identifier? {
        for claim in claims {
            let held = try state.claim(claim, of: request.caller.member, nowMs: nowMs)
            if let held { return Identifier(held.record) }
        }
        return nil
    }

    /// The record of `type/id`: the next version of an existing one, or a new one under that id.
    func updateTarget(
        type: String, id: String, ifMatch: String?, position: Int
    ) throws -> Target {
        try updateTarget(
            after: try index.current(type: type, fhirID: id), type: type, id: id, ifMatch: ifMatch,
            position: position)
    }

    /// The target for the version after `current`. The ledger refuses it if a newer version exists.
    func updateTarget(
        after current: VersionRow?, type: String, id: String, ifMatch: String?, position: Int
    ) throws -> Target {
        if current == nil, ifMatch != nil { request.reader?.noteAbsence() }
        if let current, try request.reader?.hides(current, for: .update) == true {
            try check(ifMatch, against: nil, type: type)
            throw NodeError(
                .forbidden, "another \(type) has this id, and you may not see it",
                hint: "let the server choose an id: POST it")
        }
        // Before `If-Match`: a copy cannot be written, whatever its version.
        if let record = current?.record ?? Identifier(hex: id) {
            try state.requireOwn(record, request.caller.member)
        }
        try check(ifMatch, against: current, type: type)
        if let current {
            try checkStamped(current)
            return Target(
                record: current.record, previous: index.newest(current), type: type, fhirID: id,
                position: position,
                lastUpdatedMs: max(Int64(clamping: nowMs), current.lastUpdatedMs + 1))
        }
        // An erased record's id must not be reused.
        if let record = Identifier(hex: id) {
            if let erasure = try state.erasure(of: record) { throw NodeError(erased: erasure) }
            if indexer.erased.withLock({ $0.restoredRecords.contains(record) }) {
                throw LedgerProblem.error("record-erased")
            }
        }
        guard request.stamp?.follows == nil else {
            throw NodeError(
                .conflict, "the Cairn-Stamp refers to a version of a record that does not exist")
        }
        let record = newRecord(position)
        var target = Target(
            record: record, previous: 0, type: type, fhirID: id, position: position,
            lastUpdatedMs: Int64(clamping: nowMs))
        let names = try indexer.reservations(for: id) { reservationKeys.name(type: type, id: $0) }
        target.claims = names.map { ($0, .name) }
        return target
    }

    /// The deletion of the version that was found; `nil` where there is none, or it is a deletion.
    func deleteTarget(
        after found: VersionRow?, type: String, ifMatch: String?, position: Int
    ) throws -> Target? {
        var current = found
        if let hidden = current, try request.reader?.hides(hidden, for: .delete) == true {
            current = nil
        }
        if let current { try state.requireOwn(current.record, request.caller.member) }
        try check(ifMatch, against: current, type: type)
        guard let current, !current.deleted else { return nil }
        try checkStamped(current)
        return Target(
            record: current.record, previous: index.newest(current), type: type,
            fhirID: current.fhirID, position: position,
            lastUpdatedMs: max(Int64(clamping: nowMs), current.lastUpdatedMs + 1))
    }

    private func newRecord(_ position: Int) -> Identifier {
        request.stamp?.record(position) ?? .random()
    }

    private func checkStamped(_ current: VersionRow) throws {
        guard let stamp = request.stamp else { return }
        guard let follows = stamp.follows, follows.record == current.record,
            follows.version == index.newest(current)
        else {
            try request.reader?.noteNamed([current])
            var error = NodeError(
                .conflict, "the Cairn-Stamp is not based on the record's newest version",
                hint: "sign again with the record and version from the response headers")
            error.existing = (current.record.description, index.newest(current))
            throw error
        }
    }

    // MARK: Content

    /// Refuses Subscriptions, which are kept apart from the records.
    func requireRecordType(_ type: String) throws {
        guard type != "Subscription" else {
            throw NodeError(
                .unprocessable, "a Subscription cannot be stored as a record",
                hint: "create one with POST /fhir/Subscription, and end it with DELETE")
        }
    }

    /// Checks a resource against the definitions of its type.
    func validate(_ resource: JSONView, type: String) throws {
        try requireRecordType(type)
        let issues = validator.validate(resource, expectedType: type)
        guard issues.contains(where: \.isError) else {
            if type == "Consent" { try requireHarmless(resource) }
            if type == GuardianMark.type { _ = try GuardianScope(of: resource) }
            return
        }
        let structural = issues.contains(where: \.isStructural)
        throw NodeError(
            structural ? .badRequest : .unprocessable,
            structural
                ? "this is not a valid FHIR R4 \(type)"
                : "the \(type) violates FHIR R4 constraints",
            hint: "correct the listed elements, then send the resource again", issues: issues)
    }

    /// The write of a FHIR resource with its references resolved.
    package func write(
        _ target: Target, resource: JSONView,
        references: [(occurrence: ReferenceOccurrence, replacement: String)]
    ) -> PlannedWrite {
        let content = Array(resource.rawBytes)
        var sidecar = Sidecar(
            record: target.record, version: target.previous + 1, type: target.type,
            fhirID: target.fhirID, lastUpdatedMs: target.lastUpdatedMs, form: .fhirJSON,
            author: request.caller.person)
        sidecar.edits = ServerFields.edits(
            for: resource, id: target.fhirID, versionId: Int(sidecar.version),
            lastUpdatedMs: target.lastUpdatedMs, references: references)
        sidecar.contentBytes = UInt64(content.count)
        return plan(target, content: content, resource, sidecar: sidecar)
    }

    /// The write of a file, which has the media type that a Binary resource states.
    func file(_ target: Target, binary: JSONView?, _ bytes: [UInt8]) throws -> PlannedWrite {
        try request.reader?.requireScope(to: .create, "Binary", about: nil)
        let mediaType = binary?["contentType"]?.string ?? "application/octet-stream"
        var sidecar = Sidecar(
            record: target.record, version: target.previous + 1, type: "Binary",
            fhirID: target.fhirID, lastUpdatedMs: target.lastUpdatedMs,
            form: .init(mediaType: mediaType), author: request.caller.person)
        sidecar.mediaType = mediaType
        sidecar.contentBytes = UInt64(bytes.count)
        return plan(target, content: bytes, nil, sidecar: sidecar)
    }

    /// The write of a deletion.
    func deletion(_ target: Target) -> PlannedWrite {
        var sidecar = Sidecar(
            record: target.record, version: target.previous + 1, type: target.type,
            fhirID: target.fhirID, lastUpdatedMs: target.lastUpdatedMs, form: .tombstone,
            author: request.caller.person)
        sidecar.contentBytes = 0
        return plan(target, content: [], nil, sidecar: sidecar)
    }

    /// The commitment to a content, which may be a resource.
    func commitment(to content: [UInt8], _ resource: JSONView?, secret: Digest) -> Commitment {
        guard byElements, let resource else { return Commitment(content: content, secret: secret) }
        return Commitment(content: content, secret: secret) { ElementLines.visit(resource, $0) }
    }

    private func plan(
        _ target: Target, content: [UInt8], _ resource: JSONView?, sidecar: Sidecar
    ) -> PlannedWrite {
        let secret = self.secret(target.position)
        let commitment =
            target.position < commitments.count
            ? commitments[target.position]
            : self.commitment(to: content, resource, secret: secret)
        var write = PlannedWrite(
            record: target.record, previous: target.previous, content: content, secret: secret,
            commitment: commitment, sidecar: sidecar, locator: .random())
        write.claims = target.claims
        write.sidecar.claims = target.held
        write.conditional = target.conditional
        write.satisfiedBy = target.satisfiedBy
        return write
    }

    /// The commitment secret of one write: the author's, or fresh.
    func secret(_ position: Int) -> Digest { request.stamp?.secret(position) ?? .random() }

    /// Sets the write's patient and label, and releases or keeps its record's reservations.
    /// `before` is the previous version's sidecar.
    func finish(_ write: inout PlannedWrite, before: Sidecar?) throws {
        guard write.satisfiedBy == nil else { return }
        try requireTier()
        try request.reader?.requireOthersWord(toChange: write)
        var served: JSONView?
        if write.sidecar.form == .fhirJSON {
            write.parsed = (write.sidecar.edits, try write.served())
            served = write.parsed?.resource
        }
        if let served {
            try request.reader?.requireFiles(namedIn: served)
            try request.reader?.requireOthersWord(on: write, served)
            try findPatient(&write, served, before: before)
            // Its referenced records may have been erased; it must keep its patient.
            if write.sidecar.patient == nil, !write.related.isEmpty {
                write.sidecar.patient = before?.patient
            }
            // A PUT under a client's id counts as an update, even if it creates the record.
            let isCreation =
                write.previous == 0 && write.sidecar.fhirID == write.record.description
            try request.reader?.requireScope(
                to: isCreation ? .create : .update, write.sidecar.type,
                about: write.sidecar.patient)
            try request.reader?.requireLinks(of: write, served)
            try request.reader?.willStore(write, served)
            try label(&write, served, before: before)
        }
        guard let before else { return }
        if served == nil {
            write.sidecar.patient = before.patient
            write.sidecar.sensitivity = before.sensitivity
        }
        write.sidecar.judgedIn = before.judgedIn
        write.sidecar.earlierAuthors = Set(before.earlierAuthors + [before.author]).sorted()
        for claim in before.claims {
            if let served, matches(served, write.sidecar, criteria: claim.criteria) {
                write.sidecar.claims.append(claim)
            } else {
                write.released.append(claim.id)
            }
        }
    }

    /// A condition with a chain counts as not met: an update gives up its reservation, and searches
    /// find the record from then on.
    private func matches(_ resource: JSONView, _ sidecar: Sidecar, criteria: String) -> Bool {
        // Reservations store canonical criteria, which parse like the original query.
        let query = try? index.condition(type: sidecar.type, QueryString.pairs(criteria), base: nil)
        return query?.matches(
            SearchIndexer.entries(
                of: resource, id: sidecar.fhirID, timeMs: sidecar.lastUpdatedMs,
                parameters: index.parameters)) ?? false
    }
}

extension SearchCriterion {
    /// Whether it matches on complete identifier values. A system alone would reveal a record's
    /// kind, and several criteria its other identifiers.
    fileprivate var isIdentifier: Bool { code == "identifier" && codes != nil }
}

extension Substring {
    /// Without blanks at either end.
    var trimmed: String {
        var text = self
        while text.first == " " { text.removeFirst() }
        while text.last == " " { text.removeLast() }
        return String(text)
    }
}

package import CairnKit
import ReleasesContract

extension ReleaseService {
    private static let turns = KeyedMutex()

    /// Hands a file out, once, to who asked for it.
    ///
    /// What the patient forbids holds for releases, too, and the receipt stands before anything
    /// goes out. Then the ledger is told, so that no other node hands it out as well.
    ///
    /// - Returns: the content, sealed to the card that came with the question.
    /// - Throws: `NodeError`: `notFound` for another person's, `conflict` before all have agreed,
    ///   `gone` afterwards, `forbidden`.
    package func open(
        _ id: Digest, by request: AccessRequest
    ) async throws -> SealedPieces<ReleasedContent> {
        // One after another: else two could take one attempt that had no answer for theirs.
        let turn = await ReleaseService.turns.take(["\(id)"])
        defer { turn.end() }
        let person = request.caller.person
        guard var entry = try state.release(id).map(unsealed), Identifier(entry.person) == person
        else {
            throw NodeError(
                .notFound, "you have no release request with this id",
                hint: "`cairn release list` shows your requests")
        }
        guard !entry.isAccessRequest else {
            throw NodeError(
                .conflict, "this is an access request, which has no file to fetch",
                hint: "once it is granted, the records are in the patient's chart at your member")
        }
        // What others agreed to for people of a member ends with its part in the network.
        guard try state.member(request.caller.member)?.isStruck != true else {
            throw NodeError(.forbidden, "your member was removed from the network")
        }
        // Then nothing went out, whatever the ledger took.
        if unheard.withLock({ $0.contains(id) }) { entry.givenMs = 0 }
        try requireOpen(entry)
        guard let terms = try terms(entry) else {
            throw NodeError(
                .notFound, "this release was requested at another node",
                hint: "fetch the file from that node with --at")
        }
        let wanted = try self.file(terms)
        // First: the ledger takes any patient for the one concerned, also one who asked and does
        // not know whether there is such a record.
        let isPatients = try await requireAgreement(entry, wanted)
        guard let file = wanted else {
            throw NodeError(
                .gone, "the requested record does not exist on this node",
                hint: "check its type and id with that member, then make a new request")
        }
        let card: SealingCard
        do {
            card = try self.card([UInt8](terms.card), of: person)
        } catch let error as NodeError where error.code == .badRequest {
            throw NodeError(
                .gone, "the key with which you requested this file is no longer yours",
                hint: "request the file again")
        }
        try await requirePermitted(entry, id, file, isPatients, request)
        let content = try await content(of: file.found, version: file.version)
        let sealed = try SealedPieces(content, contentBytes: content.sizeBytes, to: [card])
        try await tell(id)
        return sealed
    }

    /// Tells the ledger that a file goes out now.
    private func tell(_ id: Digest) async throws {
        var command = WireReleaseCommand()
        command.give.release = id.bytes.field
        let given: CommittedTransaction
        do {
            given = try await records.committer.engine.act(
                .release, Wire.encode(command), nowMs: access.clock())
        } catch {
            // It may be ordered all the same.
            unheard.withLock { _ = $0.insert(id) }
            throw error
        }
        let wasUnheard = unheard.withLock { $0.remove(id) != nil }
        guard let refusal = given.refusal else { return }
        if let entry = try state.release(id) {
            // The ledger has the attempt before.
            if wasUnheard, entry.givenMs > 0 { return }
            // Somebody was quicker, or it is over.
            try requireOpen(entry)
        }
        throw LedgerProblem.error(refusal.rawValue)
    }

    private func requireOpen(_ entry: WireReleaseState) throws {
        switch try standing(entry) {
        case .approved: return
        case .pending:
            throw NodeError(
                .conflict, "this release is not approved yet",
                hint: "`cairn release list` shows who has agreed")
        case .refused:
            let reason = entry.stamps.first { !$0.refusal.isEmpty }.map { ": \($0.refusal)" } ?? ""
            throw NodeError(
                .forbidden, "this release request was refused\(reason)",
                hint: "a refusal ends the request; `cairn release list` shows who refused it")
        case .expired:
            throw NodeError(
                .gone, "this release request has expired", hint: "request the file again")
        case .given:
            throw NodeError(
                .gone, "this file was already fetched, and can be fetched only once",
                hint: "if it did not arrive, request it again")
        }
    }

    /// Has the decision made as for every read, with the release as one more basis: the patient's
    /// word where they agreed, else what the staff here opened.
    private func requirePermitted(
        _ entry: WireReleaseState, _ id: Digest, _ file: AskedFile, _ isPatients: Bool,
        _ request: AccessRequest
    ) async throws {
        var request = request
        request.purpose = PurposeOfUse(rawValue: entry.asked.purpose) ?? request.purpose
        var provision = AccessRule.Provision(.people([request.caller.person]))
        provision.purposes = Choice([request.purpose])
        provision.operations = Choice([.export])
        provision.sensitivity = .all
        let trail = access.trail()
        var reader = try access.reader(request, trail, records)
        reader.granted = [AccessRule(isPatients ? .consent : .share, source: id, provision)]
        // What keeps the newest version here keeps all of them.
        let isHidden = try !reader.judge(file.found, .export).decision.isPermitted
        let asked = try await isHidden ? file.found : asAsked(file)
        let isPermitted = try reader.authorize(.export, asked, .export)
        try await trail.settle(reader.request)
        guard isPermitted else {
            throw NodeError(
                .forbidden, "this record needs the patient's approval, or the patient objects",
                hint:
                    "ask the patient, whom the release policy can name as an approver; a file "
                    + "must also be referenced by a record"
            )
        }
    }

    /// The record as it was in the version that was asked for: the newest may say less, be of
    /// another time, and belong to another visit.
    func asAsked(_ file: AskedFile) async throws -> FoundRecord {
        let (found, version) = file
        guard found.row.type != "Binary", version != found.row.version else { return found }
        let row = try records.row(found.row, version: String(version))
        guard !row.deleted else { return found }
        let stored = try await records.open(row, for: .rule, isDecided: true)
        var data = found.data
        data.sensitivity = data.sensitivity(of: stored.sidecar)
        data.contexts = try records.contexts.ids(of: stored)
        data.dataMs = try IndexedVersion.dataMs(of: stored)
        return FoundRecord(row: found.row, data: data)
    }

    private func content(
        of file: FoundRecord, version: UInt32
    ) async throws -> ReleasedContent {
        let row = try records.row(file.row, version: String(version))
        guard !row.deleted else { throw NodeError(deleted: row) }
        if row.type == "Binary" {
            let stored = try await records.file(
                file.row, version: String(version), isDecided: true)
            if stored.sidecar.form.isFile {
                let size = stored.sizeBytes
                return ReleasedContent(
                    try records.stream(stored, range: 0..<size), sizeBytes: size)
            }
        }
        let stored = try await records.open(row, for: .delivery, isDecided: true)
        guard row.type == "Binary" || stored.sidecar.patient == file.data.subject else {
            throw NodeError(
                .conflict, "the record now belongs to another patient", hint: "request it again")
        }
        return ReleasedContent(try stored.served())
    }
}

/// What is handed out: a resource whole, a file in pieces.
package struct ReleasedContent: AsyncSequence, Sendable {
    package typealias Element = [UInt8]

    let sizeBytes: Int
    private let whole: [UInt8]
    private let file: VersionStream?

    init(_ whole: [UInt8]) {
        self.whole = whole
        sizeBytes = whole.count
        file = nil
    }

    init(_ file: VersionStream, sizeBytes: Int) {
        self.file = file
        self.sizeBytes = sizeBytes
        whole = []
    }

    package func makeAsyncIterator() -> Iterator {
        Iterator(whole: whole, file: file?.makeAsyncIterator())
    }

    /// Its pieces.
    package struct Iterator: AsyncIteratorProtocol {
        fileprivate var whole: [UInt8]?
        fileprivate var file: VersionStream.AsyncIterator?

        package mutating func next() async throws -> [UInt8]? {
            if file != nil { return try await file?.next() }
            defer { whole = nil }
            return whole
        }
    }
}

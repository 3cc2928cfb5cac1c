import AccessAudit
import AccessPolicy
import Contracts
import FeatureKit
import FoundationEssentials
import Identity
import LedgerCore
import MemberCalls
import NodeSupport
import Notifications
import Synchronization

/// The case reports that an authority has received. They are not FHIR records, so no search,
/// export or study at the authority reaches them.
final class CaseRegister: Sendable {
    /// One case, as the API gives it.
    struct Entry: Codable, Sendable {
        let id, member, memberName, statute, duty, record: String
        let version: UInt32
        /// `active`, `amended` or `retracted`.
        let status: String
        let receivedMs, updatedMs: UInt64
        /// A retracted case has a reason, and nothing of the patient.
        let report: CaseReport?
        let retraction: String?
    }

    struct Page: Codable, Sendable {
        let total: Int
        let reports: [Entry]
    }

    private let access: AccessControl
    private let duties: ReportingDuties
    private let folder: JSONFolder<Entry>
    private let entries: Mutex<[Identifier: Entry]>

    static let pageSize = 100
    /// Twice what `CaseReport`'s limits allow.
    private static let updateBytesMax = 8_192

    init(_ context: NodeContext, _ duties: ReportingDuties) throws {
        (access, self.duties) = (context.access, duties)
        folder = JSONFolder(.reports, context)
        entries = Mutex(try folder.all())
    }

    private var newestFirst: [Entry] {
        entries.withLock { Array($0.values) }
            .sorted { ($0.receivedMs, $0.id) > ($1.receivedMs, $1.id) }
    }

    func page(offset: Int, for reader: RecordReader) async throws -> Page {
        let all = newestFirst
        let shown = Array(all.dropFirst(offset).prefix(Self.pageSize))
        try await audit(.listing, shown, reader)
        return Page(total: all.count, reports: shown)
    }

    func entry(_ id: String, for reader: RecordReader) async throws -> Entry {
        let entry = Identifier(hex: id).flatMap { id in entries.withLock { $0[id] } }
        try await audit(.opening, entry.map { [$0] } ?? [], reader)
        guard let entry else { throw NodeError(.notFound, "there is no case report with this id") }
        return entry
    }

    /// Refuses all but officers, and enters their look in the authority's audit log.
    private func audit(_ kind: AccessNote.Kind, _ shown: [Entry], _ reader: RecordReader)
        async throws
    {
        var request = reader.request
        try duties.requireOfficer(request.caller)
        try reader.requireNotSuspended(request.caller.person)
        request.purpose = .pubhlth
        let trail = access.trail()
        for entry in shown where entry.report != nil {
            var note = AccessNote(kind, of: nil, nil)
            (note.step, note.source) = (.duty, Digest(hex: entry.duty))
            trail.add(note, record: Identifier(hex: entry.record))
        }
        try await trail.settle(request)
    }

    private func take(_ update: CaseMessage.Update, under all: [ReportingDuty]) throws {
        // A case can be retracted after the duty has ended.
        guard let duty = all.first(where: { "\($0.id)" == update.duty }),
            update.report == nil || duties.isInForce(duty)
        else { throw NodeError(.forbidden, "the authority knows of no such duty in force") }
        guard Identifier(hex: update.record) != nil,
            try encoded(update).count <= Self.updateBytesMax
        else { throw NodeError(.badRequest, "a case report is malformed or too large") }
        let id = try Identifier(hashing: "\(duty.member)/\(update.record)")
        let now = access.clock()
        try entries.withLock { entries in
            let known = entries[id]
            guard known?.report != update.report, known?.version ?? 0 <= update.version else {
                return
            }
            let entry = Entry(
                id: "\(id)", member: "\(duty.member)", memberName: duties.name(of: duty.member),
                statute: duty.basis.opened.statute, duty: update.duty, record: update.record,
                version: update.version,
                status: update.report == nil ? "retracted" : known == nil ? "active" : "amended",
                receivedMs: known?.receivedMs ?? now, updatedMs: now, report: update.report,
                retraction: update.retraction)
            try folder.write(entry, as: id)
            entries[id] = entry
        }
    }
}

extension CaseRegister: MemberCallHandler {
    func answer(_ call: MemberCall) throws -> (any Encodable)? {
        switch call.name {
        case CaseMessage.ready:
            let id: String = try call.question()
            guard try duties.all().contains(where: { "\($0.id)" == id }) else {
                throw NodeError(.unavailable, "the authority's ledger has not got the duty yet")
            }
            return true
        case CaseMessage.deliver:
            let all = try duties.all().filter { $0.member == call.member }
            for update in try call.question(as: [CaseMessage.Update].self) {
                try take(update, under: all)
            }
            return true
        case CaseMessage.held: return try held(of: "\(call.member)", try call.question())
        default: return nil
        }
    }

    private func held(of member: String, _ page: CaseMessage.Page) throws -> [CaseMessage.Held] {
        try entries.withLock { Array($0.values) }
            .filter { $0.member == member && $0.record > page.after }
            .sorted { $0.record < $1.record }.prefix(CaseMessage.heldMax).map {
                try CaseMessage.Update(
                    record: $0.record, version: $0.version, duty: $0.duty, report: $0.report
                ).held
            }
    }
}

extension CaseRegister: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) -> [Notice] {
        guard duties.isOfficer(reader.request.caller) else { return [] }
        return newestFirst.prefix(Self.pageSize).map {
            Notice(kind: .caseReported, atMs: $0.receivedMs, about: $0.id)
        }
    }

    func address(of notice: Notice) -> String? {
        notice.kind == .caseReported ? "\(PublicHealthPages.cases)/\(notice.about)" : nil
    }
}

extension Notice.Kind {
    static let caseReported = Notice.Kind(
        "case-reported", headline: "A member reported a notifiable condition."
    ) { "a member reported a notifiable condition: cairn public-health case \($0)" }
}

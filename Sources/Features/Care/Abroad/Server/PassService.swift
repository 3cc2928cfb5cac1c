import AccessAudit
import AccessPolicy
import Bridges
import Contracts
import FHIROperations
import FeatureKit
import FoundationEssentials
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Proofs
import RecordStore
import Sharing
import Synchronization

/// At home: decides and audits each read from abroad, and files visit notes.
final class PassService: BridgeCallHandler {
    let access: AccessControl
    let passes: PatientRecordStore<TravelPass>
    let notes: PatientRecordStore<VisitNote>
    let copies: FeatureStore<RemoteCopy>
    /// Passes whose copies may have to be recalled; `nil` stands for all.
    let queue: RetryQueue<Identifier?>
    let owner = Mutex(Owner())

    /// In every summary, so that it does not reveal whether anything was withheld.
    static let caveat =
        "This summary may be incomplete: it has one provider's records, without any that the "
        + "patient withholds. Ask the patient about allergies, medicines and conditions."
    /// One answer for every cause, so that it reveals no objection.
    private static let refusal = NodeError(
        .gone, "this travel pass is unknown, has ended or is for another provider",
        hint: "check the code, or ask the patient for a new pass")
    /// In base64, they fit one call and its time.
    private static let proofsMax = (count: 16, bytes: 1_400_000)
    private static let authorScalarsMax = 100

    init(_ context: NodeContext) throws {
        access = context.access
        (passes, notes) = (PatientRecordStore(context), PatientRecordStore(context))
        copies = try FeatureStore(RemoteCopy.declaration, context)
        queue = RetryQueue("recall-copies-abroad", context.services)
    }

    /// The records as a pass in force shows them.
    struct Grant {
        let pass: TravelPass
        let patient: FoundRecord
        let reader: RecordReader
        /// Classes that a guardian who signed does not decide on.
        let except: Choice<Sensitivity>

        /// Other members' records are not passed on, and no other consent widens a pass.
        func covers(_ found: FoundRecord) throws -> Bool {
            let classes = found.data.sensitivity
            return try found.data.share == nil && !classes.isForbidden(by: except)
                && classes.isPermitted(by: Choice(bits: pass.classes))
                && [.read, .export].allSatisfy { try reader.judge(found, $0).decision.isPermitted }
        }
    }

    /// `nil` if the pass has ended, or does not even cover the Patient.
    func grant(_ pass: TravelPass, to call: PassCall? = nil) async throws -> Grant? {
        guard !pass.isWithdrawn, access.clock() < pass.untilMs,
            try copies.read(pass.id)?.isRecalled != true,
            let patient = try access.records.index.found(record: pass.patient),
            !patient.row.deleted, let subject = patient.data.subject,
            let signer = try await access.records.speaker(pass.signer, for: subject),
            signer.capacity != .witnessed
        else { return nil }
        let provider = pass.provider
        let caller = Caller(
            person: provider.local(call?.person ?? provider.id),
            member: provider.local(provider.id),
            roles: [call?.isNurse == true ? .nurse : .practitioner], tier: .bearer, key: nil,
            evidence: pass.evidence)
        var reader = try access.reader(
            AccessRequest(caller, purpose: .treat, workstation: provider.name), access.trail(),
            access.records)
        var provision = AccessRule.Provision(.staff(of: caller.member))
        provision.sensitivity = Choice(bits: pass.classes)
        reader.granted = [AccessRule(.consent, source: pass.evidence, provision)]
        let grant = Grant(pass: pass, patient: patient, reader: reader, except: signer.except)
        return try grant.covers(patient) ? grant : nil
    }

    func answer(_ call: BridgeCall) async throws -> (any Encodable)? {
        guard call.name == PassCall.name else { return nil }
        let question = try call.question(as: PassCall.self)
        guard let pass = try await passes.all(withKey: question.code).first?.value,
            pass.provider.made(call), let grant = try await grant(pass, to: question)
        else { throw Self.refusal }
        try access.services[ShareExchange.self].disclosures.requireAllObjections()
        let answer: any Encodable & Sendable
        switch question.request {
        case .check: answer = pass.untilMs
        case .summary(let copy, let known):
            let summary = try await summary(grant, into: copy)
            answer = PassCall.Summary(changed: summary.fingerprint == known ? nil : summary)
        case .proofs(let records): answer = try await proofs(of: records, grant)
        case .note(let text, let author, let isRestricted):
            try await file(text, by: author, isRestricted: isRestricted, grant)
            answer = NoBody()
        }
        try await grant.reader.trail.settle(grant.reader.request)
        return answer
    }

    private func summary(_ grant: Grant, into record: Identifier) async throws -> SummaryExtract {
        let (pass, reader) = (grant.pass, grant.reader)
        let summary = try await SummaryExtract(
            of: reader.read(type: "Patient", id: grant.patient.row.fhirID), reader,
            base: "https://\(access.member).invalid/fhir", gap: Self.caveat, includes: grant.covers)
        // Durable before the summary leaves, or an erasure could miss it.
        try copies.update(pass.id) { copy in
            let visitor = Identifier(hashing: pass.code)
            copy = copy ?? RemoteCopy(provider: pass.provider, visitor: visitor, record: record)
            guard copy?.record == record, copy?.isRecalled == false else { throw Self.refusal }
            copy?.sources.formUnion(summary.entries.map(\.record))
        }
        queue.add(pass.id)
        return summary
    }

    private func proofs(of records: [Identifier], _ grant: Grant) async throws -> [Data] {
        let maker = try owner.withLock { $0 }.require().proofs
        let sent = try copies.read(grant.pass.id)?.sources ?? []
        var (proofs, room) = ([Data](), Self.proofsMax.bytes)
        for record in records.prefix(Self.proofsMax.count) {
            guard sent.contains(record), let found = try access.records.index.found(record: record),
                try grant.covers(found), try isStillOfPatient(found, grant),
                try grant.reader.note(.export, found, .export)
            else { throw NodeError(.notFound, "the summary has no such record") }
            let proof = try await maker.proof(of: record, version: found.row.version, opening: true)
            room -= proof.count
            guard room >= 0 else { return proofs.isEmpty ? [Data()] : proofs }
            proofs.append(Data(proof))
        }
        return proofs
    }

    /// False once a correction has moved a record to somebody else.
    func isStillOfPatient(_ found: FoundRecord, _ grant: Grant) throws -> Bool {
        try found.data.subject.map(grant.reader.combined(grant.pass.patient).subjects.contains)
            ?? true
    }

    private func file(_ text: String, by name: String?, isRestricted: Bool, _ grant: Grant)
        async throws
    {
        let pass = grant.pass
        guard try grant.reader.judge(grant.patient, .write).decision.isPermitted else {
            throw NodeError(.forbidden, "this travel pass does not allow notes")
        }
        guard !text.allSatisfy(\.isWhitespace), text.utf8.count <= VisitNote.bytesMax,
            try notes.rows(withKey: "\(pass.id)").count < VisitNote.perPassMax
        else {
            throw NodeError(
                .unprocessable,
                "a pass takes \(VisitNote.perPassMax) notes of 1 to \(VisitNote.bytesMax) bytes")
        }
        // A note may repeat whatever its author was shown.
        var classes = isRestricted ? Sensitivity.restricted.bit : 0
        for record in try copies.read(pass.id)?.sources ?? [] {
            classes |= try access.records.index.found(record: record)?.data.sensitivity.bits ?? 0
        }
        let person = name.map { String($0.unicodeScalars.prefix(Self.authorScalarsMax)) + ", " }
        let note = VisitNote(
            pass: pass.id, patient: pass.patient, author: (person ?? "") + pass.provider.name,
            text: text, classes: classes, atMs: access.clock())
        try await notes.update(note.filing.name) { $0 == nil ? note : nil }
    }
}

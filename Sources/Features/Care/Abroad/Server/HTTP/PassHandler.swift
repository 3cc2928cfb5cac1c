import AccessAudit
import AccessPolicy
import CairnClient
import CivilTime
import Contracts
import FeatureKit
import FoundationEssentials
import HTTPKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore

/// Requests at a patient's home.
struct PassHandler: RouteHandler {
    let context: RouteContext

    private var service: PassService { services[PassService.self] }
    private static let unknown = NodeError(.notFound, "you have no travel pass with this id")

    func issue(_ terms: PassTerms) async throws -> PassReport {
        guard call.argument(0) == "\(terms.id)" else {
            throw NodeError(.unprocessable, "the id in the path is not the digest of these terms")
        }
        guard 1...TravelPass.daysMax ~= terms.days else {
            throw NodeError(.unprocessable, "a travel pass lasts 1 to \(TravelPass.daysMax) days")
        }
        guard let classes = Choice<Sensitivity>(codes: Set(terms.sensitivity).sorted()) else {
            throw NodeError(
                .unprocessable, "unknown sensitivity class",
                hint: Choice<Sensitivity>.all.codes.joined(separator: ", "))
        }
        let named = try ForeignMember.all(records.state).filter { $0.name == terms.provider }
        guard named.count == 1, let provider = named.first else {
            throw NodeError(
                .notFound, "no single provider abroad has this name",
                hint: "`cairn abroad list` shows them")
        }
        let caller = try caller
        try node.access.requireRoom(forQuestionOf: caller)
        let patient =
            try terms.patient.map { try records.index.current(type: "Patient", fhirID: $0) }
            ?? records.patients(ofPerson: caller.person).first
        let prefix = TravelPass.codePrefix(node.engine.network, node.identity.member)
        let pass = patient.map {
            TravelPass(
                id: terms.id, patient: $0.record, signer: caller.person, evidence: caller.evidence,
                provider: provider, code: prefix + "\(Fresh.identifier())", classes: classes.bits,
                untilMs: clock() + Duration.days(terms.days).ms)
        }
        guard let pass, try await service.grant(pass) != nil else {
            throw NodeError(
                .conflict, "this pass would show nothing",
                hint: "you must be the patient or their guardian, and no objection or "
                    + "sensitivity label may hide the patient's personal details")
        }
        try await service.passes.update("\(pass.id)") {
            guard $0 == nil else { throw NodeError(.conflict, "this pass exists already") }
            return pass
        }
        return try report(pass)
    }

    /// A patient has all passes about them, and a guardian those that they signed.
    private func own() async throws -> [TravelPass] {
        let person = try caller.person
        var passes: [TravelPass] = []
        for subject in try reader.request.own.sorted() {
            let isPatient = try await records.speaker(person, for: subject)?.capacity == .patient
            passes += try await service.passes.all(ofSubject: subject).map(\.value)
                .filter { isPatient || $0.signer == person }
        }
        return passes
    }

    private func report(_ pass: TravelPass) throws -> PassReport {
        let copy = try service.copies.read(pass.id)
        var report = PassReport(pass.id, pass.provider, copy)
        // An unused pass that an objection blocks would work again, so it can still be withdrawn.
        if !pass.isWithdrawn, clock() < pass.untilMs, copy?.isRecalled != true {
            (report.code, report.untilMs) = (pass.code, pass.untilMs)
        }
        return report
    }

    func list(asOfficer: Bool = true) async throws -> PassList {
        var passes: [PassReport] = []
        for pass in try await own().reversed() { passes.append(try report(pass)) }
        if asOfficer, try caller.holds(.privacyOfficer) {
            let listed = Set(passes.map(\.id))
            passes += try service.copies.all().filter { !listed.contains($0.key) }
                .map { PassReport($0, $1.provider, $1) }.sorted { $0.id < $1.id }
        }
        return PassList(passes: passes, providers: try ForeignMember.all(records.state).map(\.name))
    }

    func withdraw(_ id: String) async throws -> PassReport {
        guard var pass = try await own().first(where: { "\($0.id)" == id }) else {
            throw Self.unknown
        }
        if !pass.isWithdrawn {
            pass.isWithdrawn = true
            try await service.passes.put(pass)
        }
        service.queue.add(pass.id)
        return try report(pass)
    }

    func receipt() async throws -> EvidenceFile {
        guard let pass = try await list().passes.first(where: { "\($0.id)" == call.argument(0) })
        else { throw Self.unknown }
        guard let certificate = try service.copies.read(pass.id)?.certificate else {
            throw NodeError(.conflict, "there is no receipt: the copy's status is \(pass.copy)")
        }
        return EvidenceFile(base64: certificate.base64EncodedString())
    }

    /// The notes that the caller may read, the newest first. Each is decided like a document.
    func notes(of patient: VersionRow) async throws -> [VisitNote] {
        let reader = try reader
        var notes: [VisitNote] = []
        for subject in try reader.combined(patient.record).subjects {
            for entry in try await service.notes.all(ofSubject: subject) {
                var data = AccessedData(
                    record: entry.row.record, type: "DocumentReference", subject: subject,
                    dataMs: Int64(clamping: entry.value.atMs))
                (data.sensitivity, data.contexts) = (entry.found.data.sensitivity, [])
                let decision = try reader.judge(FoundRecord(row: patient, data: data), .read).0
                guard decision.isPermitted else { continue }
                reader.trail.add(AccessNote(.opening, of: subject, decision), record: data.record)
                notes.append(entry.value)
            }
        }
        return notes.sorted { $0.atMs > $1.atMs }
    }
}

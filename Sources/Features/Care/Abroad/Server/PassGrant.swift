import CairnKit
import Portal

/// This member's records, limited to what a valid travel pass allows.
struct PassGrant {
    private(set) var scope: PassScope
    let account: Account
    let patient: FoundRecord
    let clinician: Clinician?
    private(set) var reader: RecordReader
    /// `nil` at the pass's home.
    var delegation: Delegation?
    /// The sensitivity classes that the guardian who signed the pass has no authority over.
    private let except: Choice<Sensitivity>

    /// `nil` if the pass has expired, or does not even cover the Patient.
    init?(
        _ scope: PassScope, of record: Identifier, by person: Identifier, _ clinician: Clinician?,
        _ access: AccessControl
    ) async throws {
        guard access.clock() < scope.untilMs,
            try access.refusal(of: Receiver(.travelPass, scope.provider.name)) == nil,
            try access.state.erasure(of: record) == nil,
            let patient = try access.records.index.found(record: record),
            !patient.row.deleted, let subject = patient.data.subject,
            let signer = try await access.records.authority.speaker(person, for: subject),
            signer.capacity != .witnessed
        else { return nil }
        self.scope = scope
        self.patient = patient
        self.clinician = clinician
        except = signer.except
        account = Account(
            row: patient.row, subject: subject, person: person, isWard: signer.capacity != .patient)
        let provider = scope.provider
        let caller = Caller(
            person: provider.local(clinician?.person ?? provider.id),
            member: provider.local(provider.id),
            roles: [clinician?.isNurse == true ? .nurse : .practitioner], tier: .bearer, key: nil,
            evidence: scope.evidence)
        // The access log takes the provider's and the clinician's names from this string.
        let workstation = provider.name + (clinician?.shortName.map { " | \($0)" } ?? "")
        reader = try access.reader(
            AccessRequest(caller, purpose: .treat, workstation: workstation), access.trail(),
            access.records)
        for one in Sensitivity.allCases where Choice([one]).isForbidden(by: signer.except) {
            self.scope.classes &= ~one.bit
        }
        var provision = AccessRule.Provision(.staff(of: caller.member))
        provision.sensitivity = Choice(bits: self.scope.classes)
        reader.granted = [AccessRule(.consent, source: scope.evidence, provision)]
        guard try covers(patient) else { return nil }
    }

    /// Each member answers for its own records, and no other consent widens a pass.
    func covers(_ found: FoundRecord) throws -> Bool {
        let classes = found.data.sensitivity
        return try found.data.share == nil && !classes.isForbidden(by: except)
            && classes.isPermitted(by: Choice(bits: scope.classes))
            && [.read, .export].allSatisfy { try reader.judge(found, $0).decision.isPermitted }
    }

    /// A record that was sent, if it could be sent again: it may have moved to another patient.
    func covered(_ record: Identifier) throws -> FoundRecord? {
        guard try reader.records.state.erasure(of: record) == nil,
            let found = try reader.records.index.found(record: record), try covers(found)
        else { return nil }
        let subjects = try reader.combined(patient.row.record).subjects
        return found.data.subject.map(subjects.contains) == false ? nil : found
    }
}

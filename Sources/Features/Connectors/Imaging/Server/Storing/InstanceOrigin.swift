import CairnKit
import ImagingParser

/// What decides about an instance's patient besides its header. It stays with a queued instance, as
/// the options of its input.
struct InstanceOrigin: Sendable {
    /// The sender's IssuerOfPatientID, for a file that states none.
    var issuer: String?
    /// Whether the node fetched it for a registered patient.
    var isPrior = false

    var options: [String: String] {
        ["issuer": issuer, "prior": isPrior ? "true" : nil].compactMapValues { $0 }
    }
}

extension InstanceOrigin {
    init(_ options: [String: String]) {
        self.init(
            issuer: options["issuer"].flatMap { Attributes.line($0[...]) },
            isPrior: options["prior"] == "true")
    }
}

extension IncomingInstance {
    /// A number that more Patients have is a placeholder.
    private static let holdersMax = 32

    /// The Patient to match, and whether an unknown one may be registered.
    ///
    /// The intake confirms a number without an issuer by name and birth date, but an unidentified
    /// patient has no birth date. The name alone then confirms it, or else a person must decide.
    func description(in records: Records) async throws -> (
        patient: [UInt8], authority: ImportItem.Authority
    ) {
        let usual: ImportItem.Authority = origin.isPrior ? .refers : .describes
        guard statedSystem == nil, let id = attributes.line(.patientID) else {
            return (patient.bytes, usual)
        }
        let clauses: [IndexClause] = [
            .token(parameter: "identifier", anyOf: [.anySystem(code: id)]), CopyMark.absent,
        ]
        let query = IndexQuery(type: "Patient", clauses: clauses, limit: Self.holdersMax)
        var confirmed = Set<String?>()
        var isDoubtful = false
        for found in try records.index.rows(query, in: .whole) {
            let holder = try await records.open(found.row, for: .rule).parsed()
            for number in PatientNumber.all(of: holder) where number.value == id {
                if number.identifier.system == system { return (patient.bytes, usual) }
                guard number.isRecordNumber else { continue }
                let hasIssuer = number.isIssued(by: origin.issuer) != false
                let hasName = NameAgreement(attributes[.patientName], holder) == .full
                if let born = holder["birthDate"]?.string,
                    let stated = Self.date(attributes[.birthDate])
                {
                    // One of the two birth dates may be a mistake.
                    if hasIssuer, hasName, born != stated { isDoubtful = true }
                    continue
                }
                if hasIssuer || hasName { isDoubtful = true }
                if hasIssuer && hasName { confirmed.insert(number.identifier.system) }
            }
        }
        guard confirmed.count == 1 else { return (patient.bytes, isDoubtful ? .refers : usual) }
        let numbers = confirmed.map { JSONObject(["system": $0, "value": id]) }
        return (try patient.parsed().setting(["identifier": numbers]).bytes, .refers)
    }
}

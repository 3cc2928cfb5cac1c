package import CairnKit
package import ImagingParser

/// The numbers and names under which another archive may know a patient: the present ones, former
/// ones, and those of merged Patients.
package struct PatientAliases: Sendable {
    private var patients: [JSONView] = []
    private var numbers: [PatientNumber] = []
    /// The PatientID on the worklist, which may be the FHIR id.
    private let listed: String

    /// Audits the reads. `nil` if the reader may not have the patient.
    package init?(_ patient: OrderedPatient, _ reader: RecordReader) async throws {
        guard try reader.authorize(.opening, patient.found) else { return nil }
        let record = patient.found.row.record
        let listed = patient.attributes()[.patientID] ?? ""
        self.listed = listed
        patients = [patient.json]
        for found in try reader.combined(record).patients
        where try found.row.record != record && found.data.share == nil
            && reader.authorize(.opening, found)
        {
            patients.append(
                try await reader.records.open(found.row, for: .decided, isDecided: true).parsed())
        }
        numbers = patients.flatMap(PatientNumber.all).filter {
            $0.isRecordNumber || $0.value == listed
        }
    }

    /// The keys to ask for. Each number is also asked for alone, since an archive may have stored
    /// no issuer, or another name for it.
    package var queries: [(id: String, issuer: String?)] {
        var all = numbers.map { (id: $0.value, issuer: $0.issuer) }
        all += (numbers.map(\.value) + [listed]).map { (id: $0, issuer: nil) }
        var seen = Set<[String?]>()
        return all.filter { seen.insert([$0.id, $0.issuer]).inserted }
    }

    /// Whether a study is this patient's. The less its issuer proves, the more else must agree.
    ///
    /// - Parameter issuer: of a study that states none.
    package func isNamed(in study: TextDataSet, issuer: String?) -> Bool {
        let issued = numbers.filter { $0.value == study[.patientID] }.map {
            $0.isIssued(by: study[.issuerOfPatientID] ?? issuer)
        }
        guard !issued.isEmpty || study[.patientID] == listed else { return false }
        return patients.contains { patient in
            let births = [Attributes.values(of: patient)[.birthDate], study[.birthDate]]
                .compactMap(IncomingInstance.date)
            guard Set(births).count < 2 else { return false }
            let hasBirth = births.count == 2
            let name = NameAgreement(study[.patientName], patient)
            if issued.contains(true) { return hasBirth || name == .full }
            if issued.contains(false) { return hasBirth && name == .full }
            return name >= (hasBirth ? .partial : .full)
        }
    }
}

import AccessAudit
import AccessPolicy
import Contracts
import FHIR
import FeatureKit
package import HTTPKit
import Identity
import LedgerCore
import NodeSupport
package import RecordStore

extension Handlers {
    /// Names Patients to somebody who reviews accesses, each with the path of their access log.
    /// This is audited. Only privacy officers see names; auditors see ids.
    package func tracedPatients(
        _ patients: [VersionRow], _ call: Call
    ) async throws -> [(name: String, path: String)] {
        let reader = try reader(call)
        var request = reader.request
        request.purpose = .hoperat
        var notes: Set<AccessNote> = []
        for row in patients {
            var note = try node.access.note(.listing, about: row)
            note.subject = try node.subject(ofPatient: row.fhirID)
            notes.insert(note)
        }
        try await node.access.log.keep(request, Array(notes))
        var named: [(name: String, path: String)] = []
        for row in patients {
            var name: String?
            if request.caller.holds(.privacyOfficer) {
                do {
                    let bytes = try await records.open(row, for: .oversight, isDecided: true)
                        .served()
                    name = try JSONDocument(parsing: bytes).root["name"]?.humanName
                } catch let error as NodeError where error.code == .gone {
                    name = nil
                } catch {
                    FailureLog.note("reading a patient's name", error)
                }
            }
            named.append((name ?? "Patient \(row.fhirID)", "/patients/\(row.fhirID)/access"))
        }
        return named
    }
}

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
        var request = try reader(call).request
        request.purpose = .hoperat
        let subjects = Set(try patients.map { try node.subject(ofPatient: $0.fhirID) })
        try await node.access.log.keep(
            request, subjects.sorted().map { AccessNote(.listing, of: $0, nil) })
        var named: [(name: String, path: String)] = []
        for row in patients {
            var name: String?
            if request.caller.holds(.privacyOfficer),
                let bytes = try? await records.open(row, isDecided: true).served()
            {
                name = try? JSONDocument(parsing: bytes).root["name"]?.humanName
            }
            named.append((name ?? "Patient \(row.fhirID)", "/patients/\(row.fhirID)/access"))
        }
        return named
    }
}

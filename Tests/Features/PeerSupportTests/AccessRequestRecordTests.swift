import AccessAudit
import AccessPolicy
import FeatureKit
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
@testable import Portal
import RecordStore
import Testing

/// An access request is a record at both members.
@Suite struct AccessRequestRecordTests {
    @Test func itIsDeliveredAnsweredLoggedAndErasedAtBoth() async throws {
        try await TestNetwork.with(["Clinic", "Hospital"]) { network in
            let (clinic, hospital) = (network[0], network[1])
            let (far, near) = (
                try await clinic.put("Patient", "far"), try await hospital.put("Patient", "near")
            )
            let (doctor, officer) = (
                try await hospital.enrol(.practitioner), try await clinic.enrol(.privacyOfficer)
            )
            try await network.agree()
            let request = try await hospital.node.recordsRequests.add(
                RecordsRequest(
                    id: doctor.id, requester: doctor.id, grantee: hospital.id,
                    custodian: clinic.id, patient: far), patient: near)
            try await officer.wait("/api/v1/inbox", for: "access-requested")
            try await officer.save(request.path + "/decline")
            try await doctor.wait("/api/v1/inbox", for: "access-declined")
            try await clinic.share(patient: "far", with: hospital)
            #expect(try await officer.get(request.path).shows("Granted"))
            try await doctor.wait("/api/v1/inbox", for: "access-granted")

            let kept = try #require(
                try hospital.node.records.index.privateRecords(following: [near]).first)
            let logged = try hospital.node.access.log.receipts(
                of: try required(kept.data.subject), newest: 10,
                where: { $0.records.contains(kept.row.record.bytes.field) })
            #expect(logged.receipts.map { Identifier($0.member) } == [clinic.id])

            try await clinic.erase(patient: "far")
            #expect(try await doctor.get(request.path).status == 404)
            for member in network.members {
                #expect(try member.node.records.index.privateRecords(following: [far]).isEmpty)
            }
        }
    }
}

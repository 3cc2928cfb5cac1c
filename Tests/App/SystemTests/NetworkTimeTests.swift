import Foundation
import Testing

/// Two members whose machines do not agree about the time.
@Suite("Clocks that differ", .serialized)
struct NetworkTimeTests {
    @Test func aBlockDatedOutsideTheBoundIsAppliedAndNotCosigned() async throws {
        let clock = try await SetClock()
        let network = try await Network.pair(clinicEnvironment: clock.environment)
        try await network.agree()
        let hospital = try await network.hospital.client()
        func write() async throws {
            let written = try await hospital.send(
                "POST", "/fhir/Patient", Data(Sample.patient(family: "Timed").utf8))
            #expect(written.status == 201, "\(written)")
        }

        // Half a minute is within the bound. Of two members that time counts by which both have
        // signed: the clinic's.
        try clock.set(30)
        try await write()
        let size = try await hospital.get("/api/v1/ledger/main/head").object["logSize"] as? Int
        try await Network.eventually("it is cosigned") {
            let head = try await hospital.get("/api/v1/ledger/main/head")
            let aheadMs =
                (head.object["cosignedMs"] as? Double ?? 0) - Date().timeIntervalSince1970 * 1_000
            let isFinal = head.object["finalSize"] as? Int ?? 0 >= size ?? .max
            return (isFinal && (15_000...45_000).contains(aheadMs), "\(head)")
        }

        // A minute and a half is not: by its clock the hospital's blocks are too old.
        try clock.set(90)
        try await Network.eventually("the clinic names such a block") {
            try await write()
            let health = try await HTTPClient(url: try network.second().url).get("/readyz").text
            return (health.contains("arrived backdated"), health)
        }
        let head = try await hospital.get("/api/v1/ledger/main/head").object
        #expect(head["finalSize"] as? Int ?? .max < head["logSize"] as? Int ?? 0, "\(head)")

        // The next block in time is cosigned, and covers those before.
        try clock.set(0)
        try await write()
        try await network.agree()
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }
}

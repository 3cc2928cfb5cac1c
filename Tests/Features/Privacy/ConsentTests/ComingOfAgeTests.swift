import CairnKit
import TestSupport
import Testing

@testable import NodeTestSupport

@Suite(.features) struct ComingOfAgeTests {
    /// Every guardianship says that it lasts until 2999.
    @Test func onlyAGuardianshipRecordedForAnAdultOpensAnAdultsChart() async throws {
        try await TestNetwork.with(["Clinic"]) { network in
            let clinic = network[0]
            let guardian = try await clinic.enrol(.guardian)
            let today = FHIRTime.date(Int64(network.nowMs))
            let adulthood = try #require(Int(today.prefix(4))) - 18
            let todayThen = try #require(
                FHIRTime.range(
                    "\(adulthood)\(today.dropFirst(4).replacing("02-29", with: "02-28"))"))
            var wards: [(id: String, daysToGo: Int64, isParent: Bool)] = []
            for await seeded in Soak.cases(usual: 16, long: 200, pinned: 1) {
                var random = seeded.random
                let daysToGo = [-4_000, -3, 5, 4_000 as Int64][seeded.number % 4]
                let code =
                    ["MTH", "FTH", "PRN", "GUARD", "GUARD", "HPOWATT"].randomElement(using: &random)
                    ?? ""
                let born = FHIRTime.date(todayThen.lowMs + Duration.days(daysToGo).signedMs)
                let id = "p\(seeded.number)"
                try await clinic.put("Patient", id, #","birthDate":"\#(born)""#)
                try await clinic.put(
                    "RelatedPerson", id,
                    guardian.identifier + #","patient":{"reference":"Patient/\#(id)"},"#
                        + #""period":{"end":"2999"},"relationship":[{"coding":[{"code":"\#(code)"}]}]"#
                )
                wards.append((id, daysToGo, code.count == 3))
            }
            for passed: Int64 in [0, 10] {
                try await network.pass(days: passed)
                for ward in wards {
                    let mayRead = ward.daysToGo > passed || ward.daysToGo < 0 && !ward.isParent
                    let status = try await guardian.get("/fhir/Patient/\(ward.id)").status
                    #expect((status == 200) == mayRead, "\(ward) after \(passed) days")
                }
            }
            let doctor = try await clinic.enrol(.practitioner)
            for born in ["", #","birthDate":"\#(today)""#] {
                let younger = #"{"resourceType":"Patient","id":"p0"\#(born)}"#
                #expect(try await doctor.put("/fhir/Patient/p0", json: younger).status == 403)
            }
        }
    }

    @Test func somebodyBornOnALeapDayComesOfAgeInMarch() throws {
        let born = try #require(FHIRTime.range("2008-02-29"))
        #expect(Guardianship.childhoodEndMs(bornMs: born.lowMs).map(FHIRTime.date) == "2026-02-28")
    }
}

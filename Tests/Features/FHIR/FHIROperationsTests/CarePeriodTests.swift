import FHIR
import Testing

@testable import FHIROperations

struct CarePeriodTests {
    private static let order = #""authoredOn":"2023","status":"#
    private static let onset = #""onsetDateTime":"2010""#

    private static func course(until end: String) -> String {
        #","dosageInstruction":[{"timing":{"repeat":{"boundsPeriod":{"end":"\#(end)"}}}}]"#
    }

    private static let cases: [(String, String, Bool)] = [
        ("MedicationRequest", order + #""active""#, true),
        ("MedicationRequest", order + #""on-hold""#, true),
        ("MedicationRequest", order + #""stopped""#, false),
        ("MedicationRequest", order + #""completed""# + course(until: "2024-02"), true),
        ("MedicationRequest", order + #""active""# + course(until: "2023-02"), false),
        ("MedicationRequest", #""authoredOn":"2025","status":"active""#, false),
        ("MedicationStatement", #""effectiveDateTime":"2020","status":"active""#, true),
        ("ServiceRequest", order + #""active""#, true),
        ("Goal", #""startDate":"2020","lifecycleStatus":"active""#, true),
        ("CarePlan", #""period":{"start":"2020","end":"2021"},"status":"active""#, false),
        ("Claim", #""created":"2020","status":"active""#, false),
        ("Condition", onset, true), ("AllergyIntolerance", onset, true),
        ("Condition", onset + #","abatementDateTime":"2023""#, false),
        ("Condition", onset + #","abatementDateTime":"2024-03""#, true),
        ("Condition", onset + #","clinicalStatus":{"coding":[{"code":"resolved"}]}"#, false),
        ("Encounter", #""period":{"start":"2020"}"#, true),
        ("Appointment", #""start":"2023-12-30T10:00:00Z","end":"2024-01-02T10:00:00Z""#, true),
        ("Observation", #""effectiveTiming":{"event":["2023","2024"]}"#, true),
        ("DocumentReference", #""date":"2026","context":{"period":{"start":"2024"}}"#, true),
    ]

    @Test func ongoingResourcesOverlapThePeriod() throws {
        let year = try #require(FHIRTime.range("2024"))
        let period = CarePeriod(fromMs: year.lowMs, toMs: year.highMs)
        for (type, members, expected) in Self.cases {
            let json = #"{"resourceType":"\#(type)",\#(members)}"#
            #expect(period.overlaps(try JSONDocument(parsing: json).root) == expected, "\(json)")
        }
    }
}

import Foundation
@testable import NodeTestSupport
import TestSupport

/// One of several patients with the same history, stored in different ways. Each fact has a marker
/// of its own, so that a list of many patients tells whose it shows.
struct Twin {
    /// How the history is stored.
    enum Change: Int, CaseIterable {
        case none
        /// Under two Patients, which are then merged. Her account may be on either.
        case merged
        /// In part at another member, which has her twice, merges the two and shares the survivor.
        case shared
        /// With void, refuted and negated records beside it.
        case voided
        /// With values in other units.
        case restated
        /// Below many newer records about something else.
        case buried
    }

    /// A record without its id and subject.
    struct Fact {
        let type: String
        /// Its elements, in which `NAME` stands for the marker.
        var elements: String
        /// Whether it may be another member's. Orders and visits show where they are carried out.
        var isPortable = true
    }

    let change: Change
    let account: TestPerson

    var id: String { "twin\(change.rawValue)" }
    var duplicate: String { id + "-again" }
    /// The other member's duplicate of `duplicate`.
    var third: String { id + "-once-more" }
    var visit: String { id + "-visit" }

    private static let markersMax = 100

    func marker(_ place: Int) -> Marker {
        Marker(number: change.rawValue * Self.markersMax + place, name: "", fate: .kept)
    }

    /// The places of this twin's facts that a text shows.
    func facts(in text: String) -> Set<Int> {
        Set(
            Marker.numbers(in: Array(text.utf8))
                .filter { $0 / Self.markersMax == change.rawValue }.map { $0 % Self.markersMax })
    }

    // MARK: The history

    private static let terms = "http://terminology.hl7.org/CodeSystem/"
    private static let laboratory = #""category":[{"coding":[{"code":"laboratory"}]}]"#
    private static let when = #""effectiveDateTime":"2024-03-01T10:00:00Z""#

    private static func concept(_ system: String, _ code: String) -> String {
        #"{"coding":[{"system":"\#(system)","code":"\#(code)"}],"text":"NAME"}"#
    }

    private static func status(_ name: String, _ system: String, _ code: String) -> String {
        #""\#(name)":{"coding":[{"system":"\#(terms + system)","code":"\#(code)"}]}"#
    }

    private static func problem(_ code: String, _ verification: String = "confirmed") -> Fact {
        let active = status("clinicalStatus", "condition-clinical", "active")
        return Fact(
            type: "Condition",
            elements: (verification == "entered-in-error" ? "" : active + ",")
                + status("verificationStatus", "condition-ver-status", verification)
                + #","code":\#(concept("http://hl7.org/fhir/sid/icd-10-cm", code))"#)
    }

    private static func allergy(_ verification: String) -> Fact {
        let active = status("clinicalStatus", "allergyintolerance-clinical", "active")
        return Fact(
            type: "AllergyIntolerance",
            elements: (verification == "entered-in-error" ? "" : active + ",")
                + status("verificationStatus", "allergyintolerance-verification", verification)
                + #","code":{"text":"NAME"}"#)
    }

    private static func order(_ status: String) -> Fact {
        Fact(
            type: "MedicationRequest",
            elements: #""status":"\#(status)","intent":"order","#
                + #""medicationCodeableConcept":{"text":"NAME"},"#
                + #""dispenseRequest":{"quantity":{"value":30}}"#, isPortable: false)
    }

    private static func medicine(_ status: String) -> Fact {
        Fact(
            type: "MedicationStatement",
            elements: #""status":"\#(status)","medicationCodeableConcept":{"text":"NAME"}"#)
    }

    private static func creatinine(_ status: String, _ value: Double, _ unit: String) -> Fact {
        Fact(
            type: "Observation",
            elements: #""status":"\#(status)",\#(laboratory),\#(when),"#
                + #""code":\#(concept("http://loinc.org", "2160-0")),"#
                + #""valueQuantity":{"value":\#(value),"unit":"\#(unit)","code":"\#(unit)","#
                + #""system":"http://unitsofmeasure.org"}"#)
    }

    private static func report(_ status: String) -> Fact {
        Fact(
            type: "DiagnosticReport",
            elements: #""status":"\#(status)","code":{"text":"NAME"},\#(when),"#
                + #""conclusionCode":[{"text":"Positive"}]"#)
    }

    /// What is true of every twin.
    var history: [Fact] {
        let result =
            change == .restated
            ? Self.creatinine("final", 88.4, "umol/L") : Self.creatinine("final", 1, "mg/dL")
        return [result, Self.report("final"), Self.allergy("confirmed"), Self.problem("E11.65")]
            + (1...8).map { Self.problem("M0\($0).9") }
            + [Self.order("active"), Self.order("unknown")]
            + (1...6).map { _ in Self.medicine("active") }
    }

    /// The places of the allergy and a problem, which the other member files under `third`.
    static let onThird: Set = [2, 4]

    /// What must never read as true.
    static let untrue = [
        problem("I10", "refuted"), problem("I10", "entered-in-error"),
        allergy("entered-in-error"), order("entered-in-error"), order("draft"),
        medicine("entered-in-error"), report("entered-in-error"),
        creatinine("entered-in-error", 9, "mg/dL"),
    ]

    static let prohibition = Fact(
        type: "MedicationRequest",
        elements: #""status":"active","intent":"order","doNotPerform":true,"#
            + #""medicationCodeableConcept":{"coding":[{"code":"11289"}],"text":"Warfarin"}"#)

    /// Enough of them to fill any page's list of newest records.
    static let unrelated = Fact(
        type: "Observation",
        elements: #""status":"final","category":[{"coding":[{"code":"activity"}]}],"#
            + #""code":{"text":"Steps"},"valueInteger":1,"effectiveDateTime":"2025-01-01""#)
}

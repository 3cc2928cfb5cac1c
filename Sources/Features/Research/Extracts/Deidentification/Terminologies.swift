import CairnKit

/// The codes that may leave a member. A local code, or text in the place of a code, may say
/// anything, so only public code systems pass, and only with codes of their own form.
enum Terminologies {
    private enum Form {
        /// So many digits, capitals and these marks, with at least one digit.
        case numbered(ClosedRange<Int>, capitalsMax: Int = 0, marks: String = "")
        /// At most so many capitals.
        case capitals(Int)
        /// One of these, with blanks between them.
        case words(String)

        func admits(_ code: String) -> Bool {
            let capitals = code.utf8.count { $0 &- 0x41 < 26 }
            switch self {
            case .numbered(let lengths, let capitalsMax, let marks):
                let digits = code.utf8.count { $0 &- 0x30 < 10 }
                return lengths.contains(code.utf8.count) && digits > 0 && capitals <= capitalsMax
                    && digits + capitals + code.utf8.count(where: marks.utf8.contains)
                        == code.utf8.count
            case .capitals(let most):
                return capitals == code.utf8.count && (1...most).contains(capitals)
            case .words(let words): return words.split(separator: " ").contains { $0 == code }
            }
        }
    }

    private static let hl7 = "http://terminology.hl7.org/CodeSystem/"
    private static let sid = "http://hl7.org/fhir/sid/"
    private static let icd = Form.numbered(3...8, capitalsMax: 5, marks: ".")

    private static let forms: [String: Form] = [
        "http://snomed.info/sct": .numbered(6...18),
        "http://loinc.org": .numbered(3...10, capitalsMax: 2, marks: "-"),
        "http://www.nlm.nih.gov/research/umls/rxnorm": .numbered(1...8),
        "http://www.whocc.no/atc": .numbered(3...7, capitalsMax: 3),
        "http://www.ama-assn.org/go/cpt": .numbered(5...5, capitalsMax: 1),
        "http://www.cms.gov/Medicare/Coding/ICD10": .numbered(7...7, capitalsMax: 6),
        "http://fhir.de/CodeSystem/bfarm/icd-10-gm": icd,
        "http://standardterms.edqm.eu": .numbered(8...8),
        "http://dicom.nema.org/resources/ontology/DCM": .capitals(3),
        "urn:iso:std:iso:11073:10101": .numbered(1...8),
        // The CDC's races and ethnicities.
        "urn:oid:2.16.840.1.113883.6.238": .numbered(6...6, marks: "-"),
        sid + "icd-10": icd, sid + "icd-10-cm": icd, sid + "icd-9-cm": icd,
        sid + "cvx": .numbered(1...3), sid + "ndc": .numbered(10...13, marks: "-"),
        hl7 + "v2-0074": .capitals(3), hl7 + "v3-MaritalStatus": .capitals(1),
        hl7 + "v3-ObservationInterpretation": .capitals(3),
        hl7 + "v3-NullFlavor": .words("UNK ASKU NASK NI NA OTH"),
        hl7 + "v3-ActCode": .words("AMB EMER FLD HH IMP ACUTE NONAC OBSENC PRENC SS VR"),
        hl7 + "condition-clinical": .words("active recurrence relapse inactive remission resolved"),
        hl7 + "condition-ver-status": .words(
            "unconfirmed provisional differential confirmed refuted entered-in-error"),
        hl7 + "condition-category": .words("problem-list-item encounter-diagnosis"),
        hl7 + "allergyintolerance-clinical": .words("active inactive resolved"),
        hl7 + "allergyintolerance-verification": .words(
            "unconfirmed confirmed refuted entered-in-error"),
        hl7 + "observation-category": .words(
            "social-history vital-signs imaging laboratory procedure survey exam therapy activity"),
        hl7 + "discharge-disposition": .words(
            "home alt-home other-hcf hosp long aadvice exp psy rehab snf oth"),
        hl7 + "data-absent-reason": .words(
            "unknown asked-unknown not-asked asked-declined masked not-applicable not-performed"),
    ]

    /// UCUM's annotations are free text, so only these stay.
    private static let annotations: Set<Substring> = [
        "#", "count", "score", "beats", "breaths", "cells", "1.73_m2", "INR", "tbl", "ratio",
    ]
    private static let unitBytesMax = 32

    static func admits(system: String, code: String) -> Bool { forms[system]?.admits(code) == true }

    /// A valid UCUM expression, without its other annotations.
    static func unit(_ text: String) -> String? {
        guard text.utf8.count <= unitBytesMax else { return nil }
        var unit = ""
        var rest = text[...]
        while let open = rest.firstIndex(of: "{"), let close = rest[open...].firstIndex(of: "}") {
            unit += rest[..<open]
            if annotations.contains(rest[open..<close].dropFirst()) {
                unit += rest[open...close]
            } else if unit.last.map("./(".contains) ?? true {
                unit += "1"
            }
            rest = rest[close...].dropFirst()
        }
        unit += rest
        // UCUM allows any number as a factor.
        let hasLongNumber = unit.utf8.split { $0 &- 0x30 >= 10 }.contains { $0.count > 4 }
        return !hasLongNumber && UCUM.canonical(ExactDecimal(1), unit: unit) != nil ? unit : nil
    }
}

package import CairnKit
import Terminology

/// What R4 requires of vital signs (https://hl7.org/fhir/R4/observation-vitalsigns.html).
package enum VitalSignProfiles {
    /// The LOINC code that each requires, then SNOMED CT's codes for the same measurement.
    private static let codes = [
        "vitalspanel": ["85353-1"], "resprate": ["9279-1", "86290005"],
        "heartrate": ["8867-4", "364075005"],
        "oxygensat": ["2708-6", "442476006"], "bodytemp": ["8310-5", "386725007", "276885007"],
        "bodyheight": ["8302-2", "50373000"], "headcircum": ["9843-4", "363812007"],
        "bodyweight": ["29463-7", "27113001"], "bmi": ["39156-5", "60621009"],
        "bp": ["85354-9", "75367002"],
    ]

    /// LOINC's codes for single pressures, pulse oximetry, measured weight and lying height.
    private static let related = ["8480-6", "8462-4", "8478-0", "59408-5", "3141-9", "8306-3"]

    /// Whether an Observation with this Coding belongs in the category `vital-signs`.
    package static func includes(_ coding: JSONView) -> Bool {
        name(for: coding) != nil
            || coding["system"]?.string == TermSystem.loinc.rawValue
                && related.contains(coding["code"]?.string ?? "")
    }

    /// That for an Observation with this Coding, if any.
    static func name(for coding: JSONView) -> String? {
        guard [.loinc, .snomed].contains(TermSystem(rawValue: coding["system"]?.string ?? "")),
            let code = coding["code"]?.string
        else { return nil }
        return codes.first { $0.value.contains(code) }?.key
    }
}

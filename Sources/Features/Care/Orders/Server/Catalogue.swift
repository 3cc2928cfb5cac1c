import LedgerCore

/// Who carries out an order within a member.
enum Department: String, Sendable, CaseIterable {
    case laboratory, radiology

    var title: String { self == .laboratory ? "Laboratory" : "Radiology" }
    /// The role that works its worklist.
    var role: Role { self == .laboratory ? .laboratoryTechnician : .radiographer }
    /// `ServiceRequest.category`, in SNOMED CT.
    var category: (code: String, display: String) {
        self == .laboratory ? ("108252007", "Laboratory procedure") : ("363679005", "Imaging")
    }
    /// `DiagnosticReport.category`, in HL7 table 0074.
    var section: String { self == .laboratory ? "LAB" : "RAD" }
    /// `Observation.category`.
    var observationCategory: String { self == .laboratory ? "laboratory" : "imaging" }
    /// The repeat interval of what is not in the catalogue.
    var repeatDays: Int { self == .laboratory ? 7 : 30 }
}

/// A test or an examination that the order form offers.
struct CatalogueEntry: Sendable {
    /// In LOINC.
    let code: String
    let name: String
    var department = Department.laboratory
    /// A result younger than this makes another order a repeat.
    let repeatDays: Int
    /// What the laboratory measures; none for imaging.
    var analytes: [Analyte] = []
}

/// The orderable tests, with common adult ranges in conventional units.
enum Catalogue {
    static let loinc = "http://loinc.org"
    static let snomed = "http://snomed.info/sct"

    static func entry(_ code: String) -> CatalogueEntry? { entries.first { $0.code == code } }

    /// The panels that include a test.
    static func panels(including code: String) -> [CatalogueEntry] {
        entries.filter { $0.code != code && $0.analytes.contains { $0.code == code } }
    }

    static let entries: [CatalogueEntry] = [
        .init(code: "24321-2", name: "Basic metabolic panel", repeatDays: 2, analytes: metabolic),
        .init(code: "58410-2", name: "Complete blood count", repeatDays: 2, analytes: bloodCount),
        .init(code: "24331-1", name: "Lipid panel", repeatDays: 90, analytes: lipids),
        single(Analyte("1988-5", "C-reactive protein", "mg/L", .init(nil, 5)), repeatDays: 1),
        single(creatinine, repeatDays: 1),
        single(
            Analyte("2276-4", "Ferritin", "ng/mL", .init(15, 150), male: .init(30, 400)),
            repeatDays: 30),
        single(Analyte("4548-4", "HbA1c", "%", .init(4, 5.6)), repeatDays: 90),
        single(
            Analyte("6301-6", "INR", "", ucum: "{INR}", .init(0.8, 1.2), critical: .init(nil, 5)),
            repeatDays: 1),
        single(potassium, repeatDays: 1),
        single(Analyte("3016-3", "TSH", "mIU/L", ucum: "m[IU]/L", .init(0.4, 4)), repeatDays: 42),
        .init(code: "30745-4", name: "Chest X-ray", department: .radiology, repeatDays: 14),
        .init(code: "24627-2", name: "CT of the chest", department: .radiology, repeatDays: 90),
        .init(code: "24725-4", name: "CT of the head", department: .radiology, repeatDays: 30),
        .init(code: "24590-2", name: "MRI of the brain", department: .radiology, repeatDays: 90),
        .init(
            code: "24558-9", name: "Ultrasound of the abdomen", department: .radiology,
            repeatDays: 30),
    ]

    private static func single(_ analyte: Analyte, repeatDays: Int) -> CatalogueEntry {
        CatalogueEntry(
            code: analyte.code, name: analyte.name, repeatDays: repeatDays, analytes: [analyte])
    }

    private static let potassium = Analyte(
        "2823-3", "Potassium", "mmol/L", .init(3.5, 5.1), critical: .init(2.8, 6.2))
    private static let creatinine = Analyte(
        "2160-0", "Creatinine", "mg/dL", .init(0.5, 1), male: .init(0.7, 1.2))

    private static let metabolic = [
        Analyte("2951-2", "Sodium", "mmol/L", .init(135, 145), critical: .init(120, 160)),
        potassium,
        Analyte("2075-0", "Chloride", "mmol/L", .init(98, 107)),
        Analyte("2028-9", "Bicarbonate", "mmol/L", .init(22, 29), critical: .init(10, 40)),
        Analyte("3094-0", "Urea nitrogen", "mg/dL", .init(7, 20)),
        creatinine,
        Analyte("2345-7", "Glucose", "mg/dL", .init(70, 99), critical: .init(50, 450)),
        Analyte("17861-6", "Calcium", "mg/dL", .init(8.6, 10.3), critical: .init(6.5, 13)),
    ]

    private static let bloodCount = [
        Analyte(
            "718-7", "Hemoglobin", "g/dL", .init(12, 15.5), male: .init(13.5, 17.5),
            critical: .init(7, 20)),
        Analyte("4544-3", "Hematocrit", "%", .init(36, 46), male: .init(40, 52)),
        Analyte("787-2", "Mean cell volume", "fL", .init(80, 98)),
        Analyte(
            "6690-2", "Leukocytes", "10³/µL", ucum: "10*3/uL", .init(4, 11),
            critical: .init(2, 30)),
        Analyte(
            "777-3", "Platelets", "10³/µL", ucum: "10*3/uL", .init(150, 400),
            critical: .init(20, 1_000)),
    ]

    private static let lipids = [
        Analyte("2093-3", "Total cholesterol", "mg/dL", .init(nil, 200)),
        Analyte("2085-9", "HDL cholesterol", "mg/dL", .init(50, nil), male: .init(40, nil)),
        Analyte("13457-7", "LDL cholesterol", "mg/dL", .init(nil, 130)),
        Analyte("2571-8", "Triglycerides", "mg/dL", .init(nil, 150)),
    ]
}

import FHIRPath

/// Converts measured values, also between mass and amount of substance, which UCUM alone cannot.
package enum Units {
    /// One substance under its LOINC codes, which differ by the kind of unit.
    private struct Analyte {
        let codes: [String]
        /// In grams per mole.
        let molarMass: Double

        init(_ codes: String, _ molarMass: Double) {
            self.codes = codes.split(separator: " ").map(String.init)
            self.molarMass = molarMass
        }
    }

    /// In serum or plasma unless it says otherwise. All are conventionally given in mg/dL.
    private static let analytes = [
        Analyte("2160-0 14682-9", 113.12),  // Creatinine
        Analyte("38483-4 59826-8", 113.12),  // Creatinine in blood
        Analyte("2345-7 14749-6", 180.16),  // Glucose
        Analyte("2339-0 15074-8", 180.16),  // Glucose in blood
        Analyte("2093-3 14647-2", 386.65),  // Cholesterol
        Analyte("2085-9 14646-4", 386.65),  // HDL cholesterol
        Analyte("2089-1 22748-8", 386.65),  // LDL cholesterol
        Analyte("13457-7 39469-2", 386.65),  // LDL cholesterol, calculated
        Analyte("2571-8 14927-8", 885.7),  // Triglycerides
        Analyte("3094-0 14937-7", 28.014),  // Urea nitrogen
        Analyte("1975-2 14631-6", 584.66),  // Bilirubin
        Analyte("17861-6 2000-8", 40.078),  // Calcium
        Analyte("3084-1 14933-6", 168.11),  // Urate
    ]

    /// Haemoglobin A1c by NGSP, in %, and by IFCC, in mmol/mol. The two are not proportional.
    private static let glycated = ["4548-4", "59261-8"]
    private static let ngspPerIFCC = 0.09148
    private static let ngspOffset = 2.152

    /// What senders write in place of UCUM's codes, in lower case.
    private static let spellings = [
        "kg": "kg", "g": "g", "cm": "cm", "lb": "[lb_av]", "lbs": "[lb_av]", "oz": "[oz_av]",
        "in": "[in_i]", "mmhg": "mm[Hg]", "°c": "Cel", "°f": "[degF]", "bpm": "/min",
    ]

    /// The LOINC codes of the same measurement, this one among them.
    package static func equivalents(of code: String) -> [String] {
        glycated.contains(code) ? glycated : analyte(code)?.codes ?? [code]
    }

    /// The unit in which a measurement is usually given; `nil` if none is known.
    package static func conventional(for code: String) -> String? {
        glycated.contains(code) ? "%" : analyte(code).map { _ in "mg/dL" }
    }

    /// `nil` if the units do not convert.
    ///
    /// - Parameter code: the LOINC code of what was measured.
    package static func convert(
        _ value: Double, from source: String, to target: String, of code: String? = nil
    ) -> Double? {
        let source = ucum(source)
        let target = ucum(target)
        if source == target { return value }
        if let code, glycated.contains(code) {
            if [source, target] == ["mmol/mol", "%"] { return value * ngspPerIFCC + ngspOffset }
            return [source, target] == ["%", "mmol/mol"] ? (value - ngspOffset) / ngspPerIFCC : nil
        }
        if let same = scaled(value, source, target) { return same }
        guard let mass = code.flatMap(analyte)?.molarMass else { return nil }
        return scaled(value, source, "mol/L").flatMap { scaled($0 * mass, "g/L", target) }
            ?? scaled(value, source, "g/L").flatMap { scaled($0 / mass, "mol/L", target) }
    }

    private static func analyte(_ code: String) -> Analyte? {
        analytes.first { $0.codes.contains(code) }
    }

    private static func ucum(_ unit: String) -> String {
        spellings[unit.lowercased()] ?? String(unit.map { "µμ".contains($0) ? "u" : $0 })
    }

    private static func scaled(_ value: Double, _ source: String, _ target: String) -> Double? {
        ExactDecimal("\(value)").flatMap { UCUM.convert($0, from: source, to: target) }
            .flatMap { Double($0.description) }
    }
}

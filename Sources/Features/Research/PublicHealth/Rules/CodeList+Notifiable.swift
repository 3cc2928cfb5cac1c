import CairnKit

/// Lists of notifiable conditions.
extension CodeList {
    /// One query of the index holds them all.
    static let codesMax = 2_000
    /// The list is kept in one `FeatureStore` file.
    private static let storedBytesMax = 250 * 1_024
    /// Of a ValueSet with its descriptions and designations.
    static let valueSetBytesMax = 2 << 20

    /// Diseases that most jurisdictions make notifiable. The LOINC codes are tests for them.
    static let standard = CodeList(included: standardCodes.flatMap { $0 })

    private static let standardCodes: [[Code]] = [
        .init("Cholera", snomed: "63650001", icd10: "A00"),
        .init("COVID-19", snomed: "840539006", icd10: "U07.1", loinc: "94500-6 94531-1"),
        .init("Diphtheria", snomed: "397428000", icd10: "A36"),
        .init("Hepatitis A", snomed: "40468003", icd10: "B15", loinc: "13950-1"),
        .init("Legionellosis", snomed: "26726000", icd10: "A48.1 A48.2"),
        .init("Malaria", snomed: "61462000", icd10: "B50 B51 B52 B53 B54"),
        .init("Measles", snomed: "14189004", icd10: "B05", loinc: "48508-6"),
        .init("Meningococcal disease", snomed: "23511006", icd10: "A39"),
        .init("Mpox", snomed: "359814004", icd10: "B04"),
        .init("Mumps", snomed: "36989005", icd10: "B26"),
        .init("Pertussis", snomed: "27836007", icd10: "A37", loinc: "43913-3"),
        .init("Poliomyelitis", snomed: "398102009", icd10: "A80"),
        .init("Rubella", snomed: "36653000", icd10: "B06"),
        .init("Salmonellosis", snomed: "302231008", icd10: "A02"),
        .init("Tuberculosis", snomed: "56717001 154283005", icd10: "A15 A16 A17 A18 A19"),
        .init("Typhoid or paratyphoid fever", snomed: "4834000", icd10: "A01"),
    ]

    /// Reads a FHIR ValueSet that lists its codes or has an expansion.
    ///
    /// - Throws: `NodeError`.
    init(valueSet bytes: [UInt8]) throws {
        guard bytes.count <= Self.valueSetBytesMax else {
            throw NodeError(.tooLarge, "the value set exceeds 2 MiB")
        }
        let root: JSONView
        do { root = try JSONDocument(input: bytes).root } catch {
            throw NodeError(.badRequest, "the value set cannot be read: \(error)")
        }
        guard root.resourceType == "ValueSet" else {
            throw NodeError(.unprocessable, "the notifiable conditions must be a FHIR ValueSet")
        }
        if let expansion = root["expansion"] {
            var open = expansion.items("contains")
            var count = 0
            while count < open.count {
                let entry = open[count]
                open += entry.items("contains")
                count += 1
                if entry["code"] != nil { included.append(try Self.code(entry, of: entry)) }
            }
            guard expansion["total"]?.scalarText.flatMap({ Int($0) }) ?? 0 <= count else {
                throw NodeError(
                    .unprocessable, "the value set's expansion is incomplete",
                    hint: "expand it without count and offset")
            }
        } else {
            included = try Self.codes(root["compose"]?.items("include") ?? [])
            excluded = try Self.codes(root["compose"]?.items("exclude") ?? [])
        }
        guard !included.isEmpty else {
            throw NodeError(.unprocessable, "the value set has no codes")
        }
        guard included.count + excluded.count <= Self.codesMax,
            try canonicalJSON(self).count <= Self.storedBytesMax
        else {
            throw NodeError(
                .tooLarge, "the value set exceeds \(Self.codesMax) codes, or 250 KiB of them",
                hint: "list ICD-10 categories without their subdivisions")
        }
    }

    private static func codes(_ parts: [JSONView]) throws -> [Code] {
        try parts.flatMap { part in
            guard part["concept"] != nil, part["filter"] == nil, part["valueSet"] == nil else {
                throw NodeError(
                    .unprocessable,
                    "the value set selects codes by a filter, a whole system or another value set",
                    hint: "list the codes, or use the result of ValueSet/$expand")
            }
            return try part.items("concept").map { try code($0, of: part) }
        }
    }

    private static func code(_ concept: JSONView, of part: JSONView) throws -> Code {
        guard let system = part["system"]?.string, let code = concept["code"]?.string,
            code.contains(where: { $0.isLetter || $0.isNumber }),
            code.first?.isWhitespace == false, code.last?.isWhitespace == false
        else {
            throw NodeError(
                .unprocessable,
                "each concept of the value set needs a system, and a code without blanks around it")
        }
        let entry = Code(system: system, code: code, display: concept["display"]?.string)
        guard !system.contains(where: \.isWhitespace),
            !entry.isICD10 || code.wholeMatch(of: /[A-Z][0-9][0-9A-Z](\.?[0-9A-Z]+)?/) != nil
        else {
            throw NodeError(
                .unprocessable, "the value set has a malformed code: \(system)|\(code)",
                hint: "write ICD-10 codes as B05 or U07.1, and systems without blanks")
        }
        return entry
    }

    /// The list as a FHIR ValueSet.
    var valueSet: JSONObject {
        func parts(_ codes: [Code]) -> [JSONObject] {
            Dictionary(grouping: codes, by: \.system).sorted { $0.key < $1.key }.map { part in
                let concepts = part.value.map {
                    JSONObject(["code": $0.code, "display": $0.display])
                }
                return JSONObject(["system": part.key, "concept": concepts])
            }
        }
        return JSONObject([
            "resourceType": "ValueSet", "title": "Notifiable conditions", "status": "active",
            "compose": JSONObject(["include": parts(included), "exclude": parts(excluded)]),
        ])
    }
}

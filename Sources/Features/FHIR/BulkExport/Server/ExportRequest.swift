import CairnKit

/// What a kick-off request asks for.
struct ExportRequest: Sendable, Codable {
    /// Resource types, sorted.
    private(set) var types = FHIRDefinitions.shared.resourceTypes
    private(set) var namesTypes = false
    /// `_since`, in ms since 1970.
    private(set) var sinceMs: Int64?
    /// Whether it is a patient or group export, not a system export.
    let isAboutPatients: Bool
    /// The FHIR ids of the patients; `nil` for all.
    private(set) var patients: Set<String>?
    /// What was ignored, for the export's error file.
    private(set) var warnings: [String] = []
    /// `_typeFilter`. A resource of a type that has any must match one.
    private(set) var filters: [TypeFilter] = []

    /// Types that patients' records refer to, and that are about no patient themselves.
    private static let supportingTypes: Set = [
        "Location", "Medication", "Organization", "Practitioner", "PractitionerRole",
    ]
    /// An unescaped `+` in a query is decoded as a space.
    private static let formats: Set = [
        "application/fhir+ndjson", "application/fhir ndjson", "application/ndjson", "ndjson",
    ]

    /// - Parameters:
    ///   - isLenient: whether what is not supported is a warning instead of an error.
    ///   - check: throws if a filter is no valid search.
    init(
        _ parameters: [(name: String, value: String)], isAboutPatients: Bool, isLenient: Bool,
        check: (TypeFilter) throws -> Void = { _ in }
    ) throws {
        self.isAboutPatients = isAboutPatients
        var named = Set<String>()
        var unsupported = Set<String>()
        for (name, value) in parameters where !value.isEmpty {
            switch name {
            case "_type":
                namesTypes = true
                for type in value.split(separator: ",").map({ String($0.filter { $0 != " " }) }) {
                    if FHIRDefinitions.shared.isResourceType(type) {
                        named.insert(type)
                    } else {
                        unsupported.insert(FHIRDefinitions.shared.unknownTypeMessage(type))
                    }
                }
            case "_typeFilter":
                for filter in TypeFilter.list(value) {
                    do {
                        try check(filter)
                        filters.append(filter)
                    } catch let error as NodeError where error.code == .badRequest {
                        unsupported.insert("invalid _typeFilter: \(error.message)")
                    }
                }
            case "_since": try setSince(value)
            case "_outputFormat":
                guard ExportRequest.formats.contains(value) else {
                    throw NodeError(
                        .badRequest, "unsupported _outputFormat",
                        hint: "expected application/fhir+ndjson")
                }
            case "patient": try addPatient(value)
            default:
                let isName = name.utf8.count <= 64 && name.utf8.allSatisfy { $0 > 0x20 }
                unsupported.insert("unsupported parameter" + (isName ? " \(name)" : ""))
            }
        }
        guard filters.count <= ExportLimits.filtersMax else {
            throw NodeError(
                .badRequest, "_typeFilter has more than \(ExportLimits.filtersMax) searches")
        }
        if !isLenient, let first = unsupported.min() {
            throw NodeError(
                .badRequest, first, hint: "remove it, or send Prefer: handling=lenient")
        }
        warnings = unsupported.sorted()
        if namesTypes { types = named.sorted() }
    }

    private mutating func setSince(_ value: String) throws {
        guard sinceMs == nil, let ms = Instant.parse(String(value.map { $0 == " " ? "+" : $0 }))
        else {
            throw NodeError(
                .badRequest, "_since is invalid or repeated",
                hint: "expected one instant, such as 2026-01-01T00:00:00Z")
        }
        sinceMs = ms
    }

    private mutating func addPatient(_ reference: String) throws {
        guard isAboutPatients, case .relative("Patient", let id, _) = ReferenceTarget(reference)
        else {
            throw NodeError(
                .badRequest, "invalid patient parameter",
                hint: "expected Patient/{id}, in a patient or group export")
        }
        if patients?.insert(id) == nil { patients = [id] }
    }

    /// Keeps to the types that an application's token may search.
    mutating func restrict(to scope: TokenScope) throws {
        let allowed = types.filter { scope.allows($0, .search, matches: { _ in true }) }
        let refused = namesTypes ? types.first { !allowed.contains($0) } : nil
        guard refused == nil, !allowed.isEmpty else {
            throw NodeError.insufficientScope(
                "the token's scopes do not allow exporting \(refused ?? "any type")",
                hint: "request a scope such as system/\(refused ?? "*").rs")
        }
        types = allowed
        for type in allowed.sorted() where !scope.allows(type, .search, matches: { _ in false }) {
            warnings.append("\(type) resources outside the token's scopes are withheld")
        }
    }

    /// Keeps to the patients who are members of a Group at a time.
    mutating func restrict(toGroup group: JSONView, nowMs: Int64) throws {
        guard group["actual"]?.bool != false else {
            throw NodeError(
                .unprocessable, "this Group is defined by characteristics",
                hint: "export a Group that lists its members and has actual set to true")
        }
        var members = Set<String>()
        var skipped = 0
        for member in group.items("member") {
            guard member["inactive"]?.bool != true, member.period("period")?.contains(nowMs) ?? true
            else { continue }
            if let id = member.reference("entity")?.id(ofType: "Patient") {
                members.insert(id)
            } else {
                skipped += 1
            }
        }
        guard patients?.isSubset(of: members) ?? true else {
            throw NodeError(
                .unprocessable, "a patient parameter names no current member of this Group")
        }
        if patients == nil, skipped > 0 {
            warnings.append(
                "group members omitted because they are not Patient/{id} references: \(skipped)")
        }
        patients = patients ?? members
    }

    /// Whether all records of a type are wanted, whoever they are about.
    func isWhole(_ type: String) -> Bool {
        namesTypes && ExportRequest.supportingTypes.contains(type)
    }
}

/// What a column of a register can hold.
package enum RegisterField: String, CaseIterable, Sendable {
    case identifier, name, family, given, sex, phone, email, address, city, state, country
    case birthDate = "birth-date"
    case deathDate = "death-date"
    case postalCode = "postal-code"
    case date, time, code, test, value, unit, note, status, order, issued, restricted
    case flag, critical, range
    case codeSystem = "code-system"

    /// Headers that need no mapping, folded, the surest first. Its own name always counts.
    fileprivate var headers: String {
        switch self {
        case .identifier:
            "mrn medicalrecordnumber patientid patientidentifier patientnumber patientno "
                + "hospitalnumber pid patientennummer patientennr patnr patid ptid "
                + "medicalrecordno medrecno mrnumber mrno hospitalno chartnumber chartno nhsnumber "
                + "nhsno uhid patient id"
        case .name: "patientname fullname"
        case .family:
            "familyname lastname surname last nachname familienname nom apellido apellidos lname"
        case .given: "givenname givennames firstname forename forenames first vorname prénom fname"
        case .sex: "gender geschlecht sexe sexo"
        case .phone: "telephone phonenumber tel mobile telefon"
        case .email: "emailaddress mail"
        case .address: "street streetaddress adresse straße strasse"
        case .city: "town village ort"
        case .state: "province region"
        case .country: "land"
        case .birthDate:
            "dateofbirth dob born birthday geburtsdatum gebdatum datedenaissance fechadenacimiento"
        case .deathDate: "dateofdeath died sterbedatum"
        case .postalCode: "postcode zip zipcode plz"
        case .date:
            "datetime observationdate effectivedate effectivedatetime effective collected "
                + "collectiondate testdate visitdate measuredat timestamp datum "
                + Self.collection("datetime dateandtime date dttm dt on at")
                + " datecollected datetimecollected dateofcollection datedrawn drawn "
                + "observationdatetime entnahmedatum abnahmedatum"
        case .time: "uhrzeit timecollected entnahmezeit " + Self.collection("time")
        case .code: "loinc loinccode testcode observationcode loincnum analytecode componentcode"
        case .test:
            "testname analyte observation measurement parameter display description "
                + "component componentname analytename resultname assay investigation analyt"
        case .value: "result resultvalue wert messwert ergebnis results numericresult"
        case .unit: "units uom einheit unitofmeasure unitsofmeasure"
        case .note: "notes comment comments remark remarks bemerkung"
        case .status: "resultstatus observationstatus teststatus reportstatus befundstatus"
        case .order:
            "specimenid sampleid accession accessionnumber orderid ordernumber orderno "
                + "accessionno specimennumber specimenno samplenumber sampleno auftragsnummer"
        case .issued:
            "reported reportedat updated updatedat lastupdated modified "
                + "resultdatetime resultdate resulted resulteddate reportdatetime reportdate "
                + "reporteddate datereported verifieddate befunddatum"
        case .restricted: "confidential confidentiality vertraulich"
        case .codeSystem: "codingsystem"
        case .flag: "flags abnormalflag abnormalflags abnflag abnormal hlflag interpretation"
        case .critical: "criticalflag iscritical panic panicflag"
        case .range:
            "referencerange refrange referenceinterval refinterval normalrange referenzbereich "
                + "normbereich"
        }
    }

    private static func collection(_ endings: String) -> String {
        "collection collected collect coll specimen specimencollection sample draw"
            .split(separator: " ").flatMap { start in
                endings.split(separator: " ").map { start + $0 }
            }.joined(separator: " ")
    }

    /// Words that laboratory systems put before the headers of some fields.
    private var prefixes: [String] {
        switch self {
        case .test: ["test", "lab"]
        case .value, .unit, .note, .flag, .range:
            ["result", "test", "lab", "observation", "obs"]
        case .date, .time, .status, .order, .issued, .restricted, .code, .codeSystem, .critical: []
        default: ["patient", "patients", "pat", "pt"]
        }
    }

    /// The field of a folded header. Of several columns, that with the lowest rank is read.
    static func named(_ header: String) -> (field: RegisterField, rank: Int)? {
        let vague = ["patient", "id"].contains(header) ? 2 * byHeader.count : 0
        return (byHeader[header] ?? byPrefixedHeader[header]).map { ($0.field, $0.rank + vague) }
    }

    /// Whether a folded header is one slip of the keyboard away from one of this field's.
    func isMistyped(as header: String) -> Bool {
        header.count > 3
            && [Self.byHeader, Self.byPrefixedHeader].joined().contains { known, claim in
                guard claim.field == self, known.count > 3 else { return false }
                let same = zip(known, header).prefix { $0 == $1 }.count
                let one = known.dropFirst(same)
                let other = header.dropFirst(same)
                return one.dropFirst() == other || one == other.dropFirst()
                    || same > 0 && one.dropFirst() == other.dropFirst()
                    || String(one.prefix(2).reversed()) + one.dropFirst(2) == other
            }
    }

    private static let byPrefixedHeader = Dictionary(
        byHeader.flatMap { header, claim in
            claim.field.prefixes.map {
                ($0 + header, (field: claim.field, rank: claim.rank + byHeader.count))
            }
        }
    ) { first, _ in first }

    private static let byHeader: [String: (field: RegisterField, rank: Int)] = Dictionary(
        allCases.flatMap { field in
            "\(SheetText.folded(field.rawValue)) \(field.headers)".split(separator: " ")
                .enumerated()
                .map { (String($1), (field, $0)) }
        }
    ) { first, _ in first }
}

/// What a column of measurements, or a test's name, stands for.
package struct Measure: Sendable, Equatable {
    package let loinc: String
    package let name: String
    package var unit: String?
    package var isVitalSign = false

    private static let known: [(headers: String, Measure)] = [
        ("weight bodyweight gewicht", vital("29463-7", "Body weight")),
        ("height bodyheight größe", vital("8302-2", "Body height")),
        ("bmi bodymassindex", vital("39156-5", "Body mass index", "kg/m2")),
        ("systolic systolicbp sbp", vital("8480-6", "Systolic blood pressure", "mmHg")),
        ("diastolic diastolicbp dbp", vital("8462-4", "Diastolic blood pressure", "mmHg")),
        ("pulse heartrate puls", vital("8867-4", "Heart rate", "/min")),
        ("respiratoryrate", vital("9279-1", "Respiratory rate", "/min")),
        ("temperature temp bodytemperature", vital("8310-5", "Body temperature")),
        ("spo2 oxygensaturation", vital("2708-6", "Oxygen saturation", "%")),
    ]
    private static let byHeader = Dictionary(
        known.flatMap { headers, measure in
            (headers.split(separator: " ").map(String.init) + [SheetText.folded(measure.name)])
                .map { ($0, measure) }
        }
    ) { first, _ in first }

    private static func vital(_ loinc: String, _ name: String, _ unit: String? = nil) -> Measure {
        Measure(loinc: loinc, name: name, unit: unit, isVitalSign: true)
    }

    static func named(_ name: String) -> Measure? { byHeader[SheetText.folded(name)] }
    static func coded(_ loinc: String) -> Measure? { known.first { $0.1.loinc == loinc }?.1 }

    /// Whether a code has LOINC's form and check digit (mod 10).
    package static func isLOINC(_ code: String) -> Bool {
        let parts = code.utf8.split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false)
        guard parts.count == 2, (1...7).contains(parts[0].count), parts[1].count == 1,
            parts.joined().allSatisfy(\.isDigit)
        else { return false }
        let weighted = Array(parts.joined()).reversed().enumerated().map { place, byte in
            Int(byte - 0x30) * (place % 2 + 1)
        }
        return weighted.reduce(0) { $0 + $1 / 10 + $1 % 10 } % 10 == 0
    }
}

/// The meaning of each column, from the header and the user's mapping.
struct Columns: Sendable {
    let headers: [String]
    /// What the mapping says about each column.
    let targets: [String?]
    private(set) var fields: [RegisterField: Int] = [:]
    private(set) var measures: [(column: Int, measure: Measure)] = []
    /// Columns that nothing reads, and that the mapping does not mention.
    private(set) var unread: [Int] = []
    /// Two columns that are equally likely to be one field.
    private(set) var clash: RegisterError?

    /// Words that follow a measure's name in a header without brackets.
    private static let units = ["kg", "g", "lb", "lbs", "cm", "m", "in", "mmhg", "bpm", "c", "f"]

    /// - Parameter mapping: by folded header, or by position as `#3`.
    init(_ cells: [String], _ mapping: [String: String]) throws(RegisterError) {
        headers = Array(cells.reversed().drop(while: \.isEmpty).reversed())
        targets = zip(1..., headers).map { mapping["#\($0)"] ?? mapping[SheetText.folded($1)] }
        var claims: [RegisterField: [(rank: Int, column: Int)]] = [:]
        for (column, header) in headers.enumerated() {
            let (name, unit) = Self.split(header)
            if let target = targets[column] {
                if let field = RegisterField(rawValue: target.lowercased()) {
                    claims[field, default: []].append((-1, column))
                } else if target != "ignore" {
                    measures.append((column, try Self.measure(target, name, unit)))
                }
            } else if let (field, rank) = RegisterField.named(SheetText.folded(name)) {
                claims[field, default: []].append((rank, column))
            } else if var measure = Measure.named(name) {
                measure.unit = unit ?? measure.unit
                measures.append((column, measure))
            }
        }
        for field in RegisterField.allCases {
            guard let sorted = claims[field]?.sorted(by: <) else { continue }
            fields[field] = sorted[0].column
            guard sorted.count > 1, sorted[0].rank == sorted[1].rank else { continue }
            clash = RegisterError(
                "columns \(sorted[0].column + 1) and \(sorted[1].column + 1) both hold "
                    + field.rawValue,
                hint: "skip one, as in --column '#\(sorted[1].column + 1)=ignore'")
        }
        settle()
    }

    /// Drops what is too vague in this table, and lists what is not read.
    private mutating func settle() {
        if fields[.date] == nil, let time = fields.removeValue(forKey: .time) {
            fields[.date] = time
        }
        // In a list of results, "id" may as well number the rows.
        if let column = fields[.identifier], SheetText.folded(headers[column]) == "id",
            !isMapped[column], hasResults || fields[.birthDate] == nil
        {
            fields[.identifier] = nil
        }
        if !hasResults {
            [.code, .codeSystem, .test, .value, .unit, .range].forEach { fields[$0] = nil }
        }
        if !hasObservations {
            [.date, .time, .note, .status, .order, .issued, .restricted, .flag, .critical].forEach {
                fields[$0] = nil
            }
        }
        let read = Set(fields.values).union(measures.map(\.column))
        unread = headers.indices.filter { !read.contains($0) && !isMapped[$0] }.filter {
            !headers[$0].isEmpty
        }
    }

    /// A header without its unit, and the unit: "Weight (kg)", "weight_kg".
    static func split(_ header: String) -> (name: String, unit: String?) {
        if let open = header.firstIndex(where: { "([".contains($0) }), open > header.startIndex {
            let unit = header[open...].dropFirst().prefix { !")]".contains($0) }
            return (String(header[..<open].reversed().drop { $0 == " " }.reversed()), String(unit))
        }
        let words = header.split { " _-,".contains($0) }
        guard words.count > 1, let last = words.last, units.contains(SheetText.folded(last))
        else { return (header, nil) }
        let name = words.dropLast().joined(separator: " ")
        return Measure.named(name) == nil ? (header, nil) : (name, String(last))
    }

    /// `loinc:CODE` or `loinc:CODE:UNIT`.
    private static func measure(_ target: String, _ name: String, _ unit: String?)
        throws(RegisterError) -> Measure
    {
        let parts = target.split(separator: ":", maxSplits: 2).map(String.init)
        guard parts.count > 1, parts[0] == "loinc", Measure.isLOINC(parts[1]) else {
            throw RegisterError(
                "\"\(target)\" is neither a field nor a valid LOINC code",
                hint: "use loinc:CODE, loinc:CODE:UNIT, ignore, or one of "
                    + RegisterField.allCases.map(\.rawValue).joined(separator: ", "))
        }
        var measure = Measure.coded(parts[1]) ?? Measure(loinc: parts[1], name: name)
        measure.unit = parts.dropFirst(2).first ?? unit ?? measure.unit
        return measure
    }

    func has(_ any: RegisterField...) -> Bool { any.contains { fields[$0] != nil } }

    var isMapped: [Bool] { targets.map { $0 != nil } }
    var hasName: Bool { has(.name, .family) }
    var namesPatient: Bool { has(.identifier) || hasName && has(.birthDate) }
    /// Whether each row is one result.
    var hasResults: Bool { has(.value) && has(.code, .test) }
    var hasObservations: Bool { hasResults || !measures.isEmpty }
    var listsPatients: Bool { hasName && has(.birthDate, .sex) }
    var count: Int { fields.count + measures.count }
    var lastRead: Int {
        let optional: [RegisterField] = [
            .status, .order, .issued, .restricted, .flag, .critical, .range,
        ]
        return (fields.filter { !optional.contains($0.key) }.values + measures.map(\.column)).max()
            ?? 0
    }
}

import CFHIRTables
import FHIR

/// The R4 types with their hierarchy and invariants, read from model.txt at first use.
///
/// Fields are separated by tabs. `= name base kind` opens a type, after its base. Its lines are
/// elements, `name type…`, and invariants, `! key severity element expression description`.
struct TypeModel: Sendable {
    static let shared = TypeModel()

    private(set) var types: [FHIRType] = []
    /// Every invariant once.
    private(set) var invariants: [Invariant] = []
    private var numbers: [String: Int] = [:]

    subscript(name: String) -> FHIRType? { numbers[name].map { types[$0] } }

    private init() {
        var blocks: [[[String]]] = []
        for fields in cairn_fhir_model().rows(separator: "\t") {
            if fields[0] == "=" {
                numbers[fields[1]] = blocks.count
                blocks.append([])
            }
            blocks[blocks.count - 1].append(fields)
        }
        for block in blocks { add(header: block[0], lines: block.dropFirst()) }
    }

    private mutating func add(header: [String], lines: ArraySlice<[String]>) {
        let rules = lines.filter { $0[0] == "!" }.map {
            Invariant(
                key: $0[1], severity: $0[2] == "error" ? .error : .warning,
                element: $0[3] == "-" ? nil : $0[3], expression: $0[4], human: $0[5])
        }
        let elements = lines.filter { $0[0] != "!" }.map { fields in
            let allowed = fields.dropFirst().compactMap { name in
                numbers[name].map { (name: name, number: $0) }
            }
            return FHIRElement(fields[0], types: allowed, rules: rules)
        }
        let type = FHIRType(
            name: header[1], kind: FHIRType.Kind(rawValue: header[3]) ?? .complex,
            base: self[header[2]], elements: elements, rules: rules)
        invariants += rules
        types.append(type)
    }
}

extension cairn_table {
    /// The fields of each line of a generated table.
    func rows(separator: Unicode.Scalar) -> [[String]] {
        UnsafeBufferPointer(start: bytes, count: count).split(separator: UInt8(ascii: "\n")).map {
            $0.split(separator: UInt8(ascii: separator)).map { String(utf8: $0) }
        }
    }
}

extension String {
    init(utf8 bytes: some Collection<UInt8>) { self.init(decoding: bytes, as: UTF8.self) }
}

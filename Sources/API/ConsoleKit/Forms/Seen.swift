import LedgerCore
import NodeSupport
import RecordStore

/// What the user of a form has seen. Every form and post button carries it in a hidden field.
///
/// It is not signed: altering it only changes which questions its own user is asked.
struct Seen: Sendable {
    static let fieldName = "form-seen"

    /// The index's height before the page read anything, so the page had every version up to it.
    private var height: UInt64 = 0
    /// The time of the same moment. It places only writes in the outbox, which have no height.
    private var timeMs: UInt64 = 0
    /// Digests of later versions, which the user has saved or was shown as a difference.
    private var versions = Set<UInt64>()
    /// Digests of the fields' initial values, by digests of their names.
    private var initials: [UInt32: UInt32] = [:]

    /// Nothing.
    init() {}

    /// All that is stored now.
    init(_ records: Records) throws {
        timeMs = records.writeTimeMs
        height = try records.index.appliedHeight ?? 0
    }

    // MARK: The token

    /// Reads a `token`.
    init(token: String) throws {
        let bytes = Base64.decodeURL(token) ?? []
        let words = stride(from: 0, to: bytes.count, by: 8).map { Self.word(bytes[$0...]) }
        guard bytes.count.isMultiple(of: 8), words.count >= 3, words[2] <= UInt64(words.count - 3)
        else {
            throw NodeError(.badRequest, "\(Self.fieldName) is not valid", hint: "reload the page")
        }
        height = words[0]
        timeMs = words[1]
        versions = Set(words.dropFirst(3).prefix(Int(words[2])))
        for word in words.dropFirst(3 + Int(words[2])) {
            initials[UInt32(word >> 32)] = UInt32(truncatingIfNeeded: word)
        }
    }

    /// In words of 64 bits: the height, the time, the number of versions, these, and the fields.
    var token: String {
        var words = [height, timeMs, UInt64(versions.count)]
        words += versions.sorted()
        words += initials.map { (UInt64($0.key) << 32) | UInt64($0.value) }.sorted()
        var bytes = [UInt8]()
        for word in words { withUnsafeBytes(of: word.bigEndian) { bytes += $0 } }
        return Base64.encodeURL(bytes)
    }

    private static func word(_ bytes: ArraySlice<UInt8>) -> UInt64 {
        bytes.prefix(8).reduce(UInt64(0)) { ($0 << 8) | UInt64($1) }
    }

    private static func digest(_ text: String) -> UInt64 {
        word(Digest.sha256(Array(text.utf8)).bytes[...])
    }

    private static func digest(of row: VersionRow) -> UInt64 {
        digest("\(row.record)/\(row.version)")
    }

    private static func shortDigest(_ text: String) -> UInt32 {
        UInt32(truncatingIfNeeded: digest(FormValues.trimmed(text)))
    }

    // MARK: Records

    func includes(_ row: VersionRow, at place: Records.Place) -> Bool {
        place.height <= height || versions.contains(Self.digest(of: row))
            || (place.isPending && row.lastUpdatedMs <= Int64(clamping: timeMs))
    }

    mutating func add(versions rows: [VersionRow]) {
        for row in rows { versions.insert(Self.digest(of: row)) }
    }

    // MARK: Fields

    /// A review passes on what was typed in hidden fields of the same names. That is not what the
    /// visible ones began with.
    private static func key(of field: Field) -> UInt32 {
        shortDigest(field.isVisible ? field.name : "hidden " + field.name)
    }

    mutating func add(fields: [Field]) {
        for field in fields {
            initials[Self.key(of: field)] = Self.shortDigest(field.initial)
        }
    }

    mutating func removeFields() { initials = [:] }

    /// Whether the form had this field.
    func includes(_ field: Field) -> Bool { initials[Self.key(of: field)] != nil }

    /// Whether a field would now begin with another value than it did.
    func isOutdated(_ field: Field) -> Bool {
        includes(field) && initials[Self.key(of: field)] != Self.shortDigest(field.initial)
    }

    /// Whether the user left a field as it began.
    func isUntouched(_ field: Field, in typed: FormValues) -> Bool {
        guard let initial = initials[Self.key(of: field)] else {
            return typed[field.name] == nil
        }
        return initial == Self.shortDigest(typed.list(field.name).joined(separator: "\n"))
    }

    /// What the user typed into fields that the form no longer has.
    func typing(in typed: FormValues, outside fields: [Field]) -> [String] {
        let gone = Set(typed.values.keys).subtracting(fields.map(\.name)).sorted()
        return gone.flatMap { name -> [String] in
            let field = Field(name, name)
            return includes(field) && !isUntouched(field, in: typed) ? typed.list(name) : []
        }
    }

    /// What was typed, with the present values of the fields that the user left alone.
    func merging(_ typed: FormValues, into present: FormValues, of fields: [Field]) -> FormValues {
        let visible = fields.filter(\.isVisible)
        var values = typed.values
        for field in fields {
            // A hidden code belongs to the name that was typed for it.
            let owner =
                field.isVisible
                ? nil : visible.first(where: { field.name.hasPrefix($0.name + ".") })
            guard isUntouched(owner ?? field, in: typed) else { continue }
            values[field.name] = present.values[field.name]
        }
        return FormValues(values)
    }
}

extension Field {
    var isVisible: Bool {
        if case .hidden = kind { false } else { true }
    }
}

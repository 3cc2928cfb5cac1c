import LedgerCore
import Foundation

/// What happens in the story, in this order. Records move before Ada objects, because nobody may
/// correct them afterwards, and the failover comes while there is something to lose.
enum Step: Comparable, CaseIterable {
    case baseline, label, move, objection, failover, erasure, restore
}

/// A word that stands in one piece of Ada's data, and who may see it.
struct Marker: Hashable, CustomStringConvertible {
    /// What happens to the data before the objection.
    enum Fate: CaseIterable {
        case kept, labelled, moved
    }

    let number: Int
    /// For messages.
    let name: String
    let fate: Fate

    static let prefix = "zqmarker"
    private static let digits = 3

    /// Short enough for an EDF label, and unchanged by escaping and by the search index.
    var description: String { Self.prefix + String("000\(number)".suffix(Self.digits)) }

    /// The numbers of the markers in some bytes, as text or in base64.
    static func numbers(in bytes: [UInt8]) -> Set<Int> {
        let size = prefix.utf8.count + digits
        // Codes are shown in capitals.
        var texts = [prefix, prefix.uppercased()].flatMap { places(of: Array($0.utf8), in: bytes) }
            .map { bytes[$0...].prefix(size) }
        // A group of base64 begins at one of the marker's first three letters.
        for skipped in 0..<3 {
            let needle = Data(prefix.utf8.dropFirst(skipped).prefix(6)).base64EncodedData()
            for place in places(of: Array(needle), in: bytes) {
                let groups = bytes[place...].prefix((size - skipped + 2) / 3 * 4)
                let decoded = Data(base64Encoded: Data(groups)) ?? Data()
                texts.append((Array(prefix.utf8.prefix(skipped)) + decoded).prefix(size))
            }
        }
        return Set(
            texts.compactMap { Int(String(decoding: $0.suffix(digits), as: UTF8.self)) })
    }

    static func places(of needle: [UInt8], in bytes: [UInt8]) -> [Int] {
        bytes.withUnsafeBytes { buffer in
            guard let base = buffer.baseAddress else { return [] }
            var places = [Int]()
            var next = 0
            while let hit = findBytes(base + next, buffer.count - next, needle, needle.count) {
                places.append(hit - base)
                next = hit - base + 1
            }
            return places
        }
    }
}

/// The C library's search, which Glibc's module does not export. Tests are not optimised, and
/// these search some hundred megabytes.
@_silgen_name("memmem")
private func findBytes(
    _ haystack: UnsafeRawPointer, _ count: Int, _ needle: UnsafeRawPointer, _ needleCount: Int
) -> UnsafeRawPointer?

/// What Cairn promises about the data with one marker.
struct Promise {
    let marker: Marker
    /// The record that is labelled or moved, and that an audit event of a read names.
    let record: String
    /// Who may see it at first.
    let readers: Set<Reader>
    /// Those of them who have it by an order, a legal duty or her own act, which no label or
    /// objection ends.
    var exempt: Set<Reader> = []
    /// Where it must be seen for as long as that reader may see it.
    var shown: [(to: Reader, at: String)] = []
    /// Who sees it in the list of releases, to decide on a request for its record.
    var approver: Reader?
    /// Other records that have it, and that an audit event may name instead.
    var alsoIn: [String] = []
    /// The member that keeps it, and her access log for it.
    var custodian = Place.hospital
    /// If it lawfully outlasts her erasure: the words by which the outcome names it.
    var remainsAs: String?
    /// False if it is filed under nobody. A read then has an audit event, but in no patient's log.
    var isFiled = true

    func isBens(after step: Step) -> Bool { marker.fate == .moved && step >= .move }

    /// Who may see it after a step.
    func readers(after step: Step) -> Set<Reader> {
        if isBens(after: step) { return readers.subtracting(.hers) + [.ben] }
        if step >= .erasure {
            return remainsAs == nil ? [] : readers.filter { $0.place == custodian }
        }
        return readers.filter { reader in
            if (exempt + .hers).contains(reader) { return true }
            if step >= .objection { return false }
            return marker.fate != .labelled || step < .label
                || reader.place == .hospital && reader.role != .registrationClerk
        }
    }
}

import CairnKit

/// Picks the most recent records of each code. Records that share a coding, directly or through
/// others, have the same code, as do a test's LOINC codes for mass and for moles. Those without any
/// coding are grouped by their text.
struct LatestByCode {
    private struct Item {
        let row: VersionRow
        let timeMs: Int64?
    }

    private var items: [Item] = []
    /// A union-find forest over `items`, whose roots are the first items of their groups.
    private var parents: [Int] = []
    private var firstByCode: [[String?]: Int] = [:]

    /// - Parameter subject: records are grouped only with those of the same one.
    mutating func add(_ record: Record, subject: String?) {
        let index = items.count
        items.append(Item(row: record.row, timeMs: record.resource.clinicalDate?.timeMs))
        parents.append(index)
        let codings = record.resource.codings("code").filter { $0.code != nil }
        let codes: [[String?]] =
            codings.isEmpty
            ? [[record.resource["code"]?["text"]?.string]]
            : codings.map { coding in
                let isLOINC = coding.system == "http://loinc.org"
                return [
                    coding.system, coding.code.map { isLOINC ? Units.equivalents(of: $0)[0] : $0 },
                ]
            }
        for code in codes {
            let key = [record.row.type, subject] + code
            let first = root(firstByCode[key, default: index])
            let own = root(index)
            firstByCode[key] = first
            parents[max(first, own)] = min(first, own)
        }
    }

    /// Group by group, newest first and undated last. Records as recent as the last one are kept
    /// too, as R4 requires of `$lastn`.
    mutating func latest(_ count: Int) -> [VersionRow] {
        var groups: [Int: [Item]] = [:]
        for index in items.indices {
            let group = root(index)
            groups[group, default: []].append(items[index])
        }
        return groups.sorted { $0.key < $1.key }.flatMap { _, group -> [VersionRow] in
            let sorted = group.reversed().sorted { $0.timeMs ?? .min > $1.timeMs ?? .min }
            let lastMs = sorted.prefix(count).last?.timeMs
            let ties = sorted.dropFirst(count).prefix { lastMs != nil && $0.timeMs == lastMs }
            return sorted.prefix(count + ties.count).map(\.row)
        }
    }

    private mutating func root(_ index: Int) -> Int {
        var index = index
        while parents[index] != index {
            parents[index] = parents[parents[index]]
            index = parents[index]
        }
        return index
    }
}

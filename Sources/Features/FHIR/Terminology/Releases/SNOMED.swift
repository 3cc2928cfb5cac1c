import CairnKit

/// Reads the concepts, descriptions and is-a relationships of SNOMED CT in RF2. An edition may be
/// in several packages, such as the International Edition and a national extension.
struct SNOMED {
    static let fullySpecifiedName = 900_000_000_000_003_001
    private static let isA = 116_680_003
    /// By semantic tag.
    private static let kinds: [Substring: [TermKind]] = [
        "disorder": [.diagnosis], "finding": [.diagnosis], "situation": [.diagnosis],
        "event": [.diagnosis], "substance": [.allergen], "clinical drug": [.medicine],
        "real clinical drug": [.medicine], "medicinal product": [.medicine],
    ]

    private let files: [ReleaseFile]
    private var newest = 0

    private init(_ files: [ReleaseFile]) { self.files = files }

    /// `nil` if none of the files is RF2.
    static func read(_ files: [ReleaseFile]) throws -> TermRelease? {
        guard let first = files.first(where: { $0.name.hasPrefix("sct2_") }) else { return nil }
        var reader = SNOMED(files)
        for name in ["Concept", "Description"] where reader.tables(name).isEmpty {
            throw CommandFailure.usage(
                "there is no sct2_\(name) snapshot or full file with \(first.path)",
                hint: "give the release's zip file or folder; a delta is not enough")
        }
        return try reader.release()
    }

    private func tables(_ component: String) -> [ReleaseFile] {
        let all = files.filter { $0.name.hasPrefix("sct2_\(component.lowercased())_") }
        let snapshots = all.filter { $0.name.contains("snapshot") }
        return snapshots.isEmpty ? all.filter { $0.name.contains("full") } : snapshots
    }

    /// The latest version of each component for which `value` gives one, in order of id.
    /// It gets the cells of `id`, `effectiveTime`, `active` and `columns`.
    private mutating func latest<Value>(
        _ component: String, columns: [String], _ value: ([ReleaseFile.Bytes]) throws -> Value?
    ) throws -> [(isActive: Bool, value: Value)] {
        var found: [Int: (time: Int, isActive: Bool, value: Value)] = [:]
        for file in tables(component) {
            // A release may be later than its last change.
            let date = file.name.firstMatch(of: /_([0-9]{8})\.txt$/).flatMap { Int($0.1) }
            newest = max(newest, date ?? 0)
            try file.rf2Rows(["id", "effectiveTime", "active"] + columns) { row in
                guard let value = try value(row) else { return }
                let id = try row[0].number()
                let time = try row[1].effectiveTime()
                newest = max(newest, time ?? 0)
                guard time ?? .max >= found[id]?.time ?? 0 else { return }
                found[id] = (time ?? .max, try row[2].isActive(), value)
            }
        }
        return found.keys.sorted().compactMap { found[$0].map { ($0.isActive, $0.value) } }
    }

    /// The descriptions that a language reference set prefers. A national set ranks highest.
    private func preferred() throws -> [Int: Int] {
        let british = "900000000000508004"
        let american = "900000000000509007"
        let preferred = 900_000_000_000_548_007
        let all = files.filter {
            $0.name.hasPrefix("der2_crefset_language") && !$0.name.contains("delta")
        }
        let snapshots = all.filter { $0.name.contains("snapshot") }
        var newest: [SIMD2<Int>: (time: Int, isPreferred: Bool)] = [:]
        let columns = [
            "effectiveTime", "active", "refsetId", "referencedComponentId", "acceptabilityId",
        ]
        for file in snapshots.isEmpty ? all : snapshots {
            try file.rf2Rows(columns) { row in
                let key = SIMD2(
                    try row[3].number(),
                    row[2].equals(british) ? 0 : row[2].equals(american) ? 1 : 2)
                let time = try row[0].effectiveTime() ?? .max
                let isPreferred = try row[1].isActive() && row[4].identifies(preferred)
                if time > newest[key]?.time ?? 0 || time == newest[key]?.time && isPreferred {
                    newest[key] = (time, isPreferred)
                }
            }
        }
        return Dictionary(
            newest.filter(\.value.isPreferred).keys.map { ($0.x, $0.y) }, uniquingKeysWith: max)
    }

    private mutating func release() throws -> TermRelease {
        var entries: [Int: TermEntry] = [:]
        for (isActive, id) in try latest("Concept", columns: [], { try $0[0].number() }) {
            entries[id] = TermEntry(code: "\(id)", isActive: isActive, names: [])
        }
        let descriptions = try latest("Description", columns: ["conceptId", "typeId", "term"]) {
            try (
                $0[3].number(), $0[4].identifies(Self.fullySpecifiedName), $0[5].term(),
                $0[0].number()
            )
        }
        for case (true, let (id, isFull, term, _)) in descriptions where !term.isEmpty {
            if isFull, term.hasSuffix(")"), let open = term.lastIndex(of: "(") {
                entries[id]?.names.insert(String(term[..<open]).trimmed, at: 0)
                entries[id]?.fullNames.append(term)
                if let kinds = Self.kinds[term[open...].dropFirst().dropLast()] {
                    entries[id]?.kinds = kinds
                }
            } else {
                entries[id]?.names.append(term)
            }
        }
        let ranks = try preferred()
        let terms = descriptions.filter { $0.isActive && !$0.value.1 && ranks[$0.value.3] != nil }
            .map(\.value)
        for (id, _, term, _) in terms.sorted(by: { ranks[$0.3] ?? 0 < ranks[$1.3] ?? 0 })
        where !term.isEmpty {
            entries[id]?.names.removeAll { $0 == term }
            entries[id]?.names.insert(term, at: 0)
        }
        let edges = try latest("Relationship", columns: ["typeId", "sourceId", "destinationId"]) {
            try $0[3].identifies(Self.isA) ? ($0[4].number(), $0[5].number()) : nil
        }
        for case (true, let (child, parent)) in edges {
            entries[child]?.parents.append("\(parent)")
        }
        var release = TermRelease(.snomed, version: "\(newest)")
        for id in entries.keys.sorted() {
            guard var entry = entries[id] else { continue }
            guard !entry.names.isEmpty || !entry.isActive else {
                throw tables("Description")[0].failure("the concept \(id) has no description")
            }
            if entry.names.isEmpty { entry.names = [entry.code] }
            release.add(entry)
        }
        if edges.isEmpty {
            release.warning = "there are no is-a relationships, so no concept has subtypes"
        } else if edges.contains(where: { $0.isActive && entries[$0.value.1] == nil }) {
            release.warning = "parent concepts are missing; import an extension with its edition"
        }
        return release
    }
}

package import CairnKit

extension SummaryExtract {
    /// The titles of all sections that a summary can have, in order.
    package static var sectionTitles: [String] { SummarySection.all.map(\.title) }

    private struct MergedSection {
        let first: JSONView
        var entries: [JSONView] = []
        var rows: [[String]] = []
    }

    /// Marks in each of one person's extracts the medicines that another reports as stopped.
    package static func markingStops(in extracts: [SummaryExtract]) throws -> [SummaryExtract] {
        let stopped = Set(
            try extracts.flatMap { try $0.resources().values.flatMap(\.stoppedMedicines) })
        return extracts.map { extract in
            var marked = extract
            for (place, entry) in extract.entries.enumerated()
            where stopped.contains(entry.sharedReference) {
                marked.entries[place].isReportedStopped = true
            }
            return marked
        }
    }

    /// One document from several members' extracts about one person, with the first one's Patient.
    ///
    /// - Parameter gaps: sentences on what is missing, for every narrative.
    package static func document(
        of parts: [(source: String, extract: SummaryExtract)], gaps: [String], cultures: Cultures
    ) throws -> [UInt8] {
        var (head, subject): (JSONView?, String?)
        var merged = [String: MergedSection]()
        var entries = [JSONView]()
        let urls = Dictionary(try parts.flatMap { try $0.extract.urls() }) { first, _ in first }
        for (source, extract) in parts {
            let bundle = try extract.bundle(about: subject, urls)
            let all = bundle.items("entry")
            let composition = all.first?["resource"]
            // The Composition and the Patient come first.
            entries += all.dropFirst(head == nil ? 1 : 2)
            if head == nil {
                head = bundle
                subject = composition?.reference("subject")?.literal
            }
            for (section, table) in zip(
                composition?.items("section") ?? [], try extract.tables(cultures))
            {
                var sum = merged[table.title] ?? MergedSection(first: section)
                // An empty section's entry only says that there is no information.
                if !table.rows.isEmpty { sum.entries += section.items("entry") }
                sum.rows += table.rows.map { Array($0.cells.dropLast()) + [source] }
                merged[table.title] = sum
            }
        }
        guard let head, let first = head.items("entry").first, let composition = first["resource"]
        else { return [] }
        var links = composition.items("author")
        let sections = sectionTitles.compactMap { merged[$0] }.map { sum -> JSONObject in
            let listed = sum.rows.isEmpty ? sum.first.items("entry") : sum.entries
            links += listed
            let text =
                sum.rows.isEmpty
                ? SummaryNarrative.paragraph((["Unavailable."] + gaps).joined(separator: " "))
                : SummaryNarrative.table(sum.rows, hasSources: true, notes: gaps)
            return sum.first.setting(["entry": listed, "text": text])
        }
        let linked = Set(links.compactMap { $0["reference"]?.string })
        var seen: Set<String> = []
        let kept = entries.filter {
            let url = $0["fullUrl"]?.string ?? ""
            return url.hasPrefix("urn:") ? linked.contains(url) : seen.insert(url).inserted
        }
        let remarks = ["Generated from stored records, not reviewed by a clinician."] + gaps
        let whole = composition.setting([
            "section": sections, "text": SummaryNarrative.paragraph(remarks.joined(separator: " ")),
        ])
        return head.setting([
            "identifier": JSONObject.identifier("urn:ietf:rfc:3986", RandomUUID.urn()),
            "entry": [first.setting(["resource": whole])] + kept.map { JSONObject(copying: $0) },
        ]).bytes
    }

    /// The `fullUrl` of each entry but the Patient, by its `sharedReference`.
    private func urls() throws -> [(String, String)] {
        let stored = try JSONDocument(input: Array(json.utf8)).root.items("entry").dropFirst()
        return zip(entries, stored).dropFirst().compactMap { entry, item in
            item["fullUrl"]?.string.map { (entry.sharedReference, $0) }
        }
    }

    /// The Bundle, with the references to its Patient leading to `subject` instead, and those to
    /// other members' records to their entries.
    private func bundle(about subject: String?, _ urls: [String: String]) throws -> JSONView {
        let bytes = Array(json.utf8)
        let root = try JSONDocument(input: bytes).root
        guard let own = entries.first?.reference else { return root }
        let edits = root.items("entry").compactMap { $0["resource"] }
            .flatMap { ReferenceFinder.references(in: $0) }
            .filter { $0.kind == .reference }
            .compactMap { found -> Edit? in
                let target = ("/" + found.text).hasSuffix("/" + own) ? subject : urls[found.text]
                return target.map {
                    Edit(
                        offset: found.range.lowerBound, deleted: found.range.count,
                        inserted: found.replacement($0))
                }
            }
        return try JSONDocument(
            parsing: Edits.apply(edits.sorted { $0.offset < $1.offset }, to: bytes)
        ).root
    }
}

package import CairnKit
import ImagingParser

/// What another archive lacks of a study: new and replaced files, and a note on rejected ones.
/// Creating this value checks no access rights; `instances` does.
package struct StudyChange: Sendable {
    /// Whether an instance of a modality is for that archive, by the source of its Provenance.
    package typealias Rule = (_ modality: String, _ source: String) -> Bool

    private let found: FoundRecord
    private let study: Study
    private var added: [Study.Instance] = []
    private var rejected: [Study.Instance] = []
    /// The study's attributes before its last instance was rejected.
    private var attributes = Attributes()

    /// PS3.16 CID 7010. Each archive has its own retention period, so that reason is not passed on.
    private static let titles = [
        "113001": "Rejected for Quality Reasons", "113037": "Rejected for Patient Safety Reasons",
        "113038": "Incorrect Modality Worklist Entry",
    ]

    /// - Parameter version: the last that the archive has whole, or 0.
    package init(_ found: FoundRecord, since version: UInt32, _ records: Records, rule: Rule)
        async throws
    {
        func earlier(_ version: UInt32) async throws -> Study? {
            guard let row = try records.index.version(record: found.row.record, version),
                !row.deleted
            else { return nil }
            let study = try Study(await records.open(row, for: .delivery))
            return study.isServed ? study : nil
        }
        self.found = found
        study = try Study(await records.open(found.row, for: .delivery))
        let base = try await earlier(version)
        let had = Set(base?.instances.map(\.file.digest) ?? [])
        let gone = study.rejected
        let isGrowing = try gone.digests.isEmpty && !records.moves.wasMoved(found)
        let sources = try await Self.sources(
            of: found.row, sinceMs: isGrowing ? base?.row.lastUpdatedMs : nil, records)
        func chosen(_ study: Study) -> [Study.Instance] {
            study.series.flatMap { series in
                series.instances.filter {
                    // A file that was rewritten in a move counts as from the study's first sender.
                    rule(
                        series.json["modality"]?["code"]?.string ?? "",
                        sources.byFile[$0.file.content] ?? sources.first ?? "")
                }
            }
        }
        if study.isServed { added = chosen(study).filter { !had.contains($0.file.digest) } }
        guard reason != nil, gone.digests != base?.rejected.digests else { return }
        var seen = Set<String>()
        for number in stride(from: version, to: found.row.version, by: 1) {
            guard let old = try await earlier(number) else { continue }
            attributes = old.attributes
            rejected += chosen(old).filter {
                gone.contains(uid: $0.uid) && seen.insert($0.uid).inserted
            }
        }
        if study.isServed { attributes = study.attributes }
    }

    /// Whether there is nothing to send.
    package var isEmpty: Bool { added.isEmpty && rejected.isEmpty }

    /// The SOP class and stored transfer syntax of each instance.
    package var kinds: [(sopClass: String, syntax: String)] {
        added.map { ($0.sopClass, $0.file.syntax.uid) }
            + rejected.prefix(1).map { _ in
                (RejectionNote.sopClass, TransferSyntax.explicitLittleEndian.uid)
            }
    }

    /// What is to be sent, audited, each with the digest of its file.
    ///
    /// - Parameter sent: the digests of those that an earlier attempt delivered.
    package func instances(_ reader: RecordReader, without sent: Set<String>) async throws -> [(
        String, ImageArchive.Instance
    )] {
        guard try reader.authorize(.opening, found) else {
            throw NodeError(.forbidden, "the study may not be exported")
        }
        let due = added.filter { !sent.contains($0.file.digest) }
        let files = try await ImageArchive(reader).instances(due.map { ($0.sopClass, study, $0) })
        let notes = rejected.isEmpty ? [] : [note].filter { !sent.contains($0.uid) }
        return notes.map { ($0.uid, $0) } + zip(due.map(\.file.digest), files)
    }

    private static func sources(of study: VersionRow, sinceMs: Int64?, _ records: Records)
        async throws -> (byFile: [String: String], first: String?)
    {
        let target = IndexClause.reference(
            parameter: "target", anyOf: [ReferenceMatch(type: study.type, id: study.fhirID)])
        let rows = try records.index.rows(
            IndexQuery(type: "Provenance", clauses: [target], limit: .max), in: .whole
        ).map(\.row)
        var byFile = [String: String]()
        var first = String?.none
        for row in rows where first == nil || row.lastUpdatedMs >= sinceMs ?? .min {
            for entity in try await records.open(row, for: .rule).parsed().items("entity") {
                guard let what = entity.reference("what"), let file = what.literal,
                    let source = what.display
                else { continue }
                byFile[file] = source
                first = first ?? source
            }
        }
        return (byFile, first)
    }

    /// The code of the newest rejection.
    private var reason: String? {
        study.json.items("note").compactMap { RejectionNote.code(in: $0["text"]?.string ?? "") }
            .last
            .flatMap { Self.titles[$0] == nil ? nil : $0 }
    }

    /// A rejection note (IHE IOCM). The one that arrived may name other studies too.
    private var note: ImageArchive.Instance {
        let digest = RejectedInstances.digest("\(found.row.locator) \(rejected.map(\.uid))")
        let uid = "2.25.\(UInt128(digest, radix: 16) ?? 0)"
        let time = Instant.format(found.row.lastUpdatedMs).filter(\.isNumber)
        var note = TextDataSet([
            (.sopClass, .ui, RejectionNote.sopClass), (.sopInstance, .ui, uid),
            (.modality, .cs, "KO"),
            (.series, .ui, uid + ".1"), (.seriesNumber, .is, "999"), (.instanceNumber, .is, "1"),
            (0x0008_0023, .da, String(time.prefix(8))),
            (0x0008_0033, .tm, String(time.dropFirst(8).prefix(6))),
            (0x0008_0070, .lo, nil), (.performedSteps, .sq, nil), (0x0040_a040, .cs, "CONTAINER"),
            (0x0040_a050, .cs, "SEPARATE"),
        ])
        note.attributes.merge(TextDataSet(json: attributes.byTag).attributes) { own, _ in own }
        note[items: 0x0040_a043] = [
            TextDataSet([
                (0x0008_0100, .sh, reason), (0x0008_0102, .sh, "DCM"),
                (0x0008_0104, .lo, Self.titles[reason ?? ""]),
            ])
        ]
        func naming(_ instances: [Study.Instance], _ item: TextDataSet) -> TextDataSet {
            var item = item
            item[items: .referencedInstances] = instances.map {
                TextDataSet([
                    (.referencedClass, .ui, $0.sopClass), (.referencedInstance, .ui, $0.uid),
                ])
            }
            return item
        }
        var evidence = TextDataSet([(.study, .ui, attributes[.study])])
        evidence[items: 0x0008_1115] = Dictionary(grouping: rejected, by: \.series).sorted {
            $0.key < $1.key
        }
        .map { naming($1, TextDataSet([(.series, .ui, $0)])) }
        note[items: 0x0040_a375] = [evidence]
        note[items: 0x0040_a730] = rejected.map {
            naming(
                [$0], TextDataSet([(0x0040_a010, .cs, "CONTAINS"), (0x0040_a040, .cs, "IMAGE")]))
        }
        return ImageArchive.Instance(
            sopClass: RejectionNote.sopClass, uid: uid, syntax: .explicitLittleEndian,
            file: LargeFile(note.file))
    }
}

import FoundationEssentials
import LedgerCore

extension HL7Message {
    /// How the warning starts for a message that has no mapping.
    package static let documentOnly = "Stored only as a document"
    /// How the warning starts for clinical segments that no rule has read.
    package static let unmappedSegments = "Not mapped"

    private static let mappedTypes = MessageMapper.orderTypes.union([
        "ADT", "ORU", "OUL", "MDM", "SIU", "VXU", "RAS", "RDS", "DFT",
    ])

    /// Whether it becomes more than a document. REF^I15 only asks about a referral.
    package var isMapped: Bool { Self.mappedTypes.contains(type) && event != "I15" }
}

/// What has no mapping stays readable as a document, and the sender is told.
extension MessageMapper {
    /// Segments about the patient's health or care. OBX is mapped, except in DFT.
    private static let clinicalNames: Set = [
        "ACC", "BPO", "BPX", "BTX", "CON", "DB1", "DEV", "DG1", "FT1", "GOL", "IAR", "NTE", "OBR",
        "ODS",
        "ODT", "PCR", "PDA", "PEO", "PTH", "RF1", "RMI", "RXA", "RXD", "RXE", "RXG", "RXO", "RXV",
        "SPM", "VAR",
    ]

    mutating func keepAsDocument() throws(HL7Error) {
        try add(MappingTables.unmapped, wholeScope)
        evaluator.warnFirst(
            "\(HL7Message.documentOnly): this \(message.type) message has no mapping, and changed "
                + "no other record")
    }

    mutating func keepUnmappedSegments() throws(HL7Error) {
        // These only repeat the order that a document, a dose or an encoded order is for.
        let repeated = [
            ["DFT", "MDM"].contains(message.type) ? "OBR" : "", message["RXE"] == nil ? "" : "RXO",
        ]
        let segments = message.segments.filter { segment in
            (Self.clinicalNames.contains(segment.name)
                || segment.name == "OBX" && message.type == "DFT")
                && !evaluator.used.contains(segment.offset)
                && !repeated.contains(segment.name) && !segment.isDeleted
                && segment.fields.indices.dropFirst(segment.name == "NTE" ? 3 : 2).contains {
                    !segment[$0].text.isEmpty
                }
        }
        guard !segments.isEmpty else { return }
        let names = Set(segments.map(\.name)).sorted().joined(separator: ", ")
        let text = segments.flatMap { $0.fields.joined(separator: [$0.encoding.field]) + [0x0A] }
        var scope = wholeScope
        scope.links["Records"] = drafts.indices.map { .draft($0) }
        var draft = try evaluator.draft("Segments", scope)
        draft.key = "\(draft.key ?? "")/\(Digest.sha256(text))"
        draft.elements["description"] = .string("HL7 v2 segments that were not mapped: \(names)")
        let attachment = FHIRValue(texts: [
            "contentType": "text/plain; charset=utf-8", "data": Data(text).base64EncodedString(),
        ])
        draft.elements["content"] = .list([.object(["attachment": attachment])])
        try add(draft)
        evaluator.warnFirst(
            "\(HL7Message.unmappedSegments): \(names). These segments are stored as a document")
    }

    /// With the segments of all orders and results.
    var wholeScope: MappingScope {
        scope.with(message.segments.filter { $0.name != "MSH" && $0.name != "ARV" })
    }
}

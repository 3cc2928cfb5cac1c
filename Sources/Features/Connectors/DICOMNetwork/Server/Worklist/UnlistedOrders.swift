import CairnKit
import Imaging
import Orders

/// Reports the open imaging orders that a scanner's query for its modality never finds.
final class UnlistedOrders: HealthSource {
    private let logger: Logger
    private let known = Mutex(Set<Identifier>())

    private static let pause = Duration.seconds(5)

    init(logger: Logger) { self.logger = logger }

    var healthWarnings: [String] {
        known.withLock(\.isEmpty)
            ? [] : ["an imaging order is on no scanner's worklist: see a radiographer's home page"]
    }

    /// Those that a reader may see. Whoever shows one MUST `note` the read.
    static func find(_ reader: RecordReader) async throws -> [(
        found: FoundRecord, title: String, reason: String
    )] {
        var all: [(found: FoundRecord, title: String, reason: String)] = []
        let named = IndexClause.text(parameter: "code:text", anyOf: ModalityNames.words)
        for marks in [nil, named] {
            _ = try await reader.orders.forEachImagingOrder(unassigned: marks) {
                found, stored, name in
                let item = WorklistItem(order: try ImagingOrder(stored), listedName: name)
                let reason: String? =
                    if marks != nil {
                        item.namedModalities.isEmpty ? nil : "It has no imaging category (OBR-24)."
                    } else if item.order.json.reference("subject")?.id(ofType: "Patient") == nil {
                        "It names no registered patient."
                    } else {
                        item.isRoutable
                            ? nil : "It names no modality (OBR-24, IPC-5 or orderDetail)."
                    }
                if let reason { all.append((found, item.title ?? "Unnamed order", reason)) }
            }
        }
        return all
    }

    /// Looks again, as the scanners' users, whenever an order or a report has changed.
    func watch(_ settings: DICOMSettings, _ node: CairnNode) async {
        let scanners = settings.peers.values.filter {
            $0.user != nil && $0.services.contains(.worklist)
        }
        guard !scanners.isEmpty, await node.role?.waitUntilPrimary() ?? true else { return }
        var seen: [VersionRow] = []
        repeat {
            let start = ContinuousClock.now
            do {
                let newest = try ["ServiceRequest", "DiagnosticReport"].flatMap {
                    try node.records.index.rows(
                        IndexQuery(type: $0, clauses: [], sort: .lastUpdatedDescending, limit: 1),
                        in: .whole)
                }.map(\.row)
                if newest != seen || !healthWarnings.isEmpty {
                    seen = newest
                    try await look(
                        as: Dictionary(grouping: scanners, by: \.user).map { $1[0] }, node)
                }
            } catch { FailureLog.note("checking the modality worklist", error) }
            // A long list must not keep a core busy.
            try? await Task.sleep(for: max(Self.pause, (.now - start) * 50))
        } while !Task.isCancelled
    }

    private func look(as peers: [DICOMSettings.Peer], _ node: CairnNode) async throws {
        var reasons: [Identifier: String] = [:]
        for peer in peers {
            for one in try await Self.find(node.reader(for: peer, at: "DICOM")) {
                reasons[one.found.row.record] = one.reason
            }
        }
        let before = known.withLock { exchange(&$0, with: Set(reasons.keys)) }
        for (record, reason) in reasons where !before.contains(record) {
            logger.warning(
                "an imaging order is on no scanner's worklist",
                metadata: ["record": "\(record)", "why": "\(reason)"])
        }
    }
}

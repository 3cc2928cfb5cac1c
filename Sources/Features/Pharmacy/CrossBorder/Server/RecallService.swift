import Bridges
import BridgesContract
import CairnKit
import CrossBorderContract
import Prescriptions
import SupplyChainContract

extension Notice.Kind {
    /// For the pharmacist abroad: the id of the dispense.
    static let visitorsPackRecalled = Notice.Kind(
        "visitor-dispense-recalled",
        headline: "A pack that your pharmacy dispensed to a visitor has been recalled"
    ) { "a pack dispensed to a visitor was recalled: cairn cross-border show \($0)" }

    /// For the doctors in the issuing network: the id of the MedicationRequest.
    static let recalledAbroad = Notice.Kind(
        "dispense-recalled-abroad",
        headline: "A pack that a patient received abroad has been recalled"
    ) { "a pack dispensed abroad was recalled; contact the patient: /prescriptions/\($0)" }
}

/// Passes the recall of a visitor's pack on to the issuer, which alone knows the patient.
struct RecallService: PrimaryWorker, BlockObserver {
    private let access: AccessControl
    private let requests: FillLedger
    /// Dispenses whose issuers are to be told; the `nil` job scans for them.
    private let queue: RetryQueue<Identifier?>

    init(_ context: NodeContext) {
        access = context.access
        requests = FillLedger(records: context.records, side: .request)
        queue = RetryQueue("recalls-abroad", context.services)
    }

    var stage: BlockStage { .workers }

    func note(_ blocks: [ExecutedBlock]) {
        let recalls = blocks.contains { block in
            block.accepts(anyOf: [.packs])
                && block.writes.contains { $0.key.starts(with: StateKey.recallPrefix) }
        }
        if recalls { queue.add(nil) }
    }

    /// The worker stores no progress, since an issuer ignores a recall that it already has.
    func run(_ environment: WorkerEnvironment) async {
        await queue.run(startingWith: [nil]) { job in
            guard let id = job else {
                for request in try requests.all() where try recall(of: request.fill) != nil {
                    queue.add(request.id)
                }
                return
            }
            guard let fill = try requests.fill(id), let issuer = Identifier(fill.partner),
                let lot = try recall(of: fill)?.lot
            else { return }
            let _: Bool = try await access.services[BridgeCalls.self]
                .ask(issuer, in: fill.otherNetwork, RecallCall.name, RecallCall(id: id, lot: lot))
        }
    }

    private func recall(of fill: WireForeignFill) throws -> (lot: Identifier, atMs: UInt64)? {
        try requests.recall(of: fill).flatMap {
            $0.atMs + ForeignRecall.shownMs >= access.clock() ? $0 : nil
        }
    }
}

extension RecallService: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        guard try !access.state.overlay.bridges().isEmpty else { return [] }
        var notices: [Notice] = []
        let caller = reader.request.caller
        for (id, fill) in caller.holds(.pharmacist) ? try requests.all() : [] {
            guard let atMs = try recall(of: fill)?.atMs else { continue }
            notices.append(Notice(kind: .visitorsPackRecalled, atMs: atMs, about: "\(id)"))
        }
        guard caller.holds(.practitioner) else { return notices }
        for row in try ForeignRecall.current([CopyMark.absent], reader, nowMs: nowMs).map(\.row) {
            let sources = try await access.records.open(row, for: .rule).parsed()
                .references("authorizingPrescription")
            guard let id = sources.first?.id(ofType: "MedicationRequest") else { continue }
            let atMs = UInt64(clamping: row.lastUpdatedMs)
            notices.append(Notice(kind: .recalledAbroad, atMs: atMs, about: id))
        }
        return notices
    }

    func address(of notice: Notice) -> String? {
        switch notice.kind {
        case .visitorsPackRecalled: "/cross-border/\(notice.about)"
        case .recalledAbroad: "/prescriptions/\(notice.about)#dispenses"
        default: nil
        }
    }
}

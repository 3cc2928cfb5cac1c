import CairnKit
import Sharing

/// Shares each `StopReport` of this member with the doctors of the member that keeps its medicine.
struct StopReportSender: PrimaryWorker {
    private let issuer: Issuer
    private let failures: RetryQueue<String>

    /// However many blocks there are, they cost one query in this time.
    private static let pause = Duration.seconds(1)
    /// An objection may end without a block.
    private static let idleMs = 600_000

    init(_ issuer: Issuer, _ services: FeatureServices) {
        self.issuer = issuer
        failures = RetryQueue("stop-reports", services)
    }

    func run(_ environment: WorkerEnvironment) async {
        let heads = issuer.records.committer.engine.heads
        var sent = Set<VersionRow>()
        var backOff: Duration?
        while !Task.isCancelled {
            let seen = heads.height
            do { try await Task.sleep(for: backOff ?? Self.pause) } catch { return }
            guard environment.servesRecords() else { continue }
            backOff = await failures.attempt("send") { try await send(except: &sent) }
            if backOff == nil { _ = await heads.wait(above: seen, atMostMs: Self.idleMs) }
        }
    }

    private func send(except sent: inout Set<VersionRow>) async throws {
        let sinceMs = Int64(clamping: issuer.access.clock()) - MedicineNotices.shownMs
        var failure: (any Error)?
        for (report, medicine) in try StopReport.all(sinceMs: sinceMs, in: issuer.records)
        where report.data.share == nil && !sent.contains(report.row) {
            guard let share = medicine.data.share.flatMap(issuer.access.shares.share),
                let member = Identifier(share.custodian), let subject = medicine.data.subject,
                try issuer.subjects(of: report).contains(subject),
                let disclosure = try issuer.disclosure(
                    of: report, about: medicine, to: .practitioner, at: member)
            else { continue }
            do {
                try await issuer.disclosures.open(disclosure)
                sent.insert(report.row)
            } catch { failure = error }
        }
        if let failure { throw failure }
    }
}

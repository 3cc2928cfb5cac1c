import FeatureKit
import LedgerCore

/// One authority that this member reports to, as the API gives it.
struct ReportingStatus: Codable, Sendable {
    let duty, authority, authorityName, statute: String
    let sinceMs: UInt64
    /// The length of the list of conditions.
    let codes: Int
    /// Cases that the authority holds; `nil` if it does not answer.
    let reported: Int?
    /// Why reports are waiting.
    let problem: String?

    static func all(at node: CairnNode) async throws -> [ReportingStatus] {
        let duties = node.reportingDuties
        var all: [ReportingStatus] = []
        for duty in try duties.outgoing() {
            let list = try duties.conditions(of: duty)
            let progress = try await node.caseReporter.progress(with: duty.authority)
            let lost = "this node has not got the list of conditions; start reporting again"
            let status = ReportingStatus(
                duty: "\(duty.id)", authority: "\(duty.authority)",
                authorityName: try duties.name(of: duty.authority),
                statute: duty.basis.opened.statute,
                sinceMs: duty.basis.sinceMs, codes: list?.included.count ?? 0,
                reported: progress.reported, problem: list == nil ? lost : progress.problem)
            all.append(status)
        }
        return all
    }

    var words: String {
        "Statute \(statute), \(codes) codes" + (reported.map { ", cases reported: \($0)" } ?? "")
            + (problem.map { ". Reports are waiting: \($0)" } ?? "") + "."
    }
}

import AccessAudit
import AccessPolicy
import Contracts
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import NodeSupport

extension Handlers {
    /// Days that one report goes back: a month at most.
    private static let reportedDays: ClosedRange<UInt64> = 1...31
    private static let reportedDaysUsual: UInt64 = 7
    private static let reportedMax = 1_000

    /// How far back a report is asked to go.
    func reportedDays(_ call: Call) throws -> UInt64 {
        let parameters = FHIRParameters(try call.parameters())
        try parameters.requireOnly(["days"])
        let days = try parameters.value("days").map { text in
            guard let days = UInt64(text), Handlers.reportedDays.contains(days) else {
                throw NodeError(.badRequest, "days must be a number from 1 to 31")
            }
            return days
        }
        return days ?? Handlers.reportedDaysUsual
    }

    /// GET /api/v1/access/report: reads that somebody should look at. Whoever sees it leaves a
    /// receipt for each patient in it.
    func accessReport(_ call: Call) async throws -> Response {
        let days = try reportedDays(call)
        var request = try reader(call).request
        request.purpose = .hoperat
        let now = clock()
        let backMs = days * 86_400_000
        let found = try await node.insiderReport(sinceMs: now - min(now, backMs))
            .prefix(Handlers.reportedMax)
        try await node.access.log.keep(
            request, Set(found.map(\.subject)).sorted().map { AccessNote(.listing, of: $0, nil) })
        let names = try await names(of: found.map(\.person), for: call)
        var writer = JSONWriter(capacityBytes: 4_096)
        writer.beginObject()
        writer.key("reads")
        writer.beginArray()
        for read in found {
            writer.beginObject()
            writer.member("person", "\(read.person)")
            if let name = names[read.person] { writer.member("personName", name) }
            if let patient = try node.reference(ofSubject: read.subject) {
                writer.member("patient", patient)
            }
            writer.key("reasons")
            writer.beginArray()
            for reason in read.reasons { writer.string(reason.rawValue) }
            writer.endArray()
            writer.key("receipts")
            writer.beginArray()
            for number in read.receipts { writer.integer(Int(clamping: number)) }
            writer.endArray()
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }
}

import CairnKit
import SupplyChainContract

/// Serials commissioned through `POST /epcis/capture`, then single packs verified among them.
enum EPCISBench {
    private static let packsUsual = 1_000_000
    /// One event, and one lot: a pallet of small packs.
    private static let lotSize = 5_000
    private static let gtin = GS1.withCheckDigit("0952123454321")
    /// Never registered, so its events are only stored.
    private static let otherGTIN = GS1.withCheckDigit("0952123454322")
    private static let boundPacks = 50_000

    static func run(seconds: Int, packs: Int, folder: BenchFolder) async throws -> BenchResult {
        let packs = packs == 0 ? packsUsual : packs
        let server = try ServerProcess(data: folder.path + "/data")
        defer { server.stop() }
        let product = Array(#"{"gtin":"\#(gtin)","name":"Tablets"}"#.utf8)
        _ = try await server.withClient { client, _ in
            try await client.send(
                ClientRequest(.post, "/api/v1/packs/products", body: .bytes(product, digest: nil)))
        }
        let bound = try await capture(min(packs, boundPacks), of: otherGTIN, server)
        let captured = try await capture(packs, of: gtin, server)
        let verified = try await verify(among: packs, seconds, try await server.requests())
        return BenchResult(
            name: "epcis", captured, unit: "serials/s", bound: bound.perSecond,
            boundName: "capture without the contract", fsyncP99Ms: folder.fsyncP99(),
            details: [
                .init(
                    name: "verified", words: "verified:", value: Double(verified.done),
                    unit: "packs"),
                .init(
                    name: "verify_p50_ms", words: "verification, p50:",
                    value: verified.latencies.percentile(0.5), unit: "ms"),
                .init(
                    name: "verify_p99_ms", words: "verification, p99:",
                    value: verified.latencies.percentile(0.99), unit: "ms"),
            ])
    }

    /// In no order, as the serial numbers of medicines must be.
    private static func serial(_ number: Int) -> String {
        String(UInt64(number + 1) &* 0x9e37_79b9_7f4a_7c15, radix: 36, uppercase: true)
    }

    private static func document(_ numbers: Range<Int>, of gtin: String) -> [UInt8] {
        let epcs = numbers.map { #""https://id.gs1.org/01/\#(gtin)/21/\#(serial($0))""# }
        return Array(
            """
            {"@context":["https://ref.gs1.org/standards/epcis/2.0.0/epcis-context.jsonld"],
            "type":"EPCISDocument","schemaVersion":"2.0","creationDate":"2026-01-01T00:00:00Z",
            "epcisBody":{"eventList":[{"type":"ObjectEvent","action":"ADD",
            "eventTime":"2026-01-01T00:00:00Z","eventTimeZoneOffset":"+00:00",
            "bizStep":"commissioning","epcList":[\(epcs.joined(separator: ","))],
            "ilmd":{"cbvmda:lotNumber":"L\(numbers.lowerBound / lotSize)",
            "cbvmda:itemExpirationDate":"2099-12-31"}}]}}
            """.utf8)
    }

    private static func capture(_ packs: Int, of gtin: String, _ server: ServerProcess) async throws
        -> Measured
    {
        var measured = try await server.requests().measure(connections: 4) { number in
            let first = number * lotSize
            guard first < packs else { return nil }
            return .init(
                "/epcis/capture", body: document(first..<min(first + lotSize, packs), of: gtin))
        } check: { answer in
            guard answer.status == 202,
                try JSONDocument(parsing: answer.body).root["success"]?.bool == true
            else { throw CommandFailure.failedRun("a capture failed with status \(answer.status)") }
        }
        measured.done = packs
        return measured
    }

    private static func verify(among packs: Int, _ seconds: Int, _ requests: PreparedRequests)
        async throws -> Measured
    {
        try await requests.measure(connections: 1, for: .seconds(seconds)) { _ in
            let number = Int.random(in: 0..<packs)
            let code = #"]d201\#(gtin)21\#(serial(number))\u001d1799120010L\#(number / lotSize)"#
            return .init("/api/v1/packs/verify", body: Array(#"{"code":"\#(code)"}"#.utf8))
        } check: { answer in
            guard try JSONDocument(parsing: answer.body).root["result"]?.string == "genuine" else {
                throw CommandFailure.failedRun("a commissioned pack was not verified as genuine")
            }
        }
    }
}

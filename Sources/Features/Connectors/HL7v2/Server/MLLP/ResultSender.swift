import AccessAudit
import AccessPolicy
import Contracts
package import FeatureKit
import HL7v2Parser
package import LedgerCore
import LedgerRuntime
package import Logging
import NodeSupport
import RecordStore
import ServiceLifecycle

/// Sends each new version of the member's DiagnosticReports to one receiver, in the order of the
/// ledger and at least once.
///
/// The ledger is its queue: it stores only the height up to which all is acknowledged.
package struct ResultSender: Service {
    private let node: CairnNode
    private let address: MLLPSettings.Address
    private let settings: MLLPSettings
    private let user: MLLPUser
    private let logger: Logger
    private let path: String
    private let startHeight: UInt64
    /// Its jobs are block heights.
    private let retries: RetryQueue<UInt64>

    /// `meta.source` of a report that came as a message. It is not sent back.
    private static let importedSource = "urn:cairn:hl7v2"
    private static let pause = Duration.milliseconds(250)
    /// Blocks without a report that a restart may have to read again.
    private static let unsavedBlocksMax: UInt64 = 1_000

    private struct Rejected: LoggableError, CustomStringConvertible {
        let description = "the receiver rejected the message"
    }

    /// At the first start it begins with the next report.
    package init(
        to address: MLLPSettings.Address, _ settings: MLLPSettings, as person: Identifier,
        node: CairnNode, logger: Logger
    ) throws {
        (self.address, self.settings, self.node, self.logger) = (address, settings, node, logger)
        user = MLLPUser(person: person, workstation: "MLLP results")
        path = node.configuration.directory.path + "/hl7v2-results"
        let height = try node.records.index.appliedHeight ?? 0
        if !FileSystem.exists(path) {
            try FileSystem.write(Array("\(height)".utf8), to: path, mode: 0o600)
        }
        let text = String(decoding: try FileSystem.read(path, limitBytes: 32), as: UTF8.self)
        guard let saved = UInt64(text.filter { !$0.isWhitespace }) else {
            throw NodeError(
                .damaged, "\(path) does not hold a block height",
                hint: "write the height after which results are to be sent, or remove the file")
        }
        startHeight = min(saved, height)
        retries = RetryQueue("hl7v2-results", node.services, pauses: Self.pause...(.seconds(30)))
    }

    /// Sends until a graceful shutdown or cancellation.
    package func run() async throws {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await follow() }
            try? await gracefulShutdown()
            group.cancelAll()
        }
    }

    private func follow() async {
        guard await node.role?.waitUntilPrimary() ?? true else { return }
        var (height, saved) = (startHeight, startHeight)
        var sent = Set<VersionRow>()
        repeat {
            while !Task.isCancelled, node.engine.head.tip.height > height {
                let next = height + 1
                await retries.retry(next) {
                    while try node.records.index.appliedHeight ?? 0 < next {
                        try await Task.sleep(for: Self.pause)
                    }
                    for row in try reports(in: next) where !sent.contains(row) {
                        if try await send(row) { sent.insert(row) }
                    }
                    if !sent.isEmpty || next - saved > Self.unsavedBlocksMax {
                        try FileSystem.write(Array("\(next)".utf8), to: path, mode: 0o600)
                        saved = next
                    }
                    (height, sent) = (next, [])
                }
            }
        } while (try? await Task.sleep(for: Self.pause)) != nil
    }

    /// The member's own reports whose newest version a block wrote.
    private func reports(in height: UInt64) throws -> [VersionRow] {
        guard let block = try node.reader.block(height) else { return [] }
        return try Batch(bytes: block.batchBytes).submissions
            .flatMap { (try? Submission(bytes: $0))?.transactions ?? [] }
            .filter { $0.intent.contract == Contracts.Name.records.rawValue }
            .flatMap {
                zip((try? RecordsCommand.writes($0.intent.command)) ?? [], $0.attachment.writes)
            }
            .compactMap { write, place in
                guard let found = try node.records.index.found(record: write.record),
                    found.row.type == "DiagnosticReport", found.row.locator == place.locator,
                    !found.row.deleted, found.data.share == nil
                else { return nil }
                return found.row
            }
    }

    /// - Returns: `false` for a report that came as a message, and is passed over.
    private func send(_ row: VersionRow) async throws -> Bool {
        do {
            let source = try FHIRValue(try await node.records.open(row)).at("meta.source")
            if source?.text == Self.importedSource { return false }
        } catch let error as NodeError where [.notFound, .gone].contains(error.code) {
            // It was erased since, which is logged below.
        }
        let reader = try user.reader(at: node)
        // Connected first, so that attempts during an outage leave no audit events.
        let code: String? = try await MLLPClient.with(address, settings) { client in
            let message = try await message(row, reader)
            try await reader.trail.settle(reader.request)
            guard let message else { return nil }
            return try await client.send(message)
        }
        switch code {
        case "AA", "CA": return true
        case "AE", nil:
            let reason = code == nil ? "it is hidden or has no patient" : "the receiver answered AE"
            logger.error(
                "a result was not delivered as HL7 v2, and is not sent again",
                metadata: ["record": "\(row.record)", "why": "\(reason)"])
            return true
        default: throw Rejected()
        }
    }

    private func message(_ row: VersionRow, _ reader: RecordReader) async throws -> [UInt8]? {
        do {
            let report = try await reader.read(
                type: row.type, id: row.fhirID, version: "\(row.version)")
            return try await reader.resultMessage(report, tables: node.hl7Importer.tables)
        } catch let error as NodeError
            where [.notFound, .gone, .unprocessable].contains(error.code)
        {
            return nil
        }
    }
}

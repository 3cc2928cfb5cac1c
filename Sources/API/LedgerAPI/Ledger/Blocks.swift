import Contracts
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import LedgerCore
package import LedgerRuntime
import NodeSupport
import Replication

/// The chain, block by block, for whoever explores it.
extension LedgerHandler {
    /// The file that founded the network.
    func genesis() -> Response {
        Response.bytes(node.identity.genesis.bytes, mediaType: Response.octets)
    }

    /// The channel's newest block and checkpoint.
    func head() throws -> HeadReport {
        let head = try ledger.head()
        let cosigned = try ledger.finality.cosignedTime()
        return HeadReport(
            height: head.header.height, timeMs: head.header.timeMs, logSize: head.tip.log.size,
            hash: BlockHash.of(header: head.header.bytes), logRoot: head.tip.log.root,
            stateRoot: head.header.stateRoot, stateHeight: head.header.stateHeight,
            finalSize: cosigned?.0,
            cosignedMs: cosigned.map { Int(clamping: CosignedTime.milliseconds($0.1)) },
            checkpoint: head.checkpoint.note)
    }

    /// Lists blocks below the height `before`, newest first.
    func blocks() throws -> BlockList {
        let query = try LedgerQuery(call, ["before", "count"])
        let count = try query.count(usual: 20, atMost: GatewayLimits.pageItemsMax)
        let newest = ledger.engine.head.tip.height
        let end = min(try query.number("before") ?? .max, newest + 1)
        let start = end - min(end, UInt64(count))
        return BlockList(
            blocks: try (start..<end).reversed().map { try BlockSummary($0, ledger.reader) },
            before: start > 0 ? start : nil)
    }

    /// One block's header: its fields, and its exact bytes, of which the hash is made.
    func block() throws -> BlockReport {
        let bytes = try ledger.reader.requireHeaderBytes(try height(of: call.argument(1)))
        let header = try Header(bytes: bytes)
        return BlockReport(
            height: header.height, timeMs: header.timeMs, logSize: header.logSize + 1,
            accepted: header.acceptedCount, refused: header.refusedCount,
            hash: BlockHash.of(header: bytes), previous: header.previous,
            acceptedRoot: header.acceptedRoot, refusedRoot: header.refusedRoot,
            logRootBeforeSeal: header.logRoot, stateWrites: header.stateWrites,
            batch: header.batch, stateRoot: header.stateRoot, stateHeight: header.stateHeight,
            header: Base64.encode(bytes))
    }

    /// A block's transactions in order, refused ones with their reason; 410 for a block before the
    /// snapshot that this node started from.
    func blockTransactions() throws -> BlockTransactions {
        let query = try LedgerQuery(call, ["from", "count"])
        let count = try query.count(usual: 100, atMost: GatewayLimits.pageTransactionsMax)
        let from = Int(clamping: try query.number("from") ?? 0)
        let block = try ledger.reader.whole(try height(of: call.argument(1)))
        let header = try Header(bytes: block.headerBytes)
        let all = try ledger.reader.transactions(of: block)
        let reasons = Dictionary(
            block.refusals.map { ($0.index, $0.reason) }, uniquingKeysWith: { first, _ in first })
        let start = min(from, all.count)
        let end = start + min(count, all.count - start)
        var leaf = header.logSize - UInt64(header.acceptedCount)
        leaf += UInt64(start - block.refusals.count { $0.index < start })
        let items = (start..<end).map { index in
            defer { if reasons[index] == nil { leaf += 1 } }
            return BlockTransactions.Item(
                index: index, id: all[index].id, contract: all[index].intent.contract,
                author: all[index].intent.author, leaf: reasons[index] == nil ? leaf : nil,
                refused: reasons[index])
        }
        return BlockTransactions(
            height: header.height, transactions: items, from: end < all.count ? end : nil)
    }

    /// The height of the block that a height or a hash names.
    private func height(of text: String) throws -> UInt64 {
        if let height = UInt64(text), String(height) == text {
            guard height <= ledger.engine.head.tip.height else {
                throw NodeError(.notFound, "the chain has no block at height \(height)")
            }
            return height
        }
        guard let hash = Digest(hex: text) else {
            throw NodeError(
                .badRequest, "invalid block height or hash",
                hint: "specify a height, or a hash of 64 lowercase hex digits")
        }
        guard let height = try ledger.reader.height(ofBlock: hash) else {
            throw NodeError(.notFound, "the chain has no block with this hash")
        }
        return height
    }
}

struct HeadReport: Codable, APIDescribed {
    static let schemaName: String? = "Head"
    let height, timeMs, logSize: UInt64
    let hash, logRoot: Digest
    let stateRoot: Digest?
    let stateHeight, finalSize: UInt64?
    let cosignedMs: Int?
    let checkpoint: String
}

struct BlockList: Codable, APIDescribed {
    static let schemaName: String? = "Blocks"
    let blocks: [BlockSummary]
    let before: UInt64?
}

struct BlockReport: Codable, APIDescribed {
    static let schemaName: String? = "Block"
    let height, timeMs, logSize: UInt64
    let accepted, refused: Int
    let hash, previous, acceptedRoot, refusedRoot, logRootBeforeSeal, stateWrites, batch: Digest
    let stateRoot: Digest?
    let stateHeight: UInt64?
    let header: String
}

struct BlockTransactions: Codable, APIDescribed {
    static let schemaName: String? = "BlockTransactions"
    let height: UInt64
    let transactions: [Item]
    let from: Int?

    struct Item: Codable {
        let index: Int
        let id: Digest
        let contract: String
        let author: Identifier
        let leaf: UInt64?
        let refused: String?
    }
}

/// The fields of a block's header, available also for blocks before this node's initial snapshot.
package struct BlockSummary: Codable, APIDescribed {
    package static let schemaName: String? = "BlockSummary"
    let height, timeMs, logSize: UInt64
    let accepted, refused: Int
    let hash, previous: Digest

    package init(_ height: UInt64, _ reader: LedgerReader) throws {
        let bytes = try reader.requireHeaderBytes(height)
        let header = try Header(bytes: bytes)
        self.height = header.height
        timeMs = header.timeMs
        logSize = header.logSize + 1
        accepted = header.acceptedCount
        refused = header.refusedCount
        hash = BlockHash.of(header: bytes)
        previous = header.previous
    }
}

extension LedgerReader {
    fileprivate func requireHeaderBytes(_ height: UInt64) throws -> [UInt8] {
        guard let bytes = try headerBytes(height) else {
            throw NodeError(.damaged, "the header of block \(height) is missing from the chain")
        }
        return bytes
    }
}

extension Header {
    /// The height of the state that `stateRoot` commits to.
    fileprivate var stateHeight: UInt64? { stateRoot == nil ? nil : height - stateLag }
}

import Contracts
import FHIR
import FeatureKit
package import HTTPKit
import Hummingbird
import LedgerCore
package import LedgerRuntime
import NodeSupport

/// The chain, block by block, for whoever explores it.
extension Handlers {
    /// Blocks, the newest first: what `before` names and all above it are left out.
    func blocks(_ call: Call) throws -> Response {
        try requireChannel(call)
        let query = try LedgerQuery(call, ["before", "count"])
        let count = try query.count(usual: 20, atMost: GatewayLimits.pageItemsMax)
        let newest = node.engine.head.tip.height
        let end = min(try query.number("before") ?? .max, newest + 1)
        let start = end - min(end, UInt64(count))
        var writer = JSONWriter(capacityBytes: 16_384)
        writer.beginObject()
        writer.key("blocks")
        writer.beginArray()
        for height in (start..<end).reversed() {
            writer.raw(try BlockSummary(height, node.reader).json)
        }
        writer.endArray()
        if start > 0 {
            writer.key("before")
            writer.integer(Int(clamping: start))
        }
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    /// One block's header: its fields, and its exact bytes, of which the hash is made.
    func block(_ call: Call) throws -> Response {
        try requireChannel(call)
        try requireNoQuery(call)
        let block = try BlockSummary(try height(of: call.argument(1)), node.reader)
        let header = block.header
        var writer = JSONWriter(capacityBytes: 4_096)
        writer.beginObject()
        for (name, value) in [
            ("height", Int(clamping: header.height)), ("timeMs", Int(clamping: header.timeMs)),
            ("accepted", header.acceptedCount), ("refused", header.refusedCount),
            ("logSize", Int(clamping: header.logSize) + 1),
        ] {
            writer.key(name)
            writer.integer(value)
        }
        writer.member("hash", "\(block.hash)")
        writer.member("previous", "\(header.previous)")
        writer.member("acceptedRoot", "\(header.acceptedRoot)")
        writer.member("refusedRoot", "\(header.refusedRoot)")
        writer.member("logRootBeforeSeal", "\(header.logRoot)")
        writer.member("stateWrites", "\(header.stateWrites)")
        if let root = header.stateRoot {
            writer.member("stateRoot", "\(root)")
            writer.key("stateHeight")
            writer.integer(Int(clamping: header.height - header.stateLag))
        }
        writer.member("batch", "\(header.batch)")
        writer.member("header", Base64.encode(block.headerBytes))
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    /// A block's transactions in order, refused ones with their reason; 410 for a block before the
    /// snapshot that this node started from.
    func blockTransactions(_ call: Call) throws -> Response {
        try requireChannel(call)
        let query = try LedgerQuery(call, ["from", "count"])
        let count = try query.count(usual: 100, atMost: GatewayLimits.pageTransactionsMax)
        let from = Int(clamping: try query.number("from") ?? 0)
        let block = try node.reader.whole(try height(of: call.argument(1)))
        let header = try Header(bytes: block.headerBytes)
        let all = try node.reader.transactions(of: block)
        let reasons = Dictionary(
            block.refusals.map { ($0.index, $0.reason) }, uniquingKeysWith: { first, _ in first })
        let start = min(from, all.count)
        let end = start + min(count, all.count - start)
        var leaf = header.logSize - UInt64(header.acceptedCount)
        leaf += UInt64(start - block.refusals.count { $0.index < start })
        var writer = JSONWriter(capacityBytes: 256 * (end - start) + 256)
        writer.beginObject()
        writer.key("height")
        writer.integer(Int(clamping: header.height))
        writer.key("transactions")
        writer.beginArray()
        for index in start..<end {
            writer.beginObject()
            writer.key("index")
            writer.integer(index)
            writer.member("id", "\(all[index].id)")
            writer.member("contract", all[index].intent.contract)
            writer.member("author", "\(all[index].intent.author)")
            if let reason = reasons[index] {
                writer.member("refused", reason)
            } else {
                writer.key("leaf")
                writer.integer(Int(clamping: leaf))
                leaf += 1
            }
            writer.endObject()
        }
        writer.endArray()
        if end < all.count {
            writer.key("from")
            writer.integer(end)
        }
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    /// The height of the block that a height or a hash names.
    private func height(of text: String) throws -> UInt64 {
        if let height = UInt64(text), String(height) == text {
            guard height <= node.engine.head.tip.height else {
                throw NodeError(.notFound, "the chain has no block at height \(height)")
            }
            return height
        }
        guard let hash = Digest(hex: text) else {
            throw NodeError(
                .badRequest, "invalid block height or hash",
                hint: "specify a height, or a hash of 64 lowercase hex digits")
        }
        guard let height = try node.reader.height(ofBlock: hash) else {
            throw NodeError(.notFound, "the chain has no block with this hash")
        }
        return height
    }
}

/// What a block's header says, also of one before the snapshot that this node began with.
package struct BlockSummary {
    let headerBytes: [UInt8]
    let header: Header
    let hash: Digest

    package init(_ height: UInt64, _ reader: LedgerReader) throws {
        guard let bytes = try reader.headerBytes(height) else {
            throw NodeError(.damaged, "the header of block \(height) is missing from the chain")
        }
        headerBytes = bytes
        header = try Header(bytes: bytes)
        hash = BlockHash.of(header: bytes)
    }

    /// The JSON used in block lists and events.
    package var json: [UInt8] {
        var writer = JSONWriter(capacityBytes: 512)
        writer.beginObject()
        writer.key("height")
        writer.integer(Int(clamping: header.height))
        writer.member("hash", "\(hash)")
        writer.member("previous", "\(header.previous)")
        for (name, value) in [
            ("timeMs", Int(clamping: header.timeMs)), ("accepted", header.acceptedCount),
            ("refused", header.refusedCount), ("logSize", Int(clamping: header.logSize) + 1),
        ] {
            writer.key(name)
            writer.integer(value)
        }
        writer.endObject()
        return writer.bytes
    }
}

/// The query of a ledger route: numbers, each at most once.
package struct LedgerQuery {
    private let parameters: FHIRParameters

    package init(_ call: Call, _ names: Set<String>) throws {
        parameters = FHIRParameters(try call.parameters())
        try parameters.requireOnly(names)
        guard Set(parameters.rest.map(\.name)).count == parameters.rest.count else {
            throw NodeError(.badRequest, "a parameter is repeated", hint: "send it once")
        }
    }

    /// - Throws: `NodeError.badRequest` for what is no decimal number of 63 bits.
    package func number(_ name: String) throws -> UInt64? {
        try parameters.value(name).map { text in
            guard let number = UInt64(text), String(number) == text, number <= UInt64(Int64.max)
            else {
                throw NodeError(.badRequest, "\(name) must be a non-negative integer")
            }
            return number
        }
    }

    func required(_ name: String) throws -> UInt64 {
        guard let number = try number(name) else {
            throw NodeError(.badRequest, "the parameter \(name) is missing", hint: "add it")
        }
        return number
    }

    func count(usual: Int, atMost limit: Int) throws -> Int {
        guard let count = try number("count") else { return usual }
        guard (1...UInt64(limit)).contains(count) else {
            throw NodeError(.badRequest, "count must be a number from 1 to \(limit)")
        }
        return Int(count)
    }
}

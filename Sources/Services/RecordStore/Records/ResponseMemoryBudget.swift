import NodeSupport
import Synchronization
import Vault

/// Limits the memory that records take in one response.
package final class ResponseMemoryBudget: Sendable {
    /// Waits until the node-wide budget has room for the request's total bytes.
    package typealias Make = @Sendable (_ bytes: Int) async throws -> Void

    /// Responses up to this size reserve nothing: the connection limit bounds them.
    package static let smallBytes = 1 << 20
    /// Bytes of one answer, unless a single resource has more.
    package static let bytesMax = 32 << 20
    /// Memory overhead of a resource beyond its content.
    static let resourceBytes = 1 << 10

    package let make: Make?
    /// Whether the answers to the entries of a bundle are in memory at once.
    package let isShared: Bool
    private let taken = Mutex(0)

    package init(isShared: Bool = false, _ make: Make? = nil) {
        self.isShared = isShared
        self.make = make
    }

    /// - Throws: `tooLarge` if the bytes exceed what is left of the budget.
    func take(_ bytes: Int) async throws {
        let all = isShared ? try add(bytes) : bytes
        try await make?(all)
    }

    private func add(_ bytes: Int) throws -> Int {
        let all = taken.withLock { taken -> Int? in
            guard taken == 0 || taken + bytes <= ResponseMemoryBudget.bytesMax else { return nil }
            taken += bytes
            return taken
        }
        guard let all else {
            throw NodeError(
                .tooLarge,
                "the response would exceed \(ResponseMemoryBudget.bytesMax >> 20) MiB",
                hint: "send this as a separate request")
        }
        return all
    }
}

extension Records {
    /// How many leading rows fit into one response page; at least one always does.
    package func fitting(_ rows: [VersionRow], _ room: ResponseMemoryBudget?) async throws -> Int {
        guard rows.count > 1 || room?.isShared == true else { return rows.count }
        // Prefetch: `sizeBytes` reads each Binary's sidecar, one at a time.
        if rows.first?.type == "Binary" { await bring(rows.filter { !$0.deleted }) }
        var count = 0
        var bytes = 0
        for row in rows {
            let size = await sizeBytes(row)
            if count > 0, bytes + size > ResponseMemoryBudget.bytesMax { break }
            count += 1
            bytes += size
        }
        try await room?.take(bytes)
        return count
    }

    /// A version's size in memory. Read errors surface when it is opened.
    private func sizeBytes(_ row: VersionRow) async -> Int {
        if row.type == "Binary" {
            let sidecar = try? Sidecar(bytes: try await vault.openSidecar(row.locator))
            // A file's content is streamed separately.
            if sidecar?.form.isFile ?? true { return ResponseMemoryBudget.resourceBytes }
        }
        return ResponseMemoryBudget.resourceBytes + ((try? vault.contentSize(row.locator)) ?? 0)
    }
}

import NodeSupport
import Synchronization
import Vault

/// What the answer to one request may hold of records in memory.
package final class ResponseMemoryBudget: Sendable {
    /// Waits until there is room for all that the request holds by then, beside other answers.
    package typealias Make = @Sendable (_ bytes: Int) async throws -> Void

    /// Answers up to this size ask for none: the number of connections bounds them.
    package static let smallBytes = 1 << 20
    /// Bytes of one answer, unless a single resource has more.
    package static let bytesMax = 32 << 20
    /// What a resource takes beside its content.
    static let resourceBytes = 1 << 10

    package let make: Make?
    /// Whether the answers to the entries of a bundle are in memory at once.
    let isShared: Bool
    private let taken = Mutex(0)

    package init(isShared: Bool = false, _ make: Make? = nil) {
        self.isShared = isShared
        self.make = make
    }

    /// - Throws: `tooLarge` for what does not fit beside what was taken before.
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
    /// How many of these, from the first on, fit into one answer: a page ends there, and the next
    /// one goes on. One always does.
    package func fitting(_ rows: [VersionRow], _ room: ResponseMemoryBudget?) async throws -> Int {
        guard rows.count > 1 || room?.isShared == true else { return rows.count }
        // Whether one is a file its sidecar says: else they would be fetched one after the other.
        if rows.first?.type == "Binary" { await bring(rows.filter { !$0.deleted }) }
        var (count, bytes) = (0, 0)
        for row in rows {
            let size = await sizeBytes(row)
            if count > 0, bytes + size > ResponseMemoryBudget.bytesMax { break }
            count += 1
            bytes += size
        }
        try await room?.take(bytes)
        return count
    }

    /// What a version takes in memory. One that cannot be read says so when it is opened.
    private func sizeBytes(_ row: VersionRow) async -> Int {
        if row.type == "Binary" {
            let sidecar = try? Sidecar(bytes: try await vault.openSidecar(row.locator))
            // The bytes of a file come by themselves.
            if sidecar?.form.isFile ?? true { return ResponseMemoryBudget.resourceBytes }
        }
        return ResponseMemoryBudget.resourceBytes + ((try? vault.contentSize(row.locator)) ?? 0)
    }
}

import Crypto
import Foundation
import LedgerCore
@testable import SearchIndex
import TestSupport
import Testing

/// Another storage root key for an index that is used.
@Suite struct IndexRenewalTests {
    private let roots = (0..<3).map { _ in SymmetricKey(size: .bits256) }

    private struct Stage {
        let folder = TestFolder()
        let secrets = TestFolder()

        func open(_ root: SymmetricKey, earlier: [SymmetricKey] = []) throws -> Index {
            try Index.open(
                directory: folder.path, storageRootKey: root, earlierRootKeys: earlier,
                secrets: secrets.path + "/index.key")
        }

        func add(_ count: Int, at height: UInt64, to index: Index) throws {
            var random = TestSupport.SeededGenerator(seed: height)
            var batch = IndexBatch(appliedHeight: height)
            batch.versions = (0..<count).map { _ in
                let record = Identifier(using: &random)
                return IndexableVersion(
                    record: record, type: "Patient", fhirId: "\(record)", version: 1,
                    method: .create, lastUpdatedMs: 1, locator: Identifier(using: &random),
                    subject: record, height: height, transaction: .sha256(record.bytes),
                    entries: [SearchEntry("name", .string("Quetzalcoatl \(record)"))])
            }
            try index.apply(batch)
        }
    }

    private func total(_ index: Index) throws -> UInt64? {
        try index.find(
            IndexQuery(
                type: "Patient",
                clauses: [.string(parameter: "name", anyOf: [.prefix("quetzal")])], limit: 1,
                wantsTotal: true)
        ).total
    }

    @Test func allPagesMoveAndTheOldKeyOpensThemNoMore() throws {
        let stage = Stage()
        let index = try stage.open(roots[0])
        try stage.add(300, at: 1, to: index)
        try index.renew(storageRootKey: roots[1])
        #expect(try total(index) == 300)
        try stage.add(50, at: 2, to: index)
        try index.close()
        func copy(_ root: SymmetricKey) throws -> IndexCopy {
            try Index.open(
                readOnlyCopy: stage.folder.path, storageRootKey: root,
                secrets: stage.secrets.path + "/index.key")
        }
        #expect(throws: IndexError.foreign) { try copy(roots[0]) }
        #expect(try total(copy(roots[1]).index) == 350)
        let again = try stage.open(roots[1], earlier: [roots[0]])
        #expect(try total(again) == 350)
        try again.close()
    }

    /// The new key was noted with the node's, and the process ended before pages were written under
    /// it; or on the way, whichever pages had moved.
    @Test(arguments: [false, true])
    func whatIsUnderAnEarlierKeyOpens(_ isBegun: Bool) throws {
        let stage = Stage()
        let index = try stage.open(roots[0])
        try stage.add(200, at: 1, to: index)
        if isBegun {
            index.renewal?.follow(roots[1])
            try index.renewal?.begin()
            try stage.add(20, at: 2, to: index)
        }
        try index.close()
        let count: UInt64 = isBegun ? 220 : 200
        for (root, earlier) in [(1, [0]), (2, [1, 0])] {
            let again = try stage.open(roots[root], earlier: earlier.map { roots[$0] })
            #expect(try total(again) == count)
            if root == 2 {
                try again.renew(storageRootKey: roots[2])
                #expect(try total(again) == count)
            }
            try again.close()
        }
        let last = try stage.open(roots[2])
        #expect(try total(last) == count, "no page needs a key before")
        try last.close()
    }
}

import Foundation
import KeyValue
import TestSupport
import Testing

struct ChangeLogTests {
    private let folder = TestFolder()
    private let checkpoint = [UInt8](1...16)

    private func put(_ key: UInt8, in store: KeyValueStore) throws {
        try store.apply([KeyValueRow([key], [key])], durable: false)
    }

    @Test func keysAfterTheLastConfirmationOutlastARestart() throws {
        let store = try KeyValueStore.open(path: folder.path)
        #expect(store.changes.resume() == nil)
        store.changes.restart()
        try put(1, in: store)
        #expect(store.changes.take() == [KeyValueRow([1], [1])])
        try put(2, in: store)
        store.changes.confirm(checkpoint)
        store.close()

        let reopened = try KeyValueStore.open(path: folder.path)
        defer { reopened.close() }
        try put(3, in: reopened)
        let resumed = try #require(reopened.changes.resume())
        #expect(resumed.checkpoint == checkpoint && Set(resumed.keys) == [[2], [3]])
        #expect(reopened.changes.take() == [])
    }

    @Test(arguments: ["written without it", "power cut", "cut short"])
    func aJournalThatMayLackKeysIsNotResumed(fault: String) throws {
        let file = URL(filePath: folder.path + "/CHANGES")
        var store = try KeyValueStore.open(path: folder.path)
        store.changes.restart()
        try put(1, in: store)
        store.close()
        var journal = try Data(contentsOf: file)
        if fault == "written without it" {
            store = try KeyValueStore.open(path: folder.path)
            try put(2, in: store)
            store.close()
        }
        if fault == "power cut" { journal.replaceSubrange(0..<36, with: UUID().uuidString.utf8) }
        try journal.dropLast(fault == "cut short" ? 1 : 0).write(to: file)

        store = try KeyValueStore.open(path: folder.path)
        defer { store.close() }
        #expect(store.changes.resume() == nil)
    }
}

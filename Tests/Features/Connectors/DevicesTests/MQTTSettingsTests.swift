@testable import Devices
import Foundation
import NodeSupport
import Testing

@Suite struct MQTTSettingsTests {
    @Test(arguments: [
        (#""password":"secret""#, "needs a username"),
        (#""username":"","password":"secret""#, "needs a username"),
        (#""client_id":"a\n""#, "control characters"),
    ])
    func whatABrokerWouldDropIsRefused(fields: String, reason: String) throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        try Data(#"{"url":"mqtt://127.0.0.1",\#(fields)}"#.utf8).write(
            to: folder.appending(path: "mqtt.json"))
        let error = #expect(throws: NodeError.self) {
            try MQTTSettings(in: DataDirectory(folder.path))
        }
        #expect(error?.message.contains(reason) == true)
    }
}

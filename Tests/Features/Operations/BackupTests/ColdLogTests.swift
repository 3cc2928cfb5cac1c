@testable import Backup
import CairnKit
import Foundation
@testable import NodeTestSupport
import Testing

@Suite(.features) struct ColdLogTests {
    @Test(arguments: ["chain", "access/log"]) func oldSegmentsMoveAndStayReadable(name: String)
        throws
    {
        let hot = try TestFolder()
        let cold = try TestFolder()
        let directory = DataDirectory(hot.path)
        func open() throws -> ChainLog {
            try ChainLog.open(
                directory: "\(hot.path)/\(name)", network: .zero, channel: "main",
                verification: .everything, segmentBytes: 200)
        }
        let log = try open()
        for height in UInt8(0)..<5 { try log.append(height: UInt64(height), payload: [height]) }
        try FileSystem.makeDirectory(cold.path, mode: 0o700)
        let logs = try ColdLogs(directory, to: cold.path, afterDays: 90)
        for (days, moved) in [(89, 0), (91, 3), (200, 3)] {
            try logs.moveDue(nowMs: WallClock.nowMs() + Duration.days(days).ms)
            #expect(try FileSystem.names(in: cold.path).count == moved)
        }
        for reader in [log, try open()] {
            #expect(try (0..<5).flatMap { try reader.read(height: $0).payload } == [0, 1, 2, 3, 4])
        }
        try ColdLogs.requireMounted(directory)
        FileSystem.removeTree(cold.path)
        #expect(throws: CommandFailure.self) { try ColdLogs.requireMounted(directory) }
        withExtendedLifetime(hot) {}
    }
}

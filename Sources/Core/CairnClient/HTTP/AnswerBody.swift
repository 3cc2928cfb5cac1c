import AsyncHTTPClient
import NIOCore

extension HTTPClientResponse {
    /// Reads the answer's body. The deadline of a request ends where the answer begins: without one
    /// of its own, a server that sends a byte now and then would be waited for without an end.
    ///
    /// - Throws: errors of the connection, and where it is larger than `limitBytes`, or not there
    ///   in time.
    func bytes(upTo limitBytes: Int, within time: Duration = .seconds(10)) async throws -> [UInt8] {
        let body = body
        return try await withThrowingTaskGroup(of: [UInt8].self) { group in
            defer { group.cancelAll() }
            group.addTask { [UInt8](buffer: try await body.collect(upTo: limitBytes)) }
            group.addTask {
                try await Task.sleep(for: time)
                throw HTTPClientError.deadlineExceeded
            }
            return try await group.next() ?? []
        }
    }
}

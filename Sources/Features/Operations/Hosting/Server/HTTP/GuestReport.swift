import CairnKit
import NetworkStatus

enum GuestRoutes {
    static let list = Route<NoBody, GuestReport>(.get, "/api/v1/guests")
    static let stop = Route<NoBody, GuestReport.Entry>(.post, "/api/v1/guests/{name}/stop")
    static let start = Route<NoBody, GuestReport.Entry>(.post, "/api/v1/guests/{name}/start")
    static let remove = Route<NoBody, GuestReport.Entry>(.delete, "/api/v1/guests/{name}")
}

/// A node's guests.
struct GuestReport: Codable, Sendable {
    enum State: String, Codable, CaseIterable, Sendable {
        case starting, joining, running, failing, stopped
        case handingOver = "handing-over"
        case handedOver = "handed-over"
        /// Its own node has reported since the hand-over.
        case moved
    }

    struct Entry: Codable, Sendable {
        let name: String
        var state: State
        /// Missing where the guest's files cannot be read.
        var member, memberName, url: String?
        var process: Int?
        var usage: MemberFigures?
        /// What is wrong, or what the host should do next.
        var note: String?

        static let columns = ["Transactions", "Records", "Disk", "Memory", "CPU", "Blocks behind"]

        var figures: [String?] {
            // A status outlasts its process by some seconds.
            let live = state == .running ? usage : nil
            return [
                usage?.transactions.map { "\($0)" }, usage?.recordBytes.map(ByteSize.text),
                usage?.storageUsedBytes.map(ByteSize.text), live?.memoryBytes.map(ByteSize.text),
                live?.cpuPercent.map { "\($0)%" }, live?.blocksBehind.map { "\($0)" },
            ]
        }
    }

    let guests: [Entry]
    /// What holding these members' keys means for finality.
    let summary: String
}

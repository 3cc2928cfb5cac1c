import Dispatch
@testable import FeatureKit
import Identity
import LedgerCore
import Synchronization
import Testing

/// What looks through all of a patient's receipts.
extension AccessRouteTests {
    /// It waits where other long lists are made, and takes no thread from other requests.
    @Test func aSearchByTimeHoldsNoOtherRequestUp() async throws {
        let server = try SharedServer.server
        let own = WalletKey.generate()
        let id = try await patient(server, of: try await server.enrol(own, roles: [.patient]))
        let gate = DispatchSemaphore(value: 0)
        let isOpen = Mutex(false)
        @Sendable func wait() { gate.wait() }
        let busy = Task(executorPreference: CairnNode.lists) { wait() }
        defer { gate.signal() }
        let path = "/fhir/AuditEvent?patient=\(id)"
        let search = Task {
            let found = try await server.send("GET", path + "&date=lt2000", as: .wallet(own))
            return found.status == 200 && isOpen.withLock { $0 }
        }
        for _ in 0..<20 {
            #expect(try await server.send("GET", path, as: .wallet(own)).status == 200)
        }
        isOpen.withLock { $0 = true }
        gate.signal()
        await busy.value
        #expect(try await search.value)
    }
}
